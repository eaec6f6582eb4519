//! Access lists and their rules, as no pair of response and tree shows them.

use proto::forge::{
    FlatInterfaceNetworkSecurityGroupConfig, ManagedHostNetworkConfigResponse, ManagedHostQuarantineState,
    NetworkSecurityGroupRuleAttributes, ResolvedNetworkSecurityGroupRule,
};
use serde_yaml::Value;
use testbed::{AccessLists, Probe};

use super::responses::{files, names, response, settings};

/// Number, action and destination of each rule of a list.
fn rules(settings: &Value, list: &str) -> Vec<(u32, &'static str, String)> {
    let rules = settings["acl"][list]["rule"].as_mapping().unwrap_or_else(|| panic!("no list {list}"));
    let rule = |(number, rule): (&Value, &Value)| {
        let action = if rule["action"]["permit"].is_mapping() { "permit" } else { "deny" };
        let destination = rule["match"]["ip"]["dest-ip"].as_str().unwrap_or_default();
        (number.as_str().unwrap().parse().unwrap(), action, destination.to_owned())
    };
    rules.iter().map(rule).collect()
}

fn deny(priority: u32, destination: &str) -> ResolvedNetworkSecurityGroupRule {
    ResolvedNetworkSecurityGroupRule {
        rule: Some(NetworkSecurityGroupRuleAttributes {
            direction: 2,
            protocol: 1,
            action: 1,
            priority,
            ..Default::default()
        }),
        src_prefixes: vec!["0.0.0.0/0".into()],
        dst_prefixes: vec![destination.into()],
    }
}

fn group(id: &str, rules: Vec<ResolvedNetworkSecurityGroupRule>) -> Option<FlatInterfaceNetworkSecurityGroupConfig> {
    Some(FlatInterfaceNetworkSecurityGroupConfig { id: id.into(), rules, ..Default::default() })
}

#[test]
fn a_quarantined_host_on_the_admin_network_of_etv_is_blocked() {
    let mut response = response("etv_admin");
    assert_eq!(names(&settings(&response)["acl"]), ["p0001_0_services_ipv4", "p0002_0_walls_ipv4"]);
    response.managed_host_config.as_mut().unwrap().quarantine_state = Some(ManagedHostQuarantineState::default());
    let settings = settings(&response);
    let lists = [
        "p0004_security_policy_override_ipv4_host_egress",
        "p0004_security_policy_override_ipv4_host_ingress",
        "p0004_security_policy_override_ipv6_host_egress",
        "p0004_security_policy_override_ipv6_host_ingress",
    ];
    assert_eq!(names(&settings["acl"]), lists);
    assert_eq!(names(&settings["interface"]["pf0hpf_if"]["acl"]), lists);
    assert_eq!(rules(&settings, lists[0]), [(65535, "deny", String::new())]);
    assert_eq!(rules(&settings, lists[3]), [(65535, "deny", String::new())]);
}

#[test]
fn a_quarantined_etv_tenant_has_no_permit_before_its_list() {
    let mut response = response("etv_tenant");
    assert!(files(&response).nvue.contains("p0002"));
    response.managed_host_config.as_mut().unwrap().quarantine_state = Some(ManagedHostQuarantineState::default());
    let settings = settings(&response);
    for list in names(&settings["acl"]) {
        assert!(rules(&settings, list).iter().all(|(_, action, _)| *action == "deny"), "{list}");
    }
}

