//! Whether the lists of a DPU's configuration stay within [`traffic::limits`]. They are built by the code that the agent
//! renders them with, and counted. Pure.

use std::{collections::HashMap, fmt};

use ipnet::IpNet;
use traffic::{
    Addresses, Direction, Effect, Match, PortPolicy, RuleSet, WallPrefixes, Walls, acl_entries,
    limits::{MAX_EXPANDED, MAX_RULES},
    wall_entries,
};

use super::{
    link::host_sides,
    port_group::{PortGroup, SiteImage},
    settings::{RoutingProfile, SiteNetwork},
};
use crate::{
    ids::{VpcId, VpcPrefixId},
    records::{
        Instance, InstanceInterface, PublicAddress, SecurityGroup, SecurityRule, TrafficAction, TrafficDirection,
        UpdateStage, Virtualization, Vpc, VpcPrefix,
    },
};

/// The rules that keep DHCP requests of both families off the overlay.
const FLOOD_RULES: u64 = 2;

/// Each public address adds up to one rule for each of its bits to the list of its port's sources.
const PUBLIC_ADDRESS_RULES: u64 = 32 * PublicAddress::MAX_OF_INSTANCE as u64;

/// A limit that a DPU's configuration exceeds. The text continues "would have".
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Excess {
    /// How many rules there would be.
    pub rules: u64,
    limit: Limit,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Limit {
    /// That of the security group with this name.
    Group(String),
    /// The site's, for the groups on all ports.
    Ports(u32),
    Dpu,
}

impl fmt::Display for Excess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rules = self.rules;
        match &self.limit {
            Limit::Ports(most) => write!(
                f,
                "{rules} rules of security groups, counted for each port; the site's `max_group_rules` is {most}"
            ),
            Limit::Group(group) => write!(
                f,
                "{rules} rules for security group `{group}`, with those that let a release reach the site's services; \
                 a DPU takes {MAX_EXPANDED}"
            ),
            Limit::Dpu => write!(
                f,
                "{rules} rules in access and prefix lists (security groups, overrides, and the prefixes of VPCs, peers \
                 and the site); a DPU takes {MAX_RULES}"
            ),
        }
    }
}

/// What the size of one DPU's lists depends on: the instance's own group, and of each interface its prefix, whether it
/// has IPv6, and what it may announce.
type Shape = (Option<String>, Vec<(VpcPrefixId, bool, Option<Vec<IpNet>>)>);

/// Checks instances against the limits. DPUs with the same shape are counted once.
#[derive(Debug)]
pub struct NetworkSizes<'a> {
    site: &'a SiteNetwork,
    vpcs: HashMap<VpcId, &'a Vpc>,
    groups: &'a [&'a SecurityGroup],
    known: HashMap<Shape, Option<Excess>>,
    reserved_rules: u64,
}

