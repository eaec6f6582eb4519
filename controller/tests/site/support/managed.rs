//! A site whose hosts have BMCs and are moved by the reconciler: a database file, the shipped rules, simulated BMCs, the
//! operators' interface, and agents that acknowledge when they are told to.

use std::{ops::Deref, path::PathBuf, sync::Arc, time::Duration};

use bmc::{Class, Secret};
use controller::{
    BmcQuery, Catalogue, ReconcileCounters, ReconcileFigures, ReconcileSettings, Reconciler, Redfish, RedfishSettings,
    RulePacks, RuleSettings, Site, SiteService,
    store::{Bmc, HostRecord, NewHost, Store, Vpc},
};
use proto::{
    common, forge, health,
    site::{self, site_server::Site as _},
};
use testbed::{BMC_PASSWORD, BMC_USER, BmcFaults, SimBmc, UEFI_PASSWORD, VendorBmc, until};
use tokio::{sync::oneshot, task::JoinHandle};
use tonic::{Request, Status};

use super::{
    DPUS, Database, PATIENCE, TestSite, bare_site, dpu, for_virtual, healthy, host, instance_config, interface,
    new_hosts, rule_settings, shipped_pack, site_network,
};

/// Each host's two DPUs have reported healthily once.
pub(crate) struct ManagedSite {
    pub(crate) app: Site,
    site: TestSite,
    pub(crate) operators: SiteService,
    bmcs: Vec<SimBmc>,
    dpu_bmcs: Vec<SimBmc>,
    vendors: Vec<VendorBmc>,
    pub(crate) packs: Arc<RulePacks>,
    pub(crate) database: Database,
    drain: u64,
}

impl Deref for ManagedSite {
    type Target = TestSite;

    fn deref(&self) -> &TestSite {
        &self.site
    }
}

/// A running reconciler.
pub(crate) struct Running {
    /// The daemon keeps one, too, to go on after it had to leave the hosts alone.
    reconciler: Reconciler,
    pub(crate) counters: Arc<ReconcileCounters>,
    pub(crate) bmc_query: BmcQuery,
    stop: oneshot::Sender<()>,
    task: JoinHandle<()>,
}

impl Running {
    pub(crate) fn cycles(&self) -> app::CycleFigures {
        self.counters.cycles()
    }

    pub(crate) fn figures(&self) -> ReconcileFigures {
        self.counters.figures()
    }

    /// Ends it in good order.
    pub(crate) async fn stop(self) {
        let _ = self.stop.send(());
        self.task.await.unwrap();
    }

    /// Ends it where it stands, as a crash would.
    pub(crate) async fn kill(self) -> Reconciler {
        self.task.abort();
        let _ = self.task.await;
        self.reconciler
    }
}

/// It sweeps often enough that no test waits for that. It has no budget of interruptions, so that a test is held up by
/// any that the interlocks do not see as requested.
pub(crate) fn settings() -> ReconcileSettings {
    let mut interlocks = fleet::InterlockSettings::default();
    interlocks.max_interruptions = 0;
    ReconcileSettings {
        interlocks,
        sweep: Duration::from_millis(200),
        site: bare_site(),
        firmware: Arc::new(Catalogue::default().with_dpu_bmc(Some("BF-24.10-17"))),
        ..ReconcileSettings::default()
    }
}

/// How the controller reaches a BMC that has no settings which could be wrong.
pub(crate) fn bmc_at(url: &str) -> Bmc {
    Bmc { vendor: Some(Class::Generic), ..vendor_at(url) }
}

/// How the controller reaches a BMC that tells whose it is.
pub(crate) fn vendor_at(url: &str) -> Bmc {
    Bmc { url: url.into(), username: BMC_USER.into(), password: BMC_PASSWORD.into(), ..Bmc::default() }
}

async fn open(database: &Database) -> Store {
    Store::open(&database.url).await.unwrap()
}

impl ManagedSite {
    /// `hosts` hosts in state `state`. Power needs no time to drain.
    pub(crate) async fn start(hosts: usize, state: &str) -> Self {
        Self::with_drain(hosts, state, 0).await
    }

