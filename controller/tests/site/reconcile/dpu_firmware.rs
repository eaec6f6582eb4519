//! DPUs get firmware from the catalogue where their image did not bring it.

use std::sync::Arc;

use app::{drivers::Driver as _, updates::UpdateWatch};
use controller::ReconcileSettings;
use fleet::{Finding, FindingId, config::FirmwareUpdateSettings};
use serde_json::json;
use testbed::VendorFaults;
use types::Timestamp;

use super::firmware::{Shelf, until_reason, version};
use crate::support::{ManagedSite, host, settings};

const PUSH: &str = "POST /redfish/v1/UpdateService/update-multipart";
const INITIALIZING: &str = "DPUInit/WaitingForPlatformConfiguration";

/// The BMC is sent its own firmware, and downloads that of the root of trust.
fn newer(shelf: &Shelf) -> ReconcileSettings {
    let bmc = shelf.file("bmc.fwpkg", "BMC_Firmware", "BF-25.04-1");
    let files = format!("{{bmc: {bmc}, cec: {{url: 'https://files.site.example/Bluefield_FW_ERoT@00.02.0195'}}}}");
    shelf.settings(&format!("dpus: [{{versions: {{bmc: BF-25.04-1, cec: 00.02.0195}}, files: {files}}}]"))
}

#[tokio::test]
async fn a_dpu_gets_each_file_once_whether_the_controller_crashes() {
    for (state, next, crashes) in [
        (INITIALIZING, "DPUInit/WaitingForNetworkConfig", false),
        ("DPUReprovision/VerifyFirmareVersions", "DPUReprovision/WaitingForNetworkConfig", true),
    ] {
        let (site, shelf) = (ManagedSite::with_bluefield(state).await, Shelf::new());
        let bmc = site.vendor();
        if crashes {
            bmc.set_faults(|faults| faults.lost_answer = Some("/update-multipart".into()));
            let running = site.reconcile(newer(&shelf));
            until_reason(&site, "Waiting for the DPU to report its new firmware").await;
            site.until(1, "the file to be there", |_| bmc.changes() == [PUSH]).await;
            running.kill().await;
        }
        let running = site.reconcile(newer(&shelf));
        site.until_state(1, next).await;
        assert_eq!(["BMC_Firmware", "Bluefield_FW_ERoT"].map(|id| version(&bmc, id)), ["BF-25.04-1", "00.02.0195"]);
        let requests = [
            PUSH,
            "POST /redfish/v1/Managers/Bluefield_BMC/Actions/Manager.Reset",
            "POST /redfish/v1/UpdateService/Actions/UpdateService.SimpleUpdate",
            "POST /redfish/v1/Chassis/Bluefield_ERoT/Actions/Chassis.Reset",
        ];
        assert_eq!(bmc.changes()[..4], requests, "{state}");
        running.stop().await;
    }
}

#[tokio::test]
async fn an_update_of_a_dpu_that_fails_or_is_forgotten_says_so() {
    let unsigned = "The image is not signed.";
    for (faults, why) in [
        (VendorFaults { failing_work: Some(unsigned.into()), ..VendorFaults::default() }, unsigned),
        (VendorFaults { forgets_tasks: true, ..VendorFaults::default() }, "the BMC has forgotten the task /redfish/"),
    ] {
        let (site, shelf) = (ManagedSite::with_bluefield(INITIALIZING).await, Shelf::new());
        site.vendor().set_faults(|now| *now = faults);
        let running = site.reconcile(newer(&shelf));
        until_reason(&site, &format!("redfish.update_dpu_firmware failed on host-1-dpu0: {why}")).await;
        assert_eq!((site.state(1).await.as_str(), site.vendor().changes()), (INITIALIZING, vec![PUSH.to_owned()]));
        running.stop().await;
    }
}

#[tokio::test]
async fn a_dpu_without_a_target_version_waits_with_the_name_of_the_setting() {
    let site = ManagedSite::with_bluefield(INITIALIZING).await;
    let running = site.reconcile(ReconcileSettings { firmware: Default::default(), ..crate::support::settings() });
    until_reason(&site, "set `firmware.dpu_bmc`").await;
    running.stop().await;
}

#[tokio::test]
async fn a_bmc_that_cannot_install_the_bundle_is_updated_first() {
    const INSTALL: &str = "redfish.install_dpu_bundle";
    let installing = |settings: ReconcileSettings| ReconcileSettings {
        site: rules::Site { dpu_install: true, ..settings.site.clone() },
        ..settings
    };
    let (site, shelf) = (ManagedSite::with_bluefield("DPUInit/InstallDpuOs/InstallingBFB").await, Shelf::new());
    let bmc = site.vendor();
    bmc.set_property("/redfish/v1/Managers/Bluefield_BMC", "/FirmwareVersion", "BF-23.10-5");
    bmc.set_property("/redfish/v1/UpdateService/FirmwareInventory/BMC_Firmware", "/Version", "BF-23.10-5");
    let running = site.reconcile(installing(crate::support::settings()));
    until_reason(&site, "needs firmware 24.10 or later: give its file").await;
    running.stop().await;
    assert!(site.record(1).await.actions.is_empty());

    let running = site.reconcile(installing(newer(&shelf)));
    site.until_intended(1, INSTALL).await;
    assert_eq!(version(&bmc, "BMC_Firmware"), "BF-25.04-1");
    running.stop().await;
}

#[tokio::test]
async fn a_failed_installation_stops_the_images_version_and_a_host_that_leaves_is_not_listed() {
    let site = ManagedSite::start(1, "Ready").await;
    let nic = json!({ "of_dpu": true, "model": "dpu", "component": "nic", "version": "1", "wanted": "2", "is_outdated": true });
    let standing = json!({ "read_at": 1, "installed": [nic] }).to_string();
    let standing = Finding::new(FindingId::FIRMWARE_STANDING, standing, Timestamp::now());
    site.write(async |tx| tx.put_finding(&host(1), &standing).await.unwrap()).await;
    for (state, expected) in [
        ("DPUReprovision/InstallDpuOs/InstallingBFB", Some("untried")),
        ("DPUReprovision/InstallDpuOs/InstallationError", Some("stopped")),
        ("Decommissioning/DeconfiguringDpus/InstallingBfb", None),
    ] {
        site.put_in_state(&host(1), state).await;
        let bmc = Arc::new(bmc::Redfish::new(&bmc::RedfishSettings::default()).unwrap());
        let firmware = site.reconciler(settings()).firmware();
        UpdateWatch::new(&site.app, bmc, firmware, FirmwareUpdateSettings::default()).pass().await.unwrap();
        let table = app::firmware::overview(&site.store.cached().await.unwrap().all());
        assert_eq!(table.versions.first().map(|row| row.state.as_str()), expected, "{state}");
    }
}
