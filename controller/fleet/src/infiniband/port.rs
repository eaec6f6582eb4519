//! A [`Port`] records the partition that one host port is assigned, and what the fabric last showed of the port.
//!
//! Each change of the assignment raises the port's version, and readings of other versions are ignored. Otherwise a
//! reading that was taken before a tenant joined could pass as proof that the tenant has left.

use std::{collections::BTreeSet, ops::Not};

use proto::fabric::{PortReading, port_reading};
use serde::{Deserialize, Serialize};
use types::{
    Timestamp,
    infiniband::{DEFAULT_KEY, FULL, Guid, KeyPool, Opening, PKey},
};

use super::place::Place;
use crate::ids::IbPartitionId;

/// A reading's fault is cut to this many characters.
const MAX_FAULT_LENGTH: usize = 200;
/// This table entry makes a port a full member of the default partition, through which it reaches all other ports.
const FULL_DEFAULT_MEMBER: u16 = DEFAULT_KEY | FULL;

/// The state of a port's link, according to the last reading that could tell it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Link {
    /// The port has never been read successfully.
    #[default]
    Unread,
    /// The port carries traffic under this local identifier (LID).
    Active(u16),
    /// The port is not active, but the fabric has seen it at some time.
    Down,
    /// The fabric has never seen the port.
    Absent,
}

/// The partition that a port is to be in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Membership {
    /// The partition has this ID.
    pub partition: IbPartitionId,
    /// The partition's members have this key in their tables.
    pub pkey: PKey,
}

impl Membership {
    /// Returns the membership of a port in `partition`.
    #[must_use]
    pub fn of(partition: &crate::records::IbPartition) -> Self {
        Self { partition: partition.id, pkey: partition.pkey }
    }
}

/// A port in InfiniBand mode.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Port {
    /// The fabric identifies the port by this GUID.
    pub guid: Guid,
    /// The slot is the PCI address and the port number, such as `0000:3b:00.0/1`.
    pub slot: String,
    /// The adapter is from this vendor.
    pub vendor: String,
    /// The adapter is of this model.
    pub device: String,
    /// The host saw no link on the port at its last inventory.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub is_down_for_host: bool,
    /// The host saw no link on the port when it first reported ports, so the port may have no cable.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub(super) is_spare: bool,
    /// The last inventory lacks the port. The port stays on record while it may have a tenant's key.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub(super) is_gone: bool,
    /// Another host, named here, reported this GUID first. The driver neither assigns nor reads such a port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taken_by: Option<String>,
    /// An operator has said that the GUID is in that other host.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub(super) is_given_up: bool,
    /// The port belongs on this cable.
    #[serde(default)]
    pub place: Place,
    /// The port is assigned this partition. `None` means that it should have no key of the pool.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wanted: Option<Membership>,
    /// The version rises with each change of `wanted`. A reading counts only if it names this version.
    pub version: u64,
    /// The fabric last showed the link in this state.
    #[serde(default)]
    pub link: Link,
    /// The last tables that were read for `version` match `wanted`. A link that goes down does not reset this.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub is_confirmed: bool,
    /// The port may have these keys of the pool but should not: it was assigned them earlier, or was read with them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub surplus: BTreeSet<PKey>,
    /// The port's table has these entries outside the pool. The default key is not listed.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub other_entries: BTreeSet<u16>,
    /// The port's tables show that the fabric fails to isolate tenants in these ways.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub openings: BTreeSet<Opening>,
    /// The last attempt to read the port failed for this reason. The text is empty after a success.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub fault: String,
}

impl Port {
    /// Returns a port that its host has just reported. The port is unread and has no partition.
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
            is_given_up: false,
            place: Place::default(),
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

    /// Returns the GUID and the slot, by which messages name the port.
    #[must_use]
    pub fn name(&self) -> String {
        format!("{} in {}", self.guid, self.slot)
    }

    /// Returns the port's name, and how it is mixed up with others.
    #[must_use]
    pub fn describe_conflicts(&self) -> String {
        format!("{} {}", self.name(), self.place.conflicts().join(", and "))
    }

