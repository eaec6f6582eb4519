//! A lockdown that is opened for an action is restored, and one that does not hold is set again.

use std::time::Duration;

use controller::ReconcileSettings;
use testbed::{BMC_PASSWORD, VendorBmc};

use super::vendors::locks;
use crate::support::{ManagedSite, eventually, settings};

const IDRAC: &str = "/redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellAttributes/iDRAC.Embedded.1";

async fn locked_dell(state: &str) -> (ManagedSite, VendorBmc) {
    let site = ManagedSite::of_vendor("dell", false, state).await;
    let bmc = site.vendor();
    bmc.set_property(IDRAC, "/Attributes/Racadm.1.Enable", "Disabled");
    bmc.set_property(IDRAC, "/Attributes/Lockdown.1.SystemLockdown", "Enabled");
    (site, bmc)
}

fn was_reset(bmc: &VendorBmc) -> bool {
    bmc.changes().iter().any(|change| change.ends_with("/Manager.Reset"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bmc_that_goes_away_with_its_reset_is_locked_when_it_is_back() {
    let (site, bmc) = locked_dell("Ready").await;
    bmc.set_faults(|faults| faults.goes_with = Some("/Manager.Reset".into()));
    site.request("maintenance", &[("operation", "bmc_reset")]).await.unwrap();
    let running = site.reconcile(settings());
    eventually("the reset", async || was_reset(&bmc)).await;
    let asked = bmc.requests();
    eventually("tries to reach the BMC", async || bmc.requests() > asked + 1).await;
    assert!(!locks("dell", &bmc));
    bmc.set_faults(|faults| faults.gone = false);
    eventually("the lockdown", async || locks("dell", &bmc)).await;
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lockdown_is_restored_after_a_restart_of_the_controller() {
    let (site, bmc) = locked_dell("Ready").await;
    bmc.set_faults(|faults| faults.lost_answer = Some("/iDRAC.Embedded.1".into()));
    site.request("maintenance", &[("operation", "bmc_reset")]).await.unwrap();
    let running = site.reconcile(ReconcileSettings { action_limit: Duration::from_secs(60), ..settings() });
    eventually("the lockdown to be opened", async || !locks("dell", &bmc)).await;
    drop(running.kill().await);
    let site = site.reopen().await;
    let running = site.reconcile(settings());
    eventually("the reset and the lockdown", async || was_reset(&bmc) && locks("dell", &bmc)).await;
    site.until_state(1, "Ready").await;
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bmc_whose_lockdown_cannot_be_read_is_still_reset() {
    let site = ManagedSite::of_vendor("dell", false, "Ready").await;
    let bmc = site.vendor();
    bmc.set_faults(|faults| faults.garbled = Some("/DellAttributes/iDRAC.Embedded.1".into()));
    site.request("maintenance", &[("operation", "bmc_reset")]).await.unwrap();
    let running = site.reconcile(settings());
    eventually("the reset", async || was_reset(&bmc)).await;
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_locked_bmc_gets_a_new_password_and_stays_locked() {
    let (site, bmc) = locked_dell("Ready").await;
    site.event("credentials.bmc", &[("value", "due")]).await.unwrap();
    let running = site.reconcile(settings());
    site.until(1, "the new password", |record| record.host.bmc.password != BMC_PASSWORD).await;
    assert_eq!((site.record(1).await.host.bmc.password, locks("dell", &bmc)), (bmc.password(), true));
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_locked_dell_with_a_password_on_its_label_is_reset_between_tenants() {
    let (site, bmc) = locked_dell("Assigned/HostPlatformConfiguration/FactoryResetBmc").await;
    bmc.set_faults(|faults| faults.password_on_label = true);
    let switches = rules::Site { deletion_bmc_reset: true, ..settings().site };
    let running = site.reconcile(ReconcileSettings { site: switches, ..settings() });
    eventually("the power cycle", async || site.path(1).await.iter().any(|state| state.ends_with("/PowerCycle"))).await;
    assert!(bmc.changes().iter().any(|change| change.ends_with("/DellManager.ResetToDefaults")));
    assert_eq!(bmc.password(), BMC_PASSWORD);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lockdown_that_does_not_hold_is_named_and_set_again() {
    let site = ManagedSite::of_vendor("hpe", false, "HostInit/WaitingForLockdown/SetLockdown").await;
    let bmc = site.vendor();
    bmc.set_faults(|faults| faults.loses_attributes = true);
    let running = site.reconcile(settings());
    let named = "the lockdown is partly open: UsbBoot is Enabled, not Disabled";
    site.until(1, "the open part", |record| record.life.outcome.reason.contains(named)).await;
    bmc.set_faults(|faults| faults.loses_attributes = false);
    eventually("the lockdown", async || locks("hpe", &bmc)).await;
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_boot_order_waits_for_the_end_of_the_self_test() {
    let site = ManagedSite::of_vendor("dell", false, "HostInit/WaitingForPlatformConfiguration").await;
    let bmc = site.vendor();
    bmc.set_faults(|faults| faults.slow_boots = true);
    let running = site.reconcile(settings());
    site.until(1, "the wait", |record| record.life.outcome.reason.contains("power-on self-test")).await;
    let system = "/redfish/v1/Systems/System.Embedded.1";
    bmc.set_faults(|faults| faults.slow_boots = false);
    bmc.set_property(system, "/BootProgress/LastState", "OSRunning");
    eventually("the boot order", async || bmc.changes().contains(&format!("PATCH {system}"))).await;
    running.stop().await;
}
