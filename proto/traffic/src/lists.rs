//! The access lists of a host's port, as rules in order. The agent numbers and renders them; the controller counts them.
//!
//! The first rule that matches decides. So the walls come first and only deny: whatever a later list permits, it can
//! only narrow what they leave.

use ipnet::IpNet;

use crate::{Match, NEIGHBOR_DISCOVERY, Ports, Protocol, Walls, any_address, link_scope, metadata_service, narrowed};

const VXLAN: u16 = 4789;

/// The direction, from the host's point of view.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// To the host.
    Ingress,
    /// From the host.
    Egress,
}

/// What a rule does with the packets that it matches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// Drops them.
    Deny,
    /// Permits them.
    Permit,
    /// Permits them, and tracks their connections.
    Track,
    /// Permits those that belong to a tracked connection.
    PermitReplies,
}

/// A rule before it has a number.
pub type Rule = (Match, Effect);

/// How many numbered ACL rules these become.
#[must_use]
pub fn acl_entries(rules: &[Rule]) -> u64 {
    let parts = |ports: Ports| ports.parts().len() as u64;
    rules.iter().map(|(packets, _)| parts(packets.source_ports) * parts(packets.destination_ports)).sum()
}

/// The rules of a security group or of the site's overrides, in the order in which they are tried.
#[derive(Debug, Clone, Default)]
pub struct RuleSet {
    /// For what the host sends.
    pub egress: Vec<Rule>,
    /// For what it receives.
    pub ingress: Vec<Rule>,
}

impl RuleSet {
    /// With everything else denied.
    #[must_use]
    pub fn closed(mut self) -> Self {
        for rules in [&mut self.egress, &mut self.ingress] {
            rules.extend([false, true].map(|ipv6| (everything(ipv6), Effect::Deny)));
        }
        self
    }

    /// With replies to what the host may send; to IPv6 only if it `sends_ipv6`.
    #[must_use]
    pub fn stateful(mut self, sends_ipv6: bool) -> Self {
        self.egress = self.egress.into_iter().flat_map(tracking).collect();
        let families = [false].into_iter().chain(sends_ipv6.then_some(true));
        let replies = families.flat_map(|ipv6| tracked(everything(ipv6)));
        self.ingress.extend(replies.map(|packets| (packets, Effect::PermitReplies)));
        self
    }

    fn towards(&self, direction: Direction) -> Vec<Rule> {
        if direction == Direction::Egress { self.egress.clone() } else { self.ingress.clone() }
    }
}

fn everything(ipv6: bool) -> Match {
    Match::to(any_address(ipv6))
}

/// A rule of a stateful group. HBN tracks a connection only if the rule that permits it says so, and names its protocol.
fn tracking((packets, effect): Rule) -> Vec<Rule> {
    if effect == Effect::Deny {
        return vec![(packets, effect)];
    }
    let others = packets.protocol.is_none().then_some((packets, effect));
    tracked(packets).map(|packets| (packets, Effect::Track)).chain(others).collect()
}

/// The same packets, by the protocols whose connections can be tracked.
fn tracked(packets: Match) -> impl Iterator<Item = Match> {
    let all = [Protocol::TCP, Protocol::UDP, Protocol::icmp(packets.is_ipv6())];
    let protocols = packets.protocol.map_or_else(|| all.to_vec(), |protocol| vec![protocol]);
    protocols.into_iter().map(move |protocol| Match { protocol: Some(protocol), ..packets })
}

/// The lists of a port, in the order in which they are evaluated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ListKind {
    /// Denies foreign source addresses.
    Sources,
    /// The site's services, as far as the later lists permit them.
    Services,
    /// Denies what is behind the walls.
    Walls,
    /// Permits neighbor discovery.
    NeighborDiscovery,
    /// The site's overrides, or a quarantine.
    Overrides(Direction),
    /// The security group with this number among those of the DPU.
    Group(usize, Direction),
}

