//! Who may reach whom. Pure.
//!
//! A packet from a host passes four layers, and a later one can only narrow what the earlier ones leave: quarantine, the
//! site's walls, the site's overrides, the security group of the port. It then needs a route, and at another host it meets
//! that one's quarantine, the overrides and that port's group. A client outside the site has routes only to public
//! addresses. What DPUs render is tested against this.

use std::net::IpAddr;

use ipnet::IpNet;
use traffic::{Match, NEIGHBOR_DISCOVERY, Packet, Protocol, metadata_service};

use super::{
    link::host_sides,
    port_group::{PortGroup, SiteImage},
    public_addresses::{public_addresses, public_port},
    settings::{Isolation, RoutingProfile, SiteNetwork},
    walls::{address_in, port_in},
};
use crate::records::{
    HostRecord, Instance, InstanceInterface, SecurityGroup, SecurityRule, TrafficAction, TrafficDirection,
    Virtualization, Vpc, VpcPrefix,
};

/// The TCP port of BGP.
pub const BGP: u16 = 179;
const DHCP: [u16; 2] = [67, 547];

/// What decides about a packet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Layer {
    /// The host is quarantined, or not on its tenant's network.
    Quarantine,
    /// The site's walls.
    Walls,
    /// The site's overrides.
    Overrides,
    /// A tenant's security group.
    Group,
    /// No route leads there.
    Routes,
}

impl Layer {
    /// Its name for programs.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Quarantine => "quarantine",
            Self::Walls => "walls",
            Self::Overrides => "overrides",
            Self::Group => "security_group",
            Self::Routes => "routes",
        }
    }
}

/// Whether a packet passes, and by which rule of whom.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Verdict {
    /// Whether it passes.
    pub permitted: bool,
    /// The last layer that had a say.
    pub layer: Layer,
    /// The rule and its owner, for people.
    pub reason: String,
}

fn deny(layer: Layer, reason: String) -> Verdict {
    Verdict { permitted: false, layer, reason }
}

fn permit(layer: Layer, reason: String) -> Verdict {
    Verdict { permitted: true, layer, reason }
}

/// Returns the word of the site's walls on a packet from a host in the VPC `own`, or in a VPC that does not exist yet.
fn walls(site: &SiteNetwork, own: Option<&Vpc>, peers: &[&Vpc], packet: &Packet) -> Verdict {
    let to = packet.destination;
    let vpc = own.map_or("", |own| &own.name);
    let is_routed = own.is_some_and(|own| own.virtualization == Virtualization::Fnn);
    let within = |prefixes: &[IpNet]| prefixes.iter().copied().find(|prefix| prefix.contains(&to));
    let closed = |what: String| deny(Layer::Walls, format!("the isolation policy blocks {what}"));
    let is_own = own.is_some_and(|own| has(own, to));
    if let Some(service) = site.open_services().find(|service| service.packets().contains(packet)) {
        permit(Layer::Walls, format!("the site's service `{}` is open", service.id))
    } else if metadata_service().contains(packet) {
        permit(Layer::Walls, "the metadata service is open".to_owned())
    } else if metadata_service().destination.contains(&to) {
        closed("all ports of the metadata service's address but its own".to_owned())
    } else if let Some((prefix, what)) = site.infrastructure().find(|(prefix, _)| prefix.contains(&to)) {
        closed(format!("{what}, {prefix}"))
    } else if let Some(prefix) = within(&site.deny_prefixes)
        && (!is_own || is_routed)
    {
        closed(format!("{prefix}, of `deny_prefixes`"))
    } else if is_own {
        permit(Layer::Walls, format!("it stays within VPC `{vpc}`"))
    } else if let Some(peer) = peers.iter().find(|peer| has(peer, to)) {
        permit(Layer::Walls, format!("VPC `{vpc}` is peered with VPC `{}`", peer.name))
    } else if let Some(prefix) = within(site.closed_fabric()) {
        closed(format!("{prefix}, of `site_fabric_prefixes`, except for VPC `{vpc}`, its peers and the services"))
    } else {
        permit(Layer::Walls, format!("the isolation policy does not block {to}"))
    }
}

