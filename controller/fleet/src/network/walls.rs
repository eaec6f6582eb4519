//! The site's walls: what is closed to every tenant, and the services that are open all the same. Pure.
//!
//! **Invariant.** Only a service opens a wall. Otherwise a tenant's own group could open the way to the site's machines.

use std::net::{IpAddr, SocketAddr};

use ipnet::IpNet;
use proto::{forge, site::HostSpec};

use super::{
    port_group::wire_rule,
    settings::{Isolation, RouteTarget, SiteNetwork},
};
use crate::records::{SecurityRule, TrafficAction, TrafficDirection, TrafficProtocol, Vpc, VpcPrefix};

impl SiteNetwork {
    /// What is closed whatever the site file lists, each with what it is.
    pub(crate) fn infrastructure(&self) -> impl Iterator<Item = (IpNet, &'static str)> {
        let servers = self.route_servers.iter().map(|server| (IpNet::from(*server), "a route server"));
        self.pools().chain(servers)
    }

    fn pools(&self) -> impl Iterator<Item = (IpNet, &'static str)> {
        let gateways = self.intercept.iter().map(|intercept| (intercept.vteps, "the tunnel endpoints of gateways"));
        [(self.admin.prefix, "the admin network"), (self.loopbacks, "the DPUs' loopbacks")].into_iter().chain(gateways)
    }

    /// The fabric, unless VPCs are open to each other.
    pub(crate) fn closed_fabric(&self) -> &[IpNet] {
        if self.isolation == Isolation::Mutual { &self.site_fabric_prefixes } else { &[] }
    }

    /// The rules that permit the site's services. In a site without a list of them, these are the overrides that permit a
    /// single address.
    pub(crate) fn open_services(&self) -> impl Iterator<Item = &SecurityRule> {
        let names_server = |rule: &&SecurityRule| {
            let server = rule.destination.filter(|to| to.prefix_len() == to.max_prefix_len());
            opens(rule) && server.is_some_and(|server| self.pools().all(|(pool, _)| !pool.contains(&server)))
        };
        let overrides = if self.services.is_none() { self.policy_overrides.as_slice() } else { &[] };
        self.services.iter().flatten().chain(overrides.iter().filter(names_server))
    }

    /// The site's infrastructure and its open services, as a DPU's configuration has them.
    pub(crate) fn wire_walls(&self) -> forge::SiteWalls {
        forge::SiteWalls {
            infrastructure: self.infrastructure().map(|(prefix, _)| prefix.to_string()).collect(),
            services: self.open_services().map(wire_rule).collect(),
            around_admin_network: self.services.is_some(),
        }
    }

    /// The numbers of all route targets that the site file names. A VPC with one of them as its VNI would import the
    /// routes of all VPCs that export to it, whatever the AS number: the automatic import matches any.
    pub fn route_target_numbers(&self) -> Vec<u32> {
        let Some(routed) = &self.routed else { return Vec::new() };
        let profiles = [&routed.profile].into_iter().chain(routed.profiles.values());
        let of_profiles = profiles.flat_map(|profile| profile.imports.iter().chain(&profile.exports));
        let all = routed.common_internal.iter().chain(&routed.additional_imports).chain(of_profiles);
        all.map(|RouteTarget { vni, .. }| *vni).collect()
    }

    /// The prefixes of a routed VPC that other tenants can reach through the underlay, although VPCs should be isolated.
    pub fn leaked_in_the_open(&self, vpc: &Vpc) -> Vec<IpNet> {
        let leaks =
            self.isolation == Isolation::Mutual && self.profile_of(vpc).is_some_and(|profile| profile.leak_host_routes);
        if !leaks {
            return Vec::new();
        }
        let is_closed =
            |net: &IpNet| self.site_fabric_prefixes.iter().chain(&self.deny_prefixes).any(|all| all.contains(net));
        vpc.live_prefixes().flat_map(VpcPrefix::nets).filter(|net| net.addr().is_ipv4() && !is_closed(net)).collect()
    }

