//! What a call costs does not grow with the site: counted in statements, rows and decisions, not in time.

use std::{sync::Arc, time::Duration};

use controller::{
    ReconcileCounters, ReconcileSettings, Redfish, RedfishSettings, RuleSettings, Site, SiteFile, Timestamp, add_hosts,
    check_hosts,
    store::{Event, EventKind, Finding, NewHost, Store},
};
use proto::forge::{BatchInstanceAllocationRequest, forge_server::Forge as _};
use tokio::{
    sync::{oneshot, watch},
    task::JoinHandle,
};

use crate::support::{
    Database, TestSite, acknowledgement, allocation, dpu, eventually, host, interface, rule_settings, site_text,
};

on_each_database! {
    a_call_costs_the_same_once_the_site_has_grown,
}

/// One host in so many has an instance, in a VPC of its own.
const RENTED: usize = 10;
/// Hosts whose DPUs are asked: with an instance, and without.
const ASKED: [usize; 4] = [10, 20, 1, 2];
/// A host that nobody asks for.
const OTHER: usize = 3;

/// Statements, rows and decisions of some calls.
type Cost = [u64; 3];

struct GrowingSite {
    site: TestSite,
    hosts: usize,
    counters: Arc<ReconcileCounters>,
    sweeps: watch::Receiver<u32>,
    stop: oneshot::Sender<()>,
    reconciler: JoinHandle<()>,
}

impl GrowingSite {
    /// No hosts yet, and a reconciler that looks at those that are marked.
    async fn start(database: &Database, options: rules::LoadOptions) -> Self {
        Self::sweeping(database, options, Duration::from_secs(3600)).await
    }

    async fn sweeping(database: &Database, options: rules::LoadOptions, sweep: Duration) -> Self {
        let store = Store::open(&database.url).await.unwrap();
        let network = SiteFile::parse("site.yaml", &large_site(0)).unwrap().network.map(Arc::new);
        let site = Site::open(store, network, RuleSettings { options, ..rule_settings() }).await.unwrap();
        let bmc = Arc::new(Redfish::new(&RedfishSettings::default()).unwrap());
        let (swept, sweeps) = watch::channel(0);
        let reconciler = site
            .reconciler(bmc, ReconcileSettings { sweep, ..site.reconcile_settings() })
            .on_sweep(move || swept.send_modify(|sweeps| *sweeps += 1));
        let counters = reconciler.counters();
        let (stop, stopped) = oneshot::channel::<()>();
        let reconciler = tokio::spawn(reconciler.run(async {
            let _ = stopped.await;
        }));
        Self { site: TestSite::of(&site), hosts: 0, counters, sweeps, stop, reconciler }
    }

    async fn grow(&mut self, hosts: usize) {
        let file = SiteFile::parse("site.yaml", &large_site(hosts)).unwrap();
        let new = check_hosts(&file.hosts, &"Ready".into()).unwrap().into_iter();
        // Nobody answers for their BMCs, so they have none.
        let new: Vec<_> = new.map(|host| NewHost { bmc: Default::default(), ..host }).collect();
        add_hosts(&self.site.store, Some(&self.site.network), &new, Timestamp::now()).await.unwrap();
        for n in (self.hosts + 1..=hosts).filter(|n| n % RENTED == 0) {
            self.site.acknowledge_all(n).await;
            let vpc = self.site.vpc(&format!("vpc-{n}"), &[&format!("10.64.{}.0/24", n / RENTED)]).await;
            self.site.rent(n, &vpc).await;
            self.site.put_in_state(&host(n), "Assigned/Ready").await;
            self.site.use_admin_network(&host(n), false).await;
            self.site.acknowledge_all(n).await;
        }
        self.hosts = hosts;
        self.quiet().await;
    }

    /// Waits until all hosts that are marked by now have been looked at.
    async fn quiet(&self) {
        let looked_at = || self.counters.figures().decisions + self.counters.figures().unchanged;
        let before = looked_at();
        self.site.dirty.mark(host(OTHER));
        let busy = || self.counters.figures().queued + self.counters.figures().running > 0;
        eventually("nothing to be left to decide", async || looked_at() > before && !busy()).await;
    }

    /// What polls cost, and reports that say what the last one said, with the decisions that follow.
    async fn costs(&self) -> [Cost; 2] {
        let used = || {
            let load = self.site.store.load();
            [load.statements(), load.rows(), self.counters.figures().decisions]
        };
        let mut costs = [Cost::default(); 2];
        for n in ASKED {
            let config = self.site.config(&dpu(n, 0)).await.unwrap();
            let status = acknowledgement(&dpu(n, 0), &config);
            self.site.report(status.clone()).await.unwrap();
            self.quiet().await;
            let before = used();
            self.site.config(&dpu(n, 0)).await.unwrap();
            let between = used();
            self.site.report(status).await.unwrap();
            self.quiet().await;
            let after = used();
            for place in 0..3 {
                costs[0][place] += between[place] - before[place];
                costs[1][place] += after[place] - between[place];
            }
        }
        costs
    }
}

