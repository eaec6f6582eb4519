//! Proves that the routes to a host leave its DPU, and that those which the site gives its VPC arrive.

use std::net::IpAddr;

use ipnet::IpNet;
use traffic::{Addresses, any_address};

use super::{
    losses::Losses,
    route_policy::Route,
    session::Session,
    underlay::{evpn_sessions, originates, uplink_sessions},
};
use crate::{
    lint::Node,
    render::{
        config::{NetworkConfig, Port, Prefix},
        names::{svi_name, vrf_name},
        proof::{keys::below, routes::AllowedVrf},
    },
};

/// With these communities a host asks for its route to be in the underlay too, or for IPv4 only there.
const ALSO_TO_UNDERLAY: &str = "65100:01";
const ONLY_TO_UNDERLAY: &str = "65100:02";
/// A static route with a greater distance gives way to a route of EBGP.
const EBGP_DISTANCE: u8 = 20;
/// Each route is followed through whole prefix lists, so of a long list only so many prefixes at each end are tried.
const TRIED_AT_EACH_END: usize = 8;

struct Routes<'c, 'a> {
    losses: &'c mut Losses<'a>,
    config: &'c NetworkConfig,
    uplinks: Vec<Session<'a>>,
    evpn: Vec<Session<'a>>,
}

pub(super) fn check(losses: &mut Losses<'_>, config: &NetworkConfig, uplinks: &[String], vrfs: &[AllowedVrf]) {
    let evpn = evpn_sessions(losses, config, uplinks);
    let uplinks = uplink_sessions(losses, uplinks);
    let mut routes = Routes { losses, config, uplinks, evpn };
    for port in &config.ports {
        if config.bridged_vni(port).is_some() {
            routes.segment(port);
        }
        let vrf = vrfs.iter().find(|vrf| vrf.name == vrf_name(port));
        match vrf {
            Some(vrf) => routes.routed_port(port, vrf),
            None => routes.bridged_port(port),
        }
        routes.public_addresses(port, vrf);
    }
    routes.intercepting_gateway(vrfs);
}

