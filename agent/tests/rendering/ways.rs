//! The proof names the permitted ways that edited templates lose, and finds none where none is lost.

use agent::render::{self, DhcpServer, DhcpSettings, Environment, NetworkConfig, Templates};
use proto::forge::ManagedHostNetworkConfigResponse;
use serde::Deserialize;
use serde_json::json;

use super::responses::{TEMPLATES, environment, names, response, settings};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    /// The name of a response among the fixtures.
    on: String,
    /// The DHCP server, if it is not Kea.
    server: Option<String>,
    /// A text of the shipped templates, and what replaces it.
    replace: Option<[String; 2]>,
    /// Statements for the end of `base.nv.j2`.
    #[serde(default)]
    add: String,
    /// A part of the lost ways. Without it, none may be lost.
    loses: Option<String>,
}

fn templates(case: &Case) -> Templates {
    let mut files = Vec::new();
    for (name, shipped) in Templates::shipped() {
        let mut text = case.replace.as_ref().map_or(shipped.to_owned(), |[old, new]| shipped.replace(old, new));
        if name == "nvue/base.nv.j2" && !case.add.is_empty() {
            text += &format!("[]\n{}\n", case.add);
        }
        if text != shipped {
            files.push((name.to_owned(), text));
        }
    }
    assert!(!files.is_empty(), "{case:?} changes nothing");
    Templates::from_files(files.into_iter().collect()).unwrap()
}

fn lost_ways(response: &ManagedHostNetworkConfigResponse, server: DhcpServer, templates: &Templates) -> String {
    let dhcp = DhcpSettings {
        server,
        ipv6: true,
        nameservers: vec![[192, 0, 2, 53].into()],
        ntp_servers: vec![[192, 0, 2, 123].into()],
        provisioning_server: Some([192, 0, 2, 80].into()),
        kea_hooks: Some("/hooks".into()),
        ..Default::default()
    };
    let config = NetworkConfig::try_from(response).unwrap();
    match render::proved_files(&config, &Environment { dhcp, ..Default::default() }, &[], templates) {
        Ok(proved) => proved.lost_ways.join("\n"),
        Err(fault) => format!("not rendered: {fault}"),
    }
}

#[test]
fn edits_lose_the_ways_that_they_should() {
    let table = std::fs::read_to_string(testbed::workspace().join("agent/tests/rendering/lost_ways.yaml")).unwrap();
    let mut faults = Vec::new();
    for case in serde_yaml::from_str::<Vec<Case>>(&table).unwrap() {
        let server = case.server.as_deref().unwrap_or("kea").parse().unwrap();
        let lost = lost_ways(&response(&case.on), server, &templates(&case));
        let is_right = case.loses.as_ref().map_or(lost.is_empty(), |part| lost.contains(part));
        if !is_right || lost.starts_with("not rendered") {
            faults.push(format!("{case:?}:\n{lost}"));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n\n"));
}

#[test]
fn a_lost_way_does_not_show_the_password() {
    let add = "acl {{ password }} type = ipv4\nacl {{ password }} rule 1 action deny\ninterface p0_if acl {{ password }} inbound";
    let case: Case = serde_json::from_value(json!({ "on": "fnn_dual_stack", "add": add })).unwrap();
    let mut response = response(&case.on);
    response.bgp_leaf_session_password = Some("canaryZq7".into());
    let lost = lost_ways(&response, DhcpServer::None, &templates(&case));
    assert!(!lost.is_empty() && !lost.contains("Zq7"), "{lost}");
}

#[test]
fn an_ipv6_link_is_leaked_unless_that_opens_it_to_other_tenants() {
    let mut response = response("fnn_dual_stack");
    response.vpc_isolation_behavior = proto::forge::VpcIsolationBehaviorType::VpcIsolationMutual.into();
    response.routing_profile.as_mut().unwrap().leak_tenant_host_routes_to_underlay = true;
    let leaked = |response: &ManagedHostNetworkConfigResponse| {
        let list = &settings(response)["router"]["policy"]["prefix-list"]["ALLOW_TO_UNDERLAY_PREFIX_LIST_IPV6"];
        let rules = list["rule"].as_mapping().unwrap().values().filter(|rule| rule["action"] == "permit");
        rules.flat_map(|rule| names(&rule["match"])).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(leaked(&response), "2001:db8:50::a/127");
    response.site_fabric_prefixes.retain(|prefix| !prefix.contains(':'));
    assert_eq!(leaked(&response), "");
}

#[test]
fn each_limit_on_routes_lets_its_session_come_back() {
    for name in ["etv_tenant", "fnn_dual_stack"] {
        let mut response = response(name);
        response.safeguards = serde_json::from_value(json!({ "max_host_routes": 256 })).unwrap();
        let text = super::responses::files(&response).nvue;
        let limits = text.matches("maximum: 256").count();
        assert!(limits > 0 && text.matches("reestablish-wait: 1\n").count() == limits, "{name}");
    }
}

#[test]
fn only_a_bridged_dpu_keeps_its_arp_off_the_overlay() {
    for (name, is_bridged) in [("etv_tenant", true), ("fnn_tenant", false)] {
        let config = NetworkConfig::try_from(&response(name)).unwrap();
        let policy = render::policy_for(&config, &environment(), &[], &TEMPLATES).unwrap();
        assert_eq!(policy.contains("[ebtables]\n-A OUTPUT -o vxlan48 -p ARP -j DROP"), is_bridged, "{name}");
    }
}
