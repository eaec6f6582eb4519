//! A tenant's VPCs, groups, partitions, images and keys: their names, repeated requests, and what operators do to them.

use serde_json::{Value, json};

use super::{KEY, Market, each};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_name_means_one_thing_and_only_a_true_repeat_gets_it_again() {
    let Market { site, acme, globex, operator, .. } = Market::start().await;
    let of_acme = |name: &str| json!({ "name": name, "tenant_organization_id": "acme" });
    operator.must("POST vpcs", of_acme("red")).await;
    operator.must("PUT security-groups/web", of_acme("web")).await;
    acme.must("POST servers", json!({ "name": "db", "type": "cpu", "vpc": "blue" })).await;
    let config = acme.get("instances/db").await["config"].clone();
    let twin = json!({ "machine_id": { "id": "any" }, "metadata": { "name": "db" }, "config": config });
    for (client, line, body) in [
        (&operator, "POST vpcs", of_acme("blue")),
        (&operator, "POST vpcs", of_acme("red")),
        (&operator, "POST vpcs", of_acme("red@acme")),
        (&operator, "PUT security-groups/web@acme", of_acme("web@acme")),
        (&operator, "POST instances", twin),
        (&acme, "POST vpcs", of_acme("red")),
    ] {
        assert_eq!(client.call(line, body.clone()).await.1["reason"], "name_taken", "{line} {body}");
    }

    let key = [("idempotency-key", "7")];
    let partition = |name: &str| json!({ "config": { "name": name } });
    for (path, body, other) in [
        ("vpcs", json!({ "name": "new" }), json!({ "name": "other" })),
        ("ib-partitions", partition("new"), partition("other")),
    ] {
        let line = &format!("POST {path}");
        for client in [&acme, &acme, &globex] {
            let created = client.send(line, body.clone(), &key).await.text().await.unwrap();
            assert_eq!(created.parse::<Value>().unwrap(), client.get(&format!("{path}/new")).await);
        }
        assert_eq!(acme.send(line, other, &key).await.status(), 400, "{line}");
        assert_eq!(acme.call(line, body).await.1["reason"], "name_taken", "{line}");
    }

    for (end, peers) in [(false, json!(["red"])), (false, json!(["red"])), (true, json!([])), (true, json!([]))] {
        acme.must("POST vpcs/blue/peerings", json!({ "peer": "red", "end": end })).await;
        assert_eq!(acme.get("vpcs/blue").await["peers"], peers);
    }

    let image = json!({ "url": "https://acme.example/os.iso", "sha256": "ab".repeat(32), "disk": "serial=S1" });
    for (path, body) in
        [("security-groups/new", json!({})), ("ssh-keys/new", json!({ "public_key": KEY })), ("images/new", image)]
    {
        assert_eq!(acme.refusal(&format!("GET {path}"), Value::Null).await, "404 not_found");
        let create = async || acme.send(&format!("PUT {path}"), body.clone(), &[("if-none-match", "*")]).await;
        let created = create().await;
        assert_eq!(created.headers().contains_key("x-warning"), path == "images/new");
        assert_eq!(created.text().await.unwrap().parse::<Value>().unwrap(), acme.get(path).await);
        assert!(create().await.text().await.unwrap().contains("name_taken"), "{path}");
    }
    assert_eq!(acme.get("images/new").await["disk"], "serial=S1");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_sees_what_operators_have_done_but_not_who_or_why() {
    let Market { site, acme, globex, operator, .. } = Market::start().await;
    let private = [("x-reason", "private"), ("x-request-id", "private")];
    operator.send("POST vpcs/blue@acme/peerings", json!({ "peer": "blue@globex" }), &private).await;
    let peer = globex.get("vpcs/blue").await["foreign_peers"][0].clone();
    assert_eq!(peer["prefixes"], json!(["10.64.0.0/24"]));
    assert_eq!(globex.get("vpcs").await["vpcs"][0]["foreign_peers"][0], peer);
    assert_eq!(globex.refusal("DELETE vpcs/blue", Value::Null).await, "409 in_use");
    globex.must("POST vpcs/blue/peerings", json!({ "peer": peer["id"], "end": true })).await;
    assert_eq!(globex.refusal("POST vpcs/blue/peerings", json!({ "peer": peer["id"] })).await, "404 not_found peer");

    for (client, authors, other) in [(&globex, "token:globex the site", "acme"), (&acme, "the site the site", "globex")]
    {
        let events = client.get("audit-events?kind=peer").await;
        assert_eq!(each(&events["acts"], "author"), authors);
        assert!([other, "private", "@"].iter().all(|hidden| !events.to_string().contains(hidden)), "{events}");
    }
    assert_eq!(each(&operator.get("audit-events?kind=peer").await["acts"], "reason"), " private");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_refusal_has_a_reason_that_says_whether_waiting_helps() {
    let Market { site, mut acme, operator, .. } = Market::start().await;
    acme.must("PUT security-groups/web", json!({})).await;
    acme.must("POST servers", json!({ "name": "a", "count": 2, "type": "gpu-8", "security_group": "web" })).await;
    acme.must("DELETE servers/a-1", Value::Null).await;
    assert_eq!(acme.call("DELETE vpcs/blue", Value::Null).await.1["message"], "VPC `blue` is used by instance `a-2`");
    let deletions = ["DELETE vpcs/blue", "DELETE security-groups/web"];
    for line in deletions {
        assert_eq!(acme.refusal(line, Value::Null).await, "409 in_use", "{line}");
    }
    // No DPU of this site confirms a change, so the release does not end. The tenant need not wait for it.
    acme.must("DELETE servers/a-2", Value::Null).await;
    for line in deletions {
        acme.must(line, Value::Null).await;
    }

    for (line, body, expected) in [
        ("GET nothing", Value::Null, "404 not_found"),
        ("PUT vpcs", Value::Null, "405 invalid"),
        ("POST vpcs", json!({ "name": [] }), "400 invalid name"),
        ("GET hosts", Value::Null, "403 forbidden"),
        ("GET tokens", Value::Null, "403 forbidden"),
        ("DELETE tokens/acme", Value::Null, "403 forbidden"),
    ] {
        assert_eq!(acme.refusal(line, body).await, expected, "{line}");
    }
    acme.token.push('0');
    assert_eq!(acme.refusal("GET vpcs", Value::Null).await, "401 unauthenticated");

    let in_admin_network = json!({ "name": "initech", "blocks": ["10.180.60.0/24"] });
    assert_eq!(operator.refusal("POST tenants", in_admin_network).await, "409 refused blocks");
    site.daemon.stop().await;
}
