//! Requests that are only checked, and placement groups that know their size.

use serde_json::{Value, json};

use super::{Client, KEY, Market, each};

fn member(name: &str, size: u32) -> Value {
    json!({ "name": name, "type": "gpu-8", "placement_group": "train", "placement_group_size": size })
}

async fn check(client: &Client, kind: &str, request: Value) -> String {
    match client.refusal("POST request-checks", json!({ kind: request })).await {
        accepted if accepted.starts_with("20") => "accepted".to_owned(),
        refusal => refusal,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_check_answers_like_its_request_and_stores_nothing() {
    let Market { site, acme, operator, .. } = Market::start().await;
    let events = operator.get("audit-events").await;
    for (kind, request, expected) in [
        ("vpc", json!({ "name": "red" }), "accepted"),
        ("vpc", json!({ "name": "blue" }), "409 name_taken name"),
        ("vpc", json!({ "name": "red", "prefixes": ["10.65.1.0/24"] }), "400 invalid prefixes"),
        ("vpc", json!({ "name": "red", "tenant_organization_id": "globex" }), "403 forbidden tenant_organization_id"),
        ("security_group", json!({ "name": "fw" }), "accepted"),
        ("ssh_key", json!({ "name": "ada", "public_key": KEY }), "accepted"),
        ("image", json!({ "name": "os", "url": "https://acme.example/os" }), "400 invalid sha256"),
        ("partition", json!({ "config": { "name": "fast" } }), "accepted"),
        ("servers", json!({ "request": { "name": "web", "type": "gpu-8", "count": 7 } }), "accepted"),
        ("servers", json!({ "request": { "name": "web", "type": "cpu" }, "others": 1 }), "409 no_capacity count"),
        (
            "servers",
            json!({ "request": { "name": "web", "type": "cpu", "image": "debain" } }),
            "400 unknown_name image",
        ),
        (
            "servers",
            json!({ "request": { "name": "web", "vpc": "new" }, "skips_vpc": true, "skips_hosts": true }),
            "accepted",
        ),
    ] {
        assert_eq!(check(&acme, kind, request.clone()).await, expected, "{request}");
    }
    assert_eq!(operator.get("audit-events").await, events);
    assert_eq!(each(&acme.get("vpcs").await["vpcs"], "name"), "blue");
    for (path, list) in [("security-groups", "groups"), ("ssh-keys", "ssh_keys"), ("servers", "servers")] {
        assert_eq!(acme.get(path).await[list], json!([]));
    }
    acme.must("POST vpcs", json!({ "name": "red" })).await;
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_successor_counts_on_the_host_and_the_quota_of_its_predecessor_unless_that_is_broken() {
    let Market { site, acme, globex, operator, .. } = Market::start().await;
    operator.must("PATCH tenants/acme", json!({ "quota": { "cpu": 1 } })).await;
    let id = acme.must("POST servers", json!({ "name": "db", "type": "cpu" })).await["servers"][0]["id"].clone();
    let request = |name: &str| json!({ "name": name, "type": "cpu", "request_id": "next" });
    for (client, servers, expected) in [
        (&acme, json!({ "request": request("db") }), "409 name_taken name"),
        (&acme, json!({ "request": request("new") }), "429 quota_exceeded type"),
        (&acme, json!({ "request": request("db"), "released": [id] }), "accepted"),
        (&acme, json!({ "request": request("db"), "released": [id], "broken": [id] }), "409 no_capacity count"),
        (&globex, json!({ "request": request("db"), "released": [id] }), "409 no_capacity count"),
    ] {
        assert_eq!(check(client, "servers", servers.clone()).await, expected, "{servers}");
    }
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_placement_group_takes_no_rack_that_is_too_small() {
    let Market { site, acme, .. } = Market::start().await;
    assert_eq!(acme.refusal("POST servers", member("a", 5)).await, "409 no_capacity placement_group_size");
    for name in ["a", "b", "c", "d"] {
        assert_eq!(acme.must("POST servers", member(name, 4)).await["servers"][0]["rack"], "r1");
    }
    for name in ["a", "b", "c", "d"] {
        acme.must(&format!("DELETE servers/{name}"), Value::Null).await;
    }
    // The rack `r2` has two free hosts, where the first two successors would be trapped. The refusal's field depends on
    // whether the site has found out yet that these releases are stuck.
    let refusal = acme.refusal("POST servers", member("a", 4)).await;
    assert!(refusal.starts_with("409 no_capacity "), "{refusal}");
    site.daemon.stop().await;
}
