//! Who gains or loses a way to whom when the site's settings change, by [`reach`]. Pure.
//!
//! Addresses that no prefix of either settings tells apart behave alike, and so do the ports between those that rules
//! name. So one packet of each kind is asked about, however many instances there are.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
};

use ipnet::IpNet;
use traffic::{Addresses, Packet, Protocol, address_at, bounds, limits::special_purpose};

use super::{
    comparison::{Change, ChangedWays, Difference},
    reach::{Destination, HostPort, Layer, reach},
    samples::CLIENT_PORT,
    settings::SiteNetwork,
};
use crate::{
    ids::VpcId,
    records::{HostRecord, InstanceInterface, SecurityRule, TrafficAction, Vpc, VpcPrefix},
};

/// Limits for the kinds of ports, of other destinations, and of port numbers that are compared.
const MAX_KINDS: usize = 48;
const MAX_PLACES: usize = 128;
const MAX_PORTS: usize = 32;
/// Ports of different VPCs that are kept of one kind, to find two that are not peered.
const MAX_EXAMPLES: usize = 8;

/// An address of an instance.
#[derive(Clone, Copy)]
struct Example<'a> {
    record: &'a HostRecord,
    interface: &'a InstanceInterface,
    vpc: &'a Vpc,
    address: IpAddr,
}

/// The addresses of instances that both settings treat alike.
#[derive(Default)]
struct Kind<'a> {
    examples: Vec<Example<'a>>,
    /// The map has one address of each VPC that has peers.
    peered: BTreeMap<VpcId, Example<'a>>,
    vpcs: BTreeSet<&'a str>,
    tenants: BTreeSet<&'a str>,
    hosts: BTreeSet<&'a str>,
}

impl Kind<'_> {
    fn describe(&self) -> String {
        let first = self.vpcs.first().copied().unwrap_or_default();
        let more = if self.vpcs.len() > 1 { format!(" and {} more", self.vpcs.len() - 1) } else { String::new() };
        let count = |number: usize, what: &str| format!("{number} {what}{}", if number == 1 { "" } else { "s" });
        format!(
            "VPC `{first}`{more} ({} of {})",
            count(self.hosts.len(), "instance"),
            count(self.tenants.len(), "tenant")
        )
    }
}

/// Compares what the instances on `records` reach under both settings. `vpcs` are all of the site.
#[must_use]
pub fn changed_ways<'a>(
    old: &SiteNetwork,
    new: &SiteNetwork,
    records: impl Iterator<Item = &'a HostRecord>,
    vpcs: &'a [Vpc],
) -> ChangedWays {
    let openings = [exposed_vpcs(old, new, vpcs), unblocked(old, new), foreign_sources(old, new, vpcs)].concat();
    let is_new = |rule: &&SecurityRule| !rules(old).any(|known| is_alike(known, rule));
    let permits = new.policy_overrides.iter().filter(is_new).filter(|rule| rule.action == TrafficAction::Permit);
    let gains = permits.map(|rule| format!("what the override `{}` permits, whatever tenants' groups say", rule.id));
    let mut ways = ChangedWays { openings, gains: gains.collect(), ..ChangedWays::default() };
    let areas: Vec<Addresses> = areas(old).chain(areas(new)).collect();
    let signature = |address: IpAddr| -> Vec<bool> {
        areas.iter().map(|area| area.overlaps(address.into())).chain([address.is_ipv6()]).collect()
    };
    let (kinds, places) = (kinds(records, vpcs, signature), places(&areas, vpcs, signature));
    let (ports, are_all_ports) = ports(old, new);
    if !kinds.is_empty() && (kinds.len() > MAX_KINDS || places.len() > MAX_PLACES || !are_all_ports) {
        ways.openings.push("the settings have too many rules and prefixes to compare all paths".to_owned());
    }
    if kinds.is_empty() {
        let services = new.open_services().filter(is_new);
        ways.openings.extend(services.map(|service| format!("tenants reach the service `{}`", service.id)));
        ways.openings.dedup();
    }
    let compare = Comparison { settings: [old, new], ports };
    for from in kinds.iter().take(MAX_KINDS) {
        let (Some(sender), who) = (from.examples.first(), from.describe()) else { continue };
        compare.add(&mut ways, sender, (Some(sender), sender.address), &format!("{who} → its own hosts"));
        for to in kinds.iter().take(MAX_KINDS) {
            let pairs = from.examples.iter().flat_map(|one| to.examples.iter().map(move |other| (one, other)));
            let mut apart =
                pairs.filter(|(one, other)| one.vpc.id != other.vpc.id && !one.vpc.peers.contains(&other.vpc.id));
            if let Some((sender, receiver)) = apart.next() {
                let whom = if std::ptr::eq(from, to) { "each other".to_owned() } else { to.describe() };
                compare.add(&mut ways, sender, (Some(receiver), receiver.address), &format!("{who} → {whom}"));
            }
            let peer_of = |one: &Example<'_>| one.vpc.peers.iter().find_map(|peer| to.peered.get(peer));
            if let Some((sender, receiver)) = from.peered.values().find_map(|one| Some((one, peer_of(one)?))) {
                let way = format!("{who} → peers such as VPC `{}`", receiver.vpc.name);
                compare.add(&mut ways, sender, (Some(receiver), receiver.address), &way);
            }
        }
        for place in places.iter().take(MAX_PLACES) {
            compare.add(&mut ways, sender, (None, *place), &format!("{who} → addresses such as {place}"));
        }
    }
    ways
}

