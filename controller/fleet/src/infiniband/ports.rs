//! [`HostPorts`] is the stored list of a host's InfiniBand ports.
//!
//! An inventory never removes a port that may have a tenant's key, and never changes what was assigned to a port or
//! read from it. Otherwise a host could appear clean by leaving a port out of its inventory.

use std::collections::BTreeSet;

use proto::forge::InstanceIbInterfaceConfig;
use serde::{Deserialize, Serialize};
use types::{
    Timestamp,
    infiniband::{Guid, Opening},
};

use super::{
    known_serials::AdapterSerials,
    place::{Cable, Place},
    port::Port,
};
use crate::records::{End, Finding, FindingId, HostRecord, Repair, Stored, Times, TypedFinding};

/// The state of the fabric as a whole. Each host with ports stores a copy, because rules see only one host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct FabricState {
    /// The fabric fails to isolate tenants in these ways, including those that the site waives.
    pub openings: BTreeSet<Opening>,
    /// The fabric cannot be read or changed for this reason. The text is empty if there is no fault.
    pub fault: String,
    /// Servers of the site are full members of the default partition, so that every port reaches them.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_default_servers: bool,
}

/// A port that had a link, and that its host's inventory lacks. Another host can claim its GUID.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct MissingPort {
    /// The port had this GUID.
    pub guid: Guid,
    /// The port was in this slot.
    pub slot: String,
    /// The port was on this cable, which still leads to its host.
    pub cable: Option<Cable>,
}

impl MissingPort {
    /// Returns the words by which messages name the port.
    #[must_use]
    pub fn name(&self) -> String {
        format!("InfiniBand port {} in {}", self.guid, self.slot)
    }
}

/// A host's InfiniBand ports, with the state of their fabric.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct HostPorts {
    /// The ports are sorted by slot, then by GUID.
    pub ports: Vec<Port>,
    /// The host has lost these ports, and no operator has accepted that.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<MissingPort>,
    /// The driver copies the fabric's state here.
    pub fabric: FabricState,
    /// These subnet managers may still list the host in a partition that it has left, and would put it back there.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub outdated_managers: BTreeSet<Guid>,
    /// An inventory or an operator's word resets these, since either proves which adapters the host has now.
    #[serde(default, skip_serializing_if = "AdapterSerials::is_empty")]
    pub(super) serials: AdapterSerials,
}

impl HostPorts {
    /// The finding that stores a host's ports.
    pub const FINDING: TypedFinding<Self> =
        TypedFinding::declare(Stored::text(FindingId::IB_PORTS), Repair::RelistPorts, Times::None, End::Machine);

    /// Returns the stored JSON, or `None` if the host has never reported ports.
    #[must_use]
    pub fn stored(record: &HostRecord) -> Option<&str> {
        record.finding(&record.host.id, FindingId::IB_PORTS)?.value.as_str()
    }

    /// Returns the stored ports of a host. The list is empty if none are stored or they cannot be read.
    #[must_use]
    pub fn of(record: &HostRecord) -> Self {
        Self::FINDING.read_or_default(record).unwrap_or_default()
    }

    /// Returns the finding that stores these ports.
    #[must_use]
    pub fn finding(&self, now: Timestamp) -> Finding {
        Self::FINDING.finding(self, now)
    }