pub(crate) fn large_site(hosts: usize) -> String {
    let text = site_text(hosts).replace("10.180.62.0/24", "10.32.0.0/16").replace("10.180.60.0/24", "10.33.0.0/16");
    // Ports 80 and 443 of one address are one BMC.
    text.replace("first: 100, last: 199", "first: 100, last: 4000")
        .replace("last: 4200000099", "last: 4200009999")
        .replace("127.0.0.1:", "127.0.0.1:1")
}

async fn a_call_costs_the_same_once_the_site_has_grown(database: &Database) {
    let mut site = GrowingSite::start(database, rules::LoadOptions::default()).await;
    site.grow(50).await;
    let small = site.costs().await;
    site.grow(1_000).await;
    let large = site.costs().await;
    assert_eq!(large, small, "statements, rows and decisions of polls, and of unchanged reports");
    assert_eq!(large, [[0; 3]; 2]);
    let _ = site.stop.send(());
    site.reconciler.await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_hosts_of_a_rush_of_allocations_are_decided() {
    const HOSTS: usize = 150;
    let database = Database::sqlite();
    let mut growing = GrowingSite::start(&database, rules::LoadOptions::default()).await;
    growing.grow(HOSTS).await;
    let (site, free) = (&growing.site, (1..=HOSTS).filter(|n| n % RENTED != 0));
    futures_util::future::join_all(free.clone().map(|n| site.acknowledge_all(n))).await;
    growing.quiet().await;
    let vpc = site.vpc("blue", &["10.65.0.0/16"]).await;
    let instance_requests = free.clone().map(|n| allocation(n, vec![interface(&vpc.prefixes[0])])).collect();
    let all = tonic::Request::new(BatchInstanceAllocationRequest { instance_requests });
    site.forge.allocate_instances(all).await.unwrap();
    for n in free {
        let state = async || site.store.read().await.unwrap().life(&host(n)).await.unwrap().state;
        eventually("its first decisions", async || state().await.as_str() == "Assigned/WaitingForNetworkConfig").await;
    }
    let _ = growing.stop.send(());
    growing.reconciler.await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sweep_looks_only_at_hosts_that_have_changed() {
    let database = Database::sqlite();
    let mut growing = GrowingSite::sweeping(&database, Default::default(), Duration::from_millis(300)).await;
    growing.grow(OTHER).await;
    let looks_in_three_sweeps = async || {
        let looks = || growing.counters.figures().decisions + growing.counters.figures().unchanged;
        let (before, end) = (looks(), *growing.sweeps.borrow() + 3);
        growing.sweeps.clone().wait_for(|sweeps| *sweeps >= end).await.unwrap();
        looks() - before
    };
    eventually("sweeps that look at no host", async || looks_in_three_sweeps().await == 0).await;
    let began = *growing.sweeps.borrow();
    // Nobody marks the host.
    let finding = Finding::new(rules::Bmc::vendor, "hpe", Timestamp::now());
    let before = growing.counters.figures().decisions;
    growing.site.write(async |tx| tx.put_finding(&host(1), &finding).await.unwrap()).await;
    eventually("its decision", async || growing.counters.figures().decisions > before).await;
    assert!(*growing.sweeps.borrow() < began + 60, "it was found only when all hosts were checked");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_is_left_alone_until_a_time_guard_is_really_due() {
    let timeouts = [("dpu_up_threshold".into(), 3), ("scout_reporting_timeout".into(), 12)].into();
    let database = Database::sqlite();
    let mut growing = GrowingSite::start(&database, rules::LoadOptions { timeouts, ..Default::default() }).await;
    growing.grow(OTHER).await;
    let (site, now) = (&growing.site, Timestamp::now());
    site.write(async |tx| {
        for n in 1..=OTHER {
            tx.put_finding(&host(n), &Finding::new(rules::Bmc::vendor, "hpe", now)).await.unwrap();
        }
        tx.put_event(&host(1), &Event { kind: EventKind::Seen, at: now, arguments: Default::default() }).await.unwrap();
    })
    .await;
    site.dirty.mark(host(2));
    site.acknowledge_all(1).await;
    growing.quiet().await;
    let looks = || growing.counters.figures().decisions + growing.counters.figures().unchanged;
    let before = looks();
    eventually("two thresholds to pass", async || {
        site.acknowledge_all(1).await;
        Timestamp::now().since(now) > Duration::from_secs(9)
    })
    .await;
    assert_eq!(looks(), before);
    let is_silent = async |machine| {
        let reports = site.store.read().await.unwrap().health_reports(&machine).await.unwrap();
        reports.iter().flat_map(|applied| &applied.report.alerts).any(|alert| alert.id == "HeartbeatTimeout")
    };
    eventually("the discovery image's alert", async || {
        site.acknowledge_all(1).await;
        is_silent(host(1)).await
    })
    .await;
    eventually("the alert of the one DPU that falls silent", async || {
        site.acknowledge(&dpu(1, 0)).await;
        is_silent(dpu(1, 1)).await
    })
    .await;
    assert!(!is_silent(dpu(1, 0)).await);
}
