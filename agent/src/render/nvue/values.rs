//! The templates' values that bridged and routed networks have in common.

use serde::Serialize;

use super::numbers;
use crate::render::{
    config::{NetworkConfig, Prefix, Underlay},
    dhcp::{Ipv6Network, ipv6_networks},
    environment::Environment,
    error::RenderError,
    names::vrf_name,
};

/// Each port has ten numbers in route maps, so that a rule's number shows its port.
const PORT_STEP: usize = 10;

/// Values for all types of networks.
#[derive(Serialize)]
pub(super) struct Base<'a> {
    asn: u32,
    loopback: String,
    uplinks: Vec<String>,
    metadata: Option<Metadata>,
    intercept: InterceptView,
    route_servers: Vec<String>,
    evpn_on_uplinks: bool,
    nvue_rest: bool,
    quarantined: bool,
    stateful_acls: bool,
    password: Option<&'a str>,
    tenant_asn: String,
    host_route_limit: Option<u32>,
    ipv6_networks: Vec<Ipv6Network>,
    public_routes: Vec<PublicRoute>,
}

/// The route to a public address, whose next hop is the host.
#[derive(Serialize)]
struct PublicRoute {
    vrf: String,
    prefix: String,
    host: String,
}

#[derive(Serialize)]
pub(super) struct Metadata {
    pub(super) interface: String,
    pub(super) address: &'static str,
    pub(super) vrf: Option<String>,
}

#[derive(Serialize)]
struct InterceptView {
    vtep: Option<String>,
    bridge: Option<String>,
    bridging: Option<BridgingView>,
    accepted: Vec<PrefixRule>,
    accepted_ipv6: Vec<PrefixRule>,
}

#[derive(Serialize)]
struct BridgingView {
    port: String,
    own: String,
    gateway: String,
}

/// A numbered prefix of a prefix list.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub(super) struct PrefixRule {
    pub(super) number: u32,
    pub(super) prefix: String,
    /// Matches only this prefix, not longer ones in it.
    pub(super) exact: bool,
}

/// The values that both types of networks share.
pub(super) fn base<'a>(
    config: &'a NetworkConfig,
    environment: &'a Environment,
    metadata: Option<Metadata>,
) -> Result<Base<'a>, RenderError> {
    let Underlay { asn, loopback, route_servers, password, .. } = &config.underlay;
    let intercept = &config.intercept;
    let public = |v4| prefix_rules("traffic intercept", &intercept.public_prefixes, v4, 1, true);
    Ok(Base {
        asn: *asn,
        loopback: loopback.to_string(),
        uplinks: environment.uplinks(),
        metadata,
        intercept: InterceptView {
            vtep: intercept.vtep.map(|vtep| vtep.to_string()),
            bridge: intercept.bridging.as_ref().map(|bridging| bridging.bridge.to_string()),
            bridging: intercept.bridging.as_ref().map(|bridging| BridgingView {
                port: format!("{}_{}", bridging.port, environment.port_suffix()),
                own: bridging.own.clone(),
                gateway: bridging.gateway.to_string(),
            }),
            accepted: public(true)?,
            accepted_ipv6: public(false)?,
        },
        route_servers: route_servers.iter().map(ToString::to_string).collect(),
        evpn_on_uplinks: route_servers.is_empty(),
        nvue_rest: environment.nvue_rest,
        quarantined: config.quarantined,
        stateful_acls: config.tracks_connections(),
        password: password.as_ref().map(|password| password.reveal()),
        host_route_limit: config.host_route_limit,
        ipv6_networks: ipv6_networks(config, environment)?,
        public_routes: public_routes(config),
        tenant_asn: config.routing.tenant_asn.map_or_else(|| "external".into(), |asn| asn.to_string()),
    })
}

fn public_routes(config: &NetworkConfig) -> Vec<PublicRoute> {
    let mut routes = Vec::new();
    for port in &config.ports {
        let Some(host) = port.address else { continue };
        for prefix in port.public_prefixes() {
            let vrf = if config.is_fnn() { vrf_name(port) } else { "default".to_owned() };
            routes.push(PublicRoute { vrf, prefix: prefix.to_string(), host: host.to_string() });
        }
    }
    routes
}

/// Numbers the prefixes of one family.
pub(super) fn prefix_rules<'a>(
    list: &str,
    prefixes: impl IntoIterator<Item = &'a Prefix>,
    v4: bool,
    first: u32,
    exact: bool,
) -> Result<Vec<PrefixRule>, RenderError> {
    let mut numbers = numbers::Numbers::new(list, first, 65533);
    let of_family = prefixes.into_iter().filter(|prefix| prefix.is_v4() == v4);
    of_family.map(|prefix| Ok(PrefixRule { number: numbers.take()?, prefix: prefix.cidr(None), exact })).collect()
}

/// The number of a port's first rule.
pub(super) fn port_index(position: usize) -> u32 {
    u32::try_from((position + 1) * PORT_STEP).unwrap_or(u32::MAX)
}
