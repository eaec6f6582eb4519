//! One InfiniBand port of a host: what it is given, and what a reading makes of it.

use std::{collections::BTreeSet, ops::Not};

use proto::fabric::{PortReading, port_reading};
use serde::{Deserialize, Serialize};
use types::{
    Timestamp,
    infiniband::{DEFAULT_KEY, FULL, Guid, KeyPool, Opening, PKey},
};

use crate::ids::IbPartitionId;

/// Characters of a fault that are kept.
const MAX_FAULT_LENGTH: usize = 200;

/// A port's link, by its last reading.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Link {
    /// There has been no reading.
    #[default]
    Unread,
    /// It carries traffic, with this LID.
    Active(u16),
    /// The fabric has or had it, and it is not active.
    Down,
    /// The fabric has never had it.
    Absent,
}

/// The partition that a port is to be in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Membership {
    /// The partition.
    pub partition: IbPartitionId,
    /// Its key.
    pub pkey: PKey,
}

impl Membership {
    /// In this partition.
    #[must_use]
    pub fn of(partition: &crate::records::IbPartition) -> Self {
        Self { partition: partition.id, pkey: partition.pkey }
    }
}

/// A port in InfiniBand mode.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Port {
    /// What the fabric knows it by.
    pub guid: Guid,
    /// PCI address and port number: `0000:3b:00.0/1`.
    pub slot: String,
    /// Its adapter's vendor.
    pub vendor: String,
    /// Its adapter's model.
    pub device: String,
    /// Its host saw no link on it at the last inventory.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub is_down_for_host: bool,
    /// The same at the host's first inventory, so it may have no cable.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub(super) is_spare: bool,
    /// The last inventory lacks it. It is kept while it may have a tenant's key.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub(super) is_gone: bool,
    /// Name of the host that had this GUID first. The port is then left alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taken_by: Option<String>,
    /// What the agent is told.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wanted: Option<Membership>,
    /// Of `wanted`. A reading counts only if it names this.
    pub version: u64,
    /// Its link.
    #[serde(default)]
    pub link: Link,
    /// The last tables that were read for `version` are as wanted.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub is_confirmed: bool,
    /// Other keys of the pool that it was given or read with, until it is read without them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub surplus: BTreeSet<PKey>,
    /// The entries of its table that are outside the pool, but for the default key.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub other_entries: BTreeSet<u16>,
    /// What its tables show to be open.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub openings: BTreeSet<Opening>,
    /// Why the last attempt to read it failed.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub fault: String,
}

impl Port {
    /// A port that its host has just reported.
    #[must_use]
    pub fn new(guid: Guid, slot: String, vendor: String, device: String, now: Timestamp) -> Self {
        Self {
            guid,
            slot,
            vendor,
            device,
            is_down_for_host: false,
            is_spare: false,
            is_gone: false,
            taken_by: None,
            wanted: None,
            version: now.micros(),
            link: Link::Unread,
            is_confirmed: false,
            surplus: BTreeSet::new(),
            other_entries: BTreeSet::new(),
            openings: BTreeSet::new(),
            fault: String::new(),
        }
    }

    /// GUID and slot, for people.
    #[must_use]
    pub fn name(&self) -> String {
        format!("{} in {}", self.guid, self.slot)
    }

    /// The keys of the pool that it has or may have.
    pub fn keys(&self) -> impl Iterator<Item = PKey> {
        self.surplus.iter().copied().chain(self.wanted.map(|wanted| wanted.pkey))
    }

    /// Gives it a partition or none, under a new version if that is a change.
    pub fn want(&mut self, wanted: Option<Membership>, now: Timestamp) {
        if self.wanted != wanted {
            self.surplus = self.keys().filter(|key| Some(*key) != wanted.map(|wanted| wanted.pkey)).collect();
            (self.wanted, self.is_confirmed) = (wanted, false);
            self.version = now.micros().max(self.version.saturating_add(1));
        }
    }

    /// Takes in a reading, if that is of its version. Only the tables of an active port clear a key.
    pub fn take(&mut self, reading: &PortReading, pool: KeyPool) {
        if reading.version != self.version {
            return;
        }
        self.fault = types::one_line(&reading.fault).chars().take(MAX_FAULT_LENGTH).collect();
        match reading.link() {
            port_reading::Link::Unknown => {}
            port_reading::Link::Active => self.take_tables(reading, pool),
            link => {
                let was_seen =
                    link == port_reading::Link::Inactive || matches!(self.link, Link::Active(_) | Link::Down);
                self.link = if was_seen { Link::Down } else { Link::Absent };
                self.openings.clear();
                // Neither the host nor the fabric has it any more.
                if self.is_gone && link == port_reading::Link::Absent {
                    self.surplus.clear();
                }
            }
        }
    }

    fn take_tables(&mut self, reading: &PortReading, pool: KeyPool) {
        let entries = |table: &[u32]| Vec::from_iter(table.iter().filter_map(|entry| u16::try_from(*entry).ok()));
        let (host, switch) = (entries(&reading.host_table), entries(&reading.switch_table));
        let (wanted, open) = (self.wanted.map(|wanted| wanted.pkey), DEFAULT_KEY | FULL);
        let limited = |table: &[u16]| Vec::from_iter(table.iter().copied().filter(|entry| *entry != open));
        self.link = Link::Active(u16::try_from(reading.lid).unwrap_or(u16::MAX));
        // An open default partition is the fabric's fault, which a site can waive.
        self.is_confirmed = pool.is_as_wanted(&limited(&host), wanted)
            && (reading.is_unenforced || pool.is_as_wanted(&limited(&switch), wanted));
        self.surplus = pool.keys_in(&host).chain(pool.keys_in(&switch)).filter(|key| Some(*key) != wanted).collect();
        let is_other = |entry: &u16| PKey::of_entry(*entry).is_some_and(|key| !pool.contains(key));
        self.other_entries = host.iter().copied().filter(is_other).collect();
        let is_unenforced = reading.is_unenforced || (switch.contains(&open) && !host.contains(&open));
        let found = [(Opening::DefaultPartition, host.contains(&open)), (Opening::Enforcement, is_unenforced)];
        self.openings = found.into_iter().filter_map(|(opening, is_so)| is_so.then_some(opening)).collect();
    }
}
