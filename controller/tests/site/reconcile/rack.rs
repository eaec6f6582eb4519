//! A rack of twenty hosts of all vendors, from discovery to tenants and back, through reprovisioning and out of
//! management, with BMCs that fail now and then.

use std::{sync::Arc, time::Duration};

use controller::{Timestamp, store::EventKind};
use proto::site::{self, site_server::Site as _, work_report::Report};
use testbed::VendorFaults;
use tokio::{task::JoinSet, time::sleep};
use tonic::Request;

use super::{
    firmware::{Shelf, version},
    vendors::locks,
};
use crate::support::{DiscoveryImage, MachineBmcs, ManagedSite, UEFI_PASSWORD, dpu, eventually, host};

const VENDORS: [&str; 6] = ["dell", "hpe", "lenovo", "supermicro", "grace", "generic"];
const HOSTS: usize = 20;
/// Hosts whose BIOS takes half of its settings at first: without DPUs, so that they are not the last ones.
const HALF_SET_UP: [usize; 3] = [13, 14, 18];
/// Seconds after which one part of the rack's life counts as stuck.
const LONGEST: usize = 400;

struct Rack {
    site: ManagedSite,
    machines: Vec<MachineBmcs>,
}

impl Rack {
    async fn host_runs(self: Arc<Self>, n: usize) {
        let mut image = DiscoveryImage::default();
        loop {
            sleep(Duration::from_millis(300)).await;
            image.look(&self.site, n, &self.machines[n - 1].host).await;
        }
    }

    /// The agents of a host's DPUs run what they are told.
    async fn dpus_run(self: Arc<Self>, n: usize) {
        loop {
            sleep(Duration::from_secs(1)).await;
            for place in 0..self.machines[n - 1].dpus.len() {
                self.site.acknowledge(&dpu(n, place)).await;
            }
        }
    }

    /// Services of the site do what they are asked for.
    async fn services_work(self: Arc<Self>) {
        let operators = &self.site.operators;
        loop {
            sleep(Duration::from_millis(200)).await;
            let open = operators.list_work(Request::new(site::ListWorkRequest::default())).await.unwrap().into_inner();
            let own = open.orders.into_iter().filter(|order| !order.action.starts_with("scout."));
            for order in own.filter(|order| order.status == "offered") {
                let take = site::TakeWorkRequest { order: order.id, holder: "service".into(), lease_seconds: 60 };
                let Ok(taken) = operators.take_work(Request::new(take)).await else { continue };
                let taken = taken.into_inner();
                let suppressed = taken.action.starts_with("suppress.");
                let done = Some(Report::Done(site::WorkDone::default()));
                let report = site::WorkReport { order: taken.id, lease: taken.lease, report: done };
                operators.report_work(Request::new(report)).await.unwrap();
                if suppressed {
                    self.dhcp_is_silent(&taken.host).await;
                }
            }
        }
    }

    /// The DHCP service has refused an address to each port of a host.
    async fn dhcp_is_silent(&self, name: &str) {
        let n = name.trim_start_matches("host-").parse().unwrap();
        let record = self.site.record(n).await;
        let of_dpus = record.dpus.iter().flat_map(|dpu| [&dpu.oob_mac, &dpu.bmc.mac]);
        for mac in [&record.host.bmc.mac].into_iter().chain(of_dpus) {
            self.site.event_of(n, "dhcp_suppressed", &[("mac", mac)]).await.unwrap();
        }
    }

    fn boots(&self, hosts: &[usize]) -> Vec<u32> {
        hosts.iter().map(|n| self.machines[n - 1].host.boots()).collect()
    }

    /// Now and then a BMC is slow, away, or answers badly.
    async fn bmcs_fail(self: Arc<Self>, mut random: fastrand::Rng) {
        let bmcs: Vec<_> = self.machines.iter().flat_map(|it| [&it.host].into_iter().chain(&it.dpus)).collect();
        loop {
            let bmc = random.choice(&bmcs).unwrap();
            let fault: fn(&mut VendorFaults) = *random
                .choice(&[
                    (|it| it.slow_secs = 0.3) as fn(&mut VendorFaults),
                    |it| it.down = true,
                    |it| it.errors = 2,
                    |it| it.drops = 2,
                    |it| it.stale_etags = 1,
                ])
                .unwrap();
            bmc.set_faults(fault);
            sleep(Duration::from_millis(random.u64(100..600))).await;
            bmc.set_faults(|it| (it.slow_secs, it.down, it.errors, it.drops, it.stale_etags) = (0.0, false, 0, 0, 0));
        }
    }

    /// The first set-up of a host's BIOS takes effect by halves.
    async fn bios_fails(self: Arc<Self>, n: usize) {
        self.machines[n - 1].host.set_faults(|faults| faults.halves_attributes = true);
        while self.passed(n, "HostInit/WaitingForBiosJob/HandleBiosJobFailure").await == 0 {
            sleep(Duration::from_millis(300)).await;
        }
        self.machines[n - 1].host.set_faults(|faults| faults.halves_attributes = false);
    }

