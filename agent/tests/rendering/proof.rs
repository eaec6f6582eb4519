//! Templates that open the site's walls are refused, with what would pass.

use std::fs;

use agent::render::{self, NetworkConfig, Templates};
use proto::forge::{ManagedHostNetworkConfigResponse, ManagedHostQuarantineState};
use serde::Deserialize;

use super::responses::{environment, response};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    what: String,
    /// `etv`, `fnn`, `quarantined` or `isolated`.
    on: String,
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
    response.tenant_interfaces = serde_json::from_value(serde_json::json!([{
        "vlan_id": 100, "vni": 10001, "vpc_vni": 10000, "is_l2_segment": kind != "fnn", "source_check": true,
        "gateway": "10.20.0.1/24", "ip": "10.20.0.3", "vpc_prefixes": ["10.20.0.0/24"], "vpc_routing_profile": {},
    }]))
    .unwrap();
    response.walls = serde_json::from_value(serde_json::json!({"infrastructure": ["10.180.60.0/24"], "services": [{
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
        let config = NetworkConfig::try_from(&tenant(&case.on)).unwrap();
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