/// Also VPCs without instances, whose first tenants would meet.
fn exposed_vpcs(old: &SiteNetwork, new: &SiteNetwork, vpcs: &[Vpc]) -> Vec<String> {
    let exposed: Vec<&Vpc> = vpcs.iter().filter(|vpc| new.leaves_open(vpc) && !old.leaves_open(vpc)).collect();
    let line = exposed.first().map(|first| match exposed.len() - 1 {
        0 => format!("VPC `{}` is no longer isolated from other VPCs", first.name),
        more => format!("VPC `{}` and {more} more are no longer isolated from other VPCs", first.name),
    });
    line.into_iter().collect()
}

/// Also without instances, as the site's next tenant would reach these addresses.
fn unblocked(old: &SiteNetwork, new: &SiteNetwork) -> Vec<String> {
    let blocked = |site: &SiteNetwork| [site.closed_fabric(), &site.deny_prefixes].concat();
    let opened = Addresses::from_iter(blocked(old)).without(blocked(new));
    let opened = opened.without(new.infrastructure().map(|(prefix, _)| prefix)).prefixes();
    let named = Vec::from_iter(opened.iter().take(MAX_EXAMPLES).map(ToString::to_string)).join(", ");
    let more = if opened.len() > MAX_EXAMPLES { " and more" } else { "" };
    Vec::from_iter((!opened.is_empty()).then(|| format!("the isolation policy no longer blocks {named}{more}")))
}

/// Hosts may announce anycast addresses, and send from them.
fn foreign_sources(old: &SiteNetwork, new: &SiteNetwork, vpcs: &[Vpc]) -> Vec<String> {
    let anycast = |site: &SiteNetwork| -> Vec<IpNet> {
        let profiles = site.routed.iter().flat_map(|routed| routed.profiles.values().chain([&routed.profile]));
        profiles.flat_map(|profile| &profile.anycast_prefixes).chain(&site.anycast_site_prefixes).copied().collect()
    };
    let added = Addresses::from_iter(anycast(new)).without(anycast(old));
    let is_hit = |vpc: &&Vpc| vpc.live_prefixes().flat_map(VpcPrefix::nets).any(|prefix| added.overlaps(prefix));
    let line = |vpc: &Vpc| format!("other hosts can announce, and send from, the addresses of VPC `{}`", vpc.name);
    vpcs.iter().filter(is_hit).map(line).collect()
}

