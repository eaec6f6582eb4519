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
    let within_new_walls = |former: FlatInterfaceConfig| {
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
    Some(ManagedHostNetworkConfigResponse {
        tenant_interfaces: runs.tenant_interfaces.into_iter().map(within_new_walls).collect(),
        vpc_vni: runs.vpc_vni,
        stateful_acls_enabled: runs.stateful_acls_enabled,
        instance_network_config_version: runs.instance_network_config_version,
        instance: runs.instance,
        ..wanted.clone()
    })
}
