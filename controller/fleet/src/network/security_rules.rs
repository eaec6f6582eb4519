//! Parses rules for traffic: those of security groups, and those of the site.

use std::{collections::HashSet, fmt};

use ipnet::IpNet;
use proto::site;
use serde::de::DeserializeOwned;
use serde_json::Value;
use traffic::{Ports, limits::MAX_EXPANDED};
use types::{PortList, Prefix};

use crate::records::{SecurityRule, TrafficProtocol};

/// Limits for the rules of a list, and for an id in bytes.
const MAX_RULES: usize = 1_000;
const MAX_ID_LENGTH: usize = 63;
/// A rule is copied for each entry of its lists of ports. The longest list that [`MAX_RULES`] allows has half this size.
const MAX_RULE_BYTES: usize = 32 << 10;

/// What is wrong with a list of rules.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{field}: {fault}")]
pub struct RuleFault {
    /// E.g. `rules[1].source`.
    pub field: String,
    pub fault: String,
}

impl RuleFault {
    fn new(field: String, fault: impl fmt::Display) -> Self {
        Self { field, fault: fault.to_string() }
    }
}

/// The rules of a list, which has this name in errors.
///
/// # Errors
/// The first fault.
pub fn parse_rules(list: &str, rules: Vec<site::SecurityRule>) -> Result<Vec<SecurityRule>, RuleFault> {
    let of_list = |fault: String| RuleFault::new(list.to_owned(), fault);
    if rules.len() > MAX_RULES {
        return Err(of_list(format!("more than {MAX_RULES}")));
    }
    let mut parsed = Vec::new();
    for (place, rule) in rules.into_iter().enumerate() {
        if prost::Message::encoded_len(&rule) > MAX_RULE_BYTES {
            return Err(RuleFault::new(
                format!("{list}[{place}]"),
                format_args!("is longer than {MAX_RULE_BYTES} bytes"),
            ));
        }
        for part in by_port_range(place, &rule).take(MAX_RULES + 1) {
            parsed.push(parse_rule(&format!("{list}[{place}]"), place, part)?);
        }
        if parsed.len() > MAX_RULES {
            return Err(of_list(format!("more than {MAX_RULES}, with one for each entry of a list of ports")));
        }
    }
    let rules = parsed;
    let mut ids = HashSet::new();
    if let Some(twice) = rules.iter().find(|rule| !ids.insert(&rule.id)) {
        return Err(of_list(format!("two have the id `{}`", twice.id)));
    }
    let count = |ports: Option<(u16, u16)>| Ports::from(ports).parts().len() as u64;
    let expanded: u64 = rules.iter().map(|rule| count(rule.source_ports) * count(rule.destination_ports)).sum();
    if expanded > MAX_EXPANDED {
        return Err(of_list(format!("become {expanded} rules of a DPU, more than {MAX_EXPANDED}")));
    }
    Ok(rules)
}

/// One rule for each pair of entries of a rule's port lists. The second has the id `ID-2`, and so on.
fn by_port_range(place: usize, rule: &site::SecurityRule) -> impl Iterator<Item = site::SecurityRule> {
    let entries = |text: &str| -> Vec<String> {
        let list = text.parse::<PortList>().ok().map(|list| list.to_string());
        list.map_or_else(|| vec![text.to_owned()], |list| list.split(',').map(str::to_owned).collect())
    };
    let (sources, destinations) = (entries(&rule.source_ports), entries(&rule.destination_ports));
    let id = if rule.id.is_empty() { default_id(place) } else { rule.id.clone() };
    (0..sources.len().saturating_mul(destinations.len())).map(move |pair| site::SecurityRule {
        id: if pair == 0 { id.clone() } else { format!("{id}-{}", pair + 1) },
        source_ports: sources[pair / destinations.len()].clone(),
        destination_ports: destinations[pair % destinations.len()].clone(),
        ..rule.clone()
    })
}

fn default_id(place: usize) -> String {
    format!("rule-{}", place + 1)
}

/// Whether a field restricts nothing. The protocol cannot tell an empty field from an absent one; files can, and their
/// reader does.
fn is_any(text: &str) -> bool {
    text.is_empty() || text.eq_ignore_ascii_case("any")
}

/// A rule, which has the name `at` in errors and this place in its list.
pub fn parse_rule(at: &str, place: usize, mut rule: site::SecurityRule) -> Result<SecurityRule, RuleFault> {
    // The API cannot tell a false `ipv6` from an absent one, so a prefix or `icmp6` is enough to say it.
    let is_ipv6 = |text: &str| text.parse::<Prefix>().is_ok_and(|prefix| prefix.net().addr().is_ipv6());
    let names_ipv6 = |text: &str| !is_any(text) && is_ipv6(text);
    rule.ipv6 |=
        names_ipv6(&rule.source) || names_ipv6(&rule.destination) || rule.protocol.eq_ignore_ascii_case("icmp6");
    let wrong = |field: &str, text: &str, why: &str| {
        RuleFault::new(format!("{at}.{field}"), format_args!("`{}` {why}", text.escape_default()))
    };
    let net = |field: &str, text: &str| -> Result<Option<IpNet>, RuleFault> {
        if is_any(text) {
            return Ok(None);
        }
        let net = text.parse::<Prefix>().map_err(|error| wrong(field, text, &error.to_string()))?.net();
        match (net, rule.ipv6) {
            (IpNet::V4(_), true) => Err(wrong(field, text, "is not of the rule's family, which is IPv6")),
            _ => Ok(Some(net)),
        }
    };
    let protocol: TrafficProtocol = word(at, "protocol", &rule.protocol)?;
    if (protocol == TrafficProtocol::Icmp && rule.ipv6) || (protocol == TrafficProtocol::Icmp6 && !rule.ipv6) {
        return Err(RuleFault::new(
            format!("{at}.protocol"),
            "is not of the rule's family: icmp6 goes with `ipv6: true`, icmp without",
        ));
    }
    let ports = |field: &str, text: &str| -> Result<Option<(u16, u16)>, RuleFault> {
        if is_any(text) {
            return Ok(None);
        }
        if !matches!(protocol, TrafficProtocol::Udp | TrafficProtocol::Tcp) {
            return Err(wrong(field, text, "makes sense for udp and tcp only"));
        }
        match text.parse::<PortList>().as_ref().map(PortList::ranges) {
            Ok([range]) => Ok(Some((*range.start(), *range.end()))),
            _ => Err(wrong(field, text, "is neither a port nor a range of them")),
        }
    };
    if rule.id.len() > MAX_ID_LENGTH || rule.id.chars().any(char::is_control) {
        let fault = format!("has more than {MAX_ID_LENGTH} bytes or control characters");
        return Err(RuleFault::new(format!("{at}.id"), fault));
    }
    Ok(SecurityRule {
        direction: word(at, "direction", &rule.direction)?,
        action: word(at, "action", &rule.action)?,
        protocol,
        priority: rule.priority,
        ipv6: rule.ipv6,
        source: net("source", &rule.source)?,
        destination: net("destination", &rule.destination)?,
        source_ports: ports("source_ports", &rule.source_ports)?,
        destination_ports: ports("destination_ports", &rule.destination_ports)?,
        id: if rule.id.is_empty() { default_id(place) } else { rule.id },
    })
}

/// Parses an enum's value as the store spells it, in any case. The error lists all values.
fn word<T: DeserializeOwned>(at: &str, field: &str, text: &str) -> Result<T, RuleFault> {
    serde_json::from_value(Value::String(text.to_ascii_lowercase()))
        .map_err(|error| RuleFault::new(format!("{at}.{field}"), error))
}