    /// Returns all prefixes that the isolation policy blocks.
    pub(super) fn closed_prefixes(&self) -> impl Iterator<Item = IpNet> {
        let listed = self.closed_fabric().iter().chain(&self.deny_prefixes).copied();
        listed.chain(self.infrastructure().map(|(prefix, _)| prefix))
    }

    fn is_behind_walls(&self, address: IpAddr) -> bool {
        self.closed_prefixes().any(|prefix| prefix.contains(&address))
    }

    fn is_service(&self, address: IpAddr) -> bool {
        self.open_services().any(|service| service.destination.is_some_and(|prefix| prefix.contains(&address)))
    }

    /// Returns true if the isolation policy keeps hosts on the admin network from a TCP port.
    #[must_use]
    pub fn closes_to_free_hosts(&self, server: SocketAddr) -> bool {
        let opens_it = |service: &SecurityRule| {
            matches!(service.protocol, TrafficProtocol::Any | TrafficProtocol::Tcp)
                && service.destination.is_some_and(|prefix| prefix.contains(&server.ip()))
                && service.destination_ports.is_none_or(|(first, last)| (first..=last).contains(&server.port()))
        };
        self.services.is_some() && self.is_behind_walls(server.ip()) && !self.open_services().any(opens_it)
    }

    /// A warning if the isolation policy keeps hosts from a boot server.
    #[must_use]
    pub fn boot_server_warning(&self, server: IpAddr) -> Option<String> {
        if !self.is_behind_walls(server) || self.is_service(server) {
            return None;
        }
        Some(format!(
            "hosts of tenants cannot reach the boot server {server}, so no release can end: add \
             `{{name: boot, address: {server}}}` to `network.services`"
        ))
    }

    /// Settings that leave something open that should be closed, or the reverse, for people.
    pub fn wall_warnings(&self, hosts: &[HostSpec]) -> Vec<String> {
        let mut warnings = Vec::new();
        let machines =
            hosts.iter().flat_map(|host| [&host.bmc].into_iter().chain(host.dpus.iter().map(|dpu| &dpu.bmc)));
        let bmcs = machines.flatten().filter_map(|bmc| address_in(&bmc.url)).filter(|bmc| !bmc.is_loopback());
        let mut open = bmcs.filter(|bmc| !self.is_behind_walls(*bmc) || self.is_service(*bmc));
        if let Some(first) = open.next() {
            let more = Some(open.count()).filter(|more| *more > 0).map(|more| format!(" and {more} more"));
            warnings.push(format!(
                "tenants can reach the BMC at {first}{}: `network.deny_prefixes` has to contain all BMCs, and \
                 `network.services` none",
                more.unwrap_or_default()
            ));
        }
        let boot_server = self.boot_url.as_deref().and_then(address_in);
        warnings.extend(boot_server.and_then(|server| self.boot_server_warning(server)));
        for rule in self.policy_overrides.iter().filter(|rule| opens(rule)) {
            let closed = |to: &IpNet| self.is_behind_walls(to.addr()) && !self.is_service(to.addr());
            if let Some(prefix) = rule.destination.filter(closed) {
                warnings.push(format!(
                    "override `{}` does not open {prefix}, which the isolation policy blocks: `network.services` does",
                    rule.id
                ));
            }
        }
        warnings
    }
}

fn opens(rule: &SecurityRule) -> bool {
    (rule.direction, rule.action) == (TrafficDirection::Egress, TrafficAction::Permit)
}

/// The host of a URL, if it is an address.
#[must_use]
pub fn address_in(url: &str) -> Option<IpAddr> {
    url::Url::parse(url).ok()?.host_str()?.trim_matches(['[', ']']).parse().ok()
}

/// Returns the port of a URL, or that of its scheme.
pub(super) fn port_in(url: &str) -> Option<u16> {
    url::Url::parse(url).ok()?.port_or_known_default()
}
