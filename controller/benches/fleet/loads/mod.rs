//! Whether polls, quarantines and a quiet tenant are served in time beside each heavy load, and beside all at once.
//!
//! The generator shares its cores with the controller, so it has four threads. One makes the calls that are timed, and
//! little else. One runs the other DPUs, and one the busy tenants and the pages. The main thread only steers, and may block.

mod agent;
mod customers;
mod encoded;
mod lane;
mod operator;
mod quarantines;
mod steady;
mod tally;

use std::{
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Context as _, Result, ensure};
use clap::ValueEnum;
use futures_util::future::{OptionFuture, try_join_all};
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{sleep, timeout},
};

use self::{
    customers::{BusyCustomer, Customer},
    lane::Lane,
    quarantines::Target,
    tally::{Seen, Tally},
};
use crate::{
    daemon::{Daemon, cpu_seconds},
    site::{CUSTOMERS, DPUS, Plan, customer_name},
    table::Figures,
};

const MIN_HOSTS: usize = 200;
const PHASE_LIMIT: Duration = Duration::from_secs(900);
const OPEN_PAGES: usize = 10;
const MEMORY_CAP_MIB: f64 = 2048.0;

/// What runs beside the steady load in one phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Load {
    /// A change of the security group that the instances share.
    Wide,
    /// A rollout to all DPUs at once.
    Rollout,
    /// Three tenants with their largest things, at their full rate.
    Tenants,
    /// Ten open `/fleet` pages.
    Pages,
    /// All of these at once.
    All,
}

impl Load {
    fn has(self, part: Self) -> bool {
        self == part || self == Self::All
    }
}

/// The phases of a run.
pub(crate) struct Phases<'a> {
    pub(crate) loads: &'a [Load],
    /// A phase lasts longer if its wide change or its rollout does.
    pub(crate) least_time: Duration,
    /// The interval in which each DPU polls and reports.
    pub(crate) every: Duration,
}

/// Sets a site up, and measures it at rest and then in each phase.
pub(crate) async fn measure(program: &Path, plan: Plan, phases: &Phases<'_>, figures: &mut Figures) -> Result<()> {
    ensure!(plan.hosts >= MIN_HOSTS, "--loads needs at least {MIN_HOSTS} hosts");
    let plan = Plan { rented: true, has_customers: true, ..plan };
    let home = tempfile::tempdir()?;
    let database = format!("sqlite:{}", home.path().join("site.db").display());
    plan.write_file(home.path())?;
    let mut daemon = Daemon::new(program, home.path(), "active", &database)?;
    daemon.fix_address("[instances]\nfulfilled_by_others = ['os.user_data']\n")?;
    daemon.start(true).await?;
    daemon.stop().await?;
    plan.add_vpcs(&database).await?;
    daemon.start(false).await?;

    let mut run = Run::start(&daemon, &plan, phases, figures).await?;
    let at_rest = run.phase(None, figures).await?;
    operator::compare_pages(&daemon, figures)?;
    for &load in phases.loads {
        let seen = run.phase(Some(load), figures).await?;
        let name = name_of(Some(load));
        let polls = seen.sampled_polls.quantile(0.99) / at_rest.sampled_polls.quantile(0.99);
        let lists = seen.lists.quantile(0.99) / at_rest.lists.quantile(0.99);
        figures.add(&format!("{name}: polls' p99 as a multiple of that at rest"), "", polls);
        figures.add(&format!("{name}: fourth tenant's p99 as a multiple of that at rest"), "", lists);
        figures.add(
            &format!("{name}: from a quarantine until both DPUs have it, p99"),
            "ms",
            seen.quarantines.quantile(0.99),
        );
        figures.add(&format!("{name}: failed quarantines"), "", seen.quarantines.failed as f64);
    }
    run.settle().await?;
    figures.add("DPUs' failed calls, also between the phases", "", run.failed_dpu_calls as f64);
    let peak = daemon.peak_resident_kib()? / 1024.0;
    figures.add("peak memory", "MiB", peak);
    figures.add("peak memory, of 2 GiB", "%", 100.0 * peak / MEMORY_CAP_MIB);
    drop(run);
    daemon.stop().await
}

fn name_of(load: Option<Load>) -> String {
    load.map_or("at rest".to_owned(), |load| format!("{load:?}").to_lowercase())
}

/// A site under its steady load.
struct Run<'a> {
    daemon: &'a Daemon,
    least_time: Duration,
    tally: Tally,
    _fleet: Lane,
    measuring: Lane,
    heavy: Lane,
    targets: Vec<Target>,
    busy_customers: Vec<BusyCustomer>,
    /// Each wide change flips this field of the group.
    stateful_egress: bool,
    rollouts: usize,
    failed_dpu_calls: usize,
}

