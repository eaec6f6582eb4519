//! A result belongs to one action of one stay, and counts for no other.

use controller::ReconcileSettings;
use proto::site::{self, site_server::Site as _};
use sqlx::Connection as _;
use tonic::{Code, Request};

use super::work_orders::done;
use crate::support::{Database, ManagedSite, bare_site, host, settings, shipped_pack};

on_each_database! {
    a_result_of_an_earlier_order_is_refused,
    a_host_in_the_middle_of_its_cleaning_survives_the_migration,
}

const ENABLED: &str = "host.astra_nics_enabled";

fn lines(results: &[site::ActionResult]) -> Vec<String> {
    results.iter().map(|it| format!("{} of {} = {}: {}", it.name, it.machine, it.value, it.belongs_to)).collect()
}

async fn shown(site: &ManagedSite) -> Vec<String> {
    let host = Request::new(site::HostRef { host: "host-1".into() });
    lines(&site.operators.get_host(host).await.unwrap().into_inner().results)
}

async fn a_result_of_an_earlier_order_is_refused(database: &Database) {
    let site = ManagedSite::of_pack(database.shared(), shipped_pack(), 1, "ConfigureAstra", 0).await;
    let next_order = async || {
        site.evaluate(settings()).await;
        site.take(&site.offered("nics.enable_astra", "host-1").await, "service", 60).await.unwrap()
    };
    let first = next_order().await;
    site.say(&first, done(&[(ENABLED, "false")])).await.unwrap();
    assert_eq!(
        shown(&site).await,
        ["host.astra_nics_enabled of host-1 = false: nics.enable_astra #1 in ConfigureAstra (V1)"]
    );

    site.put_in_state(&host(1), "ConfigureAstra").await;
    let second = next_order().await;
    assert_eq!(shown(&site).await, [""; 0]);
    assert!(site.record(1).await.findings[&host(1)].iter().all(|found| found.name != ENABLED));
    let refused = site.event(ENABLED, &[("value", "true"), ("order", &first.id)]).await.unwrap_err();
    let told = "stale result: `host.astra_nics_enabled` now belongs to nics.enable_astra #2 in ConfigureAstra (V2); report \
                only what was found for that";
    assert_eq!((refused.code(), refused.message()), (Code::FailedPrecondition, told));
    let refused = site.event("bmc.lockdown", &[("value", "enabled"), ("order", &second.id)]).await.unwrap_err();
    assert!(refused.message().ends_with("does not ask for `bmc.lockdown` of this machine"), "{refused:?}");

    site.say(&second, done(&[])).await.unwrap();
    site.event(ENABLED, &[("value", "false"), ("order", &second.id)]).await.unwrap();
    let expected = ["host.astra_nics_enabled of host-1 = false: nics.enable_astra #2 in ConfigureAstra (V2)"];
    assert_eq!(shown(&site).await, expected);
    assert_eq!(lines(&site.explain(1).await.results), expected);
}

#[tokio::test]
async fn what_an_observer_finds_later_is_no_result_of_the_order() {
    let site = ManagedSite::start(1, "Measuring/WaitingForMeasurements").await;
    site.evaluate(ReconcileSettings { site: rules::Site { attestation: true.into(), ..bare_site() }, ..settings() })
        .await;
    site.serve("attestation.measure", &[("attestation.measurement", "measured")]).await;
    let measured =
        "attestation.measurement of host-1 = measured: attestation.measure #2 in Measuring/WaitingForMeasurements (V1)";
    assert_eq!(shown(&site).await, [measured]);
    site.event("attestation.measurement", &[("value", "revoked")]).await.unwrap();
    assert_eq!(shown(&site).await, [""; 0]);
}

async fn a_host_in_the_middle_of_its_cleaning_survives_the_migration(database: &Database) {
    let site = ManagedSite::of_pack(database.shared(), shipped_pack(), 1, "WaitingForCleanup/HostCleanup", 0).await;
    site.event("bmc.lockdown", &[("value", "enabled")]).await.unwrap();
    site.event("rebooted", &[]).await.unwrap();
    let before = site.record(1).await;
    site.store.close().await;
    let former_release = r#"ALTER TABLE findings DROP COLUMN origin; ALTER TABLE findings DROP COLUMN asked_at;
        ALTER TABLE findings DROP COLUMN awaited; ALTER TABLE events DROP COLUMN origin;
        DELETE FROM _sqlx_migrations WHERE version = 18;
        INSERT INTO findings SELECT id, 'told.scout', '{"task":"clean","run":"' || state_version || '"}', 1 FROM hosts"#;
    let mut connection = sqlx::AnyConnection::connect(&database.url).await.unwrap();
    sqlx::raw_sql(former_release).execute(&mut connection).await.unwrap();
    connection.close().await.unwrap();

    // With the rules that the database has.
    let site = site.reopen().await;
    let after = site.record(1).await;
    assert_eq!((after.findings, after.events), (before.findings, before.events));
    site.evaluate(settings()).await;
    site.serve("scout.clean", &[]).await;
    assert_eq!(shown(&site).await, ["cleaned of host-1 = done: scout.clean #1 in WaitingForCleanup/HostCleanup (V1)"]);
    site.event("bmc.vendor", &[("value", "hpe")]).await.unwrap();
    assert_eq!(site.explain(1).await.next_state, "BomValidating/UpdatingInventory");
}
