//! Proves that access lists deny no packet which the walls, the overrides and a port's security group permit.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use ipnet::IpNet;
use traffic::{Direction, Effect, Match, Packet, Ports, Protocol, Rule, any_address, bounds, metadata_service};

use super::losses::Losses;
use crate::{
    lint::Node,
    render::{
        Environment,
        config::{NetworkConfig, Port, Prefix},
        dhcp,
        names::{BGP_PORT, dhcp_port, port_name},
        proof::{
            keys::{below, value},
            lists::{MAX_STEPS, attached, ip_regions},
            narrowing::parts,
            region::{Region, TooComplex},
        },
    },
};

/// A set of the states that a packet's connection can have, one bit for each.
type States = u8;
const NEW: States = 1;
const ESTABLISHED: States = 2;
const RELATED: States = 4;
/// A rule that does not ask for a state applies to all, and tracks no connection.
const UNTRACKED: States = States::MAX;

const DHCP_CLIENT_PORT: u16 = 68;
const ALL_DHCPV6_SERVERS: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 1, 2);
/// The search of one interface's lists ends after this many rules that lose something.
const MAX_LOSING_RULES: usize = 64;

/// What a rule does with a set of packets.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Decision {
    packets: Region,
    states: States,
    permits: bool,
}

struct Rendered<'a> {
    decision: Decision,
    /// The rule has no condition that the proof does not understand.
    is_exact: bool,
    list: &'a str,
    number: &'a str,
}

/// The packets of one family and direction that have to pass.
struct Promise {
    host: IpAddr,
    /// The first rule that matches decides. A packet that matches none need not pass.
    rules: Vec<Decision>,
    /// Lists may deny these packets, whatever the rules say.
    dispensable: Vec<Region>,
    /// An example is taken from these packets if possible.
    ordinary: Region,
}

pub(super) fn check(losses: &mut Losses<'_>, config: &NetworkConfig, environment: &Environment) {
    if config.tracks_connections() {
        losses.about("replies to a stateful security group");
        losses.need("system", "reflexive-acl enable = on");
    }
    let root = losses.root;
    let mut proven = Vec::new();
    for port in &config.ports {
        let name = port_name(port, environment);
        let gateway = dhcp::interface(config, environment, port);
        losses.about(&format!("DHCP and BGP on {name}"));
        for host in port.addresses() {
            check_control_plane(losses, &[&name, &gateway], host);
            if config.bridged_vni(port).is_some() {
                keeps_dhcp_local(losses, &name, host.is_ipv6());
            }
        }

        // The ports of a VPC mostly have the same walls and lists, so the first stands for all.
        let lists = [&name, &gateway].map(|interface| root.get(["interface", interface, "acl"]));
        let families: Vec<bool> = port.addresses().map(|host| host.is_ipv6()).collect();
        let subject = (&port.walls, lists, port.security_group, port.ipv6_gateway(), families);
        if proven.contains(&subject) {
            continue;
        }
        proven.push(subject);
        for direction in [Direction::Egress, Direction::Ingress] {
            let side = if direction == Direction::Egress { "from" } else { "to" };
            losses.about(&format!("permitted traffic {side} {name}"));
            let rules: Vec<Rule> = config.lists_of(port, direction).into_iter().flat_map(|(_, rules)| rules).collect();
            for host in port.addresses() {
                let promise = Promise::of_port(port, host, direction, &rules);
                check_forwarding(losses, config, environment, port, direction, promise);
            }
        }
    }
}

/// Checks each interface that a port's packets cross. A permit on one does not spare them the lists of the next.
fn check_forwarding(
    losses: &mut Losses<'_>,
    config: &NetworkConfig,
    environment: &Environment,
    port: &Port,
    direction: Direction,
    mut promise: Promise,
) {
    let root = losses.root;
    promise.check(losses, &lists_on(root, &port_name(port, environment), direction), true);
    if config.is_bridged(port) {
        promise.check(losses, &lists_on(root, &dhcp::interface(config, environment, port), direction), false);
    }
    let far_side = if direction == Direction::Egress { Direction::Ingress } else { Direction::Egress };
    for uplink in environment.uplinks() {
        promise.check(losses, &lists_on(root, &uplink, far_side), false);
    }
    if let Some(metadata) = environment.metadata_interface()
        && promise.host.is_ipv4()
    {
        promise.narrow_to(oriented(metadata_service(), direction));
        promise.check(losses, &lists_on(root, &metadata, far_side), false);
    }
}

