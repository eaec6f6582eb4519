//! The site: its machines, its controller, and the order in which they act. One operation runs at a time; where it
//! pauses, whole others can come between.

use std::{collections::BTreeSet, future::ready, path::PathBuf, sync::Arc, time::Duration};

use anyhow::{Context as _, Result, ensure};
use controller::{Evaluated, network::SiteNetwork};
use fastrand::Rng;
use proto::{
    forge::{DpuNetworkStatus, MachineCleanupInfo},
    site::{AddHostsRequest, HostSpec, site_server::Site as _},
};
use tokio::sync::mpsc;
use tonic::Request;

use crate::{
    bmc::Machines,
    clock::Clock,
    controller::{Controller, site_file},
    database::{Database, Pause},
    machines::{Dpu, Host, System, Told},
    trace::Trace,
    truth::{Given, Truth},
};

/// Hosts of the site.
const HOSTS: usize = 3;
/// DPUs of each.
const DPUS: usize = 2;
/// Operations that can be begun within one another.
const DEEPEST: usize = 2;
/// Longest time between two evaluations of a host.
const SWEEP: Duration = Duration::from_secs(600);

/// The whole site.
pub(crate) struct Site {
    pub(crate) clock: Clock,
    pub(crate) rng: Rng,
    pub(crate) trace: Trace,
    /// Whether anything fails.
    pub(crate) faults: bool,
    pub(crate) controller: Controller,
    pub(crate) machines: Machines,
    pub(crate) hosts: Vec<Host>,
    pub(crate) dpus: Vec<Dpu>,
    /// Reports that are still on their way.
    pub(crate) mail: Vec<DpuNetworkStatus>,
    pub(crate) late_cleanups: Vec<MachineCleanupInfo>,
    pub(crate) specs: Vec<HostSpec>,
    pub(crate) truth: Truth,
    pub(crate) given: Given,
    pub(crate) instances: u32,
    /// Who is in the middle of something.
    pub(crate) busy: BTreeSet<String>,
    pub(crate) depth: usize,
    network: Arc<SiteNetwork>,
    file: PathBuf,
    pauses: mpsc::UnboundedReceiver<Pause>,
    sender: mpsc::UnboundedSender<Pause>,
    /// Commits of the controller when the truth was read.
    read_at: Option<u64>,
}

impl Site {
    pub(crate) async fn start(file: PathBuf, trace: Trace) -> Result<Self> {
        let clock = Clock::start();
        let described = site_file(HOSTS, DPUS)?;
        let network = Arc::new(described.network.context("the site has a network")?);
        let machines = Machines::default();
        let (sender, pauses) = mpsc::unbounded_channel();
        let database = Arc::new(Database::new(sender.clone()));
        let controller = Controller::start(&file, &network, &machines, database).await?;
        let hosts = (1..=HOSTS).map(|n| Host {
            id: testbed::host_id(n),
            name: testbed::host_name(n),
            bmc: format!("http://host-{n}"),
            system: System::Discovery,
            announced: false,
            disk: None,
            boots: 0,
            power_losses: 0,
            rented: None,
            next_look: Duration::ZERO,
            evaluation: Duration::ZERO,
        });
        let dpus = (1..=HOSTS).flat_map(|n| (0..DPUS).map(move |place| (n, place))).map(|(n, place)| Dpu {
            id: testbed::dpu_id(n, place),
            name: testbed::dpu_name(n, place),
            host: n - 1,
            bmc: format!("http://host-{n}-dpu{place}"),
            told: Told::Nothing,
            runs: Vec::new(),
            half: false,
            error: None,
            underlay: None,
            ran: BTreeSet::new(),
            boots: 0,
            unknown_for: 0,
            next_pass: Duration::ZERO,
        });
        let mut site = Self {
            clock,
            rng: Rng::with_seed(0),
            trace,
            faults: true,
            controller,
            machines,
            hosts: hosts.collect(),
            dpus: dpus.collect(),
            mail: Vec::new(),
            late_cleanups: Vec::new(),
            specs: described.hosts,
            truth: Truth::default(),
            given: Given::default(),
            instances: 0,
            busy: BTreeSet::new(),
            depth: 0,
            network,
            file,
            pauses,
            sender,
            read_at: None,
        };
        let all = AddHostsRequest { hosts: site.specs.clone() };
        let operators = site.controller.operators.clone();
        operators.add_hosts(Request::new(all)).await.context("adding the hosts")?;
        site.found().await?;
        site.read_truth().await?;
        Ok(site)
    }

