//! Drawn sites, VPCs, peerings, groups and packets: the rendered lists do what the controller says.

use std::net::IpAddr;

use controller::{
    Timestamp,
    network::{self, HostPort, Layer},
};
use fastrand::Rng;
use proto::forge::{self, NetworkSecurityGroupRuleAction as Action, NetworkSecurityGroupRuleDirection as Direction};
use testbed::{AccessLists, Probe};
use traffic::{Packet, Protocol};

use super::site::{HOSTS, Site, interface};

const PACKETS: usize = 150;
const VPCS: usize = 4;
/// What rules name; packets have the first, the last or another address of these.
const V4: [&str; 16] = [
    "0.0.0.0/1",
    "10.20.0.0/14",
    "10.20.0.0/24",
    "10.20.1.0/24",
    "10.21.0.0/24",
    "10.21.1.0/24",
    "10.22.0.0/24",
    "10.23.0.0/24",
    "10.180.60.0/24",
    "10.180.61.5/32",
    "10.180.61.53/32",
    "10.180.61.80/32",
    "10.180.61.64/26",
    "10.180.62.0/24",
    "198.51.100.0/24",
    "203.0.113.0/24",
];
const V6: [&str; 8] = [
    "2001:db8::/32",
    "2001:db8:20::/64",
    "2001:db8:21::/64",
    "2001:db8:22::/64",
    "2001:db8:53::53/128",
    "fe80::/64",
    "ff02::/120",
    "3fff::/20",
];
const PORTS: [u16; 11] = [1, 22, 24, 25, 53, 80, 1023, 1024, 8080, 49152, 65535];

fn one<'a>(rng: &mut Rng, choices: &[&'a str]) -> &'a str {
    choices[rng.usize(..choices.len())]
}

fn some(rng: &mut Rng, choices: &[&str]) -> String {
    format!("[{}]", choices.iter().copied().filter(|_| rng.bool()).collect::<Vec<_>>().join(", "))
}

fn rules(rng: &mut Rng, most: usize) -> String {
    let rule = |rng: &mut Rng| {
        let ipv6 = rng.u8(..3) == 0;
        let protocol = one(rng, &["any", "any", "tcp", "udp", if ipv6 { "icmp6" } else { "icmp" }]);
        let (direction, action) = (one(rng, &["egress", "egress", "ingress"]), one(rng, &["permit", "permit", "deny"]));
        let priority = rng.u8(..3);
        let mut rule = format!(
            "direction: {direction}, action: {action}, protocol: {protocol}, ipv6: {ipv6}, priority: {priority}"
        );
        for (key, in_six) in [("source", 1), ("destination", 3)] {
            if rng.u8(..6) < in_six {
                rule += &format!(", {key}: '{}'", one(rng, if ipv6 { &V6 } else { &V4 }));
            }
            if rng.u8(..6) < in_six && ["tcp", "udp"].contains(&protocol) {
                rule += &format!(", {key}_ports: {}", one(rng, &["53", "22-24", "25-80", "1024-65535", "1-65535"]));
            }
        }
        format!("{{{rule}}}")
    };
    format!("[{}]", (0..rng.usize(..=most)).map(|_| rule(rng)).collect::<Vec<_>>().join(", "))
}

