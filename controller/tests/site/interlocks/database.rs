//! A database that is lost or old changes no host of which it may be ignorant.

use std::time::Duration;

use controller::{Config, SiteFile, Timestamp};
use proto::{
    common, forge,
    site::{self, site_server::Site as _},
    tenants,
};
use tonic::{Code, Request};

use super::{hold, overview, pass, settle};
use crate::support::{
    DPUS, ManagedSite, allocation, config, dpu, eventually, healthy, host, interface, settings, site_text, start,
};

/// A state in which the rules restart the host at once.
const RESTARTS: &str = "WaitingForCleanup/CreateBossVolume/RebootHost";
const CLEANING: &str = "WaitingForCleanup/HostCleanup";

/// The report of a DPU that serves a tenant at a version which was made just now.
pub(crate) fn serving(n: usize, number: u32) -> forge::DpuNetworkStatus {
    let version = format!("V{number}-T{}", Timestamp::now().micros());
    forge::DpuNetworkStatus {
        network_config_version: Some(version.clone()),
        instance_network_config_version: Some(version),
        instance_id: Some(common::InstanceId { value: uuid::Uuid::new_v4().to_string() }),
        ..healthy(&dpu(n, 0))
    }
}

pub(crate) async fn accept(site: &ManagedSite) -> Result<(), tonic::Status> {
    site.operators.accept_dpu(Request::new(site::AcceptDpuRequest { dpu: "host-1-dpu0".into() })).await.map(drop)
}

async fn quarantine(site: &ManagedSite) {
    let operator = app::ops::Caller::new(app::ops::Role::Operator, None);
    site.app.operations().set_quarantine(&operator, &host(1), None).await.unwrap();
}

async fn end_quarantine(site: &ManagedSite) -> Result<(), String> {
    let operator = app::ops::Caller::new(app::ops::Role::Operator, None);
    site.app.operations().clear_quarantine(&operator, &host(1)).await.map(drop).map_err(|error| error.to_string())
}

/// The site after its own database was restored, and resumed by force.
pub(crate) async fn restored_and_forced(site: ManagedSite) -> ManagedSite {
    let site = restored(site).await;
    resume(&site, true).await;
    site
}

pub(super) async fn resume(site: &ManagedSite, force: bool) -> site::ResumeSiteResponse {
    site.operators
        .resume_site(Request::new(site::ResumeSiteRequest { force, dry_run: false }))
        .await
        .unwrap()
        .into_inner()
}

pub(super) async fn restored(site: ManagedSite) -> ManagedSite {
    site.store.close().await;
    ::store::restore_external(&Config { database: site.database.url.clone(), ..Config::default() }, None, "ada", "")
        .await
        .unwrap();
    let site = site.reopen().await;
    site.store.load_pause().await.unwrap();
    site
}

#[tokio::test]
async fn a_host_with_a_fenced_dpu_gets_no_action_and_no_order_until_that_is_accepted() {
    let site = ManagedSite::start(1, CLEANING).await;
    settle(&site, 1).await;
    assert_eq!(site.record(1).await.work.len(), 1);
    site.report(serving(1, 7)).await.unwrap();
    let asking = forge::ForgeAgentControlRequest { machine_id: Some((&host(1)).into()) };
    let told = forge::forge_server::Forge::forge_agent_control(&site.forge, Request::new(asking)).await.unwrap();
    assert_eq!(told.get_ref().legacy_action(), forge::forge_agent_control_response::LegacyAction::Noop);
    settle(&site, 1).await;
    assert_eq!((hold(&site, 1).await.as_deref(), site.record(1).await.work.len()), (Some("database: scout.clean"), 0));

    site.put_in_state(&host(1), RESTARTS).await;
    settle(&site, 1).await;
    assert_eq!(hold(&site, 1).await.as_deref(), Some("database: redfish.force_restart"));
    assert!(pass(&site, 1, "database").await.unwrap_err().message().contains("`sitectl dpu accept host-1-dpu0`"));
    assert_eq!(site.bmc(1).resets(), Vec::<String>::new());
    accept(&site).await.unwrap();
    settle(&site, 1).await;
    assert_eq!(site.bmc(1).resets(), ["ForceRestart"]);
}

