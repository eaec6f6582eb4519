//! BMCs that fail or never answer: their hosts wait with the reason, and nobody else does.

use std::time::Duration;

use controller::{
    Evaluated, Timestamp,
    store::{Finding, OutcomeKind},
};
use testbed::BMC_PASSWORD;

use crate::support::{ManagedSite, host, settings};

#[tokio::test]
async fn a_host_with_a_dead_bmc_waits_with_the_reason_and_alone() {
    let site = ManagedSite::start(4, "Ready").await;
    site.bmc(1).set_faults(|faults| faults.refuse_resets = 100);
    site.bmc(2).set_faults(|faults| faults.hangs = true);
    site.bmc(4).set_faults(|faults| faults.down = true);
    let running = site.reconcile(settings());
    let vpc = site.create_vpc().await;
    for host in 1..=4 {
        site.create_instance(host, &vpc).await;
        site.until_state(host, "Assigned/WaitingForNetworkConfig").await;
        site.acknowledge_all(host).await;
    }
    site.until_state(3, "Assigned/Ready").await;
    site.until(1, "reason", |record| record.life.outcome.kind == OutcomeKind::Error).await;
    let record = site.record(1).await;
    assert_eq!(record.life.state.as_str(), "Assigned/WaitingForRebootToReady");
    let reason = &record.life.outcome.reason;
    assert!(reason.contains("503") && reason.contains("Try again later."), "{reason}");
    assert!(!format!("{record:?}").contains(BMC_PASSWORD));
    let detail = site.explain(1).await;
    assert!(detail.action_error.contains("redfish.force_restart on host-1"), "{detail:#?}");

    // Nobody gets a host whose BMC does not say that it is still locked and set up.
    let unread = "Waiting for `bmc.boot_order_set` from the BMC; last try: host-4: BMC http://127.0.0.1:";
    site.until(4, "the fact that is missing", |record| record.life.outcome.reason.starts_with(unread)).await;
    assert_eq!((site.state(4).await.as_str(), site.bmc(4).resets()), ("Assigned/WaitingForRebootToReady", vec![]));

    site.bmc(1).set_faults(|faults| faults.refuse_resets = 0);
    site.until_state(1, "Assigned/Ready").await;
    site.bmc(4).set_faults(|faults| faults.down = false);
    site.until_state(4, "Assigned/Ready").await;
    site.bmc(2).set_faults(|faults| faults.hangs = false);
    site.until_state(2, "Assigned/Ready").await;
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn forty_hosts_with_bmcs_that_never_answer_hold_up_nobody() {
    const DEAD: usize = 40;
    let site = ManagedSite::start(DEAD + 1, "Ready").await;
    let running = site.reconcile_patiently();
    let vpc = site.create_vpc().await;
    for host in 1..=DEAD {
        site.create_instance(host, &vpc).await;
    }
    for host in 1..=DEAD {
        site.until_state(host, "Assigned/WaitingForNetworkConfig").await;
        site.bmc(host).set_faults(|faults| faults.hangs = true);
        site.acknowledge_all(host).await;
    }
    for host in 1..=DEAD {
        site.until(host, "question to its BMC", |_| site.bmc(host).requests() > 0).await;
    }
    site.create_instance(DEAD + 1, &vpc).await;
    site.until_state(DEAD + 1, "Assigned/WaitingForNetworkConfig").await;
    site.acknowledge_all(DEAD + 1).await;
    site.until_state(DEAD + 1, "Assigned/Ready").await;
    let outcome = site.record(DEAD).await.life.outcome;
    assert!(
        !outcome.reason.contains("last try"),
        "the healthy host arrived only after a question had timed out: {outcome:?}"
    );
    assert_eq!(site.state(1).await, "Assigned/WaitingForRebootToReady");
    running.kill().await;
}

#[tokio::test]
async fn a_busy_bmc_only_delays_maintenance() {
    let site = ManagedSite::start(1, "Ready").await;
    let running = site.reconcile(settings());
    site.bmc(1).set_faults(|faults| faults.refuse_resets = 2);
    site.request("maintenance", &[("operation", "power_off")]).await.unwrap();
    site.until(1, "the end of maintenance", |record| record.requests.is_empty()).await;
    assert_eq!(site.state(1).await, "Ready");
    assert_eq!(site.bmc(1).resets(), ["ForceOff"]);
    running.stop().await;
}

#[tokio::test]
async fn a_host_goes_where_the_arm_says_when_its_action_fails() {
    for (is_down, told) in [(true, "503"), (false, "does not support reset type ForceOff")] {
        let site = ManagedSite::of_vendor("hpe", false, "Ready").await;
        site.request("maintenance", &[("operation", "power_cycle")]).await.unwrap();
        site.put_in_state(&host(1), "Maintenance").await;
        if is_down {
            site.vendor().set_faults(|faults| faults.down = true);
            // It has been since the first try, ten minutes ago.
            let (version, none) = (site.record(1).await.life.version, serde_json::json!({}));
            let first = Timestamp::now().before(Duration::from_secs(600));
            site.write(async |tx| {
                tx.intend_action(&host(1), version, "redfish.ac_power_cycle", "", &none, first).await.unwrap()
            })
            .await;
        } else {
            let types = "/Actions/#ComputerSystem.Reset/ResetType@Redfish.AllowableValues";
            site.vendor().set_property("/redfish/v1/Systems/1", types, vec!["On"]);
        }
        let running = site.reconcile(settings());
        site.until_state(1, "Failed").await;
        // The request is still there, and no reason to try it over and over.
        assert_eq!(site.record(1).await.requests.len(), 1);
        assert_eq!(site.path(1).await, ["Maintenance", "Failed"]);
        let why = site.why_it_went("Failed").await;
        assert!(why.contains("redfish.ac_power_cycle failed: ") && why.contains(told), "{why}");
        running.stop().await;
    }
}

#[tokio::test]
async fn a_bmc_that_keeps_failing_is_asked_more_and_more_rarely() {
    let site = ManagedSite::start(1, "Ready").await;
    site.bmc(1).set_faults(|faults| faults.down = true);
    let reconciler = site.reconcile(settings()).kill().await;
    let ago = |seconds| Timestamp::now().before(Duration::from_secs(seconds));
    site.create_instance(1, &site.create_vpc().await).await;
    site.put_in_state_at(&host(1), "Assigned/WaitingForRebootToReady", ago(1_000)).await;
    reconciler.evaluate(&host(1)).await.unwrap();
    for (failing, pause) in [(0, 10), (120, 30), (900, 60)] {
        for known in site.record(1).await.findings.remove(&host(1)).unwrap() {
            site.write(async |tx| tx.put_finding(&host(1), &Finding { at: ago(failing), ..known }).await.unwrap())
                .await;
        }
        let before = site.bmc(1).requests();
        let Evaluated::Stays(Some(rest)) = reconciler.evaluate(&host(1)).await.unwrap() else { panic!("no timer") };
        assert_eq!(rest.as_secs(), pause, "after {failing} s");
        let requests = site.bmc(1).requests() - before;
        assert!((1..=4).contains(&requests), "{requests} requests");
    }
}
