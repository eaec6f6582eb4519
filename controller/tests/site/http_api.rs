//! The HTTP API, as `curl` sees it.

use std::{collections::BTreeSet, fs, process::Stdio, time::Duration};

use proto::forge::ManagedHostNetworkConfigRequest;
use serde_json::{Value, json};
use store::{Author, BmcKey, CanaryEnd, CanaryOutcome, CanaryPlan, Store, StoredCanary};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};

use crate::support::{acknowledgement, config, config_of, dpu, eventually, host, start};

const JSON: &str = "Content-Type: application/json";
const LABEL: &str = r#"{"set": {"pool": "a"}}"#;

/// A client, with the arguments of all its requests.
struct Curl {
    url: String,
    arguments: Vec<String>,
}

#[derive(Debug)]
struct Answer {
    status: u16,
    head: String,
    /// Null if there is none.
    body: Value,
}

impl Curl {
    fn new(url: &str, arguments: &str) -> Self {
        Self { url: url.to_owned(), arguments: arguments.split_whitespace().map(str::to_owned).collect() }
    }

    /// `request` is a method and a path, by default below `/api/v1/`.
    fn command(&self, request: &str, more: &[&str]) -> std::process::Command {
        let (method, path) = request.split_once(' ').unwrap();
        let prefix = if path.starts_with('/') { "" } else { "/api/v1/" };
        let mut command = std::process::Command::new("curl");
        command.args(["-sSN", "--noproxy", "*", "--max-time", "100", "-X", method]).args(&self.arguments).args(more);
        command.arg(format!("{}{prefix}{path}", self.url));
        command
    }

    async fn send(&self, request: &str, more: &[&str]) -> Answer {
        let mut command = self.command(request, more);
        let output = tokio::task::spawn_blocking(move || command.arg("-i").output().unwrap()).await.unwrap();
        let text = String::from_utf8_lossy(&output.stdout).replace("HTTP/1.1 100 Continue\r\n\r\n", "");
        let (head, body) = text.split_once("\r\n\r\n").unwrap_or_else(|| panic!("{request}: {output:?}"));
        let body = if body.is_empty() { Value::Null } else { serde_json::from_str(body).unwrap() };
        Answer { status: head.split(' ').nth(1).unwrap().parse().unwrap(), head: head.to_owned(), body }
    }

    async fn json(&self, request: &str, body: &str) -> Answer {
        self.send(request, &["-H", JSON, "-d", body]).await
    }

    async fn get(&self, path: &str) -> Value {
        let answer = self.send(&format!("GET {path}"), &[]).await;
        assert_eq!(answer.status, 200, "{path}: {answer:?}");
        answer.body
    }

    /// The entries of all pages, which have at most `size` each.
    async fn pages(&self, first: &str, list: &str, size: usize) -> Vec<Value> {
        let (mut entries, mut next) = (Vec::new(), Some(first.to_owned()));
        while let Some(path) = next {
            let page = self.send(&format!("GET {path}"), &[]).await;
            let on_page = page.body[list].as_array().unwrap_or_else(|| panic!("{path}: {page:?}"));
            assert!(on_page.len() <= size, "{page:?}");
            entries.extend_from_slice(on_page);
            next = page.header("link").map(|link| link[1..].strip_suffix(">; rel=\"next\"").unwrap().to_owned());
        }
        entries
    }

    async fn labels(&self) -> Value {
        self.get("hosts/host-1").await["summary"]["labels"].clone()
    }
}

