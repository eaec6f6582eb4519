//! The site: its machines, its controller, and the order in which they act. One operation runs at a time; where it
//! pauses, whole others can come between.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    rc::Rc,
    sync::Arc,
    time::Duration,
};

use anyhow::{Context as _, Result, ensure};
use app::Interlock;
use controller::network::SiteNetwork;
use fastrand::Rng;
use host_agent::simulated::FakeMachine;
use proto::{
    forge::DpuNetworkStatus,
    site::{AddHostsRequest, HostSpec, site_server::Site as _},
};
use tokio::sync::mpsc;
use tonic::Request;

use crate::{
    bmc::Machines,
    carelessness::Carelessness,
    clock::Clock,
    collected_answers::Answers,
    controller::{Controller, Setup},
    database::{Database, Pause},
    hbn::Hbn,
    logs,
    machines::{Dpu, Host, Instruction, System},
    process::{DHCP_FILE, Process},
    site_file::{NETWORK, site_file},
    storage::Storage,
    suspicions::Suspicions,
    trace::Trace,
    truth::{Given, Truth},
    violation::Violation,
    world::World,
};

/// Hosts of the site in a search.
const HOSTS: usize = 3;
/// DPUs of each.
const DPUS: usize = 2;
/// The state in which a new host is added. Its DPUs and its BIOS are set up already.
pub(crate) const NEW_HOST: &str = "HostInit/WaitingForDiscovery";
/// Operations that can be begun within one another.
const MAX_DEPTH: usize = 2;

/// The whole site.
pub(crate) struct Site {
    pub(crate) clock: Clock,
    pub(crate) rng: Rng,
    pub(crate) trace: Trace,
    /// How often things fail, in per cent of the highest rate.
    pub(crate) faults: u32,
    /// A killed controller does not start before this time.
    pub(crate) down_until: Duration,
    /// Until when the controller's disk is full.
    pub(crate) full_until: Duration,
    /// The controller has its boot service, and the last host is new and has a previous owner's data.
    pub(crate) has_boot_service: bool,
    pub(crate) setup: Setup,
    /// None unless the operator is careless.
    pub(crate) careless: Option<Carelessness>,
    /// By host, the interlock that holds it and what that holds back.
    pub(crate) holds: BTreeMap<usize, (Interlock, String)>,
    pub(crate) controller: Controller,
    pub(crate) machines: Machines,
    pub(crate) world: World,
    pub(crate) suspicions: RefCell<Suspicions>,
    /// The violations that nobody has taken yet.
    pub(crate) violations: RefCell<Vec<Violation>>,
    /// The answers to the event or the runbook that a year is carrying out. At other times none are collected.
    pub(crate) answers: RefCell<Option<Answers>>,
    pub(crate) hosts: Vec<Host>,
    pub(crate) dpus: Vec<Dpu>,
    /// Reports that are still on their way.
    pub(crate) mail: Vec<DpuNetworkStatus>,
    /// The tenant of each instance that there ever was.
    pub(crate) tenants: BTreeMap<String, String>,
    /// An operator may have changed more than hosts since the truth was read.
    pub(crate) was_operated: bool,
    pub(crate) specs: Vec<HostSpec>,
    pub(crate) truth: Truth,
    pub(crate) given: Given,
    pub(crate) instances: u32,
    /// Who is in the middle of something.
    pub(crate) busy: BTreeSet<String>,
    pub(crate) depth: usize,
    /// How often an operation has come between the parts of another.
    pub(crate) interleavings: u64,
    /// Since when the scheduler's next job has waited.
    pub(crate) queued_since: Option<Duration>,
    /// The settings of the site file, with which the controller starts.
    pub(crate) network: Arc<SiteNetwork>,
    pub(crate) storage: Rc<Storage>,
    pauses: mpsc::UnboundedReceiver<Pause>,
    /// Commits of the controller when the truth was read.
    read_at: Option<u64>,
    /// Changes of all DPUs when the rules of safety were checked; none if the truth was read since.
    checked_at: Option<u64>,
}