    /// Words a doubt that the BMC has raised. It is the same for all ports, since the BMC names none.
    pub(super) fn describe_for_all(&self) -> String {
        format!("each port in doubt {}", self.place.conflicts().join(", and "))
    }

    /// Returns the PCI address of the port's adapter, without its function.
    pub(super) fn adapter(&self) -> &str {
        self.slot.split(['.', '/']).next().unwrap_or_default()
    }

    /// Returns true if the host has the port, and no other host has its GUID.
    pub(super) fn is_own(&self) -> bool {
        !self.is_gone && self.taken_by.is_none()
    }

    /// Returns true if nothing suggests that the port's adapter has left its host.
    pub(super) fn is_in_place(&self) -> bool {
        self.is_own() && !self.place.is_in_doubt() && self.place.stranger.is_none()
    }

    /// Returns true if the port is active, and nothing suggests that its adapter has left its host.
    #[must_use]
    pub fn works(&self) -> bool {
        self.is_in_place() && matches!(self.link, Link::Active(_))
    }

    /// Names the other host that has the port's GUID, and says from when that is known, since the adapter may have moved on.
    #[must_use]
    pub fn describe_taker(&self) -> Option<String> {
        let host = self.taken_by.as_ref()?;
        if self.is_given_up {
            return Some(format!("has left this host, by an operator's answer for {host}"));
        }
        Some(format!("was {host}'s when this host took its inventory"))
    }

    /// Returns true if the host or the fabric has seen a link on the port.
    pub(super) fn was_linked(&self) -> bool {
        !self.is_down_for_host || self.place.cable.is_some() || matches!(self.link, Link::Active(_) | Link::Down)
    }

    /// Returns true if the port has had a link, and the fabric's last reading has none.
    pub(super) fn has_lost_link(&self) -> bool {
        self.was_linked() && self.is_down()
    }

    /// Returns true if the fabric's last reading has no link on the port.
    pub(super) fn is_down(&self) -> bool {
        matches!(self.link, Link::Down | Link::Absent)
    }

    /// Returns the port's LID if the port is active, unless it is in doubt.
    #[must_use]
    pub fn usable_lid(&self) -> Option<u16> {
        match self.link {
            Link::Active(lid) if !self.place.is_in_doubt() => Some(lid),
            _ => None,
        }
    }

    /// Takes in what a later inventory says of the port. That inventory proves in which host the adapter is.
    pub(super) fn update_from(&mut self, reported: Self) {
        self.place.witness();
        if self.is_gone || self.place.new_cable.is_some() {
            self.place.is_vouched = true;
            self.version = reported.version.max(self.version.saturating_add(1));
        }
        self.slot = reported.slot;
        self.vendor = reported.vendor;
        self.device = reported.device;
        self.is_down_for_host = reported.is_down_for_host;
        self.taken_by = reported.taken_by;
        self.is_given_up = false;
        self.is_gone = false;
    }

    /// Returns every key of the pool that the port has or may have.
    pub fn keys(&self) -> impl Iterator<Item = PKey> {
        self.surplus.iter().copied().chain(self.wanted_key())
    }

    fn wanted_key(&self) -> Option<PKey> {
        self.wanted.map(|membership| membership.pkey)
    }

    /// Assigns the port a partition, or none. A change raises the version and makes the former key a surplus one.
    pub fn want(&mut self, wanted: Option<Membership>, now: Timestamp) {
        if self.wanted == wanted {
            return;
        }
        if let Some(former) = self.wanted {
            self.surplus.insert(former.pkey);
        }
        if let Some(new) = wanted {
            self.surplus.remove(&new.pkey);
        }
        self.wanted = wanted;
        self.is_confirmed = false;
        // The version follows the clock, but rises even if the clock has gone back.
        self.version = now.micros().max(self.version.saturating_add(1));
    }

    /// Records a reading, unless the reading is of another version.
    ///
    /// A reading clears a surplus key in two cases only: the tables of an active port lack it, or the host has lost the
    /// port and it is not active.
    pub fn take(&mut self, reading: &PortReading, pool: KeyPool) {
        if reading.version != self.version {
            return;
        }
        self.fault = types::one_line(&reading.fault).chars().take(MAX_FAULT_LENGTH).collect();
        match reading.link() {
            port_reading::Link::Unknown => {}
            port_reading::Link::Active => self.record_active(reading, pool),
            port_reading::Link::Inactive => self.record_inactive(),
            port_reading::Link::Absent => self.record_absent(),
        }
    }