impl Answer {
    fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }

    #[track_caller]
    fn is_error(&self, status: u16, code: &str, words: &str) {
        assert_eq!((self.status, self.body["code"].as_str()), (status, Some(code)), "{self:?}");
        assert!(self.body["message"].as_str().unwrap().contains(words), "{self:?}");
        assert_eq!(self.header("content-type"), Some("application/json"), "{self:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn resources_are_created_read_and_deleted_over_both_versions_of_http() {
    let dir = testbed::test_dir();
    let metrics = testbed::reserved_address().unwrap();
    let daemon =
        start(dir.path(), controller::Config { metrics_listen: Some(metrics), ..config(dir.path(), "") }).await;
    for (version, name) in [("--http1.1", "one"), ("--http2-prior-knowledge", "two")] {
        let curl = Curl::new(&daemon.url(), version);
        let vpc = json!({ "name": name, "tenant_organization_id": "acme", "prefixes": ["192.0.2.0/24"] }).to_string();
        let created = curl.json("POST vpcs", &vpc).await;
        assert_eq!((created.status, created.body["name"].as_str()), (201, Some(name)), "{created:?}");
        curl.json("POST vpcs", &vpc).await.is_error(409, "ALREADY_EXISTS", name);
        assert_eq!(curl.get("vpcs").await, json!({ "vpcs": [created.body], "next_page_token": "" }));
        for id_or_name in [name, created.body["id"].as_str().unwrap()] {
            assert_eq!(curl.get(&format!("vpcs/{id_or_name}")).await, created.body);
        }
        let deleted = curl.send(&format!("DELETE vpcs/{name}"), &[]).await;
        assert_eq!((deleted.status, deleted.body), (204, Value::Null));
        assert_eq!(curl.get("vpcs").await, json!({ "vpcs": [], "next_page_token": "" }));
    }
    let curl = Curl::new(&daemon.url(), "");
    let group = curl.json("PUT security-groups/web", r#"{"tenant_organization_id": "acme"}"#).await;
    assert_eq!(curl.get("security-groups/web").await, group.body);
    let service =
        curl.json("PUT extension-services/dns", r#"{"tenant_organization_id": "acme", "data": "kind: Pod"}"#).await;
    assert_eq!(curl.get("extension-services/dns").await["services"], json!([service.body]));
    assert_eq!(curl.get("dpus/HOST-1-DPU1").await, curl.get("dpus").await["dpus"][1]);
    let quarantine = format!("machines/{}/quarantine", host(1));
    let set = curl.json(&format!("PUT {quarantine}"), r#"{"quarantine_state": {"reason": "abuse"}}"#).await;
    assert_eq!(set.status, 200, "{set:?}");
    let state = json!({ "quarantine_state": { "mode": "BLOCK_ALL_TRAFFIC", "reason": "abuse" } });
    assert_eq!(curl.get(&quarantine).await, state);
    let summary = curl.get("hosts/host%2D1").await["summary"].clone();
    assert!(summary["quarantined"] == true && summary["sla_seconds"].is_u64() && summary["rack"] == "", "{summary}");

    testbed::install_crypto_provider();
    let counted = reqwest::get(format!("http://{metrics}/metrics")).await.unwrap().text().await.unwrap();
    assert!(counted.contains("{method=\"site.Site/CreateVpc\",code=\"AlreadyExists\"} 2"), "{counted}");
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_list_links_to_its_next_page_and_keeps_its_filter() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config_of(dir.path(), 4, "")).await;
    let curl = Curl::new(&daemon.url(), "");
    let names = async |first: &str, list: &str, name: &str| -> Vec<Value> {
        curl.pages(first, list, 1).await.iter().map(|entry| entry.pointer(name).unwrap().clone()).collect()
    };
    assert_eq!(
        names("hosts?page_size=1&selector=name!%3Dhost-2", "hosts", "/name").await,
        ["host-1", "host-3", "host-4"]
    );

    for line in [
        "vpc create blue --tenant acme --prefix 192.0.2.0/24",
        "vpc create red --tenant globex --prefix 198.51.100.0/24",
        "instance create --allow-unhealthy --host host-4 --vpc blue --name web",
        "instance create --allow-unhealthy --host host-1 --vpc red --name Mail",
        "instance create --allow-unhealthy --host host-3 --vpc blue --name db",
    ] {
        let mut sitectl = tokio::process::Command::new(env!("CARGO_BIN_EXE_sitectl"));
        let output = sitectl.env("SITECTL_CONTROLLER", daemon.url()).args(line.split(' ')).output().await.unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
    }
    for (filter, expected) in [
        ("", &["web", "Mail", "db"][..]),
        ("&tenant=acme", &["web", "db"]),
        ("&vpc=red", &["Mail"]),
        ("&name=MAIL", &["Mail"]),
        ("&name=mail&tenant=acme", &[]),
    ] {
        assert_eq!(
            names(&format!("instances?page_size=1{filter}"), "instances", "/metadata/name").await,
            expected,
            "{filter}"
        );
    }

    let events = curl.pages("audit-events?limit=2", "acts", 2).await;
    assert!(events.len() == 5 && json!(events) == curl.get("audit-events").await["acts"], "{events:?}");
    assert_eq!(curl.pages("audit-events?page_size=2", "acts", 2).await, events);
    assert_eq!(curl.pages("audit-events?page_size=1&limit=4", "acts", 1).await, events);
    // The plain tokens of an earlier release.
    let token = format!("1_{}", uuid::Uuid::nil());
    assert_eq!(curl.get(&format!("instances?page_token={token}")).await, curl.get("instances").await);
    let mut paged = curl.pages("addresses?page_size=4", "addresses", 4).await;
    let rest = curl.get(&format!("addresses?page_token={}", paged[2]["address"].as_str().unwrap())).await;
    assert_eq!(rest["addresses"], json!(paged[3..]));
    let mut all = curl.get("addresses-by-pool").await["addresses"].as_array().unwrap().clone();
    [&mut paged, &mut all].into_iter().for_each(|list| list.sort_by_key(Value::to_string));
    assert!(paged.len() > 8 && paged == all, "{paged:?}");
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_pages_of_a_list_add_up_to_the_whole_list() {
    let dir = testbed::test_dir();
    let (config, file) = (config_of(dir.path(), 3, ""), dir.path().join("site.yaml"));
    // In this state, each host has a work order.
    fs::write(&file, fs::read_to_string(&file).unwrap().replace("Ready", "ConfigureAstra")).unwrap();
    let store = Store::open(&format!("sqlite:{}", dir.path().join("site.db").display())).await.unwrap();
    let mut tx = store.write().await.unwrap();
    for port in 1..=3 {
        let key = BmcKey::trusting(&format!("http://127.0.0.1:{port}"), &"ab".repeat(32), types::Timestamp::now());
        tx.put_bmc_key(&key, None).await.unwrap();
    }
    tx.commit().await.unwrap();
    drop(store);
    let daemon = start(dir.path(), config).await;
    let (curl, mut forge) = (Curl::new(&daemon.url(), ""), daemon.forge().await);
    for (n, name) in (1..).zip(["red", "blue", "green"]) {
        let (tenant, prefixes) = ("acme", [format!("10.{n}.9.0/24"), format!("10.{n}.10.0/24")]);
        let bmc = json!({ "url": format!("http://127.0.0.1:1{n}"), "username": "root", "password": "unused" });
        for (request, body) in [
            ("POST vpcs", json!({ "name": name, "tenant_organization_id": tenant, "prefixes": prefixes })),
            (&format!("PUT security-groups/{name}"), json!({ "tenant_organization_id": tenant })),
            ("PUT extension-services/dns", json!({ "tenant_organization_id": tenant, "data": name })),
            ("POST tokens", json!({ "name": name, "role": "viewer" })),
            ("POST hosts", json!({ "hosts": [{ "name": name, "serial": name, "bmc": bmc }] })),
        ] {
            let answer = curl.json(request, &body.to_string()).await;
            assert!(answer.status < 300, "{request}: {answer:?}");
        }
        let request = ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&dpu(n, 0)).into()) };
        let wanted = forge.get_managed_host_network_config(request).await.unwrap();
        forge.record_dpu_network_status(acknowledgement(&dpu(n, 0), wanted.get_ref())).await.unwrap();
    }
    eventually("three orders", async || curl.get("work-orders").await["orders"][2].is_object()).await;

    for (path, list, field) in [
        ("vpcs", "vpcs", "name"),
        ("security-groups", "groups", "name"),
        ("extension-services", "services", "version"),
        ("pools", "pools", "range"),
        ("tokens", "tokens", "name"),
        ("expected-hosts", "hosts", "name"),
        ("bmc-keys", "keys", "machine"),
        ("work-orders", "orders", "id"),
        ("dpu-network-statuses", "all", "dpu_machine_id"),
    ] {
        let ids = |entries: &[Value]| entries.iter().map(|entry| entry.get(field).unwrap().clone()).collect::<Vec<_>>();
        let whole = ids(curl.get(path).await[list].as_array().unwrap());
        assert!(whole.len() >= 3, "{path}: {whole:?}");
        for size in [1, 2] {
            assert_eq!(ids(&curl.pages(&format!("{path}?page_size={size}"), list, size).await), whole, "{path}");
        }
    }
    let token = curl.get("vpcs?page_size=1").await["next_page_token"].as_str().unwrap().to_owned();
    curl.send(&format!("GET tokens?page_token={token}"), &[]).await.is_error(400, "INVALID_ARGUMENT", "page_token");
    daemon.stop().await;
}

/// Its message is its number.
fn aborted_canary(number: i64, hash: &str) -> StoredCanary {
    let (at, minute) = (types::Timestamp::now(), Duration::from_secs(60));
    StoredCanary {
        number,
        hash: hash.to_owned(),
        base: hash.to_owned(),
        plan: CanaryPlan { selector: "rack=r0".into(), duration: minute, patience: minute, tolerated_percent: 0 },
        hosts: BTreeSet::new(),
        excused: BTreeSet::new(),
        started_at: at,
        author: "ada".into(),
        message: number.to_string(),
        end: Some(CanaryEnd { outcome: CanaryOutcome::Aborted, at, author: "ada".into(), reason: String::new() }),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pages_reach_the_oldest_activation_and_canary_and_each_deleted_host() {
    let dir = testbed::test_dir();
    start(dir.path(), config_of(dir.path(), 4, "")).await.stop().await;
    let store = Store::open(&format!("sqlite:{}", dir.path().join("site.db").display())).await.unwrap();
    let mut tx = store.write().await.unwrap();
    for n in [3, 1, 4] {
        tx.forget_host(&host(n)).await.unwrap();
    }
    let (hash, at) = (tx.pack_uses(1).await.unwrap().remove(0).hash, types::Timestamp::now());
    for n in 1..=104 {
        tx.set_author(Some(&Author { name: "ada".into(), reason: n.to_string(), ..Author::default() }));
        tx.use_pack(&hash, at).await.unwrap();
    }
    for number in 1..=23 {
        tx.put_canary(&aborted_canary(number, &hash)).await.unwrap();
    }
    tx.commit().await.unwrap();
    drop(store);
    let daemon = start(dir.path(), config_of(dir.path(), 4, "")).await;
    let curl = Curl::new(&daemon.url(), "");
    let texts = |entries: &[Value], field: &str| -> Vec<String> {
        entries.iter().map(|entry| entry[field].as_str().unwrap().to_owned()).collect()
    };
    let down_from = |last: u32| (1..=last).rev().map(|n| n.to_string()).collect::<Vec<_>>();

    let recent = curl.get("rule-packs").await;
    for (query, size) in [("", 100), ("?page_size=7", 7), ("?page_size=4294967295", 100)] {
        let packs = curl.pages(&format!("rule-pack-activations{query}"), "packs", size).await;
        assert_eq!(texts(&packs, "message"), [down_from(104), vec![String::new()]].concat(), "{query}");
        assert_eq!(json!(packs[..100]), recent["packs"], "{query}");
        assert_eq!(packs.iter().filter(|pack| pack["in_force"] == true).count(), 1, "{query}");
        let canaries = curl.pages(&format!("canaries{query}"), "canaries", size.min(20)).await;
        assert_eq!(texts(&canaries, "message"), down_from(23), "{query}");
        assert_eq!(json!(canaries[..20]), recent["canaries"], "{query}");
    }
    // The plain tokens of an earlier release.
    for (path, list) in
        [("canaries?page_token=canary-3", "canaries"), ("rule-pack-activations?page_token=activation-3", "packs")]
    {
        assert_eq!(curl.get(path).await[list].as_array().unwrap().len(), 2, "{path}");
    }
    let deleted = curl.pages("deleted-hosts?page_size=2", "hosts", 2).await;
    assert_eq!(texts(&deleted, "name"), ["host-1", "host-3", "host-4"]);
    assert_eq!(json!(deleted), curl.get("deleted-hosts/all").await["hosts"]);

    let token = curl.get("canaries").await["next_page_token"].as_str().unwrap().to_owned();
    for (path, token) in [("rule-pack-activations", token.as_str()), ("deleted-hosts", &token), ("canaries", "canary-")]
    {
        curl.send(&format!("GET {path}?page_token={token}"), &[]).await.is_error(400, "INVALID_ARGUMENT", "page_token");
    }
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn head_has_the_status_and_headers_of_get_without_its_body() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    for version in ["--http1.1", "--http2-prior-knowledge"] {
        let curl = Curl::new(&daemon.url(), version);
        for (path, status) in [("pools?page_size=1", 200), ("openapi.json", 200), ("hosts/nobody", 404)] {
            let get = curl.send(&format!("GET {path}"), &[]).await;
            let head = curl.send(&format!("HEAD {path}"), &["--head"]).await;
            assert_eq!((head.status, &head.body), (status, &Value::Null), "{path}: {head:?}");
            for name in ["content-type", "content-length", "link"] {
                assert_eq!(head.header(name), get.header(name), "{path}: {name}");
            }
        }
        let stream = curl.send("HEAD host-changes", &["--head"]).await;
        assert_eq!(stream.header("content-type"), Some("text/event-stream"), "{stream:?}");
        assert_eq!(curl.send("HEAD site/resume", &["--head"]).await.status, 405);
    }
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_mistake_has_its_status_and_names_its_cause() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    let curl = Curl::new(&daemon.url(), "");
    for (request, status, code, words) in [
        ("GET /", 404, "NOT_FOUND", "/api/v1/openapi.json"),
        ("POST /site.Site/ListHosts", 404, "NOT_FOUND", "no route"),
        ("GET hosts//history", 404, "NOT_FOUND", "no route"),
        ("GET hosts/nobody", 404, "NOT_FOUND", "nobody"),
        ("GET instances/0a0a0a0a-0000-4000-8000-000000000000", 404, "NOT_FOUND", "0a0a0a0a"),
        ("DELETE instances/0a0a0a0a-0000-4000-8000-000000000000", 404, "NOT_FOUND", "0a0a0a0a"),
        ("GET vpcs/nobody", 404, "NOT_FOUND", "nobody"),
        ("GET instances?vpc=nobody", 404, "NOT_FOUND", "nobody"),
        ("GET security-groups/nobody", 404, "NOT_FOUND", "nobody"),
        ("GET extension-services/nobody", 404, "NOT_FOUND", "nobody"),
        ("GET dpus/host-1", 404, "NOT_FOUND", "host-1"),
        ("GET instances?page_token=1_x", 400, "INVALID_ARGUMENT", "page_token"),
        ("GET audit-events?page_token=1_%00", 400, "INVALID_ARGUMENT", "page_token"),
        ("GET addresses?page_token=x", 400, "INVALID_ARGUMENT", "page_token"),
        ("GET vpcs?page_token=x", 400, "INVALID_ARGUMENT", "page_token"),
        ("GET hosts?order=rack&page_token=host-1", 400, "INVALID_ARGUMENT", "page_token"),
        ("GET hosts?page_token=r1%0Ahost-1", 400, "INVALID_ARGUMENT", "page_token"),
        ("GET hosts?page_token=garbage", 400, "INVALID_ARGUMENT", "page_token"),
        ("GET dpus?page_token=garbage", 400, "INVALID_ARGUMENT", "page_token"),
        ("GET wipes?page_token=garbage", 400, "INVALID_ARGUMENT", "page_token"),
        ("GET hosts/%ff", 400, "INVALID_ARGUMENT", "host: expected UTF-8"),
        ("GET hosts?page_size=-1", 400, "INVALID_ARGUMENT", "page_size: expected an integer"),
        ("GET hosts?above_limit=maybe", 400, "INVALID_ARGUMENT", "above_limit: expected true or false"),
        ("GET hosts?tenant=a&tenant=b", 400, "INVALID_ARGUMENT", "tenant: given more than once"),
        ("GET hosts?status=Ready", 400, "INVALID_ARGUMENT", "`status`: this request takes state_prefix"),
        ("POST site/resume?dry_run=true", 400, "INVALID_ARGUMENT", "in the body"),
        ("PUT vpcs/blue/security-group", 400, "INVALID_ARGUMENT", "needs a JSON body"),
        ("DELETE hosts", 405, "UNIMPLEMENTED", "POST, GET"),
    ] {
        curl.send(request, &[]).await.is_error(status, code, words);
    }
    assert_eq!(curl.send("POST version", &[]).await.header("allow"), Some("GET, HEAD"));
    for (request, body, words) in [
        ("POST hosts/host-1/labels", "{", "EOF"),
        ("POST hosts/host-1/labels", "{} {}", "trailing"),
        ("POST hosts/host-1/labels", "[]", "the body: expected"),
        ("POST hosts/host-1/labels", r#"{"set": {"pool": "a"}, "sett": {}}"#, "sett"),
        ("POST hosts/host-1/labels", r#"{"set": {"pool": "a"}, "host": "host-2"}"#, "host: the body has another"),
        ("POST hosts", r#"{"hosts": [{"bmc": {"password": 987654}}]}"#, "hosts[0].bmc.password: expected a string"),
        ("DELETE vpcs/blue", r#"{"dry_run": true}"#, "takes no body"),
    ] {
        let answer = curl.json(request, body).await;
        answer.is_error(400, "INVALID_ARGUMENT", words);
        assert!(!answer.body.to_string().contains("987654"), "{answer:?}");
    }
    curl.send("POST hosts/host-1/labels", &["-d", LABEL]).await.is_error(415, "INVALID_ARGUMENT", "application/json");
    let file = dir.path().join("large.json");
    for (request, mebibytes) in [("POST hosts", 9), ("POST instances", 3)] {
        fs::write(&file, json!({ "instance_type_id": "x".repeat(mebibytes << 20) }).to_string()).unwrap();
        curl.json(request, &format!("@{}", file.display())).await.is_error(413, "OUT_OF_RANGE", "bytes");
    }
    assert_eq!(curl.labels().await, json!({}));

    // A request can be shorter than the preface of HTTP/2.
    let (mut short, mut text) = (tokio::net::TcpStream::connect(&daemon.address).await.unwrap(), String::new());
    short.write_all(b"GET / HTTP/1.0\r\n\r\n").await.unwrap();
    short.read_to_string(&mut text).await.unwrap();
    assert!(text.starts_with("HTTP/1.0 404"), "{text}");
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reason_and_an_author_are_headers() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config(dir.path(), "require_reason = true")).await;
    let curl = Curl::new(&daemon.url(), "");
    curl.json("POST hosts/host-1/labels", LABEL).await.is_error(409, "FAILED_PRECONDITION", "reason");
    let headers = ["-H", JSON, "-H", "X-Reason: für INC-7", "-H", "X-Author: ada", "-H", "X-Request-Id: job-1"];
    let done = curl.send("POST hosts/host-1/labels", &[&headers[..], &["-d", LABEL]].concat()).await;
    assert_eq!((done.status, done.header("x-request-id")), (200, Some("job-1")), "{done:?}");
    let event = curl.get("audit-events?limit=1").await["acts"][0].clone();
    let recorded = ["author", "reason", "call", "request_id"].map(|field| event[field].as_str().unwrap());
    assert_eq!(recorded, ["ada", "für INC-7", "LabelHost", "job-1"]);
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_web_page_can_neither_change_nor_read_a_site_without_certificates() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    for version in ["--http1.1", "--http2-prior-knowledge"] {
        let curl = Curl::new(&daemon.url(), version);
        for (header, words) in [
            ("Origin: https://example.com", "web pages"),
            ("Origin: null", "web pages"),
            ("Sec-Fetch-Site: same-site", "web pages"),
            ("Host: rebound.example.com", "localhost"),
        ] {
            let changed = curl.send("POST hosts/host-1/labels", &["-H", header, "-H", JSON, "-d", LABEL]).await;
            changed.is_error(403, "PERMISSION_DENIED", words);
            curl.send("GET hosts", &["-H", header]).await.is_error(403, "PERMISSION_DENIED", words);
        }
        // A form may have any bytes, also those of a gRPC message.
        let form = ["-H", "Origin: https://example.com", "-H", "Content-Type: text/plain", "-d", "x"];
        curl.send("POST /site.Site/LabelHost", &form).await.is_error(403, "PERMISSION_DENIED", "web pages");
        let entered = curl.send("GET hosts", &["-H", "Sec-Fetch-Site: none", "-H", "Host: localhost:1079"]).await;
        assert_eq!(entered.status, 200, "{entered:?}");
        assert_eq!(curl.labels().await, json!({}));
    }
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn certificates_and_tokens_have_the_roles_that_they_have_over_grpc() {
    let dir = testbed::test_dir();
    let pki = dir.path().join("pki").display().to_string();
    let sitectl = |line: &str| {
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_sitectl"));
        let output = command.args(line.split(' ')).args(["--dir", &pki]).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    sitectl("pki init oslo-1");
    sitectl("pki issue operator ada");
    sitectl("pki issue service billing --unit tenants");
    let daemon = start(dir.path(), config(dir.path(), &sitectl("pki issue controller 127.0.0.1"))).await;
    let url = format!("https://{}", daemon.address);
    for version in ["--http1.1", "--http2"] {
        let anonymous = format!("{version} --cacert {pki}/ca.pem");
        let with = |name: &str| Curl::new(&url, &format!("{anonymous} --cert {pki}/{name}.pem --key {pki}/{name}.key"));
        let (nobody, ada, billing) = (Curl::new(&url, &anonymous), with("ada"), with("billing"));

        // The role is checked before the body is.
        let refused = nobody.json("POST hosts/host-1/labels", "{").await;
        refused.is_error(401, "UNAUTHENTICATED", "certificate");
        assert_eq!(refused.header("www-authenticate"), Some("Bearer"));
        billing.json("POST hosts/host-1/labels", "{").await.is_error(403, "PERMISSION_DENIED", "may not call");
        assert_eq!(billing.get("instances").await, json!({ "instances": [], "next_page_token": "" }));
        assert_eq!(nobody.get("openapi.json").await["openapi"], "3.1.0");

        let done = ada.send("POST hosts/host-1/labels", &["-H", "X-Author: eve", "-H", JSON, "-d", LABEL]).await;
        assert_eq!(done.body, json!({ "labels": { "pool": "a" } }));
        assert_eq!(ada.get("audit-events?limit=1").await["acts"][0]["author"], "ada");

        let created = ada.json("POST tokens", &json!({ "name": &version[2..], "role": "viewer" }).to_string()).await;
        assert_eq!(created.status, 201, "{created:?}");
        let bearer = format!("Authorization: Bearer {}", created.body["secret"].as_str().unwrap());
        assert_eq!(nobody.send("GET hosts", &["-H", &bearer]).await.status, 200);
        nobody.send("DELETE vpcs/blue", &["-H", &bearer]).await.is_error(403, "PERMISSION_DENIED", "may not call");
        assert_eq!(ada.send(&format!("DELETE tokens/{}", &version[2..]), &[]).await.status, 200);
        nobody.send("GET hosts", &["-H", &bearer]).await.is_error(401, "UNAUTHENTICATED", "token");
    }
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stream_is_server_sent_events_and_ends_with_the_controller() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    let curl = Curl::new(&daemon.url(), "");
    curl.send("GET host-changes?selector=%3D%3D", &[]).await.is_error(400, "INVALID_ARGUMENT", "");
    let mut follower = tokio::process::Command::from(curl.command("GET host-changes", &["-i"]));
    let mut follower = follower.stdout(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
    let mut lines = BufReader::new(follower.stdout.take().unwrap()).lines();
    while lines.next_line().await.unwrap().unwrap() != "content-type: text/event-stream" {}
    for labels in [json!({}), json!({ "pool": "a" })] {
        loop {
            let line = lines.next_line().await.unwrap().unwrap();
            let event = line.strip_prefix("data: ").map(|data| serde_json::from_str::<Value>(data).unwrap());
            if event.is_some_and(|event| event["changed"][0]["labels"] == labels) {
                break;
            }
        }
        assert_eq!(curl.json("POST hosts/host-1/labels", LABEL).await.status, 200);
    }
    daemon.stop().await;
    assert!(follower.wait().await.unwrap().success());
}
