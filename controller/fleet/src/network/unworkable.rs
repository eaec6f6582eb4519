//! Network settings that are well-formed, but cannot work or collide with each other. Pure.
//!
//! They are refused when they enter a site, not as errors of the site file, so that a site that has them still starts.

use std::net::IpAddr;

use ipnet::IpNet;
use traffic::limits::{MAX_BGP_PASSWORD, MAX_RULES, reserved_asn, route_target_fits, special_purpose};

use super::{
    claim::{Claim, Holder},
    settings::{RouteTarget, RoutedVpcs, SiteNetwork},
    walls::address_in,
};
use crate::{
    cache::Networks,
    records::{Instance, InstanceInterface, UpdateStage, Virtualization, Vpc},
};

/// An uplink carries 9216 bytes, of which VXLAN takes 50.
const MAX_TUNNELLED_MTU: u32 = 9166;

impl SiteNetwork {
    /// Returns each value that cannot work, as `field: cause`, with the field as it is named within `network`. Overlaps are
    /// left to the table of claims.
    #[must_use]
    pub fn invalid_values(&self) -> Vec<String> {
        let mut faults = self.unworkable_addresses();
        faults.extend(reserved_asn(&(self.asn..=self.asn)).map(|asn| format!("asn: {asn} is a reserved AS number")));
        if let Some(routed) = &self.routed {
            faults.extend(self.unworkable_asns(routed));
            faults.extend(self.unworkable_targets(routed));
            faults.extend(routed.leaf_session_password.as_deref().and_then(unworkable_password));
        }
        if let Some(mtu) = self.mtu.filter(|mtu| *mtu > MAX_TUNNELLED_MTU) {
            faults.push(format!("mtu: {mtu} leaves no room for VXLAN on an uplink: at most {MAX_TUNNELLED_MTU} do"));
        }
        if let Some(excess) = self.excess() {
            faults.push(format!("{}: each DPU would have {excess}", self.longest_list()));
        }
        if self.intercept.iter().any(|intercept| intercept.public_prefixes.len() > MAX_RULES as usize) {
            faults.push(format!("traffic_intercept.public_prefixes: has more than {MAX_RULES} entries"));
        }
        faults
    }

    /// Values that collide with a VPC, in the same form.
    #[must_use]
    pub fn collisions_with(&self, vpc: &Vpc) -> Vec<String> {
        self.claims().overlaps_with(&vpc.claims(self.datacenter_asn)).iter().map(ToString::to_string).collect()
    }

    /// Returns the VNI that the VRFs of two VPCs would both claim on one DPU. FRR gives a VNI to only one VRF.
    pub(super) fn vni_shared_by(&self, one: &Vpc, other: &Vpc) -> Option<u32> {
        let are_routed = [one, other].iter().all(|vpc| vpc.virtualization == Virtualization::Fnn);
        if one.id == other.id || !are_routed {
            return None;
        }
        self.routed.as_ref()?.site_global_vpc_vni
    }

    /// Returns the fault, as `field: cause`, if a DPU of this instance has or is to have two VRFs with one VNI.
    #[must_use]
    pub fn shared_vni_of(&self, instance: &Instance, networks: &Networks) -> Option<String> {
        let in_one_config = |interfaces: &[InstanceInterface]| {
            let ports = || interfaces.iter().filter_map(|port| Some((port.dpu_position, networks.vpc(port.vpc)?)));
            for (dpu, one) in ports() {
                for (other_dpu, other) in ports() {
                    if dpu == other_dpu
                        && let Some(vni) = self.vni_shared_by(one, other)
                    {
                        return Some(format!(
                            "fnn.site_global_vpc_vni: VPCs `{}` and `{}` both get {vni} on a DPU of instance {}",
                            one.name, other.name, instance.id
                        ));
                    }
                }
            }
            None
        };
        let requested = instance.network_update.as_ref().filter(|update| update.stage == UpdateStage::Requested);
        in_one_config(&instance.interfaces).or_else(|| in_one_config(&requested?.interfaces))
    }

    /// The servers that the settings name by address, each with its field.
    pub fn servers(&self) -> impl Iterator<Item = (&'static str, IpAddr)> {
        let route_servers = self.route_servers.iter().map(|server| ("route_servers", *server));
        let dhcp_servers = self.dhcp_servers.iter().map(|server| ("dhcp_servers", *server));
        let boot_server = self.boot_url.as_deref().and_then(address_in).map(|server| ("boot_url", server));
        route_servers.chain(dhcp_servers).chain(boot_server)
    }

    /// The prefixes whose addresses the site gives to hosts and DPUs, each with its field.
    pub fn address_pools(&self) -> Vec<(&'static str, IpNet)> {
        let mut pools = vec![("loopback_prefix", self.loopbacks), ("admin.prefix", self.admin.prefix)];
        pools.extend(self.routed.iter().map(|routed| ("fnn.vrf_loopback_prefix", routed.vrf_loopbacks)));
        pools.extend(self.intercept.iter().map(|intercept| ("traffic_intercept.vtep_prefix", intercept.vteps)));
        pools
    }

