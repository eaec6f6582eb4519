//! Choices of rendering that no pair of response and tree shows; most are deliberate differences from NICo.

use std::collections::BTreeMap;

use agent::render::{self, Environment, Expectations, NetworkConfig, TenantPeer, Underlay};
use proto::forge::{Instance, ManagedHostNetworkConfigResponse, ManagedHostQuarantineState, PrefixFilterPolicyEntry};

use serde_yaml::Value;

use super::responses::{TEMPLATES, environment, files, names, response, settings};

fn refusal(response: &ManagedHostNetworkConfigResponse) -> String {
    NetworkConfig::try_from(response).unwrap_err().to_string()
}

#[test]
fn deprecated_types_of_fnn_are_fnn_in_every_respect() {
    let mut response = response("fnn_admin");
    response.network_virtualization_type = Some(5);
    let fnn = files(&response);
    for number in [3, 4] {
        response.network_virtualization_type = Some(number);
        assert_eq!(files(&response), fnn);
    }
}

#[test]
fn a_secondary_dpu_of_an_etv_admin_network_serves_no_host() {
    let mut response = response("etv_admin");
    response.is_primary_dpu = false;
    let files = files(&response);
    assert_eq!(
        files.expected,
        Expectations {
            uplinks: vec!["p0_if".into(), "p1_if".into()],
            min_links: 2,
            route_servers: ["10.41.0.1", "10.41.0.2"].map(|ip| ip.parse().unwrap()).into(),
            ..Expectations::default()
        }
    );
    let settings = settings(&response);
    assert_eq!(names(&settings["interface"]), ["lo", "p0_if", "p1_if", "pf0dpu1_if"]);
    let router = &settings["vrf"]["default"]["router"];
    assert!(router.get("static").is_none());
    assert_eq!(names(&router["bgp"]["address-family"]["ipv4-unicast"]["network"]), ["10.40.0.7/32"]);
}

#[test]
fn texts_that_yaml_takes_for_something_else_stay_texts() {
    let mut response = response("fnn_tenant_leaks");
    for password in ["0x1e3", "on", "null", "1e10", "uplink: p0 # spare", "64500:100", "02:00:00:00:00:10", "~", "12"] {
        response.bgp_leaf_session_password = Some(password.into());
        let underlay = &settings(&response)["vrf"]["default"]["router"]["bgp"]["peer-group"]["underlay"];
        assert_eq!(underlay["password"], password);
    }
}

#[test]
fn ports_are_named_by_the_version_of_hbn() {
    for (version, suffix) in
        [("2.2.0-doca2.7.0", "sf"), ("2.3.0-doca2.8.0", "if"), ("2.10.0", "if"), ("HBN 3.2.0", "if"), ("10.0.0", "if")]
    {
        let environment = Environment { hbn_version: Some(version.parse().unwrap()), ..environment() };
        let named = |ports: &[&str]| ports.iter().map(|port| format!("{port}_{suffix}")).collect::<Vec<_>>();
        for name in ["etv_tenant", "fnn_tenant"] {
            let config = NetworkConfig::try_from(&response(name)).unwrap();
            let files = render::files(&config, &environment, &TEMPLATES).unwrap();
            let document: Value = serde_yaml::from_str(&files.nvue).unwrap();
            let mut ports = names(&document[1]["set"]["interface"]);
            ports.retain(|port| port.starts_with('p'));
            assert_eq!(ports, named(&["p0", "p1", "pf0dpu1", "pf0dpu3", "pf0hpf", "pf0vf0"]), "{version} {name}");
            assert_eq!(files.expected.uplinks, named(&["p0", "p1"]));
            let isolated = render::isolated(&environment, Some(config.underlay()), &TEMPLATES).unwrap();
            let document: Value = serde_yaml::from_str(&isolated.nvue).unwrap();
            assert_eq!(names(&document[1]["set"]["interface"])[1..], named(&["p0", "p1", "pf0hpf"]));
            assert_eq!(isolated.expected.uplinks, named(&["p0", "p1"]));
        }
    }
    let config = NetworkConfig::try_from(&response("etv_tenant")).unwrap();
    let environment = Environment { hbn_version: Some("1.4.0".parse().unwrap()), ..environment() };
    let refused = render::files(&config, &environment, &TEMPLATES).unwrap_err().to_string();
    assert_eq!(refused, "HBN 1.4.0 is too old: files are written for 2.0.0-doca2.5.0 and later");
}

