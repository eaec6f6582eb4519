//! The product: the real controller, `sitectl` and agents. They talk over the loopback interface of the lab's own
//! namespace, which stands for the management network.

use std::{
    collections::BTreeMap,
    env, fs,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use anyhow::{Context as _, Result, bail, ensure};
use proto::{
    forge::{SyncState, TenantState},
    site::{DpuStatus, ListDpusRequest},
};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Map, Value, json};
use testbed::{Binaries, BmcFaults, POLICY_DIR, Process, Site, SitePlan, is_acknowledged, workspace};
use tokio::runtime::{Builder, Runtime};

use crate::{
    daemon::directory,
    hbn::Hbn,
    packet::Recipe,
    scenario::Scenario,
    topology::{BOOT_SERVER, Dpu, Machines, ROUTE_SERVER, VNIS},
    wait::until,
};

/// State of a host whose tenant's system runs.
const IN_USE: &str = "Assigned/Ready";

/// Seconds between an agent's passes. Few passes save much CPU time. While the lab waits for a DPU, it asks for one by
/// SIGHUP, as no notification announces a change of health.
const LOOP_SECS: u32 = 60;

/// A running site.
pub(crate) struct Product {
    site: Site,
    machines: Machines,
    agents: Vec<Process>,
    /// The name of a DPU that has lost power.
    powerless: Option<&'static str>,
    runtime: Runtime,
    /// Time between two looks at the site.
    pace: Duration,
}

impl Product {
    /// Starts a site with the networks of `site.example.yaml`, as the scenario changes them.
    pub(crate) fn start(scenario: &Scenario, templates: Option<&Path>, pace: Duration) -> Result<Self> {
        let Scenario { machines, network, controller, agents, .. } = scenario;
        let plan = SitePlan { more_config: controller.clone(), ..plan(*machines, pace) };
        let mut site = Site::prepare(plan, Binaries::ready(false)?)?;
        site.keep_files();
        let runtime = Builder::new_current_thread().enable_all().build()?;
        // The testbed's own time limits are for a faster machine than user-mode Linux.
        let failure = |outcome: Result<()>| Vec::from_iter(outcome.err().map(|error| format!("{error:#}")));
        until(pace, || Ok(failure(runtime.block_on(site.start_hosts()))))?;
        write_network(&site.directory().join("site.yaml"), network)?;
        until(pace, || match runtime.block_on(site.start_controller()) {
            Err(error) if !site.controller.is_running() => Err(error),
            outcome => Ok(failure(outcome)),
        })?;
        let agents =
            machines.dpus().into_iter().map(|dpu| start_agent(&site, dpu, templates, agents)).collect::<Result<_>>()?;
        Ok(Self { site, machines: *machines, agents, powerless: None, runtime, pace })
    }

    pub(crate) fn url(&self) -> String {
        self.site.url()
    }

    /// The directory of the site's files.
    pub(crate) fn directory(&self) -> &Path {
        self.site.directory()
    }

    /// The agent's program.
    pub(crate) fn agent(&self) -> PathBuf {
        self.site.programs().join("dpu-agent")
    }

    /// The DPUs that have power.
    pub(crate) fn running_dpus(&self) -> Vec<Dpu> {
        self.machines.dpus().into_iter().filter(|dpu| Some(dpu.name) != self.powerless).collect()
    }

    fn agent_of(&mut self, dpu: Dpu) -> Result<&mut Process> {
        let place = self.machines.dpus().iter().position(|other| other.name == dpu.name);
        place.and_then(|place| self.agents.get_mut(place)).with_context(|| format!("{} has no agent", dpu.name))
    }

    pub(crate) fn cut_power(&mut self, dpu: Dpu) -> Result<()> {
        self.agent_of(dpu)?.kill();
        self.powerless = Some(dpu.name);
        fs::remove_file(directory(dpu.name).join("agent/status.json"))?;
        Hbn(dpu).lose_power()
    }

    pub(crate) fn restore_power(&mut self, dpu: Dpu) -> Result<()> {
        self.powerless = None;
        self.agent_of(dpu)?.start()
    }

    pub(crate) fn back_up(&self) -> Result<()> {
        self.with_backup("backup create")
    }

