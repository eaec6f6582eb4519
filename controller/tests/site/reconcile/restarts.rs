//! A restart that a BMC accepted is looked for in its event log; one that failed is repeated.

use controller::{ReconcileSettings, Timestamp};
use testbed::VendorFaults;

use super::firmware::until_reason;
use crate::support::{ManagedSite, bare_site, dpu, eventually, host, settings};

/// A state that restarts the host, and then waits for it.
const RESTARTING: &str = "Assigned/WaitingForDpusToUp";

/// Has the rules restart the host once. Returns how many restarts the BMC has been asked for, and has done.
async fn restart(site: &ManagedSite, faults: VendorFaults) -> (usize, u32) {
    site.vendor().set_faults(|now| *now = faults);
    site.put_in_state(&host(1), RESTARTING).await;
    let running = site.reconcile(settings());
    site.until(1, "the wait for the boot", |record| {
        record.life.state.as_str() != RESTARTING
            && record.life.outcome.reason == "Waiting for the discovery image to report the boot"
    })
    .await;
    running.stop().await;
    (site.vendor().changes().len(), site.vendor().boots())
}

#[tokio::test]
async fn a_restart_that_did_not_happen_is_repeated_once() {
    let ignoring = |ignored_resets| VendorFaults { ignored_resets, ..VendorFaults::default() };
    for vendor in ["dell", "hpe", "lenovo", "grace"] {
        let site = ManagedSite::of_vendor(vendor, false, "Ready").await;
        for (ignored, so_far) in [(0, (1, 1)), (0, (2, 2)), (1, (4, 3)), (9, (6, 3))] {
            assert_eq!(restart(&site, ignoring(ignored)).await, so_far, "{vendor}");
        }
    }
}

#[tokio::test]
async fn a_restart_of_a_dpu_that_did_not_happen_is_repeated_once() {
    let site = ManagedSite::with_bluefield("Ready").await;
    for (ignored, so_far) in [(0, (1, 1)), (0, (2, 2)), (1, (4, 3)), (9, (6, 3))] {
        site.vendor().set_faults(|faults| faults.ignored_resets = ignored);
        site.put_in_state(&host(1), "DpuDiscoveringState/RebootAllDPUS").await;
        let running = site.reconcile(settings());
        site.until(1, "the wait for the DPU", |record| {
            record.life.state.as_str() == "DPUInit/Init" && record.life.outcome.reason.contains("Waiting")
        })
        .await;
        running.stop().await;
        assert_eq!((site.vendor().changes().len(), site.vendor().boots()), so_far);
    }
}

#[tokio::test]
async fn a_log_that_cannot_tell_causes_no_second_restart() {
    let full = VendorFaults { full_log: true, ..VendorFaults::default() };
    let unreadable = VendorFaults { garbled: Some("/Entries".into()), ..VendorFaults::default() };
    let booting = VendorFaults { slow_boots: true, ..full.clone() };
    let well = VendorFaults::default;
    for (first, second) in [(full.clone(), full), (well(), unreadable), (well(), booting)] {
        let site = ManagedSite::of_vendor("dell", false, "Ready").await;
        assert_eq!((restart(&site, first).await, restart(&site, second).await), ((1, 1), (2, 2)));
    }
}

#[tokio::test]
async fn a_failed_restart_of_a_dpu_is_repeated_before_dpf_takes_over() {
    let site = ManagedSite::with_bluefield("Ready").await;
    site.vendor().set_faults(|faults| faults.down = true);
    for fact in ["host.ingested_with_dpf", "host.dpf_reprovision_check_pending"] {
        site.event(fact, &[("value", "false")]).await.unwrap();
    }
    site.request("dpu_reprovision", &[]).await.unwrap();
    // An installation over Redfish begins with the restart.
    let switches = rules::Site { dpf: true.into(), dpu_install: true, ..bare_site() };
    let running = site.reconcile(ReconcileSettings { site: switches, ..settings() });
    until_reason(&site, "answered 503 while resetting the system").await;
    site.event("host.ingested_with_dpf", &[("value", "true")]).await.unwrap();
    site.until(1, "another try", |record| {
        record.actions.iter().any(|line| line.name == "redfish.restart_dpu" && line.arguments["step"] == "wait")
    })
    .await;
    site.vendor().set_faults(|faults| faults.down = false);
    site.until_state(1, "DPUReprovision/DpfStates/Reprovisioning").await;
    assert_eq!(site.vendor().boots(), 1);
    running.stop().await;
}

#[tokio::test]
async fn a_restart_counts_from_the_answer_of_its_bmc() {
    let (site, machines) = ManagedSite::rack(&[("grace", 2)]).await;
    let (quick, slow) = (&machines[0].dpus[0], &machines[0].dpus[1]);
    slow.set_faults(|faults| faults.holds_changes = Some("ComputerSystem.Reset".into()));
    site.put_in_state(&host(1), "DpuDiscoveringState/RebootAllDPUS").await;
    let running = site.reconcile(settings());
    eventually("the second DPU's turn", async || quick.boots() == 1 && slow.held() > 0).await;
    let boot = Timestamp::now();
    slow.set_faults(|faults| faults.holds_changes = None);
    site.until_state(1, "DPUInit/Init").await;
    let findings = site.record(1).await.findings;
    let restart = |place| findings[&dpu(1, place)].iter().find(|found| found.name == "requested.restart").unwrap().at;
    assert!(restart(0) < boot, "a boot counts although the restart is not stored yet");
    assert!(boot < restart(1), "a boot before the restart does not");
    running.stop().await;
}
