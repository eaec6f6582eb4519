//! Ports with IPv6 only, and what tells a host its IPv6 address.

use agent::render::{self, Dhcp, DhcpServer, DhcpSettings, Environment, NetworkConfig};
use proto::forge::ManagedHostNetworkConfigResponse;
use serde_json::{Value, json};

use crate::responses::{TEMPLATES, names, response, settings};

fn ipv6_only(virtualization: i32) -> ManagedHostNetworkConfigResponse {
    let port = json!({
        "vlan_id": 100, "vni": 7, "vpc_vni": 42, "is_l2_segment": virtualization == 0,
        "vpc_routing_profile": { "leak_tenant_host_routes_to_underlay": true },
        "ipv6_interface_config": { "ip": "2001:db8::5", "interface_prefix": "2001:db8::4/127" },
    });
    ManagedHostNetworkConfigResponse {
        network_virtualization_type: Some(virtualization),
        tenant_interfaces: vec![serde_json::from_value(port).unwrap()],
        ..response("fnn_dual_stack")
    }
}

fn environment(server: DhcpServer, ipv6: bool) -> Environment {
    Environment { dhcp: DhcpSettings { server, ipv6, ..Default::default() }, ..Default::default() }
}

#[test]
fn a_port_with_ipv6_only_has_nothing_of_ipv4() {
    let (etv, fnn) = (settings(&ipv6_only(0)), settings(&ipv6_only(5)));
    assert_eq!(names(&etv["interface"]["vlan100"]["ip"]), ["address"]);
    assert_eq!(names(&etv["interface"]["vlan100"]["ip"]["address"]), ["2001:db8::4/127"]);
    assert_eq!(names(&etv["interface"]["pf0hpf_if"]["acl"]["dhcpv6_flood_prevention"]), ["inbound"]);
    assert_eq!(names(&fnn["interface"]["pf0hpf_if"]["ip"]["address"]), ["2001:db8::4/127"]);
    assert_eq!(names(&fnn["vrf"]["vpc_42"]["router"]["bgp"]["neighbor"]), ["2001:db8::5"]);
    let leaked = &fnn["router"]["policy"]["prefix-list"]["ALLOW_TO_UNDERLAY_PREFIX_LIST"];
    assert!(leaked.is_mapping() && !format!("{leaked:?}").contains("2001:"), "{leaked:?}");
}

#[test]
fn a_server_with_nothing_to_serve_is_stopped() {
    let config = NetworkConfig::try_from(&ipv6_only(0)).unwrap();
    for (server, ipv6, serves) in [
        (DhcpServer::Dhcpd, false, false),
        (DhcpServer::Nico, false, false),
        (DhcpServer::Kea, false, false),
        (DhcpServer::Kea, true, true),
    ] {
        let files = render::files(&config, &environment(server, ipv6), &TEMPLATES).unwrap();
        assert_eq!((matches!(files.dhcp, Dhcp::Serve(_)), files.expected.dhcp_served), (serves, serves), "{server:?}");
    }
}

#[test]
fn an_isolated_host_gets_no_ipv6_address() {
    let files = render::isolated(&environment(DhcpServer::Kea, true), None, &TEMPLATES).unwrap();
    let kea: Value = serde_json::from_str(&files.dhcp.files().unwrap().beside[0].text).unwrap();
    assert_eq!([&kea["Dhcp6"]["subnet6"], &kea["Dhcp6"]["interfaces-config"]["interfaces"]], [&json!([]); 2]);
}

#[test]
fn a_second_port_that_does_not_fit_is_refused_by_field() {
    for (ipv4, ip, gateway, fault) in [
        ("10.0.0.2", "2001:db8::7", "2001:db8::6/127", "gateway"),
        ("", "2001:db8::7", "", "gateway"),
        ("", "2001:db8::9", "2001:db8::6/127", "ipv6_interface_config.ip: 2001:db8::9 is not in 2001:db8::6/127"),
        ("", "2001:db8::5", "2001:db8::4/127", "ipv6_interface_config.ip: another port has 2001:db8::5"),
        ("", "2001:db8::7", "2001:db8::6/127", "ipv6_interface_config.interface_prefix: `vlan100` serves"),
    ] {
        let mut response = ipv6_only(0);
        let port = json!({
            "function_type": 1, "virtual_function_id": 0, "vlan_id": 100, "vni": 7, "is_l2_segment": true, "ip": ipv4,
            "ipv6_interface_config": { "ip": ip, "interface_prefix": gateway },
        });
        response.tenant_interfaces.push(serde_json::from_value(port).unwrap());
        let error = match NetworkConfig::try_from(&response) {
            Ok(config) => {
                render::files(&config, &environment(DhcpServer::Kea, true), &TEMPLATES).unwrap_err().to_string()
            }
            Err(error) => error.to_string(),
        };
        assert!(error.contains(&format!("tenant_interfaces[1].{fault}")), "{error}");
    }
}
