//! Stores which serial numbers a host's adapters are expected to have, and how its BMC's last reading differs from that.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    ops::Not,
};

use serde::{Deserialize, Serialize};

/// A host remembers no more adapters that it has had.
const MAX_FORMER: usize = 16;

/// The serial numbers of a host's adapters. The default lets the next reading set them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct AdapterSerials {
    /// The host is expected to have these.
    pub(super) known: Vec<String>,
    /// The first reading has brought these of them, and they are yet to be compared with those of other hosts.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) uncompared: Vec<String>,
    /// The last reading lacks these of them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) lost: Vec<String>,
    /// The last reading has these beside them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) new: Vec<String>,
    /// Another host's BMC has contradicted that reading since it was taken.
    #[serde(skip_serializing_if = "Not::not")]
    pub(super) is_outdated: bool,
    /// An operator or an inventory has said that the host has these. That word outweighs so many BMCs of other hosts: those that
    /// showed the serial number at the time, and still do.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) vouched: BTreeMap<String, usize>,
    /// The host has had these since its last inventory, the latest first. They may turn up in another host only later.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) former: Vec<String>,
    /// An operator has named another adapter for one of its slots since that inventory.
    #[serde(skip_serializing_if = "Not::not")]
    pub(super) is_repaired: bool,
    /// An operator has named the replacements of these adapters, by their PCI addresses, and the BMC has yet to show them. The
    /// fabric had shown that the former ones are gone.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) named: BTreeSet<String>,
    /// These adapters were down or in doubt when a new serial number was accepted, and have not worked since. That number may
    /// belong to the replacement of one of them. So when an operator names such a replacement, no further change is expected.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) maybe_shown: BTreeSet<String>,
    /// The host may have one of these, although its BMC has not shown it. Another host has lost them, and an operator has said
    /// that an adapter has moved between the two.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) awaited: Vec<String>,
    /// These of the known ones have just been accepted here. Any other host that is known to have one has to give it up.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) claimed: Vec<String>,
}

impl AdapterSerials {
    /// Returns true if no serial number has been read since the last inventory that showed a change.
    pub(super) fn is_empty(&self) -> bool {
        self.known.is_empty() && self.former.is_empty() && self.new.is_empty()
    }

    /// Makes a first reading the norm. Some BMCs show the same text for every adapter, and an upgrade must not take that for
    /// a move. So a serial number is compared with other hosts only if it tells the adapters of its own host apart.
    pub(super) fn take_first_reading(&mut self, shown: Vec<String>, has_several_adapters: bool) {
        if has_several_adapters {
            let is_unique = |serial: &&String| shown.iter().filter(|other| other == serial).count() == 1;
            self.uncompared = shown.iter().filter(is_unique).cloned().collect();
        }
        self.known = shown;
    }

    /// Ends the comparison of the first reading. Those of its serial numbers that are `foreign` count as new instead of known.
    pub(super) fn end_first_comparison(&mut self, foreign: &[String]) {
        self.uncompared.clear();
        self.known = without(&self.known, foreign);
        self.new.extend(without(foreign, &self.lost));
        self.lost = without(&self.lost, foreign);
    }

    /// Stores how a reading differs from the known serial numbers.
    pub(super) fn take_reading(&mut self, shown: &[String]) {
        self.lost = without(&self.known, shown);
        self.new = without(shown, &self.known);
        self.is_outdated = false;
        if !self.new.is_empty() {
            self.awaited.clear();
        }
        self.vouched.retain(|serial, _| shown.contains(serial) || self.awaited.contains(serial));
    }

    /// Returns the last reading.
    pub(super) fn shown(&self) -> Vec<String> {
        let mut shown = without(&self.known, &self.lost);
        shown.extend_from_slice(&self.new);
        shown.sort();
        shown
    }

    /// Returns true if the known serial numbers are surely those of the listed ports, so that the BMC can end a doubt. After an
    /// answer they can lack the named adapter's, or have that of another slot's foreign adapter.
    pub(super) fn can_witness(&self) -> bool {
        !self.is_repaired && self.former.is_empty()
    }

    /// Returns true if the last reading has all known serial numbers, and no other.
    pub(super) fn is_unchanged(&self) -> bool {
        self.lost.is_empty() && self.new.is_empty()
    }

    /// Returns the lost serial numbers that have a replacement, unless an operator has named as many. Only those count,
    /// because a BMC can leave an adapter out while its host starts.
    pub(super) fn replaced(&self) -> &[String] {
        if self.shows_named_replacements() { &[] } else { &self.lost[..self.lost.len().min(self.new.len())] }
    }

    /// Returns true if the last reading has caught up with an operator, who has named the replacements before it showed them.
    pub(super) fn shows_named_replacements(&self) -> bool {
        (1..=self.named.len()).contains(&self.lost.len()) && self.lost.len() == self.new.len()
    }

    /// Makes the last reading the norm. The `unsettled` adapters do not work at this time.
    pub(super) fn accept_reading(&mut self, unsettled: BTreeSet<String>) {
        if self.is_unchanged() {
            return;
        }
        for _ in 0..self.lost.len().max(self.new.len()) {
            self.named.pop_first();
        }
        self.maybe_shown = unsettled;
        self.give_up(&self.lost.clone());
        self.claimed.extend_from_slice(&self.new);
        self.known.append(&mut self.new);
        self.known.sort();
    }

    /// Notes that an adapter of `other` may be here. Until the BMC shows it, only `other` knows its serial number.
    pub(super) fn await_from(&mut self, other: &Self) {
        if self.new.is_empty() && !self.is_empty() {
            let candidates = other.lost.iter().chain(&other.former).filter(|serial| !self.known.contains(serial));
            self.awaited.splice(..0, Vec::from_iter(candidates.cloned()));
            self.awaited.truncate(MAX_FORMER);
            // One that another host shows already is not the adapter that the operator has meant.
            self.vouched.append(&mut vouch_for(&self.awaited));
        }
    }

    /// Stops expecting these serial numbers, so that they are new here if they come back.
    pub(super) fn give_up(&mut self, serials: &[String]) {
        self.known = without(&self.known, serials);
        self.lost = without(&self.lost, serials);
        self.claimed = without(&self.claimed, serials);
        self.former.splice(..0, serials.iter().cloned());
        self.former.truncate(MAX_FORMER);
    }

    /// Keeps the known serial numbers only if nothing shows that adapters have changed. The BMC's last reading can be
    /// from before the host's boot, so otherwise its next one counts.
    pub(super) fn follow_inventory(&mut self, has_same_guids: bool) {
        let before = mem::take(self);
        if has_same_guids && before.new.is_empty() && !before.is_repaired {
            *self = Self { vouched: vouch_for(&before.known), former: Vec::new(), ..before };
        }
    }

    /// Takes an operator's word that the host has its listed adapters. What the BMC has shown last becomes the norm, so that
    /// the next change is noticed too.
    pub(super) fn confirm(&mut self, unsettled: BTreeSet<String>) {
        self.accept_reading(unsettled);
        self.vouched = vouch_for(&[&self.known[..], &self.awaited].concat());
    }
}

/// Returns a new word for these serial numbers. It outweighs any number of BMCs until the next comparison has counted them.
fn vouch_for(serials: &[String]) -> BTreeMap<String, usize> {
    serials.iter().map(|serial| (serial.clone(), usize::MAX)).collect()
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
