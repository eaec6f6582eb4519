//! Finds out what public addresses change in NVUE's file, and whether templates carry them out at all.

use proto::forge::{
    FlatInterfaceConfig, ManagedHostNetworkConfigResponse, VpcIsolationBehaviorType, VpcVirtualizationType,
};

use super::{
    Environment, NetworkConfig, Templates,
    nvue::{self, ProvedText},
};

/// The kinds of VPC in which templates route a public address.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct PublicRouting {
    pub(crate) bridged: bool,
    pub(crate) routed: bool,
}

impl PublicRouting {
    pub(crate) const BUILT_IN: Self = Self { bridged: true, routed: true };

    /// Tries samples, because the controller has to know the result before the host has a tenant.
    pub(crate) fn of(environment: &Environment, templates: &Templates) -> Self {
        Self {
            bridged: routes_sample(VpcVirtualizationType::EthernetVirtualizer, environment, templates),
            routed: routes_sample(VpcVirtualizationType::Fnn, environment, templates),
        }
    }
}

/// Renders NVUE's file as it would be without public addresses. Returns `None` if the response has none.
pub(crate) fn nvue_without_public_addresses(
    response: &ManagedHostNetworkConfigResponse,
    environment: &Environment,
    templates: &Templates,
) -> Option<String> {
    if response.tenant_interfaces.iter().all(|port| port.public_addresses.is_empty()) {
        return None;
    }
    Some(render(&without_public_addresses(response), environment, templates)?.text)
}

/// Returns true if the sample keeps the walls, and loses no way because of its address.
fn routes_sample(kind: VpcVirtualizationType, environment: &Environment, templates: &Templates) -> bool {
    let sample = sample(kind);
    let Some(public) = render(&sample, environment, templates) else { return false };
    let Some(private) = render(&without_public_addresses(&sample), environment, templates) else { return false };
    public.lost_ways == private.lost_ways
}

fn render(
    response: &ManagedHostNetworkConfigResponse,
    environment: &Environment,
    templates: &Templates,
) -> Option<ProvedText> {
    nvue::render(&NetworkConfig::try_from(response).ok()?, environment, templates).ok()
}

fn without_public_addresses(response: &ManagedHostNetworkConfigResponse) -> ManagedHostNetworkConfigResponse {
    let mut private = response.clone();
    for port in &mut private.tenant_interfaces {
        port.public_addresses.clear();
    }
    private
}

/// Returns the smallest configuration with a public address. It is never applied.
fn sample(kind: VpcVirtualizationType) -> ManagedHostNetworkConfigResponse {
    let mut port = FlatInterfaceConfig {
        vlan_id: 100,
        vni: 10_001,
        vpc_vni: 10_000,
        is_l2_segment: kind != VpcVirtualizationType::Fnn,
        gateway: "198.51.100.0/31".into(),
        ip: "198.51.100.1".into(),
        source_check: true,
        public_addresses: vec!["203.0.113.1".into()],
        ..Default::default()
    };
    port.network_security_group.get_or_insert_default().id = "sample".into();
    port.vpc_routing_profile.get_or_insert_default().leak_default_route_from_underlay = true;
    let mut response = ManagedHostNetworkConfigResponse {
        asn: 64_512,
        datacenter_asn: 64_513,
        managed_host_config_version: "V1-T1".into(),
        instance_network_config_version: "V1-T1".into(),
        network_virtualization_type: Some(kind.into()),
        vpc_isolation_behavior: VpcIsolationBehaviorType::VpcIsolationMutual.into(),
        tenant_interfaces: vec![port],
        ..Default::default()
    };
    response.managed_host_config.get_or_insert_default().loopback_ip = "192.0.2.1".into();
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns what the templates can do if one of them knows nothing of public addresses.
    fn with_older(template: &str) -> PublicRouting {
        let older = Templates::shipped().filter(|(name, _)| *name == template);
        let files = older.map(|(name, text)| (name.to_owned(), text.replace("public_routes|default([])", "[]")));
        PublicRouting::of(&Environment::default(), &Templates::from_files(files.collect()).unwrap())
    }

    #[test]
    fn templates_count_for_the_kinds_of_vpc_in_which_they_route_the_sample() {
        assert_eq!(with_older("nvue/etv.nv.j2"), PublicRouting::BUILT_IN);
        assert_eq!(with_older("nvue/fnn_policy.nv.j2"), PublicRouting { bridged: true, routed: false });
        assert_eq!(with_older("nvue/base.nv.j2"), PublicRouting { bridged: false, routed: false });
    }
}
