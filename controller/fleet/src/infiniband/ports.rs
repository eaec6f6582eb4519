//! What is stored of a host's InfiniBand ports.

use std::collections::BTreeSet;

use proto::forge::InstanceIbInterfaceConfig;
use serde::{Deserialize, Serialize};
use types::{Timestamp, infiniband::Opening};

use super::port::Port;
use crate::records::{Finding, FindingId, HostRecord};

/// What holds for the whole fabric. Each host with ports has a copy, as rules see one host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct FabricState {
    /// Why it does not keep tenants apart, waived or not.
    pub openings: BTreeSet<Opening>,
    /// Why it cannot be read or changed; empty if it can.
    pub fault: String,
}

/// A host's ports, by slot.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct HostPorts {
    /// The ports.
    pub ports: Vec<Port>,
    /// Their fabric.
    pub fabric: FabricState,
}

impl HostPorts {
    /// The stored text, if the host has reported ports.
    #[must_use]
    pub fn stored(record: &HostRecord) -> Option<&str> {
        record.finding(&record.host.id, FindingId::IB_PORTS)?.value.as_str()
    }

    /// Those of a host.
    #[must_use]
    pub fn of(record: &HostRecord) -> Self {
        Self::stored(record).and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
    }

    /// As they are stored.
    #[must_use]
    pub fn finding(&self, now: Timestamp) -> Finding {
        Finding::new(FindingId::IB_PORTS, serde_json::to_string(self).ok(), now)
    }

    /// Takes in the ports of an inventory. A known GUID keeps what was given and read.
    pub fn take_inventory(&mut self, reported: Vec<Port>) {
        let is_first = self.ports.is_empty();
        self.ports.iter_mut().for_each(|known| known.is_gone = true);
        for port in reported {
            match self.ports.iter_mut().find(|known| known.guid == port.guid) {
                Some(known) => {
                    let Port { slot, vendor, device, is_down_for_host, taken_by, .. } = port;
                    *known = Port { slot, vendor, device, is_down_for_host, taken_by, is_gone: false, ..known.clone() };
                }
                None => self.ports.push(Port { is_spare: is_first && port.is_down_for_host, ..port }),
            }
        }
        self.drop_gone();
        self.ports.sort_by(|one, other| (&one.slot, one.guid).cmp(&(&other.slot, other.guid)));
    }

    /// Forgets the ports that the host no longer has, and that have no key.
    pub fn drop_gone(&mut self) {
        self.ports.retain(|port| !port.is_gone || port.keys().next().is_some());
    }

    /// The ports that the host has of a model; of any for an empty one.
    pub fn of_model<'a>(&'a self, device: &str, vendor: Option<&str>) -> impl Iterator<Item = &'a Port> {
        let fits = |own: &str, wanted: &str| wanted.is_empty() || own.eq_ignore_ascii_case(wanted);
        let present = self.ports.iter().filter(|port| !port.is_gone);
        present.filter(move |port| fits(&port.device, device) && fits(&port.vendor, vendor.unwrap_or_default()))
    }

    /// The port that an instance's interface names.
    #[must_use]
    pub fn named_by(&self, interface: &InstanceIbInterfaceConfig) -> Option<&Port> {
        self.of_model(&interface.device, interface.vendor.as_deref()).nth(interface.device_instance as usize)
    }
}
