//! Proves that each port of the host is in its own network or in none, and that nothing else is in that network.

use super::keys::{below, value};
use crate::{
    lint::Node,
    render::{
        config::{NetworkConfig, Port, Virtualization},
        names::{svi_name, vrf_name},
    },
};

/// Whether an interface, or a list or range of them, is a function of the host.
pub(crate) fn faces_host(name: &str) -> bool {
    name.contains("hpf") || (name.contains("pf") && name.contains("vf"))
}

/// Checks that no port of the host but those in `configured` leads anywhere. `why` says why it must not.
pub(super) fn other_ports_are_closed(root: &Node, configured: &[String], why: &str) -> Result<(), String> {
    for (name, interface) in below(root, &["interface"]) {
        if let Some((member, _)) = below(interface, &["bond", "member"]).find(|(member, _)| faces_host(member)) {
            return Err(format!("{member} is a member of {name}, past its access lists"));
        }
        if !faces_host(name) || configured.iter().any(|port| port == name) {
            continue;
        }
        let has = |path: &[&str]| interface.get(path.iter().copied()).is_some();
        // A list or range of interfaces could add to what a configured port has.
        if name.contains([',', '-']) && ["acl", "bridge", "ip", "link"].iter().any(|key| has(&[key])) {
            return Err(format!("`{name}` sets up several ports of the host at once: name each by itself"));
        }
        if !is_down(interface) && (has(&["bridge"]) || has(&["ip"])) {
            return Err(format!("{name} is up and in a network although {why}: an ARP request would pass"));
        }
    }
    Ok(())
}

/// Checks a port's VLAN, VNI and VRF. Returns its SVI, if it is bridged.
pub(super) fn port_is_in_its_network(
    root: &Node,
    config: &NetworkConfig,
    port: &Port,
    name: &str,
) -> Result<Option<String>, String> {
    let foreign = |what: String| Err(format!("{name} is in {what}, not in its own network: an ARP request would pass"));
    let routed = config.virtualization == Virtualization::Fnn;
    let vlan = port.vlan.filter(|_| !routed || port.layer2);
    let mut is_bridged = false;
    for (domain, settings) in below(root, &["interface", name, "bridge", "domain"]) {
        let access = value(settings, &["access"]).filter(|_| settings.get(["vlan"]).is_none());
        let Some(access) = access else { return foreign(format!("every VLAN of bridge {domain}")) };
        if vlan.is_none_or(|own| own.to_string() != access) {
            return foreign(format!("VLAN {access}"));
        }
        // Ports that share a VLAN share its VNI, which only one of them may name.
        let own = config.ports.iter().filter(|other| other.vlan == vlan).filter_map(|other| config.bridged_vni(other));
        let own: Vec<String> = own.chain(port.vni.filter(|_| routed)).map(|vni| vni.to_string()).collect();
        for (vlans, settings) in below(root, &["bridge", "domain", domain, "vlan"]) {
            let mut vnis = below(settings, &["vni"]).map(|(vni, _)| vni);
            if let Some(vni) = vnis.find(|vni| lists(vlans, access) && own.iter().all(|own| own != vni)) {
                return foreign(format!("VNI {vni}"));
            }
        }
        is_bridged = true;
    }
    let svi = vlan.filter(|_| is_bridged).map(svi_name);
    if let Some(other) = svi.as_deref().and_then(|svi| value(root, &["interface", svi, "vlan"]))
        && vlan.is_some_and(|own| own.to_string() != other)
    {
        return Err(format!("the gateway of {name} is in VLAN {other}"));
    }
    let gateway = svi.as_deref().unwrap_or(name);
    let own = if routed { vrf_name(port) } else { "default".into() };
    match root.get(["interface", gateway, "ip"]).map(|ip| value(ip, &["vrf"]).unwrap_or("default")) {
        Some(vrf) if vrf != own => {
            Err(format!("{gateway} is in VRF {vrf} instead of {own}, and has that one's routes"))
        }
        _ => Ok(svi),
    }
}

/// Whether a list of VLANs, such as `10,20-29`, has one.
fn lists(vlans: &str, vlan: &str) -> bool {
    let number = |text: &str| text.trim().parse::<u32>().ok();
    vlans.split(',').any(|part| {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        (number(first)..=number(last)).contains(&number(vlan))
    })
}