    fn record_active(&mut self, reading: &PortReading, pool: KeyPool) {
        let tables = KeyTables::from_reading(reading);
        let wanted_key = self.wanted_key();
        self.link = Link::Active(u16::try_from(reading.lid).unwrap_or(u16::MAX));
        self.is_confirmed = tables.confirm(wanted_key, pool);
        self.surplus = tables.surplus_keys(wanted_key, pool);
        self.other_entries = tables.host_entries_outside(pool);
        self.openings = tables.openings();
    }

    fn record_inactive(&mut self) {
        self.link = Link::Down;
        self.openings.clear();
        if self.is_gone {
            // UFM can go on listing a pulled adapter. The agent counts its key as in use until it is read without it.
            self.surplus.clear();
        }
    }

    fn record_absent(&mut self) {
        self.link = match self.link {
            Link::Active(_) | Link::Down => Link::Down,
            Link::Unread | Link::Absent => Link::Absent,
        };
        self.openings.clear();
        if self.is_gone {
            // Neither the host nor the fabric has the port any more, so no table of it can ever be read.
            self.surplus.clear();
        }
    }
}

/// The P_Key tables at the two ends of an active port's cable.
struct KeyTables {
    host: Vec<u16>,
    switch: Vec<u16>,
    /// The switch port checks packets against its table.
    switch_enforces: bool,
}

impl KeyTables {
    fn from_reading(reading: &PortReading) -> Self {
        // An entry has 16 bits, for which protobuf has no type.
        let entries = |table: &[u32]| Vec::from_iter(table.iter().filter_map(|entry| u16::try_from(*entry).ok()));
        Self {
            host: entries(&reading.host_table),
            switch: entries(&reading.switch_table),
            switch_enforces: !reading.is_unenforced,
        }
    }

    /// Returns true if the tables have `wanted_key` as a full member, and no other key of the pool.
    ///
    /// An open default partition and the table of a switch that does not enforce are ignored here. They are faults of
    /// the fabric, which [`Self::openings`] reports and a site can waive. A stale key in that switch's table still
    /// counts as surplus, and holds the host despite a waiver.
    fn confirm(&self, wanted_key: Option<PKey>, pool: KeyPool) -> bool {
        let is_as_wanted = |table: &[u16]| {
            let mut entries = table.to_vec();
            entries.retain(|entry| *entry != FULL_DEFAULT_MEMBER);
            pool.is_as_wanted(&entries, wanted_key)
        };
        if self.switch_enforces && !is_as_wanted(&self.switch) {
            return false;
        }
        is_as_wanted(&self.host)
    }

    /// Returns the keys of the pool that either table has beside `wanted_key`.
    fn surplus_keys(&self, wanted_key: Option<PKey>, pool: KeyPool) -> BTreeSet<PKey> {
        let keys = pool.keys_in(&self.host).chain(pool.keys_in(&self.switch));
        keys.filter(|key| Some(*key) != wanted_key).collect()
    }

    fn host_entries_outside(&self, pool: KeyPool) -> BTreeSet<u16> {
        let is_outside = |entry: &u16| PKey::of_entry(*entry).is_some_and(|key| !pool.contains(key));
        self.host.iter().copied().filter(is_outside).collect()
    }

    /// Returns the ways in which these tables fail to isolate tenants.
    fn openings(&self) -> BTreeSet<Opening> {
        let mut openings = BTreeSet::new();
        if self.host.contains(&FULL_DEFAULT_MEMBER) {
            openings.insert(Opening::DefaultPartition);
        } else if self.switch.contains(&FULL_DEFAULT_MEMBER) {
            // Only the host's own table limits the host: the switch would pass a full member's packets.
            openings.insert(Opening::Enforcement);
        }
        if !self.switch_enforces {
            openings.insert(Opening::Enforcement);
        }
        openings
    }
}
