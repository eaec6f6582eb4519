//! A BMC whose TLS key has changed gets no password until the site trusts the new one.

use std::{fs, process::Command, sync::Arc};

use app::BmcKeys;
use bmc::{Access, BmcClient as _, Redfish, RedfishSettings};
use controller::{Config, store::Store};
use proto::site;
use sqlx::{AnyConnection, Connection as _};
use testbed::{BMC_PASSWORD, BMC_USER, TlsFront, VendorBmc};

use crate::support::{Daemon, Database, SITE_FILE_PASSWORD, config, eventually, host, site_text, start};

const CHANGED: &str = "its TLS key has changed";

/// A client that enforces keys, and an iLO behind TLS.
struct Client {
    redfish: Redfish,
    access: Access,
    bmc: VendorBmc,
    front: TlsFront,
    store: Store,
}

impl Client {
    async fn start(database: &Database, is_tls12: bool) -> Self {
        let bmc = VendorBmc::start("hpe").await.unwrap();
        let front = TlsFront::start(bmc.url(), is_tls12).await.unwrap();
        let store = Store::open(&database.url).await.unwrap();
        let keys = Arc::new(BmcKeys::new(store.clone(), true));
        let redfish = Redfish::new(&RedfishSettings::default()).unwrap().with_key_store(keys);
        let (username, password) = (BMC_USER.into(), BMC_PASSWORD.into());
        let access = Access { url: front.url().into(), username, password, ..Access::default() };
        redfish.system(&access).await.unwrap();
        Self { redfish, access, bmc, front, store }
    }

    /// Why nothing is sent to the BMC.
    async fn refusal(&self) -> String {
        let before = self.bmc.requests();
        let error = self.redfish.reset_bmc(&self.access).await.unwrap_err();
        assert_eq!((self.bmc.requests(), self.front.handshakes()), (before, 0), "{error}");
        error.to_string()
    }
}

async fn only_a_reset_by_the_controller_allows_a_new_key(database: &Database, is_tls12: bool) {
    let client = Client::start(database, is_tls12).await;
    client.front.renew_certificate().unwrap();
    client.redfish.reset_bmc(&client.access).await.unwrap();
    client.front.change_key().unwrap();
    client.redfish.system(&client.access).await.unwrap();
    client.front.change_key().unwrap();
    // A reset that was never sent allows nothing, so the second try fails, too.
    for _ in 0..2 {
        let refusal = client.refusal().await;
        assert!(refusal.contains(CHANGED), "{refusal}");
    }
    let events = client.store.read().await.unwrap().acts("", "", Default::default(), 9).await.unwrap();
    let events: Vec<_> = events.iter().map(|event| event.what.split(" TLS").next().unwrap()).collect();
    assert_eq!(events, ["detected a changed", "accepted a new"]);
}

