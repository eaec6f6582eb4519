//! Finds one packet of each kind that a set of rules tells apart. Pure.
//!
//! Two packets are of one kind if the same rules match them, and their addresses are in the same areas. Any list of those
//! rules decides both alike, so a comparison of the samples misses nothing.

use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    ops::RangeInclusive,
};

use ipnet::IpNet;
use traffic::{Addresses, Match, Packet, Ports, Protocol, address_at, bounds, limits::special_purpose};

/// Clients choose their own ports from this one on.
pub(super) const CLIENT_PORT: u16 = 49152;
/// A comparison of more samples would take too long.
const MAX_SAMPLES: usize = 20_000;
/// No rule can name GRE, so it stands for all such protocols.
const OTHER_PROTOCOL: Protocol = Protocol(47);

/// These stand for the addresses that no rule names. Each follows a range of special purpose.
const ORDINARY: [IpAddr; 4] = [
    IpAddr::V4(Ipv4Addr::new(1, 0, 0, 1)),
    IpAddr::V4(Ipv4Addr::new(128, 0, 0, 1)),
    IpAddr::V4(Ipv4Addr::new(169, 255, 0, 1)),
    IpAddr::V6(Ipv6Addr::new(0x2000, 0, 0, 0, 0, 0, 0, 1)),
];

/// Returns the samples of all packets from one prefix to another, or `None` if there are too many.
pub(super) fn samples(source: IpNet, destination: IpNet, rules: &[Match], areas: &[Addresses]) -> Option<Vec<Packet>> {
    let ipv6 = destination.addr().is_ipv6();
    let scope = Match { source, ..Match::to(destination) };
    let rules = Vec::from_iter(rules.iter().filter(|rule| rule.intersection(&scope).is_some()));
    let mut packets = Vec::new();
    for protocol in [Protocol::TCP, Protocol::UDP, Protocol::icmp(ipv6), OTHER_PROTOCOL] {
        let rules =
            Vec::from_iter(rules.iter().copied().filter(|rule| rule.protocol.is_none_or(|own| own == protocol)));
        for (destination_port, rules) in ports(protocol, 1, &rules, |rule| rule.destination_ports) {
            for (source_port, rules) in ports(protocol, CLIENT_PORT, &rules, |rule| rule.source_ports) {
                for (source, rules) in addresses(source, &rules, areas, |rule| rule.source) {
                    for (destination, _) in addresses(destination, &rules, areas, |rule| rule.destination) {
                        packets.push(Packet { source, destination, protocol, source_port, destination_port });
                    }
                    if packets.len() > MAX_SAMPLES {
                        return None;
                    }
                }
            }
        }
    }
    Some(packets)
}

/// One value of a header's field, with the rules that can match a packet that has it.
type Part<'a, T> = (T, Vec<&'a Match>);

fn ports<'a>(protocol: Protocol, usual: u16, rules: &[&'a Match], of: fn(&Match) -> Ports) -> Vec<Part<'a, u16>> {
    let range =
        |rule: &Match| -> RangeInclusive<u16> { of(rule).range().map_or(0..=u16::MAX, |(first, last)| first..=last) };
    let mut candidates = vec![0];
    if protocol.has_ports() {
        candidates = vec![usual, 1];
        for (first, last) in rules.iter().filter_map(|rule| of(rule).range()) {
            candidates.extend([first, last.saturating_add(1)]);
        }
    }
    distinct(candidates, rules, |rule, port| range(rule).contains(&port), |_| Vec::new())
}

fn addresses<'a>(
    scope: IpNet,
    rules: &[&'a Match],
    areas: &[Addresses],
    of: fn(&Match) -> IpNet,
) -> Vec<Part<'a, IpAddr>> {
    let ipv6 = scope.addr().is_ipv6();
    let mut candidates = Vec::from(ORDINARY);
    candidates.push(scope.network());
    if scope.prefix_len() < scope.max_prefix_len() {
        let of_areas = areas.iter().flat_map(|area| area.ranges(ipv6).iter().cloned());
        for range in rules.iter().map(|rule| bounds(of(rule))).chain(of_areas) {
            candidates.extend([*range.start(), range.end().saturating_add(1)].map(|edge| address_at(edge, ipv6)));
        }
    }
    candidates.retain(|address| scope.contains(address));
    // The first of a kind is kept, and a host can have it if any can.
    candidates.sort_by_key(|address| special_purpose((*address).into()).is_some());
    let in_areas = |address: IpAddr| areas.iter().map(|area| area.overlaps(address.into())).collect();
    distinct(candidates, rules, |rule, address| of(rule).contains(&address), in_areas)
}

/// Keeps the first candidate of each kind.
fn distinct<'a, T: Copy>(
    candidates: Vec<T>,
    rules: &[&'a Match],
    matches: impl Fn(&Match, T) -> bool,
    in_areas: impl Fn(T) -> Vec<bool>,
) -> Vec<Part<'a, T>> {
    let mut kinds = BTreeSet::new();
    let mut parts = Vec::new();
    for value in candidates {
        let matched = Vec::from_iter(rules.iter().map(|rule| matches(rule, value)));
        if kinds.insert((matched, in_areas(value))) {
            parts.push((value, rules.iter().copied().filter(|rule| matches(rule, value)).collect()));
        }
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rule(source: &str, protocol: Option<Protocol>, ports: Option<(u16, u16)>) -> Match {
        let anywhere = Match::to(traffic::any_address(false));
        Match { source: source.parse().unwrap(), protocol, destination_ports: ports.into(), ..anywhere }
    }

    #[test]
    fn every_packet_has_a_sample_that_the_same_rules_match() {
        let rules = [
            rule("198.51.100.0/24", Some(Protocol::TCP), Some((22, 22))),
            rule("198.51.100.128/25", Some(Protocol::TCP), Some((20, 80))),
            rule("128.0.0.0/1", None, None),
            rule("0.0.0.0/0", Some(Protocol::UDP), Some((1, 1024))),
            rule("0.0.0.0/1", Some(Protocol::ICMP), None),
        ];
        let destination: IpAddr = "203.0.113.1".parse().unwrap();
        let samples = samples(traffic::any_address(false), destination.into(), &rules, &[]).unwrap();
        let matched = |packet: &Packet| rules.map(|rule| rule.contains(packet));
        let kinds = BTreeSet::from_iter(samples.iter().map(matched));
        for source in ["9.9.9.9", "130.0.0.1", "198.51.100.7", "198.51.100.200", "198.51.101.0"] {
            for protocol in [Protocol::TCP, Protocol::UDP, Protocol::ICMP, Protocol(50)] {
                for port in [1, 19, 20, 22, 23, 80, 81, 1024, 1025, u16::MAX] {
                    let destination_port = if protocol.has_ports() { port } else { 0 };
                    let source = source.parse().unwrap();
                    let packet = Packet { source, destination, protocol, source_port: 0, destination_port };
                    assert!(kinds.contains(&matched(&packet)), "{packet}");
                }
            }
        }
        assert!(samples.len() < 40, "{}", samples.len());
    }
}
