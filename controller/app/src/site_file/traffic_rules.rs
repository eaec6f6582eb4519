//! Reads lists of rules for traffic: a security group's `rules` and the site's `policy_overrides`.

use fleet::{SecurityRule, network::parse_rules};
use proto::site;
use types::Prefix;

use super::{fault::Doubt, section::Section};

/// Rules that one entry can stand for.
const MAX_PAIRS: usize = 200;

const KEYS: [&str; 11] = [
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
    "description",
];

/// The rules of a list as they are written, and as they are parsed. None are parsed if one is wrong, which is recorded.
pub(super) fn read(section: &Section<'_>, list: &str) -> (Vec<site::SecurityRule>, Vec<SecurityRule>) {
    let (mut written, mut further) = (Vec::new(), Vec::new());
    for (place, mut rules) in section.sections(list).iter().map(rules_of).map(Vec::into_iter).enumerate() {
        written.extend(rules.next());
        further.extend(rules.map(|rule| (place, rule)));
    }
    // Missing words are recorded already.
    if written.iter().any(|rule| [&rule.direction, &rule.action, &rule.protocol].iter().any(|word| word.is_empty())) {
        return (written, Vec::new());
    }
    // One rule for each entry first, so that a fault has the entry's number.
    let parse = |rules: &[site::SecurityRule]| {
        parse_rules(list, rules.to_vec()).map_err(|fault| section.fault(&fault.field, fault.fault))
    };
    let mut parsed = parse(&written);
    if parsed.is_ok() && !further.is_empty() {
        let mut all: Vec<_> = written.into_iter().enumerate().chain(further).collect();
        all.sort_by_key(|(place, _)| *place);
        written = all.into_iter().map(|(_, rule)| rule).collect();
        parsed = parse(&written);
    }
    (written, parsed.unwrap_or_default())
}

/// One rule for each pair of the entry's sources and destinations.
fn rules_of(section: &Section<'_>) -> Vec<site::SecurityRule> {
    section.only(&KEYS);
    for key in ["source", "destination", "source_ports", "destination_ports"] {
        section.not_empty(key, "give a value, or write `any`");
    }
    section.not_empty("priority", "give a number, or leave the key out");
    let word = |key| section.required::<String>(key).unwrap_or_default();
    let (protocol, sources, destinations) =
        (word("protocol"), prefixes(section, "source"), prefixes(section, "destination"));
    let (id, ipv6): (String, _) = (section.value("id").unwrap_or_default(), section.value("ipv6"));
    let common = site::SecurityRule {
        direction: word("direction"),
        action: word("action"),
        priority: section.value("priority").unwrap_or_default(),
        source_ports: section.one_or_more("source_ports").join(","),
        destination_ports: section.one_or_more("destination_ports").join(","),
        ..Default::default()
    };
    if sources.len() * destinations.len() > MAX_PAIRS {
        section.fault("source", format_args!("makes more than {MAX_PAIRS} rules with the destinations"));
    }
    let is_for_ipv6 = sources.iter().chain(&destinations).any(|prefix| prefix.contains(':'));
    if ipv6 == Some(false) && (is_for_ipv6 || protocol.eq_ignore_ascii_case("icmp6")) {
        section.fault("ipv6", "is false, but the rule has an IPv6 prefix or `icmp6`");
    }
    let pairs = sources.iter().flat_map(|source| destinations.iter().map(move |destination| (source, destination)));
    let rule = |(number, (source, destination)): (usize, (&String, &String))| site::SecurityRule {
        id: if number == 0 || id.is_empty() { id.clone() } else { format!("{id}-{}", number + 1) },
        ipv6: ipv6
            .unwrap_or(source.contains(':') || destination.contains(':') || protocol.eq_ignore_ascii_case("icmp6")),
        protocol: protocol.clone(),
        source: source.clone(),
        destination: destination.clone(),
        ..common.clone()
    };
    pairs.take(MAX_PAIRS).enumerate().map(rule).collect()
}

/// At least one, which is empty for any. Host bits are dropped, and recorded as ambiguous.
fn prefixes(section: &Section<'_>, key: &str) -> Vec<String> {
    let prefix = |text: String| {
        let Ok(net) = Prefix::with_host_bits(&text) else { return text };
        if let Err(error) = text.parse::<Prefix>() {
            section.ambiguous(key, Doubt::HostBits(text.clone()), error.about(&text));
        }
        net.trunc().to_string()
    };
    let all: Vec<_> = section.one_or_more(key).into_iter().map(prefix).collect();
    if all.is_empty() { vec![String::new()] } else { all }
}
