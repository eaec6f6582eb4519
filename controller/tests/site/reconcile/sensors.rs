//! Faults of hosts' parts: from a BMC to the alert, and to who gets the host.

use std::{fs, sync::Arc, time::Duration};

use app::{
    drivers::Driver as _,
    ops::{Caller, OpError, Role},
    sensors::SensorWatch,
};
use controller::{Redfish, RedfishSettings};
use fleet::{
    Config, FindingId,
    hardware::{KnownDetectors, KnownFaults, KnownParts},
};
use proto::site::{AcceptPartsRequest, WaiveFaultRequest};
use serde_json::json;
use testbed::VendorBmc;

use crate::support::{
    DAMAGED, ManagedSite, bare_site, copy_pack, eventually, host, new_hosts, repair_finding, vendor_at,
};

const DETECTORS: &str = "/redfish/v1/Chassis/Tray/ThermalSubsystem/LeakDetection/LeakDetectors";
const THERMAL: &str = "/redfish/v1/Chassis/Tray/Thermal";
const DETECTOR: &str = "leak_detector ColdPlate";

struct Watched {
    site: ManagedSite,
    watch: SensorWatch,
}

impl Watched {
    /// Three free hosts in one rack, whose faults end without a quiet time.
    async fn start() -> Self {
        Self::with_rules("seconds(0)", "false").await
    }

    /// The same with this quiet time, and this body of `is_false_alarm`. Each host has been read once.
    async fn with_rules(quiet_time: &str, false_alarm: &str) -> Self {
        let directory = testbed::test_dir();
        let pack = directory.path().join("rules");
        copy_pack(&pack);
        let edit = |file: &str, before: &str, old: &str, new: &str| {
            let path = pack.join(file);
            let text = fs::read_to_string(&path).unwrap();
            assert!(text.contains(&format!("{before}{old}")));
            fs::write(path, text.replace(&format!("{before}{old}"), &format!("{before}{new}"))).unwrap();
        };
        edit("site.rhai", "\"fault_quiet_time\", ", "minutes(3)", quiet_time);
        edit("health.rhai", "fn is_false_alarm(h, part) {\n    ", "false", false_alarm);
        let (mut hosts, mut bmcs) = (new_hosts(3), Vec::new());
        for host in &mut hosts {
            let bmc = VendorBmc::start("hpe").await.unwrap();
            bmc.describe_parts();
            bmc.add("/redfish/v1/Chassis/Tray", &json!({ "Thermal": { "@odata.id": THERMAL } }));
            bmc.add(THERMAL, &json!({ "Fans": fans(&[("Fan1", "Enabled"), ("Fan2", "Enabled"), ("Fan3", "Absent")]) }));
            (host.bmc, host.state, host.rack) = (vendor_at(bmc.url()), "Ready".into(), Some("r1".into()));
            bmcs.push(bmc);
        }
        let site = ManagedSite::of_hosts_under(pack, &hosts, bmcs)
            .await
            .with_boot_switches(rules::Site { sensors: true, ..bare_site() });
        for n in 1..=3 {
            site.acknowledge_all(n).await;
        }
        let mut watched = Self { watch: watch(&site), site };
        for n in 1..=3 {
            watched.until_host(n, |record| KnownDetectors::FINDING.of(record).is_some()).await;
            watched.until_host(n, |record| KnownParts::FINDING.of(record).is_some()).await;
        }
        watched
    }

    async fn until_host(&mut self, n: usize, holds: impl Fn(&fleet::HostRecord) -> bool) {
        eventually("the findings of a host", async || {
            self.watch.pass().await.unwrap();
            holds(&self.site.record(n).await)
        })
        .await;
    }

    async fn waive(&self, part: &str, reason: &str, withdraw: bool) -> Result<(), OpError> {
        let author = store::Author { name: "ops".into(), reason: reason.into(), ..Default::default() };
        let request = WaiveFaultRequest { host: "host-1".into(), part: part.into(), withdraw };
        self.site.app.operations().waive_fault(&Caller::new(Role::Operator, Some(author)), &request).await
    }

