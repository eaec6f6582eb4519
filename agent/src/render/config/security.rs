//! Rules of security groups and of the site's overrides, before they are expanded into ACL rules.

use std::fmt;

use proto::forge::{
    FlatInterfaceConfig, NetworkSecurityGroupRuleAction as WireAction,
    NetworkSecurityGroupRuleDirection as WireDirection, NetworkSecurityGroupRuleProtocol as WireProtocol,
    ResolvedNetworkSecurityGroupRule,
};
use traffic::{Direction, Match, Ports, Protocol, limits::MAX_EXPANDED};

use super::{
    ConfigError, Prefix,
    field::{self, fault, prefixes},
    scope::Scope,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Action {
    Deny,
    Permit,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SecurityRule {
    pub(crate) direction: Direction,
    pub(crate) ipv6: bool,
    source_ports: Ports,
    destination_ports: Ports,
    protocol: Option<Protocol>,
    pub(crate) action: Action,
    pub(crate) priority: u32,
    /// Prefixes of the rule's address family.
    pub(crate) sources: Vec<Prefix>,
    /// Prefixes of the rule's address family.
    pub(crate) destinations: Vec<Prefix>,
}

impl SecurityRule {
    /// The packets that it applies to, by protocol and pair of prefixes.
    pub(crate) fn matches(&self) -> Vec<Match> {
        let Self { source_ports, destination_ports, .. } = *self;
        let mut matches = Vec::new();
        for protocol in self.protocols() {
            for source in self.sources.iter().map(Prefix::net) {
                for destination in self.destinations.iter().map(Prefix::net) {
                    matches.push(Match { source, destination, protocol, source_ports, destination_ports });
                }
            }
        }
        matches
    }

    /// Ports without a protocol are those of TCP and UDP.
    fn protocols(&self) -> Vec<Option<Protocol>> {
        match self.protocol {
            None if [self.source_ports, self.destination_ports] != [Ports::ANY; 2] => {
                vec![Some(Protocol::TCP), Some(Protocol::UDP)]
            }
            protocol => vec![protocol],
        }
    }

    pub(super) fn expanded(&self) -> u64 {
        let ports = |ports: Ports| ports.parts().len() as u64;
        (self.sources.len() as u64)
            .saturating_mul(self.destinations.len() as u64)
            .saturating_mul(self.protocols().len() as u64)
            .saturating_mul(ports(self.source_ports))
            .saturating_mul(ports(self.destination_ports))
    }

    fn parse(at: impl fmt::Display, message: &ResolvedNetworkSecurityGroupRule) -> Result<Self, ConfigError> {
        let Some(rule) = &message.rule else {
            return Err(fault(format_args!("{at}.rule"), "is missing"));
        };
        // Errors name the rule by its id, which people know.
        let at = match rule.id.as_deref() {
            Some(id) => format!("{at} ({})", field::clipped(id)),
            None => at.to_string(),
        };
        let unknown = |field: &str, number: i32| {
            fault(format_args!("{at}.rule.{field}"), format_args!("is {number}, which has no meaning"))
        };
        let protocol = match WireProtocol::try_from(rule.protocol) {
            Ok(WireProtocol::NsgRuleProtoAny) => None,
            Ok(WireProtocol::NsgRuleProtoIcmp) => Some(Protocol::ICMP),
            Ok(WireProtocol::NsgRuleProtoUdp) => Some(Protocol::UDP),
            Ok(WireProtocol::NsgRuleProtoTcp) => Some(Protocol::TCP),
            Ok(WireProtocol::NsgRuleProtoIcmp6) => Some(Protocol::ICMP6),
            _ => return Err(unknown("protocol", rule.protocol)),
        };
        let range = |field: &str, first: Option<u32>, last: Option<u32>| {
            let Some((first, last)) = first.zip(last) else { return Ok(Ports::ANY) };
            match (u16::try_from(first), u16::try_from(last)) {
                (Ok(first), Ok(last)) if first <= last => {
                    Ok(if protocol.is_none_or(Protocol::has_ports) { Ports::new(first, last) } else { Ports::ANY })
                }
                _ => Err(fault(
                    format_args!("{at}.rule.{field}"),
                    format_args!("is {first}-{last}, not a range of ports"),
                )),
            }
        };
        // A packet of one family never matches a prefix of the other, so those are left out.
        let of_family = |field: &str, texts: &[String]| {
            let mut read = prefixes(format_args!("{at}.{field}"), texts.iter().map(String::as_str))?;
            read.retain(|prefix| prefix.is_v4() != rule.ipv6);
            Ok::<_, ConfigError>(read)
        };
        Ok(Self {
            direction: match WireDirection::try_from(rule.direction) {
                Ok(WireDirection::NsgRuleDirectionIngress) => Direction::Ingress,
                Ok(WireDirection::NsgRuleDirectionEgress) => Direction::Egress,
                _ => return Err(unknown("direction", rule.direction)),
            },
            ipv6: rule.ipv6,
            source_ports: range("src_port_start", rule.src_port_start, rule.src_port_end)?,
            destination_ports: range("dst_port_start", rule.dst_port_start, rule.dst_port_end)?,
            protocol,
            action: match WireAction::try_from(rule.action) {
                Ok(WireAction::NsgRuleActionDeny) => Action::Deny,
                Ok(WireAction::NsgRuleActionPermit) => Action::Permit,
                _ => return Err(unknown("action", rule.action)),
            },
            priority: rule.priority,
            sources: of_family("src_prefixes", &message.src_prefixes)?,
            destinations: of_family("dst_prefixes", &message.dst_prefixes)?,
        })
    }
}

/// Rules in the order of the message.
pub(super) fn rules(
    at: impl fmt::Display,
    messages: &[ResolvedNetworkSecurityGroupRule],
) -> Result<Vec<SecurityRule>, ConfigError> {
    let rules = messages
        .iter()
        .enumerate()
        .map(|(index, message)| SecurityRule::parse(format_args!("{at}[{index}]"), message))
        .collect::<Result<Vec<_>, _>>()?;
    let expanded = expanded(&rules);
    if expanded > MAX_EXPANDED {
        let most = format_args!("expand to {expanded} ACL rules, more than {MAX_EXPANDED}");
        return Err(fault(at, most));
    }
    Ok(rules)
}

/// A security group of a port; two are equal if their content is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SecurityGroup {
    pub(crate) id: String,
    pub(crate) stateful_egress: bool,
    pub(crate) rules: Vec<SecurityRule>,
}

impl SecurityGroup {
    /// The group of an interface, if it has one. If groups have no effect, an invalid one is read as one without rules.
    pub(super) fn of_port(at: &str, message: &FlatInterfaceConfig, scope: Scope) -> Result<Option<Self>, ConfigError> {
        let Some(group) = &message.network_security_group else { return Ok(None) };
        let rules = match rules(format_args!("{at}.network_security_group.rules"), &group.rules) {
            Err(_) if !scope.groups_decide() => Vec::new(),
            rules => rules?,
        };
        Ok(Some(Self { id: group.id.clone(), stateful_egress: group.stateful_egress, rules }))
    }
}

/// The distinct groups of all interfaces, sorted by id, so that their numbers are stable. If two interfaces have the
/// same group with different rules, these are two groups here.
pub(super) fn distinct(groups: &[Option<SecurityGroup>]) -> Vec<SecurityGroup> {
    let mut distinct: Vec<SecurityGroup> = Vec::new();
    for group in groups.iter().flatten() {
        if !distinct.contains(group) {
            distinct.push(group.clone());
        }
    }
    distinct.sort_by(|one, other| one.id.cmp(&other.id));
    distinct
}

/// Drops the rules of groups that have no effect, if there are too many.
pub(super) fn shorten(groups: &mut [SecurityGroup]) {
    if groups.iter().map(|group| expanded(&group.rules)).fold(0, u64::saturating_add) > MAX_EXPANDED {
        groups.iter_mut().for_each(|group| group.rules.clear());
    }
}

/// How many ACL rules the security rules expand to.
pub(crate) fn expanded(rules: &[SecurityRule]) -> u64 {
    rules.iter().map(SecurityRule::expanded).fold(0, u64::saturating_add)
}
