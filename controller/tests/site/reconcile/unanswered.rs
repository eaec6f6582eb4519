//! A BMC does what it is asked, and answers with an error: it is not asked again.

use controller::store::ActionStatus;
use testbed::BMC_USER;
use tokio::task::{JoinSet, LocalSet};

use super::firmware::until_reason;
use crate::support::{ManagedSite, settings};

const RESETTING: &str = "Decommissioning/FactoryResettingBmcs";

/// The BMC answers the next request to a path with this ending with `status`.
async fn is_done_once(site: ManagedSite, action: &str, end: &str, status: u16) {
    let bmc = site.vendor();
    bmc.set_faults(|faults| faults.wrong_status = Some((end.to_owned(), status)));
    let running = site.reconcile(settings());
    site.until(1, action, |record| {
        record.actions.iter().any(|line| line.name == action && line.status == ActionStatus::Done)
    })
    .await;
    running.stop().await;
    assert_eq!(bmc.changes().iter().filter(|change| change.ends_with(end)).count(), 1, "{action}");
}

/// A host whose new firmware for this component needs a reset.
async fn with_new_firmware(component: &str) -> ManagedSite {
    let site = ManagedSite::of_vendor("dell", false, "HostReprovision/ResetForNewFirmware").await;
    site.vendor().set_faults(|faults| faults.slow_boots = true);
    site.event("firmware.power_drains_left", &[("value", "0")]).await.unwrap();
    site.event("firmware.component_type", &[("value", component)]).await.unwrap();
    site
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_a_bmc_did_despite_its_error_is_not_repeated() {
    let host = async |vendor, state| ManagedSite::of_vendor(vendor, false, state).await;
    let erasing = "WaitingForCleanup/SecureEraseBoss/SecureEraseBoss";
    let between_tenants = "Assigned/HostPlatformConfiguration/FactoryResetBmc/ResetToDefaults";
    let installing = ManagedSite::with_bluefield("DPUInit/InstallDpuOs/InstallingBFB").await;
    let (local, mut cases) = (LocalSet::new(), JoinSet::new());
    for (site, action, end, status) in [
        (host("dell", erasing).await, "redfish.boss_secure_erase", "ControllerDrivesDecommission", 500),
        (host("dell", erasing).await, "redfish.boss_secure_erase", "ControllerDrivesDecommission", 504),
        (installing, "redfish.install_dpu_os", "SimpleUpdate", 504),
        (with_new_firmware("bmc").await, "redfish.reset_for_component", "Manager.Reset", 502),
        (with_new_firmware("uefi").await, "redfish.reset_for_component", "ComputerSystem.Reset", 500),
        (host("lenovo", RESETTING).await, "redfish.bmc_factory_reset", "ResetToDefaults", 504),
        (host("dell", RESETTING).await, "redfish.bmc_factory_reset", "ResetToDefaults", 504),
        (host("dell", between_tenants).await, "redfish.host_bmc_factory_reset", "ResetToDefaults", 504),
    ] {
        cases.spawn_local_on(is_done_once(site, action, end, status), &local);
    }
    local.run_until(cases.join_all()).await;
}

#[tokio::test]
async fn a_login_that_was_refused_before_shows_no_factory_reset() {
    let site = ManagedSite::of_vendor("lenovo", false, RESETTING).await;
    site.vendor().set_login(BMC_USER, "another");
    site.vendor().set_faults(|faults| faults.gone = true);
    let running = site.reconcile(settings());
    until_reason(&site, "is unreachable").await;
    site.vendor().set_faults(|faults| faults.gone = false);
    until_reason(&site, "do it by hand, then say so with").await;
    assert_eq!(site.state(1).await, RESETTING);
    running.stop().await;
}