#[test]
fn what_health_is_to_expect_follows_the_configuration() {
    let mut response = response("fnn_tenant_leaks");
    response.min_dpu_functioning_links = Some(1);
    let peer = |vrf: &str, address: &str| TenantPeer { vrf: vrf.into(), address: address.parse().unwrap() };
    assert_eq!(
        files(&response).expected,
        Expectations {
            uplinks: vec!["p0_if".into(), "p1_if".into()],
            min_links: 1,
            evpn_on_uplinks: false,
            route_servers: ["10.41.0.1", "10.41.0.2"].map(|ip| ip.parse().unwrap()).into(),
            tenant_peers: [
                peer("vpc_7001", "10.60.0.3"),
                peer("vpc_7001", "10.50.2.2"),
                peer("vpc_7002", "10.60.0.3"),
                peer("vpc_7002", "10.50.1.6"),
            ]
            .into(),
            dhcp_served: false,
            isolated: false,
        }
    );
    let isolated = render::isolated(&environment(), None, &TEMPLATES).unwrap();
    assert_eq!(isolated.expected, Expectations { isolated: true, ..Expectations::default() });
    assert_eq!(isolated.acknowledge, None);
}

#[test]
fn of_two_instance_versions_the_older_is_acknowledged() {
    let mut response = response("docs_example_etv");
    let acknowledged = |response: &ManagedHostNetworkConfigResponse| {
        let known = files(response).acknowledge.unwrap();
        (known.managed_host.to_string(), known.instance_network.map(|version| version.to_string()), known.instance_id)
    };
    let id = Some("0b0b0b0b-1111-4222-8333-000000000002".to_owned());
    let host = "V4-T1900000000000500".to_owned();
    let own = "V2-T1900000000000300".to_owned();
    assert_eq!(acknowledged(&response), (host.clone(), Some(own.clone()), id.clone()));
    for (embedded, expected) in [
        ("V2-T1900000000000200", "V2-T1900000000000200".to_owned()),
        ("V3-T1900000000000999", own.clone()),
        ("nonsense", own.clone()),
        ("", own.clone()),
    ] {
        response.instance = Some(Instance { network_config_version: embedded.into(), ..Default::default() });
        assert_eq!(acknowledged(&response), (host.clone(), Some(expected), id.clone()));
    }
    response.instance_network_config_version = String::new();
    assert_eq!(acknowledged(&response).1, None);
}

#[test]
fn responses_that_mean_something_else_are_refused_by_name() {
    #[derive(serde::Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Refused {
        of: String,
        change: BTreeMap<String, serde_json::Value>,
        fault: String,
    }
    let cases: Vec<Refused> = serde_yaml::from_str(include_str!("refused_responses.yaml")).unwrap();
    assert!(cases.len() >= 22, "only {} were read", cases.len());
    for Refused { of, change, fault } in cases {
        let response = testbed::changed(&response(&of), &change).unwrap();
        assert_eq!(refusal(&response), fault);
    }
}

#[test]
fn unused_fields_hold_up_no_quarantine_and_no_admin_network() {
    let broken = |name| {
        let mut broken = response(name);
        let too_many = (0..3000).map(|number| format!("10.0.{}.{}", number / 250, number % 250));
        broken.network_security_policy_overrides[0].src_prefixes = too_many.collect();
        let group = broken.tenant_interfaces[1].network_security_group.as_mut().unwrap();
        group.rules[0].rule.as_mut().unwrap().protocol = 77;
        broken
    };
    for (name, list) in [
        ("etv_tenant_group", "p0005_0_security_group_ipv4_host_egress"),
        ("fnn_tenant_group", "p0005_0_security_group_ipv4_host_egress"),
    ] {
        let mut quarantined = broken(name);
        let fault =
            "tenant_interfaces[1].network_security_group.rules[0] (web).rule.protocol is 77, which has no meaning";
        assert_eq!(refusal(&quarantined), fault);
        quarantined.managed_host_config.as_mut().unwrap().quarantine_state =
            Some(ManagedHostQuarantineState::default());
        let acls = settings(&quarantined)["acl"].clone();
        let first = &acls["p0004_security_policy_override_ipv4_host_egress"]["rule"]["65535"];
        assert!(first["action"]["deny"].is_mapping());
        assert_eq!(names(&acls[list]["rule"]), ["65535"]);
    }

    let mut admin = broken("etv_tenant_group");
    admin.use_admin_network = true;
    admin.is_primary_dpu = true;
    admin.admin_interface = response("etv_admin").admin_interface;
    admin.deny_prefixes = vec!["nothing".into()];
    assert_eq!(
        names(&settings(&admin)["interface"]),
        ["lo", "p0_if", "p1_if", "pf0dpu1_if", "pf0dpu3_if", "pf0hpf_if", "vlan30"]
    );
    admin.deny_prefixes = Vec::new();
    admin.network_virtualization_type = Some(5);
    assert_eq!(refusal(&admin), "network_security_policy_overrides expand to 12000 ACL rules, more than 10000");
    admin.network_security_policy_overrides = Vec::new();
    admin.admin_interface = response("fnn_admin").admin_interface;
    assert_eq!(
        names(&settings(&admin)["acl"]),
        ["dhcp_flood_prevention", "p0001_0_services_ipv4", "p0002_0_walls_ipv4"]
    );

    let mut tenant = response("etv_tenant");
    tenant.admin_interface.get_or_insert_default().gateway = String::new();
    tenant.routing_profile.as_mut().unwrap().accepted_leaks_from_underlay =
        vec![PrefixFilterPolicyEntry { prefix: "nothing".into() }];
    assert_eq!(files(&tenant).nvue, files(&response("etv_tenant")).nvue);
    tenant.network_virtualization_type = Some(5);
    assert_eq!(refusal(&tenant), "routing_profile.accepted_leaks_from_underlay[0] is \"nothing\", not an IP prefix");
}

