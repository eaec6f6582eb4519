//! The discovery image on a host asks what to do, and its answers count for what was asked.

use std::time::Duration;

use controller::{
    ForgeService, ReconcileSettings, Timestamp,
    store::{Event, EventKind},
};
use proto::{
    common,
    forge::{
        self, MachineCleanupInfo,
        forge_agent_control_response::{Action, LegacyAction},
        forge_server::Forge as _,
        machine_cleanup_info::{CleanupResult, CleanupStepResult},
    },
    site::{WorkFailed, work_report::Report},
};
use tonic::{Code, Request, Status};

use crate::support::{ManagedSite, bare_site, dpu, host, settings};

const CLEANING: &str = "WaitingForCleanup/HostCleanup";

fn first_host() -> Option<common::MachineId> {
    Some((&host(1)).into())
}

async fn asks(forge: &ForgeService) -> (LegacyAction, Action) {
    let request = forge::ForgeAgentControlRequest { machine_id: first_host() };
    let answer = forge.forge_agent_control(Request::new(request)).await.unwrap().into_inner();
    (answer.legacy_action(), answer.action.unwrap())
}

async fn cleaned(site: &ManagedSite, nvme: CleanupResult) -> Result<(), Status> {
    let nvme = CleanupStepResult { result: nvme.into(), message: "nvme0n1 does not answer".into() };
    let info = MachineCleanupInfo { machine_id: first_host(), nvme: Some(nvme), ..Default::default() };
    site.forge.cleanup_machine_completed(Request::new(info)).await.map(drop)
}

#[tokio::test]
async fn one_step_that_failed_is_a_failed_cleaning() {
    let site = ManagedSite::start(1, CLEANING).await;
    site.evaluate(settings()).await;
    let order = site.offered("scout.clean", "host-1").await;
    assert_eq!(asks(&site.forge).await.0, LegacyAction::Reset);
    cleaned(&site, CleanupResult::Error).await.unwrap();
    let order = site.order(&order).await;
    assert_eq!((order.status.as_str(), order.reason.as_str()), ("failed", "nvme: nvme0n1 does not answer"));
    let running = site.reconcile(settings());
    site.until_state(1, "Failed").await;
    assert_eq!(site.record(1).await.life.failure.unwrap().cause, "NVMECleanFailed");
    site.offered("scout.clean", "host-1").await;
    running.stop().await;
    assert_eq!(asks(&site.forge).await.0, LegacyAction::Reset, "it is tried again");
}

#[tokio::test]
async fn only_a_cleaning_that_was_asked_for_counts() {
    let site = ManagedSite::start(1, CLEANING).await;
    site.evaluate(settings()).await;
    let refused = cleaned(&site, CleanupResult::Ok).await.unwrap_err();
    assert_eq!(refused.code(), Code::FailedPrecondition);
    assert!(refused.message().starts_with(&format!("host-1 was not told to clean since it is in {CLEANING} (V")));

    // The host comes to the same state again: what was asked before is of another stay.
    asks(&site.forge).await;
    site.put_in_state(&host(1), "Ready").await;
    assert_eq!(asks(&site.forge).await.0, LegacyAction::Noop);
    cleaned(&site, CleanupResult::Ok).await.unwrap_err();
    site.put_in_state(&host(1), CLEANING).await;
    site.evaluate(settings()).await;
    cleaned(&site, CleanupResult::Ok).await.unwrap_err();

    asks(&site.forge).await;
    cleaned(&site, CleanupResult::Ok).await.unwrap();
    assert_eq!(asks(&site.forge).await.0, LegacyAction::Noop, "it is clean");
    let running = site.reconcile(settings());
    site.until(1, "the next state", |record| record.life.state.as_str() != CLEANING).await;
    running.stop().await;
}

