//! BGP instances as commands for `bgpd`.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use testbed::Tree;

const EVPN: &str = "l2vpn-evpn";

/// The order in which FRR needs the commands of an instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Instance,
    Groups,
    Members,
    Neighbors,
    Families,
    /// Once bgpd knows a VRF's VNI, it imports by an automatic route target. Replacing that target withdraws and adds
    /// the same routes at once, and zebra 8.4 is left without their router MAC address. So the VNIs come last.
    Vnis,
}

/// A block of commands. The default VRF comes before the others, and all instances before any address family, which
/// may import from another instance.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Block {
    stage: Stage,
    /// The line that opens the instance.
    router: String,
    family: Option<String>,
}

#[derive(Default)]
pub(super) struct Bgp(BTreeMap<Block, Vec<String>>);

impl Bgp {
    /// Takes a setting below `vrf VRF router bgp`; false if it is unknown.
    pub(super) fn take(&mut self, vrf: &str, setting: &[&str], tree: &Tree) -> Result<bool> {
        let global = |key| tree.text(&["router", "bgp", key]).with_context(|| format!("BGP has no {key}"));
        let own = tree.at(&["vrf", vrf, "router", "bgp"]).context("BGP without settings")?;
        let place = if vrf == "default" { String::new() } else { format!(" vrf {vrf}") };
        let router = format!("router bgp {}{place}", global("autonomous-system")?);
        let instance = Block { stage: Stage::Instance, router: router.clone(), family: None };
        let id = global("router-id")?;
        self.0.entry(instance).or_insert_with(|| opening(id, own));
        let Some((stage, family, line)) = translate(setting, own) else { return Ok(has_no_command(setting)) };
        let family = family.map(|family| family.replace('-', " "));
        self.0.entry(Block { stage, router, family }).or_default().push(line);
        Ok(true)
    }

    pub(super) fn finish(self) -> Vec<String> {
        let mut lines = Vec::new();
        for (Block { router, family, .. }, body) in self.0 {
            lines.push(router);
            lines.extend(family.iter().map(|family| format!("address-family {family}")));
            lines.extend(body);
            lines.extend(family.map(|_| "exit-address-family".into()));
            lines.push("exit".into());
        }
        lines
    }
}

/// The first commands of an instance. The timers are the lab's: sessions come up fast, and survive a busy machine.
fn opening(router_id: &str, own: &Tree) -> Vec<String> {
    let mut lines = vec![format!("bgp router-id {router_id}"), "timers bgp 60 180".into(), "coalesce-time 100".into()];
    for (group, _) in own.entries(&["peer-group"]) {
        lines.extend([format!("neighbor {group} peer-group"), format!("neighbor {group} timers connect 1")]);
    }
    lines
}

/// Defaults of FRR, and settings that are read together with another.
fn has_no_command(setting: &[&str]) -> bool {
    matches!(
        setting,
        ["enable", "on"]
            | ["neighbor", _, "type", "numbered" | "unnumbered"]
            | ["neighbor" | "peer-group", _, "timers", "hold", _]
            | [.., "prefix-limits", "inbound", "reestablish-wait", _]
            | ["address-family", "ipv4-unicast" | "ipv6-unicast", "enable", "on"]
            | ["address-family", _, "route-import", "from-vrf", "enable", "on"]
            | ["address-family", _, "redistribute", _, "route-map", _]
            // FRR 8 cannot combine it with other targets.
            | ["route-import", "from-evpn", "route-target", "auto"]
    )
}

