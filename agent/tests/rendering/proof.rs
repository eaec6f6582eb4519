//! Templates that open the site's walls are refused, with what would pass.

use std::fs;

use agent::render::{self, NetworkConfig, Templates};
use proto::forge::{ManagedHostNetworkConfigResponse, ManagedHostQuarantineState};
use serde::Deserialize;
use serde_json::json;

use super::responses::{environment, response};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    what: String,
    /// `etv`, `fnn`, `quarantined` or `isolated`.
    on: String,
    /// The port has a group that lets only TCP 443 in, the site denies mail to the outside, and hosts announce 256 routes.
    #[serde(default)]
    narrowed: bool,
    /// A text of a shipped template, and what replaces it.
    replace: Option<(String, String)>,
    /// Statements for the end of the root template.
    #[serde(default)]
    add: String,
    /// A part of the error; none if the templates keep the walls.
    refused: Option<String>,
}

/// A host with 10.20.0.3 in 10.20.0.0/24, on a site with the fabric 10.20.0.0/14 and a service at 10.23.0.80, TCP 80.
fn tenant(kind: &str) -> ManagedHostNetworkConfigResponse {
    let mut response = response(if kind == "fnn" { "fnn_tenant" } else { "etv_tenant" });
    response.tenant_interfaces = serde_json::from_value(json!([{
        "vlan_id": 100, "vni": 10001, "vpc_vni": 10000, "is_l2_segment": kind != "fnn", "source_check": true,
        "gateway": "10.20.0.1/24", "ip": "10.20.0.3", "vpc_prefixes": ["10.20.0.0/24"], "vpc_routing_profile": {},
    }]))
    .unwrap();
    response.walls = serde_json::from_value(json!({"infrastructure": ["10.180.60.0/24"], "services": [{
        "rule": {"direction": 2, "protocol": 4, "action": 2, "dst_port_start": 80, "dst_port_end": 80},
        "src_prefixes": ["0.0.0.0/0"], "dst_prefixes": ["10.23.0.80/32"],
    }]}))
    .unwrap();
    response.site_fabric_prefixes = vec!["10.20.0.0/14".into(), "2001:db8::/32".into()];
    (response.deny_prefixes, response.network_security_policy_overrides) = Default::default();
    (response.anycast_site_prefixes, response.traffic_intercept_config) = Default::default();
    response.managed_host_config.as_mut().unwrap().quarantine_state =
        (kind == "quarantined").then(ManagedHostQuarantineState::default);
    response
}

fn narrow(response: &mut ManagedHostNetworkConfigResponse) {
    let rule = |direction: u8, action: u8, port: Option<u16>| {
        let rule = json!({
            "direction": direction, "protocol": 4, "action": action, "dst_port_start": port, "dst_port_end": port,
        });
        json!({ "rule": rule, "src_prefixes": ["0.0.0.0/0"], "dst_prefixes": ["0.0.0.0/0"] })
    };
    let group = json!({ "id": "web", "rules": [rule(1, 2, Some(443)), rule(2, 2, None)] });
    response.tenant_interfaces[0].network_security_group = serde_json::from_value(group).unwrap();
    response.network_security_policy_overrides = serde_json::from_value(json!([rule(2, 1, Some(25))])).unwrap();
    response.safeguards = serde_json::from_value(json!({ "max_host_routes": 256 })).unwrap();
}

fn templates(case: &Case) -> Templates {
    let dir = tempfile::tempdir().unwrap();
    let root = format!("nvue/{}.nv.j2", case.on.replace("quarantined", "etv"));
    let mut is_replaced = case.replace.is_none();
    fs::create_dir(dir.path().join("nvue")).unwrap();
    for (name, text) in Templates::shipped().filter(|(name, _)| name.starts_with("nvue/")) {
        let mut text = text.to_owned();
        if let Some((old, new)) = case.replace.as_ref().filter(|(old, _)| text.contains(old)) {
            (text, is_replaced) = (text.replace(old, new), true);
        }
        if name == root {
            text += &format!("\n[]\n{}\n", case.add);
        }
        fs::write(dir.path().join(name), text).unwrap();
    }
    assert!(is_replaced, "{}: no template has the text to replace", case.what);
    Templates::from_dir(dir.path()).unwrap()
}

#[test]
fn templates_that_open_the_walls_are_refused_and_others_are_not() {
    let cases: Vec<Case> = serde_yaml::from_str(include_str!("opened_walls.yaml")).unwrap();
    let mut faults = Vec::new();
    for case in &cases {
        let mut response = tenant(&case.on);
        if case.narrowed {
            narrow(&mut response);
        }
        let config = NetworkConfig::try_from(&response).unwrap();
        let rendered = match case.on.as_str() {
            "isolated" => render::isolated(&environment(), Some(config.underlay()), &templates(case)),
            _ => render::files(&config, &environment(), &templates(case)),
        };
        match (rendered.map_err(|error| error.to_string()), &case.refused) {
            (Ok(_), None) => {}
            (Err(error), Some(part)) if error.contains("breaks the isolation policy") && error.contains(part) => {}
            (found, _) => faults.push(format!("{}: {:?}", case.what, found.map(drop))),
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn a_policy_file_that_opens_the_dpu_is_refused() {
    const NAME: &str = "hbn/host-facing.rules.j2";
    const DROP: &str = "-A INPUT -i {{ name|safe }} -j DROP";
    let (_, shipped) = Templates::shipped().find(|(name, _)| *name == NAME).unwrap();
    let config = NetworkConfig::try_from(&tenant("etv")).unwrap();
    let before = |line: &str| format!("-A INPUT -i {{{{ name|safe }}}} {line}\n{DROP}");
    for (old, new, refused) in [
        (DROP, DROP.to_owned(), None),
        (DROP, before("-p udp --dport 123 -s 10.20.0.0/24 -j DROP"), None),
        (DROP, String::new(), Some("does not drop the rest")),
        (DROP, DROP.replace("-j", "-p tcp -j"), Some("does not drop the rest")),
        (DROP, before("-p udp -j ACCEPT"), Some("accepts more than")),
        (DROP, before("-p udp --dport 4789 -j ACCEPT"), Some("accepts more than")),
        (DROP, before("-p udp --dport 4000:5000 -j ACCEPT"), Some("accepts more than")),
        (DROP, before("-p tcp --dport 8765 -j ACCEPT"), Some("accepts more than")),
        (DROP, before("-p icmp -j ACCEPT"), Some("foreign sources")),
        (DROP, before("-j RETURN"), Some("does not follow")),
        (DROP, before("! -p udp -j ACCEPT"), Some("does not follow")),
        ("[false, true]", "[false]".to_owned(), Some("[ip6tables] does not drop")),
    ] {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("hbn")).unwrap();
        assert!(shipped.contains(old));
        fs::write(dir.path().join(NAME), shipped.replace(old, &new)).unwrap();
        let rendered = render::policy_for(&config, &environment(), &[], &Templates::from_dir(dir.path()).unwrap());
        match (rendered.map_err(|error| error.to_string()), refused) {
            (Ok(_), None) => {}
            (Err(error), Some(part)) if error.contains(part) => {}
            (found, _) => panic!("{new}: {found:?}"),
        }
    }
}