    /// Two free hosts whose DPUs run what they should, in any database.
    pub(crate) async fn ready(database: &Database) -> Self {
        let site = Self::of_pack(database.shared(), shipped_pack(), 2, "Ready", 0).await;
        site.acknowledge_all(1).await;
        site.acknowledge_all(2).await;
        site
    }

    /// These hosts, as they are, with the shipped rules. Power needs no time to drain.
    pub(crate) async fn of_hosts(new: &[NewHost], vendors: Vec<VendorBmc>) -> Self {
        Self::of_hosts_under(shipped_pack(), new, vendors).await
    }

    /// The same with any rules.
    pub(crate) async fn of_hosts_under(pack: PathBuf, new: &[NewHost], vendors: Vec<VendorBmc>) -> Self {
        let database = Database::sqlite();
        let store = open(&database).await;
        super::add(&store, &site_network(), new).await;
        Self { vendors, ..Self::on(store, Vec::new(), database, Some(pack), 0).await }
    }

    /// One host without DPUs and without a BMC.
    pub(crate) async fn without_dpus(state: &str) -> Self {
        let mut new = new_hosts(1);
        (new[0].dpus, new[0].state) = (Vec::new(), state.into());
        Self::of_hosts(&new, Vec::new()).await
    }

    /// The same as `start`, with seconds that power needs to drain.
    pub(crate) async fn with_drain(hosts: usize, state: &str, drain: u64) -> Self {
        Self::of_pack(Database::sqlite(), shipped_pack(), hosts, state, drain).await
    }

    /// The same with any database and rules.
    pub(crate) async fn of_pack(database: Database, pack: PathBuf, hosts: usize, state: &str, drain: u64) -> Self {
        let mut new = new_hosts(hosts);
        let mut bmcs = Vec::new();
        for (n, host) in new.iter_mut().enumerate() {
            let bmc = SimBmc::start(BmcFaults { terse: true, ..BmcFaults::default() }).await.unwrap();
            host.bmc = Bmc { mac: format!("02:00:00:01:{:02x}:01", n + 1), ..bmc_at(bmc.url()) };
            host.mac = format!("02:00:00:00:{:02x}:01", n + 1);
            for (place, dpu) in host.dpus.iter_mut().enumerate() {
                dpu.oob_mac = format!("02:00:00:00:{:02x}:{:02x}", n + 1, place + 2);
                dpu.bmc.mac = format!("02:00:00:01:{:02x}:{:02x}", n + 1, place + 2);
            }
            host.state = state.into();
            bmcs.push(bmc);
        }
        let store = open(&database).await;
        super::add(&store, &site_network(), &new).await;
        let site = Self::on(store, bmcs, database, Some(pack), drain).await;
        for n in 1..=hosts {
            for place in 0..DPUS {
                site.report(healthy(&dpu(n, place))).await.unwrap();
            }
        }
        site
    }

    /// A host whose DPUs have BMCs, too.
    pub(crate) async fn with_dpu_bmcs(state: &str) -> Self {
        let database = Database::sqlite();
        let mut new = new_hosts(1);
        let mut bmcs = Vec::new();
        for dpu in &mut new[0].dpus {
            let bmc = SimBmc::start(BmcFaults::default()).await.unwrap();
            dpu.bmc = bmc_at(bmc.url());
            bmcs.push(bmc);
        }
        new[0].state = state.into();
        let store = open(&database).await;
        super::add(&store, &site_network(), &new).await;
        Self { dpu_bmcs: bmcs, ..Self::on(store, Vec::new(), database, Some(shipped_pack()), 0).await }
    }

    /// A second site on the same database file, as after a restart of the controller.
    pub(crate) async fn reopen(self) -> Self {
        let Self { site, bmcs, vendors, database, drain, .. } = self;
        site.store.close().await;
        let store = open(&database).await;
        Self { vendors, ..Self::on(store, bmcs, database, None, drain).await }
    }

    /// The same as the leader of its database, for as long as the lock is kept.
    pub(crate) async fn reopen_to_lead(self) -> (Self, ::store::LeaderLock) {
        let Self { site, bmcs, vendors, database, drain, .. } = self;
        site.store.close().await;
        let claim = Store::claim_lead(&database.url, None, ::store::WaitPolicy::UntilStopped).await.unwrap();
        let (store, lock) = claim.open(false).await.unwrap();
        (Self { vendors, ..Self::on(store, bmcs, database, None, drain).await }, lock)
    }