#[tokio::test]
async fn a_host_with_a_fenced_dpu_can_be_quarantined_and_deleted_by_force() {
    let site = ManagedSite::start(1, "Ready").await;
    // As a backup has it: it may have ended since.
    quarantine(&site).await;
    site.report(serving(1, 7)).await.unwrap();
    assert_eq!(site.config(&dpu(1, 0)).await.unwrap_err().code(), Code::FailedPrecondition);
    quarantine(&site).await;
    assert!(site.config(&dpu(1, 0)).await.unwrap().managed_host_config.unwrap().quarantine_state.is_some());

    let still_serving = serving(1, 7);
    site.request("force_delete", &[]).await.unwrap();
    settle(&site, 1).await;
    assert_eq!(site.report(still_serving).await.unwrap_err().code(), Code::NotFound);
}

#[tokio::test]
async fn no_quarantine_ends_before_the_host_of_an_accepted_dpu_has_restarted() {
    for is_operators in [false, true] {
        let site = ManagedSite::start(1, RESTARTS).await;
        site.report(serving(1, 7)).await.unwrap();
        if is_operators {
            quarantine(&site).await;
        }
        accept(&site).await.unwrap();
        if is_operators {
            end_quarantine(&site).await.unwrap();
        }
        let refusal = end_quarantine(&site).await.unwrap_err();
        assert!(refusal.contains("would get onto the admin network"), "{refusal}");
        assert!(site.record(1).await.is_quarantined());

        settle(&site, 1).await;
        assert_eq!(site.bmc(1).resets(), ["ForceRestart"]);
        assert!(!site.record(1).await.is_quarantined());
    }
}

#[tokio::test]
async fn a_host_that_may_have_booted_its_disk_in_a_quarantine_restarts_before_it_gets_out() {
    for has_image_reported in [false, true] {
        let site = ManagedSite::start(1, RESTARTS).await;
        site.report(serving(1, 7)).await.unwrap();
        quarantine(&site).await;
        accept(&site).await.unwrap();
        settle(&site, 1).await;
        assert_eq!(site.bmc(1).resets(), ["ForceRestart"]);
        if has_image_reported {
            site.event("rebooted", &[]).await.unwrap();
        }

        end_quarantine(&site).await.unwrap();
        assert_eq!(!site.record(1).await.is_quarantined(), has_image_reported);
        site.acknowledge_all(1).await;
        settle(&site, 1).await;
        assert_eq!(site.bmc(1).resets().len(), if has_image_reported { 1 } else { 2 });
        settle(&site, 1).await;
        assert!(!site.record(1).await.is_quarantined());
    }
}

#[tokio::test]
async fn no_host_is_taken_over_unwiped_after_a_dpu_has_shown_an_unknown_tenant() {
    for has_shown in [false, true] {
        let site = ManagedSite::start(1, "Ready").await;
        if has_shown {
            site.report(serving(2, 4)).await.unwrap_err();
        }
        let free = forge::DpuNetworkStatus { network_config_version: Some("V7-T1".into()), ..healthy(&dpu(1, 0)) };
        site.report(free).await.unwrap();
        accept(&site).await.unwrap();
        assert_eq!(site.record(1).await.finding(&host(1), rules::Host::cleaning_due).is_some(), has_shown);
    }
}

#[tokio::test]
async fn a_forced_resume_holds_silent_hosts_and_a_lost_tenants_host_is_wiped() {
    let site = ManagedSite::start(3, "Ready").await;
    let lost = serving(1, 2);
    let site = restored_and_forced(site).await;
    for n in 1..=3 {
        site.put_in_state(&host(n), RESTARTS).await;
        settle(&site, n).await;
        assert_eq!(hold(&site, n).await.as_deref(), Some("database: redfish.force_restart"));
    }
    // Versions that the site has made since do not hide the tenant.
    for _ in 0..3 {
        site.use_admin_network(&host(1), true).await;
    }
    site.report(lost).await.unwrap();
    site.acknowledge(&dpu(2, 0)).await;
    site.acknowledge(&dpu(3, 1)).await;
    settle(&site, 3).await;
    pass(&site, 3, "database").await.unwrap();
    for n in 1..=3 {
        settle(&site, n).await;
    }
    assert_eq!([1, 2, 3].map(|n| site.bmc(n).resets().len()), [0, 1, 1]);
    accept(&site).await.unwrap();
    assert!(site.record(1).await.finding(&host(1), rules::Host::cleaning_due).is_some());
}