#[test]
fn walls_only_deny_if_a_list_follows_them_and_are_shared_by_equal_ports() {
    let mut response = response("etv_tenant");
    response.deny_prefixes.clear();
    for port in &mut response.tenant_interfaces {
        (port.vpc_prefixes, port.vpc_peer_prefixes) = (vec!["10.50.32.0/19".into()], Vec::new());
    }
    let walls = |response: &ManagedHostNetworkConfigResponse, variant| {
        let rules = rules(&settings(response), &format!("p0002_{variant}_walls_ipv4"));
        rules.into_iter().map(|(number, action, prefix)| format!("{number} {action} {prefix}")).collect::<Vec<_>>()
    };
    let (denies, shorter) = (
        ["1 deny 10.50.0.0/19", "2 deny 10.50.64.0/18", "3 deny 10.50.128.0/17", "4 deny 169.254.169.254/32"],
        ["1 permit 10.50.32.0/19", "2 deny 10.50.0.0/16", "3 deny 169.254.169.254/32"],
    );
    response.network_security_policy_overrides = vec![deny(1, "1.0.0.0/8")];
    assert_eq!(walls(&response, 0), denies);
    response.network_security_policy_overrides.clear();
    assert_eq!(walls(&response, 0), shorter);
    assert_eq!(
        names(&settings(&response)["acl"]),
        ["drop_dhcp_flood_over_overlay", "p0001_0_services_ipv4", "p0002_0_walls_ipv4"]
    );
    response.tenant_interfaces[1].network_security_group = group("a", Vec::new());
    assert_eq!(walls(&response, 0), shorter);
    assert_eq!(walls(&response, 1), denies);
}

#[test]
fn the_rules_of_127_ports_stay_below_the_final_rule() {
    let mut response = response("etv_tenant");
    let port = response.tenant_interfaces[0].clone();
    response.tenant_interfaces = (0..127)
        .map(|number| {
            let mut port = port.clone();
            port.virtual_function_id = Some(number);
            port.vlan_id = 500 + number;
            port.vni = 5000 + number;
            port
        })
        .collect();
    let settings = settings(&response);
    let map = &settings["router"]["policy"]["route-map"]["FORGE_TO_UNDERLAY"]["rule"];
    let numbers: Vec<u32> = names(map).iter().map(|number| number.parse().unwrap()).collect();
    assert_eq!(numbers.len(), 128);
    let last = map[numbers.last().unwrap().to_string()].clone();
    assert!(last["action"]["permit"].is_mapping() && last.get("match").is_none());
}

#[test]
fn two_groups_of_an_etv_host_are_two_lists_by_priority() {
    let mut response = response("etv_tenant");
    response.tenant_interfaces[0].network_security_group =
        group("b", vec![deny(20, "2.0.0.0/8"), deny(10, "1.0.0.0/8")]);
    response.tenant_interfaces[1].network_security_group = group("a", vec![deny(15, "3.0.0.0/8")]);
    let list = "p0005_1_security_group_ipv4_host_egress";
    let expected = [
        (2000, "deny", "1.0.0.0/8".to_owned()),
        (2001, "deny", "2.0.0.0/8".to_owned()),
        (65535, "deny", String::new()),
    ];
    for _ in 0..2 {
        let settings = settings(&response);
        assert_eq!(rules(&settings, list), expected);
        let has = ["pf0vf0_if", "pf0hpf_if"].map(|port| settings["interface"][port]["acl"].get(list).is_some());
        assert_eq!(has, [true, false]);
        response.tenant_interfaces.swap(0, 1);
    }
}

#[test]
fn groups_of_fnn_are_numbered_by_id_and_attached_to_their_ports() {
    let mut response = response("fnn_tenant");
    response.tenant_interfaces[0].network_security_group = group("b", vec![deny(1, "1.0.0.0/8")]);
    response.tenant_interfaces[1].network_security_group = group("a", vec![deny(1, "2.0.0.0/8")]);
    let settings = settings(&response);
    let first = |number: u32| rules(&settings, &format!("p0005_{number}_security_group_ipv4_host_egress"))[0].2.clone();
    assert_eq!((first(0), first(1)), ("2.0.0.0/8".into(), "1.0.0.0/8".into()));
    let attached = |port: &str| -> Vec<String> {
        let lists = names(&settings["interface"][port]["acl"]);
        lists.into_iter().filter(|name| name.starts_with("p0005")).map(|name| name[..7].to_owned()).collect()
    };
    assert_eq!(attached("pf0vf0_if"), ["p0005_1"; 4]);
    assert_eq!(attached("pf0hpf_if"), ["p0005_0"; 4]);
}

#[test]
fn one_group_with_different_rules_on_two_ports_is_two_groups() {
    let mut response = response("fnn_tenant");
    response.tenant_interfaces[0].network_security_group = group("a", vec![deny(1, "1.0.0.0/8")]);
    response.tenant_interfaces[1].network_security_group = group("a", vec![deny(1, "2.0.0.0/8")]);
    let settings = settings(&response);
    let lists = settings["acl"].as_mapping().unwrap().keys().filter(|name| name.as_str().unwrap().starts_with("p0005"));
    assert_eq!(lists.count(), 8);
}

