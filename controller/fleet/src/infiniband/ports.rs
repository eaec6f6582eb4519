//! [`HostPorts`] is the stored list of a host's InfiniBand ports.
//!
//! An inventory never removes a port that may have a tenant's key, and never changes what was assigned to a port or
//! read from it. Otherwise a host could appear clean by leaving a port out of its inventory.

use std::collections::BTreeSet;

use proto::forge::InstanceIbInterfaceConfig;
use serde::{Deserialize, Serialize};
use types::{Timestamp, infiniband::Opening};

use super::port::Port;
use crate::records::{Finding, FindingId, HostRecord, TypedFinding};

/// The state of the fabric as a whole. Each host with ports stores a copy, because rules see only one host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct FabricState {
    /// The fabric fails to isolate tenants in these ways, including those that the site waives.
    pub openings: BTreeSet<Opening>,
    /// The fabric cannot be read or changed for this reason. The text is empty if there is no fault.
    pub fault: String,
}

/// A host's InfiniBand ports, with the state of their fabric.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct HostPorts {
    /// The ports are sorted by slot, then by GUID.
    pub ports: Vec<Port>,
    /// The driver copies the fabric's state here.
    pub fabric: FabricState,
}

impl HostPorts {
    /// The finding that stores a host's ports.
    pub const FINDING: TypedFinding<Self> = TypedFinding::text(FindingId::IB_PORTS);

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

    /// Merges the ports of an inventory into the list. A known GUID keeps its assignment and its readings.
    pub fn take_inventory(&mut self, reported: Vec<Port>) {
        let is_first_inventory = self.ports.is_empty();
        // Each port counts as gone until the inventory names it.
        for known in &mut self.ports {
            known.is_gone = true;
        }
        for mut port in reported {
            if let Some(known) = self.ports.iter_mut().find(|known| known.guid == port.guid) {
                known.slot = port.slot;
                known.vendor = port.vendor;
                known.device = port.device;
                known.is_down_for_host = port.is_down_for_host;
                known.taken_by = port.taken_by;
                known.is_gone = false;
            } else {
                port.is_spare = is_first_inventory && port.is_down_for_host;
                self.ports.push(port);
            }
        }
        self.drop_gone();
        self.ports.sort_by(|left, right| left.slot.cmp(&right.slot).then(left.guid.cmp(&right.guid)));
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
