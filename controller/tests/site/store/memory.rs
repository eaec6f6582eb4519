//! The site in memory says what the database says, and what only memory knows is at most late in the database.

use std::time::Duration;

use controller::{
    Timestamp,
    store::{AppliedReport, ApplyMode, Finding, HealthReport, SecurityGroup, Store},
};
use tokio::time::{sleep, timeout};

use crate::support::{Database, TENANT, TestSite, dpu, healthy, host, new_hosts, ready_site};

on_each_database! {
    an_unchanged_report_costs_no_statement_and_its_time_counts,
    written_times_of_reports_survive_a_crash_others_are_older,
    a_host_that_another_process_changed_is_read_again,
    so_are_the_vpc_and_the_group_of_an_instance,
    cached_tables_follow_commits_and_are_compared_with_the_database,
    what_is_not_committed_is_never_seen_in_memory,
    a_caller_that_goes_away_leaves_memory_and_database_the_same,
    counts_that_follow_changes_are_those_of_a_fresh_start,
}

async fn last_report(store: &Store) -> Timestamp {
    store.read().await.unwrap().host_record(&host(1)).await.unwrap().observations[&dpu(1, 0)].observed_at
}

async fn an_unchanged_report_costs_no_statement_and_its_time_counts(database: &Database) {
    let site = TestSite::start(&database.url).await;
    site.report(healthy(&dpu(1, 0))).await.unwrap();
    let (first, statements) = (last_report(&site.store).await, site.store.load().statements());
    sleep(Duration::from_millis(5)).await;
    site.report(healthy(&dpu(1, 0))).await.unwrap();
    assert_eq!(site.store.load().statements(), statements);
    assert!(last_report(&site.store).await > first);
}

async fn written_times_of_reports_survive_a_crash_others_are_older(database: &Database) {
    let site = TestSite::start(&database.url).await;
    let mut times = Vec::new();
    for _ in 0..3 {
        site.report(healthy(&dpu(1, 0))).await.unwrap();
        times.push(last_report(&site.store).await);
        sleep(Duration::from_millis(5)).await;
        if times.len() == 2 {
            assert_eq!(site.store.write_report_times().await.unwrap(), 1);
        }
    }
    // Nothing is written when a process is killed.
    let restarted = TestSite::start(&database.url).await;
    assert_eq!(restarted.config(&dpu(1, 0)).await.unwrap(), site.config(&dpu(1, 0)).await.unwrap());
    assert_eq!(last_report(&restarted.store).await, times[1]);
    // The next changed report is newer than what was written.
    restarted.acknowledge(&dpu(1, 0)).await;
    assert!(last_report(&restarted.store).await > times[2]);
}

async fn a_host_that_another_process_changed_is_read_again(database: &Database) {
    let site = TestSite::start(&database.url).await;
    site.config(&dpu(1, 0)).await.unwrap();
    assert_eq!(site.store.check_cache().await.unwrap(), 0);
    let other = Store::open(&database.url).await.unwrap();
    let mut tx = other.write().await.unwrap();
    let read = tx.host(&host(1)).await.unwrap().unwrap().desired_network_version;
    let next = tx.set_host_network(&host(1), read, true, None, Timestamp::now()).await.unwrap();
    tx.commit().await.unwrap();
    assert_eq!(site.config(&dpu(1, 0)).await.unwrap().managed_host_config_version, read.to_string());
    assert_eq!((site.store.check_cache().await.unwrap(), site.store.check_cache().await.unwrap()), (1, 0));
    assert_eq!(site.store.load().differences(), 1);
    assert_eq!(site.config(&dpu(1, 0)).await.unwrap().managed_host_config_version, next.to_string());
}

async fn so_are_the_vpc_and_the_group_of_an_instance(database: &Database) {
    let ((site, blue), now) = (ready_site(database).await, Timestamp::now());
    let (name, tenant, version) = ("web".to_owned(), TENANT.to_owned(), proto::ConfigVersion::first(now.micros()));
    let group = SecurityGroup { name, tenant, version, stateful_egress: false, rules: Vec::new(), created_at: now };
    site.write(async |tx| {
        tx.add_security_group(&group).await.unwrap();
        controller::network::attach_security_group(tx, &blue, Some("web"), now).await.unwrap();
    })
    .await;
    site.rent(1, &blue).await;
    site.put_in_use().await;
    let other = Store::open(&database.url).await.unwrap();
    let mut tx = other.write().await.unwrap();
    tx.store_security_group(&SecurityGroup { stateful_egress: true, ..group }, version).await.unwrap();
    tx.commit().await.unwrap();
    let stateful = async || {
        let interface = site.config(&dpu(1, 0)).await.unwrap().tenant_interfaces.remove(0);
        interface.network_security_group.map(|group| group.stateful_egress)
    };
    let checks = async || (site.store.check_cache().await.unwrap(), site.store.check_cache().await.unwrap());
    assert_eq!((stateful().await, checks().await, stateful().await), (Some(false), (1, 0), Some(true)));
    let mut tx = other.write().await.unwrap();
    tx.set_vpc_security_group(blue.id, None).await.unwrap();
    tx.commit().await.unwrap();
    assert_eq!((stateful().await, checks().await, stateful().await), (Some(true), (1, 0), None));
}