/// Returns the address in a URL if the site's walls block it for hosts in a VPC with these peers. Of a URL with a name,
/// nothing is known.
#[must_use]
pub fn blocked_server(site: &SiteNetwork, vpc: Option<&Vpc>, peers: &[&Vpc], url: &str) -> Option<IpAddr> {
    let destination = address_in(url)?;
    let own_prefixes = vpc.iter().flat_map(|vpc| &vpc.prefixes).flat_map(VpcPrefix::nets);
    let source = own_prefixes.map(|net| net.addr()).find(|own| own.is_ipv6() == destination.is_ipv6());
    let packet = Packet {
        source: source.unwrap_or(destination),
        destination,
        protocol: Protocol::TCP,
        source_port: u16::MAX,
        destination_port: port_in(url)?,
    };
    if walls(site, vpc, peers, &packet).permitted { None } else { Some(destination) }
}

/// An interface of an instance, with all that decides about its traffic.
#[derive(Debug)]
pub struct HostPort<'a> {
    site: &'a SiteNetwork,
    record: &'a HostRecord,
    interface: &'a InstanceInterface,
    vpc: &'a Vpc,
    peers: Vec<&'a Vpc>,
    group: Option<PortGroup<'a>>,
    /// It is taken as connected to its tenant's network.
    is_assumed_up: bool,
    public_addresses: Vec<IpAddr>,
    /// No port may send from another's address in these.
    public_pools: Vec<IpNet>,
}