    /// Restores the backup, which pauses the site.
    pub(crate) fn restore(&mut self) -> Result<()> {
        ensure!(self.runtime.block_on(self.site.controller.stop()), "the controller does not stop");
        self.with_backup("restore")?;
        self.runtime.block_on(self.site.start_controller())
    }

    fn with_backup(&self, command: &str) -> Result<()> {
        let dir = self.directory().display();
        self.site.must(&format!("{command} {dir}/backup --config {dir}/controller.toml")).map(drop)
    }

    /// Waits until a DPU has a change on trial.
    pub(crate) fn wait_for_trial(dpu: &str) -> Result<()> {
        let is_on_trial = || has_trial(&journal(dpu));
        until(Duration::from_millis(50), || Ok(Vec::from_iter((!is_on_trial()).then(|| format!("{dpu} has no trial")))))
    }

    /// Runs `sitectl`; its output, or its complaint.
    pub(crate) fn sitectl(&self, line: &str) -> Result<Result<String, String>> {
        let (fine, said) = self.site.sitectl(line)?;
        Ok(if fine { Ok(said) } else { Err(said.lines().next().unwrap_or_default().to_owned()) })
    }

    /// Runs `sitectl`, and returns all that it has said if it fails.
    pub(crate) fn complaint_about(&self, line: &str) -> Result<Option<String>> {
        let (fine, said) = self.site.sitectl(line)?;
        Ok(if fine { None } else { Some(said) })
    }

    /// Repeats a command of `sitectl` until it succeeds.
    pub(crate) fn repeat(&self, line: &str) -> Result<()> {
        until(self.pace, || Ok(Vec::from_iter(self.complaint_about(line)?)))
    }

    /// Whether `sitectl instance reach` permits traffic from an instance; or why it has no answer.
    pub(crate) fn reach(&self, host: &str, packet: &Recipe, port: &str) -> Result<Result<bool, String>> {
        let Recipe { source, destination, .. } = packet;
        let answer =
            self.sitectl(&format!("instance reach {host} {destination} --source {source} --port {port} -o json"))?;
        let permitted = |text: String| serde_json::from_str::<Value>(&text).ok()?["permitted"].as_bool();
        Ok(answer.and_then(|text| permitted(text).ok_or_else(|| "its answer lacks `permitted`".into())))
    }

    /// Keeps the discovery image of these hosts from reporting, and lets that of the others report.
    pub(crate) fn silence(&self, hosts: &[String]) -> Result<()> {
        self.machines.hosts().into_iter().try_for_each(|host| {
            let silent = hosts.iter().any(|name| name == host);
            self.site.set_bmc_faults(host, &BmcFaults { silent, ..BmcFaults::default() })
        })
    }

    async fn dpus(&self) -> Result<Vec<DpuStatus>> {
        Ok(self.site.operator()?.list_dpus(ListDpusRequest::default()).await?.into_inner().dpus)
    }

    /// Whether all DPUs report this build of the agent.
    pub(crate) fn all_run(&self, sha256: &Value) -> Result<bool> {
        let dpus = self.runtime.block_on(self.dpus())?;
        Ok(dpus.iter().all(|dpu| dpu.software.as_ref().is_some_and(|runs| *sha256 == runs.agent_sha256)))
    }

    /// The DPUs' loopback addresses.
    pub(crate) fn loopbacks(&self) -> Result<BTreeMap<String, Ipv4Addr>> {
        let dpus = self.runtime.block_on(self.dpus())?;
        dpus.into_iter().map(|dpu| Ok((dpu.name, dpu.loopback_ip.parse()?))).collect()
    }

