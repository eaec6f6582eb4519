//! The access lists of each port, for bridged and routed networks alike.
//!
//! NVUE evaluates a port's lists in the order of their names, and the first rule that matches decides. So the walls come
//! first and only deny: whatever a later list permits, it can only narrow what they leave.
//!
//! | list | from the host |
//! |---|---|
//! | `p0000` | denies foreign source addresses |
//! | `p0001` | the site's services, as far as the later lists permit them |
//! | `p0002` | denies what is behind the walls |
//! | `p0003` | permits neighbor discovery; also to the host |
//! | `p0004` | the site's overrides, or a quarantine; also to the host |
//! | `p0005` | the port's security group; also to the host |

use traffic::{Match, Ports, Protocol};

use super::{
    acl::{Acl, Effect, IpFamily, Rule},
    security,
};
use crate::render::{
    config::{Direction, MAX_RULES, NetworkConfig, Port, Virtualization},
    error::RenderError,
};

/// The first number of the rules of overrides and groups.
const SECURITY_FROM: u32 = 2000;
const VXLAN: u16 = 4789;

/// Names of the lists attached to a port. Inbound lists apply to traffic that the host sends.
#[derive(Default)]
pub(super) struct Attached {
    pub(super) inbound: Vec<String>,
    pub(super) outbound: Vec<String>,
}

/// All lists of a configuration, and those of each port.
#[derive(Default)]
pub(super) struct Lists {
    pub(super) acls: Vec<Acl>,
    /// In the order of the configuration's ports.
    pub(super) attached: Vec<Attached>,
    /// The rules that lists were made of, with the lists' names, so that ports with equal rules share them.
    made: Vec<(Kind, Vec<Rule>, Vec<String>)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Sources,
    Services,
    Walls,
    NeighborDiscovery,
    Overrides(Direction),
    Group(usize, Direction),
}

impl Kind {
    /// The name of a list, and the number of its first rule. `variant` tells lists of one kind apart.
    fn list(self, variant: usize, family: IpFamily) -> (String, u32) {
        let family = family.name();
        let side = |direction| if direction == Direction::Egress { "egress" } else { "ingress" };
        match self {
            Self::Sources => (format!("p0000_{variant}_sources_{family}"), 1),
            Self::Services => (format!("p0001_{variant}_services_{family}"), 1),
            Self::Walls => (format!("p0002_{variant}_walls_{family}"), 1),
            Self::NeighborDiscovery => (format!("p0003_{variant}_neighbor_discovery"), 1),
            Self::Overrides(to) => {
                (format!("p0004_security_policy_override_{family}_host_{}", side(to)), SECURITY_FROM)
            }
            Self::Group(number, to) => {
                (format!("p0005_{number}_security_group_{family}_host_{}", side(to)), SECURITY_FROM)
            }
        }
    }
}

impl Lists {
    pub(super) fn of(config: &NetworkConfig) -> Result<Self, RenderError> {
        let mut lists = Self::default();
        for port in &config.ports {
            let mut attached = Attached { inbound: lists.against_floods(config, port), outbound: Vec::new() };
            let (sent, received) =
                (narrowing(config, port, Direction::Egress), narrowing(config, port, Direction::Ingress));
            for (kind, rules) in walls(config, port, &sent).into_iter().chain(sent) {
                attached.inbound.extend(lists.add(kind, rules)?);
            }
            for (kind, rules) in received {
                attached.outbound.extend(lists.add(kind, rules)?);
            }
            lists.attached.push(attached);
        }
        lists.made.clear();
        Ok(lists)
    }

