//! A tenant changes its VPCs, and lets them grow.

use serde_json::{Value, json};

use super::{Market, each};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_vpc_grows_within_its_block_and_servers_use_what_has_room() {
    let Market { site, acme, .. } = Market::start().await;
    acme.must("POST vpcs", json!({ "name": "tiny", "prefixes": ["10.64.1.4/30"], "domain": "Acme.Example." })).await;
    let three = json!({ "name": "web", "type": "gpu-8", "vpc": "tiny", "count": 3 });
    let (_, refusal) = acme.call("POST servers", three.clone()).await;
    assert!(refusal.to_string().contains("no free address"), "{refusal}");

    let before = acme.get("vpcs/tiny").await;
    assert_eq!(before["domain"], "acme.example");
    for (status, body) in [
        (400, json!({ "domain": "other.example", "add_prefixes": ["10.65.1.0/24"] })),
        (409, json!({ "add_prefixes": ["10.64.2.0/24", "10.64.0.0/25"] })),
        (400, json!({ "domain": "two words" })),
        (400, json!({ "nameservers": ["dns.example"] })),
    ] {
        assert_eq!(acme.call("PATCH vpcs/tiny", body.clone()).await.0, status, "{body}");
    }
    let foreign = json!({ "name": "back", "prefixes": ["10.65.1.0/24"] });
    assert_eq!(acme.call("POST vpcs/tiny/segments", foreign).await.0, 400);
    assert_eq!(acme.get("vpcs/tiny").await, before);

    let change = json!({ "add_prefixes": ["10.64.1.8/30"], "nameservers": ["192.0.2.53"] });
    let grown = acme.must("PATCH vpcs/tiny", change.clone()).await;
    assert_eq!(grown["domain"], "acme.example");
    assert_eq!(acme.must("PATCH vpcs/tiny", change).await, grown);
    acme.must("POST vpcs/tiny/segments", json!({ "name": "back", "prefixes": ["10.64.1.0/30"] })).await;
    let servers = acme.must("POST servers", three).await;
    assert_eq!(each(&servers["servers"], "addresses"), r#"["10.64.1.6"] ["10.64.1.10"] ["10.64.1.2"]"#);
    assert_eq!(each(&servers["servers"], "vpc"), "tiny tiny tiny");
    assert_eq!(acme.refusal("DELETE vpcs/tiny/segments/back", Value::Null).await, "409 in_use");

    // These DPUs do not say that they take a VPC's name servers.
    assert_eq!(acme.get("vpcs/tiny").await["instances_without_nameservers"], 3);
    let cleared = acme.must("PATCH vpcs/tiny", json!({ "clear_nameservers": true, "domain": "" })).await;
    assert_eq!(cleared["nameservers"], json!([]));
    assert_eq!(cleared["domain"], "");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_vpc_keeps_its_labels_until_they_are_removed() {
    let market = Market::start().await;
    let acme = &market.acme;
    let labels: Value = (0..64).map(|number| (format!("key-{number}"), "x")).collect();
    let request = json!({ "name": "red", "labels": labels });
    // The order of a map must not make a repeated request look like another.
    for _ in 0..2 {
        assert!(acme.send("POST vpcs", request.clone(), &[("Idempotency-Key", "one")]).await.status().is_success());
    }
    assert_eq!(acme.get("vpcs/red").await["labels"], labels);
    for wrong in [json!({ "more": "x" }), json!({ " ": "x" }), json!({ "key-0": "a\nb" })] {
        assert_eq!(acme.refusal("PATCH vpcs/red", json!({ "labels": wrong })).await, "400 invalid labels");
    }

    assert_eq!(market.sitectl(acme, "vpc create green --label team=ml --label stage=test").await.0, 0);
    let (_, shown) = market.sitectl(acme, "vpc update green --label owner=ada --remove-label stage").await;
    assert!(shown.contains("labels: owner=ada,team=ml"), "{shown}");
    assert_eq!(acme.get("vpcs/blue").await["labels"], json!({}));
    market.site.daemon.stop().await;
}
