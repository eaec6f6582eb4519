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

use traffic::{Direction, ListKind, Rule, limits::MAX_RULES};

use super::acl::{Acl, IpFamily};
use crate::render::{
    config::{NetworkConfig, Port, Virtualization},
    error::RenderError,
};

/// The first number of the rules of overrides and groups.
const SECURITY_FROM: u32 = 2000;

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
    made: Vec<(ListKind, Vec<Rule>, Vec<String>)>,
}

/// The name of a list, and the number of its first rule. `variant` tells lists of one kind apart.
fn name_and_first(kind: ListKind, variant: usize, family: IpFamily) -> (String, u32) {
    let family = family.name();
    let side = |direction| if direction == Direction::Egress { "egress" } else { "ingress" };
    match kind {
        ListKind::Sources => (format!("p0000_{variant}_sources_{family}"), 1),
        ListKind::Services => (format!("p0001_{variant}_services_{family}"), 1),
        ListKind::Walls => (format!("p0002_{variant}_walls_{family}"), 1),
        ListKind::NeighborDiscovery => (format!("p0003_{variant}_neighbor_discovery"), 1),
        ListKind::Overrides(to) => {
            (format!("p0004_security_policy_override_{family}_host_{}", side(to)), SECURITY_FROM)
        }
        ListKind::Group(number, to) => {
            (format!("p0005_{number}_security_group_{family}_host_{}", side(to)), SECURITY_FROM)
        }
    }
}

impl Lists {
    pub(super) fn of(config: &NetworkConfig) -> Result<Self, RenderError> {
        let mut lists = Self::default();
        for port in &config.ports {
            let mut attached = Attached { inbound: lists.against_floods(config, port), outbound: Vec::new() };
            for (kind, rules) in config.lists_of(port, Direction::Egress) {
                attached.inbound.extend(lists.add(kind, rules)?);
            }
            for (kind, rules) in config.lists_of(port, Direction::Ingress) {
                attached.outbound.extend(lists.add(kind, rules)?);
            }
            lists.attached.push(attached);
        }
        lists.made.clear();
        Ok(lists)
    }

    /// The names of the lists with these rules, one a family.
    fn add(&mut self, kind: ListKind, rules: Vec<Rule>) -> Result<Vec<String>, RenderError> {
        if rules.is_empty() {
            return Ok(Vec::new());
        }
        let of_kind = || self.made.iter().filter(|(made, ..)| *made == kind);
        if let Some((.., names)) = of_kind().find(|(_, known, _)| *known == rules) {
            return Ok(names.clone());
        }
        let (variant, mut names) = (of_kind().count(), Vec::new());
        for family in IpFamily::BOTH {
            let (name, first) = name_and_first(kind, variant, family);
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
