//! [`Standing`] compares a host's stored ports with what its instance asks for. Rules, tenants and operators all see
//! this one comparison.
//!
//! The comparison starts from the instance's current request, not from the driver's last assignment. So a port is
//! pending as soon as a tenant asks for a partition, and has a surplus key as soon as the instance is released.
//! Otherwise rules would see a host as settled until the driver's next pass.

use std::collections::BTreeMap;

use proto::forge::InstanceIbInterfaceConfig;
use types::infiniband::{FabricSettings, Guid, Opening};

use super::{
    port::{Link, Port},
    port_state::PortState,
    ports::HostPorts,
};
use crate::{
    hardware::{HardwareSummary, SkuVerdict},
    ids::IbPartitionId,
    records::{HostRecord, RequestKind},
};

/// A host's stored ports, together with the partitions that its instance asks for.
#[derive(Debug)]
#[non_exhaustive]
pub struct Standing<'a> {
    /// The database has these ports for the host.
    pub stored: HostPorts,
    /// The instance asks for these partitions, by port. The map is empty once the instance is released.
    pub asked: BTreeMap<Guid, IbPartitionId>,
    /// This many interfaces of the instance name a port that the host lacks, or whose GUID another host has.
    pub missing: usize,
    /// The host is quarantined or being deleted by force, so its ports must leave their partitions.
    pub is_cut_off: bool,
    /// The stored ports cannot be read. `stored` is empty then, although the host has ports that may have any key.
    pub is_unreadable: bool,
    /// The host has no instance.
    is_vacant: bool,
    settings: &'a FabricSettings,
    /// The host's SKU has no cable in these slots. `None` means that the host has no SKU.
    uncabled_slots: Option<&'a [String]>,
}

impl<'a> Standing<'a> {
    /// Compares a host's ports with its instance's request. Returns `None` on a site without a fabric agent.
    #[must_use]
    pub fn of(record: &HostRecord, switches: &'a rules::Site) -> Option<Self> {
        let settings = switches.fabric.as_deref()?;
        let stored = HostPorts::FINDING.read_or_default(record);
        let is_unreadable = stored.is_err();
        let stored = stored.unwrap_or_default();

        let mut asked = BTreeMap::new();
        let mut missing = 0;
        for interface in requested_interfaces(record) {
            let Some(partition) = partition_of(interface) else {
                continue;
            };
            match stored.named_by(interface) {
                Some(port) if port.taken_by.is_none() => {
                    asked.insert(port.guid, partition);
                }
                _ => missing += 1,
            }
        }

        let uncabled_slots = if stored.ports.is_empty() { None } else { uncabled_slots(record, switches, settings) };
        let is_cut_off = record.is_cut_off_by_quarantine() || record.request(RequestKind::ForceDelete).is_some();
        Some(Self {
            stored,
            asked,
            missing,
            is_cut_off,
            is_unreadable,
            is_vacant: record.instance.is_none(),
            settings,
            uncabled_slots,
        })
    }

    /// Returns true if the port should have a cable, whether or not it has one.
    #[must_use]
    pub fn is_cabled(&self, port: &Port) -> bool {
        if self.asked.contains_key(&port.guid) {
            return true;
        }
        if port.is_gone || port.taken_by.is_some() {
            return false;
        }
        if let Some(slots) = self.uncabled_slots {
            return !slots.iter().any(|slot| is_in_slot(port, slot));
        }
        // Without a SKU, only a port that has been down from the start needs no cable.
        let was_never_linked = port.is_spare && matches!(port.link, Link::Unread | Link::Absent);
        !was_never_linked
    }

    /// Returns true if the instance asks for a partition that the port is not confirmed to be in. No port of a host
    /// that is cut off counts as confirmed.
    #[must_use]
    pub fn is_pending(&self, port: &Port) -> bool {
        let Some(asked) = self.asked.get(&port.guid) else { return false };
        if self.is_cut_off || !port.is_confirmed {
            return true;
        }
        port.wanted.is_none_or(|assigned| assigned.partition != *asked)
    }

    /// Returns true if the port may have a tenant's key that it should not have.
    #[must_use]
    pub fn is_surplus(&self, port: &Port) -> bool {
        if !port.surplus.is_empty() {
            return true;
        }
        // An assignment that the driver has yet to withdraw counts, too.
        let Some(assigned) = port.wanted else { return false };
        self.is_cut_off || self.asked.get(&port.guid) != Some(&assigned.partition)
    }

    /// Returns the port's state. A conflict or a problem of the link takes precedence over the port's membership, so
    /// only [`Self::is_surplus`] tells whether a key may be left on the port.
    #[must_use]
    pub fn state(&self, port: &Port) -> PortState {
        if port.taken_by.is_some() {
            return PortState::Conflict;
        }
        if port.place.is_in_doubt() {
            return PortState::Misplaced;
        }
        match port.link {
            Link::Unread => PortState::Unread,
            Link::Absent if self.is_cabled(port) && !port.is_down_for_host => PortState::Unseen,
            Link::Absent | Link::Down if self.is_cabled(port) => PortState::Down,
            Link::Absent | Link::Down | Link::Active(_) => self.membership_state(port),
        }
    }

