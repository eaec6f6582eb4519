//! Hosts whose firmware is brought to the site's catalogue: from an operator's request to `Ready` again, whatever happens on
//! the way.

use std::{fs, sync::Arc, time::Duration};

use controller::{
    Catalogue, ReconcileSettings,
    store::{ActionStatus, HostRecord},
};
use sha2::{Digest as _, Sha256};
use tempfile::TempDir;
use testbed::VendorBmc;

use crate::support::{ManagedSite, eventually, settings};

const START: &str = "redfish.start_firmware_upload";
const INVENTORY: &str = "/redfish/v1/UpdateService/FirmwareInventory";
const IDRAC: &str = "Installed-25227-7.10.30.00__iDRAC.Embedded.1-1";
pub(super) const BIOS: &str = "Installed-159-2.1.5__BIOS.Setup.1-1";
const PUSH: &str = "POST /redfish/v1/UpdateService/MultipartUpload";

/// A directory of firmware, in which each file says for what it is, and which version.
pub(super) struct Shelf(TempDir);

impl Shelf {
    pub(super) fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    /// Puts a file there, and gives it as the catalogue names it.
    pub(super) fn file(&self, name: &str, id: &str, version: &str) -> String {
        let content = format!("{id} {version}\n");
        fs::write(self.0.path().join(name), &content).unwrap();
        let sum: String = Sha256::digest(content).iter().map(|byte| format!("{byte:02x}")).collect();
        format!("{{name: {name}, sha256: {sum}}}")
    }

    /// How the reconciler works with a catalogue of such entries, which stands beside the files.
    pub(super) fn settings(&self, hosts: &str) -> ReconcileSettings {
        let file = self.0.path().join("firmware.yaml");
        let catalogue = Catalogue::parse(&file.display().to_string(), hosts).unwrap();
        ReconcileSettings { firmware: Arc::new(catalogue), ..settings() }
    }

    /// The same for a Dell, whose iDRAC and BIOS are behind.
    pub(super) fn dell(&self) -> ReconcileSettings {
        let (idrac, bios) = (self.file("idrac.d9", IDRAC, "7.20.10.05"), self.file("bios.exe", BIOS, "2.7.5"));
        self.settings(&format!(
            "hosts:
- vendor: dell
  models: [PowerEdge R760]
  components:
  - {{component: bmc, version: 7.20.10.05, files: [{idrac}]}}
  - {{component: uefi, version: 2.7.5, files: [{bios}]}}
"
        ))
    }
}

const ATTRIBUTES: &str = "/redfish/v1/Managers/iDRAC.Embedded.1/Oem/Dell/DellAttributes/iDRAC.Embedded.1";
/// The properties that lock an iDRAC.
const LOCKS: [(&str, &str); 2] =
    [("/Attributes/Racadm.1.Enable", "Disabled"), ("/Attributes/Lockdown.1.SystemLockdown", "Enabled")];

fn is_locked(bmc: &VendorBmc) -> bool {
    let has = |pointer: &str, value: &str| {
        let attributes = bmc.property(ATTRIBUTES, "/Attributes").unwrap();
        attributes[pointer.trim_start_matches("/Attributes/")] == value
    };
    LOCKS.iter().all(|(lock, locked)| has(lock, locked))
}

/// A free Dell host for which an operator requests a firmware update. Like every free host, it is locked.
async fn dell() -> ManagedSite {
    let site = ManagedSite::of_vendor("dell", false, "Ready").await;
    for (lock, locked) in LOCKS {
        site.vendor().set_property(ATTRIBUTES, lock, locked);
    }
    site.request("host_reprovision", &[]).await.unwrap();
    site
}

pub(super) fn version(bmc: &VendorBmc, id: &str) -> String {
    bmc.property(&format!("{INVENTORY}/{id}"), "/Version").unwrap().as_str().unwrap().to_owned()
}

/// How many files the BMC was sent.
fn sent(bmc: &VendorBmc) -> usize {
    bmc.changes().iter().filter(|change| *change == PUSH).count()
}

pub(super) async fn until_reason(site: &ManagedSite, part: &str) {
    site.until(1, part, |record| record.life.outcome.reason.contains(part)).await;
}

/// The host is free again, and nothing is asked of it any more.
async fn until_done(site: &ManagedSite) {
    let done = |record: &HostRecord| record.requests.is_empty() && record.life.state.as_str() == "Ready";
    site.until(1, "the end of the update", done).await;
}

