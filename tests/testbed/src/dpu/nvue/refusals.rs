//! The settings that a scenario has NVUE refuse.

use super::Tree;
use crate::dpu::nv_answers::Refusal;

/// Each refused setting, as `Config invalid at PATH: WHY`.
pub(super) fn faults(config: &Tree, refuses: &[Refusal]) -> Vec<String> {
    let mut found = Vec::new();
    let is_outbound =
        |list: &str| config.entries(&["interface"]).any(|(_, it)| it.at(&["acl", list, "outbound"]).is_some());
    let names_port = |list: &str, rule: &str| {
        let has = |end| config.at(&["acl", list, "rule", rule, "match", "ip", end]).is_some();
        has("source-port") || has("dest-port")
    };
    let mut look = |path: &[&str]| {
        let refusal = match *path {
            ["interface", _, "link", "state", "down"] => Refusal::LinkDown,
            ["acl", list, .., "dest-port" | "source-port", ports] if ports.contains(':') && is_outbound(list) => {
                Refusal::OutboundRanges
            }
            ["interface", _, "ip", "neighbor-discovery"] => Refusal::NeighborDiscovery,
            [.., "prefix-limits"] => Refusal::PrefixLimits,
            [.., "conntrack", "related"] => Refusal::Related,
            ["acl", list, "rule", rule, "match", "conntrack"] if !names_port(list, rule) => {
                Refusal::TrackingWithoutPort
            }
            [.., "icmpv6-type"] => Refusal::Icmpv6Type,
            _ => return,
        };
        if refuses.contains(&refusal) {
            found.push(format!("Config invalid at {}: not supported on this platform", path.join(".")));
        }
    };
    if !refuses.is_empty() {
        walk(config, &mut Vec::new(), &mut look);
    }
    found
}

fn walk<'a>(tree: &'a Tree, path: &mut Vec<&'a str>, look: &mut impl FnMut(&[&str])) {
    for (key, below) in tree.entries(&[]) {
        path.push(key);
        look(path);
        walk(below, path, look);
        path.pop();
    }
}
