//! The rules of each port: its walls, and the overrides and security group that narrow what these leave open.

use traffic::{Direction, Effect, PortLists, PortPolicy, Rule, RuleSet};

use super::{
    NetworkConfig, Port, Prefix,
    security::{Action, SecurityGroup, SecurityRule},
};

impl NetworkConfig {
    /// The lists of a port for one direction, in the order of their evaluation.
    pub(crate) fn lists_of(&self, port: &Port, direction: Direction) -> PortLists {
        let group = port.security_group.and_then(|at| Some((at, group(self, self.security_groups.get(at)?))));
        let policy = PortPolicy {
            walls: &port.walls,
            services: &self.site.services,
            overrides: &overrides(self),
            group: group.as_ref().map(|(number, rules)| (*number, rules)),
            has_ipv6: port.ipv6.is_some() && !self.quarantined,
            ipv6_link: port.ipv6.as_ref().and_then(|ipv6| ipv6.gateway.as_ref()).map(Prefix::net),
            // The admin network shares its routes with the DPUs' loopbacks, which only our own controller names.
            denies_tunnels: self.network.is_admin() && !self.quarantined,
        };
        policy.lists(direction)
    }
}

/// The site's overrides; a quarantine replaces them. What they do not match continues to the port's group.
fn overrides(config: &NetworkConfig) -> RuleSet {
    if config.quarantined { RuleSet::default().closed() } else { by_priority(&config.overrides) }
}

/// The rules of a security group, with everything else denied.
fn group(config: &NetworkConfig, group: &SecurityGroup) -> RuleSet {
    let rules = by_priority(&group.rules);
    let sends_ipv6 = group.rules.iter().any(|rule| rule.ipv6 && rule.direction == Direction::Egress);
    let is_stateful = config.stateful_acls && group.stateful_egress;
    if is_stateful { rules.stateful(sends_ipv6).closed() } else { rules.closed() }
}

fn by_priority(rules: &[SecurityRule]) -> RuleSet {
    let towards = |direction: Direction| {
        let mut rules: Vec<_> = rules.iter().filter(|rule| rule.direction == direction).collect();
        rules.sort_by_key(|rule| rule.priority);
        rules.into_iter().flat_map(expand).collect()
    };
    RuleSet { egress: towards(Direction::Egress), ingress: towards(Direction::Ingress) }
}

/// One rule for each pair of prefixes.
fn expand(rule: &SecurityRule) -> Vec<Rule> {
    let effect = if rule.action == Action::Deny { Effect::Deny } else { Effect::Permit };
    rule.matches().into_iter().map(|packets| (packets, effect)).collect()
}
