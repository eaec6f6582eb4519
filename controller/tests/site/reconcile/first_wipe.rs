//! With the boot service, a new host is wiped before its first tenant, and no other host is.

use controller::{Proposal, ReconcileSettings, read_pack_dir};
use sqlx::Connection as _;

use crate::support::{Database, ManagedSite, bare_site, host, settings, shipped_pack};

on_each_database!(
    a_new_host_is_wiped_once_after_its_discovery,
    only_hosts_in_their_first_setup_are_new_after_the_migration
);

const DISCOVERY: &str = "HostInit/WaitingForDiscovery";
const AFTER_DISCOVERY: &str = "HostInit/UefiSetup/SetUefiPassword";

fn with_boot_service() -> ReconcileSettings {
    ReconcileSettings { site: rules::Site { boot_service: true, ..bare_site() }, ..settings() }
}

async fn is_new(site: &ManagedSite, n: usize) -> bool {
    site.record(n).await.finding(&host(n), rules::Host::is_new).is_some()
}

/// The state of the first host after its image has reported this.
async fn after_report(site: &ManagedSite, event: &str, settings: fn() -> ReconcileSettings) -> String {
    site.event(event, &[]).await.unwrap();
    site.evaluate(settings()).await;
    site.state(1).await
}

async fn a_new_host_is_wiped_once_after_its_discovery(database: &Database) {
    let site = ManagedSite::of_pack(database.shared(), shipped_pack(), 1, DISCOVERY, 0).await;
    site.event("bmc.vendor", &[("value", "hpe")]).await.unwrap();
    assert_eq!(after_report(&site, "discovered", with_boot_service).await, "WaitingForCleanup/Init");
    site.evaluate(with_boot_service()).await;
    assert_eq!(site.state(1).await, "WaitingForCleanup/HostCleanup");
    assert!(is_new(&site, 1).await);
    assert_eq!(after_report(&site, "cleaned", with_boot_service).await, DISCOVERY);
    assert!(!is_new(&site, 1).await);
    assert_eq!(after_report(&site, "discovered", with_boot_service).await, AFTER_DISCOVERY);
    assert_eq!(site.bmc(1).resets(), Vec::<String>::new(), "the wipe needs no boot of its own");
}

/// A host in this state under the rules of 561a43b1, which have a detour after the first wipe and one for DPUs.
async fn with_detours(state: &str) -> ManagedSite {
    ManagedSite::of_pack(Database::sqlite(), testbed::workspace().join("rules/released/561a43b1"), 1, state, 0).await
}

async fn upgrade_rules(site: &ManagedSite) {
    let proposal = Proposal { files: read_pack_dir(&shipped_pack()).unwrap(), force: true, ..Proposal::default() };
    let verdict = site.packs.apply(proposal).await.unwrap();
    assert!(verdict.applied, "{verdict:?}");
}

#[tokio::test]
async fn a_wiped_host_on_the_detour_of_older_rules_continues_its_initialization() {
    let site = with_detours(DISCOVERY).await;
    site.event("bmc.vendor", &[("value", "hpe")]).await.unwrap();
    assert_eq!(after_report(&site, "discovered", with_boot_service).await, "WaitingForCleanup/Init");
    site.evaluate(with_boot_service()).await;
    assert_eq!(after_report(&site, "cleaned", with_boot_service).await, "BomValidating/UpdatingInventory");
    upgrade_rules(&site).await;
    site.evaluate(with_boot_service()).await;
    assert_eq!(after_report(&site, "discovered", with_boot_service).await, AFTER_DISCOVERY);
}

#[tokio::test]
async fn dpus_on_the_detour_of_older_rules_are_installed() {
    let site = with_detours("DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus").await;
    upgrade_rules(&site).await;
    let switches = rules::Site { dpu_install: true, dpu_secure_boot: false, ..with_boot_service().site };
    site.evaluate(ReconcileSettings { site: switches, ..settings() }).await;
    assert_eq!(site.state(1).await, "DPUInit/InstallDpuOs/InstallingBFB");
}

#[tokio::test]
async fn a_host_that_was_taken_over_is_not_wiped_when_it_is_set_up_again() {
    let site = ManagedSite::start(1, "Ready").await;
    site.evaluate(with_boot_service()).await;
    assert_eq!(site.state(1).await, "Ready");
    site.put_in_state(&host(1), DISCOVERY).await;
    assert_eq!(after_report(&site, "discovered", with_boot_service).await, AFTER_DISCOVERY);
}

#[tokio::test]
async fn a_host_that_became_ready_before_the_boot_service_was_turned_on_is_left_alone() {
    let site = ManagedSite::start(1, "HostInit/Discovered").await;
    assert_eq!(after_report(&site, "rebooted", settings).await, "Ready");
    site.evaluate(with_boot_service()).await;
    assert_eq!(site.state(1).await, "Ready");
}

#[tokio::test]
async fn a_host_that_was_only_past_its_discovery_is_wiped() {
    let site = ManagedSite::start(1, "HostInit/Discovered").await;
    assert_eq!(after_report(&site, "rebooted", with_boot_service).await, "Ready");
    site.evaluate(with_boot_service()).await;
    assert_eq!(site.state(1).await, "WaitingForCleanup/Init");
}

async fn only_hosts_in_their_first_setup_are_new_after_the_migration(database: &Database) {
    let site = ManagedSite::of_pack(database.shared(), shipped_pack(), 4, DISCOVERY, 0).await;
    site.put_in_state(&host(2), "Failed").await;
    site.put_in_state(&host(3), "Ready").await;
    site.put_in_state(&host(4), "Ready").await;
    site.put_in_state(&host(4), DISCOVERY).await;
    site.store.close().await;
    let former_release =
        "DELETE FROM findings WHERE name = 'host.is_new'; DELETE FROM _sqlx_migrations WHERE version = 38";
    let mut connection = sqlx::AnyConnection::connect(&database.url).await.unwrap();
    sqlx::raw_sql(former_release).execute(&mut connection).await.unwrap();
    connection.close().await.unwrap();

    let site = site.reopen().await;
    for (n, expected) in [(1, true), (2, true), (3, false), (4, false)] {
        assert_eq!(is_new(&site, n).await, expected, "host-{n}");
    }
}