impl<'a> Run<'a> {
    async fn start(daemon: &'a Daemon, plan: &Plan, phases: &Phases<'_>, figures: &mut Figures) -> Result<Self> {
        let tally = Tally::default();
        let fleet = Lane::start("fleet", daemon.endpoint()?)?;
        let measuring = Lane::start("measuring", daemon.endpoint()?)?;
        let heavy = Lane::start("heavy", daemon.endpoint()?)?;
        let quiet = Customer::sign_up(customer_name(0), measuring.connect().await?, tally.clone()).await?;
        let mut stocking = Vec::new();
        if phases.loads.iter().any(|load| load.has(Load::Tenants)) {
            for number in 1..CUSTOMERS {
                stocking.push(
                    Customer::sign_up(customer_name(number), heavy.connect().await?, tally.clone()).await?.stock_up(),
                );
            }
        }
        let began = Instant::now();
        let targets = steady::start(plan, phases.every, &fleet, &measuring, &tally).await?;
        let (busy_customers, ()) = tokio::join!(try_join_all(stocking), sleep(phases.every));
        let busy_customers = busy_customers?;
        timeout(PHASE_LIMIT, daemon.until_up(plan.hosts * DPUS)).await.context("some DPUs never count as up")??;
        daemon.settled(plan.hosts).await?;
        figures.add("until all DPUs are up and all hosts evaluated", "s", began.elapsed().as_secs_f64());
        measuring.runtime.spawn(quiet.list_quietly());
        Ok(Self {
            daemon,
            least_time: phases.least_time,
            tally,
            _fleet: fleet,
            measuring,
            heavy,
            targets,
            busy_customers,
            stateful_egress: false,
            rollouts: 0,
            failed_dpu_calls: 0,
        })
    }

    /// Waits for the end of what the last phase has caused, and starts the tally anew.
    async fn settle(&mut self) -> Result<()> {
        sleep(Duration::from_secs(2)).await;
        self.daemon.until_none_every(&["reconcile_queued", "reconcile_running"], Duration::from_millis(500)).await?;
        self.failed_dpu_calls += self.tally.take().failed_dpu_calls();
        Ok(())
    }

    async fn phase(&mut self, load: Option<Load>, figures: &mut Figures) -> Result<Seen> {
        self.settle().await?;
        let name = name_of(load);
        let before = self.daemon.usage()?;
        let own_cpu = cpu_seconds(std::process::id())?;
        match load {
            Some(load) => timeout(PHASE_LIMIT, self.apply(load, figures)).await.context("the phase does not end")??,
            None => sleep(self.least_time).await,
        }
        let seen = self.tally.take();
        let own_cpu = cpu_seconds(std::process::id())? - own_cpu;
        let used = self.daemon.usage()?.since(&before);
        self.failed_dpu_calls += seen.failed_dpu_calls();
        for (call, count) in &seen.busy_calls {
            println!("{name}: busy tenants: {count} × {call}");
        }
        let dpu_calls = seen.sampled_polls.len() + seen.other_polls.len() + seen.reports.len();
        let mut add = |what, unit, value| figures.add(&format!("{name}: {what}"), unit, value);
        add("controller's CPU", "cores", used.cpu / used.seconds);
        add("generator's CPU", "cores", own_cpu / used.seconds);
        add("DPUs' calls", "a second", dpu_calls as f64 / used.seconds);
        add("DPUs' failed calls", "", seen.failed_dpu_calls() as f64);
        add("polls' p99", "ms", seen.sampled_polls.quantile(0.99));
        add("those polls were sent late by, p99", "ms", seen.lateness.quantile(0.99));
        add("other polls' p99, with the generator's queue", "ms", seen.other_polls.quantile(0.99));
        add("reports' p99, with the generator's queue", "ms", seen.reports.quantile(0.99));
        add("fourth tenant's list, p99", "ms", seen.lists.quantile(0.99));
        add("fourth tenant's failed lists", "", seen.lists.failed as f64);
        Ok(seen)
    }

    /// Runs a load to its end, while hosts are quarantined.
    async fn apply(&mut self, load: Load, figures: &mut Figures) -> Result<()> {
        let phase = watch::Sender::new(());
        let quarantines = self.start_quarantines(&phase).await?;
        let mut endless = self.start_endless(load);
        let channel = self.heavy.connect().await?;
        let mut wide_change = None;
        if load.has(Load::Wide) {
            self.stateful_egress = !self.stateful_egress;
            wide_change = Some(operator::change_widely(self.daemon, channel.clone(), self.stateful_egress));
        }
        let mut rollout = None;
        if load.has(Load::Rollout) {
            self.rollouts += 1;
            rollout = Some(operator::roll_out(channel, self.rollouts));
        }
        let (wide_change, rollout, ()) =
            tokio::join!(OptionFuture::from(wide_change), OptionFuture::from(rollout), sleep(self.least_time));
        for (what, time) in [("the wide change takes", wide_change), ("the rollout takes", rollout)] {
            if let Some(time) = time {
                figures.add(&format!("{}: {what}", name_of(Some(load))), "s", time?.as_secs_f64());
            }
        }
        drop(phase);
        for result in quarantines.join_all().await {
            result?;
        }
        // An endless load only ends by failing.
        endless.try_join_next().map_or(Ok(()), |failed| failed?)
    }

    async fn start_quarantines(&self, phase: &watch::Sender<()>) -> Result<JoinSet<Result<()>>> {
        let channel = self.measuring.connect().await?;
        let mut tasks = JoinSet::new();
        for (index, target) in self.targets.iter().enumerate() {
            let delay = quarantines::PERIOD.mul_f64(index as f64 / self.targets.len() as f64);
            let task = target.clone().repeat(channel.clone(), self.tally.clone(), delay, phase.subscribe());
            tasks.spawn_on(task, &self.measuring.runtime);
        }
        Ok(tasks)
    }

    /// Starts the parts of a load that go on until they are dropped.
    fn start_endless(&self, load: Load) -> JoinSet<Result<()>> {
        let mut tasks = JoinSet::new();
        if load.has(Load::Tenants) {
            for customer in &self.busy_customers {
                tasks.spawn_on(customer.clone().run(), &self.heavy.runtime);
            }
        }
        if load.has(Load::Pages) {
            for _ in 0..OPEN_PAGES {
                tasks.spawn_on(operator::keep_page_open(self.daemon.ui_address()), &self.heavy.runtime);
            }
        }
        tasks
    }
}