    pub(crate) fn say(&self, what: &str, detail: &str) {
        self.trace.say(self.clock.elapsed(), self.depth, what, detail);
    }

    pub(crate) fn chance(&mut self, percent: u32) -> bool {
        self.rng.u32(..100) < percent
    }

    /// The same for faults, of which there are none in the end.
    pub(crate) fn fails(&mut self, percent: u32) -> bool {
        self.faults && self.chance(percent)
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
            if self.faults && self.depth < DEEPEST && self.chance(12) {
                self.depth += 1;
                let between = Box::pin(self.act()).await;
                self.depth -= 1;
                between?;
            }
            let _ = pause.send(());
        };
        database.set_pausing(before);
        self.take_marks().await;
        Ok(done)
    }

    /// Hosts that the controller marked are evaluated next.
    async fn take_marks(&mut self) {
        let mut marked = Vec::new();
        loop {
            tokio::select! {
                biased;
                more = self.controller.dirty.take() => marked.extend(more),
                more = self.controller.dirty.take_routine() => marked.extend(more),
                () = ready(()) => break,
            }
        }
        let now = self.clock.elapsed();
        for host in self.hosts.iter_mut().filter(|host| marked.contains(&host.id)) {
            host.evaluation = host.evaluation.min(now);
        }
    }

    /// One evaluation of a host by the rules.
    pub(crate) async fn evaluate(&mut self, at: usize) -> Result<()> {
        let (id, name) = (self.hosts[at].id.clone(), self.hosts[at].name.clone());
        let who = format!("evaluation of {name}");
        if !self.busy.insert(who.clone()) {
            return Ok(());
        }
        self.hosts[at].evaluation = self.clock.elapsed() + SWEEP;
        let reconciler = self.controller.reconciler.clone();
        let done = self.call(async move { reconciler.evaluate(&id).await }).await?;
        let rest = match &done {
            Ok(Evaluated::Moved | Evaluated::Conflict) => Duration::ZERO,
            Ok(Evaluated::Stays(rest)) => rest.unwrap_or(SWEEP),
            Ok(Evaluated::Gone) => SWEEP,
            Err(_) => Duration::from_secs(5),
        };
        if !matches!(done, Ok(Evaluated::Stays(_) | Evaluated::Moved | Evaluated::Gone)) || self.depth > 0 {
            self.say(&who, &format!("{done:?}"));
        }
        let host = &mut self.hosts[at];
        host.evaluation = host.evaluation.min(self.clock.elapsed() + rest);
        self.busy.remove(&who);
        Ok(())
    }

    /// After a step: a killed controller starts again, machines boot, and everything is compared with the rules of safety.
    pub(crate) async fn end_step(&mut self) -> Result<()> {
        if self.controller.database.is_killed() {
            self.restart().await?;
        }
        self.controller.database.calm();
        self.follow_power();
        if self.read_at != Some(self.controller.database.commits()) {
            self.read_truth().await?;
            // Each commit compares a host, too.
            if self.chance(15) {
                let differing = self.controller.store.check_cache().await?;
                ensure!(differing == 0, "{differing} hosts in memory differ from the database");
            }
        }
        self.check()
    }

    /// Another process opens the database that the former one left.
    pub(crate) async fn restart(&mut self) -> Result<()> {
        self.say("the controller starts again", "");
        self.controller.store.close().await;
        let database = Arc::new(Database::new(self.sender.clone()));
        self.controller = Controller::start(&self.file, &self.network, &self.machines, database).await?;
        self.read_at = None;
        let now = self.clock.elapsed();
        self.hosts.iter_mut().for_each(|host| host.evaluation = now);
        Ok(())
    }

    pub(crate) async fn read_truth(&mut self) -> Result<()> {
        let commits = self.controller.database.commits();
        self.controller.database.set_watching(true);
        let truth = Truth::read(&self.controller.store).await;
        self.controller.database.set_watching(false);
        let truth = truth?;
        for (name, state) in truth.new_states(&self.truth) {
            self.say(&format!("{name} is in {state}"), "");
        }
        self.truth = truth;
        self.read_at = Some(commits);
        self.follow_instances()
    }
}
