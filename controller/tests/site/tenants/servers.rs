//! Servers: their placement, repeated requests, changes and quotas.

use futures_util::future::join_all;
use serde_json::{Value, json};

use super::{KEY, Market, each};
use crate::support::Database;

on_each_database! {
    no_race_exceeds_a_quota_or_fulfils_a_request_twice,
}

fn wish(name: &str, count: u32) -> Value {
    json!({ "name": name, "count": count, "type": "gpu-8", "same": "rack" })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn servers_get_the_smallest_rack_that_fits_all_or_none() {
    let Market { site, acme, globex, operator, .. } = Market::start().await;
    let types = acme.get("instance-types").await["types"].clone();
    assert_eq!((each(&types, "name"), each(&types, "largest_in_rack")), ("cpu gpu-8".into(), "1 4".into()));
    assert_eq!(acme.refusal("POST servers", wish("big", 5)).await, "409 no_capacity count");
    assert_eq!(acme.get("servers").await["servers"], json!([]));
    let mut placed = Vec::new();
    for (client, name, count) in [(&acme, "train", 2), (&globex, "train", 1), (&globex, "big", 4)] {
        let servers = &client.must("POST servers", wish(name, count)).await["servers"];
        placed.push(format!("{} in {}", each(servers, "name"), each(servers, "rack")));
    }
    assert_eq!(placed, ["train-1 train-2 in r2 r2", "train in r3", "big-1 big-2 big-3 big-4 in r1 r1 r1 r1"]);
    // It is one server of globex, and two of acme.
    assert_eq!(operator.refusal("DELETE servers/train", Value::Null).await, "400 invalid server");
    assert_eq!(acme.refusal("GET servers?name=trian&wait_for=ready", Value::Null).await, "404 not_found wait_for");
    for path in ["servers", "usage"] {
        assert_eq!(operator.refusal(&format!("GET {path}?tenant=acm"), Value::Null).await, "404 unknown_tenant");
    }
    let instance = acme.get("instances?name=train-2").await;
    assert_eq!(instance["instances"][0]["config"]["tenant"]["hostname"], "train-2");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_repeat_returns_the_same_servers_although_nothing_is_free() {
    let Market { site, acme, .. } = Market::start().await;
    let request = json!({ "name": "train", "count": 7, "type": "gpu-8", "user_data": "#cloud-config", "labels": { "a": "1", "b": "2" } });
    let ids = each(&acme.must("POST servers", request.clone()).await["servers"], "id");
    assert_eq!(each(&acme.must("POST servers", request.clone()).await["servers"], "id"), ids);
    for (field, value) in
        [("count", json!(1)), ("count", json!(2)), ("user_data", json!("#!/bin/sh")), ("name", json!("train-3"))]
    {
        let mut other = request.clone();
        other[field] = value;
        assert_eq!(acme.refusal("POST servers", other).await, "409 name_taken name", "{field}");
    }
    acme.must("DELETE servers/train-2", Value::Null).await;
    assert_eq!(acme.call("POST servers", request).await.1["message"], "name: 6 of the 7 instances `train` are left");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wrong_request_is_refused_with_its_field_and_allocates_nothing() {
    let Market { site, acme, operator, .. } = Market::start().await;
    for (field, value, refusal) in [
        ("name", json!("Train"), "400 invalid name"),
        ("count", json!(257), "400 invalid count"),
        ("type", json!("gpu8"), "400 unknown_name type"),
        ("type", json!(""), "400 unknown_name type"),
        ("count", json!(0), "400 invalid count"),
        ("same", json!("pod"), "400 unknown_name same"),
        ("vpc", json!("blue@globex"), "400 unknown_name vpc"),
        ("security_group", json!("ssh"), "400 unknown_name security_group"),
        ("partition", json!("fast"), "400 unknown_name partition"),
        ("image", json!("debian"), "400 unknown_name image"),
        ("ssh_keys", json!(["ada"]), "400 unknown_name ssh_keys"),
        ("ssh_keys", json!(["ssh-ed25519 AAAA"]), "400 invalid ssh_keys"),
        ("user_data", json!("#".repeat(200_000)), "400 invalid user_data"),
        ("labels", json!({ "rackgate/order": "x" }), "400 invalid labels"),
        ("labels", json!({ "": "x" }), "400 invalid labels"),
        ("tenant", json!("globex"), "403 forbidden tenant"),
    ] {
        let mut request = wish("train", 2);
        request[field] = value;
        assert_eq!(acme.refusal("POST servers", request).await, refusal, "{field}");
    }
    let typo = acme.call("POST servers", json!({ "name": "a", "type": "gpu8" })).await.1;
    assert_eq!(typo["message"], "type: there is no type `gpu8`, did you mean `gpu-8`?");
    assert_eq!(operator.refusal("POST servers", wish("train", 1)).await, "400 invalid tenant");
    assert_eq!(operator.get("servers").await["servers"], json!([]));
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn names_stand_for_the_tenants_own_and_a_patch_changes_only_what_it_names() {
    let Market { site, acme, globex, operator, .. } = Market::start().await;
    let image = |host: &str| json!({ "url": format!("https://{host}/os.raw"), "sha256": "ab".repeat(32) });
    operator.must("PUT images/debian", image("site.example")).await;
    globex.must("PUT images/debian", image("globex.example")).await;
    for (client, name, url) in [(&acme, "a", "site.example"), (&globex, "g", "globex.example")] {
        client.must("PUT ssh-keys/ada", json!({ "public_key": format!("{KEY} {name}") })).await;
        client.must("PUT security-groups/ssh", json!({})).await;
        let request =
            json!({ "name": "db", "type": "gpu-8", "image": "debian", "ssh_keys": ["ada"], "security_group": "ssh" });
        client.must("POST servers", request).await;
        let os = &client.get("instances").await["instances"][0]["config"]["os"];
        assert_eq!(
            (&os["image"]["url"], &os["ssh_keys"]["items"]),
            (&image(url)["url"], &json!([format!("{KEY} {name}")]))
        );
    }
    let before = acme.get("servers/db").await;
    let after = acme.must("PATCH servers/db", json!({ "labels": { "job": "7" }, "version": before["version"] })).await;
    assert_eq!([&after["security_group"], &after["image"], &after["vpc"]], ["ssh", "debian", "blue"]);
    assert_eq!(after["addresses"], json!(["10.64.0.2"]));
    assert_eq!(after["labels"], json!({ "job": "7" }));
    let repeat = json!({ "labels": { "job": "7" }, "version": before["version"] });
    assert_eq!(acme.must("PATCH servers/db", repeat).await["version"], after["version"]);
    let stale = json!({ "security_group": "", "version": before["version"] });
    assert_eq!(acme.refusal("PATCH servers/db", stale).await, "409 stale_version version");
    let header = [("if-match", before["version"].as_str().unwrap())];
    assert_eq!(acme.send("PATCH servers/db", json!({ "security_group": "" }), &header).await.status(), 409);
    assert_eq!(acme.must("PATCH servers/db", json!({ "security_group": "" })).await["security_group"], "");

    for (query, tenants) in [
        ("", "acme globex"),
        ("label=job=7", "acme"),
        ("label=job=8", ""),
        ("state=ready", ""),
        ("page_size=1", "acme"),
    ] {
        assert_eq!(each(&operator.get(&format!("servers?{query}")).await["servers"], "tenant"), tenants, "{query}");
    }
    let token = operator.get("servers?page_size=1").await["next_page_token"].clone();
    assert_eq!(
        each(&operator.get(&format!("servers?page_token={}", token.as_str().unwrap())).await["servers"], "tenant"),
        "globex"
    );
    assert_eq!(operator.call("DELETE servers/db", Value::Null).await.0, 400, "two tenants have that name");
    // No agent confirms the network.
    assert_eq!(each(&acme.get("servers?wait_for=ready&wait_seconds=1").await["servers"], "state"), "provisioning");
    site.daemon.stop().await;
}

async fn no_race_exceeds_a_quota_or_fulfils_a_request_twice(database: &Database) {
    let Market { site, acme, globex, operator, .. } = Market::with(database, "").await;
    operator.must("PATCH tenants/acme", json!({ "quota": { "gpu-8": 3 } })).await;
    let prefix = acme.get("vpcs/blue").await["prefixes"][0]["id"].clone();
    let config = json!({ "network": { "interfaces": [{ "vpc_prefix_id": { "value": prefix } }] } });
    let any = json!({ "machine_id": { "id": "any" }, "config": config });
    let (flat, released, repeated) = tokio::join!(
        join_all((0..6).map(|n| acme.refusal("POST servers", wish(&format!("s{n}"), 1)))),
        join_all((0..6).map(|_| acme.refusal("POST instances", any.clone()))),
        join_all((0..6).map(|_| globex.must("POST servers", json!({ "name": "web", "count": 2, "type": "gpu-8" })))),
    );
    let statuses = [flat, released].concat();
    assert_eq!(statuses.iter().filter(|one| *one == "201").count(), 3, "{statuses:?}");
    assert!(repeated.iter().all(|one| each(&one["servers"], "id") == each(&repeated[0]["servers"], "id")));
    assert_eq!(each(&operator.get("tenants").await["tenants"], "hosts"), r#"{"gpu-8":3} {"gpu-8":2}"#);
    assert_eq!(each(&acme.get("instance-types").await["types"], "quota_left"), "0 0");
    assert_eq!(acme.refusal("POST servers", json!({ "name": "more", "type": "cpu" })).await, "429 quota_exceeded type");

    // A quota holds for operators too.
    let mut named = json!({ "machine_id": { "id": crate::support::host(8).to_string() }, "config": config });
    named["config"]["tenant"] = json!({ "tenant_organization_id": "acme" });
    assert_eq!(operator.call("POST instance-batches", json!({ "instance_requests": [named] })).await.0, 429);
    // With room for one type, `any` passes over the others.
    operator.must("PATCH tenants/acme", json!({ "quota": { "cpu": 1 } })).await;
    assert_eq!(acme.must("POST instances", any).await["instance_type_id"], "cpu");
    assert_eq!(each(&acme.get("usage").await["records"], "tenant"), "acme acme acme acme");
    let acts = each(&globex.get("audit-events?author=token:globex").await["acts"], "what");
    assert!(acts.starts_with("allocated 2 instances: ") && acts.ends_with("-2) created VPC blue"), "{acts}");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sitectl_works_with_a_tenants_token_and_with_a_portals() {
    let market = Market::start().await;
    let token = market.operator.must("POST tokens", json!({ "name": "portal", "role": "tenant" })).await;
    let portal = super::Client { token: token["secret"].as_str().unwrap().into(), ..market.acme.clone() };
    for (client, line, printed) in [
        (&market.acme, "vpc create green", "10.64.1.0/24"),
        (&market.acme, "ib create fast", "has the key"),
        (&market.acme, "ib list", "fast"),
        (&market.acme, "server create train --count 2 --type gpu-8 --vpc green", "train-2"),
        (&market.acme, "server update train-1 --label job=7", "job=7"),
        (&market.acme, "server create train --count 3 --grow --protected --type gpu-8 --vpc green", "train-3"),
        (&market.acme, "server show train-3", "protected         true"),
        (&market.acme, "server update train-3 --protected false", "train-3"),
        (&market.acme, "server delete train-3 --broken hangs", "train-3 is being deleted"),
        (&market.acme, "instance create --host any --vpc blue --name db", "provisioning"),
        (&market.acme, "instance show db", "acme"),
        (&market.acme, "instance history db", "created"),
        (&market.acme, "server delete train", "train-2 is being deleted"),
        (&market.acme, "tenant usage -o csv", "acme,train-2,gpu-8,0,"),
        (&portal, "instance create --host any --vpc blue@globex --name web", "globex"),
        (&portal, "instance list", "web"),
        (&portal, "instance delete web", "is being deleted"),
    ] {
        let (code, text) = market.sitectl(client, line).await;
        assert!(code == 0 && text.contains(printed), "{line}: {text}");
    }
    assert_eq!(portal.call("POST vpcs", json!({ "name": "x", "tenant_organization_id": "acme" })).await.0, 403);
    market.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_whose_name_has_an_at_sign_rents_servers_of_its_own() {
    let Market { site, acme, operator, .. } = Market::start().await;
    // A VPC creates its tenant under a name that `POST tenants` refuses. This one ends like the scoped names of acme.
    let name = "R and D@acme";
    let vpc = json!({ "name": "lab", "tenant_organization_id": name, "prefixes": ["10.66.0.0/24"] });
    operator.must("POST vpcs", vpc).await;
    let token = operator.must("POST tokens", json!({ "name": "lab", "role": "tenant", "tenant": name })).await;
    let lab = super::Client { token: token["secret"].as_str().unwrap().into(), ..acme.clone() };

    lab.must("PUT security-groups/web", json!({})).await;
    lab.must("POST servers", json!({ "name": "one", "type": "cpu", "security_group": "web" })).await;
    assert_eq!(lab.get("servers/one").await["security_group"], "web");
    assert_eq!(operator.get("servers/one").await["security_group"], "web@R and D@acme");

    assert_eq!(acme.refusal("GET servers/one", json!(null)).await, "404 not_found");
    let borrowed = json!({ "name": "two", "type": "gpu-8", "security_group": "web@R and D" });
    assert_eq!(acme.refusal("POST servers", borrowed).await, "400 unknown_name security_group");
    site.daemon.stop().await;
}
