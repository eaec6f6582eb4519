//! Starts the parts of a development site in their order, and ends them.

use std::{
    fs::File,
    io::{self, Write as _},
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
    time::Duration,
};

use anyhow::{Context as _, Result, anyhow};
use rules::Purpose;
use store::PackFile;
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{Instant, timeout_at},
};
use tonic::transport::Channel;

use super::{
    daemon::Daemon,
    dhcp, files,
    greeting::greeting,
    machines::Machines,
    options::{Listen, Options},
    seed,
    signals::{Request, Signals},
};

/// Timeouts of the rules that wait minutes for real hardware, in seconds. Rules that lack one are not affected.
const SHORT_TIMEOUTS: [(&str, i64); 9] = [
    ("bmc_poll_interval", 1),
    ("power_down_wait", 1),
    ("uefi_boot_wait", 1),
    ("dpu_wait_time", 1),
    ("dpu_reboot_wait", 1),
    ("power_drain_off", 1),
    ("power_drain_cycle", 1),
    ("power_drain_on", 1),
    ("fault_quiet_time", 10),
];
/// A start waits until the hosts have settled, but only until this long after it began.
const SETTLING: Duration = Duration::from_secs(8);
/// On a busy machine it waits longer for the tenant's hosts, unless the rules are an operator's and may never let them.
const SETTLING_OF_TENANT: Duration = Duration::from_secs(120);

/// Runs a development site until SIGINT or SIGTERM, and removes its files. `listen` is the address of its API, instead of
/// a port in `options`; `rules` is a directory, instead of the built-in rules.
///
/// # Errors
/// If a port is taken, the rules are invalid, or a part of the site fails.
pub async fn run(options: Options, listen: Option<SocketAddr>, rules: Option<PathBuf>) -> Result<()> {
    let (began, mut signals) = (Instant::now(), Signals::install()?);
    let listen = options.listen(listen)?;
    let reserved = listen.reserve()?;
    let temporary = files::create_directory()?;
    let directory = temporary.path();
    start_log(directory)?;
    // Each host takes about six descriptors, and the usual soft limit is 1024.
    crate::listen::raise_file_limit();
    let machines = tokio::select! {
        machines = Machines::start(options.hosts.into(), options.prepared_hosts.into(), directory) => Arc::new(machines?),
        () = signals.end() => return Ok(()),
    };
    // No host can be allocated before an agent has read its ports.
    let for_others = if options.external_fabric { Duration::ZERO } else { SETTLING };
    let for_tenant = if rules.is_some() || options.external_fabric { for_others } else { SETTLING_OF_TENANT };
    let pack = match &rules {
        Some(directory) => app::rule_packs::with_shipped_layer(app::read_pack_dir(directory)?)?,
        None => app::ShippedPack::current().files(),
    };
    files::write_site(directory, &machines, &free_state(&pack), options.external_fabric)?;
    let read_config = || {
        let mut config = configure(files::read_config(directory)?, listen, rules.clone(), &pack);
        // Two hosts a second, and never less often than a real site.
        config.sensors.interval_secs = (f64::from(options.hosts) / 2.0).clamp(4.0, 60.0);
        config.site.dpf = options.dpf.into();
        config.site.attestation = options.enforce_measured_boot.into();
        Ok(config)
    };
    drop(reserved);
    let mut site = Site {
        daemon: Daemon::new(read_config()?, directory.to_owned(), &machines),
        directory,
        machines,
        external_fabric: options.external_fabric,
        enforces_measured_boot: options.enforce_measured_boot,
        agents: JoinSet::new(),
        stop_agents: watch::channel(false).0,
    };
    let started = tokio::select! {
        started = site.start(began + for_tenant, began + for_others) => started.map(|()| true),
        () = signals.end() => Ok(false),
    };
    let ran = match started {
        Ok(true) => site.follow(&mut signals, read_config).await,
        ended => ended.map(drop),
    };
    // Before the directory is removed: both write to it.
    site.stop_agents.send_replace(true);
    while site.agents.join_next().await.is_some() {}
    let stopped = site.daemon.stop().await;
    let removed = temporary.close().context("cannot remove the temporary directory");
    ran.and(stopped).and(removed)
}

/// Returns the state in which hosts are taken over. If the pack has errors or no such state, this is the default, and the
/// controller says what is wrong when it starts.
fn free_state(pack: &[PackFile]) -> String {
    if let Ok(rules) = app::load_pack_files(pack.to_vec())
        && let Some(state) = rules.first_state_for(Purpose::Free)
    {
        return state.to_string();
    }
    Purpose::Free.defaults().first().copied().unwrap_or_default().to_owned()
}

/// Completes the configuration of the directory with the options.
fn configure(mut config: fleet::Config, listen: Listen, rules: Option<PathBuf>, pack: &[PackFile]) -> fleet::Config {
    // A timeout that the rules lack must not be set.
    for (name, seconds) in SHORT_TIMEOUTS {
        if pack.iter().any(|file| file.text.contains(&format!("timeout(\"{name}\","))) {
            config.rule_timeouts.insert(name.to_owned(), seconds);
        }
    }
    // Rules of an older release do not say what hosts boot.
    if !pack.iter().any(|file| file.text.contains("boots(\"")) {
        (config.boot, config.site.boot_service) = (None, false);
    }
    fleet::Config {
        listen: listen.grpc,
        ui_listen: Some(listen.page),
        metrics_listen: Some(listen.metrics),
        rules,
        ..config
    }
}

