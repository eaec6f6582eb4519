//! Proves that a port's access lists pass no packet through its walls.

use ipnet::IpNet;
use traffic::{Direction, Match, NEIGHBOR_DISCOVERY, Packet, Protocol, any_address, bounds, metadata_service};

use super::{
    keys::{below, value},
    region::{DESTINATION, DESTINATION_PORT, PROTOCOL, Region, SOURCE, SOURCE_PORT, TooComplex},
};
use crate::{
    lint::Node,
    render::config::{Port, Prefix},
};

/// Comparisons of two regions for one port and family. The built-in templates need a few for each service.
pub(super) const MAX_STEPS: u32 = 20_000_000;

/// A list that packets from the host may meet.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Attached<'a> {
    pub(super) name: &'a str,
    /// Every packet meets it. A list on the port's SVI sees only routed ones.
    pub(super) sees_all: bool,
}

/// The lists of a port for one direction, in the order of their evaluation.
pub(super) fn attached<'a>(root: &'a Node, port: &str, svi: Option<&str>, direction: Direction) -> Vec<Attached<'a>> {
    let side = if direction == Direction::Egress { "inbound" } else { "outbound" };
    let mut lists = Vec::new();
    for (interface, sees_all) in [(port, true)].into_iter().chain(svi.map(|svi| (svi, false))) {
        for (name, sides) in below(root, &["interface", interface, "acl"]) {
            if sides.get([side]).is_some_and(|side| side.get(["control-plane"]).is_none()) {
                lists.push(Attached { name, sees_all });
            }
        }
    }
    lists.sort_unstable();
    lists
}

