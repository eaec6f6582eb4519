//! What controllers answer in tests for a tenant's host.

use proto::forge::ManagedHostNetworkConfigResponse;
use serde_json::{Value, json};

use crate::answers::answer;

/// The configuration of a number with one bridged port, whose fields `more` adds to. VPCs are in 10.20.0.0/14.
pub(crate) fn rented(number: u8, more: &Value) -> ManagedHostNetworkConfigResponse {
    let mut port = json!({
        "vlan_id": 100, "vni": 10_001, "vpc_vni": 10_000, "is_l2_segment": true, "source_check": true,
        "gateway": "10.20.0.1/24", "ip": "10.20.0.3", "vpc_prefixes": ["10.20.0.0/24"],
    });
    more.as_object().unwrap().iter().for_each(|(key, value)| port[key] = value.clone());
    ManagedHostNetworkConfigResponse {
        use_admin_network: false,
        tenant_interfaces: vec![serde_json::from_value(port).unwrap()],
        site_fabric_prefixes: vec!["10.20.0.0/14".into()],
        stateful_acls_enabled: true,
        instance_id: Some(serde_json::from_value(json!({ "value": "i-1" })).unwrap()),
        instance_network_config_version: format!("V{number}-T{number}"),
        ..answer(number)
    }
}

/// A configuration whose host is in quarantine.
pub(crate) fn quarantined(mut config: ManagedHostNetworkConfigResponse) -> ManagedHostNetworkConfigResponse {
    config.managed_host_config.as_mut().unwrap().quarantine_state = Some(Default::default());
    config
}
