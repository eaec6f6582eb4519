//! Static routes, route policies and VRFs as commands for FRR's daemons.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};
use testbed::Tree;

use super::bgp::Bgp;

/// The configuration of each daemon, one command per line.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Routing {
    pub(crate) zebra: Vec<String>,
    pub(crate) staticd: Vec<String>,
    pub(crate) bgpd: Vec<String>,
}

#[derive(Default)]
pub(super) struct Builder {
    routing: Routing,
    /// Entries by list and rule number. A rule of NVUE can have several prefixes, so FRR's entries are numbered anew.
    prefix_lists: BTreeMap<String, BTreeMap<u32, Vec<String>>>,
    /// Commands by the line that opens a rule of a route map.
    route_maps: BTreeMap<String, Vec<String>>,
    bgp: Bgp,
}

impl Builder {
    /// Takes a setting; false if it is not about routing, or unknown.
    pub(super) fn take(&mut self, setting: &[&str], tree: &Tree) -> Result<bool> {
        match *setting {
            // Read with each BGP instance.
            ["router", "bgp", "autonomous-system" | "router-id", _] => {}
            ["router", "policy", ref rest @ ..] => return self.policy(rest, tree),
            ["vrf", vrf, "router", "bgp", ref rest @ ..] => return self.bgp.take(vrf, rest, tree),
            ["vrf", vrf, "router", "static", prefix, ref rest @ ..] => return Ok(self.route(vrf, prefix, rest)),
            ["vrf", vrf, "evpn", "vni", vni] => {
                self.routing.zebra.extend([format!("vrf {vrf}"), format!("vni {vni}"), "exit-vrf".into()]);
            }
            ["vrf", "default", "router", "nexthop-tracking", "ipv4", "resolved-via-default", "on"] => {
                self.routing.zebra.push("ip nht resolve-via-default".into());
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    fn route(&mut self, vrf: &str, prefix: &str, setting: &[&str]) -> bool {
        let (via, distance) = match *setting {
            ["address-family", "ipv4-unicast" | "ipv6-unicast"] => return true,
            ["via", via, "type", _] => (via, "1"),
            ["distance", distance, "via", via, "type", _] => (via, distance),
            _ => return false,
        };
        let family = if prefix.contains(':') { "ipv6" } else { "ip" };
        self.routing.staticd.push(format!("{family} route {prefix} {via} {distance} vrf {vrf}"));
        true
    }

    fn policy(&mut self, setting: &[&str], tree: &Tree) -> Result<bool> {
        let [kind, name, "rule", number, ref rest @ ..] = *setting else {
            return Ok(matches!(setting, ["prefix-list", _, "type", "ipv4" | "ipv6"]));
        };
        let rule = tree.at(&["router", "policy", kind, name, "rule", number]).context("a rule without settings")?;
        let action = rule.text(&["action"]).or_else(|| rule.entries(&["action"]).map(|(action, _)| action).next());
        let action = action.with_context(|| format!("rule {number} of {kind} {name} has no action"))?;
        let lines = &mut self.routing.bgpd;
        match (kind, rest) {
            ("prefix-list" | "community-list" | "as-path-list", ["action", "permit" | "deny"]) => {}
            ("community-list", ["community", community]) => {
                lines.push(format!("bgp community-list standard {name} seq {number} {action} {community}"));
            }
            ("as-path-list", ["aspath-exp", pattern]) => {
                lines.push(format!("bgp as-path access-list {name} seq {number} {action} {pattern}"));
            }
            ("prefix-list", ["match", prefix, lengths @ ..]) => {
                if !matches!(lengths, [] | ["min-prefix-len" | "max-prefix-len", _]) {
                    return Ok(false);
                }
                let bound = |key, word| rule.text(&["match", prefix, key]).map(|length| format!(" {word} {length}"));
                let bounds = [bound("min-prefix-len", "ge"), bound("max-prefix-len", "le")];
                let entry = format!("{action} {prefix}{}", bounds.into_iter().flatten().collect::<String>());
                let list =
                    format!("{} prefix-list {name}", family(tree.text(&["router", "policy", kind, name, "type"])));
                let entries = self.prefix_lists.entry(list).or_default().entry(number.parse()?).or_default();
                if !entries.contains(&entry) {
                    entries.push(entry);
                }
            }
            ("route-map", _) => {
                let lines = self.route_maps.entry(format!("route-map {name} {action} {number}")).or_default();
                lines.push(match rest {
                    ["action", "permit" | "deny"] | ["match", "type", "ipv4" | "ipv6"] => return Ok(true),
                    ["match", "ip-prefix-list", list] => {
                        format!("match {} address prefix-list {list}", family(rule.text(&["match", "type"])))
                    }
                    ["match", "as-path-list", list] => format!("match as-path {list}"),
                    ["match", "community-list", list] => format!("match community {list}"),
                    ["match", "evpn-route-type", "ip-prefix"] => "match evpn route-type prefix".into(),
                    ["match", "interface" | "tag", _]
                    | ["set", "tag", _]
                    | ["set", "community" | "large-community", "none"] => rest.join(" "),
                    _ => return Ok(false),
                });
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// The commands, with each definition before its use.
    pub(super) fn finish(mut self) -> Routing {
        let lines = &mut self.routing.bgpd;
        for (list, rules) in self.prefix_lists {
            lines
                .extend(rules.into_values().flatten().zip(1..).map(|(entry, seq)| format!("{list} seq {seq} {entry}")));
        }
        for (head, body) in self.route_maps {
            lines.extend([vec![head], body, vec!["exit".into()]].concat());
        }
        lines.extend(self.bgp.finish());
        self.routing
    }
}

/// FRR's word for NVUE's `type`.
fn family(kind: Option<&str>) -> &'static str {
    if kind == Some("ipv6") { "ipv6" } else { "ip" }
}