/// Lists with their rules, some of which may have none. Ports of a DPU share lists that are equal.
pub type PortLists = Vec<(ListKind, Vec<Rule>)>;

/// All that decides about the traffic of one port.
#[derive(Debug, Clone, Copy)]
pub struct PortPolicy<'a> {
    /// The walls around it.
    pub walls: &'a Walls,
    /// What is open even behind them.
    pub services: &'a [Match],
    /// The site's overrides. What they do not match continues to the group.
    pub overrides: &'a RuleSet,
    /// Its security group, with that group's number.
    pub group: Option<(usize, &'a RuleSet)>,
    /// Whether it needs neighbor discovery.
    pub has_ipv6: bool,
    /// The IPv6 prefix of its link.
    pub ipv6_link: Option<IpNet>,
    /// Whether the host must not send VXLAN.
    pub denies_tunnels: bool,
}

impl PortPolicy<'_> {
    /// The lists for one direction.
    #[must_use]
    pub fn lists(&self, direction: Direction) -> PortLists {
        let later = self.narrowing(direction);
        match direction {
            Direction::Egress => self.wall_lists(&later).into_iter().chain(later).collect(),
            Direction::Ingress => later,
        }
    }

    /// The lists that follow the walls; none if nothing narrows the port's traffic in this direction.
    fn narrowing(&self, direction: Direction) -> PortLists {
        let mut lists = vec![(ListKind::Overrides(direction), self.overrides.towards(direction))];
        lists.extend(self.group.map(|(number, group)| (ListKind::Group(number, direction), group.towards(direction))));
        lists.retain(|(_, rules)| !rules.is_empty());
        if !lists.is_empty() && self.has_ipv6 {
            lists.insert(0, (ListKind::NeighborDiscovery, self.neighbor_discovery()));
        }
        lists
    }

    /// Permits what a port with IPv6 needs to find its neighbors, in either direction.
    fn neighbor_discovery(&self) -> Vec<Rule> {
        let to = |prefix| {
            NEIGHBOR_DISCOVERY.map(|(kind, _)| {
                let (protocol, destination_ports) = (Some(Protocol::ICMP6), Ports::new(kind, kind));
                (Match { protocol, destination_ports, ..Match::to(prefix) }, Effect::Permit)
            })
        };
        link_scope().into_iter().chain(self.ipv6_link).flat_map(to).collect()
    }

    /// The lists of the walls, which the lists `later` follow.
    fn wall_lists(&self, later: &[(ListKind, Vec<Rule>)]) -> [(ListKind, Vec<Rule>); 3] {
        let walls = self.walls;
        let forged = walls.sources.prefixes().into_iter().map(|prefix| (Match::to(prefix).reversed(), Effect::Deny));
        let metadata = metadata_service();
        let walled =
            self.services.iter().chain([&metadata]).filter(|service| walls.destinations.overlaps(service.destination));
        let service = |service: &Match| {
            let lists = later.iter().filter(|(kind, _)| *kind != ListKind::NeighborDiscovery);
            narrowed(*service, lists.flat_map(|(_, rules)| rules).copied().chain([(*service, Effect::Permit)]))
        };
        let (permits, denies) = walls.rules(later.is_empty());
        let permits = permits.into_iter().map(|prefix| (Match::to(prefix), Effect::Permit));
        let denies = denies.into_iter().map(|prefix| (Match::to(prefix), Effect::Deny));
        let vxlan =
            Match { protocol: Some(Protocol::UDP), destination_ports: Ports::new(VXLAN, VXLAN), ..everything(false) };
        let tunnels = self.denies_tunnels.then_some((vxlan, Effect::Deny));
        [
            (ListKind::Sources, forged.collect()),
            (ListKind::Services, walled.flat_map(service).collect()),
            (ListKind::Walls, tunnels.into_iter().chain(permits).chain(denies).collect()),
        ]
    }
}