    /// The alerts of hardware that each host has.
    async fn alerts(&self) -> Vec<String> {
        let is_own = |probe: &&str| ["Leak", "Part", "Sensor", "Ecc"].iter().any(|word| probe.contains(word));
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

/// Returns a list of fans, each given by its name and its state.
fn fans(fans: &[(&str, &str)]) -> serde_json::Value {
    fans.iter().map(|(name, state)| json!({ "Name": name, "Status": { "State": state } })).collect()
}

pub(super) fn watch(site: &ManagedSite) -> SensorWatch {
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
async fn the_example_turns_a_whole_leaking_rack_off_rented_or_not() {
    let mut watched = Watched::start().await;
    super::site_steps::apply(&watched.site, super::site_steps::example("leak")).await;
    watched.site.create_instance(1, &watched.site.create_vpc().await).await;
    watched.site.put_in_use().await;
    (1..=3).for_each(|n| watched.site.vendor_of(n).set_leak(true));
    watched.until(["Leak RackLeak"; 3]).await;
    let site = &watched.site;
    let running = site.reconcile(controller::ReconcileSettings {
        site: rules::Site { sensors: true, ..bare_site() },
        interlocks: fleet::InterlockSettings::default(),
        ..crate::support::settings()
    });
    eventually("all hosts to be off", async || site.list_hosts().await.iter().all(|host| host.power == "off")).await;
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rented_host_that_leaks_needs_attention_at_once() {
    let mut watched = Watched::start().await;
    watched.site.create_instance(1, &watched.site.create_vpc().await).await;
    watched.site.put_in_use().await;
    watched.site.vendor_of(1).set_leak(true);
    watched.until(["Leak", "", ""]).await;
    let listed = watched.site.list_hosts().await.remove(0);
    assert!(listed.headline.starts_with("alert Leak: Coolant leaks: leak_detector ColdPlate"), "{listed:?}");
    assert_eq!([listed.trouble, listed.gist], ["alerting", "alert Leak"]);
    assert!(watched.site.explain(1).await.alerts.iter().any(|alert| alert.probe == "Leak"));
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

fn why_unread(record: &fleet::HostRecord) -> &str {
    record.finding(&record.host.id, FindingId::SENSORS_UNREAD).map_or("", |found| found.value.as_str().unwrap())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leak_outlasts_its_detector_until_an_operator_waives_it() {
    let mut watched = Watched::start().await;
    let bmc = watched.site.vendor();
    bmc.set_leak(true);
    watched.until(["Leak", "", ""]).await;
    let members = bmc.property(DETECTORS, "/Members").unwrap();
    bmc.set_property(DETECTORS, "/Members", json!([]));
    watched.watch = watch(&watched.site);
    watched.until_host(1, |record| why_unread(record).contains(DETECTOR)).await;
    assert_eq!(watched.alerts().await, ["Leak", "", ""]);

    assert!(watched.waive(DETECTOR, "", false).await.unwrap_err().to_string().contains("needs a reason"));
    assert!(watched.waive("ColdPlate", "dry", false).await.unwrap_err().to_string().contains(DETECTOR));
    watched.waive(DETECTOR, "dry", false).await.unwrap();
    assert_eq!(watched.alerts().await, ["", "", ""]);
    watched.waive(DETECTOR, "", true).await.unwrap();
    assert_eq!(watched.alerts().await, ["Leak", "", ""]);
    watched.waive(DETECTOR, "dry", false).await.unwrap();
    watched.until_host(1, |record| why_unread(record).is_empty() && KnownFaults::of(record).all().is_empty()).await;

    // The waiver has ended with its fault.
    bmc.set_property(DETECTORS, "/Members", members);
    watched.until(["Leak", "", ""]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_flapping_leak_is_one_fault_and_an_ignored_one_counts_nowhere() {
    let mut watched = Watched::with_rules("days(1)", r#"h.host.name == "host-2""#).await;
    watched.site.vendor_of(2).set_leak(true);
    watched.until_host(2, |record| KnownFaults::of(record).all().iter().any(|known| known.is_ignored)).await;
    for is_wet in [true, false, true, false] {
        watched.site.vendor_of(1).set_leak(is_wet);
        let is_noted = |known: &fleet::hardware::KnownFault| known.quiet_since.is_none() == is_wet;
        watched.until_host(1, |record| KnownFaults::of(record).all().iter().any(is_noted)).await;
        assert_eq!(watched.alerts().await, ["Leak", "", ""]);
    }
    assert_eq!(watched.watch.figures().lock().unwrap().hosts["leak"], 1);
    let events = watched.site.store.read().await.unwrap().acts("", "", Default::default(), 99).await.unwrap();
    assert_eq!(events.iter().filter(|event| event.what.contains("hardware fault")).count(), 1, "{events:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_is_skipped_or_read_in_part_counts_as_unread() {
    let mut watched = Watched::start().await;
    watched.site.put_raw_finding(&host(1), FindingId::LOGINS_DELETED.name(), true).await;
    watched.site.vendor_of(2).set_property("/redfish/v1/Chassis/Tray/Drives", "/Members", "no list");
    watched.until_host(1, |record| why_unread(record).contains("have been deleted")).await;
    watched.until_host(2, |record| why_unread(record).contains("/Tray/Drives")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_gpu_without_ecc_withholds_its_host() {
    const PROCESSORS: &str = "/redfish/v1/Systems/1/Processors";
    const GPU: &str = "/redfish/v1/Systems/1/Processors/GPU0";
    let mut watched = Watched::start().await;
    let bmc = watched.site.vendor();
    let ecc = |is_on: bool| json!({ "MemorySummary": { "ECCModeEnabled": is_on } });
    bmc.add(GPU, &json!({ "ProcessorType": "GPU", "Status": { "Health": "OK", "State": "Enabled" } }));
    bmc.add(GPU, &ecc(false));
    bmc.add(PROCESSORS, &json!({ "Members": [{ "@odata.id": GPU }] }));
    bmc.add("/redfish/v1/Systems/1", &json!({ "Processors": { "@odata.id": PROCESSORS } }));
    watched.until(["GpuEccOff", "", ""]).await;
    assert!(watched.site.list_hosts().await.remove(0).withheld.contains("GPU0"));
    bmc.add(GPU, &ecc(true));
    watched.until(["", "", ""]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_fan_is_critical_until_it_is_replaced_waived_or_accepted() {
    let mut watched = Watched::start().await;
    watched.site.vendor_of(1).set_property(THERMAL, "/Fans/0/Status/State", "Absent");
    for n in [2, 3] {
        watched.site.vendor_of(n).set_property(THERMAL, "/Fans", fans(&[("Fan2", "Enabled")]));
    }
    watched.until(["CriticalPart"; 3]).await;
    for host in watched.site.list_hosts().await {
        assert!(host.withheld.ends_with("critical: sensor Fan1 (it is missing)"), "{}", host.withheld);
    }

    watched.waive("sensor Fan1", "not needed", false).await.unwrap();
    let request = AcceptPartsRequest { host: "host-2".into(), missing: true, ..Default::default() };
    watched.site.app.operations().accept_parts(&Caller::new(Role::Operator, None), &request).await.unwrap();
    watched.site.vendor_of(3).set_property(THERMAL, "/Fans", fans(&[("Left", "Enabled"), ("Right", "Enabled")]));
    watched.passes(2, true).await;
    for n in 1..=3 {
        watched.until_host(n, |record| KnownFaults::of(record).all().is_empty()).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_resource_that_was_never_readable_hides_no_lost_fan() {
    const POWER: &str = "/redfish/v1/Chassis/Tray/Power";
    let mut watched = Watched::start().await;
    let bmc = watched.site.vendor_of(1);
    bmc.set_faults(|faults| faults.garbled = Some("/Power".into()));
    bmc.add(POWER, &json!({}));
    bmc.add("/redfish/v1/Chassis/Tray", &json!({ "Power": { "@odata.id": POWER } }));
    let all = [("Fan1", "Enabled"), ("Fan2", "Enabled"), ("Fan3", "Enabled")];
    let lacks_fan = |record: &fleet::HostRecord| {
        KnownFaults::of(record).all().iter().any(|known| known.fault.part == "sensor Fan3")
    };
    watched.passes(2, true).await;
    watched.site.vendor_of(1).set_property(THERMAL, "/Fans", fans(&all));
    watched.passes(3, true).await;

    watched.site.vendor_of(1).set_property(THERMAL, "/Fans", fans(&all[..2]));
    watched.until_host(1, lacks_fan).await;
    watched.site.vendor_of(1).set_property(THERMAL, "/Fans", fans(&all));
    watched.until_host(1, |record| !lacks_fan(record)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_boot_is_read_once_all_that_was_readable_before_has_been_read_again() {
    const POWER: &str = "/redfish/v1/Chassis/Tray/Power";
    let mut watched = Watched::start().await;
    let switches = rules::Site { sensors: true, ..bare_site() };
    let is_read = |record: &fleet::HostRecord| {
        app::facts::snapshot(record, &switches, types::Timestamp::now()).sensors.unread_boot_at.is_none()
    };
    let boot = async |watched: &Watched| {
        let at = types::Timestamp::now();
        let event = fleet::Event { kind: fleet::EventKind::Rebooted, at, arguments: Default::default() };
        watched.site.write(async |tx| tx.put_event(&host(1), &event).await.unwrap()).await;
        assert!(!is_read(&watched.site.record(1).await));
    };

    // The fault that a boot has brought is stored before the host counts as read.
    watched.site.vendor_of(1).set_drive_failing(true);
    boot(&watched).await;
    watched.until_host(1, is_read).await;
    assert!(!KnownFaults::of(&watched.site.record(1).await).all().is_empty());

    // A resource that has never been readable holds nothing.
    watched.site.vendor_of(1).add("/redfish/v1/Chassis/Tray", &json!({ "Power": { "@odata.id": POWER } }));
    watched.site.vendor_of(1).add(POWER, &json!({}));
    watched.site.vendor_of(1).set_faults(|faults| faults.garbled = Some("/Power".into()));
    boot(&watched).await;
    watched.until_host(1, is_read).await;

    watched.site.vendor_of(1).set_faults(|faults| faults.garbled = Some("/Thermal".into()));
    boot(&watched).await;
    watched.passes(4, true).await;
    assert!(!is_read(&watched.site.record(1).await));
}
