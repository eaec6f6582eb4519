//! Faults of hosts' parts: from a BMC to the alert, and to who gets the host.

use std::{sync::Arc, time::Duration};

use app::{drivers::Driver as _, sensors::SensorWatch};
use controller::{Redfish, RedfishSettings};
use fleet::{Config, FindingId, hardware::KnownFaults};
use testbed::VendorBmc;

use crate::support::{DAMAGED, ManagedSite, bare_site, eventually, host, new_hosts, repair_finding, vendor_at};

struct Watched {
    site: ManagedSite,
    watch: SensorWatch,
}

impl Watched {
    /// Three free hosts in one rack.
    async fn start() -> Self {
        let (mut hosts, mut bmcs) = (new_hosts(3), Vec::new());
        for host in &mut hosts {
            let bmc = VendorBmc::start("hpe").await.unwrap();
            bmc.describe_parts();
            (host.bmc, host.state, host.rack) = (vendor_at(bmc.url()), "Ready".into(), Some("r1".into()));
            bmcs.push(bmc);
        }
        let site =
            ManagedSite::of_hosts(&hosts, bmcs).await.with_boot_switches(rules::Site { sensors: true, ..bare_site() });
        for n in 1..=3 {
            site.acknowledge_all(n).await;
        }
        Self { watch: watch(&site), site }
    }

    /// The alerts of hardware that each host has.
    async fn alerts(&self) -> Vec<String> {
        let is_own = |probe: &&str| ["Leak", "Part", "Sensor"].iter().any(|word| probe.contains(word));
        let hosts = self.site.list_hosts().await;
        hosts
            .iter()
            .map(|host| Vec::from_iter(host.alerts.iter().map(String::as_str).filter(is_own)).join(" "))
            .collect()
    }

    async fn until(&mut self, expected: [&str; 3]) {
        eventually(&format!("the alerts {expected:?}"), async || {
            self.watch.pass().await.unwrap();
            self.alerts().await == expected
        })
        .await;
    }

    /// Runs so many more passes of both kinds for each host.
    async fn passes(&mut self, count: u64, is_full: bool) {
        let figures = self.watch.figures();
        let done =
            || Some(figures.lock().unwrap()).map_or(0, |it| if is_full { it.full_passes } else { it.quick_passes });
        let goal = done() + 3 * count;
        while done() < goal {
            self.watch.pass().await.unwrap();
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }
}

fn watch(site: &ManagedSite) -> SensorWatch {
    let settings = Config::parse("c", "[sensors]\ninterval_secs = 0.05\nfull_interval_secs = 0.1").unwrap().sensors;
    SensorWatch::new(&site.app, Arc::new(Redfish::new(&RedfishSettings::default()).unwrap()), settings)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leak_keeps_tenants_off_its_host_and_two_keep_them_off_the_rack() {
    let mut watched = Watched::start().await;
    watched.site.vendor_of(1).set_leak(true);
    watched.until(["Leak", "", ""]).await;
    let withheld = watched.site.list_hosts().await.remove(0).withheld;
    assert!(withheld.contains("Coolant leaks: leak_detector ColdPlate"), "{withheld}");
    watched.site.vendor_of(2).set_leak(true);
    watched.until(["Leak RackLeak", "Leak RackLeak", "RackLeak"]).await;
    assert!(watched.site.list_hosts().await.iter().all(|host| !host.withheld.is_empty()));
    (1..=2).for_each(|n| watched.site.vendor_of(n).set_leak(false));
    watched.until(["", "", ""]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_fault_outlasts_a_silent_bmc_and_a_restart_and_readings_write_nothing() {
    let mut watched = Watched::start().await;
    let bmc = watched.site.vendor();
    bmc.set_drive_failing(true);
    watched.until(["CriticalPart", "", ""]).await;
    let revision = async |watched: &Watched| watched.site.store.cached().await.unwrap().revision();
    let (known, before) = (KnownFaults::of(&watched.site.record(1).await), revision(&watched).await);
    bmc.set_temperature(31.5);
    watched.watch = watch(&watched.site);
    watched.passes(2, true).await;
    assert_eq!(revision(&watched).await, before);

    bmc.set_faults(|faults| faults.errors = u32::MAX);
    eventually("the BMC to count as unread", async || {
        watched.passes(1, false).await;
        let record = watched.site.record(1).await;
        record.finding(&record.host.id, FindingId::SENSORS_UNREAD).is_some()
    })
    .await;
    assert_eq!(KnownFaults::of(&watched.site.record(1).await), known);
    bmc.set_faults(|faults| faults.errors = 0);
    bmc.set_drive_failing(false);
    watched.until(["", "", ""]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unreadable_faults_are_not_replaced_until_they_are_repaired() {
    let mut watched = Watched::start().await;
    let name = FindingId::PART_FAULTS.name();
    watched.site.put_raw_finding(&host(1), name, DAMAGED).await;
    watched.site.vendor_of(1).set_leak(true);
    watched.passes(3, false).await;
    assert_eq!(watched.site.raw_finding(&host(1), name).await, DAMAGED);
    repair_finding(&watched.site.app, 1).await.unwrap();
    watched.until(["Leak", "", ""]).await;
}
