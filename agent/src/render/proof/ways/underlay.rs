//! Proves that the DPU exchanges routes with its switches, and EVPN routes with the other DPUs.

use std::net::IpAddr;

use ipnet::IpNet;
use traffic::any_address;

use super::{losses::Losses, route_policy::Route, session::Session};
use crate::render::config::{NetworkConfig, Underlay};

const BGP: &str = "vrf default router bgp";

pub(super) fn reaches_switches(losses: &mut Losses<'_>, underlay: &Underlay, uplinks: &[String]) {
    let loopback = IpNet::from(IpAddr::from(underlay.loopback));
    losses.about("between the DPU and the site");
    losses.need("interface lo", &format!("ip address {loopback}"));
    losses.need("router bgp", "enable = on");
    losses.need("router bgp", &format!("autonomous-system = {}", underlay.asn));
    losses.need("router bgp", &format!("router-id = {}", underlay.loopback));
    losses.need(BGP, "enable = on");
    originates(losses, "default", loopback, "connected");
    for uplink in uplinks {
        let interface = format!("interface {uplink}");
        losses.need(&interface, "type = swp");
        losses.forbid(&interface, "link state down");
        let Some(session) = Session::require(losses, "default", uplink) else { continue };
        if let Some(password) = &underlay.password
            && session.setting("password") != Some(password.reveal())
        {
            losses.lose(&format!("the BGP session with {uplink} lacks the site's password"));
        }
        session.sends(losses, Route::own(loopback));
        session.receives(losses, Route::learned(any_address(false)));
    }
}

pub(super) fn reaches_other_dpus(losses: &mut Losses<'_>, config: &NetworkConfig, uplinks: &[String]) {
    let loopback = config.underlay.loopback.to_string();
    losses.about("to the hosts of other DPUs");
    losses.need("evpn", "enable = on");
    losses.need("nve vxlan", "enable = on");
    losses.need("nve vxlan", &format!("source address = {loopback}"));
    if losses.has("nve vxlan", "port") {
        losses.need("nve vxlan", "port = 4789");
    }
    losses.need(BGP, "address-family l2vpn-evpn enable = on");
    // The default route may be the only one to route servers and other DPUs.
    losses.need("vrf default router", "nexthop-tracking ipv4 resolved-via-default = on");
    for server in &config.underlay.route_servers {
        let Some(session) = Session::require(losses, "default", &server.to_string()) else { continue };
        if session.setting("update-source") != Some(&loopback) {
            session.need(losses, "update-source", "lo");
        }
        if matches!(session.setting("multihop-ttl"), None | Some("auto" | "1")) {
            session.need(losses, "multihop-ttl", "255");
        }
    }
    for session in evpn_sessions(losses, config, uplinks) {
        session.need(losses, "address-family l2vpn-evpn enable", "on");
        // Bridged DPUs share one AS number.
        if !config.is_fnn() {
            session.need(losses, "address-family l2vpn-evpn aspath allow-my-asn enable", "on");
        }
    }
}

/// Returns the configured sessions with the switches.
pub(super) fn uplink_sessions<'a>(losses: &Losses<'a>, uplinks: &[String]) -> Vec<Session<'a>> {
    uplinks.iter().filter_map(|uplink| Session::find(losses, "default", uplink)).collect()
}

/// Returns the configured sessions that have to carry EVPN.
pub(super) fn evpn_sessions<'a>(losses: &Losses<'a>, config: &NetworkConfig, uplinks: &[String]) -> Vec<Session<'a>> {
    let servers = &config.underlay.route_servers;
    if servers.is_empty() {
        return uplink_sessions(losses, uplinks);
    }
    servers.iter().filter_map(|server| Session::find(losses, "default", &server.to_string())).collect()
}

/// Notes a loss unless BGP takes a route of a VRF, by naming it or by redistributing the routes of its `source`.
pub(super) fn originates(losses: &mut Losses<'_>, vrf: &str, prefix: IpNet, source: &str) {
    let mut route = Route::own(prefix);
    let family = format!("vrf {vrf} router bgp address-family {}", route.family());
    losses.need(&family, "enable = on");
    let mut named = losses.node(&family, "network").into_iter().flat_map(|networks| networks.entries());
    if named.any(|(text, _)| text.parse().is_ok_and(|named: IpNet| named.trunc() == prefix)) {
        return;
    }
    let redistribution = format!("{family} redistribute {source}");
    if losses.has(&redistribution, "enable = on") {
        let map = losses.value(&redistribution, "route-map");
        route.pass_map(losses, map);
    } else {
        losses.lose(&format!("`{family}` has neither `network {prefix}` nor `redistribute {source} enable = on`"));
    }
}
