//! [`Cabling`] compares the cables of a report with those that hosts are known to have.
//!
//! # Invariant
//!
//! A port whose GUID has been seen on another host's cable is *in doubt*, and is assigned no partition. So is one
//! onto whose cable another host's GUID comes. The fabric can raise that doubt, but never end it.
//!
//! # The failure that it prevents
//!
//! A subnet manager gives keys by GUID, and a GUID travels with its adapter. After a mixed-up repair, one tenant's host
//! would be in another tenant's partition. The fabric shows only pairs of GUID and cable, so the old pairs also come back
//! if somebody then swaps the cables.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use proto::fabric::FabricStatus;
use types::{Timestamp, infiniband::Guid};

use super::{
    place::{Cable, Doubt, Place, Stranger},
    port::{Link, Port},
    ports::HostPorts,
};

/// The cables of the whole fabric. It has to [learn](Self::learn) of all hosts before it [locates](Self::locate) any.
#[derive(Debug, Default)]
pub struct Cabling {
    cables: HashMap<Guid, Cable>,
    occupants: HashMap<Cable, Guid>,
    /// The report has readings of these versions, by GUID.
    versions: HashMap<u64, u64>,
    /// The hosts of these names are known to have these cables.
    owners: HashMap<Cable, Arc<str>>,
    /// The hosts of these names have these GUIDs.
    hosts: HashMap<Guid, Arc<str>>,
    /// These GUIDs have been seen on these cables, as strangers to the cables' hosts.
    strangers: HashMap<Guid, Vec<Cable>>,
    /// Ports have left these cables in a mix-up.
    left: HashSet<Cable>,
    /// These cables have the GUID that belongs on them, and nobody doubts it.
    settled: HashMap<Cable, Guid>,
    /// Some host has a port in doubt since a restore.
    has_doubt_from_restore: bool,
}

impl Cabling {
    /// Returns what a report shows. The agent must have read the fabric for it.
    #[must_use]
    pub fn of(report: &FabricStatus) -> Self {
        let versions = report.ports.iter().map(|reading| (reading.guid, reading.version)).collect();
        let mut cabling = Self { versions, ..Self::default() };
        for reading in report.cables.iter().filter(|reading| reading.switch_guid != 0) {
            let Some(guid) = Guid::new(reading.guid) else { continue };
            let cable = Cable { switch: reading.switch_guid, port: reading.switch_port };
            cabling.cables.insert(guid, cable);
            cabling.occupants.insert(cable, guid);
        }
        cabling
    }

    /// Notes the known cables of a host.
    pub fn learn(&mut self, name: &str, host: &HostPorts) {
        let name = Arc::from(name);
        self.has_doubt_from_restore |= host.has_doubt_from_restore();
        self.owners.extend(host.known_cables().map(|cable| (cable, Arc::clone(&name))));
        for place in host.ports.iter().map(|port| &port.place) {
            for stranger in place.stranger.iter().chain(&place.earlier_strangers) {
                self.strangers.entry(stranger.guid).or_default().push(stranger.cable);
            }
        }
        self.left.extend(host.ports.iter().flat_map(|port| &port.place.left_cables));
        for port in host.ports.iter().filter(|port| port.is_own()) {
            self.hosts.insert(port.guid, Arc::clone(&name));
            if let Some(cable) = port.place.cable
                && !port.place.is_in_doubt()
                && self.occupants.get(&cable) == Some(&port.guid)
            {
                self.settled.insert(cable, port.guid);
            }
        }
    }

    /// Records where a host's ports are and who is on its cables, and takes the ports in doubt out of their partitions.
    pub fn locate(&self, host: &mut HostPorts, now: Timestamp) {
        if !self.has_doubt_from_restore {
            host.clear_partners();
        }
        self.drop_lost_cables(host);
        for port in &mut host.ports {
            port.place.left_cables.retain(|cable| !self.owners.contains_key(cable));
        }
        self.keep_freed_cables(host);
        let owners = Vec::from_iter(host.ports.iter().map(|port| self.other_owner(port, host)));
        for (port, owner) in host.ports.iter_mut().zip(owners).filter(|(port, _)| port.is_own()) {
            self.locate_port(port, owner);
        }
        host.doubt_replaced_adapters(|port| self.shows(port));
        let strangers = Vec::from_iter(host.ports.iter().map(|port| self.stranger_at(port, host)));
        for (port, stranger) in host.ports.iter_mut().zip(strangers) {
            if port.is_own() && !port.place.is_in_doubt() {
                port.place.doubt = stranger.and_then(|stranger| self.displacement(port, stranger));
            }
            if port.place.is_in_doubt() {
                if let Some(stranger) = stranger.or(port.place.stranger.map(|former| self.follow(former))) {
                    port.place.meet(stranger);
                }
                port.want(None, now);
            } else if port.is_own() && !self.cables.contains_key(&port.guid) {
                self.watch_replacement(&mut port.place, stranger);
            } else if port.is_given_up {
                // The slot is as open as while it was in doubt.
                match stranger {
                    Some(stranger) => port.place.meet(stranger),
                    None => port.place.stranger = None,
                }
            } else {
                port.place.start_over_with(stranger);
            }
        }
        let cabled = || host.ports.iter().filter(|port| port.is_own() && port.place.cable.is_some());
        let seems_off = cabled().count() > 1 && !cabled().any(|port| self.shows(port));
        if seems_off {
            self.distrust_strangers(host);
        }
    }

