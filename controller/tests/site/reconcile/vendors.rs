//! Hosts of each vendor, from their discovery to `Ready`: what is really set afterwards is asked behind the controller's back.

use std::time::Duration;

use controller::ReconcileSettings;
use serde_json::json;
use testbed::VendorBmc;

use crate::support::{DiscoveryImage, ManagedSite, UEFI_PASSWORD, eventually, settings};

/// Runs the host's discovery image, and the agents of its DPUs if it has some, until the host is in a state.
pub(super) async fn with_discovery_image(site: &ManagedSite, until: &str) {
    let (bmc, mut image) = (site.vendor(), DiscoveryImage::default());
    for _ in 0..600 {
        let record = site.record(1).await;
        if record.life.state.as_str() == until {
            return;
        }
        image.look(site, 1, &bmc).await;
        if !record.dpus.is_empty() {
            site.acknowledge_all(1).await;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    site.until_state(1, until).await;
}

/// Whether the BMC is locked in each way of its vendor.
pub(super) fn locks(vendor: &str, bmc: &VendorBmc) -> bool {
    let is = |path: &str, pointer: &str, value: serde_json::Value| bmc.property(path, pointer) == Some(value);
    let bios = |name: &str, value: &str| bmc.attributes().get(name) == Some(&json!(value));
    match vendor {
        "dell" => is(
            "/redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellAttributes/iDRAC.Embedded.1",
            "/Attributes/Lockdown.1.SystemLockdown",
            json!("Enabled"),
        ),
        "hpe" => {
            bios("UsbBoot", "Disabled")
                && is("/redfish/v1/Managers/1", "/Oem/Hpe/VirtualNICEnabled", json!(false))
                && is("/redfish/v1/Managers/1/NetworkProtocol", "/Oem/Hpe/KcsEnabled", json!(false))
        }
        "lenovo" => is("/redfish/v1/Managers/1", "/Oem/Lenovo/KCSEnabled", json!("Disabled")),
        "ami" => bios("KCSACP", "Deny All") && bios("USB000", "Disabled"),
        "lenovo-gb300" => {
            bios("USB000", "USB000Disabled")
                && is("/redfish/v1/Managers/BMC_0/HostInterfaces/Self", "/InterfaceEnabled", json!(false))
        }
        "lenovo-ami" => is("/redfish/v1/Managers/Self/Oem/ConfigBMC", "/LockoutHostControl", json!("Enable")),
        "viking" => bios("KcsInterfaceDisable", "Deny All") && bios("RedfishEnable", "Disabled"),
        "supermicro" => is("/redfish/v1/Managers/1/Oem/Supermicro/SysLockdown", "/SysLockdownEnabled", json!(true)),
        _ => true,
    }
}

async fn reaches_ready(vendor: &str) {
    let site = ManagedSite::of_vendor(vendor, false, "HostInit/EnableIpmiOverLan").await;
    let running = site.reconcile(settings());
    with_discovery_image(&site, "Ready").await;
    let bmc = site.vendor();
    assert!(locks(vendor, &bmc), "{vendor} is locked: {:?}", bmc.changes());
    assert_eq!(bmc.uefi_password(), UEFI_PASSWORD, "{vendor}");
    let http = match vendor {
        "dell" => ("HttpDev1Interface", json!("NIC.Slot.5-1")),
        "hpe" => ("HttpSupport", json!("Auto")),
        "lenovo" => ("NetworkStackSettings_IPv4HTTPSupport", json!("Enabled")),
        "ami" | "lenovo-ami" => ("NWSK006", json!("Enabled")),
        "lenovo-gb300" => ("LEM0003", json!(50)),
        "supermicro-gb300" => ("SecurityDeviceSupport", json!("Enabled")),
        "viking" => ("Ipv4Http", json!("Enabled")),
        "supermicro" => ("IPv4HTTPSupport_009F", json!("Enabled")),
        _ => ("Socket0Pcie6DisableOptionROM", json!(false)),
    };
    assert_eq!(bmc.attributes().get(http.0), Some(&http.1), "{vendor}");
    // It stays as it is.
    let (boots, changes) = (bmc.boots(), bmc.changes().len());
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!((site.state(1).await.as_str(), bmc.boots(), bmc.changes().len()), ("Ready", boots, changes), "{vendor}");
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dell_host_reaches_ready() {
    reaches_ready("dell").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_hpe_host_reaches_ready() {
    reaches_ready("hpe").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lenovo_host_reaches_ready() {
    reaches_ready("lenovo").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_ami_host_reaches_ready() {
    reaches_ready("ami").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_supermicro_host_reaches_ready() {
    reaches_ready("supermicro").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lenovo_host_with_amis_firmware_reaches_ready() {
    reaches_ready("lenovo-ami").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dgx_host_reaches_ready() {
    reaches_ready("viking").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_grace_host_reaches_ready() {
    reaches_ready("grace").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_gb300_hosts_reach_ready() {
    tokio::join!(Box::pin(reaches_ready("lenovo-gb300")), Box::pin(reaches_ready("supermicro-gb300")));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hosts_with_slow_boots_and_unusual_paths_reach_ready() {
    let reaches_ready = async |vendor| {
        let site = ManagedSite::of_vendor(vendor, false, "HostInit/EnableIpmiOverLan").await;
        let bmc = site.vendor();
        bmc.set_faults(|faults| (faults.boot_secs, faults.moved) = (1.0, true));
        let running = site.reconcile(settings());
        with_discovery_image(&site, "Ready").await;
        assert_eq!((locks(vendor, &bmc), bmc.uefi_password().as_str()), (true, UEFI_PASSWORD), "{vendor}");
        running.stop().await;
    };
    let [dell, hpe, lenovo, supermicro, viking, grace] =
        ["dell", "hpe", "lenovo", "supermicro", "viking", "grace"].map(|vendor| Box::pin(reaches_ready(vendor)));
    tokio::join!(dell, hpe, lenovo, supermicro, viking, grace);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_erase_without_an_answer_is_done_once() {
    let site = ManagedSite::of_vendor("dell", false, "WaitingForCleanup/SecureEraseBoss/SecureEraseBoss").await;
    let erase = "DellStorage.ControllerDrivesDecommission";
    site.vendor().set_faults(|faults| faults.lost_answer = Some(erase.to_owned()));
    let running = site.reconcile(ReconcileSettings { action_limit: Duration::from_secs(1), ..settings() });
    site.until(1, "the next state", |record| !record.life.state.as_str().contains("SecureEraseBoss/SecureEraseBoss"))
        .await;
    let erases = site.vendor().changes().into_iter().filter(|change| change.ends_with(erase));
    assert_eq!(erases.count(), 1, "{:?}", site.record(1).await.actions);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_boots_is_not_restarted_again() {
    let site = ManagedSite::of_vendor("dell", false, "HostInit/SetBootOrder/RebootHost").await;
    site.vendor().set_faults(|faults| {
        (faults.lost_answer, faults.slow_boots) = (Some("ComputerSystem.Reset".to_owned()), true);
    });
    let running = site.reconcile(ReconcileSettings { action_limit: Duration::from_secs(1), ..settings() });
    site.until(1, "the next state", |record| !record.life.state.as_str().ends_with("RebootHost")).await;
    assert_eq!(site.vendor().boots(), 1, "{:?}", site.record(1).await.actions);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bmc_is_reset_between_tenants_where_the_site_wants_it() {
    let reset = "Assigned/HostPlatformConfiguration/FactoryResetBmc/ResetToDefaults".to_owned();
    // The password of an HPE is on its label, so nobody could log in after the reset.
    for (vendor, is_reset) in [("dell", true), ("hpe", false)] {
        let site = ManagedSite::of_vendor(vendor, false, "Assigned/HostPlatformConfiguration/FactoryResetBmc").await;
        let switches = rules::Site { deletion_bmc_reset: true, ..settings().site };
        let running = site.reconcile(ReconcileSettings { site: switches, ..settings() });
        // The host may have moved on when it is looked at.
        eventually("the power cycle", async || {
            site.path(1).await.iter().any(|state| state.ends_with("/UnlockHost/DisableLockdown"))
        })
        .await;
        assert_eq!(site.path(1).await.contains(&reset), is_reset, "{vendor}");
        assert_eq!(site.vendor().password(), testbed::BMC_PASSWORD, "{vendor}");
        running.stop().await;
    }
}

/// What somebody undoes after the set-up.
async fn is_put_right_before_ready(vendor: &str, undo: impl Fn(&VendorBmc)) {
    let site = ManagedSite::of_vendor(vendor, false, "HostInit/EnableIpmiOverLan").await;
    let running = site.reconcile(settings());
    with_discovery_image(&site, "Ready").await;
    running.stop().await;
    let bmc = site.vendor();
    let right = bmc.attributes();
    undo(&bmc);
    site.put_in_state(&crate::support::host(1), "HostInit/Discovered").await;
    let running = site.reconcile(settings());
    with_discovery_image(&site, "Ready").await;
    assert!(locks(vendor, &bmc), "{vendor}");
    assert_eq!(bmc.attributes(), right, "{vendor}");
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lost_settings_and_locks_come_back_before_ready() {
    is_put_right_before_ready("hpe", |bmc| {
        bmc.set_property("/redfish/v1/Systems/1/Bios", "/Attributes/UsbBoot", "Enabled");
    })
    .await;
    is_put_right_before_ready("dell", |bmc| {
        bmc.set_property("/redfish/v1/Systems/System.Embedded.1/Bios", "/Attributes/SriovGlobalEnable", "Disabled");
    })
    .await;
}

/// From discovery to a tenant and back: what a tenant could have changed is put in order, and the host is locked again.
async fn is_lent_and_comes_back(vendor: &str, erases: &[&str]) {
    let site = ManagedSite::of_vendor(vendor, true, "HostInit/EnableIpmiOverLan").await;
    let running = site.reconcile(settings());
    with_discovery_image(&site, "Ready").await;
    let vpc = site.vpc("a", &["10.180.1.0/24"]).await;
    let instance = site.rent(1, &vpc).await;
    with_discovery_image(&site, "Assigned/Ready").await;
    let bmc = site.vendor();
    assert!(locks(vendor, &bmc), "{vendor}: a tenant's host is locked");
    let before = bmc.changes().len();
    site.release(&instance.id.unwrap()).await.unwrap();
    site.until(1, "the release", |record| record.life.state.as_str() != "Assigned/Ready").await;
    with_discovery_image(&site, "Ready").await;
    assert!(locks(vendor, &bmc), "{vendor}: a host that came back is locked");
    assert_eq!(bmc.uefi_password(), UEFI_PASSWORD, "{vendor}");
    let storage: Vec<String> = bmc.changes()[before..].iter().filter(|it| it.contains("/Storage/")).cloned().collect();
    assert_eq!(storage.len(), erases.len(), "{vendor}: {storage:?}");
    for (request, part) in storage.iter().zip(erases) {
        assert!(request.ends_with(part), "{vendor}: {storage:?}");
    }
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dell_host_is_lent_and_its_boot_storage_erased_once() {
    let storage = ["DellStorage.ControllerDrivesDecommission", "BOSS.SL.14-1/Volumes"];
    is_lent_and_comes_back("dell", &storage).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_hpe_host_is_lent_and_comes_back() {
    is_lent_and_comes_back("hpe", &[]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_leaves_is_unlocked_and_without_a_password() {
    for vendor in ["dell", "hpe", "supermicro"] {
        let site = ManagedSite::of_vendor(vendor, false, "HostInit/EnableIpmiOverLan").await;
        let running = site.reconcile(settings());
        with_discovery_image(&site, "Ready").await;
        let unasked = site.event("dhcp_suppressed", &[("mac", "9c:63:c0:a1:b2:c3")]).await.unwrap_err();
        assert_eq!(unasked.message(), "host-1 does not leave management: nobody waits for its addresses to end");
        site.request("decommission", &[]).await.unwrap();
        site.until_intended(1, "suppress.oob_dhcp").await;
        site.event("work_done", &[("action", "suppress.oob_dhcp")]).await.unwrap();
        site.until_state(1, "Decommissioning/SuppressingBmcDhcp").await;
        let bmc = site.vendor();
        assert!(!locks(vendor, &bmc), "{vendor}: {:?}", bmc.changes());
        assert_eq!(bmc.uefi_password(), "", "{vendor}");
        running.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_is_taken_over_in_ready_is_left_alone() {
    for vendor in VendorBmc::VENDORS {
        let site = ManagedSite::of_vendor(vendor, false, "Ready").await;
        let running = site.reconcile(settings());
        tokio::time::sleep(Duration::from_secs(2)).await;
        let bmc = site.vendor();
        assert_eq!((site.state(1).await.as_str(), bmc.boots(), bmc.changes()), ("Ready", 0, Vec::new()), "{vendor}");
        let mut found = site.record(1).await.findings.into_iter().flat_map(|(_, found)| found);
        assert_eq!(found.find(|found| found.name == "host.bios_password_set"), None, "{vendor}: nobody has told");
        running.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bmc_that_cannot_be_read_is_waited_for_by_name() {
    let site = ManagedSite::of_vendor("dell", false, "HostInit/WaitingForPlatformConfiguration").await;
    site.vendor().set_faults(|faults| faults.down = true);
    let running = site.reconcile(settings());
    site.until(1, "the wait to say why", |record| {
        let reason = &record.life.outcome.reason;
        reason.starts_with("Waiting for `bmc.lockdown` from the BMC; last try: host-1: BMC http://127.0.0.1:")
            && reason.ends_with(
                "answered 503 while reading settings: Try again later. [Base.1.16.ServiceTemporarilyUnavailable]",
            )
    })
    .await;
    assert_eq!(site.vendor().boots(), 0);
    site.vendor().set_faults(|faults| faults.down = false);
    with_discovery_image(&site, "Ready").await;
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_job_from_before_says_nothing_about_the_next() {
    let site = ManagedSite::of_vendor("dell", false, "HostInit/WaitingForPlatformConfiguration").await;
    site.event("bmc.bios_job_state", &[("value", "failed")]).await.unwrap();
    let running = site.reconcile(settings());
    with_discovery_image(&site, "Ready").await;
    let path = site.path(1).await;
    assert!(!path.iter().any(|state| state.ends_with("HandleBiosJobFailure")), "{path:#?}");
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bios_that_takes_no_settings_fails_after_three_recoveries() {
    let site = ManagedSite::of_vendor("dell", false, "HostInit/WaitingForPlatformConfiguration").await;
    site.vendor().set_faults(|faults| faults.failing_jobs = 100);
    let running = site.reconcile(settings());
    site.until_state(1, "Failed").await;
    let record = site.record(1).await;
    assert_eq!(record.life.failure.as_ref().map(|failure| failure.cause.as_str()), Some("BiosSetupFailed"));
    let recoveries = site.path(1).await;
    let recoveries = recoveries.iter().filter(|state| state.ends_with("HandleBiosJobFailure")).count();
    assert_eq!(recoveries, 3);
    // It does not cure itself: the BIOS is still wrong.
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert_eq!(site.state(1).await, "Failed");
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_failed_job_costs_one_recovery() {
    let site = ManagedSite::of_vendor("dell", false, "HostInit/WaitingForPlatformConfiguration").await;
    site.vendor().set_faults(|faults| faults.failing_jobs = 1);
    let running = site.reconcile(settings());
    with_discovery_image(&site, "Ready").await;
    let path = site.path(1).await;
    assert_eq!(path.iter().filter(|state| state.ends_with("HandleBiosJobFailure")).count(), 1, "{path:#?}");
    running.stop().await;
}
