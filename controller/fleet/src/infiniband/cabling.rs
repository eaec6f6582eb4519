//! [`Cabling`] compares the cables of a report with those that hosts are known to have.
//!
//! # Invariant
//!
//! A port that was last seen on another host's known cable is assigned no partition. A port whose cable is not reported
//! stays as it is.
//!
//! # The failure that it prevents
//!
//! A subnet manager gives keys by GUID, and a GUID travels with its adapter. After a mixed-up repair, one tenant's host
//! would be in another tenant's partition.

use std::{collections::HashMap, sync::Arc};

use proto::fabric::FabricStatus;
use types::{Timestamp, infiniband::Guid};

use super::{
    place::{Cable, ForeignCable, Place, Stranger},
    port::Port,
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
        self.owners.extend(host.known_cables().map(|cable| (cable, Arc::clone(&name))));
    }

    /// Records where a host's ports are and who is on its cables, and takes misplaced ports out of their partitions.
    pub fn locate(&self, host: &mut HostPorts, now: Timestamp) {
        let own_cables = Vec::from_iter(host.known_cables());
        for port in host.ports.iter_mut().filter(|port| port.is_own()) {
            self.locate_port(port, &own_cables);
            if port.place.is_misplaced() {
                port.want(None, now);
            }
        }
        let strangers = Vec::from_iter(host.ports.iter().map(|port| self.stranger_at(&port.place, host)));
        for (port, stranger) in host.ports.iter_mut().zip(strangers) {
            port.place.stranger = stranger;
        }
    }

    fn locate_port(&self, port: &mut Port, own_cables: &[Cable]) {
        let place = &mut port.place;
        if place.is_vouched && self.versions.get(&port.guid.number()) != Some(&port.version) {
            // The report is older than the inventory.
            return;
        }
        let is_vouched = std::mem::take(&mut place.is_vouched);
        let Some(&cable) = self.cables.get(&port.guid) else { return };
        if is_vouched || place.cable == Some(cable) {
            place.settle_on(cable);
            return;
        }
        if place.foreign.as_ref().is_some_and(|foreign| foreign.cable == cable) {
            return;
        }
        place.foreign = None;
        match self.owners.get(&cable) {
            Some(owner) if !own_cables.contains(&cable) => {
                place.foreign = Some(ForeignCable { cable, host: owner.to_string() });
            }
            _ if place.cable.is_none() => place.cable = Some(cable),
            _ => place.new_cable = Some(cable),
        }
    }

    fn stranger_at(&self, place: &Place, host: &HostPorts) -> Option<Stranger> {
        for cable in place.known_cables() {
            let Some(&guid) = self.occupants.get(&cable) else { continue };
            let is_hosts_guid = host.ports.iter().any(|port| port.guid == guid && port.is_own());
            let has_gone_to_sibling =
                place.new_cable != Some(cable) && host.ports.iter().any(|port| port.place.new_cable == Some(cable));
            if !is_hosts_guid && !has_gone_to_sibling {
                return Some(Stranger { guid, cable });
            }
        }
        None
    }
}
