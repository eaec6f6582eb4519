//! Actions whose result is unclear, partial or bad: nothing is done twice that may have happened, and nothing is tried
//! without a rest.

use std::time::Duration;

use controller::{
    ReconcileSettings, Timestamp,
    store::{ActionStatus, HostRecord},
};
use serde_json::json;

use crate::support::{ManagedSite, dpu, host, settings};

/// Status of all lines of an action, oldest first.
fn statuses(record: &HostRecord, action: &str) -> Vec<ActionStatus> {
    record.actions.iter().rev().filter(|line| line.name == action).map(|line| line.status).collect()
}

/// No action may take longer than a moment.
fn impatient() -> ReconcileSettings {
    ReconcileSettings { action_limit: Duration::from_secs(2), ..settings() }
}

#[tokio::test]
async fn what_was_told_of_a_former_tenant_does_not_count() {
    const WORK: &str = "nics.use_tenant";
    let site = ManagedSite::start(1, "Ready").await;
    let with_nics = rules::Site { supernics: true.into(), ..settings().site };
    site.event("host.other_nics_synced", &[("value", "true")]).await.unwrap();
    let running = site.reconcile(ReconcileSettings { site: with_nics, ..settings() });
    let vpc = site.create_vpc().await;
    site.create_instance(1, &vpc).await;
    site.until_intended(1, WORK).await;
    site.event("work_done", &[("action", WORK)]).await.unwrap();
    site.until(1, "the other NICs to be waited for", |record| {
        record.life.outcome.reason.contains("`host.other_nics_synced`")
    })
    .await;
    assert_eq!(site.state(1).await, "Assigned/WaitingForDpaToBeReady");
    site.event("host.other_nics_synced", &[("value", "true")]).await.unwrap();
    site.until_state(1, "Assigned/WaitingForNetworkConfig").await;
    site.acknowledge_all(1).await;
    site.until_state(1, "Assigned/Ready").await;
    running.stop().await;
}

#[tokio::test]
async fn a_restart_without_an_answer_is_done_once() {
    let site = ManagedSite::start(1, "Ready").await;
    let running = site.reconcile(impatient());
    site.instance_under_way(1).await;
    let bmc = site.bmc(1);
    bmc.set_faults(|faults| (faults.terse, faults.holds_resets) = (false, true));
    site.acknowledge_all(1).await;
    site.until(1, "the limit", |record| record.life.outcome.reason.contains("did not end within")).await;
    // What the BMC had been asked it did after all.
    bmc.reset("ForceRestart");
    bmc.set_faults(|faults| faults.holds_resets = false);
    site.until_state(1, "Assigned/Ready").await;
    assert_eq!(bmc.resets(), ["ForceRestart"]);
    assert_eq!(statuses(&site.record(1).await, "redfish.force_restart"), [ActionStatus::Done]);
    running.stop().await;
}

#[tokio::test]
async fn work_for_several_dpus_ends_with_the_last_of_them() {
    const WORK: &str = "dpf.reprovision";
    let site = ManagedSite::start(1, "Ready").await;
    let version = site.record(1).await.life.version;
    let mut tx = site.store.write().await.unwrap();
    let entry = json!({ "step": "wait", "dpus": [dpu(1, 0).as_str(), dpu(1, 1).as_str()] });
    tx.intend_action(&host(1), version, WORK, "both DPUs", &entry, Timestamp::now()).await.unwrap();
    tx.commit().await.unwrap();

    let done = async |name: &str| site.event("work_done", &[("action", WORK), ("dpu", name)]).await;
    done("host-1-dpu0").await.unwrap();
    assert_eq!(statuses(&site.record(1).await, WORK), [ActionStatus::Intended], "the other DPU has it to come");
    assert!(done("host-1-dpu0").await.is_err(), "its own part is done");
    done("host-1-dpu1").await.unwrap();
    assert_eq!(statuses(&site.record(1).await, WORK), [ActionStatus::Done]);
}

#[tokio::test]
async fn a_dpu_is_not_restarted_again_because_another_failed() {
    let site = ManagedSite::with_dpu_bmcs("DpuDiscoveringState/RebootAllDPUS").await;
    site.dpu_bmc(1).set_faults(|faults| faults.refuse_resets = 2);
    let running = site.reconcile(settings());
    site.until_state(1, "DPUInit/Init").await;
    assert_eq!(
        (site.dpu_bmc(0).resets(), site.dpu_bmc(1).resets()),
        (vec!["ForceRestart".to_owned()], vec!["ForceRestart".to_owned()])
    );
    running.stop().await;
}

#[tokio::test]
async fn a_failed_action_rests_longer_each_time() {
    let site = ManagedSite::start(1, "Ready").await;
    let running = site.reconcile(ReconcileSettings { sweep: Duration::from_millis(50), ..settings() });
    site.instance_under_way(1).await;
    site.bmc(1).set_faults(|faults| faults.refuse_resets = 100);
    site.acknowledge_all(1).await;
    site.until(1, "the next try", |record| record.life.outcome.reason.contains("; next try at 20")).await;
    site.until(1, "three tries", |record| statuses(record, "redfish.force_restart").len() >= 3).await;
    let actions = site.record(1).await.actions;
    let tries: Vec<_> = actions.iter().rev().filter(|line| line.name == "redfish.force_restart").collect();
    // 1, 2 and 4 s, less a quarter at most for jitter.
    for (pair, rest) in tries.windows(2).zip([750, 1_500, 3_000]) {
        assert!(pair[1].intended_at.since(pair[0].intended_at) >= Duration::from_millis(rest), "{tries:#?}");
    }
    site.bmc(1).set_faults(|faults| faults.refuse_resets = 0);
    site.until_state(1, "Assigned/Ready").await;
    running.stop().await;
}

#[tokio::test]
async fn an_action_that_stays_refused_waits_for_an_operator() {
    use proto::site::{HostRef, site_server::Site as _};
    let site = ManagedSite::start(1, "Ready").await;
    let running = site.reconcile(settings());
    site.instance_under_way(1).await;
    site.bmc(1).set_faults(|faults| faults.refuse_resets = 100);
    site.acknowledge_all(1).await;
    site.until(1, "a failure", |record| record.life.outcome.reason.contains("; next try at 20")).await;
    running.stop().await;
    site.bmc(1).set_faults(|faults| faults.refuse_resets = 0);

    // The refusals of half an hour.
    let line = site.record(1).await.actions.remove(0);
    let (bmc, message) = (site.bmc(1).url().to_owned(), "Never.".to_owned());
    let refusal = bmc::BmcError::Refused { bmc, doing: "resetting the system", status: 400, message }.to_string();
    let (id, at, mut tx) = (host(1), line.intended_at, site.store.write().await.unwrap());
    for _ in 0..15 {
        let number = tx.intend_action(&id, line.state_version, &line.name, &line.target, &line.arguments, at).await;
        tx.finish_action(&id, number.unwrap(), ActionStatus::Failed, &refusal, at).await.unwrap();
    }
    tx.commit().await.unwrap();

    let running = site.reconcile(settings());
    let way_out = "Never.; it is not sent again until `sitectl bmc retry host-1`";
    site.until(1, "the way out", |record| record.life.outcome.reason.contains(way_out)).await;
    assert_eq!(site.bmc(1).resets(), Vec::<String>::new());
    site.operators.retry_bmc_actions(tonic::Request::new(HostRef { host: "host-1".into() })).await.unwrap();
    site.until_state(1, "Assigned/Ready").await;
    running.stop().await;
}