/// The running parts.
struct Site<'a> {
    directory: &'a Path,
    machines: Arc<Machines>,
    daemon: Daemon,
    external_fabric: bool,
    enforces_measured_boot: bool,
    agents: JoinSet<Result<()>>,
    stop_agents: watch::Sender<bool>,
}

impl Site<'_> {
    /// Starts the controller and the agents, adds the tenant, and says what to try. It waits for the
    /// first hosts until `for_tenant`, and for the others until `for_others`.
    async fn start(&mut self, for_tenant: Instant, for_others: Instant) -> Result<()> {
        let at = self.daemon.start().await?;
        let url = format!("http://{}", at.grpc);
        let named = [("controller", Some(at.grpc)), ("page", at.page), ("metrics", at.metrics)];
        let lines = named.into_iter().filter_map(|(name, address)| Some(format!("{name}=http://{}\n", address?)));
        files::write(&self.directory.join("addresses"), &String::from_iter(lines))?;
        self.start_agents(&url);
        let controller = Channel::from_shared(url)?.connect_lazy();
        tokio::spawn(dhcp::refuse_addresses(controller.clone()));
        seed::report_passwords(&controller, &self.machines).await?;
        seed::report_inventories(&controller, &self.machines).await?;
        let prefix = seed::create_vpc(&controller).await?;
        let (channel, machines) = (controller.clone(), Arc::clone(&self.machines));
        let is_enforced = self.enforces_measured_boot;
        // As a task, it goes on after the deadline.
        let seeding =
            tokio::spawn(async move { seed::create_instances(&channel, &machines, &prefix, is_enforced).await });
        let settling = async {
            let has_settled = timeout_at(for_tenant, seeding).await.is_ok();
            let others = seed::settle(&controller, &self.machines, &self.machines.hosts, is_enforced);
            let _ = timeout_at(for_others, others).await;
            has_settled
        };
        let has_settled = tokio::select! {
            has_settled = settling => has_settled,
            Some(ended) = self.agents.join_next() => return ended?,
            ended = self.daemon.ended() => return ended,
        };
        let variable = std::env::var("SITECTL_CONTROLLER").ok().or_else(sitectl::controller_of_profile);
        let (hosts, stuck) = (self.machines.hosts.len(), &self.machines.stuck().machine.name);
        let _ = writeln!(io::stdout(), "{}", greeting(hosts, stuck, self.directory, &at, variable.as_deref()));
        if !has_settled {
            say("not all hosts have reached their usual states yet: `sitectl host list` shows what they wait for");
        }
        Ok(())
    }

    fn start_agents(&mut self, url: &str) {
        let stopped = || {
            let mut stop = self.stop_agents.subscribe();
            async move { drop(stop.wait_for(|stop| *stop).await) }
        };
        for dpus in self.machines.dpus(self.directory) {
            let (url, stopped) = (url.to_owned(), stopped());
            self.agents.spawn_blocking(move || simulator::run_dpus(dpus, &url, stopped));
        }
        if !self.external_fabric {
            let (url, down, stopped) = (url.to_owned(), self.directory.join(files::IB_DOWN), stopped());
            self.agents.spawn_blocking(move || simulator::run_fabric(&url, down, stopped));
        }
    }

    async fn start_controller_again(&mut self, config: Result<fleet::Config>) -> Result<()> {
        self.daemon.configure(config?);
        self.daemon.start().await.map(drop)
    }

    /// Does what signals ask for, until one ends the site or a part fails.
    async fn follow(&mut self, signals: &mut Signals, read_config: impl Fn() -> Result<fleet::Config>) -> Result<()> {
        loop {
            let request = tokio::select! {
                request = signals.next() => request,
                Some(ended) = self.agents.join_next() => return ended?,
                ended = self.daemon.ended() => return ended,
            };
            match request {
                Request::End => return Ok(()),
                Request::StopController => {
                    self.daemon.stop().await?;
                    say("the controller is stopped; SIGUSR2 starts it");
                }
                Request::StartController if self.daemon.is_running() => {}
                Request::StartController => match self.start_controller_again(read_config()).await {
                    Ok(()) => say("the controller runs again"),
                    Err(error) => say(&format!("the controller does not start: {error:#}")),
                },
            }
        }
    }
}

/// Prints a note, unless the terminal is gone.
fn say(text: &str) {
    let _ = writeln!(io::stderr(), "site-controller: {text}");
}

/// Logs to a file, so that the terminal keeps showing what to try. Agents are left out: their lines do not name the DPU.
fn start_log(directory: &Path) -> Result<()> {
    let file = File::create(directory.join("controller.log")).context("cannot create the log")?;
    let log = tracing_subscriber::fmt().with_env_filter("info,agent=off").with_ansi(false);
    log.with_writer(Mutex::new(file)).try_init().map_err(|error| anyhow!("cannot start the log: {error}"))
}