/// Checks the lists of a port. The error has a packet that would pass.
pub(super) fn keep_walls(root: &Node, lists: &[Attached<'_>], port: &Port, services: &[Match]) -> Result<(), String> {
    for list in lists.iter().filter(|list| !matches!(value(root, &["acl", list.name, "type"]), Some("ipv4" | "ipv6"))) {
        let mut rules = below(root, &["acl", list.name, "rule"]);
        let passes = |rule| below(rule, &["action"]).any(|(action, _)| !["deny", "log"].contains(&action));
        if let Some((number, _)) = rules.find(|(_, rule)| passes(rule)) {
            return Err(format!("rule {number} of list `{}` passes frames whatever their IP addresses are", list.name));
        }
    }
    for (ipv6, family) in [(false, "ipv4"), (true, "ipv6")] {
        let mut search = Search::new(port, services, ipv6);
        for list in lists.iter().filter(|list| value(root, &["acl", list.name, "type"]) == Some(family)) {
            for (number, rule) in below(root, &["acl", list.name, "rule"]) {
                let at = || format!("rule {number} of list `{}`", list.name);
                let has = |action| rule.get(["action", action]).is_some();
                if let Some(action) =
                    ["dest-nat", "source-nat", "span", "erspan"].into_iter().find(|action| has(action))
                {
                    return Err(format!("{} has the action `{action}`, which can lead packets past the walls", at()));
                }
                if search.is_done() || below(rule, &["action"]).all(|(action, _)| action == "log") {
                    continue;
                }
                let (regions, is_exact) = regions(rule, search.all);
                for region in regions {
                    if !has("deny") {
                        search.pass(region).map_err(|hole| format!("{} {hole}", at()))?;
                    } else if is_exact && list.sees_all && !has("permit") {
                        search.deny(region);
                    }
                }
            }
        }
        search.pass(search.all).map_err(|hole| format!("the end of the lists {hole}"))?;
    }
    Ok(())
}

/// The packets of one family that the walls forbid and that no rule so far has denied.
struct Search {
    ipv6: bool,
    all: Region,
    host: Option<u128>,
    /// The forbidden sources and destinations, by field, without those that a rule has denied for every packet.
    open: [rangemap::RangeInclusiveSet<u128>; 2],
    /// The site's services, and then the rules that have denied something.
    covers: Vec<Region>,
    services: usize,
    steps: u32,
}

impl Search {
    fn new(port: &Port, services: &[Match], ipv6: bool) -> Self {
        let services = services.iter().copied().chain([metadata_service()]);
        let covers: Vec<Region> = services.filter(|service| service.is_ipv6() == ipv6).map(Region::from).collect();
        let host = port.addresses().find(|address| address.is_ipv6() == ipv6);
        Self {
            ipv6,
            all: Match::to(any_address(ipv6)).into(),
            host: host.map(|address| *bounds(IpNet::from(address)).start()),
            open: [&port.walls.sources, &port.walls.destinations].map(|forbidden| forbidden.ranges(ipv6).clone()),
            services: covers.len(),
            covers,
            steps: MAX_STEPS,
        }
    }

    fn is_done(&self) -> bool {
        self.open.iter().all(rangemap::RangeInclusiveSet::is_empty)
    }

    fn deny(&mut self, region: Region) {
        for field in [SOURCE, DESTINATION] {
            if region.equals_but_for(field, &self.all) {
                self.open[field].remove(region.range(field));
            }
        }
        self.covers.push(region);
    }

    /// Lets packets pass, which is an error if one of them is forbidden.
    fn pass(&mut self, region: Region) -> Result<(), String> {
        match self.forbidden(region) {
            Ok(None) => Ok(()),
            Ok(Some((SOURCE, packet))) => Err(format!("passes a source address that is not the host's: {packet}")),
            Ok(Some((_, packet))) => Err(format!("passes a packet to a closed destination: {packet}")),
            Err(TooComplex) => Err("follows too many narrow denies for a proof: deny whole prefixes first".into()),
        }
    }

    /// A forbidden packet of a region, with the field that forbids it.
    fn forbidden(&mut self, region: Region) -> Result<Option<(usize, Packet)>, TooComplex> {
        // A service is open, but not to a foreign source address.
        for (field, covers) in [(DESTINATION, &self.covers[..]), (SOURCE, &self.covers[self.services..])] {
            for range in self.open[field].overlapping(&region.range(field)) {
                let Some(part) = region.within(field, range.clone()) else { continue };
                if let Some(hole) = part.uncovered(covers, &mut self.steps)? {
                    return Ok(Some((field, hole.example(self.ipv6, self.host))));
                }
            }
        }
        Ok(None)
    }
}

/// The packets that a rule may match, and whether it matches all of them.
pub(super) fn regions(rule: &Node, all: Region) -> (Vec<Region>, bool) {
    let (regions, is_exact) = ip_regions(rule, all);
    (regions, is_exact && below(rule, &["match"]).all(|(key, _)| key == "ip"))
}

/// Returns the same for only those conditions of a rule that are below `match ip`.
pub(super) fn ip_regions(rule: &Node, all: Region) -> (Vec<Region>, bool) {
    let mut is_exact = true;
    let mut regions = vec![all];
    let ipv6 = *all.range(SOURCE).end() > u32::MAX.into();
    let protocol = value(rule, &["match", "ip", "protocol"]).and_then(Protocol::parse);
    for (key, node) in below(rule, &["match", "ip"]) {
        let prefix = || {
            let prefix = node.value()?.parse::<Prefix>().ok().filter(|prefix| prefix.is_v4() != ipv6)?;
            Some(vec![bounds(prefix.net())])
        };
        let ports = || {
            let range = |(text, _): (&str, _)| {
                let (first, last) = text.split_once(':').unwrap_or((text, text));
                Some(first.parse().ok()?..=last.parse().ok()?)
            };
            let ranges: Vec<_> = node.entries().map(range).collect::<Option<_>>()?;
            (protocol?.has_ports() && !ranges.is_empty()).then_some(ranges)
        };
        let only = |value: u128| std::iter::once(value..=value).collect::<Vec<_>>();
        let understood = match key {
            "source-ip" => prefix().map(|ranges| (SOURCE, ranges)),
            "dest-ip" => prefix().map(|ranges| (DESTINATION, ranges)),
            "protocol" => protocol.map(|Protocol(number)| (PROTOCOL, only(number.into()))),
            "source-port" => ports().map(|ranges| (SOURCE_PORT, ranges)),
            "dest-port" => ports().map(|ranges| (DESTINATION_PORT, ranges)),
            "icmpv6-type" if protocol == Some(Protocol::ICMP6) => {
                let kind = NEIGHBOR_DISCOVERY.iter().find(|(_, name)| Some(*name) == node.value());
                kind.map(|(kind, _)| (DESTINATION_PORT, only((*kind).into())))
            }
            _ => None,
        };
        let Some((field, ranges)) = understood else {
            is_exact = false;
            continue;
        };
        let cut = |region: Region| ranges.iter().filter_map(move |range| region.within(field, range.clone()));
        regions = regions.into_iter().flat_map(cut).collect();
    }
    (regions, is_exact)
}