/// Checks the lists that see what a host sends to the DPU itself.
fn check_control_plane(losses: &mut Losses<'_>, interfaces: &[&str], host: IpAddr) {
    let root = losses.root;
    let mut lists: Vec<&str> = below(root, &["system", "control-plane", "acl"]).map(|(name, _)| name).collect();
    for interface in interfaces {
        for (name, sides) in below(root, &["interface", interface, "acl"]) {
            if sides.get(["inbound", "control-plane"]).is_some() {
                lists.push(name);
            }
        }
    }
    let bgp = Match {
        protocol: Some(Protocol::TCP),
        destination_ports: Ports::new(BGP_PORT, BGP_PORT),
        ..Match::to(host.into()).reversed()
    };
    let rules = vec![permit(dhcp_requests(host.is_ipv6())), permit(bgp.into())];
    Promise { host, rules, dispensable: Vec::new(), ordinary: bgp.into() }.check(losses, &lists, false);
}

/// Another DPU of the segment would answer a flooded request with the address of its own host.
fn keeps_dhcp_local(losses: &mut Losses<'_>, port: &str, ipv6: bool) {
    let requests = dhcp_requests(ipv6);
    let lists = lists_on(losses.root, port, Direction::Egress);
    let mut rules = lists.iter().flat_map(|list| rules_of(losses.root, list, ipv6));
    let stopping = rules.find(|rule| rule.decision.packets.intersection(&requests) == Some(requests));
    match stopping.filter(|rule| !rule.decision.permits) {
        // Hardware would drop the request before this DPU's own server has it.
        Some(rule) => losses.need(&format!("acl {} rule {}", rule.list, rule.number), "hw-offload = off"),
        None => losses.lose("no list keeps requests for an address away from the servers of other DPUs"),
    }
}

fn dhcp_requests(ipv6: bool) -> Region {
    let servers: IpAddr = if ipv6 { ALL_DHCPV6_SERVERS.into() } else { Ipv4Addr::BROADCAST.into() };
    let mut requests = Match::to(servers.into());
    requests.protocol = Some(Protocol::UDP);
    requests.destination_ports = Ports::new(dhcp_port(ipv6), dhcp_port(ipv6));
    if !ipv6 {
        requests.source_ports = Ports::new(DHCP_CLIENT_PORT, DHCP_CLIENT_PORT);
    }
    requests.into()
}

fn everything(ipv6: bool) -> Region {
    Match::to(any_address(ipv6)).into()
}

fn permit(packets: Region) -> Decision {
    Decision { packets, states: UNTRACKED, permits: true }
}

/// Returns packets that a host sends, or for the other direction their replies.
fn oriented(sent: Match, direction: Direction) -> Region {
    if direction == Direction::Egress { sent.into() } else { sent.reversed().into() }
}

fn lists_on<'a>(root: &'a Node, interface: &str, direction: Direction) -> Vec<&'a str> {
    attached(root, interface, None, direction).iter().map(|list| list.name).collect()
}

/// Returns the rules of a list that may decide about packets of a family. A list for MAC addresses sees both families.
fn rules_of<'a>(root: &'a Node, list: &'a str, ipv6: bool) -> Vec<Rendered<'a>> {
    let mut rules = Vec::new();
    let other_family = if ipv6 { "ipv4" } else { "ipv6" };
    if value(root, &["acl", list, "type"]) == Some(other_family) {
        return rules;
    }
    for (number, rule) in below(root, &["acl", list, "rule"]) {
        let permits = rule.get(["action", "deny"]).is_none();
        if permits && rule.get(["action", "permit"]).is_none() {
            continue;
        }
        let (regions, understands_ip) = ip_regions(rule, everything(ipv6));
        let is_exact = understands_ip && below(rule, &["match"]).all(|(key, _)| ["ip", "conntrack"].contains(&key));
        let states = states_of(rule);
        for packets in regions {
            rules.push(Rendered { decision: Decision { packets, states, permits }, is_exact, list, number });
        }
    }
    rules
}

fn states_of(rule: &Node) -> States {
    let Some(named) = rule.get(["match", "conntrack"]) else { return UNTRACKED };
    let mut states = 0;
    for (name, state) in [("new", NEW), ("established", ESTABLISHED), ("related", RELATED)] {
        if named.get([name]).is_some() {
            states |= state;
        }
    }
    states
}

