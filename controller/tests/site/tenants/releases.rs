//! Releases that do not finish, since no DPU of these tests confirms one.

use serde_json::{Value, json};

use super::{Client, Market, each};
use crate::support::Database;

async fn rent(client: &Client, name: &str) -> String {
    client.refusal("POST servers", json!({ "name": name, "type": "gpu-8" })).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_releases_beyond_the_limit_count_against_the_quota() {
    let market = Market::with(&Database::sqlite(), "max_unfinished_releases = 2").await;
    let Market { acme, operator, .. } = &market;
    operator.must("PATCH tenants/acme", json!({ "quota": { "gpu-8": 1 } })).await;
    for _ in 0..3 {
        assert_eq!(each(&acme.get("instance-types").await["types"], "quota_left"), "0 1");
        assert_eq!(rent(acme, "web").await, "201");
        assert_eq!(rent(acme, "other").await, "429 quota_exceeded type");
        // The name means the server that is kept, in each way of asking.
        let id = acme.get("servers/web").await["id"].clone();
        assert_eq!(acme.get("instances/web").await["id"]["value"], id);
        let (code, said) = market.sitectl(acme, "instance delete web").await;
        assert!(code == 0 && said.contains(id.as_str().unwrap()), "{said}");
    }
    assert_eq!(rent(acme, "web").await, "429 quota_exceeded type");
    market.site.daemon.stop().await;
}

on_each_database!(what_only_released_servers_use_is_deleted_later_and_keeps_its_numbers_and_rules);

async fn what_only_released_servers_use_is_deleted_later_and_keeps_its_numbers_and_rules(database: &Database) {
    let Market { site, acme, operator, .. } = Market::with(database, "calls_per_second = 10000").await;
    let rules = |port: &str| json!({ "rules": [{ "direction": "ingress", "action": "permit", "protocol": "tcp", "destination_ports": port }] });
    acme.must("PUT security-groups/fw", rules("22")).await;
    acme.must("PUT security-groups/all", rules("80")).await;
    acme.must("PUT vpcs/blue/security-group", json!({ "group": "all" })).await;
    let server = json!({ "name": "web", "type": "gpu-8", "security_group": "fw" });
    let id = acme.must("POST servers", server.clone()).await["servers"][0]["id"].as_str().unwrap().to_owned();
    let former = acme.get("vpcs/blue").await;
    let paths = ["vpcs/blue", "security-groups/fw", "security-groups/all"];
    for path in paths {
        assert_eq!(acme.refusal(&format!("DELETE {path}"), Value::Null).await, "409 in_use", "{path}");
    }

    acme.must("DELETE servers/web", Value::Null).await;
    for path in paths.iter().chain(&paths) {
        acme.must(&format!("DELETE {path}"), Value::Null).await;
        assert_eq!(acme.get(path).await["state"], "deleting", "{path}");
    }
    let in_blue = json!({ "name": "db", "type": "gpu-8", "vpc": "blue" });
    assert_eq!(acme.refusal("POST servers", in_blue).await, "409 refused vpc");
    assert_eq!(acme.refusal("PATCH vpcs/blue", json!({ "domain": "a.example" })).await, "409 refused");
    let same_prefix = json!({ "name": "blue", "prefixes": [former["prefixes"][0]["prefix"]] });
    assert_eq!(acme.refusal("POST vpcs", same_prefix).await, "409 try_again prefixes");

    let new = acme.must("POST vpcs", json!({ "name": "blue" })).await;
    assert!(new["vni"] != former["vni"] && new["prefixes"][0]["prefix"] != former["prefixes"][0]["prefix"], "{new}");
    assert_eq!(acme.refusal("POST servers", server.clone()).await, "409 refused security_group");
    for group in ["fw", "all"] {
        assert_eq!(acme.must(&format!("PUT security-groups/{group}"), rules("443")).await["state"], "active");
    }
    acme.must("POST servers", server).await;

    // The released server has what it had, under other names.
    let released = operator.get(&format!("servers/{id}")).await;
    let vpc = operator.get(&format!("vpcs/{}", released["vpc"].as_str().unwrap())).await;
    assert_eq!((&vpc["id"], &vpc["vni"], &vpc["state"]), (&former["id"], &former["vni"], &json!("deleting")));
    for (user, port) in [(&released, "22"), (&vpc, "80")] {
        let group = operator.get(&format!("security-groups/{}", user["security_group"].as_str().unwrap())).await;
        assert_eq!(each(&group["rules"], "destination_ports"), port);
        assert_eq!(group["state"], "deleting");
    }
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_group_that_is_deleted_when_unused_stays_in_effect_until_then() {
    let Market { site, acme, .. } = Market::start().await;
    for group in ["fw", "fw2"] {
        acme.must(&format!("PUT security-groups/{group}"), json!({})).await;
    }
    acme.must("POST servers", json!({ "name": "web", "type": "gpu-8", "security_group": "fw" })).await;
    acme.must("DELETE security-groups/fw?when_unused=true", Value::Null).await;
    // Whoever stores the group again calls the deletion off.
    assert_eq!(acme.must("PUT security-groups/fw", json!({})).await["state"], "active");
    assert_eq!(acme.get("security-groups/fw").await["state"], "active");

    acme.must("DELETE security-groups/fw?when_unused=true", Value::Null).await;
    assert_eq!(acme.must("PATCH servers/web", json!({ "labels": { "a": "b" } })).await["security_group"], "fw");
    acme.must("PATCH servers/web", json!({ "security_group": "fw2" })).await;
    let is_gone = async || acme.call("GET security-groups/fw", Value::Null).await.0 == 404;
    crate::support::eventually("the group to go", is_gone).await;
    site.daemon.stop().await;
}