    async fn on(store: Store, bmcs: Vec<SimBmc>, database: Database, rules: Option<PathBuf>, drain: u64) -> Self {
        let none = [
            "uefi_boot_wait",
            "restart_log_wait",
            "dpu_wait_time",
            "power_drain_off",
            "power_drain_cycle",
            "power_drain_on",
            "fw_task_missing_grace",
            "host_fw_pre_reset_boot",
        ];
        let short = [("power_down_wait", drain), ("decommission_retry_time", 2), ("polling_bios_setup_stuck", 10)];
        let times = none.map(|name| (name, 0)).into_iter().chain(short);
        let timeouts = times.map(|(name, seconds)| (name.to_owned(), i64::try_from(seconds).unwrap())).collect();
        let options = rules::LoadOptions { timeouts, ..Default::default() };
        let settings = RuleSettings { options, dir: rules, ..rule_settings() };
        let app = Site::open(store, Some(site_network()), settings).await.unwrap();
        let (site, operators, packs) = (TestSite::of(&app), SiteService::of(&app), Arc::clone(app.packs()));
        Self { app, site, operators, bmcs, dpu_bmcs: Vec::new(), vendors: Vec::new(), packs, database, drain }
    }

    /// The same site with a boot service, whose address nobody calls.
    pub(crate) fn with_boot_service(self) -> Self {
        self.with_boot_switches(rules::Site { boot_service: true, ..bare_site() })
    }

    /// The same with these switches.
    pub(crate) fn with_boot_switches(self, switches: rules::Site) -> Self {
        self.with_boot_files(switches, "boot".as_ref(), false)
    }

    /// The same with the files in a directory, and images that enrol or not.
    pub(crate) fn with_boot_files(
        self,
        switches: rules::Site,
        directory: &std::path::Path,
        needs_certificates: bool,
    ) -> Self {
        let boot =
            serde_json::json!({ "url": "http://100.64.0.1:8080", "directory": directory, "restart_grace_secs": 0 });
        let boot: fleet::Boot = serde_json::from_value(boot).unwrap();
        let server = app::boot::GrpcServer { port: 1079, ca_pem: None, needs_certificates };
        let boot = Arc::new(app::boot::BootService::new(&boot, server).unwrap());
        let settings = RuleSettings { switches, ..rule_settings() };
        let rules = self.packs.rules().current();
        let app = Site::resume(self.store.clone(), Some(site_network()), settings, rules);
        let app = super::with_settings(&app, |settings| settings.boot = Some(boot));
        let (site, operators, packs) = (TestSite::of(&app), SiteService::of(&app), Arc::clone(app.packs()));
        Self { app, site, operators, packs, ..self }
    }

    /// The same site with these lines in its table `[wipe]`.
    pub(crate) fn with_wipe(self, lines: &str) -> Self {
        let wipe = fleet::Config::parse("c", &format!("[wipe]\n{lines}")).unwrap().wipe;
        let app = super::with_settings(&self.app, |settings| settings.wipe = wipe);
        Self { site: TestSite::of(&app), operators: SiteService::of(&app), app, ..self }
    }

    /// Evaluates the first host once.
    pub(crate) async fn evaluate(&self, settings: ReconcileSettings) {
        self.reconciler(settings).evaluate(&host(1)).await.unwrap();
    }

    pub(crate) fn reconciler(&self, settings: ReconcileSettings) -> Reconciler {
        self.reconciler_with_timeout(settings, Duration::from_secs(5))
    }

    fn reconciler_with_timeout(&self, settings: ReconcileSettings, timeout: Duration) -> Reconciler {
        let bmc = Redfish::new(&RedfishSettings {
            timeout,
            uefi_password: Some(Secret::new(UEFI_PASSWORD)),
            ..RedfishSettings::default()
        })
        .unwrap();
        self.app.reconciler(Arc::new(bmc), settings)
    }

    /// Starts a reconciler.
    pub(crate) fn reconcile(&self, settings: ReconcileSettings) -> Running {
        Self::run(self.reconciler(settings))
    }

