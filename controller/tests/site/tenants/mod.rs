//! Tenants with credentials of their own, through the HTTP API of a controller that asks for credentials.

mod belongings;
mod bounds;
mod capacity;
mod commands;
mod disk;
mod drawn_requests;
mod errors;
mod options;
mod order;
mod public_addresses;
mod records;
mod released_calls;
mod releases;
mod request_checks;
mod reservations;
mod scope;
mod second_day;
mod servers;
mod sign_in;
mod tokens;
mod vpcs;

use std::fs;

use proto::forge::{self, forge_client::ForgeClient};
use serde_json::{Value, json};

use crate::{
    access::tokens::{browser, sitectl},
    support::{DPUS, Database, Guarded, Signer, acknowledgement, config_of, dpu, site_text, start, write_tls},
};

pub(crate) const KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";
/// The rack and the type of each host.
const HOSTS: [(&str, &str); 8] = [
    ("r1", "gpu-8"),
    ("r1", "gpu-8"),
    ("r1", "gpu-8"),
    ("r1", "gpu-8"),
    ("r2", "gpu-8"),
    ("r2", "gpu-8"),
    ("r3", "gpu-8"),
    ("r3", "cpu"),
];

/// The hosts of [`HOSTS`], all free, and the tenants acme and globex with a block, a token and a VPC `blue` each.
struct Market {
    site: Guarded,
    operator: Client,
    acme: Client,
    globex: Client,
    metrics: std::net::SocketAddr,
}

#[derive(Clone)]
struct Client {
    http: reqwest::Client,
    url: String,
    /// Empty with a certificate.
    token: String,
}

impl Client {
    /// The response to e.g. `GET vpcs`.
    async fn send(&self, line: &str, body: Value, headers: &[(&str, &str)]) -> reqwest::Response {
        let (method, path) = line.split_once(' ').unwrap();
        let mut request = self.http.request(method.parse().unwrap(), format!("{}/api/v1/{path}", self.url));
        if !self.token.is_empty() {
            request = request.bearer_auth(&self.token);
        }
        if !body.is_null() {
            request = request.header("content-type", "application/json").body(body.to_string());
        }
        headers.iter().fold(request, |request, (name, value)| request.header(*name, *value)).send().await.unwrap()
    }

    async fn call(&self, line: &str, body: Value) -> (u16, Value) {
        let response = self.send(line, body, &[]).await;
        let status = response.status().as_u16();
        let answer: Value = serde_json::from_str(&response.text().await.unwrap()).unwrap_or_default();
        if status >= 400 {
            assert!(answer["reason"].is_string(), "{line}: {answer}");
            if !self.token.is_empty() {
                assert_field_fits_message(&answer);
            }
        }
        (status, answer)
    }

    async fn must(&self, line: &str, body: Value) -> Value {
        let (status, answer) = self.call(line, body).await;
        assert!(status < 300, "{line}: {status} {answer}");
        answer
    }

    async fn get(&self, path: &str) -> Value {
        self.must(&format!("GET {path}"), Value::Null).await
    }

    /// The status of a refusal, with its reason and its field if it has them.
    async fn refusal(&self, line: &str, body: Value) -> String {
        let (status, answer) = self.call(line, body).await;
        let details = ["reason", "field"].into_iter().filter_map(|name| answer[name].as_str());
        details.fold(status.to_string(), |all, one| format!("{all} {one}"))
    }

    /// Creates a tenant and a token for it.
    async fn tenant(&self, site: &Guarded, name: &str, block: &str) -> Self {
        self.must("POST tenants", json!({ "name": name, "blocks": [block] })).await;
        let token = self.must("POST tokens", json!({ "name": name, "role": "tenant", "tenant": name })).await;
        let tenant =
            Self { http: browser(site, None), url: self.url.clone(), token: token["secret"].as_str().unwrap().into() };
        tenant.must("POST vpcs", json!({ "name": "blue" })).await;
        tenant
    }
}

