//! Compares the serial numbers that a host's BMC shows of its adapters with those that it has shown before.
//!
//! A BMC sees the slots of its own host, so it notices an adapter that has moved together with its cable. It does not
//! tell which port an adapter has, so its word counts for all ports of the host.

use std::collections::BTreeSet;

use super::{known_serials::remove_one, place::Doubt, port::Port, ports::HostPorts};

/// No more adapters of one host are compared.
const MAX_ADAPTERS: usize = 64;

impl HostPorts {
    /// Returns true if the BMC has shown a serial number for each adapter, so that its next reading can end a doubt.
    #[must_use]
    pub fn has_serials(&self) -> bool {
        !self.serials.is_empty() && self.serials.known.len() >= self.adapters_where(|_| true).len()
    }

    /// Returns true if the BMC has shown a serial number, so that its next reading can raise a doubt.
    #[must_use]
    pub fn has_any_serial(&self) -> bool {
        !self.serials.is_empty()
    }

    /// Takes in a reading of the BMC, which has an entry for each adapter. If it shows all known serial numbers, and one
    /// for each adapter, it is a witness for the ports in doubt.
    pub fn take_serials(&mut self, reading: &[Option<String>]) {
        let mut shown = Vec::from_iter(reading.iter().flatten().take(MAX_ADAPTERS).cloned());
        shown.sort();
        let mut lost = without(&self.serials.known, &shown);
        let replacements = without(&shown, &self.serials.known);
        if replacements.is_empty() {
            self.serials.forget_added(&mut lost);
        }
        if !lost.is_empty() {
            // A BMC can leave an adapter out while its host starts, so a loss counts only with a replacement.
            lost.truncate(replacements.len());
            if !lost.is_empty() {
                self.serials.replaced = lost;
                self.serials.shown = shown;
            }
            return;
        }
        self.serials.note_all_present();
        let is_witness = self.has_serials() && self.serials.known.len() == reading.len();
        for place in self.ports.iter_mut().map(|port| &mut port.place) {
            let ends_doubt = match place.doubted_serial() {
                // An operator's word on another port may have made this reading the norm, so the adapter itself has to be back.
                // Then even an incomplete reading is enough, unless the fabric has shown a change too.
                Some(serial) => shown.contains(serial) && (is_witness || !place.has_stranger()),
                None => is_witness,
            };
            if ends_doubt {
                place.witness();
            }
        }
        if !self.ports.iter().any(|port| port.place.is_in_doubt()) {
            if self.has_any_serial() {
                self.serials.added.extend(replacements);
            }
            self.serials.known = shown;
        }
    }

    /// Takes an operator's word that this adapter is new. If the BMC has lost only one of a complete list, the others are the
    /// known ones, so its doubt about them ends.
    pub(super) fn explain_replacement(&mut self, adapter: &str) {
        if let [lost] = &self.serials.replaced[..]
            && self.has_serials()
        {
            for place in self.ports.iter_mut().filter(|port| port.adapter() != adapter).map(|port| &mut port.place) {
                if place.doubted_serial() == Some(lost) && !place.has_stranger() {
                    place.witness();
                }
            }
        }
        self.serials.accept_other_adapters();
    }

    /// Returns the known serial numbers of the adapters whose ports are listed. An added one can be among them, unless there
    /// are more serial numbers than listed adapters.
    pub(super) fn listed_serials(&self) -> Vec<String> {
        if self.serials.known.len() <= self.adapters_where(|_| true).len() {
            return self.serials.known.clone();
        }
        without(&self.serials.known, &self.serials.added)
    }

    /// Returns the serial numbers that the BMC shows, and that the host has not had from the start.
    pub(super) fn new_serials(&self) -> Vec<String> {
        let mut new = without(&self.serials.shown, &self.serials.known);
        new.extend_from_slice(&self.serials.added);
        new
    }

    /// Puts all ports in doubt if the BMC has lost more adapters than the fabric accounts for. So an ordinary replacement,
    /// whose old GUID has left the fabric, cuts no other port off.
    pub(super) fn doubt_replaced_adapters(&mut self, is_on_fabric: impl Fn(&Port) -> bool) {
        let Some(replaced) = self.serials.replaced.first() else { return };
        let linked = self.adapters_where(Port::was_linked);
        let seemingly_in_place = self.adapters_where(|port| {
            port.is_own() && is_on_fabric(port) && !matches!(port.place.doubt, Some(Doubt::Cable { .. }))
        });
        if linked.difference(&seemingly_in_place).count() >= self.serials.replaced.len() {
            return;
        }
        for port in self.ports.iter_mut().filter(|port| port.is_own()) {
            port.place.doubt.get_or_insert_with(|| Doubt::Serial { replaced: replaced.clone() });
        }
    }

    /// Returns the adapters that have such a port.
    pub(super) fn adapters_where(&self, is_counted: impl Fn(&Port) -> bool) -> BTreeSet<&str> {
        self.ports.iter().filter(|port| !port.is_gone && is_counted(port)).map(Port::adapter).collect()
    }
}

/// Returns the entries that are left when each of `others` has cancelled one that is equal.
fn without(entries: &[String], others: &[String]) -> Vec<String> {
    let mut left = entries.to_vec();
    for other in others {
        remove_one(&mut left, other);
    }
    left
}
