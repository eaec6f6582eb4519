//! A fleet in which each DPU has its own mutual-TLS connection: once with notifications, once with polling alone.

mod agent;
mod changes;
mod dialer;
mod operator;
mod paired;
mod restart;
mod steady;

use std::{
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Context as _, Result, bail, ensure};
use rustix::process::{Resource, getrlimit};
use testbed::real::Postgres;
use tokio::task::JoinSet;

use self::{
    agent::{Agent, Log, Schedule, Seen},
    dialer::Dialer,
};
use crate::{
    Arguments,
    daemon::{Daemon, make_certificates},
    site::{DPUS, FreeHost, Plan},
    table::{self, Figures},
};

/// File descriptors that the controller keeps from DPUs, beside a tenth for operators.
const OTHER_FILES: u64 = 1_400;
/// Periods within which every agent has to see an event.
const MAX_PERIODS: u32 = 10;

/// A site whose agents run.
struct Site {
    plan: Plan,
    daemon: Daemon,
    standby: Option<Daemon>,
    agents: JoinSet<()>,
    dialers: Vec<Dialer>,
    log: Log,
    period: Duration,
    free: Vec<FreeHost>,
    figures: Figures,
    _server: Option<Postgres>,
    _home: tempfile::TempDir,
}

pub(crate) async fn measure(arguments: &Arguments) -> Result<()> {
    let files = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX).min(1 << 20);
    let most = usize::try_from(files.saturating_sub(OTHER_FILES) * 9 / 10)? / DPUS;
    for &hosts in &arguments.hosts {
        ensure!(hosts >= 16, "--hosts: {hosts} are too few for the measurements, which need 16");
        ensure!(hosts <= most, "--hosts: {files} open files are enough for {most} hosts; see `ulimit -Hn`");
    }
    let mut runs =
        arguments.hosts.iter().flat_map(|hosts| arguments.program.iter().map(move |program| (*hosts, program)));
    if let Some(index) = arguments.child_run {
        let (hosts, program) = runs.nth(index).context("--child-run: there is no such run")?;
        return paired::run_first_site(arguments, program, hosts).await;
    }
    for (index, (hosts, program)) in runs.enumerate() {
        if arguments.steady_cpu {
            paired::compare_cpu(arguments, program, hosts, index).await?;
            continue;
        }
        let (polling, without) = run(arguments, program, hosts, false).await?;
        let (notified, with) = run(arguments, program, hosts, true).await?;
        println!("\n{}\n{}", program.display(), table::render(&[polling, notified]));
        println!("an idle stream: {:.1} KiB", with - without);
    }
    Ok(())
}

/// Returns the figures, and the memory for each DPU in KiB.
async fn run(arguments: &Arguments, program: &Path, hosts: usize, notifies: bool) -> Result<(Figures, f64)> {
    let mut site = Site::start(arguments, program, hosts, notifies).await?;
    site.restart(Duration::from_secs(arguments.outage)).await?;
    // After the restart, so that no memory is left over from the first reports.
    let kib_a_dpu = site.steady(Duration::try_from_secs_f64(arguments.paced_seconds)?).await?;
    site.single_quarantines().await?;
    site.wide_change().await?;
    site.allocations().await?;
    site.agents.shutdown().await;
    site.handshakes().await?;
    site.daemon.stop().await?;
    Ok((site.figures, kib_a_dpu))
}

impl Site {
    /// Returns when every agent has had an answer.
    async fn start(arguments: &Arguments, program: &Path, hosts: usize, notifies: bool) -> Result<Self> {
        let (name, sections) =
            if notifies { ("notified", "") } else { ("polling", "[notifications]\nper_second = 0\n") };
        let (plan, period) = (arguments.plan(hosts), Duration::try_from_secs_f64(arguments.every)?);
        let (home, server) = (tempfile::tempdir()?, arguments.postgres.then(Postgres::start));
        let dir = home.path();
        let database =
            server.as_ref().map_or(format!("sqlite:{}", dir.join("site.db").display()), Postgres::new_database);
        plan.write_file(dir)?;
        make_certificates(dir)?;
        let mut daemon = Daemon::new(program, dir, "active", &database)?;
        let standby = server.as_ref().map(|_| Daemon::new(program, dir, "standby", &database)).transpose()?;
        let addresses = [&daemon].into_iter().chain(&standby).map(|daemon| daemon.fix_address(sections));
        let dialers = Dialer::for_all(plan.dpus(), &dir.join("pki"), &addresses.collect::<Result<Vec<_>>>()?)?;
        daemon.start(true).await?;
        daemon.stop().await?;
        let free = plan.add_vpcs(&database).await?;
        daemon.start(false).await?;

        let (log, began, mut agents) = (Log::new(dialers.len()), Instant::now(), JoinSet::new());
        let schedule = if arguments.steady_cpu { Schedule::FixedRate } else { Schedule::FixedDelay };
        for (index, dialer) in dialers.iter().enumerate() {
            let first = began + period.mul_f64(index as f64 / dialers.len() as f64);
            agents.spawn(Agent::new(dialer.clone(), index, log.clone(), period).run(first, schedule));
        }
        let figures = Figures::new(format!("{hosts} hosts, {name}"));
        let site =
            Self { plan, daemon, standby, agents, dialers, log, period, free, figures, _server: server, _home: home };
        site.until("a first answer", &site.all_dpus(), |seen| seen.served).await?;
        site.daemon.quiet().await?;
        Ok(site)
    }

    async fn stop(mut self) -> Result<()> {
        self.agents.shutdown().await;
        self.daemon.stop().await
    }

    fn all_dpus(&self) -> Vec<usize> {
        (0..DPUS * self.plan.hosts).collect()
    }

    /// The places of a host's DPUs in the log. Hosts are numbered from 1.
    fn dpus_of(&self, host: usize) -> [usize; DPUS] {
        std::array::from_fn(|index| index * self.plan.hosts + host - 1)
    }

    fn clear_log(&self) {
        self.log.lock().fill(Seen::default());
        self.log.failures().clear();
    }

    /// Waits until each of these DPUs has seen an event, and returns when each did.
    async fn until(&self, what: &str, dpus: &[usize], at: fn(&Seen) -> Option<Instant>) -> Result<Vec<Instant>> {
        let end = Instant::now() + self.period * MAX_PERIODS;
        loop {
            let times: Vec<Instant> = {
                let log = self.log.lock();
                dpus.iter().filter_map(|dpu| at(&log[*dpu])).collect()
            };
            if times.len() == dpus.len() {
                return Ok(times);
            } else if Instant::now() > end {
                bail!("only {} of {} DPUs have had {what} within {MAX_PERIODS} periods", times.len(), dpus.len());
            }
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    fn add_failed_passes(&mut self, name: &str) {
        let failures = self.log.failures();
        for (cause, times) in failures.iter() {
            println!("{name}: {times} passes failed: {cause}");
        }
        self.figures.add(&format!("{name}: failed passes"), "", failures.values().sum::<usize>() as f64);
    }
}

/// Seconds from `began` to the last of some times.
fn until_last(began: Instant, times: &[Instant]) -> f64 {
    times.iter().max().map_or(f64::NAN, |last| last.saturating_duration_since(began).as_secs_f64())
}