impl<'a> HostPort<'a> {
    /// The ports of a host's instance. `vpcs` and `groups` have at least the instance's, and the peers of its VPCs.
    #[must_use]
    pub fn all_of(
        site: &'a SiteNetwork,
        record: &'a HostRecord,
        vpcs: &[&'a Vpc],
        groups: &[&'a SecurityGroup],
    ) -> Vec<Self> {
        let port = |instance: &'a Instance, interface: &'a InstanceInterface| {
            let vpc = *vpcs.iter().find(|vpc| vpc.id == interface.vpc)?;
            let peers: Vec<_> = vpcs.iter().copied().filter(|other| vpc.peers.contains(&other.id)).collect();
            let group = PortGroup::of(site, instance, (vpc, &peers), groups, SiteImage::of(instance, &record.requests));
            let mut port = Self { peers, group, is_assumed_up: false, ..Self::bare(site, record, interface, vpc) };
            if public_port(&instance.interfaces) == Some(interface) {
                port.public_addresses = public_addresses(record).into_iter().map(IpAddr::from).collect();
            }
            Some(port)
        };
        let Some(instance) = &record.instance else { return Vec::new() };
        instance.interfaces.iter().filter_map(|interface| port(instance, interface)).collect()
    }

    /// A port as the site's settings alone make it: connected, and without the group that its tenant can take away.
    pub(super) fn bare(
        site: &'a SiteNetwork,
        record: &'a HostRecord,
        interface: &'a InstanceInterface,
        vpc: &'a Vpc,
    ) -> Self {
        Self {
            site,
            record,
            interface,
            vpc,
            peers: Vec::new(),
            group: None,
            is_assumed_up: true,
            public_addresses: Vec::new(),
            public_pools: Vec::new(),
        }
    }

    /// Returns the port with `other` among its peers, if their VPCs are peered.
    pub(super) fn beside(mut self, other: Option<&'a Vpc>) -> Self {
        self.peers.extend(other.filter(|other| self.vpc.peers.contains(&other.id)));
        self
    }

    /// Returns the port as it is once its host is connected and not quarantined.
    pub(super) fn connected(self) -> Self {
        Self { is_assumed_up: true, ..self }
    }

    /// Returns the port with the group that its DPU has reported, in place of the desired one.
    pub(super) fn with_reported_group(self, group: Option<&'a SecurityGroup>) -> Self {
        Self { group: group.map(PortGroup::reported), ..self }
    }

    pub(super) fn interface(&self) -> &'a InstanceInterface {
        self.interface
    }

    pub(super) fn is_stateful(&self) -> bool {
        self.group.as_ref().is_some_and(|own| own.group.stateful_egress)
    }

    /// Returns what the overrides and the port's group match.
    pub(super) fn rules(&self) -> impl Iterator<Item = Match> {
        let of_group = self.group.iter().flat_map(|own| own.for_site_image.iter().chain(&own.group.rules));
        self.site.policy_overrides.iter().chain(of_group).map(SecurityRule::packets)
    }

    /// Returns the public addresses that are routed to the port.
    #[must_use]
    pub fn public_addresses(&self) -> &[IpAddr] {
        &self.public_addresses
    }

    /// The port on a site with a boot service, whose rules precede those of a security group.
    #[must_use]
    pub fn with_boot_rules(mut self, rules: &[SecurityRule]) -> Self {
        if let Some(group) = &mut self.group {
            group.for_site_image.extend_from_slice(rules);
        }
        self
    }

    /// Returns the port on a site with these pools of public addresses.
    #[must_use]
    pub fn with_public_pools(mut self, pools: &[IpNet]) -> Self {
        self.public_pools = pools.to_vec();
        self
    }

    /// Returns true if this public address is routed to the port.
    #[must_use]
    pub fn has_public_address(&self, address: IpAddr) -> bool {
        self.public_addresses.contains(&address)
    }

    fn is_in_public_pool(&self, address: IpAddr) -> bool {
        self.public_pools.iter().any(|pool| pool.contains(&address))
    }

    /// Its address of a family.
    #[must_use]
    pub fn address(&self, ipv6: bool) -> Option<IpAddr> {
        self.interface.addresses().find(|address| address.is_ipv6() == ipv6)
    }

    /// Whether an address is in its VPC or in a peer of that.
    #[must_use]
    pub fn is_near(&self, address: IpAddr) -> bool {
        has(self.vpc, address) || self.peers.iter().any(|peer| has(peer, address))
    }

    /// What its access lists do with a packet from the host.
    #[must_use]
    pub fn egress(&self, packet: &Packet) -> Verdict {
        let walls = self.cut_off().or_else(|| self.forged(packet)).unwrap_or_else(|| self.walls(packet));
        if !walls.permitted {
            return walls;
        }
        match self.narrowing(TrafficDirection::Egress, packet, false) {
            Some(verdict) if verdict.permitted => {
                permit(verdict.layer, format!("{}; {}", walls.reason, verdict.reason))
            }
            verdict => verdict.unwrap_or(walls),
        }
    }

    /// Returns what the overrides and the group do with a packet from the host, whatever the walls say.
    pub(super) fn filtered_egress(&self, packet: &Packet) -> Verdict {
        let open = || permit(Layer::Walls, format!("no rule restricts what {} sends", self.record.host.name));
        self.narrowing(TrafficDirection::Egress, packet, false).unwrap_or_else(open)
    }

    /// What its access lists do with a packet to the host, which may be a reply on a connection that the host has opened.
    #[must_use]
    pub fn ingress(&self, packet: &Packet, is_reply: bool) -> Verdict {
        let open = || permit(Layer::Walls, format!("no rule restricts what {} receives", self.record.host.name));
        self.cut_off().or_else(|| self.narrowing(TrafficDirection::Ingress, packet, is_reply)).unwrap_or_else(open)
    }

    fn cut_off(&self) -> Option<Verdict> {
        if self.is_assumed_up {
            return None;
        }
        let host = &self.record.host;
        let why = match self.record.quarantine() {
            Some(_) => "the site has quarantined host",
            None if host.use_admin_network => "the site has not connected its tenant's network to host",
            None => return None,
        };
        Some(deny(Layer::Quarantine, format!("{why} {}", host.name)))
    }

    fn forged(&self, packet: &Packet) -> Option<Verdict> {
        if self.has_public_address(packet.source) {
            return None;
        }
        if self.is_in_public_pool(packet.source) {
            return Some(deny(
                Layer::Walls,
                format!("the public address {} is not attached to this port", packet.source),
            ));
        }
        let of_vpc = self.site.profile_of(self.vpc).map_or(&[][..], |profile| &profile.anycast_prefixes);
        let anycast = match &self.interface.anycast_prefixes {
            _ if packet.source.is_ipv4() && !of_vpc.iter().any(|prefix| prefix.addr().is_ipv4()) => {
                self.site.anycast_site_prefixes.clone()
            }
            Some(own) => own.iter().filter(|own| of_vpc.iter().any(|all| all.contains(*own))).copied().collect(),
            None => of_vpc.to_vec(),
        };
        let public = self.site.intercept.iter().flat_map(|intercept| intercept.public_prefixes.iter().copied());
        let mut allowed = anycast.into_iter().chain(public).chain(traffic::unrouted_sources());
        let is_own = has(self.vpc, packet.source) || allowed.any(|prefix| prefix.contains(&packet.source));
        if is_own || !self.vpc.source_check {
            return None;
        }
        let reason = format!("VPC `{}` checks source addresses, and {} is not its own", self.vpc.name, packet.source);
        Some(deny(Layer::Walls, reason))
    }

    fn walls(&self, packet: &Packet) -> Verdict {
        walls(self.site, Some(self.vpc), &self.peers, packet)
    }

    /// The word of the overrides or the group, if one of them has one.
    fn narrowing(&self, direction: TrafficDirection, packet: &Packet, is_reply: bool) -> Option<Verdict> {
        if self.is_neighbor_discovery(packet) {
            return Some(permit(Layer::Walls, "neighbor discovery always passes".to_owned()));
        }
        let side = if direction == TrafficDirection::Egress { "from" } else { "to" };
        let host = &self.record.host.name;
        let by = |rules: &[SecurityRule], layer, whose: &str| {
            let rule = SecurityRule::in_order(rules, direction).find(|rule| rule.packets().contains(packet))?;
            let permitted = rule.action == TrafficAction::Permit;
            let does = if permitted { "permits" } else { "denies" };
            Some(Verdict { permitted, layer, reason: format!("rule `{}` of {whose} {does} it {side} {host}", rule.id) })
        };
        by(&self.site.policy_overrides, Layer::Overrides, "the site's overrides").or_else(|| {
            let own @ PortGroup { group, for_site_image, .. } = self.group.as_ref()?;
            let whose = format!("security group `{}` of tenant `{}`", group.name, group.tenant);
            let is_tracked = packet.protocol.has_ports() || packet.protocol == Protocol::icmp(packet.source.is_ipv6());
            let otherwise = || {
                if own.is_of_release() {
                    deny(
                        Layer::Group,
                        format!("the instance on {host} is deleted, so only the site's services are open"),
                    )
                } else if is_reply && group.stateful_egress && is_tracked {
                    permit(Layer::Group, format!("{whose} is stateful"))
                } else {
                    deny(Layer::Group, format!("no rule of {whose} permits it {side} {host}"))
                }
            };
            let ruled = by(for_site_image, Layer::Walls, "the site's services, for the discovery image,")
                .map(|ruled| if ruled.permitted { ruled } else { otherwise() });
            Some(ruled.or_else(|| by(&group.rules, Layer::Group, &whose)).unwrap_or_else(otherwise))
        })
    }

    fn is_neighbor_discovery(&self, packet: &Packet) -> bool {
        let Some(link) = self.link(true) else { return false };
        packet.protocol == Protocol::ICMP6
            && NEIGHBOR_DISCOVERY.iter().any(|(kind, _)| *kind == packet.destination_port)
            && traffic::link_scope().iter().chain([&link]).any(|prefix| prefix.contains(&packet.destination))
    }

    /// The prefix of its segment or link.
    fn link(&self, ipv6: bool) -> Option<IpNet> {
        host_sides(self.vpc, self.interface).iter().find(|side| side.address.is_ipv6() == ipv6).map(|side| side.prefix)
    }

    fn is_routed(&self) -> bool {
        self.vpc.virtualization == Virtualization::Fnn
    }

    /// The verdict on a packet to the DPU itself, which no access list of the port sees.
    fn at_gateway(&self, packet: &Packet) -> Option<Verdict> {
        let sides = host_sides(self.vpc, self.interface);
        let mut own = sides.iter().flat_map(|side| [Some(side.gateway), side.svi]).flatten();
        own.find(|address| address.addr() == packet.destination)?;
        let permitted = match packet.protocol {
            Protocol::TCP => packet.destination_port == BGP,
            Protocol::UDP => DHCP.contains(&packet.destination_port),
            other => matches!(other, Protocol::ICMP | Protocol::ICMP6),
        };
        let reason = format!("{} is the DPU, which takes only DHCP, BGP and ICMP from its host", packet.destination);
        // A host asks for DHCP before it has an address.
        let forged = || if packet.protocol == Protocol::UDP { None } else { self.forged(packet) };
        Some(self.cut_off().or_else(forged).unwrap_or(Verdict { permitted, layer: Layer::Walls, reason }))
    }

    /// Why a packet has no route, if that is known. The site's fabric may lack routes that its DPUs would take.
    fn without_route(&self, to: Option<&Vpc>, address: IpAddr) -> Option<String> {
        if !self.is_routed() && address.is_ipv6() && self.link(true).is_none_or(|link| !link.contains(&address)) {
            return Some("a bridged VPC has no IPv6 routes beyond a segment".to_owned());
        }
        if self.is_near(address) {
            return None;
        }
        let site = self.site;
        if site.profile_of(self.vpc).is_some_and(|profile| site.imports_routes(profile)) {
            return None;
        }
        if !site.may_route(self.vpc, address) {
            return Some(format!("the routing profile of VPC `{}` gives it no route to {address}", self.vpc.name));
        }
        let is_hidden = |profile: &RoutingProfile| !site.leaks_route_to(profile, address);
        let hidden = to.filter(|to| site.profile_of(to).is_some_and(is_hidden))?;
        Some(format!("the routes of VPC `{}` do not leave it and its peers", hidden.name))
    }
}

impl HostPort<'_> {
    /// What replies from an address outside all VPCs need of the fabric, unless the underlay has a route to the host.
    #[must_use]
    pub fn replies_need(&self, from: IpAddr) -> Option<String> {
        let profile = self.site.profile_of(self.vpc)?;
        let is_leaked = self.address(from.is_ipv6()).is_some_and(|own| self.site.leaks_route_to(profile, own));
        if is_leaked || metadata_service().destination.contains(&from) {
            return None;
        }
        let vpc = &self.vpc.name;
        Some(format!("an EVPN gateway that imports the routes of VPC `{vpc}`, which the underlay does not get"))
    }
}

