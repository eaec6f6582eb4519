//! BMCs get new passwords: what the BMC has in the end is what the controller has, wherever it was interrupted.

use std::{collections::BTreeSet, time::Duration};

use controller::{ReconcileSettings, store::Bmc};
use testbed::{BMC_PASSWORD, BMC_USER, VendorBmc};

use super::vendors::locks;
use crate::support::{ManagedSite, UEFI_PASSWORD, eventually, host, new_hosts, settings};

async fn known_password(site: &ManagedSite) -> String {
    site.record(1).await.host.bmc.password
}

async fn ask_for_a_new_one(site: &ManagedSite) {
    site.event("credentials.bmc", &[("value", "due")]).await.unwrap();
}

async fn until_done(site: &ManagedSite) {
    site.until(1, "the rotation", |record| record.actions.iter().any(|line| line.name == "credentials.rotate_bmc"))
        .await;
    site.until_state(1, "Ready").await;
}

#[tokio::test]
async fn a_bmc_has_the_new_password_and_so_has_the_site() {
    let site = ManagedSite::of_vendor("dell", false, "Ready").await;
    let running = site.reconcile(settings());
    ask_for_a_new_one(&site).await;
    until_done(&site).await;
    let new = site.vendor().password();
    assert!(new != BMC_PASSWORD && new.len() == 16, "{new}");
    assert_eq!(known_password(&site).await, new);

    // The site file still has the old one, until somebody writes another there.
    let mut described = new_hosts(1);
    described[0].bmc = Bmc { password: BMC_PASSWORD.into(), ..site.record(1).await.host.bmc };
    site.add(&described).await;
    assert_eq!(known_password(&site).await, new);
    // It is not lost with a host that is deleted by force, and comes back.
    site.forget_host(1).await;
    site.write(async |tx| tx.restore_host(host(1).as_str()).await.unwrap()).await;
    site.add(&described).await;
    assert_eq!(known_password(&site).await, new);
    described[0].bmc.password = "canary-Zq7 by hand".into();
    site.add(&described).await;
    assert_eq!(
        (described[0].bmc.username.as_str(), known_password(&site).await.as_str()),
        (BMC_USER, "canary-Zq7 by hand")
    );
    running.stop().await;
}

#[tokio::test]
async fn a_change_that_nobody_heard_of_is_found_out() {
    for killed in [false, true] {
        let site = ManagedSite::of_vendor("dell", false, "Ready").await;
        site.vendor().set_faults(|faults| faults.lost_answer = Some("/Accounts/2".to_owned()));
        let running = site.reconcile(ReconcileSettings { action_limit: Duration::from_secs(2), ..settings() });
        ask_for_a_new_one(&site).await;
        eventually("the change", async || site.vendor().password() != BMC_PASSWORD).await;
        assert_eq!(known_password(&site).await, BMC_PASSWORD, "nobody knows yet");
        let running = if killed {
            running.kill().await;
            site.reconcile(settings())
        } else {
            running
        };
        until_done(&site).await;
        assert_eq!(known_password(&site).await, site.vendor().password(), "killed: {killed}");
        running.stop().await;
    }
}

#[tokio::test]
async fn a_password_that_is_in_effect_despite_a_refusal_is_kept() {
    let keeps = async |status: u16, is_retry: bool| {
        let site = ManagedSite::of_vendor("dell", false, "Ready").await;
        if is_retry {
            site.write(async |tx| tx.begin_password(&host(1), "Of-an-earlier-try-7")).await;
        }
        site.vendor().set_faults(|faults| faults.wrong_status = Some(("/Accounts/2".to_owned(), status)));
        let running = site.reconcile(settings());
        ask_for_a_new_one(&site).await;
        until_converged(&site, 1, "credentials.bmc").await;
        running.stop().await;
        assert_ne!(site.vendor().password(), BMC_PASSWORD, "{status}, {is_retry}");
        assert_eq!(known_password(&site).await, site.vendor().password(), "{status}, {is_retry}");
    };
    for (status, is_retry) in [(400, false), (400, true), (404, true), (408, true), (429, true)] {
        keeps(status, is_retry).await;
    }
}

