//! Automatic updates of Dell hosts, which boot only when the test says so.

use std::sync::Arc;

use app::{drivers::Driver as _, firmware::FirmwareUpdates, updates::UpdateWatch};
use controller::{Catalogue, ReconcileSettings};
use fleet::{config::FirmwareUpdateSettings, hardware::Standing};
use proto::site::{FirmwareVersions, site_server::Site as _};
use tonic::Request;

use super::firmware::{BIOS, Shelf, version};
use crate::support::{ManagedSite, bare_site, eventually, host, settings};

struct Rig {
    site: ManagedSite,
    shelf: Shelf,
    /// The driver compares with this catalogue.
    firmware: Arc<FirmwareUpdates>,
}

impl Rig {
    /// The first of two hosts has got UEFI 2.7.5, and has not booted since.
    async fn after_first_installation() -> Self {
        Self::after_first_installation_with(bare_site()).await
    }

    async fn after_first_installation_with(switches: rules::Site) -> Self {
        let switches = rules::Site { firmware_check: true, ..switches };
        let site =
            ManagedSite::of_vendors(&["dell", "dell"], false, "Ready").await.with_boot_switches(switches.clone());
        let firmware = site.reconciler(settings()).firmware();
        let rig = Self { site, shelf: Shelf::new(), firmware };
        rig.publish("2.7.5");
        rig.pass().await;
        let running =
            rig.site.reconcile(ReconcileSettings { site: switches, firmware: rig.firmware.catalogue(), ..settings() });
        eventually("the new version", async || version(&rig.site.vendor(), BIOS) == "2.7.5").await;
        rig.site
            .until(1, "the end of the update", |record| record.life.outcome.reason.contains("Waiting for a boot"))
            .await;
        running.stop().await;
        rig
    }

    /// Has the catalogue install 2.7.5 from a file with this content.
    fn publish(&self, content: &str) {
        let file = self.shelf.file("bios.exe", BIOS, content);
        let uefi = format!("{{component: uefi, version: 2.7.5, files: [{file}]}}");
        let hosts = format!("hosts: [{{vendor: dell, components: [{{component: bmc, version: any}}, {uefi}]}}]");
        self.firmware.use_catalogue(Catalogue::clone(&self.shelf.settings(&hosts).firmware));
    }

    /// Runs the first pass of a new driver, as after a restart, and returns the list of versions.
    async fn pass(&self) -> FirmwareVersions {
        let bmc = Arc::new(bmc::Redfish::new(&bmc::RedfishSettings::default()).unwrap());
        let mut automatic = FirmwareUpdateSettings::default();
        automatic.automatic = true;
        UpdateWatch::new(&self.site.app, bmc, Arc::clone(&self.firmware), automatic).one_by_one().pass().await.unwrap();
        self.site.operators.list_firmware(Request::new(Default::default())).await.unwrap().into_inner()
    }