impl SiteNetwork {
    /// Returns true if the underlay gets the route to a host of a VPC with this profile. Where VPCs are isolated, it gets
    /// an IPv6 route only if the walls close the address to other tenants.
    fn leaks_route_to(&self, profile: &RoutingProfile, host: IpAddr) -> bool {
        let is_closed = self.site_fabric_prefixes.iter().chain(&self.deny_prefixes).any(|all| all.contains(&host));
        profile.leak_host_routes && (host.is_ipv4() || self.isolation == Isolation::Open || is_closed)
    }

    fn imports_routes(&self, profile: &RoutingProfile) -> bool {
        !profile.imports.is_empty() || self.routed.as_ref().is_some_and(|all| !all.additional_imports.is_empty())
    }

    /// Whether a VPC's hosts can have a route to an address outside it and its peers.
    #[must_use]
    pub fn may_route(&self, vpc: &Vpc, address: IpAddr) -> bool {
        // The metadata service is in the VPC's own VRF.
        let mut leaks = self.profile_of(vpc).into_iter().flat_map(|profile| profile.accepted_leaks.iter().copied());
        self.profile_of(vpc).is_none_or(|profile| profile.leak_default_route || self.imports_routes(profile))
            || leaks.any(|prefix| prefix.contains(&address))
            || metadata_service().destination.contains(&address)
    }