    /// How often a host has entered a state.
    async fn passed(&self, n: usize, state: &str) -> usize {
        self.site.path(n).await.iter().filter(|passed| *passed == state).count()
    }

    /// Hosts get new firmware, their DPUs are installed again, and they return to their state as they left it.
    async fn reprovision(&self, hosts: &[usize], state: &str) {
        for n in hosts {
            for request in ["dpu_reprovision", "host_reprovision"] {
                self.site.request_of(*n, request, &[("approved", "true")]).await.unwrap();
            }
        }
        self.until_all(hosts, state).await;
        for &n in hosts {
            let (bmc, (id, new)) = (&self.machines[n - 1].host, new_uefi(vendor(n)));
            let path = self.site.path(n).await;
            let installs = path.iter().filter(|state| *state == "DPUReprovision/RebootHost").count();
            let found = (version(bmc, id), installs, locks(vendor(n), bmc));
            assert_eq!(found, (new.to_owned(), 1, true), "host-{n}, {}: {path:#?}", vendor(n));
        }
    }

    /// Waits until these hosts are in a state without open requests, and fails with what the others wait for.
    async fn until_all(&self, hosts: &[usize], state: &str) {
        let mut away = Vec::new();
        for _ in 0..LONGEST {
            sleep(Duration::from_secs(1)).await;
            away.clear();
            for n in hosts {
                let record = self.site.record(*n).await;
                let life = &record.life;
                if life.state.as_str() != state || !record.requests.is_empty() {
                    away.push(format!("host-{n}, {}: {}: {}", vendor(*n), life.state, life.outcome.reason));
                }
            }
            if away.is_empty() {
                return;
            }
        }
        panic!("these are not in {state} after {LONGEST} s: {away:#?}");
    }
}

fn vendor(n: usize) -> &'static str {
    VENDORS[n % VENDORS.len()]
}

/// Each vendor has hosts with two DPUs, with one, and without.
fn dpus(n: usize) -> usize {
    2 - (n - 1) / VENDORS.len() % 3
}

/// The inventory id of a vendor's UEFI firmware, and the version that its hosts are to get.
fn new_uefi(vendor: &str) -> (&'static str, &'static str) {
    match vendor {
        "dell" => ("Installed-159-2.1.5__BIOS.Setup.1-1", "2.7.5"),
        "hpe" => ("2", "2.10"),
        "lenovo" => ("UEFI", "3.30"),
        "supermicro" => ("BIOS", "2.5"),
        "grace" => ("HGX_FW_CPU_0", "02.04.07"),
        _ => ("BIOS", "P79 v1.50"),
    }
}

fn catalogue(shelf: &Shelf) -> String {
    let entry = |vendor| {
        let (id, version) = new_uefi(vendor);
        let file = match vendor {
            "hpe" => format!("{{url: 'https://files.site.example/{id}@{version}'}}"),
            _ => shelf.file(vendor, id, version),
        };
        let uefi = format!("{{component: uefi, inventory: '{id}', version: '{version}', files: [{file}]}}");
        format!("- {{vendor: {vendor}, components: [{{component: bmc, version: any}}, {uefi}]}}\n")
    };
    format!("dpus: [{{versions: {{bmc: BF-24.10-17}}}}]\nhosts:\n{}", VENDORS.map(entry).concat())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "a large site"]
