//! The tokens that tenants manage themselves.

use serde_json::{Value, json};

use super::{Client, Market, each};
use crate::support::{Database, eventually};

const DAY: u64 = 86_400;

fn wanted(name: &str, valid_seconds: u64, renewable: bool) -> Value {
    json!({ "name": name, "role": "tenant", "tenant": "acme", "valid_seconds": valid_seconds, "renewable": renewable })
}

async fn create(parent: &Client, request: Value) -> Client {
    let created = parent.must("POST tokens", request).await;
    Client { token: created["secret"].as_str().unwrap().to_owned(), ..parent.clone() }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_manages_its_tokens_within_the_limits_and_none_outlives_a_revocation() {
    let Market { site, acme, globex, operator, .. } =
        Market::with(&Database::sqlite(), "max_tokens = 4\nmax_token_days = 60").await;
    let next = create(&acme, wanted("next", 60 * DAY, true)).await;
    let ci = create(&next, wanted("ci", DAY, false)).await;
    for (client, request, expected) in [
        (&acme, wanted("long", 61 * DAY, false), "400 invalid valid_seconds"),
        (&ci, wanted("long", 2 * DAY, false), "400 invalid valid_seconds"),
        (&ci, wanted("lasting", 0, true), "403 forbidden renewable"),
        (&acme, json!({ "name": "x", "role": "operator" }), "403 forbidden role"),
        (&acme, json!({ "name": "x", "role": "tenant", "actions": ["tokens.renew"] }), "400 invalid actions"),
        (&globex, wanted("x", 0, false), "403 forbidden tenant"),
        (&acme, wanted("acme", 0, false), "409 name_taken name"),
        (&operator, wanted("ci", 0, false), "409 name_taken name"),
    ] {
        assert_eq!(client.refusal("POST tokens", request.clone()).await, expected, "{request}");
    }
    let job = create(&ci, json!({ "name": "job", "role": "tenant" })).await;
    assert_eq!(job.get("caller").await["tenant"], "acme");
    assert_eq!(acme.refusal("POST tokens", wanted("fifth", 0, false)).await, "429 limit_reached");
    assert_eq!(each(&acme.get("tokens").await["tokens"], "created_by"), "the site token:next token:ci token:acme");
    assert_eq!(globex.refusal("DELETE tokens/ci@acme", Value::Null).await, "404 not_found");
    for (client, line, expected) in [
        (&next, "DELETE tokens/acme", "409 refused"),
        (&job, "DELETE tokens/ci", "403 forbidden"),
        (&ci, "DELETE tokens/acme?force=true", "403 forbidden"),
    ] {
        assert_eq!(client.refusal(line, Value::Null).await, expected, "{line}");
    }
    assert_eq!(acme.must("DELETE tokens/next", Value::Null).await["names"], json!(["next", "ci", "job"]));
    assert_eq!(job.refusal("GET caller", Value::Null).await, "401 unauthenticated");

    // An expired token does not keep its tenant from being deleted.
    create(&acme, wanted("ci", 0, false)).await;
    create(&operator, wanted("old", 1, false)).await;
    let has_expired = async || each(&operator.get("tokens").await["tokens"], "expired").contains("true");
    eventually("the token to expire", has_expired).await;
    let refusal = operator.call("DELETE tenants/acme", Value::Null).await.1;
    assert_eq!(refusal["message"], "tenant `acme` still has VPC `blue@acme`, token `acme`, token `ci@acme`");
    for line in ["DELETE vpcs/blue@acme", "DELETE tokens/acme", "DELETE tenants/acme"] {
        operator.must(line, Value::Null).await;
    }
    assert_eq!(each(&operator.get("tokens").await["tokens"], "name"), "globex");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_renewable_token_revokes_its_parent_by_force_which_also_ends_its_waits() {
    let Market { site, acme, .. } = Market::with(&Database::sqlite(), "max_tokens = 4").await;
    let next = create(&acme, wanted("next", DAY, true)).await;
    acme.must("POST servers", json!({ "name": "web", "type": "cpu" })).await;
    let (wait, revoked) = tokio::join!(
        next.refusal("GET servers?wait_for=stopped", Value::Null),
        next.must("DELETE tokens/acme?force=true", Value::Null)
    );
    assert_eq!(revoked["names"], json!(["acme", "next"]));
    assert_eq!(wait, "401 unauthenticated");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenants_viewer_reads_only_that_tenant_and_no_secret() {
    let Market { site, acme, globex, .. } = Market::with(&Database::sqlite(), "max_tokens = 9").await;
    let server = json!({ "name": "web", "type": "gpu-8", "user_data": "#cloud-config\npassword: sesame" });
    let id = acme.must("POST servers", server.clone()).await["servers"][0]["id"].as_str().unwrap().to_owned();
    globex.must("POST servers", server.clone()).await;
    assert_eq!(acme.must("POST tokens", json!({ "name": "ci" })).await["token"]["role"], "tenant");
    let token = acme.must("POST tokens", json!({ "name": "board", "role": "viewer" })).await;
    let board = Client { token: token["secret"].as_str().unwrap().into(), ..acme.clone() };

    assert_eq!(each(&board.get("servers").await["servers"], "tenant"), "acme");
    assert_eq!(board.get("servers/web").await["user_data_sha256"], "");
    for path in [format!("instances/{id}"), format!("instances/{id}/history"), "instances".to_owned()] {
        assert!(!board.get(&path).await.to_string().contains("sesame"), "{path}");
    }
    for (line, body) in [
        ("POST servers", server),
        ("DELETE servers/web", Value::Null),
        ("POST vpcs", json!({ "name": "red" })),
        ("POST tokens", json!({ "name": "more" })),
        ("DELETE tokens/ci", Value::Null),
        ("GET hosts", Value::Null),
        ("GET capacity", Value::Null),
    ] {
        assert_eq!(board.refusal(line, body).await, "403 forbidden", "{line}");
    }
    site.daemon.stop().await;
}
