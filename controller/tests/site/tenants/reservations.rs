//! Hosts that are kept for a tenant, and the report of capacity.

use futures_util::future::join_all;
use serde_json::{Value, json};

use super::{Client, Market, each};
use crate::support::{Database, eventually};

const MANY_CALLS: &str = "calls_per_second = 10000";

async fn reserve(operator: &Client, tenant: &str, count: u32, rack: &str) -> Value {
    let request = json!({ "name": tenant, "tenant": tenant, "type": "gpu-8", "count": count, "rack": rack });
    operator.must("POST reservations", request).await
}

/// Returns the racks of the new servers, or the refusal's reason.
async fn rent(client: &Client, name: &str, more: Value) -> String {
    let mut request = json!({ "name": name, "type": "gpu-8" });
    request.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    match client.call("POST servers", request).await {
        (201, answer) => each(&answer["servers"], "rack"),
        (_, refusal) => refusal["reason"].as_str().unwrap().to_owned(),
    }
}

fn cover(reservation: &Value) -> [u64; 3] {
    let count = |field: &str| reservation[field].as_u64().unwrap();
    [count("rented"), count("held"), count("coming") + count("missing")]
}

on_each_database!(a_reservation_outlasts_a_replacement_and_is_billed);

async fn a_reservation_outlasts_a_replacement_and_is_billed(database: &Database) {
    let Market { site, acme, globex, operator, .. } = Market::with(database, MANY_CALLS).await;
    assert_eq!(cover(&reserve(&operator, "globex", 2, "r2").await), [0, 2, 0]);
    assert_eq!(rent(&acme, "all", json!({ "count": 6 })).await, "no_capacity");
    assert_eq!(rent(&globex, "own", json!({ "count": 2 })).await, "r2 r2");
    operator.must("DELETE reservations/globex", Value::Null).await;
    reserve(&operator, "globex", 2, "").await;
    assert_eq!(rent(&acme, "most", json!({ "count": 4 })).await, "r1 r1 r1 r1");

    // The last free host makes up for one that is given back, in whichever way another tenant asks for it.
    globex.must("POST servers/own-1/return-broken", json!({ "summary": "slow" })).await;
    assert_eq!(cover(&globex.get("reservations/globex").await), [1, 1, 0]);
    assert_eq!(rent(&acme, "last", json!({})).await, "no_capacity");
    let prefix = json!({ "value": acme.get("vpcs/blue").await["prefixes"][0]["id"] });
    let config = json!({ "tenant": { "tenant_organization_id": "acme" }, "network": { "interfaces": [{ "vpc_prefix_id": prefix }] } });
    for host in ["any", "host-7"] {
        let request = json!({ "machine_id": { "id": host }, "instance_type_id": "gpu-8", "config": config });
        let (status, refusal) = operator.call("POST instances", request).await;
        assert!(status == 409 && refusal.to_string().contains("reservation"), "{refusal}");
    }
    assert_eq!(rent(&globex, "successor", json!({})).await, "r3");
    assert_eq!(acme.get("reservations").await["reservations"], json!([]));
    assert_eq!(operator.get("tenants/globex").await["releasing"], json!({ "gpu-8": 1 }));

    operator.must("PATCH reservations/globex", json!({ "count": 3 })).await;
    let mut records = globex.get("usage").await["records"].as_array().unwrap().clone();
    records.retain(|record| record["instance_id"] == "");
    assert_eq!(each(&json!(records), "reserved_hosts"), "2 2 3");
    assert_eq!(each(&json!(records), "seconds"), "0 0 0");
    assert_eq!(Vec::from_iter(records.iter().map(|record| record["released_at"] == "")), [false, false, true]);
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn requests_that_come_together_leave_the_reserved_hosts() {
    let Market { site, acme, globex, operator, .. } = Market::with(&Database::sqlite(), MANY_CALLS).await;
    reserve(&operator, "globex", 4, "").await;
    let prefix = json!({ "value": acme.get("vpcs/blue").await["prefixes"][0]["id"] });
    let config = json!({ "network": { "interfaces": [{ "vpc_prefix_id": prefix }] } });
    let request = json!({ "machine_id": { "id": "any" }, "instance_type_id": "gpu-8", "config": config });
    let answers = join_all((0..7).map(|_| acme.call("POST instances", request.clone()))).await;
    let granted = answers.iter().filter(|(status, _)| *status < 300).count();
    assert!((1..=3).contains(&granted), "{answers:?}");
    assert_eq!(rent(&globex, "train", json!({ "count": 4 })).await.split(' ').count(), 4);
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_report_has_the_same_counts_and_a_short_reservation_is_named() {
    let market = Market::with(&Database::sqlite(), MANY_CALLS).await;
    let Market { acme, globex, operator, metrics, .. } = &market;
    operator.must("POST hosts/host-7/labels", json!({ "set": { "reserved": "globex" } })).await;
    assert_eq!(rent(globex, "first", json!({})).await, "r3", "its labelled host comes first");
    reserve(operator, "globex", 3, "").await;
    let short = json!({ "name": "acme", "tenant": "acme", "type": "gpu-8", "count": 5, "rack": "r1" });
    let response = operator.send("POST reservations", short, &[]).await;
    assert_eq!(response.headers()["x-warning"], "the site lacks 1 of the 5 hosts of `acme`");
    let (_, refusal) = acme.call("POST servers", json!({ "name": "all", "type": "gpu-8", "count": 5 })).await;
    assert!(refusal.to_string().contains("; the site lacks 1 of the 5 hosts of the reservation `acme`"), "{refusal}");
    let (_, refusal) = globex.call("POST servers", json!({ "name": "all", "type": "gpu-8", "count": 5 })).await;
    let refusal = refusal.to_string();
    assert!(refusal.contains("; other tenants' reservations lack hosts") && !refusal.contains("acme"), "{refusal}");
    operator.must("PATCH reservations/acme", json!({ "count": 1 })).await;

    let (_, csv) = market.sitectl(&operator.viewer(&market).await, "capacity -o csv").await;
    let expected = "type,rack,hosts,rented,reserved,free,releasing,busy,out_of_service\n\
                    cpu,r3,1,0,0,1,0,0,0\ngpu-8,r1,4,0,1,3,0,0,0\ngpu-8,r2,2,0,2,0,0,0,0\ngpu-8,r3,1,1,0,0,0,0,0\n";
    assert_eq!(csv, expected);
    for (client, free, reserved) in [(operator, 3, 3), (acme, 4, 1), (globex, 5, 2)] {
        let types = client.get("instance-types").await;
        assert_eq!([&types["types"][1]["free"], &types["types"][1]["reserved"]], [free, reserved]);
    }
    operator.must("PATCH reservations/acme", json!({ "count": 6 })).await;
    let lines = [
        r#"reservation_hosts_missing{reservation="acme",tenant="acme"} 2"#,
        r#"capacity_hosts{type="gpu-8",use="reserved"} 6"#,
    ];
    eventually("the metrics to have the count", async || {
        let text = operator.http.get(format!("http://{metrics}/metrics")).send().await.unwrap().text().await.unwrap();
        lines.iter().all(|line| text.contains(line))
    })
    .await;
    market.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wrong_reservation_is_refused_and_an_ended_one_keeps_nothing() {
    let Market { site, acme, globex, operator, .. } = Market::with(&Database::sqlite(), MANY_CALLS).await;
    let right = json!({ "name": "all", "tenant": "globex", "type": "gpu-8", "count": 7 });
    for (field, value, expected) in [
        ("count", json!(100_001), "400 invalid count"),
        ("rack", json!("r9"), "400 unknown_name rack"),
        ("type", json!("gpu"), "400 unknown_name type"),
        ("ends_at", json!("2020-01-01"), "400 invalid ends_at"),
        ("name", json!("a/b"), "400 invalid name"),
        ("tenant", json!("nemo"), "404 unknown_tenant tenant"),
    ] {
        let mut request = right.clone();
        request[field] = value;
        assert_eq!(operator.refusal("POST reservations", request).await, expected);
    }
    assert_eq!(globex.refusal("POST reservations", right.clone()).await, "403 forbidden");
    operator.must("POST reservations", right).await;
    assert_eq!(rent(&acme, "web", json!({})).await, "no_capacity");
    let (_, refusal) = operator.call("DELETE tenants/globex", Value::Null).await;
    assert!(refusal.to_string().contains("reservation `all`"), "{refusal}");

    let soon = types::Timestamp::now().after(std::time::Duration::from_secs(5));
    operator.must("PATCH reservations/all", json!({ "ends_at": soon.to_string() })).await;
    eventually("the reservation to end", async || globex.get("reservations/all").await["state"] == "ended").await;
    assert_eq!(rent(&acme, "web", json!({})).await, "r1");
    let record = &globex.get("usage").await["records"][0];
    let seconds: u64 = record["reserved_seconds"].to_string().trim_matches('"').parse().unwrap();
    assert!(record["released_at"] != "" && seconds >= 5 * 7 && seconds.is_multiple_of(7), "{record}");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_placement_groups_do_not_begin_in_a_rack_that_fits_only_one() {
    let Market { site, acme, .. } = Market::with(&Database::sqlite(), MANY_CALLS).await;
    let member = |group: &str, size: u32| json!({ "placement_group": group, "placement_group_size": size });
    assert_eq!(rent(&acme, "a1", member("a", 3)).await, "r1");
    assert_eq!(rent(&acme, "b1", member("b", 2)).await, "r2");
    assert_eq!(rent(&acme, "c1", member("c", 2)).await, "no_capacity");
    acme.must("PATCH servers/a1", json!({ "placement_group_size": 2 })).await;
    assert_eq!(rent(&acme, "c1", member("c", 2)).await, "r1");
    for (name, group, rack) in [("a2", "a", "r1"), ("b2", "b", "r2"), ("c2", "c", "r1")] {
        assert_eq!(rent(&acme, name, member(group, 2)).await, rack);
    }
    site.daemon.stop().await;
}

impl Client {
    /// Returns a client that reads the whole site with a token.
    async fn viewer(&self, market: &Market) -> Self {
        let token = self.must("POST tokens", json!({ "name": "viewer", "role": "viewer" })).await;
        Self { token: token["secret"].as_str().unwrap().into(), ..market.acme.clone() }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_covered_reservation_loses_no_host_to_an_older_one_that_waits_or_grows() {
    let Market { site, acme, globex, operator, .. } = Market::start().await;
    assert_eq!(rent(&globex, "own", json!({ "count": 2, "same": "rack=r2" })).await, "r2 r2");
    assert_eq!(cover(&reserve(&operator, "acme", 1, "r2").await), [0, 0, 1]);
    assert_eq!(cover(&reserve(&operator, "globex", 2, "r2").await), [2, 0, 0]);
    let request = json!({ "name": "next", "type": "gpu-8", "same": "rack=r2" });
    let released = [globex.get("servers/own-1").await["id"].clone()];
    globex.must("POST request-checks", json!({ "servers": { "request": request, "released": released } })).await;

    for tenant in ["acme", "globex"] {
        operator.must(&format!("DELETE reservations/{tenant}"), Value::Null).await;
    }
    reserve(&operator, "acme", 2, "r1").await;
    reserve(&operator, "globex", 2, "r1").await;
    assert_eq!(cover(&operator.must("PATCH reservations/acme", json!({ "count": 3 })).await), [0, 2, 1]);
    assert_eq!(rent(&acme, "three", json!({ "count": 3, "same": "rack=r1" })).await, "no_capacity");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stranger_takes_the_hosts_beside_a_reserved_group_last() {
    let Market { site, acme, globex, operator, .. } = Market::with(&Database::sqlite(), MANY_CALLS).await;
    let first = json!({ "placement_group": "train", "placement_group_size": 4 });
    assert_eq!(rent(&globex, "train", first).await, "r1");
    reserve(&operator, "globex", 4, "").await;
    assert_eq!(rent(&acme, "most", json!({ "count": 3 })).await, "r2 r2 r3");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_successor_without_a_group_returns_to_the_rack_of_its_predecessor_while_that_has_room() {
    let Market { site, acme, .. } = Market::with(&Database::sqlite(), MANY_CALLS).await;
    assert_eq!(rent(&acme, "login", json!({ "same": "rack=r2" })).await, "r2");
    let former = acme.get("servers/login").await["id"].take();
    acme.must("POST servers/login/return-broken", json!({ "summary": "slow" })).await;
    assert_eq!(rent(&acme, "second", json!({ "replaces": former })).await, "r2");
    assert_eq!(rent(&acme, "third", json!({ "replaces": former })).await, "r1");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_successor_returns_to_its_rack_although_that_has_become_too_small_for_its_group() {
    let Market { site, acme, .. } = Market::with(&Database::sqlite(), MANY_CALLS).await;
    assert_eq!(rent(&acme, "login", json!({ "same": "rack=r2" })).await, "r2");
    let former = acme.get("servers/login").await["id"].take();
    acme.must("POST servers/login/return-broken", json!({ "summary": "slow" })).await;
    let mut member = json!({ "name": "a", "type": "gpu-8", "placement_group": "train", "placement_group_size": 5 });
    assert_eq!(acme.refusal("POST servers", member.clone()).await, "409 no_capacity placement_group_size");
    member["replaces"] = former;
    assert_eq!(acme.must("POST servers", member).await["servers"][0]["rack"], "r2");
    site.daemon.stop().await;
}