    /// The address of the boot server, as far as the site file names one: by `boot_url`, or as the service `boot`.
    #[must_use]
    pub fn boot_server(&self) -> Option<IpAddr> {
        let service = || self.open_services().find(|service| service.id == "boot")?.destination;
        self.boot_url.as_deref().and_then(address_in).or_else(|| Some(service()?.addr()))
    }
}

fn has(vpc: &Vpc, address: IpAddr) -> bool {
    vpc.live_prefixes().flat_map(VpcPrefix::nets).any(|prefix| prefix.contains(&address))
}

/// Who has the destination address of a packet.
#[derive(Debug, Clone, Copy)]
pub enum Destination<'a> {
    /// A port of an instance.
    Port(&'a HostPort<'a>),
    /// It is in a prefix of a VPC, and no instance holds it.
    Vpc(&'a Vpc),
    /// It is in no VPC.
    Elsewhere,
}

impl<'a> Destination<'a> {
    /// Who has an address, among ports and all VPCs of the site.
    pub fn of(address: IpAddr, ports: &'a [HostPort<'a>], mut vpcs: impl Iterator<Item = &'a Vpc>) -> Self {
        let has_it =
            |port: &&HostPort<'_>| port.address(address.is_ipv6()) == Some(address) || port.has_public_address(address);
        let port = ports.iter().find(has_it).map(Self::Port);
        port.or_else(|| vpcs.find(|vpc| has(vpc, address)).map(Self::Vpc)).unwrap_or(Self::Elsewhere)
    }
}

