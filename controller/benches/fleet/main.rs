//! What a fleet costs one controller: the real program, asked over real connections by as many DPUs as a site has.
//!
//! `cargo bench -p controller --bench fleet -- --hosts 500,2000 --instances half --seconds 10`
#![allow(clippy::print_stdout, missing_docs, reason = "a bench")]

mod agents;
mod connected;
mod daemon;
mod discovery;
mod downloads;
mod loads;
mod older_schema;
mod operators;
mod rollout;
mod search;
mod sensors;
mod servers;
mod site;
mod stored_facts;
mod table;
mod tenants;

use std::{
    num::NonZeroUsize,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use agents::{Call, Fleet};
use anyhow::Result;
use clap::{Parser, ValueEnum};
use daemon::{Daemon, Usage};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use site::{FreeHost, Plan};
use table::Figures;
use testbed::real::Postgres;

// The load is made on the same cores, so it should take as little of them as it can.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Measures a controller with simulated DPUs, two a host.
#[derive(Debug, Parser)]
struct Arguments {
    /// Sizes of the sites, which run side by side.
    #[arg(long, value_delimiter = ',', default_value = "500,2000")]
    hosts: Vec<usize>,
    /// Controllers to compare, which each get a site of each size. An older one needs SQLite.
    #[arg(long, value_delimiter = ',', default_value = env!("CARGO_BIN_EXE_site-controller"))]
    program: Vec<PathBuf>,
    /// Measure only polls, reports and allocations, for which the sites take turns.
    #[arg(long)]
    brief: bool,
    /// Which hosts have an instance.
    #[arg(long, default_value = "none")]
    instances: Instances,
    /// Instances in one VPC.
    #[arg(long, default_value_t = 10)]
    per_vpc: usize,
    /// Length of each part of the measurement.
    #[arg(long, default_value_t = 10.0)]
    seconds: f64,
    /// Connections that the DPUs share.
    #[arg(long, default_value_t = 64)]
    connections: usize,
    /// Calls in flight while polls and reports are measured as fast as they go.
    #[arg(long, default_value_t = 8)]
    callers: usize,
    /// Interval in which each DPU polls and reports when the fleet runs at its pace.
    #[arg(long, default_value_t = 30.0)]
    every: f64,
    /// Length of that part. A minute contains everything that the controller does regularly.
    #[arg(long, default_value_t = 60.0)]
    paced_seconds: f64,
    /// Facts that BMCs have reported of each host: one if it was taken over, dozens if it was set up here.
    #[arg(long, default_value_t = 1)]
    findings: usize,
    /// Give each host what it has if it was set up here: at least 40 findings, a journal and an inventory.
    #[arg(long)]
    set_up_here: bool,
    /// Measure only notifications and reconnecting, with a TLS connection for each DPU, and then with polling alone.
    #[arg(long, conflicts_with_all = ["brief", "downloads", "discovery"])]
    connected: bool,
    /// With `--connected`: measure only the CPU time that idle streams add, with both sites running at once.
    #[arg(long, requires = "connected", conflicts_with = "outage")]
    steady_cpu: bool,
    /// What `--steady-cpu` passes to its child process, which runs the first site of the run with this index.
    #[arg(long, hide = true, requires = "steady_cpu")]
    child_run: Option<usize>,
    /// That site is the notified one.
    #[arg(long, hide = true, requires = "child_run")]
    child_notifies: bool,
    /// With `--connected`: how long no controller runs before the restart.
    #[arg(long, default_value_t = 0, value_name = "SECONDS", conflicts_with = "postgres")]
    outage: u64,
    /// Further connections, whose memory is measured. A few would fit into memory that was freed before.
    #[arg(long, default_value_t = 10_000)]
    idle_connections: usize,
    /// Connect with TLS and certificates.
    #[arg(long)]
    tls: bool,
    /// Use a PostgreSQL server that does not wait for its disk, and measure how fast a standby takes over.
    #[arg(long)]
    postgres: bool,
    /// Measure only polls and memory, before and while so many hosts fetch their boot image at once.
    #[arg(long, conflicts_with_all = ["tls", "brief"])]
    downloads: Option<u32>,
    /// Size of that image.
    #[arg(long, default_value_t = 300)]
    image_mb: usize,
    /// Measure only the plan of a rollout, and polls before and during it.
    #[arg(long, conflicts_with_all = ["brief", "downloads", "connected"])]
    rollout: bool,
    /// Measure only the placement and the lists of servers, with one tenant for so many hosts.
    #[arg(long, value_name = "HOSTS", conflicts_with_all = ["brief", "downloads", "connected", "rollout"])]
    hosts_per_tenant: Option<NonZeroUsize>,
    /// Measure only the discovery of 200 BMCs in a /22 on loopback, each of whose responses takes so many seconds.
    #[arg(long, value_name = "SECONDS")]
    discovery: Option<f64>,
    /// Measure only the passes over hosts' sensors for so many minutes, with BMCs that take 0.2 s a request.
    #[arg(long, value_name = "MINUTES")]
    sensors: Option<u32>,
    /// Measure only polls, quarantines and a tenant's list beside these loads, for twice `--seconds` each. Half of the
    /// hosts have an instance.
    #[arg(long, num_args = 0..=1, value_delimiter = ',', default_missing_value = "wide,rollout,tenants,pages,all")]
    #[arg(conflicts_with_all = ["brief", "downloads", "connected", "rollout", "hosts_per_tenant", "tls", "postgres"])]
    loads: Vec<loads::Load>,
    /// What cargo passes to every bench.
    #[arg(long, hide = true)]
    bench: bool,
}

impl Arguments {
    fn plan(&self, hosts: usize) -> Plan {
        let Self { per_vpc, set_up_here, .. } = *self;
        let findings = self.findings.max(if set_up_here { stored_facts::FINDINGS } else { 0 });
        Plan {
            hosts,
            rented: self.connected || self.instances == Instances::Half,
            per_vpc,
            findings,
            set_up_here,
            has_customers: false,
        }
    }

    /// Returns the empty column for the program with this index.
    fn column(&self, hosts: usize, index: usize) -> Figures {
        let suffix = if self.program.len() > 1 { format!(", program {}", index + 1) } else { String::new() };
        Figures::new(format!("{hosts} hosts{suffix}"))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Instances {
    None,
    Half,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let arguments = Arguments::parse();
    let files = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: files.maximum, ..files })?;
    if let Some(latency) = arguments.discovery {
        return discovery::measure(latency).await;
    }
    if let Some(minutes) = arguments.sensors {
        for (&hosts, program) in arguments.hosts.iter().zip(arguments.program.iter().cycle()) {
            sensors::measure(program, hosts, minutes).await?;
        }
        return Ok(());
    }
    if arguments.connected {
        return connected::measure(&arguments).await;
    }
    if !arguments.loads.is_empty() {
        return beside_loads(&arguments).await;
    }
    let mut runs = Vec::new();
    for &hosts in &arguments.hosts {
        for (index, program) in arguments.program.iter().enumerate() {
            runs.push(set_up(&arguments, program, hosts, arguments.column(hosts, index)).await?);
        }
    }
    // The DPUs of the first sites were silent while the others were set up.
    for run in runs.iter_mut().rev().skip(1) {
        run.fleet.confirm(100).await?;
        run.daemon.quiet().await?;
    }
    if arguments.downloads.is_none() && !arguments.rollout && arguments.hosts_per_tenant.is_none() {
        single_calls(&arguments, &mut runs).await?;
    }
    if arguments.brief {
        allocations(&arguments, &mut runs).await?;
    }
    if arguments.hosts_per_tenant.is_some() {
        placements(&mut runs).await?;
    }
    let mut columns = Vec::new();
    // The last, and largest, first: the DPUs of the others are silent meanwhile, and those recover sooner.
    for run in runs.into_iter().rev() {
        columns.insert(0, run.finish().await?);
    }
    println!("\n{}", table::render(&columns));
    Ok(())
}

/// Measures one site after the other, because each needs all cores.
async fn beside_loads(arguments: &Arguments) -> Result<()> {
    let phases = loads::Phases {
        loads: &arguments.loads,
        least_time: Duration::from_secs_f64(2.0 * arguments.seconds),
        every: Duration::from_secs_f64(arguments.every),
    };
    let mut columns = Vec::new();
    for &hosts in &arguments.hosts {
        for (index, program) in arguments.program.iter().enumerate() {
            let mut figures = arguments.column(hosts, index);
            Box::pin(loads::measure(program, arguments.plan(hosts), &phases, &mut figures)).await?;
            columns.push(figures);
        }
    }
    println!("\n{}", table::render(&columns));
    Ok(())
}

/// Each kind of call by itself, as fast as it goes. The sites take turns, as a machine's speed changes within minutes.
async fn single_calls(arguments: &Arguments, runs: &mut [Run<'_>]) -> Result<()> {
    const TURNS: u32 = 10;
    let time = Duration::from_secs_f64(arguments.seconds) / TURNS;
    // Full polls first: their answers are kept until a DPU names what it has.
    for (call, name) in [
        (Call::Empty, "empty call"),
        (Call::FullPoll, "full poll"),
        (Call::UncachedPoll, "full poll, not cached"),
        (Call::Poll, "poll"),
        (Call::Report, "unchanged report"),
    ] {
        let mut turns: Vec<Vec<_>> = runs.iter().map(|_| Vec::new()).collect();
        for turn in 0..TURNS {
            for (run, turns) in runs.iter().zip(&mut turns) {
                // Other DPUs each time, or they would be in the processor's cache.
                let first = 2 * run.hosts * turn as usize / TURNS as usize;
                let before = run.daemon.usage()?;
                let latencies = run.fleet.as_fast_as_it_goes(call, first, arguments.callers, time).await?;
                run.daemon.quiet().await?;
                turns.push((run.daemon.usage()?.since(&before), latencies));
            }
        }
        for (run, mut turns) in runs.iter_mut().zip(turns) {
            turns.sort_by_key(|(used, calls)| (1e9 * used.cpu / calls.len() as f64) as u64);
            let (used, latencies) = &turns[turns.len() / 2];
            per_call(&mut run.figures, name, used, latencies.len());
            run.figures.add(&format!("{name}: p99"), "ms", latencies.quantile(0.99));
        }
    }
    Ok(())
}

/// Places the servers of all tenants. The sites take turns, one tenant at a time.
async fn placements(runs: &mut [Run<'_>]) -> Result<()> {
    let mut placed = Vec::from_iter(runs.iter().map(|_| servers::Placements::default()));
    for number in 0..runs.iter().map(Run::tenants).max().unwrap_or(0) {
        for (run, placed) in runs.iter().zip(&mut placed).filter(|(run, _)| number < run.tenants()) {
            placed.add(&run.daemon, number, run.tenants()).await?;
        }
    }
    for (run, placed) in runs.iter_mut().zip(placed) {
        placed.report(&mut run.figures);
    }
    Ok(())
}

/// Allocations, counted until all decisions that follow them are made. The sites take turns, of which the median counts.
async fn allocations(arguments: &Arguments, runs: &mut [Run<'_>]) -> Result<()> {
    const TURNS: usize = 3;
    let time = Duration::from_secs_f64(arguments.seconds / TURNS as f64);
    // Most hosts are left for many callers, who need them faster.
    for (callers, share) in [(1, 5), (16, 1)] {
        let batches: Vec<_> = runs.iter().map(|run| run.free.len() / share / TURNS).collect();
        let mut turns: Vec<Vec<_>> = runs.iter().map(|_| Vec::new()).collect();
        for _ in 0..TURNS {
            for ((run, batch), turns) in runs.iter_mut().zip(&batches).zip(&mut turns) {
                let (hosts, before) = (run.free.split_off(run.free.len() - batch), run.daemon.usage()?);
                let mut allocated = tenants::allocate(&run.daemon.endpoint()?, callers, hosts, time).await?;
                run.daemon.quiet().await?;
                run.instances.append(&mut allocated.answers);
                turns.push((run.daemon.usage()?.since(&before), allocated));
            }
        }
        for (run, mut turns) in runs.iter_mut().zip(turns) {
            let failed: usize = turns.iter().map(|(_, allocated)| allocated.latencies.failed).sum();
            turns.sort_by_key(|(used, allocated)| (allocated.latencies.len() as f64 / used.seconds) as u64);
            let ((used, allocated), name) = (&turns[TURNS / 2], format!("allocate, callers: {callers}"));
            let (figures, calls) = (&mut run.figures, allocated.latencies.len());
            figures.add(&format!("{name}: with all decisions"), "a second", calls as f64 / used.seconds);
            figures.add(&format!("{name}: p99"), "ms", allocated.latencies.quantile(0.99));
            figures.add(&format!("{name}: failed"), "calls", failed as f64);
            per_call(figures, &name, used, calls);
        }
    }
    Ok(())
}

async fn set_up<'a>(
    arguments: &'a Arguments,
    program: &'a Path,
    hosts: usize,
    mut figures: Figures,
) -> Result<Run<'a>> {
    let plan = arguments.plan(hosts);
    let (home, server) = (tempfile::tempdir()?, arguments.postgres.then(Postgres::start));
    let dir = home.path();
    let database = server.as_ref().map_or(format!("sqlite:{}", dir.join("site.db").display()), Postgres::new_database);
    plan.write_file(dir)?;
    if arguments.tls {
        daemon::make_certificates(dir)?;
    }
    if arguments.downloads.is_some() {
        downloads::write_image(dir, arguments.image_mb)?;
    }

    let began = Instant::now();
    let mut daemon = Daemon::new(program, dir, "active", &database)?;
    daemon.start(true).await?;
    figures.add("host added from the site file", "ms", began.elapsed().as_secs_f64() * 1e3 / hosts as f64);
    daemon.stop().await?;
    let free = plan.add_vpcs(&database).await?;
    daemon.start(false).await?;

    let mut fleet = Fleet::connect(&daemon.endpoint()?, plan.dpus(), arguments.connections).await?;
    let began = Instant::now();
    fleet.confirm(100).await?;
    daemon.quiet().await?;
    figures.add("first reports, with their decisions", "a second", 2.0 * hosts as f64 / began.elapsed().as_secs_f64());

    // Again, as only now there is everything that a start has to read.
    daemon.stop().await?;
    let began = Instant::now();
    daemon.start(false).await?;
    figures.add("start", "s", began.elapsed().as_secs_f64());
    fleet = Fleet::connect(&daemon.endpoint()?, plan.dpus(), arguments.connections).await?;
    fleet.confirm(100).await?;
    daemon.settled(hosts).await?;

    if !arguments.brief {
        let before = daemon.usage()?;
        tokio::time::sleep(Duration::from_secs_f64(arguments.seconds)).await;
        let idle = daemon.usage()?.since(&before);
        figures.add("idle", "% of a core", 100.0 * idle.cpu / idle.seconds);
    }
    Ok(Run { arguments, program, hosts, daemon, fleet, free, instances: Vec::new(), figures, database, server, home })
}

/// A site that is set up, and what has been measured on it.
struct Run<'a> {
    arguments: &'a Arguments,
    program: &'a Path,
    hosts: usize,
    daemon: Daemon,
    fleet: Fleet,
    free: Vec<FreeHost>,
    instances: Vec<proto::common::InstanceId>,
    figures: Figures,
    database: String,
    server: Option<Postgres>,
    home: tempfile::TempDir,
}

impl Run<'_> {
    /// Returns how many tenants ask for servers, which is none without `--hosts-per-tenant`.
    fn tenants(&self) -> usize {
        self.arguments.hosts_per_tenant.map_or(0, |hosts| (self.hosts / hosts).max(1))
    }

    async fn finish(mut self) -> Result<Figures> {
        if let Some(clients) = self.arguments.downloads {
            let [every, baseline] = [self.arguments.every, self.arguments.seconds].map(Duration::from_secs_f64);
            let load = downloads::Load { clients, megabytes: self.arguments.image_mb, every, baseline };
            downloads::measure(&self.daemon, &self.fleet, load, &mut self.figures).await?;
        } else if self.arguments.rollout {
            let every = Duration::from_secs_f64(self.arguments.every);
            rollout::measure(&self.daemon, &self.fleet, every, &mut self.figures).await?;
        } else if self.tenants() > 0 {
            let tenants = self.tenants();
            servers::measure_lists(&self.daemon, tenants, &mut self.figures).await?;
        } else if !self.arguments.brief {
            self.the_rest().await?;
        }
        self.daemon.stop().await?;
        Ok(self.figures)
    }

    /// All that is measured on one site after the other.
    async fn the_rest(&mut self) -> Result<()> {
        let mut free = std::mem::take(&mut self.free);
        self.fleet.confirm(100).await?;
        self.daemon.quiet().await?;
        self.memory().await?;
        self.paced(free.split_off(free.len() - (free.len() / 5).min(300))).await?;
        self.lists().await?;
        self.wide_changes(free.split_off(free.len() - (free.len() / 10).min(300))).await?;
        self.free = free;
        allocations(self.arguments, std::slice::from_mut(self)).await?;
        self.releases().await?;
        if self.server.is_some() {
            let mut standby = Daemon::new(self.program, self.home.path(), "standby", &self.database)?;
            self.figures.add("takeover after a kill", "s", standby.replace(&mut self.daemon).await?);
            self.daemon = standby;
        }
        Ok(())
    }

    async fn memory(&mut self) -> Result<()> {
        let (before, connections) = (self.daemon.resident_kib()? as f64, self.arguments.idle_connections);
        self.figures.add("memory a host", "KiB", before / self.hosts as f64);
        let each = |resident| (resident as f64 - before) / connections as f64;
        let open = self.fleet.more_connections(&self.daemon.endpoint()?, connections).await?;
        self.figures.add("memory a new connection", "KiB", each(self.daemon.resident_kib()?));
        open.age(self.arguments.callers).await?;
        self.figures.add("memory an old connection", "KiB", each(self.daemon.resident_kib()?));
        Ok(())
    }

    /// Each DPU polls and reports at its pace, while tenants allocate hosts, and then while rules are tried.
    async fn paced(&mut self, free: Vec<FreeHost>) -> Result<()> {
        let Self { arguments, hosts, daemon, fleet, figures, .. } = self;
        let [every, time, short] =
            [arguments.every, arguments.paced_seconds, arguments.seconds].map(Duration::from_secs_f64);
        let (endpoint, before) = (daemon.endpoint()?, daemon.usage()?);
        let calls = fleet.at_its_pace(every, time).await?;
        let used = daemon.usage()?.since(&before);
        figures.add("paced: calls", "a second", calls.len() as f64 / used.seconds);
        figures.add("paced: CPU", "cores", used.cpu / used.seconds);
        figures.add("paced: p99", "ms", calls.quantile(0.99));
        figures.add("paced: failed", "calls", calls.failed as f64);
        figures.add("paced: hosts looked at", "a second", used.evaluations() / used.seconds);
        figures.add("paced: written a report", "bytes", 2.0 * used.written / calls.len() as f64);
        let (_, decided) =
            tokio::try_join!(fleet.at_its_pace(every, 2 * short), tenants::until_decided(&endpoint, free, 2 * short))?;
        figures.add("paced: change to decision, p99", "ms", decided.quantile(0.99));
        let (calls, tried) =
            tokio::try_join!(fleet.at_its_pace(every, short), operators::try_rules(&endpoint, *hosts))?;
        figures.add("paced: rules apply --dry-run", "s", tried);
        figures.add("paced: p99 meanwhile", "ms", calls.quantile(0.99));
        Ok(())
    }

    /// New rules for one state without hosts; then a group of all instances is changed while tenants allocate hosts.
    async fn wide_changes(&mut self, free: Vec<FreeHost>) -> Result<()> {
        let Self { arguments, daemon, fleet, figures, .. } = self;
        let [every, time] = [arguments.every, 2.0 * arguments.seconds].map(Duration::from_secs_f64);
        let (endpoint, before) = (daemon.endpoint()?, daemon.usage()?);
        operators::change_one_state(&endpoint).await?;
        daemon.quiet().await?;
        figures.add("rules of one state changed: hosts looked at", "", daemon.usage()?.since(&before).evaluations());
        let (calls, decided, [answered, renewed]) = tokio::try_join!(
            fleet.at_its_pace(every, time),
            tenants::until_decided(&endpoint, free, time),
            operators::change_group(daemon)
        )?;
        figures.add("paced: group of all instances changed", "s", answered);
        figures.add("until each has its version", "s", renewed);
        figures.add("paced: p99 beside that", "ms", calls.quantile(0.99));
        figures.add("paced: change to decision beside that, p99", "ms", decided.quantile(0.99));
        daemon.quiet().await
    }

    async fn lists(&mut self) -> Result<()> {
        let began = Instant::now();
        self.daemon.metrics()?;
        self.figures.add("metrics", "ms", began.elapsed().as_secs_f64() * 1e3);
        search::measure(&self.daemon.endpoint()?, self.hosts, &mut self.figures).await?;
        if !self.arguments.tls {
            operators::open_pages(&self.daemon, &mut self.figures)?;
        }
        operators::list(&self.daemon.endpoint()?, self.hosts, &mut self.figures).await
    }

    /// Last and only some, as their hosts then call BMCs that do not exist.
    async fn releases(&mut self) -> Result<()> {
        let Self { daemon, figures, instances, .. } = self;
        instances.truncate(1_000);
        let released = tenants::release(&daemon.endpoint()?, 16, std::mem::take(instances)).await?;
        figures.add("release, callers: 16", "a second", released.a_second);
        figures.add("release, callers: 16: failed", "calls", released.latencies.failed as f64);
        Ok(())
    }
}

fn per_call(figures: &mut Figures, name: &str, used: &Usage, calls: usize) {
    let calls = calls as f64;
    figures.add(&format!("{name}: CPU"), "µs", used.cpu * 1e6 / calls);
    figures.add(&format!("{name}: statements"), "", used.statements / calls);
    figures.add(&format!("{name}: rows"), "", used.rows / calls);
    figures.add(&format!("{name}: decisions"), "", used.decisions / calls);
}