impl Site {
    pub(crate) async fn start(
        storage: Rc<Storage>,
        trace: Trace,
        mut rng: Rng,
        setup: Setup,
        careless: Option<Carelessness>,
    ) -> Result<Self> {
        let has_boot_service = setup.has_boot_service;
        logs::listen();
        let clock = Clock::start();
        let is_year = setup.year.is_some();
        let mut described = match &setup.year {
            Some(year) => year.site.clone(),
            None => site_file(NETWORK, HOSTS, DPUS)?,
        };
        let numbers = 1..=described.hosts.len();
        let places_of = |n: usize| (0..described.hosts[n - 1].dpus.len()).map(move |index| (n, index));
        let places = Vec::from_iter(numbers.clone().flat_map(places_of));
        let is_new = |n: usize| has_boot_service && !is_year && n == HOSTS;
        if is_new(HOSTS) {
            NEW_HOST.clone_into(&mut described.hosts[HOSTS - 1].initial_state);
        }
        let network = Arc::new(described.network.context("the site has a network")?);
        let machines = Machines::default();
        let world = World::default();
        let (sender, pauses) = mpsc::unbounded_channel();
        let database = Arc::new(Database::new(sender));
        let controller = Controller::start(&storage, &network, &machines, &world, database, &setup).await?;
        let hosts = numbers.map(|n| Host {
            id: testbed::host_id(n),
            name: testbed::host_name(n),
            bmc: format!("http://host-{n}"),
            system: System::Discovery,
            machine: FakeMachine::new(
                storage.dir().join(testbed::host_name(n)),
                testbed::host_id(n).as_str(),
                &testbed::host_name(n),
                &described.hosts[n - 1].mac,
            )
            .with_large_drives(),
            image: None,
            works_for: String::new(),
            disk: is_new(n).then(|| "a previous owner".to_owned()),
            is_new: is_new(n),
            installed: None,
            has_run: None,
            former_system: None,
            download_fault: None,
            boots: 0,
            boots_at_look: 0,
            boots_before_state: 0,
            late_cleanup: false,
            may_leave_quarantine: false,
            power_losses: 0,
            rented: None,
            next_look: Duration::ZERO,
            is_starting: false,
            lost_events: None,
        });
        let dpus = places.into_iter().map(|(n, index)| {
            let (id, name) = (testbed::dpu_id(n, index), testbed::dpu_name(n, index));
            let dir = storage.dir().join(&name);
            Ok(Dpu {
                agent: Process::new(&id, n, &dir, rng.u32(..4) > 0)?,
                hbn: Hbn::new(dir.join(DHCP_FILE), n % 3 > 0),
                bmc: format!("http://{name}"),
                subscription: None,
                id,
                name,
                host: n - 1,
                instruction: Instruction::Nothing,
                has_cut_off: false,
                given: Vec::new(),
                ran: BTreeSet::new(),
                echoes: Vec::new(),
                has_update: false,
                lacked_room: false,
                boots: 0,
                is_plain: false,
                next_pass: Duration::ZERO,
                pass_began: Duration::ZERO,
                booted_at: Duration::ZERO,
                disturbed_until: Duration::ZERO,
                full_until: Duration::ZERO,
                cut_until: Duration::ZERO,
            })
        });
        let (hosts, dpus) = (hosts.collect(), dpus.collect::<Result<_>>()?);
        // With few faults hosts get far; with many, faults meet. In a year, every fault is an event.
        let fault_rates = if careless.is_some() { [0, 2, 8] } else { [15, 40, 100] };
        let mut site = Self {
            clock,
            faults: if is_year { 0 } else { fault_rates[rng.usize(..3)] },
            rng,
            trace,
            down_until: Duration::ZERO,
            full_until: Duration::ZERO,
            has_boot_service,
            setup: Setup { is_new_site: false, ..setup },
            careless,
            holds: BTreeMap::new(),
            controller,
            machines,
            world,
            suspicions: RefCell::default(),
            violations: RefCell::default(),
            answers: RefCell::default(),
            hosts,
            dpus,
            mail: Vec::new(),
            tenants: BTreeMap::new(),
            was_operated: true,
            specs: described.hosts,
            truth: Truth::default(),
            given: Given::default(),
            instances: 0,
            busy: BTreeSet::new(),
            depth: 0,
            interleavings: 0,
            queued_since: None,
            network,
            storage,
            checked_at: None,
            pauses,
            read_at: None,
        };
        let all = AddHostsRequest { hosts: site.specs.clone() };
        let operators = site.controller.operators.clone();
        operators.add_hosts(Request::new(all)).await.context("adding the hosts")?;
        if !is_year {
            site.found().await?;
        }
        site.read_truth().await?;
        Ok(site)
    }

    pub(crate) fn say(&self, what: &str, detail: &str) {
        self.trace.say(self.clock.elapsed(), self.depth, what, detail);
    }

    pub(crate) fn count(&self, what: &'static str) {
        self.trace.count(what);
    }

    pub(crate) fn is_year(&self) -> bool {
        self.setup.year.is_some()
    }

    /// Whether this is a short run of `--careless`. The operator of a year is careless too, now and then.
    pub(crate) fn is_careless_search(&self) -> bool {
        self.careless.is_some() && !self.is_year()
    }

