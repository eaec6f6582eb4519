//! A restart that a BMC accepted is looked for in its event log.

use testbed::VendorFaults;

use crate::support::{ManagedSite, host, settings};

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
    for vendor in ["dell", "hpe"] {
        let site = ManagedSite::of_vendor(vendor, false, "Ready").await;
        for (ignored, so_far) in [(0, (1, 1)), (0, (2, 2)), (1, (4, 3)), (9, (6, 3))] {
            assert_eq!(restart(&site, ignoring(ignored)).await, so_far, "{vendor}");
        }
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