impl Promise {
    fn of_port(port: &Port, host: IpAddr, direction: Direction, wanted: &[Rule]) -> Self {
        let ipv6 = host.is_ipv6();
        let mut rules = Vec::new();
        for (packets, effect) in wanted.iter().filter(|(packets, _)| packets.is_ipv6() == ipv6) {
            let states = match effect {
                Effect::Deny | Effect::Permit => UNTRACKED,
                Effect::Track => NEW | ESTABLISHED,
                Effect::PermitReplies if packets.protocol == Some(Protocol::icmp(ipv6)) => ESTABLISHED | RELATED,
                Effect::PermitReplies => ESTABLISHED,
            };
            let permits = *effect != Effect::Deny;
            rules.extend(parts(*packets).map(|part| Decision { packets: part.into(), states, permits }));
        }
        rules.push(permit(everything(ipv6)));

        let is_of_family = |prefix: &IpNet| prefix.addr().is_ipv6() == ipv6;
        let mut dispensable = vec![dhcp_requests(ipv6)];
        if direction == Direction::Ingress {
            let foreign = port.walls.sources.prefixes().into_iter().filter(is_of_family);
            dispensable.extend(foreign.map(|prefix| Region::from(Match::to(prefix))));
        }
        let vpc = port.vpc_prefixes.iter().map(Prefix::net).find(is_of_family).unwrap_or(any_address(ipv6));
        let ordinary = oriented(Match { source: host.into(), ..Match::to(vpc) }, direction);
        Self { host, rules, dispensable, ordinary }
    }

    fn narrow_to(&mut self, packets: Region) {
        let narrowed = |rule: &Decision| Some(Decision { packets: rule.packets.intersection(&packets)?, ..*rule });
        self.rules = self.rules.iter().filter_map(narrowed).collect();
    }

    /// Notes each rule of these lists that breaks the promise. Only a port's own lists `must_track` connections.
    fn check(&self, losses: &mut Losses<'_>, lists: &[&str], must_track: bool) {
        let root = losses.root;
        let mut unmet = self.rules.iter().peekable();
        let mut earlier = Vec::new();
        let mut steps = MAX_STEPS;
        let mut losing_rules = 0;
        for rule in lists.iter().flat_map(|list| rules_of(root, list, self.host.is_ipv6())) {
            let Rendered { decision, is_exact, list, number } = rule;
            // A promised rule that follows all promised rules before it decides as promised.
            let is_promised = is_exact && unmet.next_if_eq(&&decision).is_some();
            let may_lose = !decision.permits || (must_track && decision.states == UNTRACKED);
            if may_lose && !is_promised {
                let Ok(lost) = self.lost_packet(decision, &earlier, &mut steps) else {
                    return losses.lose("the lists differ too much from `acls` for a proof: keep those rules in order");
                };
                if let Some(packet) = lost {
                    let does = match (decision.permits, is_exact) {
                        (true, _) => "does not track the connection of",
                        (false, true) => "denies",
                        (false, false) => "may deny",
                    };
                    let conditions = conditions_of(root, list, number);
                    losses.lose(&format!("rule {number} of list `{list}` ({conditions}) {does} {packet}"));
                    losing_rules += 1;
                }
            }
            if losing_rules == MAX_LOSING_RULES {
                return;
            }
            if is_exact {
                earlier.push(decision);
            }
        }
    }

    /// Returns a promised packet that gets past the `earlier` rules, and that `rule` denies or fails to track.
    fn lost_packet(&self, rule: Decision, earlier: &[Decision], steps: &mut u32) -> Result<Option<Packet>, TooComplex> {
        let states: &[States] = if rule.permits { &[NEW] } else { &[NEW, ESTABLISHED, RELATED] };
        for packets in [rule.packets.intersection(&self.ordinary), Some(rule.packets)].into_iter().flatten() {
            for state in states.iter().filter(|state| rule.states & **state != 0) {
                let cost = u32::try_from(earlier.len() + self.rules.len()).unwrap_or(u32::MAX);
                *steps = steps.checked_sub(cost).ok_or(TooComplex)?;
                let overlap = |other: &Decision| match other.states & state {
                    0 => None,
                    _ => other.packets.intersection(&packets),
                };
                let mut harmless = self.dispensable.clone();
                harmless.extend(earlier.iter().filter_map(overlap));
                for promised in &self.rules {
                    let Some(both) = overlap(promised) else { continue };
                    let is_broken = promised.permits && (!rule.permits || promised.states != UNTRACKED);
                    if !is_broken {
                        harmless.push(both);
                    } else if let Some(lost) = both.uncovered(&harmless, steps)? {
                        let host = *bounds(self.host.into()).start();
                        return Ok(Some(lost.example(self.host.is_ipv6(), Some(host))));
                    }
                }
            }
        }
        Ok(None)
    }
}

/// Words what a rule matches, so that a rule which is made wider is another loss.
fn conditions_of(root: &Node, list: &str, number: &str) -> String {
    let mut words = Vec::new();
    for (_, layer) in below(root, &["acl", list, "rule", number, "match"]) {
        for (key, node) in layer.entries() {
            words.push(key);
            words.extend(node.value());
            words.extend(node.entries().map(|(name, _)| name));
        }
    }
    if words.is_empty() { "any packet".to_owned() } else { words.join(" ") }
}
