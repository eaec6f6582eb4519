//! The `reason` and the `field` of refusals.

use serde_json::{Value, json};

use super::{Database, KEY, Market};

const NO_INSTANCE: &str = "5f0c6b1e-8a52-4c1d-9d43-2b7e6a0c9f11";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_call_with_reasons_names_the_field_that_it_refuses() {
    let Market { site, acme, operator, .. } =
        Market::with(&Database::sqlite(), "[consoles]\nenabled = true\nfor_tenants = true").await;
    acme.must("POST servers", json!({ "name": "web", "count": 2, "type": "gpu-8" })).await;
    acme.must("PUT security-groups/web", json!({})).await;
    let long = "x".repeat(300);

    for (line, body, expected) in [
        ("POST tenants", json!({ "name": "acme" }), "409 name_taken name"),
        ("POST tenants", json!({ "name": long }), "400 invalid name"),
        ("POST tenants", json!({ "name": "new", "blocks": ["10.64.0.0/24"] }), "409 refused blocks"),
        ("PATCH tenants/acme", json!({ "version": "x" }), "400 invalid version"),
        ("PATCH tenants/acme", json!({ "quota": { " ": 1 } }), "400 invalid quota"),
        (&format!("DELETE tenants/{long}"), Value::Null, "400 invalid tenant"),
        ("GET tenants?page_token=x", Value::Null, "400 invalid page_token"),
        ("PUT ssh-keys/key", json!({ "public_key": KEY }), "400 invalid tenant"),
        ("POST servers", json!({ "name": "db" }), "400 invalid tenant"),
    ] {
        assert_eq!(operator.refusal(line, body).await, expected, "{line}");
    }

    let mut wrong = Vec::new();
    for (line, body, expected) in [
        ("GET usage?from=x", Value::Null, "400 invalid from"),
        ("GET usage?page_token=x", Value::Null, "400 invalid page_token"),
        ("GET instance-types?tenant=globex", Value::Null, "403 forbidden tenant"),
        ("GET images?tenant=globex", Value::Null, "403 forbidden tenant"),
        ("GET ssh-keys?tenant=globex", Value::Null, "403 forbidden tenant"),
        ("DELETE images/os?tenant=globex", Value::Null, "403 forbidden tenant"),
        ("PUT images/os", json!({ "url": "https://site.example/os.raw" }), "400 invalid sha256"),
        ("GET servers?page_token=x", Value::Null, "400 invalid page_token"),
        ("GET servers?name=db&wait_for=ready", Value::Null, "404 not_found wait_for"),
        ("GET servers/web", Value::Null, "400 invalid server"),
        ("DELETE servers/web", Value::Null, "400 invalid server"),
        ("POST servers/web/stop", Value::Null, "400 invalid server"),
        ("POST servers", json!({ "name": "db", "type": "cpu", "ssh_keys": ["no key"] }), "400 invalid ssh_keys"),
        ("PATCH servers/web-1", json!({ "labels": { "a": long } }), "400 invalid labels"),
        ("PATCH security-groups/web", json!({ "remove_rules": ["x"] }), "400 invalid remove_rules"),
        ("PATCH security-groups/web", json!({ "version": "x" }), "400 invalid version"),
        ("PATCH security-groups/web", json!({ "add_rules": [{ "protocol": "x" }] }), "400 invalid rules[0].protocol"),
        ("PUT security-groups/web", json!({ "rules": [{ "priority": "x" }] }), "400 invalid rules[0].priority"),
        ("GET security-groups?page_token=x", Value::Null, "400 invalid page_token"),
        ("POST vpcs", json!({ "name": "blue" }), "409 name_taken name"),
        ("POST vpcs", json!({ "name": "red", "prefixes": ["10.64.0.0/24"] }), "409 refused prefixes"),
        ("PATCH vpcs/blue", json!({ "domain": "a b" }), "400 invalid domain"),
        ("POST vpcs/blue/peerings", json!({ "peer": "red" }), "404 not_found peer"),
        ("POST vpcs/blue/segments", json!({ "name": "back" }), "400 invalid prefixes"),
        ("PUT vpcs/blue/security-group", json!({ "group": "none" }), "404 not_found group"),
        ("POST ib-partitions", json!({ "config": { "name": "a", "pkey": "0x20" } }), "403 forbidden config.pkey"),
        ("POST instances", json!({ "machine_id": { "id": "any" } }), "400 invalid config"),
        ("GET instances?state=redy", Value::Null, "400 invalid state"),
        ("PATCH servers/web-1", json!({ "lables": {} }), "400 invalid lables"),
        ("PATCH servers/web-1", json!({ "next_system": { "image": "os" } }), "400 unknown_name next_system.image"),
        ("POST consoles/open", json!({ "instance_id": "web" }), "400 invalid instance_id"),
        ("POST consoles/log", json!({ "instance_id": NO_INSTANCE }), "404 not_found instance_id"),
        ("POST consoles/write", json!({ "ticket": "none" }), "404 not_found ticket"),
        ("POST consoles/write", json!({ "ticket": "none", "data": "A".repeat(8_000) }), "400 invalid data"),
        ("PATCH vpcs/blue", json!({ "labels": { "a": long } }), "400 invalid labels"),
        ("GET wipes?host=host-1", Value::Null, "403 forbidden host"),
    ] {
        let refusal = acme.refusal(line, body).await;
        if refusal != expected {
            wrong.push(format!("{line}: {refusal}, not {expected}"));
        }
    }
    assert_eq!(wrong, [""; 0]);
    site.daemon.stop().await;
}