/// A setting's stage, address family and command.
fn translate<'a>(setting: &[&'a str], own: &Tree) -> Option<(Stage, Option<&'a str>, String)> {
    let in_family = |family, line| Some((Stage::Families, Some(family), line));
    match *setting {
        ["path-selection", "multipath", "aspath-ignore", "on"] => {
            Some((Stage::Instance, None, "bgp bestpath as-path multipath-relax".into()))
        }
        ["path-selection", "multipath", "bandwidth", "ignore"] => {
            Some((Stage::Instance, None, "bgp bestpath bandwidth ignore".into()))
        }
        ["neighbor", peer, "peer-group", group] => {
            let kind = if own.text(&["neighbor", peer, "type"]) == Some("unnumbered") { " interface" } else { "" };
            Some((Stage::Members, None, format!("neighbor {peer}{kind} peer-group {group}")))
        }
        [kind @ ("neighbor" | "peer-group"), peer, "address-family", family, ref rest @ ..] => {
            in_family(family, of_peer_family(peer, rest, own.at(&[kind, peer, "address-family", family])?)?)
        }
        [kind @ ("neighbor" | "peer-group"), peer, ref rest @ ..] => {
            let stage = if kind == "neighbor" { Stage::Neighbors } else { Stage::Groups };
            Some((stage, None, format!("neighbor {peer} {}", of_peer(rest, own.at(&[kind, peer])?)?)))
        }
        ["address-family", EVPN, "enable", "on"] => Some((Stage::Vnis, Some(EVPN), "advertise-all-vni".into())),
        ["address-family", family, "route-export", "to-evpn", "enable", "on"] => {
            in_family(EVPN, format!("advertise {}", family.replace('-', " ")))
        }
        ["address-family", family, "redistribute", source @ ("connected" | "static"), "enable", "on"] => {
            let map = own.text(&["address-family", family, "redistribute", source, "route-map"]);
            let filter = map.map(|name| format!(" route-map {name}")).unwrap_or_default();
            in_family(family, format!("redistribute {source}{filter}"))
        }
        ["address-family", family, ref rest @ ..] => in_family(family, of_family(rest)?),
        ["route-export", "to-evpn", "route-target", target] => in_family(EVPN, format!("route-target export {target}")),
        ["route-import", "from-evpn", "route-target", target] if target != "auto" => {
            in_family(EVPN, format!("route-target import {target}"))
        }
        _ => None,
    }
}

fn of_peer(setting: &[&str], peer: &Tree) -> Option<String> {
    Some(match setting {
        ["remote-as" | "password" | "update-source", _] => setting.join(" "),
        ["multihop-ttl", hops] => format!("ebgp-multihop {hops}"),
        ["passive-mode", "on"] => "passive".into(),
        ["nexthop-connected-check", "off"] => "disable-connected-check".into(),
        ["timers", "connection-retry", secs] => format!("timers connect {secs}"),
        ["timers", "keepalive", secs] => format!("timers {secs} {}", peer.text(&["timers", "hold"])?),
        ["timers", "route-advertisement", "none"] => "advertisement-interval 0".into(),
        _ => return None,
    })
}

fn of_peer_family(peer: &str, setting: &[&str], family: &Tree) -> Option<String> {
    Some(match setting {
        ["enable", "on"] => format!("neighbor {peer} activate"),
        ["enable", "off"] => format!("no neighbor {peer} activate"),
        ["aspath", "allow-my-asn", "enable", "on"] => format!("neighbor {peer} allowas-in"),
        ["prefix-limits", "inbound", "maximum", routes] => {
            // It is a guess that NVUE hands its number to FRR as it is.
            let wait = family.text(&["prefix-limits", "inbound", "reestablish-wait"]);
            let restart = wait.map(|wait| format!(" restart {wait}")).unwrap_or_default();
            format!("neighbor {peer} maximum-prefix {routes}{restart}")
        }
        ["policy", "inbound", kind @ ("prefix-list" | "route-map"), name] => {
            format!("neighbor {peer} {kind} {name} in")
        }
        ["policy", "outbound", kind @ ("prefix-list" | "route-map"), name] => {
            format!("neighbor {peer} {kind} {name} out")
        }
        _ => return None,
    })
}

fn of_family(setting: &[&str]) -> Option<String> {
    Some(match setting {
        ["network", prefix] => format!("network {prefix}"),
        ["multipaths", "ebgp", paths] => format!("maximum-paths {paths}"),
        ["route-import", "from-vrf", "list", vrf] => format!("import vrf {vrf}"),
        ["route-import", "from-vrf", "route-map", name] => format!("import vrf route-map {name}"),
        _ => return None,
    })
}
