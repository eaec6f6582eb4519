//! Other forms of a proven file, for an NVUE that refuses a key which no source shows on HBN. None of them lets a
//! tenant's packet pass that the file stops.

use std::{collections::BTreeMap, fmt::Write as _};

use traffic::limits::MAX_RULES;

use super::file::document;
use crate::{
    lint::{self, Key, Node},
    render::proof::faces_host,
};

/// A way around something that NVUE may refuse.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Detour {
    /// One rule for each port of a range.
    SinglePorts,
    /// Router advertisements by a snippet of FRR's file, as NICo has them.
    AdvertiseBySnippet,
    WithoutIcmpErrors,
    WithoutRouteLimits,
    /// The ports of a host that is cut off stay up, with lists that deny everything or in no network.
    WithoutLinkDown,
    /// The same ports are left out, with all that would have served them.
    WithoutPorts,
}

impl Detour {
    /// Those for a configuration, in the order in which they are tried.
    pub(crate) fn all(cuts_off: bool) -> &'static [Self] {
        if cuts_off {
            &[Self::WithoutLinkDown, Self::WithoutPorts]
        } else {
            &[Self::SinglePorts, Self::AdvertiseBySnippet, Self::WithoutIcmpErrors, Self::WithoutRouteLimits]
        }
    }

    /// Whether NVUE's refusal names the key that it avoids.
    pub(crate) fn is_named_in(self, refusal: &str) -> bool {
        let words: &[&str] = match self {
            Self::SinglePorts => &["dest-port", "source-port"],
            Self::AdvertiseBySnippet => &["neighbor-discovery"],
            Self::WithoutIcmpErrors => &["related"],
            Self::WithoutRouteLimits => &["prefix-limits"],
            Self::WithoutLinkDown | Self::WithoutPorts => &[],
        };
        words.iter().any(|word| refusal.contains(word))
    }

    /// What the DPU lacks with it.
    pub(crate) fn loss(self) -> Option<&'static str> {
        match self {
            Self::WithoutIcmpErrors => Some("security groups block ICMP errors"),
            Self::WithoutRouteLimits => Some("the host can announce any number of routes"),
            Self::WithoutLinkDown => Some("the host's ports are not set down in HBN"),
            Self::SinglePorts | Self::AdvertiseBySnippet | Self::WithoutPorts => None,
        }
    }

    /// The file in this form; `None` if it has no such form, or is in it already.
    pub(crate) fn take(self, text: &str) -> Option<String> {
        let mut root = lint::read_unchecked(text)?;
        match self {
            Self::SinglePorts => single_ports(&mut root)?,
            Self::AdvertiseBySnippet => advertise_by_snippet(&mut root)?,
            Self::WithoutIcmpErrors => remove(&mut root, &["acl", ANY, "rule", ANY, "match", "conntrack", "related"]),
            Self::WithoutRouteLimits => {
                for kind in ["neighbor", "peer-group"] {
                    remove(
                        &mut root,
                        &["vrf", ANY, "router", "bgp", kind, ANY, "address-family", ANY, "prefix-limits"],
                    );
                }
            }
            Self::WithoutLinkDown => {
                let ports = children(&mut root, "interface")?.iter_mut().filter(|(name, _)| faces_host(name.as_str()));
                for (_, port) in ports.filter(|(_, port)| is_closed_when_up(port)) {
                    remove(port, &["link", "state"]);
                }
            }
            Self::WithoutPorts => {
                children(&mut root, "interface")?.retain(|name, _| !faces_host(name.as_str()));
                let interfaces = root.get(["interface"])?.entries();
                let used: Vec<String> = interfaces
                    .flat_map(|(_, it)| it.get(["acl"]))
                    .flat_map(Node::entries)
                    .map(|(name, _)| name.into())
                    .collect();
                if let Some(lists) = children(&mut root, "acl") {
                    lists.retain(|name, _| used.iter().any(|used| used == name.as_str()));
                }
                if used.is_empty() {
                    remove(&mut root, &["acl"]);
                }
            }
        }
        Some(document(&root)).filter(|other| other != text)
    }
}

/// Returns the file without its BGP sessions on these uplinks, so that no switch learns a route from it. Returns `None`
/// if a session with anybody but the host would be left.
pub(crate) fn without_sessions(text: &str, uplinks: &[String]) -> Option<String> {
    let mut root = lint::read_unchecked(text)?;
    for uplink in uplinks {
        remove(&mut root, &["vrf", "default", "router", "bgp", "neighbor", uplink]);
    }
    let neighbors = root.get(["vrf", "default", "router", "bgp", "neighbor"]).into_iter().flat_map(Node::entries);
    let mut groups = neighbors.map(|(_, neighbor)| neighbor.get(["peer-group"]).and_then(Node::value));
    groups.all(|group| group == Some("tenant")).then(|| document(&root))
}

