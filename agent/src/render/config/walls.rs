//! The site's walls: what a host's port must neither send to nor send from, whatever later rules permit.

use ipnet::IpNet;
use proto::forge::ManagedHostNetworkConfigResponse;
use traffic::{Addresses, Match};

use super::{
    ConfigError, NetworkConfig, Port, Prefix, SecurityRule, Virtualization, field::networks, scope::Scope, security,
};

/// What our own controller says about the site. Another one says none of it.
#[derive(Debug, Clone, Default)]
pub(crate) struct SiteWalls {
    /// Closed even where a VPC's prefix has it.
    infrastructure: Vec<Prefix>,
    /// Open even behind a wall.
    pub(crate) services: Vec<Match>,
    /// The blackhole routes of each VRF, if the controller lists them.
    null_routes: Option<Vec<Prefix>>,
}

impl SiteWalls {
    pub(super) fn parse(message: &ManagedHostNetworkConfigResponse, scope: Scope) -> Result<Self, ConfigError> {
        if scope.quarantined {
            return Ok(Self::default());
        }
        let list = |field: &str, texts: &[String]| networks(field, texts.iter().map(String::as_str));
        let null_routes = message.site_fabric_null_routes.as_ref().filter(|_| scope.is_fnn());
        let null_routes = null_routes.map(|routes| list("site_fabric_null_routes", &routes.items)).transpose()?;
        let Some(walls) = &message.walls else { return Ok(Self { null_routes, ..Self::default() }) };
        let services = security::rules("walls.services", &walls.services)?;
        Ok(Self {
            infrastructure: list("walls.infrastructure", &walls.infrastructure)?,
            services: services.iter().flat_map(SecurityRule::matches).collect(),
            null_routes,
        })
    }
}

/// The walls around one port.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Walls {
    /// Destinations that are closed, except for the site's services.
    pub(crate) destinations: Addresses,
    /// The same before the port's VPC and its peers were taken out.
    enclosing: Addresses,
    /// Source addresses that the host must not use.
    pub(crate) sources: Addresses,
}

impl Walls {
    /// Prefixes to permit, and then prefixes to deny, that close just the destinations. A permit ends the evaluation, so
    /// there are none unless the list `is_last`; then they can save thousands of denies.
    pub(crate) fn rules(&self, is_last: bool) -> (Vec<IpNet>, Vec<IpNet>) {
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

fn nets(prefixes: &[Prefix]) -> impl Iterator<Item = IpNet> {
    prefixes.iter().map(Prefix::net)
}

impl NetworkConfig {
    /// The walls around a port. A quarantined host's ports have none, as they are down.
    pub(super) fn walls_of(&self, port: &Port) -> Walls {
        if self.quarantined {
            return Walls::default();
        }
        let bridged = self.virtualization == Virtualization::Etv;
        // The admin segment is bridged, and the only network that its hosts share with the site.
        let segment = port.subnet.as_ref().filter(|_| self.network.is_admin()).map(Prefix::net);
        let own = || nets(&port.vpc_prefixes).chain(segment.filter(|_| bridged));
        let fabric = || nets(if self.isolation { &self.site_fabric_prefixes } else { &[] });
        let infrastructure = Addresses::from_iter(nets(&self.site.infrastructure)).without(segment).prefixes();
        let closed = Addresses::from_iter(fabric()).without(nets(&port.peer_prefixes));
        // Bridged VPCs may lie within the denied prefixes, which then keep them apart.
        let closed = match bridged {
            true => closed.with(nets(&self.deny_prefixes)).without(own()),
            false => closed.without(own()).with(nets(&self.deny_prefixes)),
        };
        let anycast = [true, false].into_iter().flat_map(|v4| self.announced(port, v4)).map(Prefix::net);
        let sources = own().chain(anycast).chain(nets(&self.intercept.public_prefixes));
        Walls {
            destinations: closed.with(infrastructure.iter().copied()),
            enclosing: fabric().chain(nets(&self.deny_prefixes)).chain(infrastructure).collect(),
            sources: match port.source_check {
                true => Addresses::all_but(sources.chain(traffic::unrouted_sources())),
                false => Addresses::default(),
            },
        }
    }

    /// The prefixes that a host may announce on a port: those that its VPC allows, or the port's own subset. IPv4 falls
    /// back to the site's anycast prefixes if the VPC has none.
    pub(crate) fn announced<'a>(&'a self, port: &'a Port, v4: bool) -> Vec<&'a Prefix> {
        let allowed = self.profile_of(port).map_or(&[][..], |profile| &profile.anycast);
        let mut prefixes: Vec<&Prefix> = match &port.own_anycast {
            _ if v4 && self.announces_site_prefixes(port) => self.anycast_site_prefixes.iter().collect(),
            Some(own) => own.iter().filter(|prefix| allowed.iter().any(|allowed| allowed.contains(prefix))).collect(),
            None => allowed.iter().collect(),
        };
        prefixes.retain(|prefix| prefix.is_v4() == v4);
        prefixes
    }

    /// Whether the IPv4 prefixes that a host may announce on a port are the site's.
    pub(crate) fn announces_site_prefixes(&self, port: &Port) -> bool {
        self.profile_of(port).is_none_or(|profile| !profile.anycast.iter().any(Prefix::is_v4))
    }

    /// What the VRF of these ports drops unless it has a route that is at least as specific, so that a default route
    /// leads to no other VPC.
    pub(crate) fn blackholes(&self, ports: &[&Port]) -> Vec<IpNet> {
        if !self.isolation {
            return Vec::new();
        }
        let listed = self.site.null_routes.as_deref().unwrap_or(&self.site_fabric_prefixes);
        let services = self.site.services.iter().map(|service| service.destination);
        let mut routes = Addresses::from_iter(nets(listed)).without(services).prefixes();
        // These would win over the routes of the VPC and its peers.
        let reached = || ports.iter().flat_map(|port| nets(&port.vpc_prefixes).chain(nets(&port.peer_prefixes)));
        routes.retain(|route| !reached().any(|prefix| prefix != *route && prefix.contains(route)));
        routes
    }
}