#[tokio::test]
async fn a_restore_repeats_no_reinstallation_and_no_hand_over_unasked() {
    let site = ManagedSite::start(2, "Ready").await;
    super::rent(&site, 1).await;
    site.request("custom_ipxe", &[]).await.unwrap();
    let vpc = site.vpc("green", &["10.30.0.0/24"]).await;
    site.create_instance(2, &vpc).await;
    settle(&site, 2).await;
    let site = restored_and_forced(site).await;
    for n in [1, 2] {
        site.acknowledge_all(n).await;
        settle(&site, n).await;
    }
    assert_eq!([1, 2].map(|n| site.bmc(n).resets().len()), [1, 0]);
    let id = site.record(1).await.instance.unwrap().id;
    let history = site.store.read().await.unwrap().instance_history(id).await.unwrap();
    assert!(history.iter().any(|entry| entry.cause.contains("its reinstallation was dropped")));
    assert_eq!(
        (hold(&site, 1).await, hold(&site, 2).await.as_deref()),
        (None, Some("database: redfish.compare_accounts"))
    );
    pass(&site, 2, "database").await.unwrap();
    super::reach(&site, 2, "Assigned/Ready", settings).await;
    assert_eq!(site.bmc(2).resets().len(), 1);
}

#[tokio::test]
async fn a_host_that_its_tenant_may_have_got_boots_its_disk_during_the_pause_and_after_it() {
    let site = ManagedSite::start(1, "Ready").await;
    let instance = site.create_instance(1, &site.create_vpc().await).await;
    let site = restored(site).await;
    let boots_disk = async || site.app.operations().boots_disk_instead(&site.record(1).await);
    assert!(!boots_disk().await, "its DPU still has it on the admin network");
    site.report(forge::DpuNetworkStatus { instance_id: Some(instance), ..serving(1, 2) }).await.unwrap();
    assert!(boots_disk().await);
    accept(&site).await.unwrap();
    resume(&site, true).await;
    assert!(boots_disk().await);
}

#[tokio::test]
async fn a_paused_site_takes_one_new_inventory_of_each_host_that_waits_in_its_image() {
    use forge::{forge_agent_control_response::LegacyAction, forge_server::Forge as _};
    let report = async |site: &ManagedSite| {
        let inventory = simulator::inventory_report(&(&host(1)).into(), "", "02:00:5e:00:00:01");
        site.forge.discover_machine(Request::new(inventory)).await.unwrap();
    };
    let task = async |site: &ManagedSite| {
        let asking = forge::ForgeAgentControlRequest { machine_id: Some((&host(1)).into()) };
        site.forge.forge_agent_control(Request::new(asking)).await.unwrap().get_ref().legacy_action()
    };
    let site = ManagedSite::start(1, "Ready").await;
    report(&site).await;
    assert_eq!(task(&site).await, LegacyAction::Noop);
    let site = restored(site).await;
    assert_eq!([task(&site).await, task(&site).await], [LegacyAction::Discovery; 2]);
    report(&site).await;
    assert_eq!(task(&site).await, LegacyAction::Noop);
}

#[tokio::test]
async fn a_host_whose_dpu_serves_a_lost_instance_boots_its_disk() {
    let site = restored(ManagedSite::start(1, "Ready").await).await;
    site.report(serving(1, 9)).await.unwrap();
    assert!(site.app.operations().boots_disk_instead(&site.record(1).await));
    accept(&site).await.unwrap();
    assert!(!site.app.operations().boots_disk_instead(&site.record(1).await));
}

