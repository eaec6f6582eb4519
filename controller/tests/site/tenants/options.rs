//! The options of `instance create`, `update` and `reinstall`, together.

use std::fs;

use serde_json::{Value, json};

use super::{Client, KEY, Market, each};

const URL: &str = "https://acme.example/os.raw";

async fn system_of(client: &Client, name: &str) -> Value {
    client.get(&format!("instances/{name}")).await["config"]["os"].clone()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stored_things_files_and_labels_go_with_a_count_or_a_chosen_host() {
    let market = Market::start().await;
    let acme = &market.acme;
    let token = market.operator.must("POST tokens", json!({ "name": "ada", "role": "operator" })).await;
    let operator = &Client { token: token["secret"].as_str().unwrap().into(), ..acme.clone() };
    let sum = "ab".repeat(32);
    acme.must("PUT images/debian", json!({ "url": "https://acme.example/debian.raw", "sha256": "cd".repeat(32) }))
        .await;
    acme.must("PUT ssh-keys/ada", json!({ "public_key": KEY })).await;
    fs::write(market.site._dir.path().join("authorized_keys"), format!("{KEY} file")).unwrap();

    let on_host =
        "instance create db --host host-7 --vpc blue@acme --image debian --ssh-key ada --label a=b --protected";
    let by_url = format!(
        "instance create job --type gpu-8 --image {URL} --sha256 {sum} --ssh-key authorized_keys --ssh-key ada"
    );
    for (client, line, code, words) in [
        (operator, on_host, 0, "host-7"),
        (operator, on_host, 0, "host-7"),
        (operator, "instance create db --host any --vpc blue@acme", 1, "is taken by a different request"),
        (operator, "instance create two --host host-1 --count 2 --tenant acme", 1, "host: is for one instance"),
        (operator, "instance create two --host host-7 --tenant acme", 1, "host host-7 has instance"),
        (operator, "instance create two --host host-1 --beside db --tenant acme", 1, "is not in the `rack`"),
        (operator, "instance create Two --host host-8 --tenant acme", 0, "gets no host name"),
        (acme, &format!("{by_url} --count 2 --hostname node --label a=b"), 0, "job-2"),
        (acme, "instance create job --count 3 --grow", 0, "job-3"),
        (acme, "instance create web --host any --vpc blue", 0, "web"),
        (acme, "instance create web --host any --vpc blue", 0, "web"),
        (acme, "instance update web --image debian --ssh-key ada --label c=d", 0, "debian.raw"),
        (acme, "instance update job-2 --image https://acme.example/moved.raw", 0, &sum),
        (acme, "instance describe web --details", 0, "debian"),
    ] {
        let (ended, said) = market.sitectl(client, line).await;
        assert!(ended == code && said.contains(words), "{line}: {said}");
    }
    assert_eq!(each(&acme.get("servers").await["servers"], "name"), "Two db job-1 job-2 job-3 web");
    let db = acme.get("servers/db").await;
    let expected = [json!("debian"), json!(["ada"]), json!({ "a": "b" }), json!(true)];
    assert_eq!(["image", "ssh_keys", "labels", "protected"].map(|field| db[field].clone()), expected);
    assert_eq!(acme.get("instances/job-2").await["config"]["tenant"]["hostname"], "node-2");
    assert_eq!(system_of(acme, "job-3").await, system_of(acme, "job-1").await);
    assert_eq!(system_of(acme, "job-3").await["image"]["url"], URL);

    for (request, refusal) in [
        (json!({ "host": "host-6" }), "403 forbidden host"),
        (json!({ "allow_unhealthy": true }), "403 forbidden allow_unhealthy"),
        (json!({ "image": "debian", "install": { "url": URL } }), "400 invalid install.url"),
        (json!({ "install": { "url": URL } }), "400 invalid install.sha256"),
        (json!({ "hostname": "a b" }), "400 invalid hostname"),
        (json!({ "vpc": "blue", "network": {} }), "400 invalid vpc"),
    ] {
        let mut request: Value = request;
        request["name"] = json!("new");
        request["type"] = json!("gpu-8");
        assert_eq!(acme.refusal("POST servers", request).await, refusal);
    }
    market.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_site_stores_keys_for_the_next_installation_and_warns_of_what_will_not_work() {
    let Market { site, acme, .. } = Market::start().await;
    let warning = async |line: &str, body: Value| {
        let response = acme.send(line, body, &[]).await;
        assert!(response.status().is_success(), "{line}");
        response.headers().get("x-warning").map(|text| text.to_str().unwrap().to_owned()).unwrap_or_default()
    };
    let other_key = format!("{KEY} other");
    let request = json!({ "name": "web", "type": "cpu", "ssh_keys": [KEY, other_key], "user_data": "H4sIAAAA" });
    assert!(warning("POST servers", request).await.starts_with("user_data: cloud-init ignores it"));
    let install = json!({ "url": "https://acme.example/os.iso", "sha256": "ab".repeat(32) });
    assert!(warning("PATCH servers/web", json!({ "next_system": { "install": install } })).await.contains("`.iso`"));

    assert_eq!(warning("PATCH servers/web", json!({ "next_system": { "ssh_keys": [KEY] } })).await, "");
    assert_eq!(acme.get("servers/web").await["ssh_keys"], json!([KEY]));
    let without = acme.must("PATCH servers/web", json!({ "next_system": { "remove_ssh_keys": true } })).await;
    assert_eq!(without["ssh_keys"], json!([]));
    site.daemon.stop().await;
}
