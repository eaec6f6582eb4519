//! Tenants as records: how they come and go, their blocks, their groups' versions, and their usage.

use std::sync::Arc;

use app::{
    ops::{Caller, Operations, Role},
    rule_packs::{ActiveRules, RuleQueries},
};
use controller::Timestamp;
use serde_json::{Value, json};

use super::{Market, each};
use crate::{
    interlocks::reach,
    support::{Database, ManagedSite, TENANT, bare_site, ready_site, settings, shipped_pack},
};

on_each_database! {
    usage_outlasts_the_instance_and_its_host,
}

fn vpc(name: &str, tenant: &str, prefix: &str) -> Value {
    json!({ "name": name, "tenant_organization_id": tenant, "prefixes": [prefix] })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unknown_tenant_is_created_with_a_warning_unless_the_site_forbids_that() {
    let Market { site, operator, .. } = Market::start().await;
    let response = operator.send("POST vpcs", vpc("red", "acmee", "10.70.0.0/24"), &[]).await;
    assert_eq!(response.headers()["x-warning"], "`acmee` is a new tenant, without a quota");
    let again = operator.send("POST vpcs", vpc("green", "acmee", "10.71.0.0/24"), &[]).await;
    assert_eq!((again.status().as_u16(), again.headers().get("x-warning")), (201, None));
    for name in ["red", "green"] {
        assert_eq!(operator.refusal("DELETE tenants/acmee", Value::Null).await, "409 in_use");
        operator.must(&format!("DELETE vpcs/{name}"), Value::Null).await;
    }
    operator.must("DELETE tenants/acmee", Value::Null).await;
    assert_eq!(each(&operator.get("tenants").await["tenants"], "name"), "acme globex");
    site.daemon.stop().await;

    let Market { site, operator, .. } = Market::with(&Database::sqlite(), "must_exist = true").await;
    assert_eq!(
        operator.call("POST vpcs", vpc("red", "acmee", "10.70.0.0/24")).await.1["message"],
        "there is no tenant `acmee`"
    );
    assert_eq!(operator.call("PUT security-groups/ssh", json!({ "tenant_organization_id": "acmee" })).await.0, 404);
    assert_eq!(operator.call("POST tokens", json!({ "name": "t", "role": "tenant", "tenant": "acmee" })).await.0, 404);
    assert_eq!(operator.call("POST tokens", json!({ "name": "t", "role": "operator", "tenant": "acme" })).await.0, 400);
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_block_is_one_tenants_and_gives_its_vpcs_their_prefixes() {
    let Market { site, operator, globex, .. } = Market::start().await;
    let green = globex.must("POST vpcs", json!({ "name": "green" })).await;
    assert_eq!((&green["name"], &green["prefixes"][0]["prefix"]), (&json!("green"), &json!("10.65.1.0/24")));
    for (client, line, body, status) in [
        (&globex, "POST vpcs", json!({ "name": "red" }), 429),
        (&globex, "POST vpcs", json!({ "name": "blue" }), 409),
        (&globex, "POST vpcs", vpc("red", "", "10.64.3.0/24"), 400),
        (&operator, "POST vpcs", vpc("red", "globex", "10.64.3.0/24"), 409),
        (&operator, "POST vpcs/blue@globex/segments", json!({ "name": "s", "prefixes": ["10.64.3.0/24"] }), 409),
        (&operator, "POST vpcs", vpc("red", "globex", "10.70.0.0/24"), 201),
        (&operator, "PATCH tenants/acme", json!({ "add_blocks": ["10.70.0.0/16"] }), 409),
        (&operator, "PATCH tenants/acme", json!({ "add_blocks": ["10.65.0.0/16"] }), 409),
        (&operator, "PATCH tenants/acme", json!({ "add_blocks": ["10.80.0.1/16"] }), 400),
        (&operator, "PATCH tenants/acme", json!({ "add_blocks": ["10.80.0.0/16"], "version": "V9-T1" }), 409),
        (&globex, "PATCH tenants/globex", json!({ "clear_quota": true }), 403),
    ] {
        let (got, answer) = client.call(line, body.clone()).await;
        assert_eq!(got, status, "{line} {body}: {answer}");
    }
    assert_eq!(operator.get("tenants/acme").await["blocks"], json!(["10.64.0.0/22"]));
    let exposed = operator.send("PATCH tenants/acme", json!({ "add_blocks": ["172.16.0.0/20"] }), &[]).await;
    assert!(exposed.headers()["x-warning"].to_str().unwrap().starts_with("VPCs in 172.16.0.0/20 are refused"));
    assert_eq!(each(&globex.get("vpcs").await["vpcs"], "name"), "blue green red");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_group_that_was_read_before_a_change_does_not_undo_it() {
    let Market { site, acme, .. } = Market::start().await;
    let read = acme.must("PUT security-groups/ssh", json!({ "stateful_egress": true })).await;
    let mut changed = read.clone();
    changed["stateful_egress"] = json!(false);
    acme.must("PUT security-groups/ssh", changed).await;
    assert_eq!(acme.call("PUT security-groups/ssh", read.clone()).await.0, 409);
    let header = format!("\"{}\"", read["version"].as_str().unwrap());
    let by_header =
        acme.send("PUT security-groups/ssh", json!({ "stateful_egress": true }), &[("if-match", &header)]).await;
    assert_eq!(by_header.status(), 409);
    assert_eq!(acme.get("security-groups/ssh").await["stateful_egress"], false);
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_repeated_change_succeeds_despite_its_outdated_version() {
    let Market { site, acme, operator, .. } = Market::start().await;
    acme.must("PUT security-groups/ssh", json!({ "stateful_egress": true })).await;
    let rule = json!({ "direction": "ingress", "action": "permit", "protocol": "tcp", "destination_ports": 22 });
    for (client, method, path, mut change) in [
        (&acme, "PUT", "security-groups/ssh", json!({ "stateful_egress": true, "rules": [rule] })),
        (&acme, "PATCH", "security-groups/ssh", json!({ "stateful_egress": false })),
        (&operator, "PATCH", "tenants/acme", json!({ "add_blocks": ["10.80.0.0/16"] })),
    ] {
        let line = format!("{method} {path}");
        change["version"] = client.get(path).await["version"].clone();
        let first = client.must(&line, change.clone()).await;
        assert_ne!(first["version"], change["version"], "{line}");
        assert_eq!(client.must(&line, change.clone()).await, first, "{line}");
        change["version"] = json!("no version");
        assert_eq!(client.call(&line, change).await.0, 400, "{line}");
    }
    site.daemon.stop().await;
}

async fn usage_outlasts_the_instance_and_its_host(database: &Database) {
    let (site, vpc) = ready_site(database).await;
    let rules = Arc::new(ActiveRules::new(rules::load_pack(&shipped_pack()).unwrap()));
    let ops = Operations::new(site.store.clone(), None, RuleQueries::new(rules, bare_site()), site.dirty.clone());
    let usage = async |tenant: &str, request: Value| {
        let caller = Caller::new(Role::OfTenant(tenant.into()), None);
        json!(ops.usage_detailed(&caller, &serde_json::from_value(request).unwrap()).await.unwrap())
    };
    let ids = [site.rent(1, &vpc).await, site.rent(2, &vpc).await].map(|instance| instance.id.unwrap());
    let both = format!("{} {}", ids[0].value, ids[1].value);
    site.drop_instance(&ids[0]).await;
    let first = usage(TENANT, json!({ "page_size": 1 })).await;
    let second = usage(TENANT, json!({ "page_token": first["next_page_token"] })).await;
    assert_eq!(format!("{} {}", each(&first["records"], "instance_id"), each(&second["records"], "instance_id")), both);
    assert!(first["records"][0]["released_at"] != "" && second["records"][0]["released_at"] == "");
    site.forget_host(2).await;
    assert_eq!(each(&usage(TENANT, json!({ "from": "2020-01-01" })).await["records"], "instance_id"), both);
    for (tenant, request) in [
        (TENANT, json!({ "to": "2020-01-01" })),
        (TENANT, json!({ "from": Timestamp::now().to_string() })),
        ("other", json!({})),
    ] {
        assert_eq!(usage(tenant, request).await["records"], json!([]));
    }
}

#[tokio::test]
async fn usage_keeps_the_time_at_which_an_instance_was_first_ready() {
    let site = ManagedSite::start(1, "Ready").await;
    let caller = Caller::new(Role::OfTenant(TENANT.into()), None);
    let first_ready_at = async || {
        let mut usage = site.app.operations().usage_detailed(&caller, &Default::default()).await.unwrap();
        usage.records.remove(0).first_ready_at
    };
    let instance = site.create_instance(1, &site.create_vpc().await).await;
    assert_eq!(first_ready_at().await, "");
    reach(&site, 1, "Assigned/Ready", settings).await;
    let ready_at = first_ready_at().await;
    assert_ne!(ready_at, "");
    site.drop_instance(&instance).await;
    assert_eq!(first_ready_at().await, ready_at);
}
