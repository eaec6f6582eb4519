//! What controllers answer in tests: a row of configurations for the admin network.

use proto::forge::{self, FlatInterfaceConfig, ManagedHostNetworkConfig, ManagedHostNetworkConfigResponse};

/// The configuration of a number, an ETV admin network: `V1-T1` has the loopback address 192.0.2.11 and the host address
/// 198.51.100.49, `V2-T2` those that follow, and so on.
pub(crate) fn answer(number: u8) -> ManagedHostNetworkConfigResponse {
    let host = format!("198.51.100.{}", 48 + number);
    ManagedHostNetworkConfigResponse {
        asn: 4_200_000_101,
        managed_host_config: Some(ManagedHostNetworkConfig {
            loopback_ip: format!("192.0.2.{}", 10 + number),
            quarantine_state: None,
        }),
        managed_host_config_version: format!("V{number}-T{number}"),
        use_admin_network: true,
        is_primary_dpu: true,
        enable_dhcp: true,
        host_interface_id: Some("3912c59c-8fc0-400d-b05f-7bf62405018f".into()),
        vpc_isolation_behavior: forge::VpcIsolationBehaviorType::VpcIsolationMutual.into(),
        network_virtualization_type: Some(0),
        admin_interface: Some(FlatInterfaceConfig {
            vlan_id: 14,
            gateway: "198.51.100.1/24".into(),
            interface_prefix: format!("{host}/32"),
            ip: host,
            prefix: "198.51.100.0/24".into(),
            fqdn: "host-7.example.net".into(),
            is_l2_segment: true,
            ..FlatInterfaceConfig::default()
        }),
        ..ManagedHostNetworkConfigResponse::default()
    }
}