#[tokio::test]
async fn a_reset_allows_one_new_key() {
    for is_tls12 in [false, true] {
        only_a_reset_by_the_controller_allows_a_new_key(&Database::sqlite(), is_tls12).await;
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_reset_allows_one_new_key() {
    only_a_reset_by_the_controller_allows_a_new_key(&Database::postgres().await, false).await;
}

#[tokio::test]
async fn a_known_certificate_is_useless_without_its_private_key() {
    for is_tls12 in [false, true] {
        let database = Database::sqlite();
        let client = Client::start(&database, is_tls12).await;
        client.front.lose_private_key().unwrap();
        let refusal = client.refusal().await;
        assert!(refusal.contains("its TLS signature cannot be verified"), "{refusal}");
    }
}

#[tokio::test]
async fn a_ca_decides_instead_of_the_remembered_key() {
    let (database, dir) = (Database::sqlite(), testbed::test_dir());
    let mut client = Client::start(&database, false).await;
    client.front.change_key().unwrap();
    let ca = dir.path().join("ca.pem");
    fs::write(&ca, client.front.certificate_pem()).unwrap();
    let keys = Arc::new(BmcKeys::new(client.store.clone(), true));
    let settings = RedfishSettings { ca: Some(ca), ..RedfishSettings::default() };
    client.redfish = Redfish::new(&settings).unwrap().with_key_store(keys);
    client.redfish.system(&client.access).await.unwrap();
}

/// A site of one host, whose BMC is behind TLS.
struct Site {
    dir: testbed::TestDir,
    front: TlsFront,
}

impl Site {
    async fn new() -> Self {
        let (dir, bmc) = (testbed::test_dir(), VendorBmc::start("hpe").await.unwrap());
        bmc.set_login(BMC_USER, SITE_FILE_PASSWORD);
        let site = Self { dir, front: TlsFront::start(bmc.url(), false).await.unwrap() };
        controller::create_site(site.config("")).await.unwrap();
        site
    }

    fn config(&self, more: &str) -> Config {
        let config = config(self.dir.path(), more);
        let hosts = format!(
            "- name: host-1\n  machine_id: {}\n  initial_state: Ready\n  mac: '9c:63:c0:a1:b2:c3'\n  oob_macs: []\n  dpus: []\n  \
             bmc: {{url: '{}', username: {BMC_USER}, password: {SITE_FILE_PASSWORD}}}\n",
            host(1),
            self.front.url()
        );
        fs::write(self.dir.path().join("site.yaml"), site_text(0) + hosts.as_str()).unwrap();
        config
    }

    async fn start(&self, more: &str) -> Daemon {
        start(self.dir.path(), self.config(more)).await
    }

    /// Runs `sitectl`, which has to end with this code. Returns its output.
    async fn sitectl(&self, line: &str, code: i32) -> String {
        let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
        let address = fs::read_to_string(self.dir.path().join("address")).unwrap_or_default();
        command.current_dir(self.dir.path()).env("SITECTL_CONTROLLER", format!("http://{}", address.trim()));
        command.args(line.split(' '));
        let done = tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
        let output = String::from_utf8([done.stdout, done.stderr].concat()).unwrap();
        assert_eq!(done.status.code(), Some(code), "{line}: {output}");
        output
    }
}

/// Why the BMC cannot be read now.
async fn fault(daemon: &Daemon) -> String {
    let request = site::HostBmcsRequest { host: "host-1".into(), ask: true };
    daemon.operators().await.get_host_bmcs(request).await.unwrap().into_inner().bmcs.remove(0).fault
}

async fn key(daemon: &Daemon) -> site::BmcKey {
    let request = site::ListBmcKeysRequest::default();
    daemon.operators().await.list_bmc_keys(request).await.unwrap().into_inner().keys.remove(0)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_changed_key_waits_for_an_operator_also_after_a_restore() {
    let site = Site::new().await;
    let daemon = site.start("").await;
    assert!(!fault(&daemon).await.contains(CHANGED));
    let first = key(&daemon).await.trusted;
    assert!(site.sitectl("bmc accept-key host-1", 1).await.contains("has presented no changed TLS key"));
    site.sitectl("backup saved --config config.toml", 0).await;
    daemon.stop().await;
    site.sitectl("restore saved --config config.toml", 0).await;

    site.front.change_key().unwrap();
    let daemon = site.start("").await;
    let (refusal, second) = (fault(&daemon).await, key(&daemon).await.presented);
    let command = format!("bmc accept-key host-1 --fingerprint {second}");
    assert!(refusal.contains(CHANGED) && refusal.contains(&format!("`sitectl {command}`")), "{refusal}");
    assert!(site.sitectl("bmc keys --changed", 0).await.contains(&second));
    assert!(
        site.sitectl(&format!("bmc accept-key host-1 --fingerprint {first}"), 1).await.contains("presents another key")
    );
    assert!(site.sitectl("bmc accept-key host-1 --fingerprint 12", 1).await.contains("64 hexadecimal digits"));
    site.sitectl("bmc accept-key host-7", 3).await;
    assert_eq!(site.front.handshakes(), 0);

    site.sitectl(&command, 0).await;
    eventually("the BMC to be read", async || !fault(&daemon).await.contains(CHANGED)).await;
    assert!(site.front.handshakes() > 0);
    let events = site.sitectl("events --host host-1 --output json", 0).await;
    assert!(events.contains(&format!("{second}, instead of {first}")), "{events}");
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_site_that_exists_is_only_warned_until_it_opts_in() {
    let site = Site::new().await;
    // The site as it was before it had this table.
    let mut database = AnyConnection::connect(&site.config("").database).await.unwrap();
    sqlx::query("DROP TABLE bmc_keys").execute(&mut database).await.unwrap();
    sqlx::raw_sql(include_str!("../../migrations/0034_bmc_keys.sql")).execute(&mut database).await.unwrap();
    database.close().await.unwrap();

    let daemon = site.start("").await;
    fault(&daemon).await;
    site.front.change_key().unwrap();
    assert!(!fault(&daemon).await.contains(CHANGED));
    assert!(site.front.handshakes() > 0);
    assert_ne!(key(&daemon).await.presented, "");
    daemon.stop().await;

    let daemon = site.start("[bmc]\nenforce_keys = true").await;
    assert!(fault(&daemon).await.contains(CHANGED));
    daemon.stop().await;
}

#[tokio::test]
async fn the_key_of_a_deleted_host_is_forgotten() {
    let database = Database::sqlite();
    let client = Client::start(&database, false).await;
    let mut hosts = crate::support::new_hosts(1);
    hosts[0].bmc = client.access.clone();
    crate::support::add(&client.store, &crate::support::site_network(), &hosts).await;
    let mut tx = client.store.write().await.unwrap();
    tx.forget_host(&host(1)).await.unwrap();
    tx.commit().await.unwrap();
    client.front.change_key().unwrap();
    client.redfish.system(&client.access).await.unwrap();
}
