//! Proves that VRFs exchange no routes, and hosts announce none, beyond those that the site has given them.

use std::net::IpAddr;

use ipnet::IpNet;
use traffic::link_scope;

use super::{
    keys::{below, value},
    topology::faces_host,
};
use crate::{
    lint::Node,
    render::{
        config::{NetworkConfig, Port, Prefix, Virtualization},
        names::vrf_name,
    },
};

/// What the VRF of a routed VPC may have.
pub(crate) struct AllowedVrf {
    pub(crate) name: String,
    pub(crate) vni: u32,
    pub(crate) imports: Vec<String>,
    pub(crate) exports: Vec<String>,
    /// What it accepts from the default VRF: these prefixes and longer ones in them.
    pub(crate) leaks: Vec<IpNet>,
    pub(crate) leaks_default_route: bool,
}

const FAMILIES: [(&str, bool); 2] = [("ipv4-unicast", true), ("ipv6-unicast", false)];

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
        let Some(import) = family.get(["route-import", "from-vrf"]) else { continue };
        only(import, &["list"], "imports the routes of VRF", &|other| other == "default")?;
        let is_given = |prefix: IpNet, or_longer: bool| {
            (allowed.leaks_default_route && prefix.prefix_len() == 0 && !or_longer)
                || allowed.leaks.iter().any(|leak| leak.contains(&prefix))
        };
        if import.get(["list"]).is_some()
            && let Some(routes) = passes_more(root, import, &is_given)
        {
            return Err(format!("VRF {name} imports {routes} of the default VRF, which the site has not given it"));
        }
    }
    Ok(())
}

/// Checks that no static route, BGP session or import leads into or out of a VPC's VRF.
pub(super) fn nothing_crosses_vrfs(root: &Node, vpcs: &[AllowedVrf]) -> Result<(), String> {
    let is_vpc = |vrf: &str| vpcs.iter().any(|vpc| vpc.name == vrf);
    let vrf_of =
        |interface: &str| Some(value(root.get(["interface", interface])?, &["ip", "vrf"]).unwrap_or("default"));
    for (name, vrf) in below(root, &["vrf"]) {
        let crosses = |other: &&str| ![name, "auto"].contains(other) && (is_vpc(name) || is_vpc(other));
        for (prefix, route) in below(vrf, &["router", "static"]) {
            let by_distance = below(route, &["distance"]).flat_map(|(_, paths)| below(paths, &["via"]));
            for (hop, via) in below(route, &["via"]).chain(by_distance) {
                let through = [value(via, &["vrf"]), vrf_of(hop), value(via, &["interface"]).and_then(vrf_of)];
                if let Some(other) = through.into_iter().flatten().find(crosses) {
                    return Err(format!("VRF {name} has a route to {prefix} through VRF {other}"));
                }
            }
        }
        for (neighbor, _) in below(vrf, &["router", "bgp", "neighbor"]) {
            if let Some(other) = vrf_of(neighbor).filter(crosses) {
                return Err(format!("VRF {name} has a BGP session on {neighbor}, which is in VRF {other}"));
            }
        }
        if name == "default" || is_vpc(name) {
            continue;
        }
        for (_, family) in below(vrf, &["router", "bgp", "address-family"]) {
            if let Some((vpc, _)) = below(family, &["route-import", "from-vrf", "list"]).find(|(from, _)| is_vpc(from))
            {
                return Err(format!("VRF {name}, which the site does not know, imports the routes of VRF {vpc}"));
            }
        }
    }
    Ok(())
}

/// Checks that no static route leads a public address past its port, and so past that port's security group.
pub(super) fn public_addresses_lead_to_their_ports(root: &Node, config: &NetworkConfig) -> Result<(), String> {
    for port in &config.ports {
        for prefix in port.public_prefixes() {
            for (name, vrf) in below(root, &["vrf"]) {
                let Some(route) = vrf.get(["router", "static", &prefix.to_string()]) else { continue };
                let by_distance = below(route, &["distance"]).flat_map(|(_, paths)| below(paths, &["via"]));
                for (hop, _) in below(route, &["via"]).chain(by_distance) {
                    if hop.parse().ok() != port.address && !["blackhole", "reject"].contains(&hop) {
                        return Err(format!("VRF {name} routes the public address {prefix} to {hop}, not to its host"));
                    }
                }
            }
        }
    }
    Ok(())
}