    fn unworkable_addresses(&self) -> Vec<String> {
        let (pools, mut faults) = (self.address_pools(), Vec::new());
        // The bridge is a link within each DPU, so it may be link-local.
        let bridge = self.intercept.iter().map(|one| ("traffic_intercept.bridge_prefix", one.bridge_prefix));
        let bridge = bridge.filter(|(_, prefix)| !matches!(prefix.addr(), IpAddr::V4(one) if one.is_link_local()));
        let route_servers = self.route_servers.iter().map(|server| ("route_servers", IpNet::from(*server)));
        for (field, prefix) in pools.iter().copied().chain(bridge).chain(route_servers) {
            faults.extend(special_purpose(prefix).map(|why| format!("{field}: {prefix} cannot be used: {why}")));
        }
        for server in self.route_servers.iter().filter(|server| server.is_ipv6()) {
            faults.push(format!("route_servers: {server} cannot be reached from the DPUs' loopbacks, which are IPv4"));
        }
        for (field, server) in self.servers() {
            if field != "route_servers" && (server.is_unspecified() || server.is_multicast() && server.is_ipv4()) {
                faults.push(format!("{field}: {server} is not the address of a server"));
            }
        }
        faults
    }

    /// A prefix that hosts may announce, and that has addresses of the admin network. Stored settings can have one.
    #[must_use]
    pub fn tenant_prefix_on_admin_network(&self) -> Option<IpNet> {
        let claims = self.claims();
        let mut on_admin_network = claims.on(self.admin.prefix.into());
        on_admin_network.find(|claim| matches!(claim.holder, Holder::Anycast { .. })).and_then(Claim::prefix)
    }

    fn unworkable_asns(&self, routed: &RoutedVpcs) -> Vec<String> {
        let mut faults = Vec::new();
        faults.extend(reserved_asn(&routed.asns).map(|asn| format!("fnn.asn_pool: has the reserved AS number {asn}")));
        if routed.asns.contains(&self.asn) {
            faults.push(format!("asn: {} is in fnn.asn_pool, so a routed DPU would get it, too", self.asn));
        }
        let Some(asn) = routed.tenant_host_asn else { return faults };
        let causes = [
            (reserved_asn(&(asn..=asn)).is_some(), "is a reserved AS number"),
            (routed.asns.contains(&asn), "is in fnn.asn_pool, so a DPU would have the AS number of its host"),
            (asn == self.asn, "is `asn`, that of the DPUs"),
        ];
        let causes = causes.into_iter().filter(|(is_wrong, _)| *is_wrong);
        faults.extend(causes.map(|(_, cause)| format!("fnn.tenant_host_asn: {asn} {cause}")));
        faults
    }

    fn unworkable_targets(&self, routed: &RoutedVpcs) -> Vec<String> {
        const WIDE: &str = "is not a valid route target: only one of its numbers can be above 65535";
        let mut faults = Vec::new();
        let admin_vni = (self.virtualization == Virtualization::Fnn).then_some(self.admin.vpc_vni);
        let (asn, highest) = (self.datacenter_asn, admin_vni.unwrap_or_default().max(*self.vnis.end()));
        if !route_target_fits(asn, highest) {
            faults.push(format!("datacenter_asn: with the VNI {highest} of a VPC, {asn}:{highest} {WIDE}"));
        }
        let mut lists = vec![
            ("fnn.common_internal_route_target".to_owned(), routed.common_internal.as_slice(), true),
            ("fnn.additional_route_target_imports".to_owned(), routed.additional_imports.as_slice(), false),
        ];
        for (at, profile) in routed.all_profiles() {
            lists.push((format!("{at}.route_target_imports"), profile.imports.as_slice(), false));
            lists.push((format!("{at}.route_targets_on_exports"), profile.exports.as_slice(), true));
        }
        for (field, targets, is_exported) in lists {
            for RouteTarget { asn, vni } in targets.iter().copied() {
                if !route_target_fits(asn, vni) {
                    faults.push(format!("{field}: {asn}:{vni} {WIDE}"));
                }
                // A VRF imports its own VNI automatically, with any AS number.
                let vrfs = [(admin_vni, "admin.vpc_vni"), (routed.site_global_vpc_vni, "fnn.site_global_vpc_vni")];
                if let Some((_, other)) = vrfs.iter().find(|(own, _)| is_exported && *own == Some(vni)) {
                    faults.push(format!("{field}: {vni} is {other}, whose VRFs would import the routes of other VPCs"));
                }
            }
        }
        faults
    }

    /// The field that adds most to the lists of a DPU.
    #[must_use]
    pub fn longest_list(&self) -> &'static str {
        let of_profiles = self.routed.iter().flat_map(RoutedVpcs::all_profiles);
        let of_profiles = of_profiles.map(|(_, one)| one.anycast_prefixes.len() + one.accepted_leaks.len());
        let lists = [
            ("fnn", of_profiles.max().unwrap_or_default()),
            ("anycast_site_prefixes", self.anycast_site_prefixes.len()),
            ("site_fabric_prefixes", self.site_fabric_prefixes.len()),
            ("deny_prefixes", self.deny_prefixes.len()),
            ("services", self.services.as_ref().map_or(0, Vec::len)),
            ("policy_overrides", self.policy_overrides.len()),
        ];
        lists.into_iter().max_by_key(|(_, length)| *length).map_or("", |(field, _)| field)
    }
}

/// The message has no part of the password.
fn unworkable_password(password: &str) -> Option<String> {
    let is_one_word = !password.chars().any(|letter| letter.is_whitespace() || letter.is_control());
    (!is_one_word || password.len() > MAX_BGP_PASSWORD).then(|| {
        format!("fnn.leaf_session_password: BGP takes at most {MAX_BGP_PASSWORD} bytes, without spaces or control characters")
    })
}
