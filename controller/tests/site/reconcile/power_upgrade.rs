//! A host that was turned off under an earlier release, or under its rules, stays off.

use sqlx::Connection as _;

use crate::{
    interlocks::{reach, rent},
    support::{Database, ManagedSite, host, settings, shipped_pack},
};

on_each_database!(the_migration_finds_out_who_has_turned_each_host_off);

const BUSY: &str = "WaitingForCleanup/HostCleanup";

async fn the_migration_finds_out_who_has_turned_each_host_off(database: &Database) {
    const OFF: (&str, &str) = ("bmc.last_power_request", "off");
    const READ_AS_ON: (&str, &str) = ("bmc.power", "on");
    const BY_OPERATOR: (&str, &str) = ("server.operator_stop", "an instance");
    // These are a host's state, findings and counters, and who wants it off afterwards. The first three are rented.
    let cases = [
        ("Assigned/Ready", &[OFF][..], "{}", "tenant"),
        ("Assigned/Ready", &[OFF, BY_OPERATOR], "{}", "operator"),
        ("Assigned/Ready", &[OFF, BY_OPERATOR, READ_AS_ON], "{}", ""),
        ("Ready", &[READ_AS_ON, OFF], "{}", "operator"),
        ("Ready", &[OFF, READ_AS_ON], "{}", ""),
        ("Ready", &[], "{}", ""),
        (BUSY, &[OFF], r#"{"operator_power_offs":1,"power_ons":1}"#, "operator"),
        (BUSY, &[OFF], r#"{"operator_power_offs":1}"#, "operator"),
        (BUSY, &[OFF], r#"{"power_ons":1}"#, ""),
    ];
    let site = ManagedSite::of_pack(database.shared(), shipped_pack(), cases.len(), "Ready", 0).await;
    rent(&site, 3).await;
    for (n, (state, findings, ..)) in (1..).zip(cases) {
        site.put_in_state(&host(n), state).await;
        for (name, value) in findings {
            site.put_raw_finding(&host(n), name, *value).await;
        }
    }
    site.store.close().await;
    let mut connection = sqlx::AnyConnection::connect(&site.database.url).await.unwrap();
    for (n, (_, _, counters, _)) in (1..).zip(cases) {
        let update = sqlx::query("UPDATE hosts SET counters = $1 WHERE id = $2");
        update.bind(counters).bind(host(n).to_string()).execute(&mut connection).await.unwrap();
    }
    sqlx::raw_sql("DELETE FROM _sqlx_migrations WHERE version = 51").execute(&mut connection).await.unwrap();
    connection.close().await.unwrap();

    let site = site.reopen().await;
    let owners = Vec::from_iter(site.list_hosts().await.into_iter().map(|summary| summary.wanted_off_by));
    assert_eq!(owners, cases.map(|(.., owner)| owner));
    assert!(site.raw_finding(&host(2), BY_OPERATOR.0).await.is_null());
    assert_eq!(site.record(7).await.life.counters, site.record(9).await.life.counters);
    assert_eq!(site.record(8).await.life.counters, site.record(6).await.life.counters);
}

#[tokio::test]
async fn no_released_pack_turns_a_host_on_for_its_release() {
    for pack in std::fs::read_dir(testbed::workspace().join("rules/released")).unwrap() {
        let pack = pack.unwrap().path();
        if !pack.is_dir() {
            continue;
        }
        let site = ManagedSite::of_pack(Database::sqlite(), pack.clone(), 1, "Ready", 0).await;
        let instance = rent(&site, 1).await.remove(0);
        let order = async |operation| {
            site.request("maintenance", &[("operation", operation), ("approved", "true")]).await.unwrap();
        };
        order("power_off").await;
        site.evaluate(settings()).await;
        site.release(&instance).await.unwrap();
        for _ in 0..5 {
            site.evaluate(settings()).await;
        }
        assert!(site.bmc(1).is_off(), "{}", pack.display());
        assert_eq!(site.state(1).await, "Assigned/Ready");

        order("power_on").await;
        reach(&site, 1, BUSY, settings).await;
    }
}
