//! The rules that narrow what the walls leave open: the site's overrides, and security groups.

use traffic::{Direction, Effect, Rule, RuleSet};

use crate::render::config::{Action, NetworkConfig, SecurityGroup, SecurityRule};

/// The site's overrides; a quarantine replaces them. What they do not match continues to the port's group.
pub(super) fn overrides(config: &NetworkConfig) -> RuleSet {
    if config.quarantined { RuleSet::default().closed() } else { by_priority(&config.overrides) }
}

/// The rules of a security group, with everything else denied.
pub(super) fn group(config: &NetworkConfig, group: &SecurityGroup) -> RuleSet {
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