fn settings(rng: &mut Rng) -> String {
    let services = [
        "{name: images, address: 10.180.61.80}",
        "{name: dns, address: 10.180.61.53, ports: 53}",
        "{name: web, address: 10.180.61.64/26, protocol: tcp, ports: 1024-8080}",
        "{name: dns6, address: '2001:db8:53::53', protocol: udp}",
        "{name: mirror, address: 198.51.100.0/25, protocol: icmp}",
    ];
    format!(
        "site_fabric_prefixes: [10.20.0.0/14, {}]\ndeny_prefixes: {}\nvpc_isolation: {}\nservices: {}\n\
         anycast_site_prefixes: {}\npolicy_overrides: {}\n\
         fnn: {{asn_pool: {{first: 4200000000, last: 4200000099}}, vrf_loopback_prefix: 10.180.63.0/24, \
         routing_profile: {{allowed_anycast_prefixes: {}}}}}",
        one(rng, &["10.180.0.0/16", "'2001:db8::/32'", "10.180.0.0/16, '2001:db8::/32'"]),
        some(rng, &["198.51.100.0/24", "10.180.61.0/24", "10.21.0.0/16", "'2001:db8:22::/48'"]),
        one(rng, &["mutual", "mutual", "mutual", "open"]),
        if rng.u8(..4) == 0 { "null".to_owned() } else { some(rng, &services) },
        some(rng, &["203.0.113.0/24"]),
        if rng.bool() { rules(rng, 4) } else { "[]".to_owned() },
        some(rng, &["198.51.100.128/25", "'3fff::/20'"]),
    )
}

/// A site whose hosts each have an instance; returns the ports of each.
async fn populate(rng: &mut Rng, site: &Site) -> Vec<Vec<&'static str>> {
    let (routed, now) = (rng.bool(), Timestamp::now());
    let mut vpcs = Vec::new();
    for n in 20..20 + VPCS {
        let ipv6 = if rng.bool() { format!("2001:db8:{n}::/64") } else { String::new() };
        let second = if rng.bool() { format!("10.{n}.1.0/24") } else { String::new() };
        let vpc = site.vpc(&format!("vpc-{n}"), "acme", routed, &format!("10.{n}.0.0/24 {ipv6} {second}")).await;
        if rng.u8(..3) > 0 {
            site.group(&vpc, rng.bool(), &rules(rng, 8)).await;
        }
        let checks = rng.u8(..4) > 0;
        site.write(async |tx| network::set_source_check(tx, &vpc, checks, now).await.unwrap()).await;
        for other in vpcs.iter().filter(|_| rng.u8(..3) == 0) {
            site.write(async |tx| network::peer_vpcs(tx, &vpc, other, true, now).await.unwrap()).await;
        }
        vpcs.push(vpc);
    }
    let mut ports = Vec::new();
    for n in 1..=HOSTS {
        rng.shuffle(&mut vpcs);
        let functions = &[(None, "pf0hpf_if"), (Some(0), "pf0vf0_if"), (Some(1), "pf0vf1_if")][..rng.usize(1..=3)];
        let interfaces = functions.iter().zip(&vpcs).map(|((function, _), vpc)| interface(vpc, 0, *function));
        let instance = site.rent(n, "acme", interfaces.collect()).await.unwrap();
        match rng.u8(..8) {
            0 => site.connect(n, true).await,
            1 => site.release(&instance).await,
            _ => {}
        }
        ports.push(functions.iter().map(|(_, name)| *name).collect());
    }
    ports
}

fn packet(rng: &mut Rng, port: &HostPort<'_>) -> Packet {
    let ipv6 = rng.u8(..3) == 0;
    let mut address = || {
        let range = traffic::bounds(one(rng, if ipv6 { &V6 } else { &V4 }).parse().unwrap());
        let choices = [*range.start(), *range.end(), rng.u128(range.clone()), range.end() + 1];
        traffic::address_at(choices[rng.usize(..4)], ipv6)
    };
    let (other, destination) = (address(), address());
    let source = port.address(ipv6).filter(|_| rng.u8(..4) > 0).unwrap_or(other);
    let protocol = [Protocol::TCP, Protocol::UDP, Protocol::icmp(ipv6), Protocol(47)][rng.usize(..4)];
    let [source_port, destination_port] = match protocol {
        Protocol::ICMP6 => [0, rng.u16(132..138)],
        _ if protocol.has_ports() => [(); 2].map(|()| PORTS[rng.usize(..PORTS.len())]),
        _ => [0, 0],
    };
    Packet { source, destination, protocol, source_port, destination_port }
}