/// In a path, any name.
const ANY: &str = "*";

/// The proof of a file that cuts off has shown that a port's lists, if it has any, deny everything.
fn is_closed_when_up(port: &Node) -> bool {
    port.get(["acl"]).is_some() || (port.get(["bridge"]).is_none() && port.get(["ip"]).is_none())
}

fn children<'a>(node: &'a mut Node, name: &str) -> Option<&'a mut BTreeMap<Key, Node>> {
    let Node::Map(map) = node else { return None };
    match map.get_mut(&name.into())? {
        Node::Map(children) => Some(children),
        Node::Leaf(_) => None,
    }
}

/// Removes what is at a path, and the map that had nothing else.
fn remove(node: &mut Node, path: &[&str]) {
    let (Node::Map(map), Some((name, rest))) = (node, path.split_first()) else { return };
    map.retain(|key, child| {
        if *name != ANY && key.as_str() != *name {
            return true;
        }
        let had_more = child.entries().next().is_some();
        remove(child, rest);
        let is_emptied = rest.len() == 1 && had_more && child.entries().next().is_none();
        !rest.is_empty() && !is_emptied
    });
}

/// `None` if that would take more rules than a DPU has room for.
fn single_ports(root: &mut Node) -> Option<()> {
    let mut room = MAX_RULES as usize;
    for list in children(root, "acl")?.values_mut() {
        let Some(rules) = children(list, "rule") else { continue };
        let mut singles: Vec<Node> = rules.values().cloned().collect();
        for field in ["source-port", "dest-port"] {
            let split = singles.iter().flat_map(|rule| split(rule, field)).take(room + 1).collect();
            singles = split;
        }
        room = room.checked_sub(singles.len())?;
        if singles.len() > rules.len() {
            *rules = (1_u32..).map(|number| Key::from(number.to_string().as_str())).zip(singles).collect();
        }
    }
    Some(())
}

/// The rule once for each port of its range, or as it is.
fn split<'a>(rule: &'a Node, field: &'a str) -> impl Iterator<Item = Node> + 'a {
    let range = |(text, _): (&str, _)| {
        let (first, last) = text.split_once(':')?;
        Some(first.parse::<u16>().ok()?..=last.parse().ok()?)
    };
    let only = rule.get(["match", "ip", field]).filter(|ports| ports.entries().count() == 1);
    let range = only.and_then(|ports| ports.entries().find_map(range));
    let unchanged = range.is_none().then(|| rule.clone());
    let single = move |port: u16| {
        let mut rule = rule.clone();
        let Node::Map(ip) = children(&mut rule, "match")?.get_mut(&"ip".into())? else { return None };
        ip.insert(field.into(), Node::Map([(port.to_string().as_str().into(), Node::default())].into()));
        Some(rule)
    };
    range.into_iter().flatten().filter_map(single).chain(unchanged)
}

/// `None` if no interface advertises.
fn advertise_by_snippet(root: &mut Node) -> Option<()> {
    let mut snippet = String::new();
    for (name, interface) in root.get(["interface"])?.entries() {
        let Some(settings) = interface.get(["ip", "neighbor-discovery"]) else { continue };
        let value = |path: &[&str]| settings.get(path.iter().copied())?.value();
        let vrf = interface.get(["ip", "vrf"]).and_then(Node::value).map(|vrf| format!(" vrf {vrf}"));
        let mut lines = vec!["no ipv6 nd suppress-ra".to_owned(), "ipv6 nd managed-config-flag".to_owned()];
        lines.extend(value(&["router-advertisement", "lifetime"]).map(|secs| format!("ipv6 nd ra-lifetime {secs}")));
        lines.extend(value(&["mtu"]).map(|mtu| format!("ipv6 nd mtu {mtu}")));
        let prefixes = settings.get(["prefix"]).into_iter().flat_map(Node::entries);
        lines.extend(prefixes.map(|(prefix, _)| format!("ipv6 nd prefix {prefix} no-autoconfig")));
        write!(snippet, "interface {name}{}\n {}\nexit\n", vrf.unwrap_or_default(), lines.join("\n ")).ok()?;
    }
    let snippets = (!snippet.is_empty()).then(|| Node::Map([("frr.conf".into(), Node::Leaf(snippet))].into()))?;
    remove(root, &["interface", ANY, "ip", "neighbor-discovery"]);
    let Node::Map(config) = children(root, "system")?.entry("config".into()).or_default() else { return None };
    config.insert("snippet".into(), snippets);
    Some(())
}
