//! A response after parsing: all that is rendered from.

use std::{
    collections::BTreeSet,
    fmt,
    net::{IpAddr, Ipv4Addr},
};

use ipnet::IpNet;
use proto::forge::ManagedHostNetworkConfigResponse;
use traffic::{Addresses, WallPrefixes, Walls};

use super::{
    field::{self, ConfigError, fault},
    intercept::Intercept,
    port::Port,
    prefix::Prefix,
    routing::Routing,
    scope::{Network, Virtualization, virtualization},
    security::{SecurityGroup, SecurityRule},
    versions::Acknowledgement,
    walls::{SiteWalls, nets},
};

/// A complete, valid configuration of one DPU.
#[derive(Debug, Clone)]
pub struct NetworkConfig {
    pub(crate) underlay: Underlay,
    pub(crate) network: Network,
    pub(crate) virtualization: Virtualization,
    /// Ports to configure, in the order of the message; none on a secondary DPU of the admin network.
    pub(crate) ports: Vec<Port>,
    /// The admin network's port, on whichever DPU it is; none on a tenant network.
    pub(crate) admin: Option<Port>,
    pub(crate) deny_prefixes: Vec<Prefix>,
    pub(crate) site_fabric_prefixes: Vec<Prefix>,
    pub(crate) anycast_site_prefixes: Vec<Prefix>,
    /// VPCs are isolated from the site's fabric.
    pub(crate) isolation: bool,
    pub(crate) site: SiteWalls,
    pub(crate) stateful_acls: bool,
    pub(crate) quarantined: bool,
    pub(crate) overrides: Vec<SecurityRule>,
    /// The tenant's distinct security groups, sorted by id. Ports refer to them by index.
    pub(crate) security_groups: Vec<SecurityGroup>,
    pub(crate) intercept: Intercept,
    pub(crate) routing: Routing,
    pub(crate) host_interface_id: Option<String>,
    /// NTP servers for the host, which replace those of the agent's settings.
    pub(crate) ntp_servers: Vec<IpAddr>,
    /// The host gets the site file's servers only if the agent's settings name none.
    pub(crate) site_nameservers: Vec<IpAddr>,
    pub(crate) site_ntp_servers: Vec<IpAddr>,
    /// The tenant's name servers replace all others.
    pub(crate) vpc_nameservers: Vec<IpAddr>,
    /// The site's public addresses are in these prefixes.
    pub(crate) public_pools: Vec<Prefix>,
    pub(crate) dhcpv6_preference: Option<u8>,
    pub(crate) min_links: usize,
    /// Most routes of one family that the host may announce in a session.
    pub(crate) host_route_limit: Option<u32>,
    pub(crate) acknowledge: Acknowledgement,
}

/// What the DPU itself needs to reach the site, whoever uses the host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Underlay {
    pub(crate) asn: u32,
    pub(crate) loopback: Ipv4Addr,
    pub(crate) route_servers: BTreeSet<IpAddr>,
    pub(crate) password: Option<Password>,
    /// Only the default route is accepted from the site; FNN's underlay accepts all routes.
    pub(crate) default_route_only: bool,
}

/// A password of a BGP session, which appears only in the file that needs it.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Password(pub(super) String);

impl Password {
    pub(crate) fn reveal(&self) -> &str {
        &self.0
    }
}

impl Underlay {
    /// A copy with asterisks as password, if there is a password.
    pub(crate) fn masked(&self) -> Option<Self> {
        let password = self.password.as_ref().map(|_| Password("********".into()))?;
        Some(Self { password: Some(password), ..self.clone() })
    }
}

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}

impl TryFrom<&ManagedHostNetworkConfigResponse> for Underlay {
    type Error = ConfigError;

    /// Reads nothing else, so that an error in the host's part cannot disconnect an isolated DPU from the site.
    fn try_from(message: &ManagedHostNetworkConfigResponse) -> Result<Self, Self::Error> {
        underlay(message, virtualization(message.network_virtualization_type)?)
    }
}

impl NetworkConfig {
    /// The walls around a port. A quarantined host's ports have none, as they are down.
    pub(super) fn walls_of(&self, port: &Port) -> Walls {
        if self.quarantined {
            return Walls::default();
        }
        let anycast = [true, false].into_iter().flat_map(|v4| self.announced(port, v4)).map(Prefix::net);
        let other_sources = anycast.chain(nets(&self.intercept.public_prefixes)).chain(port.public_prefixes());
        let mut walls = Walls::from(WallPrefixes {
            bridged: self.virtualization == Virtualization::Etv,
            own: nets(&port.vpc_prefixes).collect(),
            peers: nets(&port.peer_prefixes).collect(),
            fabric: nets(&self.site_fabric_prefixes).filter(|_| self.isolation).collect(),
            denied: nets(&self.deny_prefixes).collect(),
            infrastructure: nets(&self.site.infrastructure).collect(),
            admin_segment: port.subnet.as_ref().filter(|_| self.network.is_admin()).map(Prefix::net),
            other_sources: port.source_check.then(|| other_sources.collect()),
        });
        if !port.source_check {
            walls.sources = Addresses::from_iter(nets(&self.public_pools));
        }
        if let Some(own) = port.address.filter(|_| port.own_source_only) {
            let own = IpNet::V4(own.into());
            walls.sources = Addresses::all_but(std::iter::once(own).chain(traffic::unrouted_sources()));
        }
        walls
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

    /// Returns true if a security group lets replies in.
    pub(crate) fn tracks_connections(&self) -> bool {
        self.stateful_acls && self.security_groups.iter().any(|group| group.stateful_egress)
    }

    /// Returns true if the underlay gets the route to a link of a routed port. Where VPCs are isolated, it gets an IPv6
    /// link only if the walls close that to other tenants.
    pub(crate) fn leaks_link(&self, port: &Port, link: IpNet) -> bool {
        let mut closed = nets(&self.site_fabric_prefixes).chain(nets(&self.deny_prefixes));
        let may_leak = link.addr().is_ipv4() || !self.isolation || closed.any(|prefix| prefix.contains(&link));
        may_leak && self.profile_of(port).is_some_and(|profile| profile.leak_host_routes)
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

pub(crate) fn underlay(
    message: &ManagedHostNetworkConfigResponse,
    virtualization: Virtualization,
) -> Result<Underlay, ConfigError> {
    let loopback = message.managed_host_config.as_ref().map_or("", |managed| managed.loopback_ip.as_str());
    let route_servers = message
        .route_servers
        .iter()
        .enumerate()
        .map(|(index, text)| field::parse(format_args!("route_servers[{index}]"), text, "an IP address"));
    let password = message.bgp_leaf_session_password.as_deref().unwrap_or_default();
    if message.asn == 0 {
        return Err(fault("asn", "is missing"));
    }
    if password.chars().any(char::is_control) {
        return Err(fault("bgp_leaf_session_password", "has a control character"));
    }
    // NICo's bridged DPUs have none, even if the response has one.
    let uses_password =
        virtualization == Virtualization::Fnn || message.safeguards.is_some_and(|site| site.password_on_all_dpus);
    Ok(Underlay {
        asn: message.asn,
        loopback: field::parse("managed_host_config.loopback_ip", loopback, "an IPv4 address")?,
        route_servers: route_servers.collect::<Result<_, _>>()?,
        default_route_only: virtualization == Virtualization::Etv,
        password: (uses_password && !password.is_empty()).then(|| Password(password.into())),
    })
}