impl<'a> NetworkSizes<'a> {
    /// For instances whose VPCs, their peers, and security groups are among these.
    #[must_use]
    pub fn new(site: &'a SiteNetwork, vpcs: &'a [&'a Vpc], groups: &'a [&'a SecurityGroup]) -> Self {
        let vpcs = vpcs.iter().map(|vpc| (vpc.id, *vpc)).collect();
        Self { site, vpcs, groups, known: HashMap::new(), reserved_rules: 0 }
    }

    /// Also counts the rules for as many public addresses as an instance can have.
    #[must_use]
    pub fn with_public_addresses(self) -> Self {
        Self { known: HashMap::new(), reserved_rules: PUBLIC_ADDRESS_RULES, ..self }
    }

    /// The largest excess on a DPU of an instance: now, after its requested update, or while it is released.
    pub fn excess(&mut self, instance: &Instance) -> Option<Excess> {
        let update = instance.network_update.as_ref().filter(|update| update.stage == UpdateStage::Requested);
        let mut found = Vec::new();
        for interfaces in [&instance.interfaces].into_iter().chain(update.map(|update| &update.interfaces)) {
            let mut sorted: Vec<&InstanceInterface> = interfaces.iter().collect();
            sorted.sort_by_key(|one| one.dpu_position);
            for of_dpu in sorted.chunk_by(|one, other| one.dpu_position == other.dpu_position) {
                found.extend(self.excess_on_dpu(instance, of_dpu));
            }
        }
        found.into_iter().max_by_key(|excess| excess.rules)
    }

    fn excess_on_dpu(&mut self, instance: &Instance, interfaces: &[&InstanceInterface]) -> Option<Excess> {
        let ports = interfaces.iter().map(|one| (one.prefix, one.ipv6.is_some(), one.anycast_prefixes.clone()));
        let shape: Shape = (instance.own_group().map(str::to_owned), ports.collect());
        if let Some(known) = self.known.get(&shape) {
            return known.clone();
        }
        let ports: Vec<Port<'_>> = interfaces.iter().filter_map(|one| self.port(instance, one)).collect();
        let excess = excess_of(self.site, &ports, self.reserved_rules);
        self.known.insert(shape, excess.clone());
        excess
    }

    fn port(&self, instance: &Instance, interface: &InstanceInterface) -> Option<Port<'a>> {
        let site = self.site;
        let vpc = *self.vpcs.get(&interface.vpc)?;
        let nets = |vpc: &Vpc| vpc.live_prefixes().flat_map(VpcPrefix::nets).collect::<Vec<_>>();
        let peers = vpc.peers.iter().filter_map(|peer| self.vpcs.get(peer).copied());
        let profile = site.profile_of(vpc);
        let sources = other_sources(site, profile, interface.anycast_prefixes.as_deref());
        let walls = WallPrefixes {
            own: nets(vpc),
            peers: peers.flat_map(nets).collect(),
            other_sources: vpc.source_check.then_some(sources),
            ..site_prefixes(site, vpc.virtualization)
        };
        Some(Port {
            walls: walls.into(),
            group: PortGroup::of(site, instance, (vpc, &[]), self.groups, Some(SiteImage::Reprovisioning)),
            profile,
            ipv6_link: host_sides(vpc, interface).iter().find(|side| side.address.is_ipv6()).map(|side| side.prefix),
            is_admin: false,
        })
    }
}

impl SiteNetwork {
    /// The excess that the site's own lists cause, on a DPU without a tenant.
    pub(super) fn excess(&self) -> Option<Excess> {
        let routed = self.routed.as_ref().filter(|_| self.virtualization == Virtualization::Fnn);
        let profile = routed.map(|routed| &routed.profile);
        let walls = WallPrefixes {
            own: vec![self.admin.gateway.into()],
            admin_segment: Some(self.admin.prefix),
            other_sources: Some(other_sources(self, profile, None)),
            ..site_prefixes(self, self.virtualization)
        };
        excess_of(self, &[Port { walls: walls.into(), group: None, profile, ipv6_link: None, is_admin: true }], 0)
    }
}

/// A port of the host, as far as lists depend on it.
struct Port<'a> {
    walls: Walls,
    group: Option<PortGroup<'a>>,
    /// `None` if it is bridged.
    profile: Option<&'a RoutingProfile>,
    ipv6_link: Option<IpNet>,
    is_admin: bool,
}

fn site_prefixes(site: &SiteNetwork, virtualization: Virtualization) -> WallPrefixes {
    WallPrefixes {
        bridged: virtualization == Virtualization::Etv,
        fabric: site.closed_fabric().to_vec(),
        denied: site.deny_prefixes.clone(),
        infrastructure: site.infrastructure().map(|(prefix, _)| prefix).collect(),
        ..WallPrefixes::default()
    }
}

/// What a host or its DPU's gateway may announce. IPv4 falls back to the site's anycast prefixes if the VPC has none.
fn other_sources(site: &SiteNetwork, profile: Option<&RoutingProfile>, own: Option<&[IpNet]>) -> Vec<IpNet> {
    let allowed = profile.map_or(&[][..], |profile| &profile.anycast_prefixes);
    let uses_sites = allowed.iter().all(|prefix| prefix.addr().is_ipv6());
    let of_site = site.anycast_site_prefixes.iter().filter(|prefix| uses_sites && prefix.addr().is_ipv4());
    let of_vpc = own.unwrap_or(allowed).iter().filter(|prefix| allowed.iter().any(|all| all.contains(*prefix)));
    let public = site.intercept.iter().flat_map(|intercept| &intercept.public_prefixes);
    of_site.chain(of_vpc).chain(public).copied().collect()
}

fn rule_set(rules: &[SecurityRule]) -> RuleSet {
    let effect = |rule: &SecurityRule| if rule.action == TrafficAction::Deny { Effect::Deny } else { Effect::Permit };
    let towards = |to| SecurityRule::in_order(rules, to).map(|rule| (rule.packets(), effect(rule))).collect();
    RuleSet { egress: towards(TrafficDirection::Egress), ingress: towards(TrafficDirection::Ingress) }
}

fn entries(rules: &RuleSet) -> u64 {
    acl_entries(&rules.egress) + acl_entries(&rules.ingress)
}

/// A group of a DPU: its name, how many rules it expands to, and all rules of its lists.
struct Group<'a> {
    name: &'a str,
    expanded: u64,
    lists: RuleSet,
}

