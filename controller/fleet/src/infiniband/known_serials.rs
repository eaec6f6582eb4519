//! Stores which serial numbers a host's adapters are expected to have, and says what a repair does to that.

use std::{mem, ops::Not};

use serde::{Deserialize, Serialize};

/// The serial numbers of a host's adapters, as its BMC shows them. The default lets the next reading set them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct AdapterSerials {
    /// The BMC has shown these while no port was in doubt, or when an operator ended the doubt.
    pub(super) known: Vec<String>,
    /// Its last reading has others in place of these.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) replaced: Vec<String>,
    /// This is that reading, as long as something is `replaced`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) shown: Vec<String>,
    /// These of the known ones have come without replacing any, as into an empty slot.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) added: Vec<String>,
    /// These of the known ones are new in another host, by that host's BMC.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) elsewhere: Vec<String>,
    /// A witness has since shown that this host still has them.
    #[serde(skip_serializing_if = "Not::not")]
    pub(super) is_elsewhere_refuted: bool,
}

impl AdapterSerials {
    pub(super) fn is_empty(&self) -> bool {
        self.known.is_empty()
    }

    /// Keeps the known serial numbers only if neither the inventory nor the BMC shows a change. The BMC's last reading can be
    /// from before the host's boot, so otherwise its next one counts.
    pub(super) fn follow_inventory(&mut self, has_same_guids: bool) {
        if !has_same_guids || !self.replaced.is_empty() {
            *self = Self::default();
        }
        self.refute_elsewhere();
    }

    /// Takes the added adapters out of the `lost` ones, and forgets them. One that comes again then counts as new again.
    pub(super) fn forget_added(&mut self, lost: &mut Vec<String>) {
        lost.retain(|serial| {
            let was_added = remove_one(&mut self.added, serial);
            if was_added {
                remove_one(&mut self.known, serial);
            }
            !was_added
        });
    }

    /// Takes in a reading that has all known serial numbers. The BMC of the host in which a replaced one has been may not have
    /// been read again yet, so this reading refutes that BMC in advance.
    pub(super) fn note_all_present(&mut self) {
        self.elsewhere.append(&mut self.replaced);
        self.shown.clear();
        self.refute_elsewhere();
    }

    /// Takes a witness's word against the other hosts' BMCs. Otherwise the doubt that it ends would come back at once.
    pub(super) fn refute_elsewhere(&mut self) {
        self.is_elsewhere_refuted = !self.elsewhere.is_empty();
    }

    /// Takes an operator's word that the host has its listed adapters. What the BMC has shown last becomes the norm, so that
    /// the next change is noticed too.
    pub(super) fn confirm(&mut self) {
        if !self.replaced.is_empty() {
            *self = Self { known: mem::take(&mut self.shown), ..Self::default() };
        }
        self.refute_elsewhere();
    }

    /// Takes an operator's word that the host has other adapters now. If the BMC has not shown that, its next reading counts.
    pub(super) fn accept_other_adapters(&mut self) {
        if self.replaced.is_empty() {
            self.known.clear();
            self.added.clear();
        }
        self.confirm();
    }
}

/// Removes the first entry that equals `serial`. Returns false if there is none.
pub(super) fn remove_one(entries: &mut Vec<String>, serial: &str) -> bool {
    entries.iter().position(|entry| entry == serial).map(|index| entries.remove(index)).is_some()
}