#[tokio::test]
async fn a_call_home_ends_an_installation_whose_result_a_restore_has_lost() {
    let site = ManagedSite::start(1, "Ready").await;
    let id = super::rent(&site, 1).await.remove(0);
    let lost = fleet::Installation::lost_in_restore(Timestamp::now().micros());
    site.write(async |tx| tx.put_finding(&host(1), &lost.finding(Timestamp::now())).await.unwrap()).await;
    let site = restored(site).await;
    assert!(resume(&site, true).await.next_steps.concat().contains("the installation on host-1 may have finished"));
    let dpu = app::ops::Caller::new(app::ops::Role::Machine(dpu(1, 0)), None);
    site.app.operations().phone_home(&dpu, id.value.parse().unwrap()).await.unwrap();
    assert_eq!(site.record(1).await.installation().unwrap().stage, fleet::InstallStage::Done);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_of_an_instance_that_had_failed_is_not_awaited() {
    let site = ManagedSite::start(1, "Ready").await;
    let id = super::rent(&site, 1).await.remove(0);
    let lost = fleet::Installation::lost_in_restore(Timestamp::now().micros());
    site.write(async |tx| tx.put_finding(&host(1), &lost.finding(Timestamp::now())).await.unwrap()).await;
    let desk = crate::support::Desk::serving(site.with_boot_service()).await;
    desk.expect(&[(&format!("instance reboot {} --wait", id.value), 1, "but it had failed before")]).await;
}

#[tokio::test]
async fn a_restore_into_an_update_locks_the_host_and_restarts_no_tenant() {
    const LOCKS: &str = "Assigned/HostPlatformConfiguration/LockHost";
    let site = ManagedSite::start(1, "Ready").await;
    super::rent(&site, 1).await;
    site.request("host_reprovision", &[("approved", "true")]).await.unwrap();
    settle(&site, 1).await;
    site.put_in_state(&host(1), LOCKS).await;
    let restarts = site.bmc(1).resets().len();
    let site = restored_and_forced(site).await;
    site.acknowledge_all(1).await;
    settle(&site, 1).await;
    assert_ne!(site.state(1).await, LOCKS);
    assert!(hold(&site, 1).await.is_some_and(|hold| hold.starts_with("database: ")));

    let operator = app::ops::Caller::new(app::ops::Role::Operator, None);
    site.app.operations().return_host(&operator, "host-1").await.unwrap();
    settle(&site, 1).await;
    assert_eq!((site.state(1).await.as_str(), site.bmc(1).resets().len()), ("Assigned/Ready", restarts));
}

#[tokio::test]
async fn a_former_tenant_does_not_get_the_system_of_the_next() {
    let site = ManagedSite::start(1, "Ready").await;
    let former = super::rent(&site, 1).await.remove(0);
    site.report(serving(1, 9)).await.unwrap();
    assert!(accept(&site).await.unwrap_err().message().ends_with("release that and quarantine the host first"));
    site.release(&former).await.unwrap();
    quarantine(&site).await;
    accept(&site).await.unwrap();

    end_quarantine(&site).await.unwrap();
    let config = site.config(&dpu(1, 0)).await.unwrap();
    assert!(config.use_admin_network && config.tenant_interfaces.is_empty(), "{config:?}");
    assert!(site.record(1).await.is_quarantined(), "the later tenant's system still runs");
    super::reach(&site, 1, CLEANING, settings).await;
    assert!(!site.bmc(1).resets().is_empty() && site.record(1).await.instance.is_none());
}

#[tokio::test]
async fn an_instance_that_has_ended_since_the_backup_is_named_and_does_not_come_back() {
    let site = ManagedSite::start(1, "Ready").await;
    let ended = super::rent(&site, 1).await.remove(0);
    let free = forge::DpuNetworkStatus { instance_id: None, instance_network_config_version: None, ..serving(1, 9) };
    let site = restored(site).await;
    site.report(free).await.unwrap();
    let dry_run = resume(&site, false).await;
    assert_eq!(dry_run.unconfirmed[0].why, "shows that the backup's instance has ended");
    for words in
        ["of tenant-a has ended since the backup", "the usage records of the listed hosts cannot be trusted from 20"]
    {
        assert!(dry_run.next_steps.iter().any(|step| step.contains(words)), "{words}: {dry_run:?}");
    }
    assert!(accept(&site).await.unwrap_err().message().contains("`sitectl instance delete "));

    resume(&site, true).await;
    let operator = app::ops::Caller::new(app::ops::Role::Operator, None);
    let ops = site.app.operations();
    assert_eq!(
        ops.boot_by_interlock(&site.record(1).await),
        Some("nothing"),
        "its disk would run on the admin network"
    );
    assert!(ops.return_host(&operator, "host-1").await.unwrap_err().to_string().contains("can only be deleted"));
    let shown = site.instance(&ended).await;
    assert!(shown.status.unwrap().tenant.unwrap().state_details.contains("can only be deleted"));
    let mut config = shown.config.unwrap();
    config.tenant.as_mut().unwrap().hostname = Some("other".to_owned());
    assert!(site.update(&ended, config).await.unwrap_err().message().contains("can only be deleted"));

    site.release(&ended).await.unwrap();
    accept(&site).await.unwrap();
    assert!(site.config(&dpu(1, 0)).await.unwrap().use_admin_network, "its address may be another host's by now");
    super::reach(&site, 1, CLEANING, settings).await;
}

#[tokio::test]
async fn a_quarantine_does_not_hide_that_a_dpu_has_served_a_later_instance() {
    let site = ManagedSite::start(1, "Ready").await;
    let former = super::rent(&site, 1).await.remove(0);
    site.report(serving(1, 9)).await.unwrap();
    quarantine(&site).await;
    site.acknowledge_all(1).await;
    assert!(accept(&site).await.unwrap_err().message().contains("has ended since the backup"));

    site.release(&former).await.unwrap();
    accept(&site).await.unwrap();
    assert!(site.config(&dpu(1, 0)).await.unwrap().use_admin_network);
}

#[tokio::test]
async fn after_a_start_a_host_waits_for_a_word_of_its_dpus() {
    let site = ManagedSite::start(2, RESTARTS).await;
    let mut patient = settings();
    patient.interlocks.dpu_wait_secs = 3600.0;
    let reconciler = site.reconciler(patient);
    reconciler.listening_since(Timestamp::now());
    for _ in 0..2 {
        for n in [1, 2] {
            reconciler.evaluate(&host(n)).await.unwrap();
        }
        if site.bmc(2).resets().is_empty() {
            assert!(site.record(1).await.life.outcome.reason.starts_with("Waiting for the primary DPU to confirm"));
            site.report(serving(1, 7)).await.unwrap();
            site.report(healthy(&dpu(2, 0))).await.unwrap();
        }
    }
    assert_eq!([1, 2].map(|n| site.bmc(n).resets().len()), [0, 1]);
    assert_eq!(overview(&site).await.hosts[0].host, "host-1");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_site_whose_dpus_serve_unknown_tenants_cannot_be_declared_new() {
    let dir = testbed::test_dir();
    let lost = Config { new_site: false, ..config(dir.path(), "") };
    std::fs::write(dir.path().join("site.yaml"), site_text(0).replace("hosts:\n", "")).unwrap();
    let daemon = start(dir.path(), lost).await;
    daemon.forge().await.record_dpu_network_status(serving(1, 4)).await.unwrap_err();
    let refusal = daemon.operators().await.declare_new_site(site::DeclareNewSiteRequest {}).await.unwrap_err();
    assert!(refusal.message().starts_with("the site is not new"), "{refusal}");
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_empty_start_cuts_nobody_off_and_changes_no_silent_host_until_it_is_declared() {
    let dir = testbed::test_dir();
    let lost = Config { new_site: false, ..config(dir.path(), "") };
    std::fs::write(dir.path().join("site.yaml"), site_text(0).replace("hosts:\n", "")).unwrap();
    let daemon = start(dir.path(), lost.clone()).await;
    let hosts =
        SiteFile::parse("s", &site_text(1).replace("state: Ready", &format!("state: {CLEANING}"))).unwrap().hosts;
    daemon.operators().await.add_hosts(site::AddHostsRequest { hosts }).await.unwrap();
    for place in 0..DPUS {
        let asking = forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&dpu(2, place)).into()) };
        let refusal = daemon.forge().await.get_managed_host_network_config(asking).await.unwrap_err();
        assert_eq!(refusal.code(), Code::FailedPrecondition, "{refusal}");
    }
    daemon.stop().await;

    let daemon = start(dir.path(), lost).await;
    let held =
        async || daemon.operators().await.list_interlocks(site::ListInterlocksRequest {}).await.unwrap().into_inner();
    eventually("the hold", async || held().await.held_hosts == 1).await;
    let listed = held().await;
    assert!(listed.undeclared && listed.hosts[0].reason.contains("`sitectl interlock new-site`"), "{listed:?}");
    daemon.operators().await.declare_new_site(site::DeclareNewSiteRequest {}).await.unwrap();
    eventually("the end of the hold", async || held().await.held_hosts == 0).await;
    // Not even a new site isolates a tenant that it has never had.
    let refusal = daemon.forge().await.record_dpu_network_status(serving(2, 4)).await.unwrap_err();
    assert_eq!(refusal.code(), Code::FailedPrecondition);
    let acts = daemon.operators().await.list_acts(site::ListActsRequest::default()).await.unwrap().into_inner().acts;
    assert_eq!(acts.iter().filter(|act| act.call == "DeclareNewSite").count(), 1, "{acts:?}");
    daemon.stop().await;
}

