//! Two controllers on one PostgreSQL database, as processes: one is active, and the other takes over.

use std::{fs, path::Path, process::Command};

use proto::forge::{self, forge_client::ForgeClient};
use testbed::{BMC_USER, Process, TlsFront, VendorBmc};
use tonic::{Code, Status, transport::Channel};
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};

use crate::support::{
    Database, SITE_FILE_PASSWORD, change_pack, config, copy_pack, dpu, eventually, refused, site_text,
};

/// A controller with an address that is known before it starts.
struct Controller {
    process: Process,
    url: String,
    metrics: String,
}

impl Controller {
    fn new(dir: &Path, database: &Database) -> Self {
        fs::create_dir(dir).unwrap();
        config(dir, "standby = true");
        let address = testbed::reserved_address().unwrap();
        let text = fs::read_to_string(dir.join("config.toml")).unwrap();
        let text = text.replacen("127.0.0.1:0", &address.to_string(), 1).replace("sqlite:site.db", &database.url);
        let metrics = testbed::reserved_address().unwrap().to_string();
        fs::write(dir.join("config.toml"), text.replacen("127.0.0.1:0", &metrics, 1)).unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_site-controller"));
        command.arg("--config").arg(dir.join("config.toml"));
        Self {
            process: Process::new("controller", command, dir.join("log")),
            url: format!("http://{address}"),
            metrics,
        }
    }

    /// Status codes of `/healthz` and `/readyz`.
    async fn probes(&self) -> [u16; 2] {
        testbed::install_crypto_provider();
        let status =
            async |path| reqwest::get(format!("http://{}/{path}", self.metrics)).await.unwrap().status().as_u16();
        [status("healthz").await, status("readyz").await]
    }

    async fn channel(&self) -> Channel {
        let endpoint = Channel::from_shared(self.url.clone()).unwrap();
        eventually("the controller to listen", async || endpoint.connect().await.is_ok()).await;
        endpoint.connect().await.unwrap()
    }

    async fn wants(&self) -> Result<forge::ManagedHostNetworkConfigResponse, Status> {
        wants(&mut ForgeClient::new(self.channel().await), 1).await
    }

    /// What a command of `sitectl` prints, which has to succeed.
    async fn sitectl(&self, line: &str) -> String {
        let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
        command.args(line.split(' ')).args(["--controller", &self.url]);
        let output = tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    async fn serves(&self) {
        eventually("the controller to serve", async || self.wants().await.is_ok()).await;
    }
}

/// What a host's first DPU is told to run.
async fn wants(
    client: &mut ForgeClient<Channel>,
    host: usize,
) -> Result<forge::ManagedHostNetworkConfigResponse, Status> {
    let request = forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&dpu(host, 0)).into()) };
    client.get_managed_host_network_config(request).await.map(tonic::Response::into_inner)
}

/// Exit code of `sitectl host list` with these addresses.
async fn lists_hosts(controllers: [&Controller; 2]) -> Option<i32> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
    command.args(["host", "list", "--controller", &controllers.map(|one| one.url.as_str()).join(",")]);
    tokio::task::spawn_blocking(move || command.output().unwrap().status.code()).await.unwrap()
}

/// An active controller and its standby.
async fn both(dir: &Path, database: &Database) -> (Controller, Controller) {
    both_of(dir, database, &site_text(1)).await
}

