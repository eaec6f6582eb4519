//! Finds the site's own machines that tenants can reach, and the walls that would close them. Pure.
//!
//! A wall is a prefix that the controller adds to `deny_prefixes`. Every DPU has every wall, so a BMC's wall takes in
//! its neighbours: the next host of its rack then changes nothing. A wall never covers what tenants hold, nor a server
//! that they would lose by it.

use std::{collections::BTreeMap, fmt, net::IpAddr};

use ipnet::IpNet;
use traffic::{Addresses, Packet, Protocol, bounds, limits::special_purpose};

use super::{
    claim::{Claim, Holder, is_single},
    claims::Claims,
    settings::SiteNetwork,
};
use crate::cache::SiteCache;

/// The prefix lengths of the widest wall round a BMC.
const IPV4_WALL_LENGTH: u8 = 24;
const IPV6_WALL_LENGTH: u8 = 64;

/// Machines of the site that tenants can reach, and that have one remedy.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Exposure {
    /// The first of them, in words.
    first: String,
    /// The number of the others.
    more: usize,
    /// What would close them.
    pub remedy: Remedy,
}

/// What would close a machine to tenants.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Remedy {
    /// These walls would.
    Walls(Vec<IpNet>),
    /// Hosts need this port of the address, so a service has to open it before a wall can stand.
    ListService(IpAddr, u16),
    /// The service of this name opens a BMC, whatever walls there are.
    NarrowService(String),
}

impl fmt::Display for Exposure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "tenants can reach {}", self.first)?;
        if self.more > 0 {
            write!(f, " and {} more", self.more)?;
        }
        Ok(())
    }
}

/// Returns the fewest prefixes that have the walls of all exposures.
#[must_use]
pub fn walls_for(exposures: &[Exposure]) -> Vec<IpNet> {
    let mut all = Vec::new();
    for exposure in exposures {
        if let Remedy::Walls(walls) = &exposure.remedy {
            all.extend_from_slice(walls);
        }
    }
    IpNet::aggregate(&all)
}

/// The addresses that decide where a wall is needed, and where one can stand.
struct Ground<'a> {
    site: &'a SiteNetwork,
    closed: Addresses,
    /// No wall may cover these.
    spared: Addresses,
}

impl SiteNetwork {
    /// Returns what tenants can reach of the machines in `claims`, and of further BMCs. A machine within a tenant's
    /// addresses is left out: that is an overlap, which no wall can mend.
    #[must_use]
    pub fn exposures(&self, claims: &Claims, mut bmcs: Vec<IpAddr>) -> Vec<Exposure> {
        let ground = Ground::new(self, claims);
        let mut found: BTreeMap<Remedy, Exposure> = BTreeMap::new();
        for claim in claims.iter() {
            if matches!(claim.holder, Holder::Bmc { .. }) {
                bmcs.extend(claim.prefix().map(|address| address.addr()));
            } else if let Some(remedy) = ground.remedy_for(claim) {
                let first = format!("all ports of {claim}");
                found.entry(remedy.clone()).or_insert(Exposure { first, more: 0, remedy });
            }
        }
        bmcs.sort_unstable();
        bmcs.dedup();
        for address in bmcs {
            let Some(remedy) = ground.remedy_for_bmc(address.to_canonical().into()) else { continue };
            let entry = found.entry(remedy.clone()).and_modify(|exposure| exposure.more += 1);
            entry.or_insert_with(|| Exposure { first: format!("the BMC at {address}"), more: 0, remedy });
        }
        found.into_values().collect()
    }

    /// Returns the addresses of the site's BMCs that are not closed. The closed ones cost nothing, however many they are.
    #[must_use]
    pub fn open_bmcs(&self, cache: &SiteCache) -> Vec<IpAddr> {
        let of_services = self.open_services().filter_map(|service| service.destination);
        let open = Addresses::all_but(self.closed_prefixes()).with(of_services);
        open.prefixes().into_iter().flat_map(|prefix| cache.bmcs_in(prefix)).collect()
    }

    /// Returns the port at which hosts need a server, if no service opens it.
    fn unlisted_port(&self, claim: &Claim) -> Option<u16> {
        let Holder::Server { port: Some(port), .. } = claim.holder else { return None };
        let address = claim.prefix()?.addr();
        let is_listed = [Protocol::TCP, Protocol::UDP].into_iter().any(|protocol| {
            let packet =
                Packet { source: address, destination: address, protocol, source_port: 0, destination_port: port };
            self.open_services().any(|service| service.packets().contains(&packet))
        });
        if is_listed { None } else { Some(port) }
    }
}

impl<'a> Ground<'a> {
    fn new(site: &'a SiteNetwork, claims: &Claims) -> Self {
        let is_spared = |claim: &&Claim| {
            claim.excludes(&Claim::new(claim.resource, Holder::Wall)) || site.unlisted_port(claim).is_some()
        };
        let spared = claims.iter().filter(is_spared).filter_map(Claim::prefix).collect();
        Self { site, closed: site.closed_prefixes().collect(), spared }
    }

    fn is_closed(&self, prefix: IpNet) -> bool {
        self.closed.ranges(prefix.addr().is_ipv6()).gaps(&bounds(prefix)).next().is_none()
    }

    fn remedy_for(&self, claim: &Claim) -> Option<Remedy> {
        let prefix = claim.prefix()?;
        let is_machine = match claim.holder {
            Holder::Management => true,
            // A service without a protocol says that all of the server is meant to be open.
            Holder::Server { .. } | Holder::Service { .. } => {
                let mut services = self.site.open_services().map(|service| service.packets());
                is_single(prefix) && !services.any(|open| open.protocol.is_none() && open.destination.contains(&prefix))
            }
            _ => false,
        };
        if !is_machine || self.is_closed(prefix) || special_purpose(prefix).is_some() {
            return None;
        }
        if let Some(port) = self.site.unlisted_port(claim) {
            return Some(Remedy::ListService(prefix.addr(), port));
        }
        let mut walls = Addresses::from_iter([prefix]).without(self.spared.prefixes()).prefixes();
        walls.retain(|wall| !self.is_closed(*wall));
        if walls.is_empty() { None } else { Some(Remedy::Walls(walls)) }
    }

    fn remedy_for_bmc(&self, address: IpNet) -> Option<Remedy> {
        if special_purpose(address).is_some() {
            return None;
        }
        let mut services = self.site.open_services();
        if let Some(service) = services.find(|service| service.destination.is_some_and(|open| open.contains(&address)))
        {
            return Some(Remedy::NarrowService(service.id.clone()));
        }
        if self.is_closed(address) {
            return None;
        }
        let widest = if address.addr().is_ipv4() { IPV4_WALL_LENGTH } else { IPV6_WALL_LENGTH };
        let mut walls =
            (widest..=address.max_prefix_len()).filter_map(|length| IpNet::new(address.addr(), length).ok());
        let wall = walls.find(|wall| !self.spared.overlaps(wall.trunc()))?;
        Some(Remedy::Walls(vec![wall.trunc()]))
    }
}