/// Fails if a refusal's message begins with a field that its `field` lacks, as when a `DetailedError` has been an `OpError`
/// on its way.
fn assert_field_fits_message(refusal: &Value) {
    let is_field =
        |text: &&str| text.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'.' | b'[' | b']'));
    let start = refusal["message"].as_str().unwrap().split_once(": ").map(|(start, _)| start);
    if let Some(field) = start.filter(is_field) {
        assert!(refusal["field"].as_str().is_some_and(|named| named.starts_with(field)), "{refusal}");
    }
}

/// One field of each entry of a list, with spaces between them.
fn each(list: &Value, field: &str) -> String {
    let text = |one: &Value| one[field].as_str().map_or_else(|| one[field].to_string(), str::to_owned);
    Vec::from_iter(list.as_array().unwrap().iter().map(text)).join(" ")
}

impl Market {
    async fn start() -> Self {
        Self::with(&Database::sqlite(), "").await
    }

    /// `tenants` are lines for that table of the settings, and further tables.
    async fn with(database: &Database, tenants: &str) -> Self {
        Box::pin(Self::with_pools(database, tenants, "")).await
    }

    /// `pools` is a line for the site file's `network`.
    async fn with_pools(database: &Database, tenants: &str, pools: &str) -> Self {
        let (dir, ca) = (testbed::test_dir(), Signer::new("site-ca"));
        let metrics = testbed::reserved_address().unwrap();
        let settings = format!(
            "ui_listen = '127.0.0.1:0'\n{}[access]\nbound_tenants = ['spiffe://site/tenant/{{tenant}}']\n[tenants]\n{tenants}\n\
             [instances]\nfulfilled_by_others = ['os.user_data', 'os.image', 'os.ssh_keys']",
            write_tls(dir.path(), &ca)
        );
        let mut config = config_of(dir.path(), HOSTS.len(), &settings);
        config.metrics_listen = Some(metrics);
        if !database.goes_with_value() {
            config.database = database.url.clone();
        }
        let mut text =
            site_text(HOSTS.len()).replace("hosts:\n", "infiniband: {pkey_pool: {first: 16, last: 64}}\nhosts:\n");
        text = text.replace("  domain:", &format!("{pools}  domain:"));
        for (n, (rack, kind)) in (1..).zip(HOSTS) {
            text =
                text.replace(&format!("host-{n}\n"), &format!("host-{n}\n  rack: {rack}\n  instance_type: {kind}\n"));
        }
        fs::write(dir.path().join("site.yaml"), text).unwrap();
        let site = Guarded { ca, daemon: start(dir.path(), config).await, _dir: dir };
        let pair = site.ca.unit("operators");
        let mut forge = ForgeClient::new(site.channel(Some(&pair)));
        for id in (1..=HOSTS.len()).flat_map(|n| (0..DPUS).map(move |place| dpu(n, place))) {
            let request = forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&id).into()) };
            let wanted = forge.get_managed_host_network_config(request).await.unwrap();
            forge.record_dpu_network_status(acknowledgement(&id, wanted.get_ref())).await.unwrap();
        }
        let url = format!("https://{}", site.daemon.address).replace("127.0.0.1", "localhost");
        let operator = Client { http: browser(&site, Some(&pair)), url, token: String::new() };
        let acme = operator.tenant(&site, "acme", "10.64.0.0/22").await;
        let globex = operator.tenant(&site, "globex", "10.65.0.0/23").await;
        crate::support::eventually("all hosts to be free", async || {
            each(&operator.get("instance-types").await["types"], "free") == "1 7"
        })
        .await;
        Self { site, operator, acme, globex, metrics }
    }

    /// The exit code of `sitectl` with a client's token, and what it prints.
    async fn sitectl(&self, client: &Client, line: &str) -> (i32, String) {
        let line = format!("{line} --controller {} --ca ca.pem", client.url);
        let (code, output, errors) = sitectl(self.site._dir.path(), &[("SITECTL_TOKEN", &client.token)], &line).await;
        (code, format!("{output}{errors}"))
    }
}
