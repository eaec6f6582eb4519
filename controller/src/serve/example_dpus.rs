//! Examples of DPUs' configurations. Plans prove templates on them, because the site's next tenant may need a part of a
//! template that no DPU uses now.

use proto::forge::{
    ManagedHostNetworkConfigResponse, NetworkSecurityGroupRuleAction as Action,
    NetworkSecurityGroupRuleDirection as Direction, NetworkSecurityGroupRuleProtocol as Protocol,
    VpcVirtualizationType,
};
use serde_json::{Value, from_value, json};

type Example = serde_json::Result<ManagedHostNetworkConfigResponse>;

/// Returns the configuration of a DPU whose tenant has one port.
pub(super) fn plain(is_routed: bool) -> Example {
    let kind = if is_routed { VpcVirtualizationType::Fnn } else { VpcVirtualizationType::EthernetVirtualizer };
    from_value(json!({
        "asn": 65_001,
        "datacenter_asn": 65_001,
        "managed_host_config": { "loopback_ip": "192.0.2.1" },
        "managed_host_config_version": "V1-T1",
        "host_interface_id": "00000000-0000-4000-8000-000000000001",
        "is_primary_dpu": true,
        "vpc_isolation_behavior": 1,
        "network_virtualization_type": kind as i32,
        "site_fabric_prefixes": ["198.51.100.0/24"],
        "tenant_interfaces": [{
            "vlan_id": 100,
            "vni": 10_001,
            "vpc_vni": 10_000,
            "is_l2_segment": !is_routed,
            "source_check": true,
            "gateway": if is_routed { "198.51.100.2/31" } else { "198.51.100.1/25" },
            "ip": "198.51.100.3",
            "interface_prefix": "198.51.100.3/32",
            "vpc_prefixes": ["198.51.100.0/25"],
            "vpc_routing_profile": {},
        }],
    }))
}

/// Adds a route server, and a second port with IPv6, a peer, a stateful group, anycast addresses and leaked routes.
pub(super) fn with_all_features(is_routed: bool) -> Example {
    let mut example = plain(is_routed)?;
    example.route_servers = vec!["192.0.2.5".to_owned()];
    example.anycast_site_prefixes = vec!["203.0.113.0/28".to_owned()];
    example.stateful_acls_enabled = true;
    let rules = [
        rule(Direction::NsgRuleDirectionIngress, Action::NsgRuleActionDeny, "src", 19),
        rule(Direction::NsgRuleDirectionIngress, Action::NsgRuleActionPermit, "dst", 443),
        rule(Direction::NsgRuleDirectionEgress, Action::NsgRuleActionDeny, "dst", 25),
        rule(Direction::NsgRuleDirectionEgress, Action::NsgRuleActionPermit, "src", 5000),
    ];
    let profile = json!({
        "leak_default_route_from_underlay": true,
        "leak_tenant_host_routes_to_underlay": true,
        "tenant_leak_communities_accepted": true,
        "accepted_leaks_from_underlay": [{ "prefix": "203.0.113.128/25" }],
        "allowed_anycast_prefixes": [{ "prefix": "2001:db8:a::/64" }],
    });
    let ipv6 = json!({ "ip": "2001:db8::3", "interface_prefix": "2001:db8::1/64", "svi_ip": "2001:db8::2/64" });
    example.tenant_interfaces.push(from_value(json!({
        "function_type": 1,
        "virtual_function_id": 0,
        "vlan_id": 101,
        "vni": 10_003,
        "vpc_vni": 10_002,
        "is_l2_segment": true,
        "gateway": "198.51.100.129/26",
        "svi_ip": "198.51.100.130/26",
        "ip": "198.51.100.131",
        "interface_prefix": "198.51.100.131/32",
        "ipv6_interface_config": ipv6,
        "boot_service_url": "http://192.0.2.80:8080",
        "vpc_prefixes": ["198.51.100.128/26", "2001:db8::/64"],
        "vpc_peer_prefixes": ["198.51.100.192/26"],
        "vpc_peer_vnis": [10_004],
        "vpc_routing_profile": profile,
        "network_security_group": { "id": "example", "stateful_egress": true, "rules": rules },
    }))?);
    Ok(example)
}

/// Returns a rule for one TCP port at the `end` `src` or `dst`.
fn rule(direction: Direction, action: Action, end: &str, port: u16) -> Value {
    json!({
        "rule": {
            "direction": direction as i32,
            "action": action as i32,
            "protocol": Protocol::NsgRuleProtoTcp as i32,
            format!("{end}_port_start"): port,
            format!("{end}_port_end"): port,
        },
        "src_prefixes": ["0.0.0.0/0"],
        "dst_prefixes": ["0.0.0.0/0"],
    })
}
