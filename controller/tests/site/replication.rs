//! Controllers on a PostgreSQL primary with a replica, both real, whose roles change.

use std::{collections::BTreeSet, fs, path::Path, time::Duration};

use controller::Config;
use proto::{
    forge::{self, forge_client::ForgeClient},
    site::{CreateVpcRequest, ListActsRequest, ListVpcsRequest, site_client::SiteClient},
};
use store::{Store, WaitPolicy};
use testbed::real::Postgres;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    sync::{mpsc, watch},
    task::JoinSet,
    time::{sleep, timeout},
};
use tonic::{Code, Status, transport::Channel};

use crate::{
    access::tokens::sitectl,
    support::{Daemon, SITE_FILE_PASSWORD, TENANT, change_pack, config, copy_pack, dpu, eventually, refused, start},
};

/// The URL of an address that follows the primary, and where to say which server that is. As with DNS, open
/// connections do not move.
async fn address_of(primary: &Postgres) -> (String, watch::Sender<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("postgres://postgres@{}/postgres", listener.local_addr().unwrap());
    let (sender, server) = watch::channel(primary.url());
    tokio::spawn(async move {
        while let Ok((mut client, _)) = listener.accept().await {
            let address = server.borrow().rsplit('@').next().unwrap().to_owned();
            tokio::spawn(async move {
                tokio::io::copy_bidirectional(&mut client, &mut TcpStream::connect(address).await?).await
            });
        }
    });
    (url, sender)
}

