//! What a DPU runs while NVUE refuses a tenant's change: the site's new policy around the tenant's former network. Pure.

use proto::forge::{FlatInterfaceConfig, ManagedHostNetworkConfigResponse};

/// `wanted` with the interfaces, groups and versions of the instance as it `runs`. `None` unless both are of one instance.
pub(super) fn with_former_rules(
    wanted: &ManagedHostNetworkConfigResponse,
    runs: ManagedHostNetworkConfigResponse,
) -> Option<ManagedHostNetworkConfigResponse> {
    if wanted.use_admin_network || runs.use_admin_network || wanted.instance_id != runs.instance_id {
        return None;
    }
    let within_new_walls = |mut former: FlatInterfaceConfig| {
        drop_left_addresses(&mut former, wanted);
        match wanted.tenant_interfaces.iter().find(|new| new.vpc_vni == former.vpc_vni) {
            Some(new) => FlatInterfaceConfig {
                vpc_peer_prefixes: new.vpc_peer_prefixes.clone(),
                vpc_peer_vnis: new.vpc_peer_vnis.clone(),
                vpc_routing_profile: new.vpc_routing_profile.clone(),
                source_check: new.source_check,
                ..former
            },
            // Nothing says which peers its VPC still has.
            None => FlatInterfaceConfig { vpc_peer_prefixes: Vec::new(), vpc_peer_vnis: Vec::new(), ..former },
        }
    };
    // A bridged DPU is not sent the settings of a routed one.
    let same_kind = wanted.network_virtualization_type == runs.network_virtualization_type;
    let routing = if same_kind { wanted } else { &runs }.clone();
    Some(ManagedHostNetworkConfigResponse {
        network_virtualization_type: routing.network_virtualization_type,
        asn: routing.asn,
        common_internal_route_target: routing.common_internal_route_target,
        additional_route_target_imports: routing.additional_route_target_imports,
        tenant_host_asn: routing.tenant_host_asn,
        site_global_vpc_vni: routing.site_global_vpc_vni,
        bgp_leaf_session_password: routing.bgp_leaf_session_password,
        routing_profile: routing.routing_profile,
        site_fabric_null_routes: routing.site_fabric_null_routes,
        tenant_interfaces: runs.tenant_interfaces.into_iter().map(within_new_walls).collect(),
        vpc_vni: runs.vpc_vni,
        stateful_acls_enabled: runs.stateful_acls_enabled,
        instance_network_config_version: runs.instance_network_config_version,
        instance: runs.instance,
        ..wanted.clone()
    })
}

/// Removes the public addresses that `wanted` lacks, which may be routed to another server by now. Returns true if the
/// interface had any.
pub(super) fn drop_left_addresses(former: &mut FlatInterfaceConfig, wanted: &ManagedHostNetworkConfigResponse) -> bool {
    let had = former.public_addresses.len();
    former
        .public_addresses
        .retain(|address| wanted.tenant_interfaces.iter().any(|new| new.public_addresses.contains(address)));
    former.public_addresses.len() < had
}