    fn membership_state(&self, port: &Port) -> PortState {
        if self.is_surplus(port) {
            PortState::Leaving
        } else if self.is_pending(port) && !self.is_cut_off {
            PortState::Joining
        } else if port.wanted.is_some() {
            PortState::Member
        } else if self.is_cabled(port) {
            PortState::Free
        } else {
            PortState::Unused
        }
    }

    /// Returns the ways in which the fabric fails to isolate tenants, except those that the site waives.
    pub fn openings(&self) -> impl Iterator<Item = Opening> {
        self.stored.fabric.openings.difference(&self.settings.waived).copied()
    }

    /// Returns the facts that rules read under `infiniband`.
    #[must_use]
    pub fn facts(&self) -> rules::Infiniband {
        let cabled_ports = self.stored.ports.iter().filter(|port| self.is_cabled(port)).count();
        let mut pending = self.port_names(|port| self.is_pending(port));
        for _ in 0..self.missing {
            pending.push("a port that the host no longer has".to_owned());
        }
        let mut surplus = self.port_names(|port| self.is_surplus(port));
        if self.is_vacant && surplus.is_empty() {
            for manager in &self.stored.outdated_managers {
                surplus.push(format!("its ports in the partitions of the subnet manager {manager}"));
            }
        }
        // An earlier reading of a port that no longer answers is not enough for a new tenant.
        let has_no_answer = |port: &Port| self.is_vacant && !port.fault.is_empty();
        let mut unread = self.port_names(|port| self.state(port) == PortState::Unread || has_no_answer(port));
        if self.is_unreadable {
            unread.push("the ports whose stored list cannot be read".to_owned());
        }
        let mut down = self.port_names(|port| self.state(port) == PortState::Down);
        down.extend(self.stored.missing.iter().map(|port| format!("the missing {}", port.name())));
        let mut conflicts = Vec::new();
        let mut recabled = Vec::new();
        for port in &self.stored.ports {
            let with_name = |remark: String| format!("{} {remark}", port.name());
            conflicts.extend(port.describe_taker().map(with_name));
            if !port.place.is_doubted_only_by_serial() {
                conflicts.extend(port.place.conflicts().into_iter().map(with_name));
            } else if !conflicts.contains(&port.describe_for_all()) {
                conflicts.push(port.describe_for_all());
            }
            recabled.extend(port.place.recabling().map(with_name));
        }
        rules::Infiniband {
            ports: i64::try_from(cabled_ports).unwrap_or(i64::MAX),
            pending,
            surplus,
            unread,
            down,
            unseen: self.port_names(|port| self.state(port) == PortState::Unseen),
            conflicts,
            recabled,
            openings: self.openings().map(Opening::describe).collect(),
            fault: self.stored.fabric.fault.clone(),
        }
    }

    fn port_names(&self, is_listed: impl Fn(&Port) -> bool) -> Vec<String> {
        self.stored.ports.iter().filter(|port| is_listed(port)).map(Port::name).collect()
    }
}

/// Returns the partition that an interface asks for.
#[must_use]
pub fn partition_of(interface: &InstanceIbInterfaceConfig) -> Option<IbPartitionId> {
    interface.ib_partition_id.as_ref()?.value.parse().ok()
}

/// Returns the InfiniBand interfaces that the host's instance asks for. A released instance asks for none.
fn requested_interfaces(record: &HostRecord) -> &[InstanceIbInterfaceConfig] {
    let Some(instance) = &record.instance else { return &[] };
    if instance.deletion_requested_at.is_some() {
        return &[];
    }
    match &instance.config.infiniband {
        Some(config) => &config.ib_interfaces,
        None => &[],
    }
}

/// Returns the slots in which the host's SKU has no cable, or `None` if the host has no SKU.
fn uncabled_slots<'a>(
    record: &HostRecord,
    switches: &rules::Site,
    settings: &'a FabricSettings,
) -> Option<&'a [String]> {
    if switches.skus.is_empty() {
        return None;
    }
    let verdict = SkuVerdict::of(&switches.skus, &record.host, &HardwareSummary::cached(record))?;
    let slots = settings.unused_ports.get(verdict.sku()?);
    Some(slots.map(Vec::as_slice).unwrap_or_default())
}

/// Returns true if `slot` names this port (`0000:3b:00.0/1`) or its PCI address alone (`0000:3b:00.0`).
fn is_in_slot(port: &Port, slot: &str) -> bool {
    port.slot == slot || port.slot.rsplit_once('/').is_some_and(|(pci_address, _)| pci_address == slot)
}
