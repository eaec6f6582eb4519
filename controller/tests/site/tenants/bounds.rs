//! What a tenant can store is bounded, and what is stored stays readable.

use fleet::{ItemContent, NamedItem};
use serde_json::{Value, json};

use super::{Client, KEY, Market, each};
use crate::support::ManagedSite;

fn key_of(bytes: usize) -> String {
    format!("{KEY} {}", "x".repeat(bytes - KEY.len() - 1))
}

/// Returns the names on each page of a list.
async fn pages(client: &Client, path: &str, field: &str, size: u32) -> Vec<String> {
    let mut pages = Vec::new();
    let mut token = String::new();
    while pages.is_empty() || !token.is_empty() {
        let page = client.get(&format!("{path}?page_size={size}&page_token={token}")).await;
        pages.push(each(&page[field], "name"));
        token = page["next_page_token"].as_str().unwrap().to_owned();
    }
    pages
}

#[tokio::test]
async fn a_key_of_an_earlier_release_can_be_read_shrunk_and_deleted() {
    let site = ManagedSite::start(1, "Ready").await;
    let ops = site.app.operations();
    let caller = app::ops::Caller::new(app::ops::Role::OfTenant("acme".into()), None);
    let stored = NamedItem::new("acme".into(), "old".into(), ItemContent::SshKey(key_of(2 << 20)));
    site.write(async |tx| tx.ensure_tenant("acme", types::Timestamp::now()).await.unwrap()).await;
    site.write(async |tx| tx.put_item(&stored).await.unwrap()).await;
    let put = async |name: &str, bytes| {
        let key = proto::tenants::SshKey { name: name.into(), public_key: key_of(bytes), ..Default::default() };
        ops.put_ssh_key_detailed(&caller, key).await.map(drop)
    };
    assert_eq!(ops.ssh_keys_detailed(&caller, "").await.unwrap()[0].public_key.len(), 2 << 20);

    // The refusal would never come if it needed the writer.
    let writer = site.store.write().await.unwrap();
    assert!(put("new", 100).await.unwrap_err().error().is_because(app::ops::Reason::LimitReached));
    drop(writer);

    put("old", 100_000).await.unwrap();
    assert_eq!(put("old", 100_001).await.unwrap_err().field(), Some("public_key"));
    put("new", 100).await.unwrap();
    let old = proto::tenants::NamedRef { name: "old".into(), ..Default::default() };
    ops.delete_item_detailed(&caller, ItemContent::SSH_KEY, &old).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn large_inputs_are_refused_and_lists_have_pages() {
    let Market { site, acme, operator, .. } = Market::start().await;
    let key = |bytes| json!({ "public_key": key_of(bytes) });
    assert_eq!(acme.call("PUT ssh-keys/k", key(2 << 20)).await.0, 413);
    assert_eq!(acme.refusal("PUT ssh-keys/k", key((16 << 10) + 1)).await, "400 invalid public_key");
    for name in ["e", "d", "c", "b", "a"] {
        acme.must(&format!("PUT ssh-keys/{name}"), key(16 << 10)).await;
    }
    assert_eq!(pages(&acme, "ssh-keys", "ssh_keys", 0).await, ["a b c d e"]);
    assert_eq!(pages(&acme, "ssh-keys", "ssh_keys", 4).await, ["a b c d", "e"]);
    assert_eq!(pages(&acme, "instance-types", "types", 1).await, ["cpu", "gpu-8"]);

    let image = |path: &str| json!({ "url": format!("https://images.example/{path}"), "sha256": "0".repeat(64) });
    assert_eq!(acme.refusal("PUT images/own", image(&"é".repeat(4_000))).await, "400 invalid url");
    acme.must("PUT images/own", image("a.raw")).await;
    operator.must("PUT images/common", image("a.raw")).await;
    assert_eq!(pages(&acme, "images", "images", 1).await, ["own", "common"]);

    // Names of keys expand to the keys.
    for count in [9, 10_000] {
        let request = json!({ "name": "web", "type": "gpu-8", "count": 256, "ssh_keys": vec!["a"; count] });
        assert_eq!(acme.refusal("POST servers", request).await, "400 invalid ssh_keys");
    }
    let request = json!({ "name": "web", "type": "gpu-8", "count": 256, "user_data": "x".repeat(200_000) });
    assert_eq!(acme.refusal("POST servers", request).await, "400 invalid user_data");

    // An update counts with what it keeps.
    let request = json!({ "name": "web", "type": "gpu-8", "ssh_keys": ["a", "b", "c"], "image": "own" });
    let id = each(&acme.must("POST servers", request).await["servers"], "id");
    let user_data = json!({ "user_data": "x".repeat(100_000) });
    assert_eq!(acme.refusal("POST servers/web/reinstall", user_data.clone()).await, "400 invalid user_data");
    let mut config = acme.get(&format!("instances/{id}")).await["config"].take();
    config["os"] = user_data;
    let (_, refusal) = acme.call(&format!("PUT instances/{id}"), json!({ "config": config })).await;
    assert!(refusal.to_string().contains("bytes are more than 131072"), "{refusal}");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rules_count_after_their_lists_of_ports_are_expanded() {
    let Market { site, acme, globex, operator, .. } = Market::start().await;
    let with_ports = |ports: String| json!({ "rules": [{ "direction": "ingress", "action": "permit", "protocol": "tcp", "destination_ports": ports }] });
    let group = |rules: u32| with_ports(Vec::from_iter((1..=rules).map(|port| port.to_string())).join(","));
    assert_eq!(acme.call("PUT security-groups/long", with_ports("1,".repeat(20_000))).await.0, 400);
    for number in 0..20 {
        let mut full = group(1_000);
        full["tenant_organization_id"] = "acme".into();
        assert!(operator.send(&format!("PUT security-groups/full-{number}"), full, &[]).await.status().is_success());
    }
    assert_eq!(acme.refusal("PUT security-groups/more", group(1)).await, "429 limit_reached");
    globex.must("PUT security-groups/more", group(1)).await;
    acme.must("DELETE security-groups/full-0", Value::Null).await;
    acme.must("PUT security-groups/more", group(1)).await;
    site.daemon.stop().await;
}