impl<'a> Routes<'_, 'a> {
    fn segment(&mut self, port: &Port) {
        self.losses.about("between the hosts of a segment");
        for host in port.addresses() {
            for evpn_type in [Some("macip"), Some("imet")] {
                for session in &self.evpn {
                    session.sends(self.losses, Route { evpn_type, ..Route::own(host.into()) });
                    session.receives(self.losses, Route { evpn_type, ..Route::learned(host.into()) });
                }
            }
        }
    }

    fn bridged_port(&mut self, port: &Port) {
        self.losses.about("between the host and addresses beyond its segment");
        if let Some(route) = self.host_route("default", port) {
            self.announce_to_switches(route);
        }
        self.no_route_diverts("default", port, &[]);

        let Some(host) = port.address else { return };
        let anycast = tried(self.config.anycast_site_prefixes.iter().map(Prefix::net).collect(), false);
        if self.config.network.is_admin() || anycast.is_empty() {
            return;
        }
        let Some(session) = self.host_session("default", host.into()) else { return };
        for prefix in anycast {
            let route = session.receives(self.losses, Route::learned(prefix.addr().into()));
            self.announce_to_switches(route);
        }
    }

    fn routed_port(&mut self, port: &Port, vrf: &AllowedVrf) {
        let config = self.config;
        self.losses.about(&format!("between VRF {} and the other hosts of its VPC and its peers", vrf.name));
        self.joins_vpc(vrf);
        if config.network.is_admin()
            && port.layer2
            && let Some(route) = self.host_route(&vrf.name, port)
        {
            self.export_to_evpn(vrf, route);
        }
        let links = networks(&port.gateways());
        for link in &links {
            originates(self.losses, &vrf.name, *link, "connected");
            self.export_to_evpn(vrf, Route::own(*link));
            for session in &self.evpn {
                session.receives(self.losses, Route { evpn_type: Some("ip-prefix"), ..Route::learned(*link) });
            }
        }

        self.losses.about(&format!("between VRF {} and the site", vrf.name));
        let ports: Vec<&Port> = config.ports.iter().filter(|other| other.vpc_vni == port.vpc_vni).collect();
        if ports.first().is_some_and(|first| first.function == port.function) {
            self.no_route_diverts(&vrf.name, port, &config.blackholes(&ports));
        }
        for link in links {
            self.imports_leaks(vrf, link.addr().is_ipv6());
            if config.leaks_link(port, link) {
                self.leak_to_underlay(vrf, Route::own(link));
            }
        }
        for host in port.addresses() {
            self.routed_anycast(port, vrf, host);
        }
    }

    /// Follows the route to each public address of a port to the switches. A bridged port has no `vrf`.
    fn public_addresses(&mut self, port: &Port, vrf: Option<&AllowedVrf>) {
        let Some(host) = port.address else { return };
        for prefix in port.public_prefixes() {
            self.losses.about(&format!("to the public address {}", prefix.addr()));
            let via = format!("via {host} type = ipv4-address");
            let route = self.static_route(vrf.map_or("default", |vrf| &vrf.name), &prefix.to_string(), prefix, &via);
            match vrf {
                Some(vrf) => {
                    // FRR 8 leaks a redistributed route to another VRF, but none that `network` names.
                    let family = format!("vrf {} router bgp address-family ipv4-unicast", vrf.name);
                    self.losses.forbid(&family, &format!("network {prefix}"));
                    self.leak_to_underlay(vrf, route);
                }
                None => self.announce_to_switches(route),
            }
        }
    }

    fn joins_vpc(&mut self, vrf: &AllowedVrf) {
        let parent = format!("vrf {}", vrf.name);
        self.losses.need(&parent, "evpn enable = on");
        self.losses.need(&parent, &format!("evpn vni {}", vrf.vni));
        self.losses.need(&parent, "router bgp enable = on");
        for target in &vrf.exports {
            self.losses.need(&parent, &format!("router bgp route-export to-evpn route-target {target}"));
        }
        // `auto` holds a VPC together while its DPUs differ in `datacenter_asn`.
        for target in vrf.imports.iter().map(String::as_str).chain(["auto"]) {
            self.losses.need(&parent, &format!("router bgp route-import from-evpn route-target {target}"));
        }
    }

    /// Checks the static route to a host in a segment, and returns it if the host is to have one.
    fn host_route(&mut self, vrf: &str, port: &Port) -> Option<Route<'a>> {
        let prefix = port.route.as_ref()?;
        let via = format!("via {} type = interface", svi_name(port.vlan?));
        Some(self.static_route(vrf, &prefix.cidr(None), prefix.net(), &via))
    }

    fn static_route(&mut self, vrf: &str, key: &str, prefix: IpNet, via: &str) -> Route<'a> {
        let parent = format!("vrf {vrf} router static {key}");
        self.losses.need(&parent, via);
        self.losses.forbid(&parent, "address-family = ipv6-unicast");
        originates(self.losses, vrf, prefix, "static");
        Route::own(prefix)
    }

    fn imports_leaks(&mut self, vrf: &AllowedVrf, ipv6: bool) {
        let mut prefixes = with_single_addresses(&tried(vrf.leaks.clone(), ipv6));
        if vrf.leaks_default_route {
            prefixes.push(any_address(ipv6));
        }
        for prefix in prefixes {
            let mut route = Route::learned(prefix);
            for session in &self.uplinks {
                route = session.receives(self.losses, Route::learned(prefix));
            }
            self.cross_vrfs("default", &vrf.name, route);
        }
    }

    fn routed_anycast(&mut self, port: &Port, vrf: &AllowedVrf, host: IpAddr) {
        let announced = self.config.announced(port, host.is_ipv4()).into_iter().map(Prefix::net).collect();
        let prefixes = with_single_addresses(&tried(announced, host.is_ipv6()));
        if prefixes.is_empty() {
            return;
        }
        let Some(session) = self.host_session(&vrf.name, host) else { return };
        let may_leak = self.config.profile_of(port).is_some_and(|profile| profile.leak_communities);
        for prefix in prefixes {
            self.spread(vrf, &session, prefix, may_leak);
            if may_leak && host.is_ipv4() {
                let route = Route { community: Some(ONLY_TO_UNDERLAY), ..Route::learned(prefix) };
                let route = session.receives(self.losses, route);
                self.leak_to_underlay(vrf, route);
            }
        }
    }

    /// Follows a route that a peer in a VRF announces to the VPC, and if it `may_leak` also to the underlay.
    fn spread(&mut self, vrf: &AllowedVrf, session: &Session<'a>, prefix: IpNet, may_leak: bool) {
        let route = session.receives(self.losses, Route::learned(prefix));
        self.export_to_evpn(vrf, route);
        if may_leak {
            let route = Route { community: Some(ALSO_TO_UNDERLAY), ..Route::learned(prefix) };
            let route = session.receives(self.losses, route);
            self.export_to_evpn(vrf, route);
            self.leak_to_underlay(vrf, route);
        }
    }

    fn host_session(&mut self, vrf: &str, host: IpAddr) -> Option<Session<'a>> {
        self.losses.about(&format!("to the anycast addresses that {host} announces"));
        let session = Session::require(self.losses, vrf, &host.to_string())?;
        if session.setting("remote-as") != Some("external") {
            let asn = self.config.routing.tenant_asn.map_or_else(|| "external".to_owned(), |asn| asn.to_string());
            session.need(self.losses, "remote-as", &asn);
        }
        let maximum = format!("address-family {} prefix-limits inbound maximum", Route::own(host.into()).family());
        if let Some(limit) = self.config.host_route_limit {
            session.need(self.losses, &maximum, &limit.to_string());
        }
        Some(session)
    }

    fn intercepting_gateway(&mut self, vrfs: &[AllowedVrf]) {
        let intercept = &self.config.intercept;
        let Some(bridging) = &intercept.bridging else { return };
        self.losses.about("to the gateway that intercepts traffic");
        if let Some(vtep) = intercept.vtep {
            let prefix = IpNet::from(IpAddr::from(vtep));
            let via = format!("via {} type = ipv4-address", bridging.bridge);
            let route = self.static_route("default", &prefix.to_string(), prefix, &via);
            self.announce_to_switches(route);
        }
        for vrf in vrfs {
            let Some(session) = Session::require(self.losses, &vrf.name, &bridging.gateway.to_string()) else {
                continue;
            };
            for ipv6 in [false, true] {
                for prefix in tried(intercept.public_prefixes.iter().map(Prefix::net).collect(), ipv6) {
                    self.spread(vrf, &session, prefix, true);
                }
            }
        }
    }

    fn announce_to_switches(&mut self, route: Route<'a>) {
        for session in &self.uplinks {
            session.sends(self.losses, route);
        }
    }

    fn export_to_evpn(&mut self, vrf: &AllowedVrf, mut route: Route<'a>) {
        let export = format!("vrf {} router bgp address-family {} route-export to-evpn", vrf.name, route.family());
        self.losses.need(&export, "enable = on");
        let map = self.losses.value(&export, "route-map");
        route.pass_map(self.losses, map);
        for session in &self.evpn {
            session.sends(self.losses, Route { evpn_type: Some("ip-prefix"), ..route });
        }
    }

    fn leak_to_underlay(&mut self, vrf: &AllowedVrf, route: Route<'a>) {
        let route = self.cross_vrfs(&vrf.name, "default", route);
        self.announce_to_switches(route);
    }

    fn cross_vrfs(&mut self, from: &str, to: &str, mut route: Route<'a>) -> Route<'a> {
        let family = format!("router bgp address-family {}", route.family());
        self.losses.need("vrf default", &format!("{family} enable = on"));
        let import = format!("vrf {to} {family} route-import from-vrf");
        self.losses.need(&import, "enable = on");
        self.losses.need(&import, &format!("list {from}"));
        let map = self.losses.value(&import, "route-map");
        route.pass_map(self.losses, map);
        route
    }

    /// Notes each static route that drops permitted packets, or that leads those for the VPC and its peers elsewhere.
    fn no_route_diverts(&mut self, vrf: &str, port: &Port, blackholes: &[IpNet]) {
        let config = self.config;
        let mut given: Vec<IpNet> = config.ports.iter().flat_map(|port| &port.route).map(Prefix::net).collect();
        given.extend(config.intercept.vtep.map(|vtep| IpNet::from(IpAddr::from(vtep))));
        for (text, route) in below(self.losses.root, &["vrf", vrf, "router", "static"]) {
            let Ok(prefix) = text.parse::<Prefix>().map(|prefix| prefix.net()) else { continue };
            let drops_last = below(route, &["distance"]).any(|(_, paths)| drops(paths));
            let drops_first = drops(route)
                || below(route, &["distance"])
                    .any(|(distance, paths)| drops(paths) && distance.parse().is_ok_and(|it: u8| it <= EBGP_DISTANCE));
            let diverts = if drops_first || (drops_last && !blackholes.contains(&prefix)) {
                let services = config.site.services.iter().map(|service| service.destination);
                Addresses::all_but(port.walls.destinations.prefixes()).with(services).overlaps(prefix)
            } else {
                let mut near = port.vpc_prefixes.iter().chain(&port.peer_prefixes);
                !drops_last && !given.contains(&prefix) && near.any(|near| near.net().contains(&prefix))
            };
            if diverts {
                self.losses.lose(&format!("the static route to {prefix} in VRF {vrf} takes permitted packets"));
            }
        }
    }
}

fn drops(paths: &Node) -> bool {
    below(paths, &["via"]).any(|(hop, _)| ["blackhole", "reject"].contains(&hop))
}

fn networks(addresses: &[String]) -> Vec<IpNet> {
    addresses.iter().filter_map(|text| text.parse::<Prefix>().ok()).map(|prefix| prefix.net()).collect()
}

/// Returns the prefixes of a family whose routes are followed.
fn tried(mut prefixes: Vec<IpNet>, ipv6: bool) -> Vec<IpNet> {
    prefixes.retain(|prefix| prefix.addr().is_ipv6() == ipv6);
    if prefixes.len() > 2 * TRIED_AT_EACH_END {
        prefixes.drain(TRIED_AT_EACH_END..prefixes.len() - TRIED_AT_EACH_END);
    }
    prefixes
}

/// Returns the shortest and the longest route within each prefix.
fn with_single_addresses(prefixes: &[IpNet]) -> Vec<IpNet> {
    prefixes.iter().flat_map(|prefix| [*prefix, prefix.addr().into()]).collect()
}