/// The same with this site file.
async fn both_of(dir: &Path, database: &Database, site_file: &str) -> (Controller, Controller) {
    let mut active = Controller::new(&dir.join("a"), database);
    fs::write(dir.join("a/site.yaml"), site_file).unwrap();
    active.process.add_once("--new-site");
    active.process.start().unwrap();
    active.serves().await;
    let mut standby = Controller::new(&dir.join("b"), database);
    fs::write(dir.join("b/site.yaml"), site_file).unwrap();
    standby.process.start().unwrap();
    let refusal = standby.wants().await.unwrap_err();
    assert_eq!(refusal.code(), Code::Unavailable);
    assert!(refusal.message().starts_with("this controller is a standby"), "{refusal}");
    (active, standby)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_standby_takes_over_the_api_tokens() {
    let database = Database::postgres().await;
    let dir = testbed::test_dir();
    let (mut active, standby) = both(dir.path(), &database).await;
    let kept = active.sitectl("token create kept --role viewer").await;
    let revoked = active.sitectl("token create revoked --role viewer").await;
    active.sitectl("token revoke revoked").await;
    active.process.kill();
    standby.serves().await;
    for (secret, refusal) in [(kept, None), (revoked, Some(Code::Unauthenticated))] {
        let mut request = tonic::Request::new(forge::VersionRequest::default());
        request.metadata_mut().insert("authorization", format!("Bearer {}", secret.trim()).parse().unwrap());
        let answer = ForgeClient::new(standby.channel().await).version(request).await;
        assert_eq!(answer.err().map(|status| status.code()), refusal);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_standby_replaces_a_killed_controller() {
    let database = Database::postgres().await;
    let dir = testbed::test_dir();
    let (mut active, standby) = both(dir.path(), &database).await;
    let mut health = HealthClient::new(standby.channel().await);
    let mut status = async |service: &str| {
        let check = HealthCheckRequest { service: service.into() };
        health.check(check).await.unwrap().into_inner().status()
    };
    for service in ["", "forge.Forge", "site.Site"] {
        assert_eq!(status(service).await.as_str_name(), "NOT_SERVING", "{service}");
    }
    assert_eq!((active.probes().await, standby.probes().await), ([200, 200], [200, 503]));
    let metrics =
        reqwest::get(format!("http://{}/metrics", standby.metrics)).await.unwrap().error_for_status().unwrap();
    assert!(metrics.text().await.unwrap().contains("\nsite_controller_active 0\n"));
    for (controller, status) in [(&active, 200), (&standby, 503)] {
        assert_eq!(reqwest::get(format!("{}/api/v1/hosts", controller.url)).await.unwrap().status().as_u16(), status);
    }
    let wanted = active.wants().await.unwrap();
    assert_eq!(lists_hosts([&standby, &active]).await, Some(0));
    // The site has grown since the standby was started.
    fs::write(dir.path().join("b/site.yaml"), site_text(2)).unwrap();
    active.process.kill();
    standby.serves().await;
    wants(&mut ForgeClient::new(standby.channel().await), 2).await.unwrap();
    assert_eq!(lists_hosts([&active, &standby]).await, Some(0));
    assert_eq!(standby.wants().await.unwrap(), wanted);
    for service in ["", "forge.Forge", "site.Site"] {
        assert_eq!(status(service).await.as_str_name(), "SERVING", "{service}");
    }
    assert_eq!(standby.probes().await, [200, 200]);
    // The former one is the standby now.
    active.process.start().unwrap();
    assert_eq!(active.wants().await.unwrap_err().code(), Code::Unavailable);
    assert!(active.process.stop().await, "a standby ends when it is told to");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_paused_leader_does_nothing_when_it_wakes() {
    let database = Database::postgres().await;
    let dir = testbed::test_dir();
    let (paused, mut standby) = both(dir.path(), &database).await;
    let mut client = ForgeClient::new(paused.channel().await);
    wants(&mut client, 1).await.unwrap();
    paused.process.signal("STOP").unwrap();
    standby.serves().await;
    let asked = tokio::spawn(async move { wants(&mut client, 1).await });
    tokio::time::sleep(std::time::Duration::from_millis(200)).await;
    paused.process.signal("CONT").unwrap();
    assert_eq!(asked.await.unwrap().unwrap_err().code(), Code::Unavailable, "it answers from its memory");
    standby.wants().await.unwrap();

    // It is a standby now, and so reads what has been added to its site file while the other one was active.
    eventually("the former leader to wait", async || paused.probes().await == [200, 503]).await;
    fs::write(dir.path().join("a/site.yaml"), site_text(2)).unwrap();
    standby.process.kill();
    paused.serves().await;
    wants(&mut ForgeClient::new(paused.channel().await), 2).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_standby_goes_on_with_a_canary() {
    let database = Database::postgres().await;
    let dir = testbed::test_dir();
    let (mut active, standby) = both(dir.path(), &database).await;
    let pack = dir.path().join("pack");
    copy_pack(&pack);
    change_pack(&pack);
    let canary = "--canary --selector name=host-1 --for 1h --yes --force --reason wording";
    active.sitectl(&format!("rules apply {} {canary}", pack.display())).await;
    active.process.kill();
    standby.serves().await;
    for (line, words) in [
        ("host explain host-1", " (canary)"),
        ("rules canary", "running, 59 min"),
        ("rules canary promote --reason fine", "promoted"),
        ("rules history", "canary started on `name=host-1`"),
        ("events", "promoted the canary of rules"),
    ] {
        let text = standby.sitectl(line).await;
        assert!(text.contains(words), "{line}: {text}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_standby_trusts_only_the_bmc_keys_of_its_predecessor() {
    const CHANGED: &str = "its TLS key has changed";
    let (database, dir) = (Database::postgres().await, testbed::test_dir());
    let bmc = VendorBmc::start("hpe").await.unwrap();
    bmc.set_login(BMC_USER, SITE_FILE_PASSWORD);
    let front = TlsFront::start(bmc.url(), false).await.unwrap();
    let site_file = site_text(1)
        .replace("'http://127.0.0.1:1', username: root", &format!("'{}', username: {BMC_USER}", front.url()));
    let (mut active, standby) = both_of(dir.path(), &database, &site_file).await;
    let read_bmc = async |controller: &Controller| {
        let mut client = proto::site::site_client::SiteClient::new(controller.channel().await);
        let request = proto::site::HostBmcsRequest { host: "host-1".into(), ask: true };
        let fault = client.get_host_bmcs(request).await.unwrap().into_inner().bmcs.remove(0).fault;
        let keys = client.list_bmc_keys(proto::site::ListBmcKeysRequest::default()).await;
        (fault, keys.unwrap().into_inner().keys.remove(0))
    };
    let (fault, first) = read_bmc(&active).await;
    assert!(!fault.contains(CHANGED), "{fault}");

    // The standby has never seen the first key.
    active.process.kill();
    front.change_key().unwrap();
    standby.serves().await;
    let (fault, key) = read_bmc(&standby).await;
    assert!(fault.contains(CHANGED), "{fault}");
    assert_eq!((key.trusted, front.handshakes()), (first.trusted, 0));
    standby.sitectl(&format!("bmc accept-key host-1 --fingerprint {}", key.presented)).await;
    eventually("the BMC to be read", async || !read_bmc(&standby).await.0.contains(CHANGED)).await;
    assert!(front.handshakes() > 0);
}

#[tokio::test]
async fn a_standby_refuses_a_wrong_replica_before_it_waits() {
    let dir = testbed::test_dir();
    fs::write(dir.path().join("replica.url"), "postgres://site:sec/ret@127.0.0.1/site").unwrap();
    let config = config(dir.path(), "standby = true\nread_replica_file = 'replica.url'");
    let refusal = refused(controller::Config { database: "postgres://127.0.0.1:9/site".into(), ..config }).await;
    assert!(refusal.contains("read_replica_file") && !refusal.contains("sec/ret"), "{refusal}");
}