    /// The names of the lists with these rules, one a family.
    fn add(&mut self, kind: Kind, rules: Vec<Rule>) -> Result<Vec<String>, RenderError> {
        if rules.is_empty() {
            return Ok(Vec::new());
        }
        let of_kind = || self.made.iter().filter(|(made, ..)| *made == kind);
        if let Some((.., names)) = of_kind().find(|(_, known, _)| *known == rules) {
            return Ok(names.clone());
        }
        let (variant, mut names) = (of_kind().count(), Vec::new());
        for family in IpFamily::BOTH {
            let (name, first) = kind.list(variant, family);
            let Some(acl) = Acl::new(name.clone(), family, first, &rules)? else { continue };
            self.acls.push(acl);
            if self.acls.iter().map(|acl| acl.rules.len()).sum::<usize>() > MAX_RULES as usize {
                return Err(RenderError::TooManyRules { list: name, last: MAX_RULES });
            }
            names.push(name);
        }
        self.made.push((kind, rules, names.clone()));
        Ok(names)
    }

    /// The names of the lists that keep a bridged port's DHCP requests off the overlay.
    fn against_floods(&mut self, config: &NetworkConfig, port: &Port) -> Vec<String> {
        let name = match config.virtualization {
            Virtualization::Etv if !config.network.is_admin() => "drop_dhcp_flood_over_overlay",
            Virtualization::Fnn if port.layer2 => "dhcp_flood_prevention",
            Virtualization::Etv | Virtualization::Fnn => return Vec::new(),
        };
        let ipv6 = port.ipv6.as_ref().map(|_| ("dhcpv6_flood_prevention", IpFamily::V6));
        let mut names = Vec::new();
        for (name, family) in [(name, IpFamily::V4)].into_iter().chain(ipv6) {
            if self.acls.iter().all(|acl| acl.name != name) {
                self.acls.push(Acl::no_dhcp_flood(name, family));
            }
            names.push(name.to_owned());
        }
        names
    }
}

/// The lists that follow the walls; none if nothing narrows the port's traffic in this direction.
fn narrowing(config: &NetworkConfig, port: &Port, direction: Direction) -> Vec<(Kind, Vec<Rule>)> {
    let mut lists = vec![(Kind::Overrides(direction), security::overrides(config, direction))];
    if let Some((number, group)) = port.security_group.and_then(|at| Some((at, config.security_groups.get(at)?))) {
        lists.push((Kind::Group(number, direction), security::group(config, group, direction)));
    }
    lists.retain(|(_, rules)| !rules.is_empty());
    if !lists.is_empty() && !config.quarantined {
        lists.insert(0, (Kind::NeighborDiscovery, security::neighbor_discovery(port)));
    }
    lists
}

/// The lists of a port's walls, which the lists `later` follow.
fn walls(config: &NetworkConfig, port: &Port, later: &[(Kind, Vec<Rule>)]) -> [(Kind, Vec<Rule>); 3] {
    let forged = port.walls.sources.prefixes().into_iter().map(|prefix| (Match::to(prefix).reversed(), Effect::Deny));
    let walled = config.site.services.iter().filter(|service| port.walls.destinations.overlaps(service.destination));
    let service = |service: &Match| {
        let rules = later.iter().filter(|(kind, _)| *kind != Kind::NeighborDiscovery).flat_map(|(_, rules)| rules);
        traffic::narrowed(*service, rules.copied().chain([(*service, Effect::Permit)]))
    };
    let (permits, denies) = port.walls.rules(later.is_empty());
    let permits = permits.into_iter().map(|prefix| (Match::to(prefix), Effect::Permit));
    let denies = denies.into_iter().map(|prefix| (Match::to(prefix), Effect::Deny));
    // The admin network shares its routes with the DPUs' loopbacks, which only our own controller names.
    let vxlan = Match {
        protocol: Some(Protocol::UDP),
        destination_ports: Ports::new(VXLAN, VXLAN),
        ..IpFamily::V4.everything()
    };
    let tunnels = (config.network.is_admin() && !config.quarantined).then_some((vxlan, Effect::Deny));
    [
        (Kind::Sources, forged.collect()),
        (Kind::Services, walled.flat_map(service).collect()),
        (Kind::Walls, tunnels.into_iter().chain(permits).chain(denies).collect()),
    ]
}