    /// Starts a reconciler whose requests to BMCs do not time out during a test.
    pub(crate) fn reconcile_patiently(&self) -> Running {
        Self::run(self.reconciler_with_timeout(settings(), Duration::from_secs(600)))
    }

    fn run(reconciler: Reconciler) -> Running {
        let (counters, bmc_query) = (reconciler.counters(), reconciler.bmc_query());
        let (stop, stopped) = oneshot::channel();
        let task = tokio::spawn(reconciler.clone().run(async {
            let _ = stopped.await;
        }));
        Running { reconciler, counters, bmc_query, stop, task }
    }

    /// The BMC of host `n`.
    pub(crate) fn bmc(&self, n: usize) -> SimBmc {
        self.bmcs[n - 1].clone()
    }

    /// The BMC of a DPU of the first host.
    pub(crate) fn dpu_bmc(&self, place: usize) -> SimBmc {
        self.dpu_bmcs[place].clone()
    }

    /// The BMC of a vendor that the site has.
    pub(crate) fn vendor(&self) -> VendorBmc {
        self.vendor_of(1)
    }

    /// That of host `n`.
    pub(crate) fn vendor_of(&self, n: usize) -> VendorBmc {
        self.vendors[n - 1].clone()
    }

    pub(crate) async fn record(&self, n: usize) -> HostRecord {
        self.store.read().await.unwrap().host_record(&host(n)).await.unwrap()
    }

    pub(crate) async fn state(&self, n: usize) -> String {
        self.record(n).await.life.state.to_string()
    }

    /// Waits until a host is in a state, and fails with what it waits for if it never is.
    pub(crate) async fn until_state(&self, n: usize, state: &str) {
        self.until(n, &format!("state {state}"), |record| record.life.state.as_str() == state).await;
        // DPUs are answered from memory, which has a commit a moment after the database.
        super::eventually("DPUs to be told the stored version", async || {
            let stored = self.store.read().await.unwrap().host(&host(n)).await.unwrap();
            let told = self.config(&dpu(n, 0)).await.ok().map(|config| config.managed_host_config_version);
            stored.zip(told).is_none_or(|(stored, told)| stored.desired_network_version.to_string() == told)
        })
        .await;
    }

    /// Waits until something holds of a host in the database, and calls see that commit too.
    pub(crate) async fn until(&self, n: usize, what: &str, holds: impl Fn(&HostRecord) -> bool) {
        let reached = until(what, PATIENCE, async || Ok(holds(&self.record(n).await).then_some(()))).await;
        if let Err(error) = reached {
            let (record, path) = (self.record(n).await, self.path(n).await);
            let (life, actions, findings) = (record.life, record.actions, record.findings);
            let (state, why) = (life.state, life.outcome);
            panic!("{error:#}: {state} {why:?}\nby way of {path:#?}\nfindings {findings:#?}\nactions {actions:#?}");
        }
        // Calls are answered from memory, which has a commit a moment after the database.
        super::eventually("memory to have the commit", async || {
            let cached = self.store.cached().await.unwrap().host(&host(n));
            cached.is_some_and(|record| holds(&record)) || !holds(&self.record(n).await)
        })
        .await;
    }

    /// Waits until an action is in a host's journal, whatever became of it.
    pub(crate) async fn until_intended(&self, n: usize, action: &str) {
        self.until(n, action, |record| record.actions.iter().any(|intended| intended.name == action)).await;
    }

    /// States that a host has been through, oldest first.
    pub(crate) async fn path(&self, n: usize) -> Vec<String> {
        let history = self.store.read().await.unwrap().history(&host(n), 250).await.unwrap();
        history.into_iter().rev().map(|step| step.to.to_string()).collect()
    }

    /// Why the first host went to a state, in the words of its history.
    pub(crate) async fn why_it_went(&self, state: &str) -> String {
        let request = site::HostHistoryRequest { host: "host-1".into(), ..Default::default() };
        let history = self.operators.get_host_history(Request::new(request)).await.unwrap().into_inner();
        history.transitions.into_iter().find(|transition| transition.to == state).unwrap().reason
    }

    pub(crate) async fn create_vpc(&self) -> Vpc {
        self.vpc("blue", &["10.20.0.0/24", "10.20.1.0/24"]).await
    }

