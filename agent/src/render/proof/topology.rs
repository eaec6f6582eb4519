//! Proves that each port of the host is in its own network or in none, and that VRFs exchange no further routes.

use super::{below, value};
use crate::{
    lint::Node,
    render::{
        NetworkConfig,
        config::{Port, Virtualization},
        names::{svi_name, vrf_name},
    },
};

/// What the VRF of a routed VPC may have.
pub(crate) struct AllowedVrf {
    pub(crate) name: String,
    pub(crate) vni: u32,
    pub(crate) imports: Vec<String>,
    pub(crate) exports: Vec<String>,
}

/// Whether an interface, or a list or range of them, is a function of the host.
fn faces_host(name: &str) -> bool {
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
        let is_down = has(&["link", "state", "down"]) && !has(&["link", "state", "up"]);
        if !is_down && (has(&["bridge"]) || has(&["ip"])) {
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

/// Checks that a VRF has no VNI, route target or leak that the site has not given it.
pub(super) fn vrf_has_only_its_routes(root: &Node, allowed: &AllowedVrf) -> Result<(), String> {
    let name = &allowed.name;
    let Some(vrf) = root.get(["vrf", name]) else { return Ok(()) };
    let only = |node: &Node, path: &[&str], what: &str, is_allowed: &dyn Fn(&str) -> bool| match below(node, path)
        .find(|(key, _)| !is_allowed(key))
    {
        Some((key, _)) => Err(format!("VRF {name} {what} {key}, which the site has not given it")),
        None => Ok(()),
    };
    only(vrf, &["evpn", "vni"], "has VNI", &|vni| vni == allowed.vni.to_string())?;
    for (path, what, targets) in [
        (["router", "bgp", "route-import", "from-evpn", "route-target"], "imports route target", &allowed.imports),
        (["router", "bgp", "route-export", "to-evpn", "route-target"], "exports to route target", &allowed.exports),
    ] {
        only(vrf, &path, what, &|target| target == "auto" || targets.iter().any(|given| given == target))?;
    }
    for (_, family) in below(vrf, &["router", "bgp", "address-family"]) {
        only(family, &["route-import", "from-vrf", "list"], "imports the routes of VRF", &|other| other == "default")?;
    }
    for (prefix, route) in below(vrf, &["router", "static"]) {
        let by_distance = below(route, &["distance"]).flat_map(|(_, paths)| below(paths, &["via"]));
        let mut leads_to = below(route, &["via"]).chain(by_distance).filter_map(|(_, via)| value(via, &["vrf"]));
        if let Some(other) = leads_to.find(|other| ![name, "auto"].contains(other)) {
            return Err(format!("VRF {name} has a route to {prefix} through VRF {other}"));
        }
    }
    Ok(())
}