/// Creates a VPC, and returns its name and VNI.
async fn create(mut client: SiteClient<Channel>, caller: u8, number: u8) -> Result<(String, u32), Status> {
    let request = CreateVpcRequest {
        name: format!("vpc-{caller}-{number}"),
        tenant_organization_id: TENANT.into(),
        prefixes: vec![format!("10.{caller}.{number}.0/24")],
        ..Default::default()
    };
    let vpc = client.create_vpc(request).await?.into_inner();
    Ok((vpc.name, vpc.vni))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_promoted_replica_has_every_acknowledged_write() {
    testbed::real::require(&[testbed::real::Part::Postgres]);
    let (dir, mut primary) = (testbed::test_dir(), Postgres::start());
    let mut replica = primary.start_replica();
    let (database, follows) = address_of(&primary).await;
    let daemon = start(dir.path(), Config { database, ..config(dir.path(), "") }).await;
    let mut client = daemon.operators().await;

    let (promise, mut promises) = mpsc::unbounded_channel();
    let mut callers = JoinSet::new();
    for caller in 1..=4 {
        let (client, promise) = (client.clone(), promise.clone());
        callers.spawn(async move {
            for number in 0..100 {
                let Ok(vpc) = create(client.clone(), caller, number).await else { return };
                promise.send(vpc).unwrap();
            }
            panic!("it was done before the primary died");
        });
    }
    eventually("some writes", async || promises.len() >= 20).await;
    // What the primary alone has from now on is lost.
    replica.crash();
    sleep(Duration::from_millis(500)).await;
    primary.crash();
    replica.resume();
    replica.sql("postgres", "SELECT pg_promote()");
    follows.send(replica.url()).unwrap();
    timeout(Duration::from_secs(60), callers.join_all()).await.unwrap();

    // Another one each time: a call during which the lock is found lost fails, although it may have been committed.
    let mut numbers = (0..=u8::MAX).cycle();
    eventually("the same controller to write again", async || {
        let created = create(client.clone(), 5, numbers.next().unwrap()).await;
        created.inspect_err(|status| println!("{status}")).map(|vpc| promise.send(vpc)).is_ok()
    })
    .await;
    let promised: BTreeSet<_> = std::iter::from_fn(|| promises.try_recv().ok()).collect();
    // The controller may notice only now that it has to take its lock again, and then closes its connections.
    let mut listed = Vec::new();
    eventually("the list of VPCs", async || {
        client.list_vpcs(ListVpcsRequest::default()).await.map(|answer| listed = answer.into_inner().vpcs).is_ok()
    })
    .await;
    let listed: BTreeSet<_> = listed.into_iter().map(|vpc| (vpc.name, vpc.vni)).collect();
    assert_eq!(promised.difference(&listed).next(), None, "it was acknowledged, and is lost");
    let stored = replica.sql("postgres", "SELECT name FROM vpcs");
    assert_eq!(stored.lines().collect::<BTreeSet<_>>(), listed.iter().map(|(name, _)| name.as_str()).collect());
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_lists_come_from_the_replica_while_it_is_there() {
    testbed::real::require(&[testbed::real::Part::Postgres]);
    let (dir, primary) = (testbed::test_dir(), Postgres::start());
    let mut replica = primary.start_replica();
    std::fs::write(dir.path().join("replica.url"), format!("{}/postgres\n", replica.url())).unwrap();
    let config = config(dir.path(), "read_replica_file = 'replica.url'");
    let daemon = start(dir.path(), Config { database: format!("{}/postgres", primary.url()), ..config }).await;
    let client = daemon.operators().await;
    let vpcs_created = async || {
        let acts = client.clone().list_acts(ListActsRequest::default()).await.ok()?.into_inner().acts;
        Some(acts.iter().filter(|act| act.what.contains("vpc-1-")).count())
    };
    create(client.clone(), 1, 1).await.unwrap();
    eventually("the replica to have it", async || vpcs_created().await == Some(1)).await;
    replica.sql("postgres", "SELECT pg_wal_replay_pause()");
    create(client.clone(), 1, 2).await.unwrap();
    assert_eq!(vpcs_created().await, Some(1), "the replica is behind");
    replica.crash();
    assert_eq!(vpcs_created().await, Some(2));
    replica.resume();
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_replica_fails_the_check_and_a_refused_start_leaves_an_empty_database_empty() {
    testbed::real::require(&[testbed::real::Part::Postgres]);
    let dir = testbed::test_dir();
    let dir = dir.path();
    let primary = Postgres::start();
    let replica = primary.start_replica();
    let checked = controller::check_config(&config_on(dir, &format!("{}/postgres", replica.url()), dir, "")).await;
    assert!(format!("{checked:?}").contains("the server is a replica"), "{checked:?}");

    let empty = format!("{}/postgres", primary.url());
    let said = crate::support::refused(Config { new_site: false, ..config_on(dir, &empty, dir, "") }).await;
    assert!(said.contains("has no host and never had one"), "{said}");
    assert!(Store::inspect(&empty).await.unwrap().is_none());
}

/// Returns the settings of a controller that shares `logins` with the site's others.
fn config_on(dir: &Path, database: &str, logins: &Path, more: &str) -> Config {
    fs::create_dir_all(dir).unwrap();
    let mut config = Config { database: database.to_owned(), ..config(dir, more) };
    config.bmc.login_file = Some(logins.join("bmc-logins.json"));
    config
}

/// Runs `sitectl` against these controllers, and returns what it prints if it succeeds.
async fn try_command(dir: &Path, controllers: &str, token: &str, line: &str) -> Result<String, String> {
    let variables = if token.is_empty() { vec![] } else { vec![("SITECTL_TOKEN", token)] };
    let (code, output, errors) = sitectl(dir, &variables, &format!("{line} --controller {controllers}")).await;
    if code == 0 { Ok(output) } else { Err(format!("{output}{errors}")) }
}

/// Polls as the first DPU does, and returns whether it is told to isolate its host.
async fn is_told_quarantine(url: &str) -> Result<bool, Code> {
    let channel = Channel::from_shared(url.to_owned())
        .unwrap()
        .connect()
        .await
        .unwrap_or_else(|error| panic!("a controller always listens: {error}"));
    let mut client = ForgeClient::new(channel);
    let request = forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&dpu(1, 0)).into()) };
    match client.get_managed_host_network_config(request).await {
        Ok(config) => Ok(config.into_inner().managed_host_config.unwrap().quarantine_state.is_some()),
        Err(status) if status.code() == Code::NotFound => panic!("this would isolate the host: {status}"),
        // A connection can end with the server that has accepted it.
        Err(status) if std::error::Error::source(&status).is_some() => Err(Code::Unavailable),
        Err(status) => Err(status.code()),
    }
}

/// Waits until a second controller tries to take the lock. Its session lasts only milliseconds, so the server looks for it.
const AWAIT_SECOND_CONTROLLER: &str = "DO $$ BEGIN
    WHILE (SELECT COUNT(*) FROM pg_stat_activity WHERE application_name ~ ' [0-9a-f]{8}$') < 2 LOOP
        PERFORM pg_sleep(0.001), pg_stat_clear_snapshot();
    END LOOP;
END $$";