    /// Waits until hosts are in these states, their DPUs have acknowledged all versions, and the `isolated` DPUs say
    /// that they are. With `signals`, agents that it waits for get SIGHUP.
    pub(crate) fn settle(
        &mut self,
        states: &BTreeMap<String, String>,
        isolated: &[String],
        signals: bool,
    ) -> Result<()> {
        let mut journals = BTreeMap::new();
        until(self.pace, || {
            let mut missing = self.runtime.block_on(self.unsettled(states))?;
            for (dpu, agent) in self.machines.dpus().into_iter().zip(&mut self.agents) {
                if Some(dpu.name) == self.powerless {
                    continue;
                }
                ensure!(agent.is_running(), "the agent of {} has ended:\n{}", dpu.name, agent.tail(10));
                if let Some(failure) = Hbn(dpu).failure() {
                    bail!("{}: {failure}", dpu.name);
                }
                // Before its first status, the signal might end it.
                let Ok(status) = fs::read(directory(dpu.name).join("agent/status.json")) else { continue };
                let runs = serde_json::from_slice::<Value>(&status)?["runs"]["kind"].take();
                if isolated.iter().any(|name| name == dpu.name) && runs != "isolated" {
                    missing.push((dpu.name.into(), "is not isolated".into()));
                }
                // An agent that runs commands is in a pass already.
                let journal = journal(dpu.name).len();
                let idle = journals.insert(dpu.name, journal).is_none_or(|before| before == journal);
                if signals && idle && missing.iter().any(|(name, _)| name == dpu.name || name == dpu.host) {
                    let process = agent.id().and_then(|id| Pid::from_raw(id.try_into().ok()?));
                    kill_process(process.context("an agent without a process")?, Signal::HUP)?;
                }
            }
            Ok(missing.iter().map(|(name, what)| format!("{name} {what}{}", last_command(name))).collect())
        })
    }

    /// Waits until all agents say that their streams of notifications are open.
    pub(crate) fn wait_for_streams(&self) -> Result<()> {
        until(self.pace, || {
            let mut missing = Vec::new();
            for dpu in self.running_dpus() {
                let status: Value = serde_json::from_slice(&fs::read(directory(dpu.name).join("agent/status.json"))?)?;
                if status["stream"] != "open" {
                    missing.push(format!("the stream of {} is {}", dpu.name, status["stream"]));
                }
            }
            Ok(missing)
        })
    }

    /// Hosts and DPUs that are not there yet, and why.
    async fn unsettled(&self, states: &BTreeMap<String, String>) -> Result<Vec<(String, String)>> {
        let mut missing = Vec::new();
        for host in self.site.list_hosts().await? {
            let Some(wanted) = states.get(&host.name) else { continue };
            if host.state != *wanted {
                missing.push((host.name, format!("is in {}, not {wanted}", host.state)));
            } else if wanted == IN_USE {
                let plan =
                    self.site.plan.hosts.iter().find(|plan| plan.name == host.name).context("an unknown host")?;
                let status = self.site.instance_on(plan).await?.status.unwrap_or_default();
                let ready = status.tenant.as_ref().is_some_and(|tenant| tenant.state() == TenantState::Ready);
                if !ready || status.configs_synced() != SyncState::Synced {
                    missing.push((host.name, "has an instance that is not ready".into()));
                }
            }
        }
        for dpu in self.dpus().await?.iter().filter(|dpu| states.contains_key(&dpu.host)) {
            let instance = dpu.applied_instance_network_config_version == dpu.desired_instance_network_config_version;
            if !is_acknowledged(dpu) || !instance {
                missing.push((
                    dpu.name.clone(),
                    format!("has not acknowledged its versions {}", dpu.network_config_error),
                ));
            }
            if missing.iter().any(|(name, _)| *name == dpu.host) {
                missing.extend(dpu.alerts.iter().map(|alert| (dpu.name.clone(), format!("has alert {}", alert.probe))));
            }
        }
        Ok(missing)
    }
}

/// The commands that were run on a DPU.
fn journal(name: &str) -> String {
    fs::read_to_string(directory(name).join("journal")).unwrap_or_default()
}

/// Whether a journal's last apply has begun a trial. Commands that only read come after it.
fn has_trial(journal: &str) -> bool {
    journal.lines().rfind(|line| line.contains(" config apply ")).is_some_and(|line| line.contains(" --confirm "))
}

/// What a DPU was asked last, which shows progress during a slow apply.
fn last_command(name: &str) -> String {
    let journal = journal(name);
    let last = journal.lines().rfind(|line| line.contains(" config ")).and_then(|line| line.split_once(' '));
    last.map(|(_, command)| format!(" (after `{command}`)")).unwrap_or_default()
}