/// Checks that the host has no EVPN session, and can announce only its anycast prefixes.
pub(super) fn hosts_announce_only_their_prefixes(root: &Node, config: &NetworkConfig) -> Result<(), String> {
    let routed = config.virtualization == Virtualization::Fnn;
    for port in &config.ports {
        let vrf = if routed { vrf_name(port) } else { "default".into() };
        let Some(bgp) = root.get(["vrf", &vrf, "router", "bgp"]) else { continue };
        // A host can take any address of its networks.
        let ipv6 = port.ipv6.iter().flat_map(|ipv6| &ipv6.gateway);
        let networks = port.subnet.iter().chain(ipv6).chain(&port.vpc_prefixes).map(Prefix::net);
        let networks: Vec<IpNet> = networks.chain(port.addresses().map(IpNet::from)).chain(link_scope()).collect();
        let is_hosts = |name: &str| name.parse().is_ok_and(|at: IpAddr| networks.iter().any(|net| net.contains(&at)));
        for (address, neighbor) in below(bgp, &["neighbor"]).filter(|(name, _)| is_hosts(name)) {
            // It is proved with its own port.
            let is_of = |port: &Port| port.addresses().any(|own| own.to_string() == address);
            if !is_of(port) && config.ports.iter().any(is_of) {
                continue;
            }
            let group = value(neighbor, &["peer-group"]).and_then(|group| bgp.get(["peer-group", group]));
            // The neighbor's own setting wins over its group's.
            let setting = |family: &str, path: &[&str]| {
                let mut families =
                    [Some(neighbor), group].into_iter().flatten().map(|of| of.get(["address-family", family]));
                families.find_map(|family| family?.get(path.iter().copied()))
            };
            let is_on =
                |family, by_default| setting(family, &["enable"]).map_or(by_default, |on| on.value() != Some("off"));
            if is_on("l2vpn-evpn", false) {
                return Err(format!("the host at {address} has an EVPN session, in which it can join any network"));
            }
            for (family, v4) in FAMILIES.into_iter().filter(|(family, v4)| is_on(family, *v4)) {
                let given =
                    if routed { config.announced(port, v4) } else { config.anycast_site_prefixes.iter().collect() };
                let is_given = |prefix: IpNet, _| given.iter().any(|given| given.net().contains(&prefix));
                let policy = setting(family, &["policy", "inbound"]);
                if let Some(routes) = policy.map_or(Some(ANY.into()), |policy| passes_more(root, policy, &is_given)) {
                    return Err(format!(
                        "the host at {address} can announce {routes}, which the site has not given it"
                    ));
                }
                let maximum = setting(family, &["prefix-limits", "inbound", "maximum"]);
                let maximum = maximum.and_then(|maximum| maximum.value()?.parse::<u32>().ok());
                if let Some(limit) = config.host_route_limit.filter(|limit| maximum.is_none_or(|most| most > *limit)) {
                    return Err(format!(
                        "the host at {address} can announce more than `host_route_limit`, {limit} routes"
                    ));
                }
            }
        }
    }
    Ok(())
}

/// Checks that no BGP session is open to whoever calls from an interface towards the host.
pub(super) fn sessions_name_their_peers(root: &Node, towards_host: &[&str]) -> Result<(), String> {
    for (name, vrf) in below(root, &["vrf"]) {
        if let Some((range, _)) = below(vrf, &["router", "bgp", "dynamic-neighbor", "listen-range"]).next() {
            return Err(format!(
                "VRF {name} takes BGP sessions from all of {range}, where a host may announce any route"
            ));
        }
        let mut neighbors = below(vrf, &["router", "bgp", "neighbor"]).map(|(neighbor, _)| neighbor);
        if let Some(on) = neighbors.find(|neighbor| towards_host.contains(neighbor) || faces_host(neighbor)) {
            return Err(format!(
                "VRF {name} has an unnumbered BGP session on {on}, where a host may announce any route"
            ));
        }
    }
    Ok(())
}

const ANY: &str = "any route";

/// Whether a prefix is allowed: alone, or with longer ones in it.
type IsGiven<'a> = &'a dyn Fn(IpNet, bool) -> bool;

/// Routes that the `route-map` and `prefix-list` of a policy may both pass although they are not given. Denies are ignored.
fn passes_more(root: &Node, policy: &Node, is_given: IsGiven<'_>) -> Option<String> {
    let rules =
        |kind: &str, name: Option<&str>| root.get(["router", "policy", kind, name?]).map(|of| below(of, &["rule"]));
    let by_list = |name: Option<&str>| {
        let Some(rules) = rules("prefix-list", name) else { return Some(ANY.to_owned()) };
        let permits = rules.filter(|(_, rule)| value(rule, &["action"]) != Some("deny"));
        permits.flat_map(|(_, rule)| below(rule, &["match"])).find_map(|(text, lengths)| {
            let Ok(prefix) = text.parse::<Prefix>() else { return Some(ANY.to_owned()) };
            (!is_given(prefix.net(), lengths.entries().next().is_some())).then(|| format!("routes in {text}"))
        })
    };
    let by_map = match rules("route-map", value(policy, &["route-map"])) {
        None => ANY.to_owned(),
        Some(rules) => {
            let mut permits = rules.filter(|(_, rule)| rule.get(["action", "deny"]).is_none());
            permits.find_map(|(_, rule)| by_list(value(rule, &["match", "ip-prefix-list"])))?
        }
    };
    by_list(value(policy, &["prefix-list"])).map(|by_list| if by_list == ANY { by_map } else { by_list })
}
