//! One switch with the hosts' adapters, and the keys that the subnet manager in charge has given them.
//!
//! OpenSM reads its partitions in each full sweep: after a signal, a change of a link, or a takeover. Without any subnet
//! manager, active ports keep their keys, and no other port becomes active. Three things are guesses: sweeps and
//! takeovers take no time, a host that is off has no links, and a restart does not interrupt them.

use std::{collections::BTreeMap, mem, path::Path};

use anyhow::Result;
use host_agent::simulated::FakeAdapter;
use types::infiniband::{DEFAULT_KEY, FULL};

use super::opensm::{KeyTable, OpenSm, Role};

/// Each host has so many adapters, with one port each.
pub(crate) const SLOTS: usize = 2;
/// GUIDs are counted from here.
const GUID_BASE: u64 = 0x0002_c903_0000_0000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Condition {
    Works,
    /// Its host still sees the adapter, but it gets no link.
    Dead,
    /// It has fallen off the bus.
    Vanished,
}

/// A slot of a host, with the adapter that is in it and the cable that is plugged into that.
#[derive(Debug)]
pub(crate) struct Port {
    /// The index of the host.
    pub(crate) at: usize,
    /// Slots are counted from 1.
    pub(crate) slot: usize,
    pub(crate) guid: u64,
    pub(crate) condition: Condition,
    pub(crate) is_cable_loose: bool,
    pub(crate) has_power: bool,
    pub(super) switch_port: usize,
    /// Both ends of the cable have this table. It is `None` until a subnet manager has made the link active.
    pub(super) table: Option<KeyTable>,
    /// The discovery image has last seen this GUID in the slot.
    discovered: Option<u64>,
    /// It did so in this boot of the host.
    discovered_in: u32,
    /// The adapter came out of another host, and not out of a box.
    pub(crate) was_swapped: bool,
}

impl Port {
    pub(super) fn has_link(&self) -> bool {
        self.has_power && self.is_intact()
    }

    pub(crate) fn is_active(&self) -> bool {
        self.table.is_some()
    }

    fn is_intact(&self) -> bool {
        self.condition == Condition::Works && !self.is_cable_loose
    }

    fn visible_guid(&self) -> Option<u64> {
        (self.condition != Condition::Vanished).then_some(self.guid)
    }

    /// Notes that the host runs the discovery image, which reports what was in the slot when it booted.
    pub(crate) fn discover(&mut self, boot: u32) {
        if self.discovered_in != boot {
            self.discovered_in = boot;
            self.discovered = self.visible_guid();
        }
    }

    /// Says why the port can get no link.
    pub(crate) fn damage(&self) -> Option<&'static str> {
        match self.condition {
            Condition::Vanished if self.discovered.is_none() => Some("its adapter has vanished from the inventory"),
            Condition::Vanished => Some("its adapter has fallen off the bus"),
            Condition::Dead => Some("its adapter is dead"),
            Condition::Works if self.is_cable_loose => Some("its cable is loose"),
            Condition::Works => None,
        }
    }

    fn entries(&self) -> impl Iterator<Item = u16> {
        self.table.iter().flatten().copied()
    }

    pub(crate) fn has_tenant_key(&self) -> bool {
        self.entries().any(|entry| entry & !FULL != DEFAULT_KEY)
    }

    /// Whether it is a full member of the default partition, and so reaches all ports.
    pub(crate) fn is_open(&self) -> bool {
        self.entries().any(|entry| entry == DEFAULT_KEY | FULL)
    }

    /// Two ports have a path if they share a key, and at least one of them is a full member.
    pub(crate) fn reaches(&self, other: &Self) -> bool {
        self.entries().any(|own| other.entries().any(|its| own & !FULL == its & !FULL && (own | its) & FULL != 0))
    }
}

/// Whoever changes a port or a subnet manager calls [`Subnet::sweep`] afterwards.
#[derive(Default)]
pub(crate) struct Subnet {
    /// The ports are sorted by host and slot.
    pub(crate) ports: Vec<Port>,
    pub(crate) managers: BTreeMap<Role, OpenSm>,
    /// The last sweep was that of a standby to which no agent had given partitions.
    pub(super) has_keys_of_bare_standby: bool,
    adapters_made: u64,
}

impl Subnet {
    pub(crate) fn cabled(hosts: usize) -> Self {
        let mut subnet = Self::default();
        for index in 0..hosts * SLOTS {
            let guid = subnet.new_guid();
            subnet.ports.push(Port {
                at: index / SLOTS,
                slot: index % SLOTS + 1,
                guid,
                condition: Condition::Works,
                is_cable_loose: false,
                has_power: true,
                switch_port: index + 1,
                table: None,
                discovered: Some(guid),
                discovered_in: 0,
                was_swapped: false,
            });
        }
        subnet
    }

