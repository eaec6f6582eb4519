//! A database that fails under a controller: a disk that runs full, a file that goes away, a server that is silent.

use std::{fs, path::Path, time::Duration};

use controller::{Config, store::Store};
use proto::forge;
use sqlx::{AnyConnection, Connection, Row};
use testbed::real::SmallDisk;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt, copy},
    net::{TcpListener, TcpStream},
    sync::watch,
    time::{sleep, timeout},
};
use tonic::{Code, Status, transport::Endpoint};
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};

use crate::support::{Daemon, Database, config, dpu, eventually, healthy, start};

const SERVING: i32 = 1;
const NOT_SERVING: i32 = 2;

/// A disk that is small enough to fill.
const SMALL: &str = "8m";

fn database_on(disk: &SmallDisk) -> String {
    format!("sqlite:{}", disk.path().join("site.db").display())
}

async fn note(store: &Store, value: &str) -> Result<(), controller::store::StoreError> {
    let mut tx = store.write().await?;
    tx.put_site_note("test", value).await?;
    tx.commit().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs root"]
async fn needs_root_a_commit_that_fails_stops_no_later_one() {
    let dir = testbed::test_dir();
    let disk = SmallDisk::mount(&dir.path().join("disk"), SMALL);
    let store = Store::open(&database_on(&disk)).await.unwrap();
    note(&store, "kept").await.unwrap();
    let ballast = disk.fill();
    for _ in 0..3 {
        let refusal = note(&store, "lost").await.unwrap_err();
        assert!(refusal.retryable() && refusal.to_string().contains("database or disk is full"), "{refusal}");
        let kept = store.read().await.unwrap().site_note("test").await.unwrap();
        assert_eq!(kept.as_deref(), Some("kept"), "what was not committed is not read");
    }
    drop(ballast);
    note(&store, "new").await.unwrap();
    assert_eq!(store.read().await.unwrap().site_note("test").await.unwrap().as_deref(), Some("new"));
}

/// A report that differs from all before, and so has to be stored.
async fn report(address: &str) -> Result<(), Status> {
    let status =
        forge::DpuNetworkStatus { dpu_agent_version: Some(uuid::Uuid::new_v4().to_string()), ..healthy(&dpu(1, 0)) };
    let endpoint = Endpoint::from_shared(format!("http://{address}")).unwrap();
    let channel = endpoint.connect().await.map_err(|error| Status::unavailable(error.to_string()))?;
    forge::forge_client::ForgeClient::new(channel).record_dpu_network_status(status).await.map(drop)
}

/// Waits until both services' health is as wanted.
async fn health_becomes(daemon: &Daemon, wanted: i32) {
    let channel = daemon.channel().await;
    for service in ["", "forge.Forge", "site.Site"] {
        eventually(&format!("health of {service} to be {wanted}"), async || {
            let check = HealthCheckRequest { service: service.into() };
            HealthClient::new(channel.clone()).check(check).await.unwrap().into_inner().status == wanted
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs root"]
async fn needs_root_health_and_metrics_tell_of_a_full_disk() {
    let dir = testbed::test_dir();
    let disk = SmallDisk::mount(&dir.path().join("disk"), SMALL);
    let free = testbed::reserved_address().unwrap();
    let config = Config { database: database_on(&disk), metrics_listen: Some(free), ..config(dir.path(), "") };
    let daemon = start(dir.path(), config).await;
    let metrics = async || reqwest::get(format!("http://{free}/metrics")).await.unwrap().text().await.unwrap();
    health_becomes(&daemon, SERVING).await;
    report(&daemon.address).await.unwrap();
    let text = metrics().await;
    assert!(
        text.contains("\nsite_controller_database_writable 1\n")
            && text.contains("\nsite_controller_database_write_failures_total 0\n"),
        "{text}"
    );

    let ballast = disk.fill();
    // Whether anybody writes or not.
    health_becomes(&daemon, NOT_SERVING).await;
    assert_eq!(report(&daemon.address).await.unwrap_err().code(), Code::Unavailable);
    let text = metrics().await;
    let failures = text.lines().find_map(|line| line.strip_prefix("site_controller_database_write_failures_total "));
    assert!(
        text.contains("\nsite_controller_database_writable 0\n") && failures.is_some_and(|count| count != "0"),
        "{text}"
    );

    drop(ballast);
    health_becomes(&daemon, SERVING).await;
    report(&daemon.address).await.unwrap();
    assert!(metrics().await.contains("\nsite_controller_database_writable 1\n"));
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_database_file_that_goes_away_ends_the_controller() {
    type Harm = fn(&Path);
    let harms: [(&str, Harm); 5] = [
        ("removed", |file| fs::remove_file(file).unwrap()),
        ("replaced by a copy", |file| {
            fs::copy(file, file.with_extension("copy")).unwrap();
            fs::rename(file.with_extension("copy"), file).unwrap();
        }),
        ("emptied", |file| drop(fs::File::create(file).unwrap())),
        ("its directory moved", |file| {
            let directory = file.parent().unwrap();
            fs::rename(directory, directory.with_extension("moved")).unwrap();
        }),
        ("without its log", |file| fs::remove_file(file.with_extension("db-wal")).unwrap()),
    ];
    for (what, harm) in harms {
        let dir = testbed::test_dir();
        let file = dir.path().join("data/site.db");
        fs::create_dir(file.parent().unwrap()).unwrap();
        let config = Config { database: format!("sqlite:{}", file.display()), ..config(dir.path(), "") };
        let daemon = start(dir.path(), config).await;
        report(&daemon.address).await.unwrap();
        harm(&file);
        report(&daemon.address).await.expect_err(what);
        let ended = timeout(Duration::from_secs(60), daemon.task).await.unwrap_or_else(|_| panic!("{what}: goes on"));
        let why = ended.unwrap().unwrap_err().to_string();
        assert!(why.contains(&format!("{}", file.display())), "{what}: {why}");
        assert!(why.contains("was removed, replaced or emptied while it was in use"), "{what}: {why}");
    }
}

/// What a proxy does to connections.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Flow {
    Open,
    /// Open until these bytes are sent in either direction. They are held back, and the flow is stalled.
    OpenUntil(&'static str),
    Stalled,
    /// Open again for those that come from now on; the former ones stay as they are.
    Reconnected,
}

/// A proxy before a PostgreSQL server that can fall silent without closing anything.
struct Proxy {
    /// The database's URL through the proxy.
    url: String,
    flow: watch::Sender<Flow>,
}

impl Proxy {
    async fn start(database: &Database) -> Self {
        let (server, name) = database.url.rsplit_once('@').unwrap().1.split_once('/').unwrap();
        let server = server.to_owned();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let (flow, seen) = watch::channel(Flow::Open);
        let shared = flow.clone();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let came_late = *seen.borrow() == Flow::Reconnected;
                let server = TcpStream::connect(&server).await.unwrap();
                let (client_reads, client_writes) = client.into_split();
                let (server_reads, server_writes) = server.into_split();
                tokio::spawn(pass(client_reads, server_writes, shared.clone(), came_late));
                tokio::spawn(pass(server_reads, client_writes, shared.clone(), came_late));
            }
        });
        Self { url: format!("postgres://postgres@127.0.0.1:{port}/{name}"), flow }
    }

    /// Waits until the flow is stalled, and then lets only new connections through.
    async fn reconnect_when_stalled(&self) {
        eventually("the flow to stall", async || *self.flow.borrow() == Flow::Stalled).await;
        self.flow.send_replace(Flow::Reconnected);
    }
}

async fn pass(
    mut from: impl AsyncReadExt + Unpin,
    mut to: impl AsyncWriteExt + Unpin,
    flow: watch::Sender<Flow>,
    came_late: bool,
) {
    if came_late {
        let _ = copy(&mut from, &mut to).await;
        return;
    }
    let mut seen = flow.subscribe();
    let is_open = |flow: &Flow| matches!(flow, Flow::Open | Flow::OpenUntil(_));
    let mut bytes = [0; 16_384];
    while let Ok(read @ 1..) = from.read(&mut bytes).await {
        let now = *flow.borrow();
        if let Flow::OpenUntil(text) = now
            && String::from_utf8_lossy(&bytes[..read]).contains(text)
        {
            flow.send_replace(Flow::Stalled);
        }
        if seen.wait_for(is_open).await.is_err() || to.write_all(&bytes[..read]).await.is_err() {
            return;
        }
    }
    // Not even the end of a connection gets through.
    let _ = seen.wait_for(is_open).await;
}

/// Sessions that have the controller's lock in this database.
async fn holders(connection: &mut AnyConnection) -> Vec<i64> {
    let rows = sqlx::query(
        "SELECT CAST(pid AS BIGINT) FROM pg_locks JOIN pg_database ON pg_database.oid = pg_locks.database \
         AND datname = current_database() \
         WHERE locktype = 'advisory' AND granted AND CAST(objid AS BIGINT) = 7237117975334838631 & 4294967295",
    );
    rows.fetch_all(connection).await.unwrap().iter().map(|row| row.get(0)).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_server_that_was_silent_ends_no_controller() {
    for after in [Flow::Open, Flow::Reconnected] {
        let database = Database::postgres().await;
        let proxy = Proxy::start(&database).await;
        let dir = testbed::test_dir();
        let config = Config { database: proxy.url.clone(), ..config(dir.path(), "") };
        let daemon = start(dir.path(), config).await;
        let mut direct = AnyConnection::connect(&database.url).await.unwrap();
        let former = holders(&mut direct).await;
        assert_eq!(former.len(), 1);

        proxy.flow.send(Flow::Stalled).unwrap();
        sleep(Duration::from_secs(7)).await;
        proxy.flow.send(after).unwrap();
        eventually("the lock to be taken again", async || {
            assert!(!daemon.task.is_finished(), "{after:?}: the controller has ended");
            let now = holders(&mut direct).await;
            now.len() == 1 && now != former && report(&daemon.address).await.is_ok()
        })
        .await;
        daemon.stop().await;
        eventually("the lock to be given back", async || holders(&mut direct).await.is_empty()).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_write_on_a_silent_connection_keeps_no_controller_from_its_lock() {
    let database = Database::postgres().await;
    let proxy = Proxy::start(&database).await;
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), Config { database: proxy.url.clone(), ..config(dir.path(), "") }).await;
    let mut direct = AnyConnection::connect(&database.url).await.unwrap();
    let former = holders(&mut direct).await;

    // Only writers begin with this, and the health check writes if nobody else does.
    proxy.flow.send_replace(Flow::OpenUntil("pg_advisory_xact_lock"));
    proxy.reconnect_when_stalled().await;
    eventually("the lock to be taken again", async || {
        let now = holders(&mut direct).await;
        now.len() == 1 && now != former && report(&daemon.address).await.is_ok()
    })
    .await;
    daemon.stop().await;
}

/// Silences all connections when a store's first write comes to this text, and expects the next write to succeed.
async fn a_write_is_given_up_at(text: &'static str) {
    let database = Database::postgres().await;
    let proxy = Proxy::start(&database).await;
    let store = Store::open(&proxy.url).await.unwrap();
    proxy.flow.send_replace(Flow::OpenUntil(text));
    let write = timeout(Duration::from_secs(60), note(&store, "unanswered"));
    let (ended, ()) = tokio::join!(write, proxy.reconnect_when_stalled());
    assert!(matches!(ended, Ok(Err(_))), "{text}: the write has not failed");
    let refusal = ended.unwrap().unwrap_err();
    assert!(refusal.retryable() && refusal.to_string().contains("there is no answer"), "{text}: {refusal}");
    eventually("a write to succeed", async || note(&store, "new").await.is_ok()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_lost_answer_stops_no_later_write() {
    tokio::join!(
        // The first write reads the site into memory.
        a_write_is_given_up_at("READ ONLY"),
        a_write_is_given_up_at("FROM vpcs"),
        a_write_is_given_up_at("pg_advisory_xact_lock"),
        a_write_is_given_up_at("unanswered"),
        a_write_is_given_up_at("COMMIT"),
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_slow_statement_is_not_given_up() {
    let database = Database::postgres().await;
    let store = Store::open(&database.url).await.unwrap();
    let mut direct = AnyConnection::connect(&database.url).await.unwrap();
    let slow_commits = "CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql \
         AS 'BEGIN PERFORM pg_sleep(15); RETURN NULL; END'; \
         CREATE CONSTRAINT TRIGGER slow AFTER INSERT ON site_notes INITIALLY DEFERRED \
         FOR EACH ROW EXECUTE FUNCTION slow()";
    sqlx::raw_sql(slow_commits).execute(&mut direct).await.unwrap();
    note(&store, "slow").await.unwrap();
    assert_eq!(store.read().await.unwrap().site_note("test").await.unwrap().as_deref(), Some("slow"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_write_that_did_not_get_the_writers_lock_stops_no_later_one() {
    let database = Database::postgres().await;
    let store = Store::open(&database.url).await.unwrap();
    let mut direct = AnyConnection::connect(&database.url).await.unwrap();
    sqlx::raw_sql("BEGIN; SELECT pg_advisory_xact_lock(7237117975334838630)").execute(&mut direct).await.unwrap();
    let refusal = note(&store, "lost").await.unwrap_err();
    assert!(refusal.retryable(), "{refusal}");
    sqlx::raw_sql("ROLLBACK").execute(&mut direct).await.unwrap();
    // The pool's connections take turns.
    for _ in 0..4 {
        note(&store, "new").await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_controller_whose_lock_was_taken_leaves_it_alone() {
    let database = Database::postgres().await;
    let proxy = Proxy::start(&database).await;
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), Config { database: proxy.url.clone(), ..config(dir.path(), "") }).await;
    let mut direct = AnyConnection::connect(&database.url).await.unwrap();
    proxy.flow.send(Flow::Stalled).unwrap();
    let former = holders(&mut direct).await;
    sqlx::query("SELECT CAST(pg_terminate_backend(CAST($1 AS INTEGER)) AS TEXT)")
        .bind(former[0])
        .execute(&mut direct)
        .await
        .unwrap();
    sqlx::query("SELECT CAST(pg_advisory_lock(7237117975334838631) AS TEXT)").execute(&mut direct).await.unwrap();
    let own = holders(&mut direct).await;
    sleep(Duration::from_secs(5)).await;
    proxy.flow.send(Flow::Reconnected).unwrap();
    sleep(Duration::from_secs(6)).await;
    assert_eq!(report(&daemon.address).await.unwrap_err().code(), Code::Unavailable);
    assert_eq!(holders(&mut direct).await, own, "nobody else's session is ended");
    daemon.stop().await;
}