#[test]
fn peers_of_either_family_are_open_on_their_own_port() {
    let mut response = response("fnn_tenant");
    response.site_fabric_prefixes = vec!["10.0.0.0/8".into(), "2001::/16".into()];
    response.tenant_interfaces[0].vpc_peer_prefixes = Vec::new();
    response.tenant_interfaces[1].vpc_peer_prefixes =
        vec!["2001:db8::/32".into(), "10.1.0.0/16".into(), "10.1.0.0/16".into()];
    let lists = AccessLists::of(&files(&response).nvue);
    for probe in [Probe::tcp("10.50.2.2", "10.1.0.1", 80), Probe::tcp("2001:db9::2", "2001:db8::1", 80)] {
        assert_eq!(["pf0vf0_if", "pf0hpf_if"].map(|port| lists.sends(port, probe)), [false, true]);
    }
}

#[test]
fn a_network_that_is_there_twice_is_one_rule_without_host_bits() {
    let mut response = response("etv_tenant");
    response.site_fabric_prefixes.clear();
    response.deny_prefixes = ["192.0.2.7/24", "192.0.2.0/24", "192.0.2.0/24", "198.51.100.1"].map(str::to_owned).into();
    let denies = rules(&settings(&response), "p0002_0_walls_ipv4");
    assert_eq!(denies[1..], [(2, "deny", "192.0.2.0/24".into()), (3, "deny", "198.51.100.1/32".into())]);
}

#[test]
fn an_override_expands_by_ports_and_prefixes_of_its_family() {
    let mut response = response("fnn_admin");
    let mut rule = deny(1, "1.0.0.0/8");
    rule.dst_prefixes.push("2001:db8::/32".into());
    let attributes = rule.rule.as_mut().unwrap();
    attributes.protocol = 3;
    (attributes.dst_port_start, attributes.dst_port_end) = (Some(53), Some(54));
    attributes.src_port_start = Some(9);
    response.network_security_policy_overrides = vec![rule];
    let settings = settings(&response);
    let list = "p0004_security_policy_override_ipv4_host_egress";
    assert_eq!(rules(&settings, list), [(2000, "deny", "1.0.0.0/8".into()), (2001, "deny", "1.0.0.0/8".into())]);
    let matched = &settings["acl"][list]["rule"]["2001"]["match"]["ip"];
    assert_eq!(names(&matched["dest-port"]), ["54"]);
    assert!(matched.get("source-port").is_none());
    assert_eq!(matched["protocol"], "udp");
}

#[test]
fn icmp_of_ipv6_has_the_name_that_nvue_knows() {
    let mut response = response("fnn_admin");
    let mut rule = deny(1, "2001:db8::/32");
    rule.src_prefixes = vec!["::/0".into()];
    let attributes = rule.rule.as_mut().unwrap();
    (attributes.ipv6, attributes.protocol) = (true, 5);
    response.network_security_policy_overrides = vec![rule];
    let list = "p0004_security_policy_override_ipv6_host_egress";
    assert_eq!(settings(&response)["acl"][list]["rule"]["2000"]["match"]["ip"]["protocol"], "icmpv6");
}

#[test]
fn a_host_that_is_known_by_its_address_can_send_from_no_other() {
    let mut response = response("etv_admin");
    for own_source_only in [false, true] {
        let port = response.admin_interface.as_mut().unwrap();
        (port.source_check, port.own_source_only) = (true, own_source_only);
        let own: std::net::Ipv4Addr = port.ip.parse().unwrap();
        let neighbor = std::net::Ipv4Addr::from_bits(own.to_bits() ^ 1);
        let lists = AccessLists::of(&files(&response).nvue);
        let sends = |source: String| lists.sends("pf0hpf_if", Probe::tcp(&source, "203.0.113.80", 8080));
        assert_eq!([own, neighbor].map(|source| sends(source.to_string())), [true, !own_source_only]);
    }
}
