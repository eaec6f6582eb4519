//! Compares the serial numbers that a host's BMC shows of its adapters with those that it has shown before.
//!
//! A BMC sees the slots of its own host, so it notices an adapter that has moved together with its cable. It does not
//! tell which port an adapter has, so its word counts for all ports of the host.

use std::collections::BTreeSet;

use types::infiniband::Guid;

use super::{
    place::{Doubt, Place},
    port::Port,
    ports::HostPorts,
};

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

    /// Returns the serial numbers of the BMC's last reading, in order.
    #[must_use]
    pub fn shown_serials(&self) -> Vec<String> {
        self.serials.shown()
    }

    /// Takes in a reading of the BMC, which has an entry for each adapter. If it shows the known serial number of each, it ends
    /// the doubts that no BMC has raised. [`super::MovedAdapters`] ends the others, since other hosts' BMCs bear on those.
    pub fn take_serials(&mut self, reading: &[Option<String>]) {
        let mut shown = Vec::from_iter(reading.iter().flatten().take(MAX_ADAPTERS).cloned());
        shown.sort();
        if self.serials.is_empty() {
            if !self.has_doubt() {
                let has_several_adapters = self.adapters_where(|_| true).len() > 1;
                self.serials.take_first_reading(shown, has_several_adapters);
            }
            return;
        }
        self.serials.take_reading(&shown);
        let is_complete = self.has_serials() && shown.len() == reading.len();
        if is_complete && self.serials.is_unchanged() && self.serials.can_witness() {
            let places = self.ports.iter_mut().map(|port| &mut port.place);
            places.filter(|place| !place.is_doubted_by_bmc()).for_each(Place::witness);
        }
    }

    pub(super) fn has_doubt(&self) -> bool {
        self.ports.iter().any(|port| port.place.is_in_doubt())
    }

    /// Takes an operator's word that the adapter with `guid` has replaced that of the port `old`. The other ports stay in any doubt: the BMC does not
    /// say which adapter has left, and the rest may have changed slots.
    pub(super) fn note_replacement(&mut self, old: &Port, guid: Guid) {
        // Only then is it sure that the serial number which the BMC will lose is this adapter's.
        let is_seen_gone = !old.is_own()
            || old.place.has_stranger()
            || matches!(old.place.doubt, Some(Doubt::Cable { .. }))
            || old.is_down();
        self.serials.is_repaired = self.has_any_serial();
        // The BMC may never have shown that an adapter which is back was away.
        let is_replacement = is_seen_gone && old.guid != guid && self.has_serials();
        if !self.serials.new.is_empty() {
            self.accept_serials();
        } else if is_replacement && !self.serials.maybe_shown.contains(old.adapter()) {
            self.serials.named.insert(old.adapter().to_owned());
        }
    }

    /// Makes the BMC's last reading the norm.
    pub(super) fn accept_serials(&mut self) {
        self.serials.accept_reading(self.unsettled_adapters());
    }

    /// Returns the adapters that an operator may yet have to name: a port of theirs is down, in doubt, or another host's.
    pub(super) fn unsettled_adapters(&self) -> BTreeSet<String> {
        let unsettled = self.adapters_where(|port| !port.is_in_place() || port.has_lost_link());
        unsettled.into_iter().map(str::to_owned).collect()
    }

    /// Notes that an adapter which works is not the one whose replacement the BMC has shown already.
    pub(super) fn forget_settled_adapters(&mut self) {
        if !self.serials.maybe_shown.is_empty() {
            let unsettled = self.unsettled_adapters();
            self.serials.maybe_shown.retain(|adapter| unsettled.contains(adapter));
        }
    }

    /// Puts all ports in doubt if the BMC has lost more adapters than the fabric accounts for. So an ordinary replacement,
    /// whose old GUID has left the fabric, cuts no other port off.
    pub(super) fn doubt_replaced_adapters(&mut self, seems_present: impl Fn(&Port) -> bool) {
        let Some(replaced) = self.serials.replaced().first() else { return };
        let linked = self.adapters_where(Port::was_linked);
        let explains_no_loss = self.adapters_where(|port| {
            // The serial number of an adapter that was accepted elsewhere may have been written off already.
            let is_written_off = port.is_given_up && !self.serials.former.is_empty();
            is_written_off || (port.is_own() && seems_present(port) && !self.is_seen_in_other_host(port))
        });
        if linked.difference(&explains_no_loss).count() >= self.serials.lost.len() {
            return;
        }
        for port in self.ports.iter_mut().filter(|port| port.is_own()) {
            port.place.doubt.get_or_insert_with(|| Doubt::Serial { replaced: replaced.clone() });
        }
    }

    /// Returns true if a port's cable accounts for a serial number that has left the host. After a repair it does not, since a
    /// named adapter may have come with a cable that is still taken for another host's.
    pub(super) fn is_seen_in_other_host(&self, port: &Port) -> bool {
        !self.serials.is_repaired && matches!(port.place.doubt, Some(Doubt::Cable { .. }))
    }

    /// Returns the adapters that have such a port.
    pub(super) fn adapters_where(&self, is_counted: impl Fn(&Port) -> bool) -> BTreeSet<&str> {
        self.ports.iter().filter(|port| !port.is_gone && is_counted(port)).map(Port::adapter).collect()
    }
}
