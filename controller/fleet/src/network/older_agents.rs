//! Puts the site's walls into the fields that every agent knows, for those that do not read `walls`. Pure.
//!
//! Such an agent evaluates `deny_prefixes`, the overrides and the groups in this order, and denies the fabric only where
//! none of them has permitted a packet. So the walls become the first overrides. Overrides hold for all ports of a host.

use ipnet::IpNet;
use proto::forge;
use traffic::{Addresses, Match};

use super::{port_group::wire_rule, settings::SiteNetwork};
use crate::records::{SecurityRule, TrafficAction, TrafficDirection};

/// Closes in a DPU's configuration what an agent that ignores `walls` and `source_check` would leave open.
pub fn close_walls_by_overrides(site: &SiteNetwork, response: &mut forge::ManagedHostNetworkConfigResponse) {
    let routed = response.network_virtualization_type() == forge::VpcVirtualizationType::Fnn;
    let ports = match &response.admin_interface {
        // Such an agent has no lists on a bridged admin network.
        _ if response.use_admin_network && !routed => return,
        Some(admin) if response.use_admin_network => std::slice::from_ref(admin),
        _ => &response.tenant_interfaces[..],
    };
    let own = || ports.iter().flat_map(|port| nets(&port.vpc_prefixes));
    let peers = ports.iter().flat_map(|port| nets(&port.vpc_peer_prefixes));
    let denied = Addresses::from_iter(site.deny_prefixes.iter().copied()).without(own().filter(|_| !routed));
    let closed = Addresses::from_iter(site.closed_fabric().iter().copied()).without(own().chain(peers));
    let closed = closed.with(denied.prefixes()).with(site.infrastructure().map(|(prefix, _)| prefix));
    let services = site.open_services().map(SecurityRule::packets).filter(|one| closed.overlaps(one.destination));
    let services: Vec<Match> = services.collect();

    let mut rules = Vec::new();
    let mut add = |id: &str, direction, action, packets| {
        rules.push(SecurityRule::of(format!("site-{id}-{}", rules.len() + 1), direction, action, packets));
    };
    if !response.use_admin_network && ports.iter().all(|port| port.source_check) {
        let profiles = ports.iter().filter_map(|port| port.vpc_routing_profile.as_ref());
        let of_vpcs = profiles.flat_map(|profile| &profile.allowed_anycast_prefixes);
        let anycast = of_vpcs.filter_map(|entry| entry.prefix.parse().ok()).chain(site.anycast_site_prefixes.clone());
        let public = site.intercept.iter().flat_map(|intercept| intercept.public_prefixes.clone());
        let forged = Addresses::all_but(own().chain(anycast).chain(public).chain(traffic::unrouted_sources()));
        for prefix in forged.prefixes() {
            add("source", TrafficDirection::Egress, TrafficAction::Deny, Match::to(prefix).reversed());
        }
    }
    // An override that permits ends the evaluation before the rules that track connections, so replies need one, too.
    for (direction, is_reply) in [(TrafficDirection::Egress, false), (TrafficDirection::Ingress, true)] {
        for service in services.iter().map(|service| if is_reply { service.reversed() } else { *service }) {
            let overrides = SecurityRule::in_order(&site.policy_overrides, direction);
            let list = overrides.map(|rule| (rule.packets(), rule.action)).chain([(service, TrafficAction::Permit)]);
            for (packets, action) in traffic::narrowed(service, list) {
                add("service", direction, action, packets);
            }
        }
    }
    for prefix in closed.prefixes() {
        add("wall", TrafficDirection::Egress, TrafficAction::Deny, Match::to(prefix));
    }
    rules.extend(site.policy_overrides.iter().cloned());
    // Not every agent keeps the order of equal priorities.
    let walls = rules.len() - site.policy_overrides.len();
    rules[walls..].sort_by_key(|rule| rule.priority);
    rules.iter_mut().zip(0..).for_each(|(rule, place)| rule.priority = place);
    response.network_security_policy_overrides = rules.iter().map(wire_rule).collect();

    // The list of these comes before the overrides: it would deny the services, and permit all of a bridged VPC.
    let denies_service = site
        .deny_prefixes
        .iter()
        .any(|denied| services.iter().any(|service| service.intersection(&Match::to(*denied)).is_some()));
    if denies_service || (!routed && rules.iter().any(|rule| !rule.id.starts_with("site-wall-"))) {
        response.deny_prefixes.clear();
    }
}

fn nets(texts: &[String]) -> impl Iterator<Item = IpNet> {
    texts.iter().filter_map(|text| text.parse().ok())
}