/// Checks that a port's VLAN and VRF have no further members. `members` are the interfaces that the site has configured,
/// each with the VLAN that it is in, if any.
pub(super) fn networks_have_no_other_members(
    root: &Node,
    members: &[(&str, Option<u32>)],
    vrfs: &[&str],
) -> Result<(), String> {
    let vlans: Vec<String> = members.iter().filter_map(|(_, vlan)| vlan.map(|vlan| vlan.to_string())).collect();
    for (name, interface) in below(root, &["interface"]) {
        let own = members.iter().find(|(member, _)| *member == name);
        let is_foreign = |vlan: &&String| own.and_then(|(_, own)| *own).is_none_or(|own| own.to_string() != **vlan);
        let is_in = |vlan: &&String| {
            let carries = |settings: &Node| match (value(settings, &["access"]), settings.get(["vlan"])) {
                (None, None) => true,
                (access, trunk) => {
                    let mut tagged = trunk.into_iter().flat_map(Node::entries).map(|(vlans, _)| vlans);
                    [access, value(settings, &["untagged"])].contains(&Some(vlan.as_str()))
                        || tagged.any(|vlans| vlans == "all" || lists(vlans, vlan))
                }
            };
            value(interface, &["vlan"]) == Some(vlan.as_str())
                || below(interface, &["bridge", "domain"]).any(|(_, settings)| carries(settings))
        };
        if own.is_none() && is_down(interface) {
            continue;
        }
        if let Some(vlan) = vlans.iter().filter(is_foreign).find(is_in) {
            return Err(format!("{name} is in the host's VLAN {vlan}: an ARP request would pass"));
        }
        if let Some(vrf) = value(interface, &["ip", "vrf"]).filter(|vrf| own.is_none() && vrfs.contains(vrf)) {
            return Err(format!("{name} is in VRF {vrf}, in which the site has not put it"));
        }
    }
    Ok(())
}

/// Checks that segments find their other DPUs by EVPN alone, with the route targets that follow from their VNIs.
pub(super) fn segments_have_no_other_peers(root: &Node) -> Result<(), String> {
    for (vni, settings) in below(root, &["evpn", "vni"]) {
        let mut targets = below(settings, &["route-target"]).flat_map(|(_, targets)| targets.entries());
        if let Some((target, _)) = targets.find(|(target, _)| *target != "auto") {
            return Err(format!("VNI {vni} has route target {target}, which the site has not given it"));
        }
    }
    let vlans = below(root, &["bridge", "domain"]).flat_map(|(_, domain)| below(domain, &["vlan"]));
    let vnis = vlans.flat_map(|(_, vlan)| below(vlan, &["vni"])).map(|(_, vni)| vni);
    for tunnel in vnis.chain(root.get(["nve", "vxlan"])) {
        let peer =
            below(tunnel, &["flooding", "head-end-replication"]).map(|(peer, _)| peer).find(|peer| *peer != "evpn");
        if let Some(to) = peer.or(value(tunnel, &["flooding", "multicast-group"])) {
            return Err(format!("broadcasts are flooded to {to}, which the site has not named"));
        }
    }
    Ok(())
}

fn is_down(interface: &Node) -> bool {
    interface.get(["link", "state", "down"]).is_some() && interface.get(["link", "state", "up"]).is_none()
}

/// Settings that send packets elsewhere than routes and lists say.
const DIVERSIONS: [&[&str]; 6] = [
    &["router", "pbr"],
    &["system", "nat"],
    &["system", "port-mirror"],
    &["service", "dhcp-relay"],
    &["service", "dhcp-relay6"],
    &["mlag"],
];

/// The keys of an interface towards the host, and of its `ip`, whose effect on isolation is known.
const KNOWN_KEYS: [&str; 11] =
    ["acl", "base-interface", "bridge", "description", "ip", "link", "lldp", "qos", "storm-control", "type", "vlan"];
const KNOWN_IP_KEYS: [&str; 6] = ["address", "ipv4", "ipv6", "neighbor-discovery", "vrf", "vrr"];

/// Checks that nothing is set which may bear on isolation, and which the proof does not follow.
pub(super) fn all_is_understood(root: &Node, towards_host: &[&str]) -> Result<(), String> {
    let unknown = |setting: String| Err(format!("`{setting}` may bear on isolation, and the proof does not follow it"));
    if let Some(path) = DIVERSIONS.iter().find(|path| root.get(path.iter().copied()).is_some()) {
        return unknown(path.join(" "));
    }
    for name in towards_host {
        if let Some((key, _)) = below(root, &["interface", name]).find(|(key, _)| !KNOWN_KEYS.contains(key)) {
            return unknown(format!("interface {name} {key}"));
        }
        if let Some((key, _)) = below(root, &["interface", name, "ip"]).find(|(key, _)| !KNOWN_IP_KEYS.contains(key)) {
            return unknown(format!("interface {name} ip {key}"));
        }
    }
    Ok(())
}
