//! Parses rules for traffic: those of security groups, and those of the site.

use std::{collections::HashSet, fmt};

use ipnet::IpNet;
use proto::site;
use serde::de::DeserializeOwned;
use serde_json::Value;
use traffic::{Ports, limits::MAX_EXPANDED};

use crate::records::{SecurityRule, TrafficProtocol};

/// Limits for the rules of a list, and for an id in bytes.
const MAX_RULES: usize = 1_000;
const MAX_ID_LENGTH: usize = 63;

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
    let parsed =
        rules.into_iter().enumerate().map(|(place, rule)| parse_rule(&format!("{list}[{place}]"), place, rule));
    let rules: Vec<SecurityRule> = parsed.collect::<Result<_, _>>()?;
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

/// A rule, which has the name `at` in errors and this place in its list.
pub fn parse_rule(at: &str, place: usize, rule: site::SecurityRule) -> Result<SecurityRule, RuleFault> {
    let wrong = |field: &str, text: &str, why: &str| {
        RuleFault::new(format!("{at}.{field}"), format_args!("`{}` {why}", text.escape_default()))
    };
    let net = |field: &str, text: &str| -> Result<Option<IpNet>, RuleFault> {
        if text.is_empty() {
            return Ok(None);
        }
        let net: IpNet = text.parse().map_err(|_| wrong(field, text, "is not a CIDR prefix"))?;
        let of_family = matches!(net, IpNet::V6(_)) == rule.ipv6;
        if of_family { Ok(Some(net.trunc())) } else { Err(wrong(field, text, "is not of the rule's family")) }
    };
    let protocol: TrafficProtocol = word(at, "protocol", &rule.protocol)?;
    if (protocol == TrafficProtocol::Icmp && rule.ipv6) || (protocol == TrafficProtocol::Icmp6 && !rule.ipv6) {
        return Err(RuleFault::new(format!("{at}.protocol"), "is not of the rule's family"));
    }
    let ports = |field: &str, text: &str| -> Result<Option<(u16, u16)>, RuleFault> {
        if text.is_empty() {
            return Ok(None);
        }
        let (first, last) = text.split_once('-').unwrap_or((text, text));
        match (first.trim().parse(), last.trim().parse()) {
            _ if !matches!(protocol, TrafficProtocol::Udp | TrafficProtocol::Tcp) => {
                Err(wrong(field, text, "makes sense for udp and tcp only"))
            }
            (Ok(first), Ok(last)) if first <= last => Ok(Some((first, last))),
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
        id: if rule.id.is_empty() { format!("rule-{}", place + 1) } else { rule.id },
    })
}

/// Parses an enum's value as the store spells it. The error lists all values.
fn word<T: DeserializeOwned>(at: &str, field: &str, text: &str) -> Result<T, RuleFault> {
    serde_json::from_value(Value::String(text.to_owned()))
        .map_err(|error| RuleFault::new(format!("{at}.{field}"), error))
}
