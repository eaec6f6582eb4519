//! A public address comes and goes without disturbing the host.

use serde_json::json;

use crate::{sim::new_dpu, tenants::rented};

#[tokio::test]
async fn only_a_change_of_more_than_public_addresses_restarts_dhcp_and_has_to_settle() {
    let (controller, mut dpu) = new_dpu();
    let private = rented(1, &json!({ "network_security_group": { "id": "web" } }));
    controller.wants(private.clone());
    dpu.agent().pass().await;
    assert!(controller.last_report().software.unwrap().routes_public_bridged);
    // The first change was long ago.
    let mut marker: serde_json::Value = serde_json::from_str(&dpu.read("state/applied/marker.json").unwrap()).unwrap();
    marker["since"] = "2020-01-01T00:00:00Z".into();
    dpu.write("state/applied/marker.json", &marker.to_string());
    dpu.configure(&json!({ "period": { "post_config_check_secs": 600 } }));
    let mut agent = dpu.agent();
    agent.pass().await;

    for (version, addresses, changes_more) in [
        ("V2-T2", vec!["203.0.113.7".to_owned()], false),
        ("V3-T3", vec![], false),
        ("V4-T4", vec!["203.0.113.7".to_owned()], true),
    ] {
        let mut config = private.clone();
        config.instance_network_config_version = version.into();
        config.tenant_interfaces[0].public_addresses.clone_from(&addresses);
        if changes_more {
            config.deny_prefixes.push("172.16.0.0/12".into());
        }
        controller.wants(config);
        dpu.commands();
        agent.pass().await;
        let report = controller.last_report();
        assert_eq!(report.instance_network_config_version(), version);
        let is_routed = dpu.running().at(&["vrf", "default", "router", "static", "203.0.113.7/32"]).is_some();
        assert_eq!(is_routed, !addresses.is_empty(), "{version}");
        let commands = dpu.commands();
        let calls_of_nv = commands.iter().filter(|line| line.starts_with("nv ")).count();
        assert_eq!(calls_of_nv, if changes_more { 9 } else { 7 }, "{commands:?}");
        assert!(commands.iter().any(|line| line.ends_with("--confirm-yes")), "{commands:?}");
        assert_eq!(commands.iter().any(|line| line.contains("restart")), changes_more, "{version}");
        let settles = report.dpu_health.unwrap().alerts.iter().any(|alert| alert.id == "PostConfigCheckWait");
        assert_eq!(settles, changes_more, "{version}");
    }
}
