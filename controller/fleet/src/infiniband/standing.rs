//! A host's ports against what its instance asks for. Rules, tenants and operators all see this.

use std::collections::BTreeMap;

use types::infiniband::{FabricSettings, Guid, Opening};

use super::{
    port::{Link, Port},
    ports::HostPorts,
};
use crate::{
    hardware::{HardwareSummary, SkuVerdict},
    ids::IbPartitionId,
    records::{HostRecord, RequestKind},
};

/// A port in one word.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum PortState {
    /// The fabric shows it in its instance's partition.
    Member,
    /// The fabric shows it in none.
    Free,
    /// The fabric does not show it in its instance's partition.
    Joining,
    /// It may have a key that it should not have.
    Leaving,
    /// It should have a cable, and has no active link.
    Down,
    /// Its host sees a link, but the fabric has never had it.
    Unseen,
    /// It has never been read.
    Unread,
    /// It needs no cable.
    Unused,
    /// Another host has its GUID.
    Conflict,
}

impl PortState {
    /// All states.
    pub const ALL: &[Self] = &[
        Self::Member,
        Self::Free,
        Self::Joining,
        Self::Leaving,
        Self::Down,
        Self::Unseen,
        Self::Unread,
        Self::Unused,
        Self::Conflict,
    ];

    /// As operators read it.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Member => "member",
            Self::Free => "free",
            Self::Joining => "joining",
            Self::Leaving => "leaving",
            Self::Down => "down",
            Self::Unseen => "unseen",
            Self::Unread => "unread",
            Self::Unused => "unused",
            Self::Conflict => "conflict",
        }
    }
}

/// How a host stands on the fabric.
#[derive(Debug)]
#[non_exhaustive]
pub struct Standing<'a> {
    /// What is stored.
    pub stored: HostPorts,
    /// The partition that its instance asks for on each port; none once it is released.
    pub asked: BTreeMap<Guid, IbPartitionId>,
    /// Interfaces of its instance for which it has no port.
    pub missing: usize,
    /// A quarantine or a forced deletion takes its ports out.
    pub is_cut_off: bool,
    settings: &'a FabricSettings,
    /// The ports that its SKU has no cable on; `None` without a SKU.
    unused: Option<&'a [String]>,
}

impl<'a> Standing<'a> {
    /// That of a host; `None` on a site without a fabric agent.
    #[must_use]
    pub fn of(record: &HostRecord, site: &'a rules::Site) -> Option<Self> {
        let (settings, stored) = (site.fabric.as_deref()?, HostPorts::of(record));
        let instance = record.instance.as_ref().filter(|instance| instance.deletion_requested_at.is_none());
        let interfaces =
            instance.and_then(|one| one.config.infiniband.as_ref()).into_iter().flat_map(|all| &all.ib_interfaces);
        let (mut asked, mut missing) = (BTreeMap::new(), 0);
        for interface in interfaces {
            let Some(partition) = interface.ib_partition_id.as_ref().and_then(|id| id.value.parse().ok()) else {
                continue;
            };
            match stored.named_by(interface).filter(|port| port.taken_by.is_none()) {
                Some(port) => drop(asked.insert(port.guid, partition)),
                None => missing += 1,
            }
        }
        let compares = !site.skus.is_empty() && !stored.ports.is_empty();
        let verdict =
            compares.then(|| SkuVerdict::of(&site.skus, &record.host, &HardwareSummary::cached(record))).flatten();
        let sku = verdict.as_ref().and_then(SkuVerdict::sku);
        let unused = sku.map(|sku| settings.unused_ports.get(sku).map_or(&[][..], Vec::as_slice));
        let is_cut_off = record.host.quarantine.is_some() || record.request(RequestKind::ForceDelete).is_some();
        Some(Self { stored, asked, missing, is_cut_off, settings, unused })
    }

    /// Whether a port should have a cable. Without a SKU, all should but those that have been down from the start.
    #[must_use]
    pub fn is_cabled(&self, port: &Port) -> bool {
        let names =
            |slot: &String| port.slot == *slot || port.slot.rsplit_once('/').is_some_and(|(own, _)| own == slot);
        let is_unused = match self.unused {
            Some(slots) => slots.iter().any(names),
            None => port.is_spare && matches!(port.link, Link::Unread | Link::Absent),
        };
        self.asked.contains_key(&port.guid) || !(is_unused || port.is_gone || port.taken_by.is_some())
    }

    /// Whether the instance asks for a partition that the fabric does not show the port in.
    #[must_use]
    pub fn is_pending(&self, port: &Port) -> bool {
        let shown = port.wanted.filter(|_| port.is_confirmed && !self.is_cut_off).map(|wanted| wanted.partition);
        self.asked.get(&port.guid).is_some_and(|asked| Some(*asked) != shown)
    }

    /// Whether the port may have a tenant's key that it should not have.
    #[must_use]
    pub fn is_surplus(&self, port: &Port) -> bool {
        let due = self.asked.get(&port.guid).filter(|_| !self.is_cut_off);
        !port.surplus.is_empty() || port.wanted.is_some_and(|wanted| Some(&wanted.partition) != due)
    }

    /// The port in one word: what is wrong with its link, before how far it is.
    #[must_use]
    pub fn state(&self, port: &Port) -> PortState {
        match port.link {
            _ if port.taken_by.is_some() => PortState::Conflict,
            Link::Unread => PortState::Unread,
            Link::Absent if self.is_cabled(port) && !port.is_down_for_host => PortState::Unseen,
            Link::Absent | Link::Down if self.is_cabled(port) => PortState::Down,
            _ if self.is_surplus(port) => PortState::Leaving,
            _ if self.is_pending(port) && !self.is_cut_off => PortState::Joining,
            _ if port.wanted.is_some() => PortState::Member,
            _ if self.is_cabled(port) => PortState::Free,
            _ => PortState::Unused,
        }
    }

    /// Why the fabric is open, but for what the site waives.
    pub fn openings(&self) -> impl Iterator<Item = Opening> {
        self.stored.fabric.openings.difference(&self.settings.waived).copied()
    }

    /// The area `infiniband`.
    #[must_use]
    pub fn facts(&self) -> rules::Infiniband {
        let ports = &self.stored.ports;
        let those = |is: &dyn Fn(&Port) -> bool| Vec::from_iter(ports.iter().filter(|port| is(port)).map(Port::name));
        let in_state = |state| those(&|port| self.state(port) == state);
        let missing = (0..self.missing).map(|_| "a port that the host no longer has".to_owned());
        let conflict = |port: &Port| Some(format!("{} is {}'s", port.name(), port.taken_by.as_ref()?));
        rules::Infiniband {
            ports: i64::try_from(ports.iter().filter(|port| self.is_cabled(port)).count()).unwrap_or(i64::MAX),
            pending: those(&|port| self.is_pending(port)).into_iter().chain(missing).collect(),
            surplus: those(&|port| self.is_surplus(port)),
            unread: in_state(PortState::Unread),
            down: in_state(PortState::Down),
            unseen: in_state(PortState::Unseen),
            conflicts: ports.iter().filter_map(conflict).collect(),
            openings: self.openings().map(Opening::describe).collect(),
            fault: self.stored.fabric.fault.clone(),
        }
    }
}
