//! Changes a host's ports on an operator's word, without an inventory.
//!
//! The fabric shows swapped cables and swapped adapters alike, and the wrong guess joins two tenants. So a caller has to
//! be told which it was whenever [`HostPorts::mix_up`] finds something.

use std::{collections::BTreeSet, mem};

use types::{
    Timestamp,
    infiniband::{Guid, PKey},
};

use super::{
    place::Place,
    port::{Link, Port},
    ports::HostPorts,
};

impl HostPorts {
    /// Describes the first port that may be in another machine: it is on another host's cable, or it is still active
    /// while another GUID is on its own.
    #[must_use]
    pub fn mix_up(&self) -> Option<String> {
        let is_mixed_up = |port: &&Port| {
            port.place.is_misplaced() || (port.place.stranger.is_some() && matches!(port.link, Link::Active(_)))
        };
        let port = self.ports.iter().find(is_mixed_up)?;
        Some(format!("{} {}", port.name(), port.place.conflicts().join(", and ")))
    }

    /// Returns the GUIDs that are on the host's cables, and are not its own.
    #[must_use]
    pub fn strangers(&self) -> Vec<Guid> {
        self.ports.iter().filter_map(|port| Some(port.place.stranger?.guid)).collect()
    }

    /// Lets one of the [strangers](Self::strangers) replace the port whose cable it is on, and says so. It may have
    /// `keys` from another host. It takes that port's slot and model, by which an instance names it.
    pub fn take_in(&mut self, guid: Guid, keys: BTreeSet<PKey>, now: Timestamp) -> Option<String> {
        let old = self.ports.iter_mut().find(|port| port.place.stranger.is_some_and(|other| other.guid == guid))?;
        let mut new = Port::new(guid, old.slot.clone(), old.vendor.clone(), old.device.clone(), now);
        new.place = Place::on(mem::take(&mut old.place).stranger.map(|stranger| stranger.cable));
        new.surplus = keys;
        old.is_gone = true;
        old.want(None, now);
        let said = format!("{guid} is the port in {}", old.slot);

        for former in self.ports.extract_if(.., |port| port.guid == guid) {
            new.surplus.extend(former.keys());
        }
        self.ports.push(new);
        self.drop_gone();
        self.sort();
        Some(said)
    }

    /// Leaves a GUID to the host that its adapter is in now. Returns the keys that the port may have.
    pub fn give_up(&mut self, guid: Guid, new_host: &str, now: Timestamp) -> BTreeSet<PKey> {
        let Some(port) = self.ports.iter_mut().find(|port| port.guid == guid) else { return BTreeSet::new() };
        let keys = port.keys().collect();
        // The slot keeps its cable, on which the next adapter is recognised.
        port.place.foreign = None;
        *port = Port {
            taken_by: Some(new_host.to_owned()),
            is_gone: port.is_gone,
            place: mem::take(&mut port.place),
            ..Port::new(guid, port.slot.clone(), port.vendor.clone(), port.device.clone(), now)
        };
        self.drop_gone();
        keys
    }

    /// Leaves to `new_host` the cable on which it has found the GUID, in case this host counts that cable as its own.
    ///
    /// That happens if an earlier answer was wrong, or outdated by a further swap. If both hosts kept the cable, each
    /// would take the adapter on it from the other, together with the partition.
    pub fn give_up_cable(&mut self, guid: Guid, new_host: &Self) {
        let mut strangers = new_host.ports.iter().filter_map(|port| port.place.stranger);
        let Some(found) = strangers.find(|stranger| stranger.guid == guid) else { return };
        for port in &mut self.ports {
            port.place.disown(found.cable);
        }
    }

    /// Counts the other hosts' cables that its ports are on as new cables of its own.
    pub fn adopt_foreign_cables(&mut self) {
        for port in &mut self.ports {
            if let Some(foreign) = port.place.foreign.take() {
                port.place.new_cable = Some(foreign.cable);
            }
        }
    }

    /// Makes each new cable its port's only known one, and says so.
    pub fn confirm_new_cables(&mut self) -> Vec<String> {
        let mut said = Vec::new();
        for port in self.ports.iter_mut().filter(|port| !port.place.is_misplaced()) {
            if let Some(cable) = port.place.new_cable {
                port.place.settle_on(cable);
                said.push(format!("{} is on the cable {cable}", port.name()));
            }
        }
        said
    }
}
