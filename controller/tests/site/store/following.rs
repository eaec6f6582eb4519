//! A standby's copy of the site is, when it takes over, what a fresh start would read.

use std::{path::Path, time::Duration};

use controller::{
    Timestamp, add_hosts,
    network::create_vpc,
    store::{LeaderLock, Patience, Store, Virtualization},
};
use sqlx::{AnyConnection, Connection as _};
use tokio::task::JoinHandle;

use crate::support::{Database, TENANT, dpu, eventually, host, new_hosts, site_network};

type Leader = (Store, LeaderLock);

const HOSTS: usize = 40;

/// A leader, a standby that follows it, and a connection beside them.
async fn both(database: &Database, dir: &Path) -> (Leader, JoinHandle<Leader>, AnyConnection) {
    let open = |patience| {
        let (url, logins) = (database.url.clone(), dir.join("logins"));
        tokio::spawn(async move { Store::open_to_lead(&url, Some(logins), patience).await.unwrap() })
    };
    let leader = open(Patience::UntilStopped).await.unwrap();
    add_hosts(&leader.0, Some(&site_network()), &new_hosts(HOSTS), Timestamp::now()).await.unwrap();
    let mut beside = AnyConnection::connect(&database.url).await.unwrap();
    // The standby has read the log once it waits for this table.
    let mut locking = beside.begin().await.unwrap();
    sqlx::query("LOCK TABLE hosts").execute(&mut *locking).await.unwrap();
    let standby = open(Patience::Standby);
    let waiting = "SELECT 1 FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY(pg_blocking_pids(pid))";
    eventually("the standby to read", async || sqlx::query(waiting).fetch_one(&mut *locking).await.is_ok()).await;
    locking.rollback().await.unwrap();
    // And it has its copy once it waits for the log again.
    let mut locking = beside.begin().await.unwrap();
    sqlx::query("LOCK TABLE change_log").execute(&mut *locking).await.unwrap();
    eventually("the standby to follow", async || sqlx::query(waiting).fetch_one(&mut *locking).await.is_ok()).await;
    locking.rollback().await.unwrap();
    (leader, standby, beside)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_standby_reads_only_what_has_changed() {
    let (database, dir) = (Database::postgres().await, testbed::test_dir());
    let ((leader, lock), standby, mut beside) = both(&database, dir.path()).await;
    sqlx::query("UPDATE hosts SET state = 'Failed' WHERE name = 'host-9'").execute(&mut beside).await.unwrap();
    assert_eq!(leader.check_cache().await.unwrap(), 1, "what the leader mends, the standby does, too");
    let (mut hosts, network, now) = (new_hosts(HOSTS + 1), site_network(), Timestamp::now());
    hosts[0].bmc.password = testbed::marked_password("changed");
    add_hosts(&leader, Some(&network), &hosts, now).await.unwrap();
    // So that it sees some changes while it waits, and others when it takes over.
    tokio::time::sleep(Duration::from_secs(2)).await;
    let mut tx = leader.write().await.unwrap();
    tx.forget_host(&host(2)).await.unwrap();
    tx.forget_dpu(&dpu(3, 1)).await.unwrap();
    let forgotten = tx.addresses_of(dpu(3, 1).as_str()).await.unwrap()[0].address;
    assert!(tx.release_forgotten(forgotten).await.unwrap());
    let prefixes = ["10.20.0.0/24".parse().unwrap()];
    create_vpc(&mut tx, &network, "blue", TENANT, Virtualization::Etv, &prefixes, now).await.unwrap();
    tx.commit().await.unwrap();
    drop(lock);
    let (store, _lock) = standby.await.unwrap();
    assert_eq!(store.stats(now).await.unwrap(), leader.stats(now).await.unwrap());
    assert!(store.load().rows() < 2 * HOSTS as u64, "{} rows", store.load().rows());
    assert_eq!(store.check_cache().await.unwrap(), 0);
    let mut tx = store.write().await.unwrap();
    assert_eq!(tx.host_record(&host(1)).await.unwrap().host.bmc.password, testbed::marked_password("changed"));
    // A debug build compares all VPCs here.
    tx.commit().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_standby_drops_its_copy_of_a_replaced_database() {
    let (database, dir) = (Database::postgres().await, testbed::test_dir());
    let (leader, standby, mut beside) = both(&database, dir.path()).await;
    let restored = "UPDATE change_log SET id = 'of another history'; UPDATE hosts SET state = 'Failed'";
    sqlx::raw_sql(restored).execute(&mut beside).await.unwrap();
    drop(leader);
    let (store, _lock) = standby.await.unwrap();
    assert_eq!(store.stats(Timestamp::now()).await.unwrap().hosts_by_state, [("Failed".into(), HOSTS as u64)].into());
}