    pub(crate) async fn create_instance(&self, n: usize, vpc: &Vpc) -> common::InstanceId {
        self.rent(n, vpc).await.id.unwrap()
    }

    /// An instance on a host that waits for its DPUs to acknowledge it.
    pub(crate) async fn instance_under_way(&self, n: usize) -> Vpc {
        let vpc = self.create_vpc().await;
        self.create_instance(n, &vpc).await;
        self.until_state(n, "Assigned/WaitingForNetworkConfig").await;
        vpc
    }

    /// An instance on the first host, whose DPUs have acknowledged it.
    pub(crate) async fn instance_in_use(&self) -> (Vpc, common::InstanceId) {
        let vpc = self.create_vpc().await;
        let instance = self.create_instance(1, &vpc).await;
        self.until_state(1, "Assigned/WaitingForNetworkConfig").await;
        self.acknowledge_all(1).await;
        self.until_state(1, "Assigned/Ready").await;
        (vpc, instance)
    }

    /// Asks for a physical interface of an instance, and for these virtual ones, each with a prefix of its own.
    pub(crate) async fn change(&self, instance: &common::InstanceId, vpc: &Vpc, virtual_functions: &[u32]) {
        let own = interface(&vpc.prefixes[0]);
        let virtual_ones = virtual_functions.iter().zip(&vpc.prefixes[1..]);
        let virtual_ones = virtual_ones.map(|(id, prefix)| for_virtual(*id, interface(prefix)));
        let config = instance_config([own].into_iter().chain(virtual_ones).collect());
        self.update(instance, config).await.unwrap();
    }

    /// Reports what happened to the first host.
    pub(crate) async fn event(&self, kind: &str, arguments: &[(&str, &str)]) -> Result<(), Status> {
        self.event_of(1, kind, arguments).await
    }

    /// Reports what happened to host `n`.
    pub(crate) async fn event_of(&self, n: usize, kind: &str, arguments: &[(&str, &str)]) -> Result<(), Status> {
        let arguments = arguments.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let event = site::HostEvent { host: format!("host-{n}"), kind: kind.into(), arguments };
        self.operators.report_host_event(Request::new(event)).await.map(drop)
    }

    /// Asks for something on the first host.
    pub(crate) async fn request(&self, kind: &str, arguments: &[(&str, &str)]) -> Result<(), Status> {
        self.request_of(1, kind, arguments).await
    }

    /// Asks for something on host `n`.
    pub(crate) async fn request_of(&self, n: usize, kind: &str, arguments: &[(&str, &str)]) -> Result<(), Status> {
        let arguments = arguments.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let host = format!("host-{n}");
        let request = site::HostRequest { host, kind: kind.into(), arguments, ..Default::default() };
        self.operators.request_host(Request::new(request)).await.map(drop)
    }

    /// Puts a report with one alert on the first host, as an operator does.
    pub(crate) async fn put_alert(&self, probe: &str, classification: &str) -> Result<(), Status> {
        let alert = health::HealthProbeAlert {
            target: None,
            message: "to be looked at".into(),
            ..super::alert(probe, "", &[classification])
        };
        self.put_report(&host(1), "operator", forge::HealthReportApplyMode::Merge, vec![alert]).await
    }

    pub(crate) async fn explain(&self, n: usize) -> site::Explanation {
        let host = site::HostRef { host: format!("host-{n}") };
        self.operators.explain_host(Request::new(host)).await.unwrap().into_inner()
    }

    pub(crate) async fn list_dpus(&self) -> Vec<site::DpuStatus> {
        self.operators.list_dpus(Request::new(site::ListDpusRequest::default())).await.unwrap().into_inner().dpus
    }

    pub(crate) async fn list_hosts(&self) -> Vec<site::HostSummary> {
        self.operators.list_hosts(Request::new(site::ListHostsRequest::default())).await.unwrap().into_inner().hosts
    }

    pub(crate) async fn list_addresses(&self) -> Vec<site::Address> {
        let listed = self.operators.list_addresses(Request::new(site::ListAddressesRequest {})).await.unwrap();
        listed.into_inner().addresses
    }
}