    /// Some of these seconds from now.
    pub(crate) fn after(&mut self, seconds: Range<u64>) -> Duration {
        self.clock.elapsed() + Duration::from_secs(self.rng.u64(seconds))
    }

    /// The simulation's own look at the controller: nothing fails or comes between.
    pub(crate) async fn watch<T>(&self, look: impl Future<Output = T>) -> T {
        self.controller.database.set_watching(true);
        let seen = look.await;
        self.controller.database.set_watching(false);
        seen
    }

    pub(crate) fn chance(&mut self, percent: u32) -> bool {
        self.rng.u32(..100) < percent
    }

    /// The same for faults, of which there are none in the end.
    pub(crate) fn fails(&mut self, percent: u32) -> bool {
        self.rng.u32(..10_000) < percent * self.faults
    }

    /// Runs one operation of the controller to its end. Others can come between where it pauses.
    pub(crate) async fn call<T>(&mut self, operation: impl Future<Output = T>) -> Result<T> {
        let mut operation = std::pin::pin!(operation);
        let database = Arc::clone(&self.controller.database);
        let before = database.set_pausing(true);
        let done = loop {
            let pause = tokio::select! {
                biased;
                Some(pause) = self.pauses.recv() => pause,
                done = &mut operation => break done,
            };
            // While the site is read into memory, all others would wait for that.
            if self.faults > 0
                && self.depth < MAX_DEPTH
                && self.chance(12)
                && self.controller.store.hosts_in_memory().is_some()
            {
                self.depth += 1;
                self.interleavings += 1;
                let between = Box::pin(self.act()).await;
                self.depth -= 1;
                between?;
            }
            let _ = pause.send(());
        };
        database.set_pausing(before);
        Ok(done)
    }

    /// After a step: a killed controller starts again, machines boot, and everything is compared with the rules of safety.
    pub(crate) async fn end_step(&mut self) -> Result<()> {
        let now = self.clock.elapsed();
        if self.controller.database.is_killed() && now >= self.down_until {
            self.restart().await?;
        }
        self.controller.database.calm(now < self.full_until);
        self.judge().await?;
        self.follow_power()?;
        self.read_truth().await?;
        self.hosts.iter_mut().for_each(|host| host.may_leave_quarantine = false);
        if self.checked_at.is_none() {
            self.look_at_unapplied().await?;
        }
        if self.checked_at.is_none() && self.chance(2) {
            self.check_memory().await?;
        }
        self.notify_agents();
        self.dpus.iter_mut().for_each(|dpu| dpu.hbn.follow_time(now));
        let changes = self.dpus.iter().map(|dpu| dpu.hbn.changes).sum();
        if self.checked_at.replace(changes) != Some(changes) {
            self.check()?;
        }
        if !self.is_year() {
            self.fail_on_unknown_violation()?;
        }
        logs::check()
    }

    pub(crate) async fn check_memory(&self) -> Result<()> {
        let differing =
            self.watch(self.controller.store.check_cache()).await.context("comparing memory and database")?;
        ensure!(differing == 0, "{differing} hosts in memory differ from the database");
        Ok(())
    }

    /// Another process opens the database that the former one left.
    pub(crate) async fn restart(&mut self) -> Result<()> {
        self.say("the controller starts again", "");
        self.count("controllers killed");
        self.dpus.iter_mut().for_each(|dpu| dpu.subscription = None);
        self.controller.store.close().await;
        let database = Arc::new(self.controller.database.reopened());
        self.controller =
            Controller::start(&self.storage, &self.network, &self.machines, &self.world, database, &self.setup).await?;
        // In a careless run, agents skip dull passes. The one after a start is not dull.
        for at in (0..self.dpus.len()).filter(|_| self.careless.is_some()).collect::<Vec<_>>() {
            self.dpus[at].next_pass = self.dpus[at].next_pass.min(self.after(1..40));
        }
        self.queued_since = None;
        self.hosts.iter_mut().for_each(|host| host.lost_events = None);
        Ok(())
    }

    pub(crate) async fn read_truth(&mut self) -> Result<()> {
        let commits = self.controller.database.commits();
        if self.read_at == Some(commits) {
            return Ok(());
        }
        let all = std::mem::take(&mut self.was_operated);
        let truth = self.watch(Truth::read(&self.controller.store, &self.truth, all)).await?;
        for (name, state) in truth.new_states(&self.truth) {
            self.say(&format!("{name} is in {state}"), "");
        }
        let before = std::mem::replace(&mut self.truth, truth);
        (self.read_at, self.checked_at) = (Some(commits), None);
        self.follow_instances()?;
        self.follow_holds()?;
        self.check_records(&before).await
    }
}
