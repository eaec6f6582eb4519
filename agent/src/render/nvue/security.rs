//! The rules that narrow what the walls leave open: the site's overrides, and security groups.

use traffic::{Match, NEIGHBOR_DISCOVERY, Ports, Protocol};

use super::acl::{Effect, IpFamily, Rule};
use crate::render::config::{Direction, NetworkConfig, Port, SecurityGroup, SecurityRule};

/// The site's overrides; a quarantine replaces them. What they do not match continues to the port's group.
pub(super) fn overrides(config: &NetworkConfig, direction: Direction) -> Vec<Rule> {
    if config.quarantined { deny_all().collect() } else { by_priority(&config.overrides, direction) }
}

/// The rules of a security group, with everything else denied.
pub(super) fn group(config: &NetworkConfig, group: &SecurityGroup, direction: Direction) -> Vec<Rule> {
    let mut rules = by_priority(&group.rules, direction);
    if config.stateful_acls && group.stateful_egress {
        match direction {
            Direction::Egress => rules = rules.into_iter().flat_map(tracking).collect(),
            Direction::Ingress => {
                let sends_ipv6 = group.rules.iter().any(|rule| rule.ipv6 && rule.direction == Direction::Egress);
                let families = IpFamily::BOTH.into_iter().filter(|family| sends_ipv6 || !family.is_ipv6());
                let replies = families.flat_map(|family| tracked(family.everything()));
                rules.extend(replies.map(|packets| (packets, Effect::PermitReplies)));
            }
        }
    }
    rules.extend(deny_all());
    rules
}

/// Permits what a port with IPv6 needs to find its neighbors, in either direction.
pub(super) fn neighbor_discovery(port: &Port) -> Vec<Rule> {
    let Some(ipv6) = &port.ipv6 else { return Vec::new() };
    let on_link = traffic::link_scope().into_iter().chain(ipv6.gateway.as_ref().map(|gateway| gateway.net()));
    let to = |prefix| {
        NEIGHBOR_DISCOVERY.map(|(kind, _)| {
            let (protocol, destination_ports) = (Some(Protocol::ICMP6), Ports::new(kind, kind));
            (Match { protocol, destination_ports, ..Match::to(prefix) }, Effect::Permit)
        })
    };
    on_link.flat_map(to).collect()
}

fn deny_all() -> impl Iterator<Item = Rule> {
    IpFamily::BOTH.into_iter().map(|family| (family.everything(), Effect::Deny))
}

/// One rule for each pair of prefixes.
fn by_priority(rules: &[SecurityRule], direction: Direction) -> Vec<Rule> {
    let mut rules: Vec<_> = rules.iter().filter(|rule| rule.direction == direction).collect();
    rules.sort_by_key(|rule| rule.priority);
    rules.into_iter().flat_map(|rule| rule.matches().into_iter().map(|packets| (packets, rule.action.into()))).collect()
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