fn is_up_to_date(site: &ManagedSite) -> bool {
    assert!(is_locked(&site.vendor()), "{:?}", site.vendor().changes());
    (version(&site.vendor(), IDRAC), version(&site.vendor(), BIOS)) == ("7.20.10.05".to_owned(), "2.7.5".to_owned())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_gets_all_its_firmware_in_order() {
    let (site, shelf) = (dell().await, Shelf::new());
    let running = site.reconcile(shelf.dell());
    until_done(&site).await;
    assert!(is_up_to_date(&site));
    let update = ["WaitingForUpload", "WaitingForFirmwareUpgrade", "ResetForNewFirmware", "NewFirmwareReportedWait"];
    let states = [["CheckingFirmware"].as_slice(), &update, &["CheckingFirmwareRepeat"], &update].concat();
    let mut expected: Vec<String> = states.iter().map(|state| format!("HostReprovision/{state}")).collect();
    expected.push("Ready".into());
    let path = site.path(1).await;
    assert!(path.ends_with(&expected), "{path:#?}");
    // Unlocked; the iDRAC's file and its restart, then the BIOS's and the host's; locked again.
    let reset = "POST /redfish/v1/Systems/System.Embedded.1/Actions/ComputerSystem.Reset";
    let restart = "POST /redfish/v1/Managers/iDRAC.Embedded.1/Actions/Manager.Reset";
    let lock = format!("PATCH {ATTRIBUTES}");
    let mut changes = site.vendor().changes();
    changes.dedup();
    assert_eq!(changes, [&lock, PUSH, restart, PUSH, reset, &lock]);
    assert!(is_locked(&site.vendor()));
    // Asked again, there is nothing to do.
    site.request("host_reprovision", &[]).await.unwrap();
    until_done(&site).await;
    assert_eq!(sent(&site.vendor()), 2);
    running.stop().await;
}

/// Vendor, and of its BMC's and its UEFI firmware the inventory id and the version that the host is to get.
const VENDORS: [(&str, [(&str, &str); 2]); 6] = [
    ("lenovo", [("BMC-Primary", "6.10"), ("UEFI", "3.30")]),
    ("supermicro", [("BMC", "01.03.18"), ("BIOS", "2.5")]),
    ("viking", [("HostBMC_0", "24.09.17"), ("HostBIOS_0", "01.05.03")]),
    ("grace", [("FW_BMC_0", "25.08-1"), ("HGX_FW_CPU_0", "02.04.07")]),
    ("ami", [("BMC", "13.4.0"), ("BIOS", "1.12")]),
    // An iLO downloads it.
    ("hpe", [("1", "1.62"), ("2", "2.10")]),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hosts_of_all_vendors_get_their_firmware() {
    let vendors = VENDORS.map(|(vendor, _)| vendor);
    let site = ManagedSite::of_vendors(&vendors, false, "HostReprovision/CheckingFirmware").await;
    let (shelf, mut catalogue) = (Shelf::new(), "hosts:\n".to_owned());
    for (vendor, components) in VENDORS {
        catalogue += &format!("- vendor: {vendor}\n  components:\n");
        for (name, (id, version)) in ["bmc", "uefi"].into_iter().zip(components) {
            let file = match vendor {
                "hpe" => format!("{{url: 'https://files.site.example/{id}@{version}'}}"),
                _ => shelf.file(&format!("{vendor}-{name}"), id, version),
            };
            catalogue +=
                &format!("  - {{component: {name}, inventory: '{id}', version: '{version}', files: [{file}]}}\n");
        }
    }
    let running = site.reconcile(shelf.settings(&catalogue));
    for (n, (vendor, components)) in (1..).zip(VENDORS) {
        site.until_state(n, "Ready").await;
        let versions = components.map(|(id, _)| version(&site.vendor_of(n), id));
        assert_eq!(versions, components.map(|(_, version)| version.to_owned()), "{vendor}");
    }
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_update_that_fails_says_why_and_is_done_later() {
    let (site, shelf) = (dell().await, Shelf::new());
    site.vendor().set_faults(|faults| faults.failing_work = Some("The image is not signed.".into()));
    let running = site.reconcile(shelf.dell());
    site.until_state(1, "HostReprovision/FailedFirmwareUpgrade").await;
    let why = "The firmware update failed and is tried again later; redfish.start_firmware_upload failed on host-1: The \
               image is not signed. [Update.1.0.ApplyFailed]";
    until_reason(&site, why).await;
    let line = site.record(1).await.actions.into_iter().find(|line| line.name == START).unwrap();
    assert_eq!(
        (line.status, line.error.as_str()),
        (ActionStatus::Failed, "The image is not signed. [Update.1.0.ApplyFailed]")
    );
    // An operator has mended it, and does not want to wait.
    site.vendor().set_faults(|faults| faults.failing_work = None);
    site.request("host_reprovision", &[]).await.unwrap();
    until_done(&site).await;
    assert!(is_up_to_date(&site));
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_update_that_the_bmc_forgets_is_begun_again() {
    let (site, shelf) = (dell().await, Shelf::new());
    let bmc = site.vendor();
    bmc.set_faults(|faults| faults.holds_updates = true);
    let running = site.reconcile(shelf.dell());
    site.until_state(1, "HostReprovision/WaitingForFirmwareUpgrade").await;
    until_reason(&site, "Waiting for the BMC's update task").await;
    bmc.set_faults(|faults| faults.forgets_tasks = true);
    site.until(1, "another look", |record| record.life.state.as_str() != "HostReprovision/WaitingForFirmwareUpgrade")
        .await;
    bmc.set_faults(|faults| (faults.forgets_tasks, faults.holds_updates) = (false, false));
    until_done(&site).await;
    assert!(is_up_to_date(&site));
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_crash_neither_forgets_an_update_nor_begins_a_second() {
    for lost in [false, true] {
        let (site, shelf) = (dell().await, Shelf::new());
        let bmc = site.vendor();
        bmc.set_faults(|faults| {
            faults.holds_updates = true;
            // The BMC has the file, and the controller does not hear of it.
            faults.lost_answer = lost.then(|| "/MultipartUpload".into());
        });
        let running = site.reconcile(shelf.dell());
        let state = if lost { "WaitingForUpload" } else { "WaitingForFirmwareUpgrade" };
        site.until_state(1, &format!("HostReprovision/{state}")).await;
        site.until(1, "the file to be there", |_| sent(&bmc) == 1).await;
        running.kill().await;
        let site = site.reopen().await;
        let running = site.reconcile(shelf.dell());
        site.until_state(1, "HostReprovision/WaitingForFirmwareUpgrade").await;
        tokio::time::sleep(Duration::from_millis(500)).await;
        assert_eq!(sent(&bmc), 1, "lost: {lost}");
        bmc.set_faults(|faults| faults.holds_updates = false);
        until_done(&site).await;
        assert_eq!((sent(&bmc), is_up_to_date(&site)), (2, true), "lost: {lost}");
        running.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_was_under_way_in_a_crash_is_sent_again() {
    let (site, shelf) = (dell().await, Shelf::new());
    let bmc = site.vendor();
    bmc.set_faults(|faults| faults.holds_changes = Some("/MultipartUpload".into()));
    let running = site.reconcile(shelf.dell());
    site.until_state(1, "HostReprovision/WaitingForUpload").await;
    eventually("the file to be under way", async || bmc.held() == 1).await;
    let reconciler = running.kill().await;
    eventually("the upload to end with the reconciler", async || bmc.held() == 0).await;
    bmc.set_faults(|faults| faults.holds_changes = None);
    assert_eq!(sent(&bmc), 0);
    drop(reconciler);
    let site = site.reopen().await;
    let running = site.reconcile(shelf.dell());
    until_reason(&site, "the controller ended before the BMC had the file; next try at").await;
    until_done(&site).await;
    assert_eq!((sent(&bmc), is_up_to_date(&site)), (2, true));
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_the_catalogue_lacks_is_said_and_not_passed() {
    let shelf = Shelf::new();
    let file = shelf.file("bios.exe", BIOS, "2.7.5");
    let of = |component: &str| {
        format!("hosts: [{{vendor: dell, components: [{{component: bmc, version: any}}, {component}]}}]")
    };
    let uefi = |files: &str| of(&format!("{{component: uefi, version: 2.7.5, files: [{files}]}}"));
    let nic = "{component: uefi, version: any}, {component: nic, inventory: 'NIC.*', version: 9, method: manual}";
    let zeros = "0".repeat(64);
    for (catalogue, reason) in [
        ("hosts: []".to_owned(), "firmware.yaml has no entry for `PowerEdge R760` of vendor dell"),
        (
            "hosts: [{vendor: dell, models: [PowerEdge R660], components: [{component: bmc, version: any}, {component: uefi, \
             version: any}]}]"
                .to_owned(),
            "firmware.yaml has no entry for `PowerEdge R760` of vendor dell",
        ),
        (of(nic), "the firmware inventory has no `NIC.*`, which the catalogue names for `nic`"),
        (uefi(&format!("{{name: gone.exe, sha256: {zeros}}}")), "gone.exe cannot be read: No such file or directory"),
        (uefi(&format!("{{name: bios.exe, sha256: {zeros}}}")), "bios.exe has the SHA-256 "),
    ] {
        let site = dell().await;
        let running = site.reconcile(shelf.settings(&catalogue));
        until_reason(&site, "; last try: host-1: ").await;
        until_reason(&site, reason).await;
        assert!(site.explain(1).await.reason.contains(reason));
        assert_eq!(site.list_hosts().await[0].state, "HostReprovision/CheckingFirmware", "{reason}");
        assert_eq!(site.vendor().changes(), Vec::<String>::new());
        running.stop().await;
        // It goes on once the catalogue has it.
        let site = site.reopen().await;
        let running = site.reconcile(shelf.settings(&uefi(&file)));
        until_done(&site).await;
        assert_eq!(version(&site.vendor(), BIOS), "2.7.5", "{reason}");
        running.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_catalogue_a_host_waits_and_says_so() {
    let site = dell().await;
    let running = site.reconcile(settings());
    until_reason(&site, "the configuration names no catalogue of firmware (`firmware.catalogue`)").await;
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_site_sends_no_more_files_at_once_than_it_may() {
    let (site, shelf) =
        (ManagedSite::of_vendors(&["dell", "dell"], false, "HostReprovision/CheckingFirmware").await, Shelf::new());
    for n in [1, 2] {
        site.vendor_of(n).set_faults(|faults| faults.lost_answer = Some("/MultipartUpload".into()));
    }
    let bios = shelf.file("bios.exe", BIOS, "2.7.5");
    let running = site.reconcile(shelf.settings(&format!(
        "uploads_at_once: 1
hosts:
- vendor: dell
  components:
  - {{component: bmc, version: any}}
  - {{component: uefi, version: 2.7.5, files: [{bios}]}}
"
    )));
    let sent = || sent(&site.vendor_of(1)) + sent(&site.vendor_of(2));
    site.until(1, "a file to be sent", |_| sent() > 0).await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!(sent(), 1);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_component_can_need_several_files_and_a_power_drain() {
    let (site, shelf) = (dell().await, Shelf::new());
    let (first, second) = (shelf.file("first.exe", BIOS, "2.5.0"), shelf.file("second.exe", BIOS, "2.7.5"));
    let running = site.reconcile(shelf.settings(&format!(
        "hosts:
- vendor: dell
  components:
  - {{component: bmc, version: any}}
  - {{component: uefi, version: 2.7.5, files: [{first}, {second}], reset_before: true, power_drains: 1}}
"
    )));
    until_done(&site).await;
    assert_eq!((sent(&site.vendor()), version(&site.vendor(), BIOS).as_str()), (2, "2.7.5"));
    let path = site.path(1).await;
    assert!(path.contains(&"HostReprovision/InitialReset/WaitBoot".to_owned()), "{path:?}");
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_others_update_is_theirs() {
    for (method, state, work) in [
        ("script", "WaitingForScript", Some("script.start")),
        ("scout", "WaitingForScoutUpgrade", Some("scout.start_upgrade")),
        ("manual", "WaitingForManualUpgrade", None),
    ] {
        let (site, shelf) = (dell().await, Shelf::new());
        let running = site.reconcile(shelf.settings(&format!(
            "hosts: [{{vendor: dell, components: [{{component: bmc, version: any}}, {{component: uefi, version: 2.7.5, method: \
             {method}}}]}}]"
        )));
        if let Some(work) = work {
            site.until_intended(1, work).await;
            site.event("work_done", &[("action", work)]).await.unwrap();
        }
        site.until_state(1, &format!("HostReprovision/{state}")).await;
        site.vendor().set_property(&format!("{INVENTORY}/{BIOS}"), "/Version", "2.7.5");
        match method {
            "script" => site.event("firmware.script", &[("value", "ok")]).await.unwrap(),
            "scout" => site.event("firmware.scout_upgrade", &[("value", "ok")]).await.unwrap(),
            _ => site.request("manual_upgrade_done", &[]).await.unwrap(),
        }
        until_done(&site).await;
        assert_eq!(sent(&site.vendor()), 0, "{method}");
        running.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dpu_is_held_against_the_catalogue_by_component() {
    let shelf = Shelf::new();
    for (versions, reason) in [
        (
            "models: [BlueField-3 DPU], versions: {bmc: BF-24.10-17, nic: 32.44.1000}",
            "nic is 32.43.1014, to be 32.44.1000",
        ),
        ("versions: {bmc: BF-25.04-1}", "bmc is BF-24.10-17, to be BF-25.04-1: give its file under `dpus`"),
        (
            "models: [BlueField-4], versions: {bmc: BF-24.10-17}",
            "the catalogue of firmware has no entry for DPUs `BlueField-3 DPU`",
        ),
    ] {
        let site = ManagedSite::with_bluefield("DPUInit/WaitingForPlatformConfiguration").await;
        let running = site.reconcile(shelf.settings(&format!("dpus: [{{{versions}}}]")));
        until_reason(&site, reason).await;
        running.stop().await;
        let site = site.reopen().await;
        let right = "versions: {bmc: BF-24.10-17, cec: 00.02.0182.0000_n02, nic: 32.43.1014}";
        let running = site.reconcile(shelf.settings(&format!("dpus: [{{{right}}}]")));
        site.until_intended(1, "redfish.machine_setup_dpu").await;
        running.stop().await;
    }
}