#[tokio::test]
async fn a_validation_is_known_by_its_id() {
    let site = ManagedSite::start(1, "Validation/MachineValidating").await;
    site.evaluate(settings()).await;
    let (_, action) = asks(&site.forge).await;
    assert_eq!(action, Action::Noop(Default::default()), "this site tests no machines");

    site.put_in_state(&host(1), "Validation/MachineValidating").await;
    let tests = rules::Site { machine_validation: true, ..bare_site() };
    site.evaluate(ReconcileSettings { site: tests, ..settings() }).await;
    let forge = &site.forge;
    let (legacy, Action::MachineValidation(run)) = asks(forge).await else { panic!("no validation") };
    assert_eq!((legacy, run.is_enabled), (LegacyAction::MachineValidation, true));
    assert_eq!(run.validation_id.as_ref().unwrap().value, site.orders().await[0].id);
    let ended = |id: Option<common::MachineValidationId>| forge::MachineValidationCompletedRequest {
        machine_id: first_host(),
        machine_validation_error: Some("GPU 3 is slow".into()),
        validation_id: id,
    };
    let other = common::MachineValidationId { value: "00000000-0000-0000-0000-000000000001".into() };
    for id in [None, Some(other)] {
        let refused = forge.machine_validation_completed(Request::new(ended(id))).await.unwrap_err();
        assert_eq!(refused.message(), "validation_id: is not that of host-1's last");
    }
    forge.machine_validation_completed(Request::new(ended(run.validation_id))).await.unwrap();
    let record = site.record(1).await;
    let told = record.events[&host(1)].iter().find(|event| event.says_failed()).unwrap();
    assert_eq!(told.arguments["error"], "GPU 3 is slow");
}

#[tokio::test]
async fn the_image_on_a_dpu_reports_itself_and_cleans_nothing() {
    let site = ManagedSite::start(1, "DPUInit/Init").await;
    let id = || Some((&dpu(1, 0)).into());
    // Agents that have reported since are as good as the image.
    site.put_in_state(&host(1), "DPUInit/Init").await;
    site.evaluate(settings()).await;
    let asks = async || {
        let request = forge::ForgeAgentControlRequest { machine_id: id() };
        site.forge.forge_agent_control(Request::new(request)).await.unwrap().into_inner().legacy_action()
    };
    assert_eq!(asks().await, LegacyAction::Discovery);
    let found = forge::MachineDiscoveryCompletedRequest { machine_id: id() };
    site.forge.discovery_completed(Request::new(found)).await.unwrap();
    assert_eq!(asks().await, LegacyAction::Noop);
    assert_eq!(site.record(1).await.events[&dpu(1, 0)].len(), 1);

    let info = MachineCleanupInfo { machine_id: id(), ..Default::default() };
    let refused = site.forge.cleanup_machine_completed(Request::new(info)).await.unwrap_err();
    assert_eq!(refused.code(), Code::InvalidArgument);
    assert!(refused.message().ends_with("is a DPU, not a host"), "{refused:?}");
}

#[tokio::test]
async fn operators_see_what_becomes_of_a_cleaning() {
    let site = ManagedSite::start(1, CLEANING).await;
    assert_eq!(asks(&site.forge).await.0, LegacyAction::Noop, "nothing is ordered yet");
    site.evaluate(settings()).await;
    let order = site.offered("scout.clean", "host-1").await;
    let shown = async |site: &ManagedSite| {
        let order = site.order(&order).await;
        format!("{}, lease {} of {}: {}", order.status, order.lease, order.holder, order.progress)
    };
    asks(&site.forge).await;
    assert_eq!(shown(&site).await, "taken, lease 1 of the discovery image: ");
    let error =
        forge::ForgeScoutErrorReport { machine_id: first_host(), error: "sda is slow".into(), ..Default::default() };
    site.forge.report_forge_scout_error(Request::new(error)).await.unwrap();
    assert_eq!(shown(&site).await, "taken, lease 1 of the discovery image: sda is slow");
    let up = forge::MachineRebootCompletedRequest { machine_id: first_host() };
    site.forge.reboot_completed(Request::new(up)).await.unwrap();
    assert_eq!(shown(&site).await, "offered, lease 1 of the discovery image: ");
    assert_eq!(asks(&site.forge).await.0, LegacyAction::Reset);

    let site = site.reopen().await;
    cleaned(&site, CleanupResult::Ok).await.unwrap();
    assert_eq!(cleaned(&site, CleanupResult::Error).await.unwrap_err().code(), Code::FailedPrecondition);
    assert_eq!(shown(&site).await, "done, lease 2 of the discovery image: ");
}