    /// Notes that the GUIDs on the cables of a host that is off are probably in other machines. That stays so when it is on again.
    pub fn distrust_strangers(&self, host: &mut HostPorts) {
        for port in host.ports.iter_mut().filter(|port| port.is_own() && !port.place.is_in_doubt()) {
            if port.place.stranger.is_some_and(|stranger| self.cables.contains_key(&stranger.guid)) {
                port.place.is_stranger_unsure = true;
            }
        }
    }

    /// Takes from a host the cables that an operator has given to another. Otherwise an adapter could move between the two
    /// without leaving its own host's cable.
    fn drop_lost_cables(&self, host: &mut HostPorts) {
        let is_lost = |cable: &Cable| self.settled.get(cable).is_some_and(|guid| !host.has(*guid));
        for cable in Vec::from_iter(host.known_cables().filter(is_lost)) {
            host.ports.iter_mut().for_each(|port| port.place.disown(cable));
        }
    }

    /// Notes the cable that a port has left with the sibling whose cable it has taken, if that one is not on the fabric. The
    /// two may have exchanged their cables, so another host's adapter on it has to raise a doubt.
    fn keep_freed_cables(&self, host: &mut HostPorts) {
        let moved = |port: &Port| Some((port.place.last_cable()?, *self.cables.get(&port.guid)?));
        let moves = Vec::from_iter(host.ports.iter().filter(|port| port.is_own()).filter_map(moved));
        for port in &mut host.ports {
            let place = &mut port.place;
            if self.cables.contains_key(&port.guid) {
                continue;
            }
            let expected = place.freed_cable.or(place.last_cable());
            if let Some((freed, _)) = moves.iter().find(|(from, to)| from != to && Some(*to) == expected) {
                place.freed_cable = Some(*freed).filter(|freed| place.last_cable() != Some(*freed));
            }
        }
    }

    /// Returns the name of the other host on whose cable a port is. A port in doubt gets the cable that the other
    /// host has left under it.
    fn other_owner(&self, port: &Port, host: &HostPorts) -> Option<&str> {
        let cable = self.cables.get(&port.guid)?;
        let was_there = port.place.foreign_cable() == Some(*cable);
        if host.known_cables().any(|own| own == *cable) {
            return None;
        }
        match self.owners.get(cable) {
            Some(owner) => Some(owner),
            None if self.left.contains(cable) && !was_there => {
                Some("either host of an earlier mix-up (answer again for this slot)")
            }
            None => None,
        }
    }

    fn locate_port(&self, port: &mut Port, other_owner: Option<&str>) {
        let place = &mut port.place;
        let is_older_than_inventory = place.is_vouched && self.versions.get(&port.guid.number()) != Some(&port.version);
        let is_vouched = std::mem::replace(&mut place.is_vouched, is_older_than_inventory);
        let Some(&cable) = self.cables.get(&port.guid) else { return };
        if let Some(owner) = other_owner {
            place.doubt = Some(Doubt::Cable { cable, host: owner.to_owned(), has_left: false });
            return;
        }
        if let Some(Doubt::Cable { has_left, .. }) = &mut place.doubt {
            *has_left = true;
        }
        if is_older_than_inventory {
            return;
        }
        place.freed_cable = None;
        if is_vouched || place.cable.is_none_or(|known| known == cable) {
            place.settle_on(cable);
        } else {
            place.new_cable = Some(cable);
        }
    }

    /// Remembers the GUID that seems to replace a port which has left the fabric. Once that GUID has been on two cables,
    /// or the cable has had two GUIDs, the fabric no longer tells which adapter is in the slot.
    fn watch_replacement(&self, place: &mut Place, stranger: Option<Stranger>) {
        let has_moved = |seen: Stranger| {
            let present = self.follow(seen).cable;
            self.strangers.get(&seen.guid).is_some_and(|cables| cables.iter().any(|cable| *cable != present))
        };
        place.is_stranger_unsure |= place.stranger.into_iter().chain(stranger).any(has_moved);
        if let Some(stranger) = stranger {
            place.meet(stranger);
        }
    }

    /// Returns the doubt of a port on whose cable another host's is. The two may have changed places, with that host still
    /// off or on a new cable. A stranger that is on record was judged when it came.
    fn displacement(&self, port: &Port, stranger: Stranger) -> Option<Doubt> {
        let is_just_witnessed = port.place.is_vouched && self.cables.contains_key(&port.guid);
        if is_just_witnessed || port.place.stranger == Some(stranger) {
            return None;
        }
        Some(Doubt::Displaced { by: stranger.guid, host: self.hosts.get(&stranger.guid)?.to_string() })
    }

    /// Returns true if the port's GUID is on the fabric. Some subnet managers name no cables.
    pub(super) fn shows(&self, port: &Port) -> bool {
        if self.cables.is_empty() { matches!(port.link, Link::Active(_)) } else { self.cables.contains_key(&port.guid) }
    }

    /// Returns a former stranger with the cable that it is on now.
    fn follow(&self, stranger: Stranger) -> Stranger {
        Stranger { cable: self.cables.get(&stranger.guid).copied().unwrap_or(stranger.cable), ..stranger }
    }

    fn stranger_at(&self, port: &Port, host: &HostPorts) -> Option<Stranger> {
        let place = &port.place;
        for cable in place.guarded_cables() {
            let Some(&guid) = self.occupants.get(&cable) else { continue };
            let has_taken = |sibling: &Port| {
                let is_there = sibling.guid != port.guid && sibling.place.last_cable() == Some(cable);
                let has_come_later = sibling.place.new_cable.is_some() && place.new_cable != Some(cable);
                is_there && (has_come_later || place.freed_cable.is_some())
            };
            if !host.has(guid) && !host.ports.iter().any(has_taken) {
                return Some(Stranger { guid, cable });
            }
        }
        None
    }
}
