//! FNN: each VPC of the host is a VRF.

use std::collections::BTreeMap;

use serde::Serialize;

use super::{
    acl::Acl,
    file::{ProvedText, text},
    lists::{Attached, Lists},
    port_name, svi_name,
    values::{Base, Metadata, PrefixRule, base, port_index, prefix_rules},
};
use crate::render::{
    Environment, Templates,
    config::{Function, Network, NetworkConfig, Port, Prefix, RouteTarget, RoutingProfile},
    error::RenderError,
    names::{METADATA_ADDRESS, vrf_name},
    proof::{self, AllowedVrf},
};

#[derive(Serialize)]
struct Fnn<'a> {
    #[serde(flatten)]
    base: Base<'a>,
    ports: Vec<FnnPort>,
    vrfs: Vec<Vrf>,
    leaked_gateways: Vec<String>,
    leaked_ipv6_links: Vec<PrefixRule>,
    acls: Vec<Acl>,
}

#[derive(Serialize)]
struct FnnPort {
    name: String,
    vrf: String,
    /// VRF and index, from which the names of the port's policies are made.
    policy: String,
    layer2: bool,
    vlan: Option<u32>,
    vni: Option<u32>,
    svi: Option<String>,
    svi_addresses: Vec<String>,
    gateways: Vec<String>,
    gateway_mac: Option<String>,
    leak_communities: bool,
    accepted: Vec<PrefixRule>,
    accepted_ipv6: Vec<PrefixRule>,
    inbound: Vec<String>,
    outbound: Vec<String>,
}

#[derive(Serialize)]
struct Vrf {
    name: String,
    vni: u32,
    loopback: Option<String>,
    routes: Vec<Route>,
    blackholes: Vec<Blackhole>,
    leaks: Vec<PrefixRule>,
    leaks_ipv6: Vec<PrefixRule>,
    peers: Vec<HostPeer>,
    exports: Vec<String>,
    imports: Vec<String>,
}

#[derive(Serialize)]
struct Route {
    prefix: String,
    interface: String,
}

#[derive(Serialize)]
struct Blackhole {
    prefix: String,
    family: &'static str,
}

#[derive(Serialize)]
struct HostPeer {
    address: String,
    policy: String,
}

/// The ports of one VPC, in the order of the message, with their positions in it.
struct Vpc<'a> {
    vni: u32,
    name: String,
    ports: Vec<(usize, &'a Port)>,
    profile: RoutingProfile,
}

pub(super) fn render(
    config: &NetworkConfig,
    environment: &Environment,
    templates: &Templates,
) -> Result<ProvedText, RenderError> {
    let vpcs = vpcs(config);
    let physical = config.ports.iter().find(|port| port.function == Function::Physical);
    let metadata = environment.metadata_interface().zip(physical).map(|(interface, port)| Metadata {
        interface,
        address: METADATA_ADDRESS,
        vrf: Some(vrf_name(port)),
    });
    let Lists { acls, attached, .. } = Lists::of(config)?;
    let ports = config.ports.iter().enumerate().zip(attached);
    let ports = ports.map(|((position, port), attached)| port_view(config, environment, position, port, attached));
    let leaked = config.ports.iter().filter(|port| config.profile_of(port).is_some_and(|known| known.leak_host_routes));
    let context = Fnn {
        base: base(config, environment, metadata)?,
        ports: ports.collect::<Result<_, _>>()?,
        vrfs: vpcs.iter().map(|vpc| vrf(config, vpc)).collect::<Result<_, _>>()?,
        leaked_gateways: leaked.filter_map(Port::ipv4_gateway).collect(),
        leaked_ipv6_links: leaked_ipv6_links(config)?,
        acls,
    };
    text(templates, "nvue/fnn.nv.j2", context, &|root| {
        proof::configured(root, config, environment, &allowed_vrfs(config))
    })
}

/// Numbers the IPv6 links whose routes the underlay gets. Ports of one segment share theirs.
fn leaked_ipv6_links(config: &NetworkConfig) -> Result<Vec<PrefixRule>, RenderError> {
    let mut links: Vec<Prefix> = Vec::new();
    for port in &config.ports {
        let Some(gateway) = port.ipv6_gateway() else { continue };
        if config.leaks_link(port, gateway.net()) && links.iter().all(|link| link.net() != gateway.net()) {
            links.push(gateway.clone().without_host_bits());
        }
    }
    prefix_rules("leaked IPv6 links", &links, false, 1, true)
}

/// What the site has given the VRF of each VPC.
pub(super) fn allowed_vrfs(config: &NetworkConfig) -> Vec<AllowedVrf> {
    vpcs(config).iter().map(|vpc| allowed_vrf(config, vpc)).collect()
}

fn policy_name(position: usize, port: &Port) -> String {
    format!("{}_if_{}", vrf_name(port), port_index(position))
}

/// The VPCs of the ports, by VNI.
fn vpcs(config: &NetworkConfig) -> Vec<Vpc<'_>> {
    let mut vpcs: BTreeMap<u32, Vpc<'_>> = BTreeMap::new();
    for (position, port) in config.ports.iter().enumerate() {
        let vni = port.vpc_vni.unwrap_or_default();
        let vpc = vpcs.entry(vni).or_insert_with(|| Vpc {
            vni,
            name: vrf_name(port),
            ports: Vec::new(),
            profile: config.profile_of(port).cloned().unwrap_or_default(),
        });
        vpc.ports.push((position, port));
    }
    vpcs.into_values().collect()
}