/// Runs a controller until its database and the file beside it have a mark that is newer than `after`.
async fn run_until_marked(dir: &std::path::Path, after: &str) -> String {
    let daemon = start(dir, config(dir, "")).await;
    let mark = || std::fs::read_to_string(dir.join("site.db.progress")).unwrap_or_default();
    eventually("a mark", async || mark().as_str() > after).await;
    daemon.stop().await;
    mark()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_start_notices_an_older_copy_and_nothing_else() {
    let dir = testbed::test_dir();
    let (dir, backup) = (dir.path(), dir.path().join("backup"));
    let settings = config(dir, "");
    let notices = async || {
        let store = ::store::Store::open(&settings.database).await.unwrap();
        let acts = store.read().await.unwrap().acts("", "", Timestamp::default(), 100).await.unwrap();
        store.close().await;
        acts.iter().filter(|act| act.what.contains("the database is an older copy")).count()
    };
    let mark = run_until_marked(dir, "").await;
    ::store::back_up(&settings, &backup).await.unwrap();
    let mark = run_until_marked(dir, &mark).await;
    assert_eq!(notices().await, 0);

    ["site.db-wal", "site.db-shm"].iter().for_each(|log| drop(std::fs::remove_file(dir.join(log))));
    std::fs::copy(backup.join("site.db"), dir.join("site.db")).unwrap();
    let paused = start(dir, config(dir, "")).await;
    paused.operators().await.resume_site(site::ResumeSiteRequest { force: true, dry_run: false }).await.unwrap();
    paused.stop().await;
    run_until_marked(dir, &mark).await;
    assert_eq!(notices().await, 1);

    ::store::restore(&settings, &backup, "ada", "").await.unwrap();
    start(dir, config(dir, "")).await.stop().await;
    assert_eq!(notices().await, 0);
}

#[tokio::test]
async fn an_older_copy_repeats_no_reinstallation_and_holds_silent_hosts() {
    let site = ManagedSite::start(2, "Ready").await;
    super::rent(&site, 1).await;
    site.request("custom_ipxe", &[]).await.unwrap();
    let ahead = format!("{}\n", Timestamp::now().micros());
    std::fs::write(site.store.file().unwrap().with_added_extension("progress"), ahead).unwrap();
    assert!(site.store.notice_old_copy().await.unwrap());
    site.store.load_pause().await.unwrap();
    assert!(!resume(&site, false).await.resumed);
    resume(&site, true).await;
    site.put_in_state(&host(2), RESTARTS).await;
    site.acknowledge_all(1).await;
    for n in [1, 2] {
        settle(&site, n).await;
    }
    assert_eq!([1, 2].map(|n| site.bmc(n).resets().len()), [1, 0], "only the restart of the hand-over");
    assert!(site.record(1).await.requests.is_empty());
    assert_eq!(hold(&site, 2).await.as_deref(), Some("database: redfish.force_restart"));
}

#[tokio::test]
async fn a_host_without_dpus_is_not_wiped_after_a_restore_until_an_operator_has_looked() {
    let site = restored_and_forced(ManagedSite::without_dpus(CLEANING).await).await;
    settle(&site, 1).await;
    assert!(hold(&site, 1).await.unwrap().starts_with("database: ") && site.record(1).await.work.is_empty());
    assert!(site.record(1).await.life.outcome.reason.contains("it has no DPU to tell"));
    pass(&site, 1, "database").await.unwrap();
    // The cleaning begins again with a question to the BMC, which this host lacks.
    site.put_in_state(&host(1), CLEANING).await;
    settle(&site, 1).await;
    assert_eq!((hold(&site, 1).await, site.record(1).await.work.len()), (None, 1));
}

#[tokio::test]
async fn the_address_of_a_lost_instance_goes_to_nobody_until_its_dpu_has_confirmed_its_end() {
    let site = ManagedSite::start(3, "Ready").await;
    let vpc = site.create_vpc().await;
    let served =
        forge::InstanceInterfaceStatusObservation { addresses: vec!["10.20.0.2".into()], ..Default::default() };
    site.report(forge::DpuNetworkStatus { interfaces: vec![served], ..serving(1, 7) }).await.unwrap();
    let address = async |n| site.record(n).await.instance.unwrap().interfaces[0].address.to_string();

    let named = forge::InstanceInterfaceConfig { ip_address: Some("10.20.0.2".into()), ..interface(&vpc.prefixes[0]) };
    let refusal = site.allocate(allocation(2, vec![named.clone()])).await.unwrap_err();
    assert!(refusal.message().contains("10.20.0.2 is already allocated"), "{refusal}");
    site.create_instance(2, &vpc).await;
    assert_eq!(address(2).await, "10.20.0.254");

    accept(&site).await.unwrap();
    site.allocate(allocation(3, vec![named])).await.unwrap_err();
    site.acknowledge_all(1).await;
    site.create_instance(3, &vpc).await;
    assert_eq!(address(3).await, "10.20.0.2");
}

#[tokio::test]
async fn only_reports_since_a_restore_confirm_it_although_the_clock_was_ahead() {
    let tomorrow = Timestamp::now().after(Duration::from_secs(86_400));
    let site = ManagedSite::start(1, "Ready").await;
    site.acknowledge_all(1).await;
    let mut report = site.record(1).await.observations.remove(&dpu(1, 0)).unwrap();
    report.observed_at = tomorrow;
    site.write(async |tx| tx.put_observation(&report).await.unwrap()).await;
    let site = restored(site).await;
    assert_eq!(resume(&site, false).await.confirmed_dpus, 0, "the clock was ahead at the backup");

    site.write(async |tx| tx.put_site_note("restored_at", &tomorrow.micros().to_string()).await.unwrap()).await;
    site.store.load_pause().await.unwrap();
    assert_eq!(resume(&site, false).await.confirmed_dpus, 0, "the clock was ahead at the restore");
    site.acknowledge_all(1).await;
    assert!(resume(&site, false).await.resumed);
}

#[tokio::test]
async fn a_pass_does_not_let_a_tenant_turn_on_a_leaking_host_whose_power_off_the_restore_may_have_lost() {
    let site = ManagedSite::start(1, "Ready").await;
    let instance = super::rent(&site, 1).await.remove(0);
    site.bmc(1).turn_off();
    let site = restored_and_forced(site).await;
    site.put_alert("Leak", "Leak").await.unwrap();
    let server = tenants::ServerRef { server: instance.value, ..Default::default() };
    site.operators.start_server(Request::new(server.clone())).await.unwrap();
    settle(&site, 1).await;
    assert!(hold(&site, 1).await.unwrap().starts_with("database: "));
    let refusal = pass(&site, 1, "database").await.unwrap_err();
    assert!(format!("{refusal:?}").contains("has the alert Leak"), "{refusal:?}");

    let power_off = [("operation", "power_off"), ("approved", "true"), ("immediate", "true")];
    site.request("maintenance", &power_off).await.unwrap();
    settle(&site, 1).await;
    assert!(site.operators.start_server(Request::new(server)).await.is_err());
    assert!(site.bmc(1).is_off());
}