fn probe(packet: Packet, established: bool) -> Probe {
    let Packet { source, destination, protocol, source_port, destination_port } = packet;
    Probe { source, destination, protocol: protocol.name().unwrap_or("47"), source_port, destination_port, established }
}

/// What the overrides of a response do with a packet from the host.
fn by_overrides(response: &forge::ManagedHostNetworkConfigResponse, packet: &Packet) -> Option<Action> {
    let has = |prefixes: &[String], address: IpAddr| prefixes[0].parse::<ipnet::IpNet>().unwrap().contains(&address);
    let has_port = |first: Option<u32>, last, port: u16| first.is_none() || (first..=last).contains(&Some(port.into()));
    let applying = response.network_security_policy_overrides.iter().filter_map(|resolved| {
        let rule = resolved.rule.as_ref().unwrap();
        let protocols =
            [None, None, Some(Protocol::ICMP), Some(Protocol::UDP), Some(Protocol::TCP), Some(Protocol::ICMP6)];
        let applies = rule.direction() == Direction::NsgRuleDirectionEgress
            && has(&resolved.src_prefixes, packet.source)
            && has(&resolved.dst_prefixes, packet.destination)
            && protocols[usize::try_from(rule.protocol).unwrap()].is_none_or(|protocol| protocol == packet.protocol)
            && has_port(rule.src_port_start, rule.src_port_end, packet.source_port)
            && has_port(rule.dst_port_start, rule.dst_port_end, packet.destination_port);
        applies.then_some(rule)
    });
    applying.min_by_key(|rule| rule.priority).map(forge::NetworkSecurityGroupRuleAttributes::action)
}

#[tokio::test]
async fn rendered_lists_equal_the_controllers_answer() {
    let (verdicts, mut seen) = (7, std::collections::BTreeSet::new());
    for (seed, is_spare) in super::seeds::seeds(24) {
        if is_spare && seen.len() == verdicts {
            break;
        }
        let rng = &mut Rng::with_seed(seed);
        let site = Site::start(&settings(rng)).await;
        for (n, names) in (1..).zip(populate(rng, &site).await) {
            let (lists, for_others) = (AccessLists::of(&site.nvue(n).await), site.response((n, 0), false).await);
            let check = |ports: &[HostPort<'_>]| {
                for (port, name) in ports.iter().zip(&names).flat_map(|one| std::iter::repeat_n(one, PACKETS)) {
                    let packet = packet(rng, port);
                    let sent = port.egress(&packet);
                    let case = format!("seed {seed}, {name} of host {n}, {packet:?}");
                    assert_eq!(lists.sends(name, probe(packet, false)), sent.permitted, "{case}: {sent:?}");
                    seen.insert((sent.layer.as_str(), sent.permitted));

                    let reply = Packet { source: packet.destination, destination: packet.source, ..packet };
                    let is_reply = lists.tracks(name, probe(packet, false));
                    let received = port.ingress(&reply, is_reply);
                    assert_eq!(
                        lists.receives(name, probe(reply, is_reply)),
                        received.permitted,
                        "{case}: {received:?}"
                    );

                    // Overrides are for all ports of a host, and cannot spare neighbor discovery.
                    let is_denied = by_overrides(&for_others, &packet) == Some(Action::NsgRuleActionDeny);
                    if sent.permitted && packet.protocol != Protocol::ICMP6 {
                        assert!(!is_denied, "{case}: denied for other agents");
                    } else if !sent.permitted && sent.layer == Layer::Walls && ports.len() == 1 {
                        let is_anycast = sent.reason.contains("checks source") && packet.source.is_ipv4();
                        assert!(is_denied || is_anycast, "{case}: open for other agents: {sent:?}");
                    }
                }
            };
            site.ports(n, check).await;
        }
    }
    assert_eq!(seen.len(), verdicts, "some layer has never permitted or denied: {seen:?}");
}