/// The distinct groups of ports, with or without the rules that the discovery image needs.
fn groups_of<'a>(ports: &[Port<'a>], for_site_image: bool) -> Vec<Group<'a>> {
    let mut groups: Vec<Group<'a>> = Vec::new();
    for of_port in ports.iter().filter_map(|port| port.group.as_ref()) {
        let group = of_port.group;
        if groups.iter().all(|known| known.name != group.name) {
            let added = of_port.for_site_image.iter().filter(|_| for_site_image);
            let rules: Vec<SecurityRule> = added.chain(&group.rules).cloned().collect();
            let sends_ipv6 = rules.iter().any(|rule| rule.ipv6 && rule.direction == TrafficDirection::Egress);
            let rules = rule_set(&rules);
            let expanded = entries(&rules);
            let lists = if group.stateful_egress { rules.stateful(sends_ipv6) } else { rules };
            groups.push(Group { name: &group.name, expanded, lists: lists.closed() });
        }
    }
    groups
}

fn excess_of(site: &SiteNetwork, ports: &[Port<'_>], reserved_rules: u64) -> Option<Excess> {
    let overrides = rule_set(&site.policy_overrides);
    let services: Vec<Match> = site.open_services().map(SecurityRule::packets).collect();
    let has_group = ports.iter().any(|port| port.group.is_some());
    let mut most = 0;
    for for_site_image in [false].into_iter().chain(has_group.then_some(true)) {
        let groups = groups_of(ports, for_site_image);
        if let Some(group) = groups.iter().find(|group| group.expanded > MAX_EXPANDED) {
            return Some(Excess { rules: group.expanded, limit: Limit::Group(group.name.to_owned()) });
        }
        // HBN writes a list once for each port that has it.
        let of_port = |port: &Port<'_>| {
            groups.iter().find(|one| port.group.as_ref().is_some_and(|own| own.group.name == one.name))
        };
        let rules = ports.iter().filter_map(of_port).map(|group| group.expanded).sum();
        if let Some(most) = site.safeguards.max_group_rules.filter(|most| !for_site_image && rules > u64::from(*most)) {
            return Some(Excess { rules, limit: Limit::Ports(most) });
        }
        let declared = entries(&overrides) + groups.iter().map(|group| group.expanded).sum::<u64>();
        let rendered = rendered_entries(ports, &services, &overrides, &groups);
        // The agent counts both: before it renders, and while it does.
        most = most.max(declared + prefix_entries(site, ports, &services)).max(rendered);
    }
    most += reserved_rules;
    (most > u64::from(MAX_RULES)).then_some(Excess { rules: most, limit: Limit::Dpu })
}

/// The rules of all distinct access lists.
fn rendered_entries(ports: &[Port<'_>], services: &[Match], overrides: &RuleSet, groups: &[Group<'_>]) -> u64 {
    let mut lists = Vec::new();
    for port in ports {
        let name = port.group.as_ref().map(|one| one.group.name.as_str());
        let group = groups.iter().enumerate().find(|(_, group)| Some(group.name) == name);
        let policy = PortPolicy {
            walls: &port.walls,
            services,
            overrides,
            group: group.map(|(number, group)| (number, &group.lists)),
            has_ipv6: port.ipv6_link.is_some(),
            ipv6_link: port.ipv6_link,
            denies_tunnels: port.is_admin,
        };
        for list in [Direction::Egress, Direction::Ingress].into_iter().flat_map(|direction| policy.lists(direction)) {
            if !lists.contains(&list) {
                lists.push(list);
            }
        }
    }
    FLOOD_RULES + lists.iter().map(|(_, rules)| acl_entries(rules)).sum::<u64>()
}

/// The prefixes of walls, blackhole routes and prefix lists.
fn prefix_entries(site: &SiteNetwork, ports: &[Port<'_>], services: &[Match]) -> u64 {
    let profiles = || ports.iter().filter_map(|port| port.profile);
    let closed = site.closed_fabric().iter().copied().filter(|_| profiles().next().is_some());
    let blackholes = Addresses::from_iter(closed).without(services.iter().map(|service| service.destination));
    let walls = ports.iter().map(|port| (&port.walls, port.group.is_none() && site.policy_overrides.is_empty()));
    let of_site = profiles().count().max(1) * site.anycast_site_prefixes.len();
    let of_vpcs: usize = profiles().map(|profile| profile.anycast_prefixes.len() + profile.accepted_leaks.len()).sum();
    wall_entries(walls, blackholes.prefixes().len()) + (of_site + of_vpcs) as u64
}