fn port_view(
    config: &NetworkConfig,
    environment: &Environment,
    position: usize,
    port: &Port,
    attached: Attached,
) -> Result<FnnPort, RenderError> {
    let profile = config.profile_of(port);
    let policy = policy_name(position, port);
    Ok(FnnPort {
        name: port_name(port, environment),
        vrf: vrf_name(port),
        layer2: port.layer2,
        vlan: port.vlan,
        vni: port.vni,
        svi: port.vlan.map(svi_name),
        svi_addresses: port.svi_addresses(),
        gateways: port.gateways(),
        gateway_mac: port.vni.map(gateway_mac),
        leak_communities: profile.is_some_and(|profile| profile.leak_communities),
        accepted: accepted(config, port, &policy, true)?,
        accepted_ipv6: accepted(config, port, &policy, false)?,
        policy,
        inbound: attached.inbound,
        outbound: attached.outbound,
    })
}

/// The gateway's MAC address. It is derived from the VNI, two decimal digits per byte, so it is the same on every DPU
/// of the network.
fn gateway_mac(vni: u32) -> String {
    let digits = format!("{vni:012}");
    let pairs = digits.as_bytes().chunks(2).map(|pair| String::from_utf8_lossy(pair).into_owned());
    pairs.collect::<Vec<_>>().join(":")
}

/// The prefixes that a host may announce on a port, numbered.
fn accepted(config: &NetworkConfig, port: &Port, policy: &str, v4: bool) -> Result<Vec<PrefixRule>, RenderError> {
    let first = if v4 && config.announces_site_prefixes(port) { 1000 } else { 1 };
    prefix_rules(policy, config.announced(port, v4), v4, first, false)
}

fn allowed_vrf(config: &NetworkConfig, vpc: &Vpc<'_>) -> AllowedVrf {
    let own = RouteTarget { asn: config.routing.datacenter_asn, number: vpc.vni };
    let peers = vpc.ports.iter().flat_map(|(_, port)| &port.peer_vnis);
    let peers = peers.map(|vni| RouteTarget { asn: config.routing.datacenter_asn, number: *vni });
    let exports =
        std::iter::once(own).chain(config.routing.common_internal_route_target).chain(vpc.profile.exports.clone());
    let imports = std::iter::once(own)
        .chain(peers)
        .chain(vpc.profile.imports.clone())
        .chain(config.routing.additional_imports.iter().copied());
    AllowedVrf {
        name: vpc.name.clone(),
        vni: config.routing.site_global_vpc_vni.unwrap_or(vpc.vni),
        exports: exports.map(|target| target.to_string()).collect(),
        imports: imports.map(|target| target.to_string()).collect(),
        leaks: vpc.profile.accepted_leaks.iter().map(Prefix::net).collect(),
        leaks_default_route: vpc.profile.leak_default_route,
    }
}

fn vrf(config: &NetworkConfig, vpc: &Vpc<'_>) -> Result<Vrf, RenderError> {
    let admin = config.network != Network::Tenant;
    let AllowedVrf { name, vni, imports, exports, .. } = allowed_vrf(config, vpc);
    let routes = vpc.ports.iter().filter(|_| admin).filter_map(|(_, port)| {
        let (route, vlan) = (port.route.as_ref()?, port.vlan?);
        Some(Route { prefix: route.cidr(None), interface: svi_name(vlan) })
    });
    let ports: Vec<&Port> = vpc.ports.iter().map(|(_, port)| *port).collect();
    let blackhole = |prefix: ipnet::IpNet| {
        let family = if prefix.addr().is_ipv4() { "ipv4-unicast" } else { "ipv6-unicast" };
        Blackhole { prefix: prefix.to_string(), family }
    };
    Ok(Vrf {
        name,
        vni,
        loopback: vpc.ports.iter().find_map(|(_, port)| port.vrf_loopback).map(|loopback| loopback.to_string()),
        routes: routes.collect(),
        blackholes: config.blackholes(&ports).into_iter().map(blackhole).collect(),
        leaks: leaks(vpc, true)?,
        leaks_ipv6: leaks(vpc, false)?,
        peers: vpc
            .ports
            .iter()
            .flat_map(|(position, port)| {
                let policy = policy_name(*position, port);
                port.addresses().map(move |address| HostPeer { address: address.to_string(), policy: policy.clone() })
            })
            .collect(),
        exports,
        imports,
    })
}

/// The routes that a VPC accepts from the underlay.
fn leaks(vpc: &Vpc<'_>, v4: bool) -> Result<Vec<PrefixRule>, RenderError> {
    let mut rules = prefix_rules(&vpc.name, &vpc.profile.accepted_leaks, v4, 1, false)?;
    if vpc.profile.leak_default_route {
        let prefix = if v4 { "0.0.0.0/0" } else { "::/0" };
        rules.push(PrefixRule { number: 65534, prefix: prefix.into(), exact: true });
    }
    Ok(rules)
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_gateway_mac_is_the_vni_in_decimal() {
        assert_eq!(super::gateway_mac(1_025_196), "00:00:01:02:51:96");
        assert_eq!(super::gateway_mac(1_637_817), "00:00:01:63:78:17");
        assert_eq!(super::gateway_mac(16_777_215), "00:00:16:77:72:15");
    }
}
