//! The controller's own quarantine is derived, and only an operator's is stored.

use app::ops::{Caller, Role};
use fleet::Quarantine;
use proto::forge::{DpuFilters, DpuHoldings, DpuNetworkStatus};
use sqlx::Connection as _;

use super::{
    activate,
    database::{accept, restored_and_forced, serving},
    pass, reach, rent, settle,
};
use crate::support::{Database, ManagedSite, dpu, healthy, host, settings, shipped_pack};

on_each_database!(the_migration_keeps_an_operators_quarantine_and_renews_what_changes);

/// Release 0.6.0 told its own quarantine from an operator's by these words.
const OWN_REASON: &str = "a tenant's system may run on the admin network; this ends with the host's restart";

/// Returns the number of the version that the primary DPU of host `n` gets, and the reason of its quarantine.
async fn told(site: &ManagedSite, n: usize) -> (u64, Option<String>) {
    let config = site.config(&dpu(n, 0)).await.unwrap();
    let version: proto::ConfigVersion = config.managed_host_config_version.parse().unwrap();
    let quarantine = config.managed_host_config.unwrap().quarantine_state;
    (version.number(), quarantine.map(|state| state.reason.unwrap_or_default()))
}

async fn last_audit_event(site: &ManagedSite) -> String {
    let audit = proto::site::site_server::Site::list_acts(&site.operators, tonic::Request::new(Default::default()));
    let last = audit.await.unwrap().into_inner().acts.remove(0);
    format!("{}: {}", last.host, last.what)
}

async fn effects_of_accepting(site: &ManagedSite) -> String {
    let record = site.record(1).await;
    site.app.operations().accept_effects(&site.store.cached().await.unwrap(), &record, &record.dpus[0]).join("\n")
}

/// Returns the site after the migration to the derived quarantine has run on its present rows.
async fn migrated_again(site: ManagedSite) -> ManagedSite {
    site.store.close().await;
    let mut connection = sqlx::AnyConnection::connect(&site.database.url).await.unwrap();
    sqlx::raw_sql("DELETE FROM _sqlx_migrations WHERE version = 50").execute(&mut connection).await.unwrap();
    connection.close().await.unwrap();
    site.reopen().await
}

#[tokio::test]
async fn a_rented_host_on_the_admin_network_is_cut_off_until_its_release() {
    let site = ManagedSite::start(1, "Ready").await;
    let instance = rent(&site, 1).await.remove(0);
    let rule = r#"any_state("to_admin").within("Assigned/Ready").wait("To admin")
        .when(|h| !h.host.use_admin_network && !h.instance.deletion_requested).does("network.use_admin");"#;
    activate(&site, rule).await;
    settle(&site, 1).await;
    pass(&site, 1, "tenant").await.unwrap();
    settle(&site, 1).await;
    let cut_off = told(&site, 1).await;
    assert!(cut_off.1.as_ref().unwrap().ends_with("the release of its instance"), "{cut_off:?}");
    assert_eq!(last_audit_event(&site).await, "host-1: quarantined the host");

    let resets = site.bmc(1).resets().len();
    let restart = proto::forge::InstancePowerRequest { instance_id: Some(instance.clone()), ..Default::default() };
    proto::forge::forge_server::Forge::invoke_instance_power(&site.forge, tonic::Request::new(restart)).await.unwrap();
    settle(&site, 1).await;
    assert_eq!(site.bmc(1).resets()[resets..], ["ForceRestart"]);
    assert_eq!(told(&site, 1).await, cut_off, "the host boots its tenant's disk again");

    let site = migrated_again(site).await;
    assert_eq!(told(&site, 1).await.1, cut_off.1);
    // A release before this one has cleared the flag at the restart.
    site.put_raw_finding(&host(1), "interlock.tenant_system", false).await;
    settle(&site, 1).await;
    assert_eq!(told(&site, 1).await.1, cut_off.1);

    site.release(&instance).await.unwrap();
    reach(&site, 1, "WaitingForCleanup/HostCleanup", settings).await;
    assert_eq!(told(&site, 1).await.1, None);
}

#[tokio::test]
async fn a_quarantine_that_a_restore_has_lost_outlasts_the_acceptance_of_its_dpu() {
    for is_quarantined in [true, false] {
        let site = restored_and_forced(ManagedSite::start(1, "Ready").await).await;
        let filters = Some(DpuFilters { is_quarantined, ..Default::default() });
        let on_admin_network = DpuNetworkStatus {
            network_config_version: Some(format!("V7-T{}", controller::Timestamp::now().micros())),
            holdings: Some(DpuHoldings { filters, ..Default::default() }),
            ..healthy(&dpu(1, 0))
        };
        site.report(on_admin_network).await.unwrap();
        assert_eq!(effects_of_accepting(&site).await.contains("OPENS for host-1"), is_quarantined);
        accept(&site).await.unwrap();
        assert_eq!(told(&site, 1).await.1.is_some(), is_quarantined);
        assert!(site.record(1).await.is_cleaning_due());
    }
}

