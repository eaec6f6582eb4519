//! What differs between two network settings, in the words of the site file. Pure.

use std::{collections::BTreeMap, fmt::Display};

use super::settings::{Isolation, RoutingProfile, SiteNetwork};
use crate::records::SecurityRule;

/// Entries that one line lists.
const MAX_LISTED: usize = 8;

/// The entries of each key. A single value is a list of one, and a key that is not set has none.
#[derive(Default)]
struct Keys(BTreeMap<String, Vec<String>>);

impl Keys {
    fn set<T: Display>(&mut self, key: impl Display, values: impl IntoIterator<Item = T>) {
        self.0.insert(key.to_string(), values.into_iter().map(|value| value.to_string()).collect());
    }

    fn profile(&mut self, at: &str, profile: &RoutingProfile) {
        for (key, targets) in
            [("route_target_imports", &profile.imports), ("route_targets_on_exports", &profile.exports)]
        {
            self.set(format_args!("{at}.{key}"), targets);
        }
        self.set(format_args!("{at}.leak_default_route_from_underlay"), [profile.leak_default_route]);
        self.set(format_args!("{at}.leak_tenant_host_routes_to_underlay"), [profile.leak_host_routes]);
        self.set(format_args!("{at}.tenant_leak_communities_accepted"), [profile.leak_communities]);
        self.set(format_args!("{at}.accepted_leaks_from_underlay"), &profile.accepted_leaks);
        self.set(format_args!("{at}.allowed_anycast_prefixes"), &profile.anycast_prefixes);
    }

    /// All but the password.
    fn of(site: &SiteNetwork) -> Self {
        let (mut keys, admin, safeguards) = (Self::default(), &site.admin, site.safeguards);
        let range = |range: &std::ops::RangeInclusive<u32>| [format!("{}-{}", range.start(), range.end())];
        keys.set("asn", [site.asn]);
        keys.set("datacenter_asn", [site.datacenter_asn]);
        keys.set("loopback_prefix", [site.loopbacks]);
        keys.set("admin.prefix", [admin.prefix]);
        keys.set("admin.gateway", [admin.gateway]);
        keys.set("admin.vlan", [admin.vlan]);
        keys.set("admin.vni", [admin.vni]);
        keys.set("admin.vpc_vni", [admin.vpc_vni]);
        keys.set("admin.svi", admin.svi);
        keys.set("vni_pool", range(&site.vnis));
        keys.set("vlan_pool", range(&site.vlans));
        keys.set("route_servers", &site.route_servers);
        keys.set("deny_prefixes", &site.deny_prefixes);
        keys.set("site_fabric_prefixes", &site.site_fabric_prefixes);
        keys.set("anycast_site_prefixes", &site.anycast_site_prefixes);
        keys.set("vpc_isolation", [if site.isolation == Isolation::Open { "open" } else { "mutual" }]);
        keys.set("virtualization", [site.virtualization]);
        keys.set("min_dpu_functioning_links", site.min_dpu_functioning_links);
        keys.set("dhcp_servers", &site.dhcp_servers);
        keys.set("boot_url", &site.boot_url);
        keys.set("domain", [&site.domain]);
        keys.set("mtu", site.mtu);
        keys.set("policy_overrides", site.policy_overrides.iter().map(rule_text));
        let services = site.services.iter().flatten().map(rule_text);
        keys.set("services", services.chain(site.services.as_ref().filter(|all| all.is_empty()).map(|_| "[]".into())));
        keys.set("safeguards.require_dpu_policy", safeguards.require_dpu_policy);
        keys.set("safeguards.password_on_all_dpus", safeguards.password_on_all_dpus);
        keys.set("safeguards.max_group_rules", safeguards.max_group_rules);
        keys.set("safeguards.automatic_walls", safeguards.automatic_walls);
        keys.set("safeguards.max_host_routes", safeguards.max_host_routes);
        if let Some(routed) = &site.routed {
            keys.set("fnn.asn_pool", range(&routed.asns));
            keys.set("fnn.vrf_loopback_prefix", [routed.vrf_loopbacks]);
            keys.set("fnn.common_internal_route_target", routed.common_internal);
            keys.set("fnn.additional_route_target_imports", &routed.additional_imports);
            keys.set("fnn.tenant_host_asn", routed.tenant_host_asn);
            keys.set("fnn.site_global_vpc_vni", routed.site_global_vpc_vni);
            keys.profile("fnn.routing_profile", &routed.profile);
            routed.profiles.iter().for_each(|(name, one)| keys.profile(&format!("fnn.routing_profiles.{name}"), one));
        }
        if let Some(one) = &site.intercept {
            keys.set("traffic_intercept.vtep_prefix", [one.vteps]);
            keys.set("traffic_intercept.bridge_prefix", [one.bridge_prefix]);
            keys.set("traffic_intercept.host_bridge", [&one.host_bridge]);
            keys.set("traffic_intercept.host_bridge_port", [&one.host_bridge_port]);
            keys.set("traffic_intercept.vf_bridge", [&one.vf_bridge]);
            keys.set("traffic_intercept.vf_bridge_port", [&one.vf_bridge_port]);
            keys.set("traffic_intercept.vf_bridge_sf", [&one.vf_bridge_sf]);
            keys.set("traffic_intercept.public_prefixes", &one.public_prefixes);
        }
        keys
    }
}

