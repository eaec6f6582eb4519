//! Reads lists of rules for traffic: a security group's `rules` and the site's `policy_overrides`.

use fleet::{SecurityRule, network::parse_rules};
use proto::site;
use types::Prefix;

use super::section::Section;

const KEYS: [&str; 10] = [
    "direction",
    "action",
    "protocol",
    "source",
    "destination",
    "source_ports",
    "destination_ports",
    "id",
    "priority",
    "ipv6",
];

/// The rules of a list as they are written, and as they are parsed. None are parsed if one is wrong, which is recorded.
pub(super) fn read(section: &Section<'_>, list: &str) -> (Vec<site::SecurityRule>, Vec<SecurityRule>) {
    let written: Vec<_> = section.sections(list).iter().map(rule).collect();
    // Missing words are recorded already.
    if written.iter().any(|rule| [&rule.direction, &rule.action, &rule.protocol].iter().any(|word| word.is_empty())) {
        return (written, Vec::new());
    }
    let parsed = parse_rules(list, written.clone()).map_err(|fault| section.fault(&fault.field, fault.fault));
    (written, parsed.unwrap_or_default())
}

fn rule(section: &Section<'_>) -> site::SecurityRule {
    section.only(&KEYS);
    for key in ["source", "destination", "source_ports", "destination_ports"] {
        section.not_empty(key, "give a value, or write `any`");
    }
    section.not_empty("priority", "give a number, or leave the key out");
    let word = |key| section.required::<String>(key).unwrap_or_default();
    let (protocol, source, destination) = (word("protocol"), prefix(section, "source"), prefix(section, "destination"));
    let is_ipv6 = source.contains(':') || destination.contains(':') || protocol.eq_ignore_ascii_case("icmp6");
    site::SecurityRule {
        id: section.value("id").unwrap_or_default(),
        direction: word("direction"),
        action: word("action"),
        protocol,
        priority: section.value("priority").unwrap_or_default(),
        ipv6: section.value("ipv6").unwrap_or(is_ipv6),
        source,
        destination,
        source_ports: section.one_or_more("source_ports").join(","),
        destination_ports: section.one_or_more("destination_ports").join(","),
    }
}

/// Host bits are dropped, and recorded as ambiguous.
fn prefix(section: &Section<'_>, key: &str) -> String {
    let text: String = section.value(key).unwrap_or_default();
    let Ok(net) = Prefix::with_host_bits(&text) else { return text };
    if let Err(error) = text.parse::<Prefix>() {
        section.ambiguous(key, error.about(&text));
    }
    net.trunc().to_string()
}
