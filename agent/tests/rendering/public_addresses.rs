//! Public addresses in bridged and routed VPCs.

use agent::render::{self, NetworkConfig, Templates};
use proto::forge::{FlatInterfaceConfig, ManagedHostNetworkConfigResponse};
use serde_json::json;
use testbed::{AccessLists, Probe};

use super::responses::{environment, files, response};

const KINDS: [&str; 2] = ["etv_tenant", "fnn_tenant"];
const PUBLIC: &str = "198.18.0.7";
const CLIENT: &str = "198.19.0.1";

/// Returns a response with one port, whose group permits all egress and nothing else.
fn attached(name: &str) -> ManagedHostNetworkConfigResponse {
    let mut response = response(name);
    response.network_security_policy_overrides.clear();
    response.servers.get_or_insert_default().public_pools = vec!["198.18.0.0/24".into()];
    response.tenant_interfaces.retain(|port| port.function_type == 0);
    let egress = json!({ "direction": 2, "protocol": 1, "action": 2 });
    let rule = json!({ "rule": egress, "src_prefixes": ["0.0.0.0/0"], "dst_prefixes": ["0.0.0.0/0"] });
    let port = &mut response.tenant_interfaces[0];
    port.network_security_group = Some(serde_json::from_value(json!({ "id": "web", "rules": [rule] })).unwrap());
    port.source_check = true;
    port.public_addresses = vec![PUBLIC.into(), "198.18.0.99".into()];
    response
}

fn sends_from(response: &ManagedHostNetworkConfigResponse, source: &str) -> bool {
    AccessLists::of(&files(response).nvue).sends("pf0hpf_if", Probe::tcp(source, CLIENT, 443))
}

#[test]
fn only_its_port_sends_from_an_address_even_among_routers() {
    for name in KINDS {
        let mut response = attached(name);
        assert!(sends_from(&response, PUBLIC) && !sends_from(&response, "198.18.0.6"), "{name}");
        response.tenant_interfaces[0].public_addresses.clear();
        assert!(!sends_from(&response, PUBLIC), "{name}");
        response.tenant_interfaces[0].source_check = false;
        assert!(!sends_from(&response, PUBLIC) && sends_from(&response, "198.18.1.7"), "{name}");
    }
}

#[test]
fn a_quarantine_withdraws_the_address_and_no_fault_in_it_prevents_that() {
    for name in KINDS {
        let mut response = attached(name);
        assert!(files(&response).nvue.contains(PUBLIC));
        response.tenant_interfaces[0].public_addresses.push("nonsense".into());
        response.managed_host_config.as_mut().unwrap().quarantine_state = Some(Default::default());
        assert!(!files(&response).nvue.contains(PUBLIC));
    }
}

#[test]
fn an_address_that_is_wrong_or_would_not_be_filtered_is_refused() {
    let edits: [fn(&mut FlatInterfaceConfig); 6] = [
        |port| port.network_security_group = None,
        |port| port.source_check = false,
        |port| port.public_addresses.push(PUBLIC.into()),
        |port| port.public_addresses.push("198.18.0.0/24".into()),
        |port| port.public_addresses.push("127.0.0.1".into()),
        |port| port.public_addresses.push("2001:db8::1".into()),
    ];
    for edit in edits {
        let mut response = attached("etv_tenant");
        edit(&mut response.tenant_interfaces[0]);
        let error = NetworkConfig::try_from(&response).unwrap_err().to_string();
        assert!(error.contains("tenant_interfaces[0].public_addresses"), "{error}");
    }
}

#[test]
fn the_proof_finds_templates_that_lose_or_divert_an_address() {
    let lost = "to the public address 198.18.0.7";
    for (name, old, new, found) in [
        ("etv_tenant", "public_routes|default([])", "[]", lost),
        ("etv_tenant", "bgp address-family ipv4-unicast network {{ route.prefix }}", "", lost),
        ("fnn_tenant", "rule 65003 action = permit", "rule 65003 action = deny", lost),
        ("fnn_tenant", "route.vrf == \"default\"", "true", lost),
        ("fnn_tenant", "via {{ route.host }}", "via 192.0.2.99", "to 192.0.2.99, not to its host"),
    ] {
        let edited = Templates::shipped().map(|(name, text)| (name.to_owned(), text.replace(old, new)));
        let templates = Templates::from_files(edited.collect()).unwrap();
        let config = NetworkConfig::try_from(&attached(name)).unwrap();
        let said = match render::proved_files(&config, &environment(), &[], &templates) {
            Ok(proved) => proved.lost_ways.join("\n"),
            Err(error) => error.to_string(),
        };
        assert!(said.contains(found), "{old}: {said}");
    }
}