#[tokio::test]
async fn new_passwords_can_come_from_a_secret_store() {
    let site = ManagedSite::of_vendor("dell", false, "Ready").await;
    let command = ["sh", "-c", "echo minted-for-$0"].map(str::to_owned).to_vec();
    let running = site.reconcile(ReconcileSettings { new_password_command: command, ..settings() });
    ask_for_a_new_one(&site).await;
    until_done(&site).await;
    assert_eq!(
        (site.vendor().password().as_str(), known_password(&site).await.as_str()),
        ("minted-for-host-1", "minted-for-host-1")
    );
    running.stop().await;
}

async fn until_converged(site: &ManagedSite, n: usize, fact: &str) {
    site.until(n, fact, |record| {
        let found =
            record.findings.get(&record.host.id).and_then(|found| found.iter().find(|found| found.name == fact));
        record.life.state.as_str() == "Ready" && found.is_some_and(|found| found.value == "converged")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_vendors_host_gets_a_new_uefi_password() {
    let site = ManagedSite::of_vendors(&VendorBmc::VENDORS, false, "Ready").await;
    let running = site.reconcile(settings());
    let mut all = BTreeSet::new();
    for round in 1..=2 {
        for n in 1..=VendorBmc::VENDORS.len() {
            site.event_of(n, "credentials.host_uefi", &[("value", "due")]).await.unwrap();
        }
        for (n, vendor) in (1..).zip(VendorBmc::VENDORS) {
            until_converged(&site, n, "credentials.host_uefi").await;
            let (bmc, known) = (site.vendor_of(n), site.record(n).await.host.bmc.uefi);
            assert_eq!((known.current.as_ref(), known.next), (Some(&bmc.uefi_password()), None), "{vendor}");
            assert!(!matches!(vendor, "dell" | "supermicro") || locks(vendor, &bmc), "{vendor} is locked again");
            assert!(bmc.boots() <= round, "{vendor}: one restart for each change, not {}", bmc.boots());
            all.insert(bmc.uefi_password());
        }
    }
    assert_eq!(all.len(), 2 * VendorBmc::VENDORS.len(), "no two are the same");
    running.stop().await;
}

#[tokio::test]
async fn a_lost_change_of_a_uefi_password_is_found_out() {
    for (vendor, path) in [("hpe", "/Bios.ChangePasswords"), ("dell", "/OemManager.ImportSystemConfiguration")] {
        let site = ManagedSite::of_vendor(vendor, false, "Ready").await;
        let bmc = site.vendor();
        bmc.set_uefi_password(UEFI_PASSWORD);
        bmc.set_faults(|faults| faults.lost_answer = Some(path.to_owned()));
        let running = site.reconcile(settings());
        site.event("credentials.host_uefi", &[("value", "due")]).await.unwrap();
        eventually("the change", async || bmc.changes().iter().any(|change| change.ends_with(path))).await;
        running.kill().await;
        let known = site.record(1).await.host.bmc.uefi;
        let next = known.next.unwrap();
        assert_eq!(known.current, None, "{vendor}: either can be valid");
        let running = site.reconcile(settings());
        until_converged(&site, 1, "credentials.host_uefi").await;
        assert_eq!(bmc.uefi_password(), next, "{vendor}");
        running.stop().await;
    }
}

#[tokio::test]
async fn a_failed_job_for_a_uefi_password_is_repeated() {
    let site = ManagedSite::of_vendor("dell", false, "Ready").await;
    site.vendor().set_faults(|faults| faults.failing_jobs = 1);
    let running = site.reconcile(settings());
    site.event("credentials.host_uefi", &[("value", "due")]).await.unwrap();
    site.until(1, "the failure to be shown", |record| {
        let begun = record.actions.iter().rfind(|line| line.name == "credentials.rotate_host_uefi");
        begun.is_some_and(|line| line.error == "Unable to apply the configuration.")
    })
    .await;
    until_converged(&site, 1, "credentials.host_uefi").await;
    let known = site.record(1).await.host.bmc.uefi.current;
    assert_eq!((known, site.vendor().boots()), (Some(site.vendor().uefi_password()), 2), "a restart for each job");
    running.stop().await;
}

#[tokio::test]
async fn a_host_that_takes_no_uefi_password_is_named() {
    let site = ManagedSite::of_vendor("generic", false, "Ready").await;
    let running = site.reconcile(settings());
    site.event("credentials.host_uefi", &[("value", "due")]).await.unwrap();
    let named = format!("BMC {} does not support a UEFI password", site.vendor().url());
    site.until(1, "the reason", |record| record.life.outcome.reason.contains(&named)).await;
    site.event("credentials.host_uefi", &[("value", "quarantined")]).await.unwrap();
    site.until_state(1, "Ready").await;
    assert_eq!(site.record(1).await.host.bmc.uefi.next, None, "none was sent");
    running.stop().await;
}

#[tokio::test]
async fn dpus_get_new_uefi_passwords_and_lose_them_when_they_leave() {
    let site = ManagedSite::with_bluefield("Ready").await;
    let running = site.reconcile(settings());
    site.event("credentials.dpu_uefi", &[("value", "due")]).await.unwrap();
    until_converged(&site, 1, "credentials.dpu_uefi").await;
    let new = site.vendor().uefi_password();
    assert_eq!(site.record(1).await.dpus[0].bmc.uefi.current.as_ref(), Some(&new));
    assert_eq!(new.len(), 16, "{new}");
    running.stop().await;

    site.put_in_state(&host(1), "Decommissioning/DeconfiguringDpus").await;
    let running = site.reconcile(settings());
    site.until_state(1, "Decommissioning/SuppressingOobDhcp").await;
    assert_eq!(site.vendor().uefi_password(), "bluefield");
    running.stop().await;
}

#[tokio::test]
async fn a_first_uefi_password_is_recorded_only_when_it_is_in_effect() {
    let site = ManagedSite::of_vendor("lenovo", false, "HostInit/UefiSetup/SetUefiPassword").await;
    site.vendor().set_faults(|faults| faults.loses_attributes = true);
    let running = site.reconcile(settings());
    let is_recorded = async || {
        let findings = site.record(1).await.findings;
        findings[&host(1)].iter().any(|found| found.name == "host.bios_password_set" && found.value == true)
    };
    site.until(1, "the refusal", |record| record.life.outcome.reason.contains("The old password is wrong.")).await;
    assert!(!is_recorded().await);
    site.vendor().set_uefi_password(UEFI_PASSWORD);
    eventually("the record", is_recorded).await;
    running.stop().await;
}

#[tokio::test]
async fn the_site_files_password_stays_outdated_after_two_changes() {
    let site = ManagedSite::of_vendor("dell", false, "Ready").await;
    let mut described = new_hosts(1);
    described[0].bmc = site.record(1).await.host.bmc;
    let running = site.reconcile(settings());
    for _ in 0..2 {
        ask_for_a_new_one(&site).await;
        until_converged(&site, 1, "credentials.bmc").await;
    }
    running.stop().await;
    site.add(&described).await;
    assert_eq!((known_password(&site).await, site.vendor().changes().len()), (site.vendor().password(), 2));
}

#[tokio::test]
async fn a_label_password_is_changed_once_and_first_on_demand() {
    const ACCOUNT: &str = "/redfish/v1/AccountService/Accounts/7";
    // One state begins with an action, the other with a question.
    let (acts, asks) = ("HostInit/EnableIpmiOverLan", "HostInit/WaitingForPlatformConfiguration");
    for (vendor, state, is_lost) in
        [("hpe", acts, false), ("supermicro", asks, false), ("ami", asks, false), ("hpe", acts, true)]
    {
        let site = ManagedSite::of_vendor(vendor, false, state).await;
        let bmc = site.vendor();
        bmc.add(ACCOUNT, &serde_json::json!({ "UserName": BMC_USER }));
        bmc.set_faults(|faults| (faults.wants_password, faults.lost_answer) = (true, is_lost.then(|| ACCOUNT.into())));
        let running = site.reconcile(ReconcileSettings { action_limit: Duration::from_secs(3), ..settings() });
        eventually("the set-up", async || bmc.boots() > 0).await;
        running.stop().await;
        assert_ne!(bmc.password(), BMC_PASSWORD, "{vendor}");
        assert_eq!(known_password(&site).await, bmc.password(), "{vendor}");
        let changes = bmc.changes();
        assert_eq!(changes.iter().rposition(|change| change.ends_with(ACCOUNT)), Some(0), "{vendor}: {changes:?}");
    }
}
