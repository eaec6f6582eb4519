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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_check_of_a_vpcs_update_answers_as_the_update_would_and_stores_nothing() {
    let market = Market::start().await;
    let acme = &market.acme;
    acme.must("POST vpcs", json!({ "name": "one", "prefixes": ["10.64.1.0/30"] })).await;
    acme.must("POST vpcs", json!({ "name": "two", "prefixes": ["10.64.1.4/30"] })).await;
    let before = acme.get("vpcs/one").await;
    let good = json!({ "vpc": "one", "add_prefixes": ["10.64.1.8/30"], "domain": "lab.example" });
    assert_eq!(check(acme, "vpc_update", good).await, "accepted");
    assert_eq!(acme.get("vpcs/one").await, before);
    for mut update in [json!({ "add_prefixes": ["10.64.1.4/30"] }), json!({ "domain": "bad domain" })] {
        let refusal = acme.refusal("PATCH vpcs/one", update.clone()).await;
        update["vpc"] = "one".into();
        assert_eq!(check(acme, "vpc_update", update).await, refusal);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_successor_counts_on_the_address_and_the_prefix_of_its_predecessor_unless_its_release_will_be_held() {
    let market = Market::start().await;
    let Market { acme, operator, .. } = &market;
    let vpc = |name: &str| json!({ "name": name, "prefixes": ["10.64.1.0/30"] });
    acme.must("POST vpcs", vpc("tiny")).await;
    let request = |name: &str| json!({ "name": name, "type": "cpu", "vpc": "tiny", "request_id": "next" });
    let created = acme.must("POST servers", json!({ "name": "db", "type": "cpu", "vpc": "tiny" })).await;
    let id = &created["servers"][0]["id"];
    let elsewhere = json!({ "name": "web", "type": "gpu-8", "vpc": "tiny" });
    let new_vpc = json!({ "vpc": vpc("new"), "replaced_vpc": "tiny" });
    for (servers, expected) in [
        (json!({ "request": elsewhere }), "429 limit_reached vpc"),
        (json!({ "request": elsewhere, "released": [id] }), "accepted"),
        (json!({ "request": elsewhere, "released": [id], "others_in_vpc": 1 }), "429 limit_reached vpc"),
        (json!({ "request": request("db"), "released": [id] }), "accepted"),
        (json!({ "request": request("db"), "released": [id], "skips_vpc": true }), "accepted"),
    ] {
        assert_eq!(check(acme, "servers", servers.clone()).await, expected, "{servers}");
    }
    acme.must("POST request-checks", new_vpc.clone()).await;
    let for_servers = |count: u32| json!({ "vpc": vpc("new"), "replaced_vpc": "tiny", "servers_in_vpc": count });
    acme.must("POST request-checks", for_servers(1)).await;
    assert_eq!(acme.refusal("POST request-checks", for_servers(2)).await, "429 limit_reached prefixes");
    assert_eq!(acme.get("servers/db").await["addresses"], created["servers"][0]["addresses"]);
    assert_eq!(acme.refusal("POST servers", elsewhere.clone()).await, "429 limit_reached vpc");

    let token = operator.must("POST tokens", json!({ "name": "ada", "role": "operator" })).await;
    let ada = Client { token: token["secret"].as_str().unwrap().into(), ..acme.clone() };
    let fault = "health create host-8-dpu0 --mode replace --probe BgpPeeringTor --message down";
    let (code, said) = market.sitectl(&ada, fault).await;
    assert_eq!(code, 0, "{said}");
    let servers = json!({ "request": elsewhere, "released": [id] });
    crate::support::eventually("the site to know that the release would wait", async || {
        check(acme, "servers", servers.clone()).await == "429 limit_reached vpc"
    })
    .await;
    assert_eq!(acme.refusal("POST request-checks", new_vpc).await, "409 in_use prefixes");
    market.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_successor_does_not_count_on_a_host_with_an_alert_that_prevents_allocations() {
    let Market { site, acme, operator, .. } = Market::start().await;
    let request = json!({ "name": "db", "type": "cpu", "request_id": "next" });
    let created = acme.must("POST servers", json!({ "name": "db", "type": "cpu" })).await;
    let servers = json!({ "request": request, "released": [created["servers"][0]["id"]] });
    assert_eq!(check(&acme, "servers", servers.clone()).await, "accepted");
    let alert = json!({ "id": "CriticalPart", "message": "a drive", "classifications": ["PreventAllocations"] });
    let report = json!({ "health_report_entry": { "report": { "source": "repair", "alerts": [alert] } } });
    operator.must("POST subjects/host-8/health-reports", report).await;
    assert_eq!(check(&acme, "servers", servers).await, "409 no_capacity count");
    site.daemon.stop().await;
}