async fn cached_tables_follow_commits_and_are_compared_with_the_database(database: &Database) {
    let store = Store::open(&database.url).await.unwrap();
    let report = |source: &str| AppliedReport {
        mode: ApplyMode::Merge,
        report: HealthReport { source: source.into(), ..HealthReport::default() },
    };
    let reports = async |store: &Store| {
        let site = store.cached().await.unwrap();
        ["r1", "r2", "r3"].map(|rack| site.rack_reports(rack))
    };
    let mut tx = store.write().await.unwrap();
    for (rack, source) in [("r1", "power"), ("r1", "leak"), ("r2", "leak")] {
        tx.put_rack_report(rack, &report(source)).await.unwrap();
    }
    assert_eq!(reports(&store).await, [[], [], []]);
    tx.commit().await.unwrap();
    store.write().await.unwrap().remove_rack_report("r1", "leak").await.unwrap();
    let committed = [vec![report("leak"), report("power")], vec![report("leak")], vec![]];
    let other = Store::open(&database.url).await.unwrap();
    assert_eq!([reports(&store).await, reports(&other).await], [committed.clone(), committed.clone()]);

    let mut tx = other.write().await.unwrap();
    tx.remove_rack_report("r1", "power").await.unwrap();
    tx.remove_rack_report("r2", "leak").await.unwrap();
    tx.put_rack_report("r3", &report("leak")).await.unwrap();
    tx.commit().await.unwrap();
    assert_eq!(reports(&store).await, committed);
    assert_eq!((store.check_cache().await.unwrap(), store.check_cache().await.unwrap()), (3, 0));
    let changed = [vec![report("leak")], vec![], vec![report("leak")]];
    assert_eq!([reports(&store).await, reports(&other).await], [changed.clone(), changed]);
}

async fn what_is_not_committed_is_never_seen_in_memory(database: &Database) {
    let site = TestSite::start(&database.url).await;
    let before = site.config(&dpu(1, 0)).await.unwrap();
    let mut tx = site.store.write().await.unwrap();
    let read = tx.host(&host(1)).await.unwrap().unwrap().desired_network_version;
    tx.set_host_network(&host(1), read, true, None, Timestamp::now()).await.unwrap();
    tx.put_finding(&host(1), &Finding::new(rules::Bmc::power, "on", Timestamp::now())).await.unwrap();
    assert_ne!(tx.host_record(&host(1)).await.unwrap().host.desired_network_version, read, "it sees its own changes");
    assert_eq!(site.config(&dpu(1, 0)).await.unwrap(), before);
    drop(tx);
    assert_eq!(site.config(&dpu(1, 0)).await.unwrap(), before);
}

async fn a_caller_that_goes_away_leaves_memory_and_database_the_same(database: &Database) {
    let site = TestSite::start(&database.url).await;
    let mut versions = Vec::new();
    for patience in 0..40 {
        let change = async {
            let mut tx = site.store.write().await.unwrap();
            let read = tx.host(&host(1)).await.unwrap().unwrap().desired_network_version;
            tx.set_host_network(&host(1), read, true, None, Timestamp::now()).await.unwrap();
            tx.commit().await.unwrap();
        };
        let _ = timeout(Duration::from_micros(patience * 250), change).await;
        // Waits for whatever is being committed.
        drop(site.store.write().await.unwrap());
        assert_eq!(site.store.check_cache().await.unwrap(), 0, "after {patience}");
        versions.push(site.config(&dpu(1, 0)).await.unwrap().managed_host_config_version);
    }
    versions.dedup();
    assert!(versions.len() > 1, "some changes were committed");
}

async fn counts_that_follow_changes_are_those_of_a_fresh_start(database: &Database) {
    let site = TestSite::start(&database.url).await;
    let check = async |held: u64, forgotten: u64| {
        let statements = site.store.load().statements();
        let kept = site.store.stats(Timestamp::default()).await.unwrap();
        assert_eq!(site.store.load().statements(), statements);
        assert_eq!(kept, Store::open(&database.url).await.unwrap().stats(Timestamp::default()).await.unwrap());
        let sums = kept.pools.values().fold((0, 0), |sums, pool| (sums.0 + pool.held, sums.1 + pool.forgotten));
        assert_eq!(sums, (held, forgotten));
    };
    // A loopback, an admin address and an AS number for each DPU.
    check(12, 0).await;
    let vpc = site.vpc("blue", &["10.20.0.0/24", "2001:db8::/64"]).await;
    site.acknowledge_all(1).await;
    site.acknowledge_all(2).await;
    site.rent(1, &vpc).await;
    let second = site.rent(2, &vpc).await.id.unwrap();
    check(18, 0).await;
    site.acknowledge_all(1).await;
    assert_eq!(site.store.stats(Timestamp::default()).await.unwrap().dpus_heard, 4);
    site.store.write().await.unwrap().forget_host(&host(1)).await.unwrap();
    check(18, 0).await;
    site.drop_instance(&second).await;
    site.forget_dpu(&dpu(2, 1)).await;
    check(16, 3).await;
    site.add(&new_hosts(2)).await;
    check(16, 0).await;
    site.forget_host(1).await;
    check(16, 8).await;
    assert!(site.write(async |tx| tx.release_forgotten("10.20.0.2".parse().unwrap()).await.unwrap()).await);
    check(15, 7).await;
}
