//! The site's walls: what a host's port must neither send to nor send from, whatever later rules permit.

use std::net::Ipv4Addr;

use ipnet::IpNet;

use crate::{Addresses, Match, Ports, Protocol, unrouted_sources};

/// All that a host may send to the address of the metadata service, which is the DPU's own system.
#[must_use]
pub fn metadata_service() -> Match {
    let address = IpNet::V4(Ipv4Addr::new(169, 254, 169, 254).into());
    Match { protocol: Some(Protocol::TCP), destination_ports: Ports::new(80, 80), ..Match::to(address) }
}

/// The prefixes that the walls around one port are made of.
#[derive(Debug, Clone, Default)]
pub struct WallPrefixes {
    /// Whether the port's network is bridged.
    pub bridged: bool,
    /// Those of the port's VPC.
    pub own: Vec<IpNet>,
    /// Those of that VPC's peers.
    pub peers: Vec<IpNet>,
    /// The site's fabric, if VPCs are isolated from it.
    pub fabric: Vec<IpNet>,
    /// What no tenant may reach.
    pub denied: Vec<IpNet>,
    /// Closed even where a VPC's prefix has it.
    pub infrastructure: Vec<IpNet>,
    /// The admin segment, for a port in it: the only network that its hosts share with the site.
    pub admin_segment: Option<IpNet>,
    /// What the host may send from, besides its VPC's prefixes; `None` if sources are not checked.
    pub other_sources: Option<Vec<IpNet>>,
}

/// The walls around one port.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Walls {
    /// Destinations that are closed, except for the site's services.
    pub destinations: Addresses,
    /// The same before the port's VPC and its peers were taken out.
    enclosing: Addresses,
    /// Source addresses that the host must not use.
    pub sources: Addresses,
}

impl From<WallPrefixes> for Walls {
    fn from(prefixes: WallPrefixes) -> Self {
        let WallPrefixes { bridged, mut own, peers, fabric, denied, infrastructure, admin_segment, other_sources } =
            prefixes;
        own.extend(admin_segment.filter(|_| bridged));
        let infrastructure = infrastructure.into_iter().chain([metadata_service().destination]);
        let infrastructure = Addresses::from_iter(infrastructure).without(admin_segment).prefixes();
        let fabric = Addresses::from_iter(fabric);
        let closed = fabric.clone().without(peers);
        // Bridged VPCs may lie within the denied prefixes, which then keep them apart.
        let closed = match bridged {
            true => closed.with(denied.iter().copied()).without(own.iter().copied()),
            false => closed.without(own.iter().copied()).with(denied.iter().copied()),
        };
        Self {
            destinations: closed.with(infrastructure.iter().copied()),
            enclosing: fabric.with(denied).with(infrastructure),
            sources: other_sources
                .map(|others| Addresses::all_but(own.into_iter().chain(others).chain(unrouted_sources())))
                .unwrap_or_default(),
        }
    }
}

impl Walls {
    /// Prefixes to permit, and then prefixes to deny, that close just the destinations. A permit ends the evaluation, so
    /// there are none unless the list `is_last`; then they can save thousands of denies.
    #[must_use]
    pub fn rules(&self, is_last: bool) -> (Vec<IpNet>, Vec<IpNet>) {
        let denies = self.destinations.prefixes();
        if is_last {
            let open = self.enclosing.clone().without(denies.iter().copied()).prefixes();
            let enclosing = self.enclosing.prefixes();
            if open.len() + enclosing.len() < denies.len() {
                return (open, enclosing);
            }
        }
        (Vec::new(), denies)
    }
}

/// The rules of all distinct walls of a DPU, each with so many `blackholes`. Walls come with whether no list follows
/// them.
pub fn wall_entries<'a>(ports: impl IntoIterator<Item = (&'a Walls, bool)>, blackholes: usize) -> u64 {
    let (mut counted, mut count) = (Vec::new(), 0);
    for (walls, is_last) in ports {
        if !counted.contains(&(walls, is_last)) {
            counted.push((walls, is_last));
            let (permits, denies) = walls.rules(is_last);
            count += (permits.len() + denies.len() + walls.sources.prefixes().len() + blackholes) as u64;
        }
    }
    count
}
