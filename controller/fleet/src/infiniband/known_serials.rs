//! Stores which serial numbers a host's adapters are expected to have, and how its BMC's last reading differs from that.

use std::{mem, ops::Not};

use serde::{Deserialize, Serialize};

/// A host remembers no more adapters that it has had.
const MAX_FORMER: usize = 16;

/// The serial numbers of a host's adapters. The default lets the next reading set them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct AdapterSerials {
    /// The host is expected to have these.
    pub(super) known: Vec<String>,
    /// The last reading lacks these of them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) lost: Vec<String>,
    /// The last reading has these beside them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) new: Vec<String>,
    /// Another host's BMC has contradicted that reading since it was taken.
    #[serde(skip_serializing_if = "Not::not")]
    pub(super) is_outdated: bool,
    /// An operator or an inventory has said that the host has these, whatever another host's BMC shows.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) vouched: Vec<String>,
    /// The host had these until an operator's answer, the latest first. They may turn up in another host only later.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) former: Vec<String>,
}

impl AdapterSerials {
    pub(super) fn is_empty(&self) -> bool {
        self.known.is_empty()
    }

    /// Stores how a reading differs from the known serial numbers.
    pub(super) fn take_reading(&mut self, shown: &[String]) {
        self.lost = without(&self.known, shown);
        self.new = without(shown, &self.known);
        self.is_outdated = false;
        self.vouched.retain(|serial| shown.contains(serial));
    }

    /// Returns true if the last reading has all known serial numbers, and no other.
    pub(super) fn is_unchanged(&self) -> bool {
        self.lost.is_empty() && self.new.is_empty()
    }

    /// Returns the lost serial numbers that have a replacement. Only those count, because a BMC can leave an adapter out while
    /// its host starts.
    pub(super) fn replaced(&self) -> &[String] {
        &self.lost[..self.lost.len().min(self.new.len())]
    }

    /// Makes the last reading the norm.
    pub(super) fn accept_reading(&mut self) {
        self.known = without(&self.known, &self.lost);
        self.former.splice(..0, mem::take(&mut self.lost));
        self.former.truncate(MAX_FORMER);
        self.known.append(&mut self.new);
        self.known.sort();
    }

    /// Keeps the known serial numbers only if neither the inventory nor the BMC shows a change. The BMC's last reading can be
    /// from before the host's boot, so otherwise its next one counts.
    pub(super) fn follow_inventory(&mut self, has_same_guids: bool) {
        if has_same_guids && self.new.is_empty() {
            self.vouched.clone_from(&self.known);
        } else {
            *self = Self::default();
        }
    }

    /// Takes an operator's word that the host has its listed adapters. What the BMC has shown last becomes the norm, so that
    /// the next change is noticed too.
    pub(super) fn confirm(&mut self) {
        self.accept_reading();
        self.vouched.clone_from(&self.known);
    }

    /// Takes an operator's word that the host has other adapters now. If the BMC has not shown that, its next reading counts.
    pub(super) fn accept_other_adapters(&mut self) {
        if self.new.is_empty() {
            // Any of them may be the one that has left.
            self.lost.clone_from(&self.known);
            self.vouched.clear();
            self.accept_reading();
        } else {
            self.confirm();
        }
    }
}

/// Returns the entries that are left when each of `others` has cancelled one that is equal.
fn without(entries: &[String], others: &[String]) -> Vec<String> {
    let mut left = entries.to_vec();
    for other in others {
        if let Some(index) = left.iter().position(|entry| entry == other) {
            left.remove(index);
        }
    }
    left
}