/// Whether a packet from a host's port reaches its destination.
#[must_use]
pub fn reach(from: &HostPort<'_>, to: Destination<'_>, packet: &Packet) -> Verdict {
    from.at_gateway(packet).unwrap_or_else(|| travel(from, to, packet, false))
}

/// Whether the reply to a packet that has reached its destination comes back.
#[must_use]
pub fn reach_back(from: &HostPort<'_>, to: Destination<'_>, packet: &Packet) -> Verdict {
    // An override that permits a packet ends the evaluation before the group's rules, which track connections.
    let is_tracked = from.egress(packet).layer == Layer::Group;
    from.at_gateway(packet).unwrap_or_else(|| match to {
        Destination::Port(to) => travel(to, Destination::Port(from), &packet.reply(), is_tracked),
        Destination::Vpc(_) | Destination::Elsewhere => from.ingress(&packet.reply(), is_tracked),
    })
}

/// Whether a packet from a client outside the site reaches a port.
#[must_use]
pub fn reach_from_outside(to: Destination<'_>, packet: &Packet) -> Verdict {
    match to {
        Destination::Port(port) if port.has_public_address(packet.destination) => port.ingress(packet, false),
        _ => {
            let reason = format!("{} is not the public address of an instance", packet.destination);
            deny(Layer::Routes, format!("{reason}, and only those have a route from outside"))
        }
    }
}

fn travel(from: &HostPort<'_>, to: Destination<'_>, packet: &Packet, is_reply: bool) -> Verdict {
    let sent = from.egress(packet);
    if !sent.permitted {
        return sent;
    }
    let (port, vpc) = match to {
        // The underlay has the route to a public address, whatever its VPC's profile says.
        Destination::Port(port) if port.has_public_address(packet.destination) => (Some(port), None),
        Destination::Port(port) => (Some(port), Some(port.vpc)),
        Destination::Vpc(vpc) => (None, Some(vpc)),
        Destination::Elsewhere if from.is_in_public_pool(packet.destination) => {
            return deny(
                Layer::Routes,
                format!("the public address {} is attached to no instance", packet.destination),
            );
        }
        Destination::Elsewhere => (None, None),
    };
    if let Some(reason) = from.without_route(vpc, packet.destination) {
        return deny(Layer::Routes, reason);
    }
    match port.map(|port| port.ingress(packet, is_reply)) {
        Some(received) if !received.permitted => received,
        Some(received) if received.layer != Layer::Walls => {
            permit(received.layer, format!("{}; {}", sent.reason, received.reason))
        }
        _ => sent,
    }
}