/// Whether two rules decide the same packets in the same way.
fn is_alike(one: &SecurityRule, other: &SecurityRule) -> bool {
    *one == SecurityRule { id: one.id.clone(), priority: one.priority, ..other.clone() }
}

impl SiteNetwork {
    /// Whether other VPCs can reach a prefix of this one.
    #[must_use]
    pub fn leaves_open(&self, vpc: &Vpc) -> bool {
        self.isolation == super::Isolation::Open
            || !self.leaked_in_the_open(vpc).is_empty()
            || vpc.live_prefixes().any(|one| self.exposes(vpc.virtualization, one.prefix))
    }
}

fn rules(site: &SiteNetwork) -> impl Iterator<Item = &SecurityRule> {
    site.policy_overrides.iter().chain(site.services.iter().flatten())
}

/// The sets of addresses that the settings tell apart.
pub(super) fn areas(site: &SiteNetwork) -> impl Iterator<Item = Addresses> {
    let profiles = site.routed.iter().flat_map(|routed| routed.profiles.values().chain([&routed.profile]));
    let lists =
        [site.closed_fabric(), &site.deny_prefixes].into_iter().chain(profiles.map(|one| &one.accepted_leaks[..]));
    let of_rules: BTreeSet<IpNet> = rules(site).flat_map(|rule| [rule.source, rule.destination]).flatten().collect();
    let singles =
        site.infrastructure().map(|(prefix, _)| prefix).chain(of_rules).map(|one| Addresses::from_iter([one]));
    lists.map(|list| list.iter().copied().collect()).chain(singles)
}

fn kinds<'a>(
    records: impl Iterator<Item = &'a HostRecord>,
    vpcs: &'a [Vpc],
    signature: impl Fn(IpAddr) -> Vec<bool>,
) -> Vec<Kind<'a>> {
    let (vpcs, mut kinds) = (BTreeMap::from_iter(vpcs.iter().map(|vpc| (vpc.id, vpc))), BTreeMap::<_, Kind<'_>>::new());
    for (record, instance) in records.filter_map(|record| Some((record, record.instance.as_ref()?))) {
        for (interface, vpc) in instance.interfaces.iter().filter_map(|one| Some((one, *vpcs.get(&one.vpc)?))) {
            for address in interface.addresses() {
                let key = (vpc.virtualization.to_string(), &vpc.routing_profile, signature(address));
                let kind = kinds.entry(key).or_default();
                if kind.vpcs.insert(&vpc.name) && kind.examples.len() < MAX_EXAMPLES {
                    kind.examples.push(Example { record, interface, vpc, address });
                }
                if !vpc.peers.is_empty() {
                    kind.peered.entry(vpc.id).or_insert(Example { record, interface, vpc, address });
                }
                kind.tenants.insert(&instance.tenant);
                kind.hosts.insert(&record.host.name);
            }
        }
    }
    kinds.into_values().collect()
}

/// One address of each kind that is in no VPC.
fn places(areas: &[Addresses], vpcs: &[Vpc], signature: impl Fn(IpAddr) -> Vec<bool>) -> Vec<IpAddr> {
    let of_vpcs: Addresses = vpcs.iter().flat_map(Vpc::live_prefixes).flat_map(VpcPrefix::nets).collect();
    let edges = areas.iter().chain([&of_vpcs]).flat_map(Addresses::prefixes).flat_map(|prefix| {
        let (range, ipv6) = (bounds(prefix), prefix.addr().is_ipv6());
        [*range.start(), range.end().saturating_add(1)].map(|edge| address_at(edge, ipv6))
    });
    let outside = [Ipv4Addr::new(1, 0, 0, 1).into(), Ipv6Addr::new(0x2000, 0, 0, 0, 0, 0, 0, 1).into()];
    let is_usable = |place: &IpAddr| !of_vpcs.overlaps((*place).into()) && special_purpose((*place).into()).is_none();
    let mut seen = BTreeSet::new();
    outside.into_iter().chain(edges).filter(is_usable).filter(|place| seen.insert(signature(*place))).collect()
}