#[tokio::test]
async fn an_operators_quarantine_lasts_whatever_its_reason_says() {
    let site = ManagedSite::start(1, "Ready").await;
    let operator = Caller::new(Role::Operator, None);
    site.app.operations().set_quarantine(&operator, &host(1), Some(OWN_REASON)).await.unwrap();
    settle(&site, 1).await;
    assert_eq!(told(&site, 1).await.1.as_deref(), Some(OWN_REASON));
    site.app.operations().clear_quarantine(&operator, &host(1)).await.unwrap();
    assert_eq!(told(&site, 1).await.1, None);
}

#[tokio::test]
async fn its_end_is_a_new_version_and_an_audit_event() {
    let site = ManagedSite::start(1, "WaitingForCleanup/CreateBossVolume/RebootHost").await;
    site.report(serving(1, 7)).await.unwrap();
    let operator = Caller::new(Role::Operator, Some(::store::Author::controller("its tenant has left")));
    site.app.operations().accept_dpu(&operator, "host-1-dpu0").await.unwrap();
    assert!(last_audit_event(&site).await.ends_with("which has quarantined the host"));
    assert_eq!(site.record(1).await.host.quarantine, None);
    let (version, reason) = told(&site, 1).await;
    assert_eq!(reason.as_deref(), Some(OWN_REASON));
    let shown = site.app.operations().quarantine(&Caller::new(Role::Operator, None), &host(1)).await.unwrap();
    assert_eq!(shown, Some(Quarantine { reason }));

    settle(&site, 1).await;
    assert_eq!(told(&site, 1).await, (version + 1, None));
    assert_eq!(last_audit_event(&site).await, "host-1: ended the quarantine");
}

async fn the_migration_keeps_an_operators_quarantine_and_renews_what_changes(database: &Database) {
    // These are the stored reason, whether a tenant's system may run, and whether a cleaning is due. Then follow the
    // reason after the migration, and whether the version has risen.
    let cases = [
        (Some(OWN_REASON), true, true, Some(OWN_REASON), false),
        (Some(OWN_REASON), false, true, Some(OWN_REASON), false),
        (Some("a bad cable"), true, true, Some("a bad cable"), false),
        (None, true, true, Some(OWN_REASON), true),
        (None, true, false, None, false),
        (None, false, true, None, false),
    ];
    let site = ManagedSite::of_pack(database.shared(), shipped_pack(), cases.len(), "Ready", 0).await;
    let mut versions = Vec::new();
    for (n, (reason, may_run, is_cleaning_due, ..)) in (1..).zip(cases) {
        let quarantine = reason.map(|reason| Quarantine { reason: Some(reason.to_owned()) });
        let read = site.record(n).await.host.desired_network_version;
        let now = controller::Timestamp::now();
        let stored =
            site.write(async |tx| tx.set_host_network(&host(n), read, true, quarantine.as_ref(), now).await.unwrap());
        versions.push(stored.await.number());
        site.put_raw_finding(&host(n), "interlock.tenant_system", may_run).await;
        site.put_raw_finding(&host(n), "host.cleaning_due", is_cleaning_due).await;
    }
    let site = migrated_again(site).await;
    for (n, (before, may_run, _, after, has_risen)) in (1..).zip(cases) {
        let expected = (versions[n - 1] + u64::from(has_risen), after.map(str::to_owned));
        assert_eq!(told(&site, n).await, expected, "host-{n}");
        let is_operators = before.is_some_and(|reason| reason != OWN_REASON || !may_run);
        assert_eq!(site.record(n).await.host.quarantine.is_some(), is_operators, "host-{n}");
    }
}

#[tokio::test]
async fn an_acceptance_announces_no_quarantine_that_it_ends() {
    let site = ManagedSite::start(1, "Ready").await;
    let instance = site.create_instance(1, &site.create_vpc().await).await;
    site.write(async |tx| tx.note_tenant_system(&host(1), controller::Timestamp::now()).await.unwrap()).await;
    assert!(site.record(1).await.is_quarantined());

    let site = restored_and_forced(site).await;
    let holdings = Some(DpuHoldings { filters: Some(DpuFilters::default()), ..Default::default() });
    site.report(DpuNetworkStatus { instance_id: Some(instance), holdings, ..serving(1, 7) }).await.unwrap();
    let effects = effects_of_accepting(&site).await;
    assert!(!effects.is_empty() && !effects.contains("quarantine"), "{effects}");

    let operator = Caller::new(Role::Operator, Some(::store::Author { name: "ada".into(), ..Default::default() }));
    site.app.operations().accept_dpu(&operator, "host-1-dpu0").await.unwrap();
    assert_eq!(told(&site, 1).await.1, None);
    let audited = last_audit_event(&site).await;
    assert!(audited.ends_with("which has ended the host's quarantine"), "{audited}");
}
