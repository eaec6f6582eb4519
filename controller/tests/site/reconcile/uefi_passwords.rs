//! A machine has its UEFI password before a tenant gets it, and has none when it leaves: neither because it was asked for.

use testbed::VendorFaults;

use super::{
    firmware::until_reason,
    vendors::{locks, with_discovery_image},
};
use crate::support::{ManagedSite, UEFI_PASSWORD, eventually, host, settings};

const CLEARING: &str = "Decommissioning/DeconfiguringHost/ClearUefiPassword";
/// The first state after the passwords in which a host waits.
const CLEARED: &str = "Decommissioning/SuppressingOobDhcp";
const WRONG: &str = "The old password is wrong.";

/// What is on record about the host's password.
async fn recorded(site: &ManagedSite) -> Option<bool> {
    let findings = site.record(1).await.findings.remove(&host(1)).unwrap_or_default();
    findings.iter().find(|found| found.name == "host.bios_password_set").and_then(|found| found.value.as_bool())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_host_that_takes_no_password_goes_without() {
    for (vendor, password) in [("ami", UEFI_PASSWORD), ("generic", "")] {
        let site = ManagedSite::of_vendor(vendor, false, "HostInit/UefiSetup/SetUefiPassword").await;
        let bmc = site.vendor();
        bmc.set_faults(|faults| faults.wrong_status = Some(("Bios.ChangePassword".into(), 503)));
        let running = site.reconcile(settings());
        eventually("the record", async || recorded(&site).await.is_some()).await;
        running.stop().await;
        assert_eq!((recorded(&site).await, bmc.uefi_password().as_str()), (Some(!password.is_empty()), password));
    }
}

/// A host that is taken over in `Ready`, locked and set up, with this password; it has just got an instance.
async fn taken_over(vendor: &str, password: &str) -> ManagedSite {
    let site = ManagedSite::of_vendor(vendor, true, "HostInit/EnableIpmiOverLan").await;
    let running = site.reconcile(settings());
    with_discovery_image(&site, "Ready").await;
    running.stop().await;
    site.vendor().set_uefi_password(password);
    site.write(async |tx| tx.remove_finding(&host(1), rules::Host::bios_password_set).await.unwrap()).await;
    site.rent(1, &site.create_vpc().await).await;
    site
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_was_taken_over_gets_a_password_for_its_tenant() {
    let gets_it = async |vendor| {
        let site = taken_over(vendor, "").await;
        let running = site.reconcile(settings());
        with_discovery_image(&site, "Assigned/Ready").await;
        running.stop().await;
        let found = (site.vendor().uefi_password(), recorded(&site).await, locks(vendor, &site.vendor()));
        assert_eq!(found, (UEFI_PASSWORD.to_owned(), Some(true), true), "{vendor}");
    };
    tokio::join!(Box::pin(gets_it("dell")), Box::pin(gets_it("hpe")));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn somebody_elses_password_is_named_and_left_to_an_operator() {
    let site = taken_over("lenovo", "somebody's").await;
    let running = site.reconcile(settings());
    with_discovery_image(&site, "Assigned/HostPlatformConfiguration/CheckHostConfig").await;
    until_reason(&site, WRONG).await;
    site.event("host.bios_password_set", &[("value", "true")]).await.unwrap();
    with_discovery_image(&site, "Assigned/Ready").await;
    running.stop().await;
}

#[tokio::test]
async fn a_password_counts_as_cleared_only_when_it_is() {
    let site = ManagedSite::of_vendor("lenovo", false, CLEARING).await;
    site.event("host.bios_password_set", &[("value", "true")]).await.unwrap();
    site.vendor().set_uefi_password(UEFI_PASSWORD);
    site.vendor().set_faults(|faults| faults.loses_attributes = true);
    let running = site.reconcile(settings());
    until_reason(&site, WRONG).await;
    assert_eq!(recorded(&site).await, Some(true));
    site.vendor().set_uefi_password("");
    site.until_state(1, CLEARED).await;
    assert_eq!(recorded(&site).await, Some(false));
    running.stop().await;
}

#[tokio::test]
async fn a_host_leaves_despite_a_failed_job_or_no_password() {
    for (vendor, password, failing_jobs) in [("dell", UEFI_PASSWORD, 1), ("dell", "", 0), ("generic", "", 0)] {
        let site = ManagedSite::of_vendor(vendor, false, CLEARING).await;
        site.vendor().set_uefi_password(password);
        site.vendor().set_faults(|faults| faults.failing_jobs = failing_jobs);
        let running = site.reconcile(settings());
        site.until_state(1, CLEARED).await;
        running.stop().await;
        assert_eq!((site.vendor().uefi_password().as_str(), recorded(&site).await), ("", Some(false)), "{vendor}");
    }
}

#[tokio::test]
async fn a_dpu_that_keeps_its_password_or_image_is_tried_again() {
    let keeps_password = VendorFaults { loses_attributes: true, ..VendorFaults::default() };
    let keeps_image = VendorFaults { failing_work: Some("No space.".into()), ..VendorFaults::default() };
    for (faults, reason) in [(keeps_password, "The current password is wrong."), (keeps_image, "No space.")] {
        let site = ManagedSite::with_bluefield("Decommissioning/DeconfiguringDpus").await;
        let bmc = site.vendor();
        bmc.set_uefi_password(UEFI_PASSWORD);
        bmc.set_faults(|now| *now = faults);
        let running = site.reconcile(settings());
        until_reason(&site, reason).await;
        bmc.set_faults(|now| *now = VendorFaults::default());
        site.until_state(1, CLEARED).await;
        running.stop().await;
        assert_eq!(bmc.uefi_password(), "bluefield", "{reason}");
    }
}