    /// Returns the state of the second host's update after a pass, and whether that host may begin it.
    async fn second_host(&self) -> String {
        let table = self.pass().await;
        let row = table.versions.iter().find(|row| row.installed == "2.1.5").unwrap();
        let offered = Standing::of(&self.site.record(2).await).unwrap().offered;
        format!("{}, {}", row.state, if offered.is_empty() { "waits" } else { "may begin" })
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_boot_proves_a_file_and_another_file_of_that_version_is_untried() {
    let rig = Rig::after_first_installation().await;
    assert!(rig.site.list_hosts().await[0].withheld.contains("FirmwareUnproven"));
    assert_eq!(rig.second_host().await, "untried, waits");
    assert_eq!(
        rig.pass().await.awaited_proofs,
        ["dell PowerEdge R760 uefi 2.7.5 on host-1 waits for the host to boot"]
    );

    rig.site.event("rebooted", &[]).await.unwrap();
    assert_eq!(rig.second_host().await, "proven, may begin");
    assert_eq!(rig.site.list_hosts().await[0].withheld, "");

    rig.publish("2.7.5, built again");
    assert_eq!(rig.second_host().await, "untried, may begin");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_boot_without_its_measurements_is_still_awaited_where_they_are_enforced() {
    let rig = Rig::after_first_installation().await;
    rig.site.event("rebooted", &[]).await.unwrap();
    let record = rig.site.record(1).await;
    let plain = rules::Site { firmware_check: true, ..bare_site() };
    let enforcing = rules::Site { measured_boot: true, attestation: true.into(), ..plain.clone() };
    for (switches, is_awaited) in [(plain, false), (enforcing, true)] {
        assert_eq!(app::facts::snapshot(&record, &switches, types::Timestamp::now()).updates.awaits_boot, is_awaited);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_proof_names_what_keeps_its_host_from_booting() {
    let rig = Rig::after_first_installation().await;
    rig.site.request("maintenance", &[("operation", "power_off")]).await.unwrap();
    let running = rig.site.reconcile(settings());
    rig.site.until(1, "the power-off", |record| record.life.outcome.reason.contains("has turned the host off")).await;
    running.stop().await;
    let awaited = rig.pass().await.awaited_proofs;
    assert!(awaited[0].ends_with("it was turned off: run `sitectl host power host-1 on`"), "{awaited:?}");

    rig.site.put_alert("BmcLeakDetection", "Leak").await.unwrap();
    let awaited = rig.pass().await.awaited_proofs;
    assert!(awaited[0].ends_with("the end of its alert BmcLeakDetection"), "{awaited:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_component_that_shows_no_version_is_unread_and_keeps_its_trial_open() {
    let rig = Rig::after_first_installation().await;
    rig.site.vendor().set_property(&format!("/redfish/v1/UpdateService/FirmwareInventory/{BIOS}"), "/Version", "");
    rig.site.event("rebooted", &[]).await.unwrap();
    assert_eq!(rig.second_host().await, "untried, waits");
    assert!(rig.site.list_hosts().await[0].withheld.contains("FirmwareUnproven"));
    let switches = rules::Site { firmware_check: true, ..bare_site() };
    for (number, is_unread) in [(1, true), (2, false)] {
        let snapshot = app::facts::snapshot(&rig.site.record(number).await, &switches, types::Timestamp::now());
        assert_eq!(snapshot.updates.unread, is_unread);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unwell_host_proves_nothing_and_its_deletion_stops_that_file_until_an_operator_resumes() {
    let rig = Rig::after_first_installation().await;
    rig.site.put_alert("Thermal", "PreventAllocations").await.unwrap();
    rig.site.event("rebooted", &[]).await.unwrap();
    assert_eq!(rig.second_host().await, "untried, waits");

    rig.site.write(async |tx| tx.forget_host(&host(1)).await.unwrap()).await;
    assert_eq!(rig.second_host().await, "stopped, waits");
    rig.publish("2.7.5, built again");
    assert_eq!(rig.second_host().await, "untried, may begin");
    rig.publish("2.7.5");
    assert_eq!(rig.second_host().await, "stopped, waits");

    let resumed = rig.site.operators.resume_firmware_updates(Request::new(Default::default())).await.unwrap();
    assert_eq!(resumed.into_inner().updates, ["dell PowerEdge R760 uefi 2.7.5"]);
    assert_eq!(rig.second_host().await, "untried, may begin");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_proof_waits_until_the_parts_have_been_read_after_the_boot() {
    let rig = Rig::after_first_installation_with(rules::Site { sensors: true, ..bare_site() }).await;
    rig.site.event("rebooted", &[]).await.unwrap();
    assert_eq!(rig.second_host().await, "untried, waits");
    let awaited = rig.pass().await.awaited_proofs;
    assert!(awaited[0].contains("waits for the health of its parts to be read"), "{awaited:?}");

    rig.site.vendor().describe_parts();
    let mut sensors = super::sensors::watch(&rig.site).one_by_one();
    eventually("the proof", async || {
        sensors.pass().await.unwrap();
        rig.second_host().await == "proven, may begin"
    })
    .await;
}