/// Makes a planned switchover, and moves the name only when the controllers have met the former primary as a replica.
async fn switch_over(has_standby: bool) {
    testbed::real::require(&[testbed::real::Part::Postgres]);
    let dir = testbed::test_dir();
    let dir = dir.path();
    let mut primary = Postgres::start();
    let replica = primary.start_replica();
    let (database, follows) = address_of(&primary).await;
    let first = start(&dir.join("a"), config_on(&dir.join("a"), &database, dir, "")).await;
    let mut urls = vec![first.url()];
    let mut standby = None;
    if has_standby {
        let listen = testbed::reserved_address().unwrap();
        let config = Config { listen, new_site: false, ..config_on(&dir.join("b"), &database, dir, "standby = true") };
        standby = Some(tokio::spawn(controller::serve(config, std::future::pending())));
        // A first start fails if the database goes away before the standby has begun to wait for the lock.
        tokio::task::block_in_place(|| primary.sql("postgres", AWAIT_SECOND_CONTROLLER));
        urls.push(format!("http://{listen}"));
    }

    tokio::task::block_in_place(|| primary.switch_over_to(&replica));
    sleep(Duration::from_secs(4)).await;
    for url in &urls {
        assert_eq!(is_told_quarantine(url).await, Err(Code::Unavailable));
    }
    assert_eq!(primary.sql("postgres", "SELECT COUNT(*) FROM pg_locks WHERE locktype = 'advisory'").trim(), "0");

    follows.send(replica.url()).unwrap();
    let moved = std::time::Instant::now();
    let all = urls.join(",");
    eventually("a quarantine", async || {
        try_command(dir, &all, "", "dpu quarantine host-1 --reason leak").await.is_ok()
    })
    .await;
    let mut answers = Vec::new();
    for url in &urls {
        answers.push(is_told_quarantine(url).await);
    }
    println!("the quarantine took {:?} from the move of the name", moved.elapsed());
    answers.retain(|answer| *answer != Err(Code::Unavailable));
    assert_eq!(answers, [Ok(true)], "one controller leads");
    let refusal = try_command(dir, &all, "", "resume --dry-run").await.unwrap_err();
    assert!(refusal.contains("the site is not paused"), "{refusal}");
    first.stop().await;
    standby.inspect(tokio::task::JoinHandle::abort);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_controller_follows_a_switchover() {
    Box::pin(switch_over(false)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_one_of_two_controllers_follows_a_switchover() {
    Box::pin(switch_over(true)).await;
}

/// Waits until the daemon has lost its lock, mends the database, and waits until the daemon serves again.
async fn comes_back(daemon: &Daemon, mend: impl FnOnce()) {
    eventually("polls to be refused", async || is_told_quarantine(&daemon.url()).await == Err(Code::Unavailable)).await;
    tokio::task::block_in_place(mend);
    eventually("polls to be answered", async || is_told_quarantine(&daemon.url()).await.is_ok()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_failover_to_a_replica_that_was_behind_pauses_the_site() {
    testbed::real::require(&[testbed::real::Part::Postgres]);
    let dir = testbed::test_dir();
    let dir = dir.path();
    let mut primary = Postgres::start();
    let mut replica = primary.start_replica();
    let (database, follows) = address_of(&primary).await;
    let daemon = start(dir, config_on(dir, &database, dir, "")).await;
    let url = daemon.url();
    let token = try_command(dir, &url, "", "token create leaked --role operator").await.unwrap();

    primary.sql("postgres", "ALTER SYSTEM RESET synchronous_standby_names");
    primary.sql("postgres", "SELECT pg_reload_conf()");
    replica.crash();
    let mark = || fs::read(dir.join("bmc-logins.progress")).ok();
    let former_mark = mark();
    try_command(dir, &url, "", "token delete leaked").await.unwrap();
    eventually("the mark of progress", async || mark() != former_mark).await;
    primary.crash();
    comes_back(&daemon, || {
        replica.resume();
        replica.sql("postgres", "SELECT pg_promote()");
        follows.send(replica.url()).unwrap();
    })
    .await;

    let refusal = try_command(dir, &url, token.trim(), "host list").await.unwrap_err();
    assert!(refusal.contains("is suspended, because the site's database is an older copy"), "{refusal}");
    let dry_run = try_command(dir, &url, "", "resume --dry-run").await.unwrap();
    assert!(dry_run.contains("the site stays paused"), "{dry_run}");
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_an_outage_activates_no_edit_and_loses_no_login() {
    testbed::real::require(&[testbed::real::Part::Postgres]);
    let dir = testbed::test_dir();
    let dir = dir.path();
    let server = Postgres::start();
    let database = format!("{}/postgres", server.url());
    copy_pack(&dir.join("pack"));
    let config = Config { rules: Some(dir.join("pack")), ..config_on(dir, &database, dir, "") };
    let daemon = start(dir, config).await;
    let url = daemon.url();
    let history = try_command(dir, &url, "", "rules history").await.unwrap();

    change_pack(&dir.join("pack"));
    fs::write(dir.join("site.yaml"), "hosts: [half of an edit").unwrap();
    let set_read_only = |value: &str| {
        server.sql("postgres", &format!("ALTER SYSTEM SET default_transaction_read_only = {value}"));
        server.sql("postgres", "SELECT pg_reload_conf()");
    };
    set_read_only("on");
    let refusal = refused(Config { new_site: false, ..config_on(&dir.join("b"), &database, dir, "") }).await;
    assert!(refusal.contains("the server is a replica or read-only"), "{refusal}");
    comes_back(&daemon, || {
        fs::remove_file(dir.join("bmc-logins.json")).unwrap();
        set_read_only("off");
    })
    .await;

    assert_eq!(try_command(dir, &url, "", "rules history").await.unwrap(), history);
    assert!(fs::read_to_string(dir.join("bmc-logins.json")).unwrap().contains(SITE_FILE_PASSWORD));
    let refusal = try_command(dir, &url, "", "resume --dry-run").await.unwrap_err();
    assert!(refusal.contains("the site is not paused"), "{refusal}");
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_replaced_controller_stops_answering_although_its_server_runs() {
    testbed::real::require(&[testbed::real::Part::Postgres]);
    let dir = testbed::test_dir();
    let [first, second] = ["a", "b"].map(|name| dir.path().join(name));
    let primary = Postgres::start();
    let replica = primary.start_replica();
    let (database, follows) = address_of(&primary).await;
    let former = start(&first, config_on(&first, &database, dir.path(), "")).await;

    primary.sql("postgres", "ALTER SYSTEM RESET synchronous_standby_names");
    primary.sql("postgres", "SELECT pg_reload_conf()");
    replica.sql("postgres", "SELECT pg_promote()");
    let (promoted, _follows) = address_of(&replica).await;
    let successor = start(&second, Config { new_site: false, ..config_on(&second, &promoted, dir.path(), "") }).await;
    let is_refused = async || is_told_quarantine(&former.url()).await == Err(Code::Unavailable);
    eventually("polls to be refused", is_refused).await;
    // The former controller tries to lead again meanwhile.
    for _ in 0..6 {
        sleep(Duration::from_millis(500)).await;
        assert!(is_refused().await && is_told_quarantine(&successor.url()).await.is_ok());
    }

    follows.send(replica.url()).unwrap();
    successor.stop().await;
    eventually("polls to be answered", async || is_told_quarantine(&former.url()).await.is_ok()).await;
    former.stop().await;
}

/// Answers each client as PgBouncer 1.18 does while its server is down, and tells of each.
async fn refuse_as_pooler(listener: TcpListener, refused: mpsc::UnboundedSender<()>) -> std::io::Result<()> {
    const ASKS_FOR_TLS: u32 = 8;
    const FIELDS: &[u8] = b"SFATAL\0C08P01\0Mserver login has been failing, try again later\0\0";
    loop {
        let (mut client, _) = listener.accept().await?;
        let mut length = client.read_u32().await?;
        if length == ASKS_FOR_TLS {
            client.read_u32().await?;
            client.write_all(b"N").await?;
            length = client.read_u32().await?;
        }
        client.read_exact(&mut vec![0; length as usize - 4]).await?;
        let length = u32::try_from(FIELDS.len() + 4).unwrap().to_be_bytes();
        client.write_all(&[b"E", &length[..], FIELDS].concat()).await?;
        refused.send(()).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_standby_waits_through_any_error_once_it_has_reached_its_database() {
    testbed::real::require(&[testbed::real::Part::Postgres]);
    let primary = Postgres::start();
    let (database, follows) = address_of(&primary).await;
    let leading = Store::claim_lead(&database, None, WaitPolicy::UntilStopped).await.unwrap();
    let standby = tokio::spawn(async move { Store::claim_lead(&database, None, WaitPolicy::Standby).await.map(drop) });
    // An attempt is over when the one after it has begun.
    for _ in 0..3 {
        tokio::task::block_in_place(|| primary.sql("postgres", AWAIT_SECOND_CONTROLLER));
        sleep(Duration::from_millis(300)).await;
    }

    let pooler = TcpListener::bind("127.0.0.1:0").await.unwrap();
    follows.send(pooler.local_addr().unwrap().to_string()).unwrap();
    let (refused, mut refusals) = mpsc::unbounded_channel();
    tokio::spawn(refuse_as_pooler(pooler, refused));
    let mut count = 0;
    eventually("several refusals", async || {
        assert!(!standby.is_finished());
        count += std::iter::from_fn(|| refusals.try_recv().ok()).count();
        count >= 8
    })
    .await;

    follows.send(primary.url()).unwrap();
    drop(leading);
    standby.await.unwrap().unwrap();
}