fn rule_text(rule: &SecurityRule) -> String {
    let end = |prefix: Option<ipnet::IpNet>, ports: Option<(u16, u16)>| {
        let ports = ports.map(
            |(first, last)| if first == last { format!(" port {first}") } else { format!(" ports {first}-{last}") },
        );
        let any = if rule.ipv6 { "::/0" } else { "0.0.0.0/0" };
        prefix.map_or_else(|| any.to_owned(), |prefix| prefix.to_string()) + ports.as_deref().unwrap_or_default()
    };
    let (from, to) = (end(rule.source, rule.source_ports), end(rule.destination, rule.destination_ports));
    let what = format!("{:?} {:?} {:?}", rule.action, rule.direction, rule.protocol).to_lowercase();
    format!("`{}` ({what} from {from} to {to}, priority {})", rule.id, rule.priority)
}

/// Returns one line for each value that is set, and for each entry of a list. A password is not shown.
#[must_use]
pub fn listed_settings(site: &SiteNetwork) -> Vec<String> {
    let mut keys = Keys::of(site);
    if site.leaf_password().is_some() {
        keys.set("fnn.leaf_session_password", ["(not shown)"]);
    }
    let mut lines = Vec::new();
    for (key, values) in keys.0 {
        lines.extend(values.iter().map(|value| format!("network.{key}: {value}")));
    }
    lines
}

/// One line for each key that differs. A password is not shown.
#[must_use]
pub fn changed_settings(old: &SiteNetwork, new: &SiteNetwork) -> Vec<String> {
    let (before, after) = (Keys::of(old).0, Keys::of(new).0);
    let mut lines = Vec::new();
    for key in before.keys().chain(after.keys().filter(|key| !before.contains_key(*key))) {
        let [before, after] = [&before, &after].map(|keys| keys.get(key).map_or(&[][..], Vec::as_slice));
        let change = match (before, after) {
            _ if before == after => continue,
            ([before], [after]) => format!("{before} → {after}"),
            _ => {
                let parts = [only_in("adds", after, before), only_in("drops", before, after)];
                let parts: Vec<String> = parts.into_iter().flatten().collect();
                if parts.is_empty() { "has its entries in another order".to_owned() } else { parts.join("; ") }
            }
        };
        lines.push(format!("network.{key}: {change}"));
    }
    if old.leaf_password() != new.leaf_password() {
        lines.push("network.fnn.leaf_session_password: changes".to_owned());
    }
    lines
}

fn only_in(verb: &str, these: &[String], others: &[String]) -> Option<String> {
    let others: std::collections::HashSet<&String> = others.iter().collect();
    let mut only: Vec<&str> = these.iter().filter(|one| !others.contains(one)).map(String::as_str).collect();
    let more = only.len().checked_sub(MAX_LISTED).filter(|more| *more > 0).map(|more| format!(" and {more} more"));
    only.truncate(MAX_LISTED);
    (!only.is_empty()).then(|| format!("{verb} {}{}", only.join(", "), more.unwrap_or_default()))
}