    fn new_guid(&mut self) -> u64 {
        self.adapters_made += 1;
        GUID_BASE + self.adapters_made
    }

    /// Starts a subnet manager on a new server, whose files are below `dir`.
    pub(crate) fn install(&mut self, role: Role, dir: &Path) -> Result<()> {
        self.managers.insert(role, OpenSm::install(&dir.join(format!("opensm-{role:?}")))?);
        Ok(())
    }

    pub(crate) fn in_charge(&self) -> Option<Role> {
        self.managers.iter().find(|(_, manager)| manager.is_running).map(|(role, _)| *role)
    }

    /// Lets links go down, and the subnet manager in charge give every linked port its keys.
    pub(crate) fn sweep(&mut self) -> Result<()> {
        if let Some(role) = self.in_charge() {
            self.has_keys_of_bare_standby = role == Role::Standby && !self.managers[&role].has_partitions();
        }
        let partitions = self.in_charge().map(|role| self.managers[&role].read_partitions()).transpose()?;
        for port in &mut self.ports {
            if !port.has_link() {
                port.table = None;
            } else if let Some(partitions) = &partitions {
                port.table = Some(partitions.table_of(port.guid));
            }
        }
        Ok(())
    }

    pub(crate) fn ports_of(&self, at: usize) -> &[Port] {
        &self.ports[at * SLOTS..][..SLOTS]
    }

    /// Returns what the host's own system sees in its slots.
    pub(crate) fn adapters_of(&self, at: usize) -> Vec<Option<FakeAdapter>> {
        let adapter = |port: &Port| Some(FakeAdapter::new(port.visible_guid()?, port.is_intact()));
        self.ports_of(at).iter().map(adapter).collect()
    }

    pub(crate) fn replace_adapter(&mut self, index: usize) {
        let guid = self.new_guid();
        let port = &mut self.ports[index];
        port.guid = guid;
        port.was_swapped = false;
        port.condition = Condition::Works;
        port.table = None;
    }

    /// Notes that the site knows in which host this adapter is, as if an inventory had told it.
    pub(crate) fn note_accepted(&mut self, guid: u64) {
        for port in &mut self.ports {
            if port.guid == guid {
                port.discovered = Some(guid);
            } else if port.discovered == Some(guid) {
                port.discovered = None;
            }
        }
    }

    /// Notes that the site has deleted a host, and with it what its inventory has told of these ports.
    pub(crate) fn forget_inventory(&mut self, at: usize) {
        for port in self.ports.iter_mut().filter(|port| port.at == at) {
            port.discovered = None;
        }
    }

    pub(crate) fn swap_adapters(&mut self, indices: [usize; 2]) -> Result<()> {
        let [one, other] = self.unplug(indices)?;
        mem::swap(&mut one.guid, &mut other.guid);
        mem::swap(&mut one.condition, &mut other.condition);
        one.was_swapped = true;
        other.was_swapped = true;
        Ok(())
    }

    pub(crate) fn swap_cables(&mut self, indices: [usize; 2]) -> Result<()> {
        let [one, other] = self.unplug(indices)?;
        mem::swap(&mut one.switch_port, &mut other.switch_port);
        Ok(())
    }

    fn unplug(&mut self, indices: [usize; 2]) -> Result<[&mut Port; 2]> {
        let mut ports = self.ports.get_disjoint_mut(indices)?;
        for port in &mut ports {
            port.table = None;
        }
        Ok(ports)
    }

    /// Returns two ports through which these hosts reach each other.
    pub(crate) fn path(&self, from: usize, to: usize) -> Option<[&Port; 2]> {
        let to = self.ports_of(to);
        self.ports_of(from).iter().find_map(|one| Some([one, to.iter().find(|other| one.reaches(other))?]))
    }

    /// Whether the port's adapter is still in the last inventory of another host.
    pub(crate) fn is_mixed_up(&self, port: &Port) -> bool {
        self.ports.iter().any(|other| other.at != port.at && other.discovered == Some(port.guid))
    }

    /// Says what has happened to the adapters of these ports, as the end of a sentence. It is mostly empty.
    pub(crate) fn history(&self, ports: &[&Port]) -> &'static str {
        let is_unreported = |port: &Port| port.discovered != Some(port.guid);
        if ports.iter().any(|port| self.is_mixed_up(port) || (port.was_swapped && is_unreported(port))) {
            ", after adapters of two hosts were mixed up"
        } else if ports.iter().any(|port| is_unreported(port)) {
            ", after an adapter was replaced without a new inventory"
        } else {
            ""
        }
    }
}