fn plan(machines: Machines, pace: Duration) -> SitePlan {
    let mut plan = SitePlan::new(machines.hosts().len(), 2);
    for (host, name) in plan.hosts.iter_mut().zip(machines.hosts()) {
        let own: Vec<_> = machines.dpus().into_iter().filter(|dpu| dpu.host == name).collect();
        host.name = name.into();
        host.dpus.truncate(own.len());
        host.dpus.iter_mut().zip(own).for_each(|(planned, dpu)| planned.name = dpu.name.into());
    }
    SitePlan { loop_secs: 2.0 * pace.as_secs_f64(), sweep_secs: 2.0 * pace.as_secs_f64(), ..plan }
}

/// Replaces the networks of a site file.
fn write_network(file: &Path, changes: &Value) -> Result<()> {
    let read = |file: &Path| -> Result<Value> {
        serde_yaml::from_str(&fs::read_to_string(file)?).with_context(|| format!("read {}", file.display()))
    };
    let mut network = read(&workspace().join("controller/site.example.yaml"))?["network"].take();
    merge(&mut network, changes);
    let vnis = json!({ "first": VNIS.start(), "last": VNIS.end() });
    merge(&mut network, &json!({ "route_servers": [ROUTE_SERVER.address], "vni_pool": vnis }));
    let site = json!({ "network": network, "hosts": read(file)?["hosts"] });
    Ok(fs::write(file, serde_yaml::to_string(&site)?)?)
}

pub(crate) fn merge(base: &mut Value, changes: &Value) {
    match (base, changes) {
        (Value::Object(base), Value::Object(changes)) => {
            changes.iter().for_each(|(key, value)| merge(base.entry(key).or_insert(Value::Null), value));
        }
        (base, _) => *base = changes.clone(),
    }
}

fn start_agent(site: &Site, dpu: Dpu, templates: Option<&Path>, changes: &Map<String, Value>) -> Result<Process> {
    let (hbn, place, lab) = (Hbn(dpu), directory(dpu.name), env::current_exe()?);
    let planned = site.plan.dpus().find(|planned| planned.name == dpu.name).context("a DPU without a plan")?;
    let command = |verb: &str| json!([lab, "hbn", dpu.name, verb]);
    let mut config = json!({
        "controller": site.url(),
        "machine_id": planned.id.as_str(),
        "state_dir": place.join("agent"),
        "rpc": { "connect_timeout_secs": 60, "call_timeout_secs": 60 },
        "period": { "loop_secs": LOOP_SECS, "post_config_check_secs": 0.5, "longest_backoff_secs": 5 },
        "hbn": {
            "nv": command("nv"),
            "vtysh": command("vtysh"),
            "command_timeout_secs": 300,
            "confirm_secs": 600,
            "steady_secs": 0,
            "representor_ip": [],
            "supervisorctl": command("supervisorctl"),
            "root_dir": place,
            "nvue_file": "/nvue.yaml",
        },
        "dhcp": { "server": "builtin", "provisioning_server": BOOT_SERVER.address },
    });
    merge(&mut config, &Value::Object(changes.clone()));
    if let Some(templates) = templates {
        config["templates"] = json!({ "dir": templates });
    }
    fs::create_dir_all(hbn.file(POLICY_DIR))?;
    fs::write(hbn.file("agent.toml"), toml::to_string(&config)?)?;
    let mut command = Command::new(site.programs().join("dpu-agent"));
    command.arg("--config").arg(hbn.file("agent.toml"));
    let mut agent = Process::new(dpu.name, command, hbn.file("agent.log"));
    agent.start()?;
    Ok(agent)
}

#[cfg(test)]
mod tests {
    use super::has_trial;

    #[test]
    fn a_trial_lasts_from_its_apply_to_the_next() {
        let begun = "1 nv config apply --confirm 40s -y\n2 nv config revision -o json\n";
        assert!(has_trial(begun));
        assert!(!has_trial(&format!("{begun}3 nv config apply 6 --confirm-yes\n")));
        assert!(!has_trial("1 nv config apply -y\n"));
    }
}
