//! The calls with NICo's shapes, as people use them over HTTP.

use futures_util::future::join_all;
use serde_json::{Value, json};

use super::{Client, KEY, Market, each};

/// A request for any host in acme's VPC.
async fn instance(acme: &Client, name: &str) -> Value {
    let interface = json!({ "vpc_prefix_id": { "value": acme.get("vpcs/blue").await["prefixes"][0]["id"] } });
    let config = json!({ "tenant": { "tenant_organization_id": "acme" }, "network": { "interfaces": [interface] } });
    json!({ "machine_id": { "id": "any" }, "metadata": { "name": name }, "config": config })
}

async fn names(client: &Client, query: &str) -> String {
    let all = client.get(&format!("instances{query}")).await;
    each(&all["instances"].as_array().unwrap().iter().map(|one| one["metadata"].clone()).collect(), "name")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_repeated_allocation_takes_one_host() {
    let Market { site, acme, operator, .. } = Market::start().await;
    let mut request = instance(&acme, "web").await;
    request["instance_type_id"] = json!("cpu");
    let send = |request: &Value| acme.send("POST instances", request.clone(), &[("idempotency-key", "7")]);
    let answers = join_all((0..3).map(|_| send(&request))).await;
    assert_eq!(Vec::from_iter(answers.iter().map(|one| one.status().as_u16())), [201; 3]);
    assert_eq!(send(&instance(&acme, "db").await).await.status(), 400);
    let mut lookalike = request.clone();
    lookalike["config"]["os"] = json!({ "ssh_keys": [KEY] });
    assert_eq!(send(&lookalike).await.status(), 400);
    assert_eq!(names(&acme, "").await, "web");
    request["instance_id"] = acme.get("instances/web").await["id"].clone();
    assert_eq!(operator.call("POST instances", request).await.1["code"], "ALREADY_EXISTS");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_batch_gets_free_hosts_all_or_none() {
    let Market { site, acme, operator, .. } = Market::start().await;
    let any = instance(&acme, "any").await;
    let mut named = instance(&acme, "named").await;
    named["machine_id"]["id"] = json!("host-1");
    let batch = |count| json!({ "instance_requests": ([vec![any.clone(); count], vec![named.clone()]].concat()) });
    let refusal = operator.call("POST instance-batches", batch(8)).await.1;
    assert_eq!(refusal["message"], "instance_requests[7]: no host that fits the request is free");
    assert_eq!(acme.refusal("POST instance-batches", batch(1)).await, "403 forbidden instance_requests");
    assert_eq!(names(&acme, "").await, "");
    for (count, status) in [(2, 201), (2, 201), (1, 400), (3, 400)] {
        let response = operator.send("POST instance-batches", batch(count), &[("idempotency-key", "7")]).await;
        assert_eq!(response.status(), status, "{count}");
    }
    assert_eq!(each(&operator.get("hosts?allocatable=false").await["hosts"], "name"), "host-1 host-2 host-3");
    assert_eq!(
        each(&operator.get("hosts?allocatable=true&state=ready&selector=rack=r1").await["hosts"], "name"),
        "host-4"
    );
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lists_filter_and_what_was_read_can_be_sent_back() {
    let Market { site, acme, globex, operator, .. } = Market::start().await;
    let mut request = instance(&acme, "db").await;
    request["metadata"]["labels"] = json!([{ "key": "job", "value": "7" }]);
    request["config"]["os"] = json!({ "ssh_keys": [KEY] });
    request["config"]["tenant"]["hostname"] = json!("db");
    acme.must("POST instances", request.clone()).await;
    request["metadata"] = json!({ "name": "twin", "labels": [{ "key": "a" }, { "key": "a" }] });
    let twin = acme.send("POST instances", request, &[]).await;
    let warning = twin.headers()["x-warning"].to_str().unwrap();
    assert!(warning.ends_with("has the host name `db` too; the label `a` is given twice"), "{warning}");
    for (query, expected) in
        [("?label=job", "db"), ("?label=job=8", ""), ("?state=provisioning", "db twin"), ("?state=READY", "")]
    {
        assert_eq!(names(&acme, query).await, expected, "{query}");
    }
    assert_eq!(acme.refusal("GET instances?state=redy", Value::Null).await, "400 invalid state");
    assert_eq!(each(&operator.get("vpcs?tenant=globex").await["vpcs"], "name"), "blue@globex");
    assert_eq!(globex.get("vpcs?tenant=acme").await["vpcs"], json!([]));

    let mut read = acme.get("instances/db").await;
    let line = format!("PUT instances/{}", read["id"]["value"].as_str().unwrap());
    read["metadata"]["description"] = json!("changed");
    assert_eq!(acme.must(&line, read.clone()).await["config"], read["config"]);
    let version = acme.get("instances/db").await["config_version"].clone();
    assert_eq!(acme.must(&line, read.clone()).await["config_version"], version, "a repeat changes nothing");
    read["metadata"]["description"] = json!("changed again");
    assert_eq!(acme.refusal(&line, read).await, "409 stale_version if_version_match");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_patch_of_a_group_keeps_what_others_have_changed() {
    let market = Market::start().await;
    let acme = &market.acme;
    let rule =
        |port: u16| json!({ "direction": "ingress", "action": "permit", "protocol": "tcp", "destination_ports": port });
    let first = acme.must("PUT security-groups/web", json!({ "stateful_egress": true, "rules": [rule(22)] })).await;
    let patches = [json!({ "remove_rules": [first["rules"][0]["id"]] }), json!({ "add_rules": [rule(80)] })];
    join_all(patches.map(|patch| acme.must("PATCH security-groups/web", patch))).await;
    let group = acme.get("security-groups/web").await;
    assert_eq!((each(&group["rules"], "destination_ports"), &group["stateful_egress"]), ("80".into(), &json!(true)));
    assert_eq!(acme.must("PATCH security-groups/web", json!({ "add_rules": [rule(80)] })).await, group);
    let stale = json!({ "version": first["version"], "add_rules": [rule(22)] });
    assert_eq!(acme.refusal("PATCH security-groups/web", stale).await, "409 stale_version version");
    assert_eq!(
        acme.refusal("PATCH security-groups/web", json!({ "remove_rules": ["ssh"] })).await,
        "400 invalid remove_rules"
    );

    std::fs::write(market.site._dir.path().join("web.json"), group.to_string()).unwrap();
    let (code, printed) = market.sitectl(acme, "security-group put web --file web.json").await;
    assert_eq!(code, 0, "{printed}");
    assert_eq!(acme.get("security-groups/web").await["rules"], group["rules"]);
    market.site.daemon.stop().await;
}