    /// Merges the ports of an inventory into the list. A known GUID keeps its assignment and its readings. A port that
    /// had a link and is left out is missing, until a new one takes its place.
    pub fn take_inventory(&mut self, reported: Vec<Port>) {
        let is_first_inventory = self.ports.is_empty() && self.missing.is_empty();
        let spare_slots = Vec::from_iter(
            self.ports.iter().filter(|port| port.is_spare && !port.was_linked()).map(|port| port.slot.clone()),
        );
        let present = self.ports.iter().filter(|port| !port.is_gone).map(|port| port.guid);
        self.serials.follow_inventory(BTreeSet::from_iter(present) == reported.iter().map(|port| port.guid).collect());
        self.note_losses(&reported);

        let mut newcomers = Vec::new();
        for mut port in reported {
            if let Some(known) = self.ports.iter_mut().find(|known| known.guid == port.guid) {
                if known.is_gone {
                    newcomers.push(port.guid);
                }
                known.update_from(port);
            } else {
                port.is_spare = port.is_down_for_host && (is_first_inventory || spare_slots.contains(&port.slot));
                port.place.is_vouched = true;
                newcomers.push(port.guid);
                self.ports.push(port);
            }
        }
        self.replace_missing(&mut newcomers, |missing, port| missing.slot == port.slot);
        // An adapter can come back in another slot, and firmware can renumber the slots.
        self.replace_missing(&mut newcomers, |missing, port| missing.guid == port.guid || !port.is_down_for_host);
        self.drop_gone();
        self.sort();
    }

    fn note_losses(&mut self, reported: &[Port]) {
        for known in &mut self.ports {
            if known.is_gone || reported.iter().any(|port| port.guid == known.guid) {
                continue;
            }
            if known.was_linked() {
                self.missing.push(MissingPort {
                    guid: known.guid,
                    slot: known.slot.clone(),
                    cable: known.place.freed_cable.or(known.place.last_cable()),
                });
            }
            known.is_gone = true;
            known.place = Place::default();
        }
    }

    /// Lets each newcomer take the place and the cable of one missing port that it `fits`. It is no newcomer after that.
    fn replace_missing(&mut self, newcomers: &mut Vec<Guid>, fits: fn(&MissingPort, &Port) -> bool) {
        for port in &mut self.ports {
            if newcomers.contains(&port.guid)
                && let Some(index) = self.missing.iter().position(|missing| fits(missing, port))
            {
                port.place.cable = self.missing.remove(index).cable;
                newcomers.retain(|guid| *guid != port.guid);
            }
        }
    }

    pub(super) fn sort(&mut self) {
        self.ports.sort_by(|left, right| left.slot.cmp(&right.slot).then(left.guid.cmp(&right.guid)));
    }

    /// Returns true if the host has a port with this GUID, and no other host has.
    #[must_use]
    pub fn has(&self, guid: Guid) -> bool {
        self.ports.iter().any(|port| port.guid == guid && port.is_own())
    }

    /// Returns the cables that lead to the host or may, including those of missing ports.
    pub(super) fn known_cables(&self) -> impl Iterator<Item = Cable> {
        let of_missing = self.missing.iter().filter_map(|port| port.cable);
        self.ports.iter().flat_map(|port| port.place.guarded_cables()).chain(of_missing)
    }

    /// Returns a host's missing ports. Each decision asks for them, so a list that has none is not parsed.
    #[must_use]
    pub fn missing_of(record: &HostRecord) -> Vec<MissingPort> {
        match Self::stored(record) {
            Some(json) if json.contains(r#""missing":"#) => Self::of(record).missing,
            _ => Vec::new(),
        }
    }

    /// Forgets the ports that the host no longer has, except those that may still have a key of the pool.
    pub fn drop_gone(&mut self) {
        self.ports.retain(|port| !port.is_gone || port.keys().next().is_some());
    }

    /// Returns the host's present ports of this model and vendor. Case is ignored, and an empty name matches any.
    pub fn of_model<'a>(&'a self, device: &str, vendor: Option<&str>) -> impl Iterator<Item = &'a Port> {
        let vendor = vendor.unwrap_or_default();
        let matches = |actual: &str, wanted: &str| wanted.is_empty() || actual.eq_ignore_ascii_case(wanted);
        let present = self.ports.iter().filter(|port| !port.is_gone);
        present.filter(move |port| matches(&port.device, device) && matches(&port.vendor, vendor))
    }

    /// Returns the port that an instance's interface names by a model and an index among the ports of that model.
    #[must_use]
    pub fn named_by(&self, interface: &InstanceIbInterfaceConfig) -> Option<&Port> {
        self.of_model(&interface.device, interface.vendor.as_deref()).nth(interface.device_instance as usize)
    }
}