async fn every_host_of_a_rack_ends_where_it_should() {
    let seed = std::env::var("RACK_SEED").map_or(1, |seed| seed.parse().unwrap());
    println!("RACK_SEED={seed}");
    let plan: Vec<(&str, usize)> = (1..=HOSTS).map(|n| (vendor(n), dpus(n))).collect();
    let (site, machines) = ManagedSite::rack(&plan).await;
    let rack = Arc::new(Rack { site, machines });
    let shelf = Shelf::new();
    let mut world = JoinSet::new();
    for n in HALF_SET_UP {
        world.spawn(Arc::clone(&rack).bios_fails(n));
    }
    let running = rack.site.reconcile(shelf.settings(&catalogue(&shelf)));
    for n in 1..=HOSTS {
        world.spawn(Arc::clone(&rack).host_runs(n));
        world.spawn(Arc::clone(&rack).dpus_run(n));
    }
    world.spawn(Arc::clone(&rack).services_work());
    world.spawn(Arc::clone(&rack).bmcs_fail(fastrand::Rng::with_seed(seed)));

    let all: Vec<usize> = (1..=HOSTS).collect();
    rack.until_all(&all, "Ready").await;
    for n in HALF_SET_UP {
        assert_eq!(rack.passed(n, "HostInit/WaitingForBiosJob/HandleBiosJobFailure").await, 1, "host-{n}");
    }
    let has_lock = |n: usize| !matches!(vendor(n), "generic" | "grace");
    for n in all.iter().filter(|n| has_lock(**n)) {
        assert_eq!(locks(vendor(*n), &rack.machines[n - 1].host), *n != HOSTS, "host-{n}, {}", vendor(*n));
    }
    for n in &all {
        let expected = if vendor(*n) == "generic" { "" } else { UEFI_PASSWORD };
        let (password, changes) = (rack.machines[n - 1].host.uefi_password(), rack.machines[n - 1].host.changes());
        assert_eq!(password, expected, "host-{n}, {}: {:#?}\n{changes:#?}", vendor(*n), rack.site.path(*n).await);
    }

    // Tenants come to those that have a DPU.
    let vpc = rack.site.vpc("blue", &["10.20.0.0/24"]).await;
    let rented: Vec<usize> = all.iter().copied().filter(|n| dpus(*n) > 0).collect();
    let before = rack.boots(&rented);
    let mut instances = Vec::new();
    for n in &rented {
        instances.push(rack.site.rent(*n, &vpc).await.id.unwrap());
    }
    rack.until_all(&rented, "Assigned/Ready").await;
    let once: Vec<u32> = before.iter().map(|boots| boots + 1).collect();
    assert_eq!(rack.boots(&rented), once, "each is restarted once for its tenant");
    rack.reprovision(&[1, 2, 3, 4, 5, 6], "Assigned/Ready").await;
    // What a former cleaning has left must end no wait of this one.
    for n in &rented {
        rack.site.clean(*n).await;
        rack.site.event_of(*n, "bmc.boss_job_state", &[("value", "completed")]).await.unwrap();
        rack.site.event_of(*n, "discovered", &[]).await.unwrap();
    }
    for instance in &instances {
        rack.site.release(instance).await.unwrap();
    }
    rack.until_all(&all, "Ready").await;
    for n in &rented {
        let mut tx = rack.site.store.read().await.unwrap();
        let (history, events) = (tx.history(&host(*n), 250).await.unwrap(), tx.events(&host(*n)).await.unwrap());
        for (state, report) in [
            ("WaitingForCleanup/HostCleanup", EventKind::Cleaned),
            ("BomValidating/UpdatingInventory", EventKind::Discovered),
        ] {
            let entered: Timestamp = history.iter().find(|step| step.to.as_str() == state).unwrap().at;
            let reported = events.iter().find(|event| event.kind == report).unwrap().at;
            assert!(entered < reported, "host-{n} has left {state} on an older report");
        }
    }
    assert_eq!(rack.site.instance_addresses().await, [""; 0], "all addresses are free again");

    // Erased once, and one volume made.
    for n in [6, 12] {
        let changes = rack.machines[n - 1].host.changes();
        let of = |end: &str| changes.iter().filter(|change| change.ends_with(end)).count();
        assert_eq!((of("DellStorage.ControllerDrivesDecommission"), of("/Volumes")), (1, 1), "host-{n}: {changes:#?}");
    }

    rack.reprovision(&[7, 8, 9, 10, 11, 12], "Ready").await;

    // One of each vendor leaves.
    let leaving: Vec<usize> = (1..=VENDORS.len()).collect();
    let forgetful = &rack.machines[0].dpus[0];
    let installs = || forgetful.changes().iter().filter(|change| change.ends_with("SimpleUpdate")).count();
    let before = installs();
    forgetful.set_faults(|faults| faults.forgets_tasks = true);
    for n in &leaving {
        rack.site.request_of(*n, "decommission", &[]).await.unwrap();
    }
    rack.until_all(&[1], "Decommissioning/DeconfiguringDpus/WaitForInstallComplete").await;
    eventually("the forgotten installation to be repeated", async || installs() > before + 1).await;
    forgetful.set_faults(|faults| faults.forgets_tasks = false);
    rack.until_all(&leaving, "Decommissioning/Decommissioned").await;
    for n in &leaving {
        let bmc = &rack.machines[n - 1].host;
        assert_eq!(bmc.uefi_password(), "", "host-{n}, {}", vendor(*n));
        assert!(!has_lock(*n) || !locks(vendor(*n), bmc), "host-{n}, {}", vendor(*n));
        let factory = if vendor(*n) == "dell" { "calvin" } else { "on-the-label" };
        assert_eq!(bmc.password(), factory, "host-{n}, {}", vendor(*n));
        assert_eq!(rack.site.record(*n).await.host.bmc.password, "", "host-{n}");
        for (bmc, known) in rack.machines[n - 1].dpus.iter().zip(rack.site.record(*n).await.dpus) {
            let found = [bmc.uefi_password(), bmc.password(), known.bmc.password];
            assert_eq!(found, ["bluefield", "on-the-label", ""], "{}", known.name);
        }
    }
    rack.until_all(&all[VENDORS.len()..], "Ready").await;
    running.stop().await;

    let log = testbed::recorded_log();
    assert!(log.contains("host moved"), "the log is that of the controller");
    testbed::check_no_password(log.as_bytes()).unwrap();
}