/// Pairs of source and destination ports, first those of rules that differ; and whether none of these is left out.
fn ports(old: &SiteNetwork, new: &SiteNetwork) -> (Vec<(u16, u16)>, bool) {
    let of_rule = |rule: &SecurityRule| {
        let from = rule.source_ports.map_or(CLIENT_PORT, |(first, _)| first);
        let (first, last) = rule.destination_ports.unwrap_or((1, 0));
        [(from, first), (from, last.saturating_add(1)), (CLIENT_PORT, first)]
    };
    let (mut ports, mut are_all) = (vec![(CLIENT_PORT, 1)], true);
    for is_changed in [true, false] {
        let is_in = |site, rule: &SecurityRule| rules(site).any(|own| own == rule);
        let chosen = rules(old).chain(rules(new)).filter(|rule| (is_in(old, rule) != is_in(new, rule)) == is_changed);
        for pair in chosen.flat_map(of_rule) {
            if !ports.contains(&pair) {
                if ports.len() == MAX_PORTS {
                    are_all &= !is_changed;
                    break;
                }
                ports.push(pair);
            }
        }
    }
    (ports, are_all)
}

struct Comparison<'a> {
    settings: [&'a SiteNetwork; 2],
    ports: Vec<(u16, u16)>,
}

impl Comparison<'_> {
    /// Adds what changes on the `way` from an instance to an address, which may be another's.
    fn add(
        &self,
        ways: &mut ChangedWays,
        from: &Example<'_>,
        (to, address): (Option<&Example<'_>>, IpAddr),
        way: &str,
    ) {
        if address.is_ipv6() != from.address.is_ipv6() {
            return;
        }
        let packet = |protocol, (source_port, destination_port)| Packet {
            source: from.address,
            destination: address,
            protocol,
            source_port,
            destination_port,
        };
        let with_ports =
            self.ports.iter().flat_map(|ports| [Protocol::TCP, Protocol::UDP].map(|one| packet(one, *ports)));
        let packets: Vec<Packet> = with_ports.chain([packet(Protocol::icmp(address.is_ipv6()), (0, 0))]).collect();
        let judge = |site: &SiteNetwork, packet: &Packet| {
            let sender = HostPort::bare(site, from.record, from.interface, from.vpc).beside(to.map(|to| to.vpc));
            let receiver = to.map(|to| HostPort::bare(site, to.record, to.interface, to.vpc));
            reach(&sender, receiver.as_ref().map_or(Destination::Elsewhere, Destination::Port), packet)
        };
        let [old, new] = self.settings;
        let difference = Difference::of(&packets, |packet| judge(old, packet), |packet| judge(new, packet));
        for (is_gain, changed) in [(true, &difference.gained), (false, &difference.lost)] {
            let Some(Change { packet: example, denial: denied, .. }) = changed.first() else { continue };
            let name = example.protocol.name().unwrap_or_default();
            let traffic = match changed.len() == packets.len() {
                true => "all traffic".to_owned(),
                false if example.protocol.has_ports() => format!("traffic such as {name}/{}", example.destination_port),
                false => name.to_owned(),
            };
            let is_of_site = matches!(address, IpAddr::V4(address) if address.is_private());
            let opens = match to {
                Some(to) => to.vpc.id != from.vpc.id && !from.vpc.peers.contains(&to.vpc.id),
                None => is_of_site || changed.iter().any(|change| change.denial.layer == Layer::Walls),
            };
            let (lines, when) = match (is_gain, opens) {
                (true, true) => (&mut ways.openings, "today"),
                (true, false) => (&mut ways.gains, "today"),
                (false, _) => (&mut ways.losses, "afterwards"),
            };
            lines.push(format!("{way}: {traffic} ({when}, {})", denied.reason));
        }
    }
}