#[tokio::test]
async fn a_discovery_counts_once_taken_and_is_retried_on_failure() {
    const UPDATING: &str = "BomValidating/UpdatingInventory";
    let site = ManagedSite::start(1, UPDATING).await;
    let discovered = async || {
        let found = forge::MachineDiscoveryCompletedRequest { machine_id: first_host() };
        site.forge.discovery_completed(Request::new(found)).await.unwrap();
    };
    let running = site.reconcile(ReconcileSettings { sweep: Duration::from_secs(3_600), ..settings() });
    let first = site.offered("scout.discover", "host-1").await;
    discovered().await;
    let first = site.take(&first, "ada", 60).await.unwrap();
    assert_eq!(asks(&site.forge).await.0, LegacyAction::Noop, "somebody else has it");
    site.say(&first, Report::Failed(WorkFailed { reason: "no console".into() })).await.unwrap();

    let second = site.offered("scout.discover", "host-1").await;
    assert_eq!((site.state(1).await.as_str(), asks(&site.forge).await.0), (UPDATING, LegacyAction::Discovery));
    discovered().await;
    assert_eq!(site.order(&second).await.status, "done");
    site.until(1, "the next state", |record| record.life.state.as_str() != UPDATING).await;
    running.stop().await;
}

#[tokio::test]
async fn an_operator_can_report_for_the_image() {
    let site = ManagedSite::start(1, CLEANING).await;
    let running = site.reconcile(settings());
    site.serve("scout.clean", &[]).await;
    let order = site.offered("scout.discover", "host-1").await;
    asks(&site.forge).await;
    site.event("discovered", &[]).await.unwrap();
    assert_eq!(site.order(&order).await.status, "done");
    running.stop().await;
}

#[tokio::test]
async fn a_poll_with_nothing_new_needs_no_database() {
    for (state, told) in [("Ready", LegacyAction::Noop), (CLEANING, LegacyAction::Reset)] {
        let site = ManagedSite::start(1, state).await;
        site.evaluate(settings()).await;
        if state == CLEANING {
            asks(&site.forge).await;
        }
        let before = site.store.load().statements();
        for _ in 0..3 {
            assert_eq!(asks(&site.forge).await.0, told);
        }
        assert_eq!(site.store.load().statements() - before, 0, "{state}");
    }
}

#[tokio::test]
async fn a_poll_is_a_sign_of_life_that_outlasts_a_restart() {
    let site = ManagedSite::start(1, "Ready").await;
    let at = Timestamp::from_micros(Timestamp::now().micros() - 3_600_000_000);
    let seen = Event { kind: EventKind::Seen, at, arguments: [].into() };
    site.write(async |tx| tx.put_event(&host(1), &seen).await.unwrap()).await;
    let running = site.reconcile(ReconcileSettings { sweep: Duration::from_secs(3_600), ..settings() });
    site.until(1, "its alert", |record| {
        record.health[&host(1)].len() == 1 && record.life.outcome.reason == "Nothing is requested"
    })
    .await;
    asks(&site.forge).await;
    site.until(1, "the end of its alert", |record| record.health[&host(1)].is_empty()).await;
    running.stop().await;
    site.store.write_report_times().await.unwrap();
    assert_eq!(site.reopen().await.explain(1).await.reason, "Nothing is requested");
}

#[tokio::test]
async fn a_host_is_not_restarted_while_its_image_cleans() {
    for (has_taken_it, restarts) in [(true, 0), (false, 1)] {
        let site = ManagedSite::start(1, "Ready").await;
        site.put_in_state_at(&host(1), CLEANING, Timestamp::now().before(Duration::from_secs(2 * 3_600))).await;
        // The order is offered, and the restart that is due has to wait.
        site.put_alert("Maintenance", "StopRebootForAutomaticRecoveryFromStateMachine").await.unwrap();
        site.evaluate(settings()).await;
        if has_taken_it {
            assert_eq!(asks(&site.forge).await.0, LegacyAction::Reset);
        }
        site.write(async |tx| tx.remove_health_report(&host(1), "operator").await.unwrap()).await;
        site.evaluate(settings()).await;
        assert_eq!(site.bmc(1).resets().len(), restarts);
    }
}