#[test]
fn a_route_server_and_a_host_share_an_address_across_vrfs() {
    let mut response = response("fnn_tenant");
    response.route_servers = vec![response.tenant_interfaces[0].ip.clone()];
    assert!(!files(&response).nvue.is_empty());
}

#[test]
fn the_underlay_is_known_whatever_else_is_wrong() {
    let mut response = response("fnn_tenant_leaks");
    let whole = NetworkConfig::try_from(&response).unwrap();
    response.tenant_interfaces.clear();
    response.deny_prefixes = vec!["nothing".into()];
    response.managed_host_config_version = String::new();
    assert!(NetworkConfig::try_from(&response).is_err());
    assert_eq!(Underlay::try_from(&response).as_ref(), Ok(whole.underlay()));
    response.asn = 0;
    assert_eq!(Underlay::try_from(&response).unwrap_err().to_string(), "asn is missing");
}

#[test]
fn an_isolated_dpu_takes_the_routes_that_its_network_took() {
    for (name, inbound, lists) in [
        ("etv_tenant", Some("FORGE_FROM_UNDERLAY"), &["FORGE_FROM_UNDERLAY", "OWN_LOOPBACK"][..]),
        ("fnn_tenant", None, &["OWN_LOOPBACK"]),
    ] {
        let config = NetworkConfig::try_from(&response(name)).unwrap();
        let text = render::isolated(&environment(), Some(config.underlay()), &TEMPLATES).unwrap().nvue;
        let document: Value = serde_yaml::from_str(&text).unwrap();
        let set = &document[1]["set"];
        let group = |set: &Value| set["vrf"]["default"]["router"]["bgp"]["peer-group"]["underlay"].clone();
        let policy = |set: &Value| group(set)["address-family"]["ipv4-unicast"]["policy"].clone();
        assert_eq!(policy(set)["inbound"]["prefix-list"].as_str(), inbound);
        assert_eq!(policy(set)["outbound"]["prefix-list"], "OWN_LOOPBACK");
        assert_eq!(policy(set).get("inbound"), policy(&settings(&response(name))).get("inbound"));
        assert_eq!(names(&set["router"]["policy"]["prefix-list"]), lists);
    }
}

#[test]
fn a_password_is_in_the_file_and_nowhere_else() {
    let mut response = response("fnn_tenant_leaks");
    response.bgp_leaf_session_password = Some("s3cret: #x".into());
    let config = NetworkConfig::try_from(&response).unwrap();
    let files = render::files(&config, &environment(), &TEMPLATES).unwrap();
    assert!(files.nvue.contains("password: 's3cret: #x'"));
    assert!(!format!("{config:?}{files:?}").contains("s3cret"));
    response.bgp_leaf_session_password = Some("s3cret\n".into());
    assert_eq!(refusal(&response), "bgp_leaf_session_password has a control character");
}

#[test]
fn a_field_that_is_not_carried_out_refuses_all_but_a_quarantine() {
    let mut response = response("fnn_tenant");
    response.unknown_fields = vec!["service_interfaces (field 121)".into()];
    assert_eq!(refusal(&response), "service_interfaces (field 121) is set, and this agent does not carry it out");
    response.managed_host_config.as_mut().unwrap().quarantine_state = Some(ManagedHostQuarantineState::default());
    assert!(settings(&response)["interface"]["pf0hpf_if"]["link"]["state"]["down"].is_mapping());
}

#[test]
fn blackholes_are_those_that_the_controller_lists_or_else_the_fabric() {
    let mut response = response("fnn_tenant");
    response.site_fabric_prefixes = ["10.50.0.0/16", "10.51.0.0/16", "2001:db8::/32"].map(str::to_owned).into();
    let vrf = format!("vpc_{}", response.tenant_interfaces[0].vpc_vni);
    for (listed, expected) in [
        (None, &["10.50.0.0/15", "2001:db8::/32"][..]),
        (Some(vec!["172.16.0.0/12".to_owned()]), &["172.16.0.0/12"]),
        (Some(Vec::new()), &[]),
    ] {
        response.site_fabric_null_routes = listed.map(|items| proto::common::StringList { items });
        assert_eq!(names(&settings(&response)["vrf"][&vrf]["router"]["static"]), expected);
    }
}
