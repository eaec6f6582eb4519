//! Servers after their creation: growing groups, protection, updates that repeat fields, and broken hosts.

use futures_util::future::join_all;
use serde_json::{Value, json};

use super::{Client, KEY, Market, each};
use crate::support::{Database, host};

/// Returns the names and racks of the servers that a request gets.
async fn place(client: &Client, mut request: Value) -> String {
    request["type"] = json!("gpu-8");
    let servers = &client.must("POST servers", request).await["servers"];
    format!("{} in {}", each(servers, "name"), each(servers, "rack"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_group_grows_and_is_refilled_in_its_rack() {
    let Market { site, acme, globex, .. } = Market::start().await;
    assert_eq!(
        place(&acme, json!({ "name": "train", "same": "rack=r1", "labels": { "job": "7" } })).await,
        "train in r1"
    );
    let grow = |count| json!({ "name": "train", "count": count, "grow": true, "type": "gpu-8" });
    assert_eq!(place(&acme, grow(2)).await, "train train-2 in r1 r1");
    acme.must("DELETE servers/train-2", Value::Null).await;
    for _repeat in 0..2 {
        assert_eq!(place(&acme, grow(2)).await, "train train-2 in r1 r1");
    }
    assert_eq!(acme.get("servers/train-2").await["labels"], json!({ "job": "7" }));
    assert_eq!(acme.refusal("POST servers", grow(4)).await, "409 no_capacity count");
    let mut other = grow(2);
    other["user_data"] = json!("#!/bin/sh");
    assert_eq!(acme.refusal("POST servers", other).await, "409 name_taken name");

    let beside = json!({ "name": "login", "beside": "train-2" });
    assert_eq!(globex.refusal("POST servers", beside.clone()).await, "400 unknown_name beside");
    let torn = json!({ "name": "login", "beside": "train-2", "same": "rack=r2" });
    assert_eq!(acme.refusal("POST servers", torn).await, "409 refused beside");
    assert_eq!(place(&acme, beside).await, "login in r1");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_servers_of_a_placement_group_share_the_roomiest_rack() {
    let Market { site, acme, globex, .. } = Market::start().await;
    let node = |name: &str| json!({ "name": name, "placement_group": "cluster", "type": "gpu-8", "request_id": "7" });
    let placed = join_all(["a", "b", "c", "d", "a"].map(|name| place(&acme, node(name)))).await;
    assert_eq!(placed, ["a in r1", "b in r1", "c in r1", "d in r1", "a in r1"]);
    assert_eq!(acme.refusal("POST servers", node("e")).await, "409 no_capacity count");
    assert_eq!(place(&globex, node("a")).await, "a in r2");
    let mut of_another_client = node("a");
    of_another_client["request_id"] = json!("8");
    assert_eq!(acme.refusal("POST servers", of_another_client).await, "409 name_taken name");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_patch_takes_what_is_unchanged_and_a_protection_holds_at_each_door() {
    let Market { site, acme, operator, .. } = Market::with(&Database::sqlite(), "calls_per_second = 10000").await;
    acme.must("PUT images/debian", json!({ "url": "https://acme.example/os.raw", "sha256": "ab".repeat(32) })).await;
    acme.must("PUT ssh-keys/ada", json!({ "public_key": KEY })).await;
    let request = json!({
        "name": "db", "count": 1, "type": "cpu", "vpc": "blue", "same": "rack", "image": "debian", "ssh_keys": ["ada"],
        "user_data": "#!/bin/sh\r\n", "labels": { "job": "7" }, "protected": true,
    });
    acme.must("POST servers", request.clone()).await;
    acme.must("PUT ssh-keys/ada", json!({ "public_key": format!("{KEY} new") })).await;
    let read = acme.get("servers/db").await;
    assert_eq!(read["ssh_keys"], json!(["ada"]));
    assert_eq!(read["user_data_sha256"], "a8076d3d28d21e02012b20eaf7dbf75409a6277134439025f282e368e3305abf");
    for unchanged in [request, read.clone()] {
        assert_eq!(acme.must("PATCH servers/db", unchanged).await["version"], read["version"]);
    }
    for (change, refusal) in [
        (json!({ "image": "ubuntu" }), "409 needs_reinstall image"),
        (json!({ "ssh_keys": ["grace"] }), "409 needs_reinstall ssh_keys"),
        (json!({ "user_data": "" }), "409 needs_reinstall user_data"),
        (json!({ "name": "web" }), "400 invalid name"),
        (json!({ "vpc": "green" }), "400 invalid vpc"),
        (json!({ "count": 2 }), "400 invalid count"),
        (json!({ "power": "off" }), "400 invalid power"),
    ] {
        assert_eq!(acme.refusal("PATCH servers/db", change).await, refusal);
    }

    let release = format!("DELETE instances/{}", read["id"].as_str().unwrap());
    for client in [&acme, &operator] {
        assert_eq!(client.refusal("DELETE servers/db", Value::Null).await, "409 protected");
        assert_eq!(client.refusal(&release, Value::Null).await, "409 protected");
    }
    assert_eq!(acme.refusal("POST servers/db/return-broken", json!({ "summary": "slow" })).await, "409 protected");
    acme.must("PATCH servers/db", json!({ "protected": false })).await;
    acme.must("DELETE servers/db", Value::Null).await;
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenants_reports_withhold_hosts_only_within_its_budget() {
    let Market { site, acme, globex, operator, .. } = Market::start().await;
    let withholds = async |number: usize| {
        let reports = operator.get(&format!("machines/{}/health-reports", host(number))).await.to_string();
        assert!(reports.contains("TenantReportedIssue"), "{reports}");
        reports.contains("PreventAllocations")
    };
    place(&acme, json!({ "name": "train", "count": 4 })).await;
    let lines = [1, 2, 3, 4, 1, 2].map(|number| format!("POST servers/train-{number}/return-broken"));
    join_all(lines.iter().map(|line| acme.must(line, json!({ "summary": "GPU 3 is gone" })))).await;
    let withheld = join_all((1..=4).map(&withholds)).await;
    assert_eq!(withheld.iter().filter(|is_withheld| **is_withheld).count(), 2);

    place(&globex, json!({ "name": "web" })).await;
    let id = globex.get("servers/web").await["id"].clone();
    globex.must(&format!("DELETE instances/{}?issue.summary=slow", id.as_str().unwrap()), Value::Null).await;
    assert!(withholds(5).await);
    site.daemon.stop().await;
}
