//! A second OpenSM stands by and takes over, first without an agent and then with one. Whichever is the master is asked
//! for paths.

use std::{fs, process::Command};

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};
use testbed::{Binaries, Process};

use super::{
    site::Site,
    subnet::{Files, PRIORITY},
};

const SETTINGS: &str = "period = {poll_secs = 0.2, survey_secs = 1, ports_per_survey = 4}\npartitions.rate_gbps = 40";
const RED: &str = "host-3";
const GREEN: &str = "host-4";
/// This host goes from red to green while the first master is away.
const HANDED_OVER: &str = "host-5";

struct Lab {
    site: Site,
    standby_files: Files,
    standby: Process,
    standby_agent: Process,
}

pub(super) async fn play() -> Result<()> {
    let mut lab = Lab::new(Site::start(6, SETTINGS).await?)?;
    lab.let_tenants_in()?;
    lab.check_limits()?;
    println!("two tenants are apart, and IPoIB has the MTU and the rate of the settings");
    lab.take_over_without_agent()?;
    println!("a standby without an agent was an opening before its takeover joined the tenants");
    lab.take_over_with_agent()?;
    println!("a standby with an agent has taken over, and keeps the tenants apart");
    lab.return_with_old_partitions()?;
    println!("a host went to another tenant only after the returned master had dropped it");
    Ok(())
}

fn allocation(host: &str, tenant: &str) -> String {
    format!("instance create --host {host} --vpc {tenant} --ib {tenant} --allow-unhealthy")
}

impl Lab {
    /// Prepares the standby's server. It has the master's keys, but no partitions.
    fn new(site: Site) -> Result<Self> {
        let files = Files(site.file("standby"));
        let directory = &files.0;
        fs::create_dir(directory)?;
        fs::write(files.config(), fs::read_to_string(site.subnet.files.config())?.replace(PRIORITY, "sm_priority 1"))?;
        let mut prefix = site.subnet.prefix.clone();
        prefix.push("SIM_HOST=standby".to_owned());

        let mut opensm = Command::new("env");
        opensm.args(&prefix).args(["opensm", "-F", "opensm.conf", "-P", "partitions.conf", "-f", "opensm.log"]);
        opensm.env("OSM_CACHE_DIR", directory).env("OSM_TMP_DIR", directory).current_dir(directory);
        let standby = Process::new("standby", opensm, directory.join("opensm.out"));

        let manager =
            json!({ "partitions_file": files.partitions(), "config_file": files.config(), "diags_prefix": prefix });
        let head = format!("controller = '{}'\nstate_dir = 'state'\n{SETTINGS}", site.dev.url());
        fs::write(directory.join("agent.toml"), format!("{head}\n[opensm]\n{}", toml::to_string(&manager)?))?;
        let mut agent = Command::new(Binaries::ready(false)?.path("fabric-agent"));
        agent.args(["--config", "agent.toml"]).current_dir(directory);
        let standby_agent = Process::new("standby-agent", agent, directory.join("agent.log"));
        Ok(Self { site, standby_files: files, standby, standby_agent })
    }

    fn let_tenants_in(&self) -> Result<()> {
        for (tenant, prefix) in [("red", "10.21.0.0/24"), ("green", "10.21.1.0/24")] {
            self.site.dev.must(&format!("vpc create {tenant} --tenant {tenant} --prefix {prefix}"))?;
            self.site.dev.must(&format!("ib create {tenant} --tenant {tenant}"))?;
        }
        self.allocate(RED, "red")?;
        self.allocate(GREEN, "green")?;
        self.allocate(HANDED_OVER, "red")?;
        self.judge(Some(RED))
    }

    /// Only a member of a partition is shown its broadcast group.
    fn check_limits(&self) -> Result<()> {
        let answer = self.site.subnet.ask(&format!("h{:x}", self.port(RED)?), &["saquery", "-g"])?;
        let group = String::from_utf8_lossy(&answer.stdout).replace('.', "");
        // The upper digit means "exactly". The lower ones are the codes of 4 KiB and 40 Gb/s.
        ensure!(group.contains("Mtu0x85") && group.contains("Rate0x87"), "the broadcast group is {group}");
        Ok(())
    }

    fn take_over_without_agent(&mut self) -> Result<()> {
        self.start_standby()?;
        self.site.until_said("ib status", "subnet_manager")?;
        self.site.until_said("host show host-6", "IbFabricOpen")?;
        self.site.until_said(&allocation("host-6", "red"), "subnet_manager")?;
        println!("{}", self.site.dev.must("ib status")?);
        self.judge(Some(RED))?;

        self.end_master()?;
        ensure!(self.has_path(RED, GREEN)?, "a takeover without partitions is harmless, so the opening is wrong");
        self.site.until_said("ib status", "the master subnet manager has no")?;
        self.bring_master_back()
    }

    fn take_over_with_agent(&mut self) -> Result<()> {
        self.standby_agent.start()?;
        self.until_clean(&["master", "standby"])?;
        self.judge(Some(RED))?;
        self.site.agent.kill();
        self.end_master()?;
        self.judge(Some(RED))?;
        self.until_clean(&["absent", "master"])
    }

    fn return_with_old_partitions(&mut self) -> Result<()> {
        self.site.dev.must(&format!("instance delete {HANDED_OVER} --yes --wait --timeout 5m"))?;
        self.site.until_said(&allocation(HANDED_OVER, "green"), "in the partitions of the subnet manager")?;
        self.judge(None)?;
        self.bring_master_back()?;
        self.judge(Some(RED))?;
        self.site.agent.start()?;
        self.until_clean(&["master", "standby"])?;
        self.allocate(HANDED_OVER, "green")?;
        self.judge(Some(GREEN))
    }

    fn end_master(&mut self) -> Result<()> {
        let sweeps = self.standby_files.sweeps();
        // `ibsim` loses the first request to a killed program without a timeout, and OpenSM would wait for it for ever. So
        // the standby pauses, and the master answers all that it has been asked before it ends.
        self.standby.signal("STOP")?;
        self.site.subnet.ask("sm", &["sminfo"])?;
        self.site.subnet.stop_manager()?;
        self.standby.signal("CONT")?;
        self.site.until("the standby to take over", |_| Ok(self.standby_files.sweeps() > sweeps))
    }

    /// The standby is restarted meanwhile, because on `ibsim` a handover between two running OpenSMs can get stuck.
    fn bring_master_back(&mut self) -> Result<()> {
        self.standby.kill();
        // This is the request that `ibsim` loses.
        self.site.subnet.ask("sm", &["sminfo", "-t", "50"])?;
        self.site.subnet.start_manager()?;
        self.start_standby()
    }

    fn start_standby(&mut self) -> Result<()> {
        let log = self.standby_files.0.join("opensm.log");
        let entries = || fs::read_to_string(&log).unwrap_or_default().matches("Entering STANDBY").count();
        let before = entries();
        self.standby.start()?;
        self.site.until("the second OpenSM to stand by", |_| Ok(entries() > before))
    }

    /// Waits until the subnet managers have these states, in alphabetical order, and nothing is wrong.
    fn until_clean(&self, wanted: &[&str]) -> Result<()> {
        self.site.until(&format!("a closed fabric with the managers {wanted:?}"), |site| {
            let status = site.json("ib status")?;
            let managers: &[Value] = status["managers"].as_array().context("the status lists no managers")?;
            let mut states: Vec<&str> = managers.iter().filter_map(|manager| manager["state"].as_str()).collect();
            states.sort_unstable();
            Ok(states == wanted && status["fault"] == "" && status["openings"] == json!([]))
        })
    }

    fn allocate(&self, host: &str, tenant: &str) -> Result<()> {
        self.site.until(&format!("{host} to be free"), |site| Ok(site.dev.sitectl(&allocation(host, tenant))?.0))?;
        let show = format!("instance show {host}");
        self.site
            .until(&format!("the instance on {host} to be ready"), |site| Ok(site.json(&show)?["state"] == "ready"))
    }

    /// The tenants are apart, and the host that changes hands reaches only its `peer`.
    fn judge(&self, peer: Option<&str>) -> Result<()> {
        ensure!(!self.has_path(RED, GREEN)?, "the tenants have a path");
        for host in [RED, GREEN] {
            let is_wanted = peer == Some(host);
            ensure!(self.has_path(HANDED_OVER, host)? == is_wanted, "{HANDED_OVER} should reach {host}: {is_wanted}");
        }
        Ok(())
    }

    fn has_path(&self, from: &str, to: &str) -> Result<bool> {
        self.site.subnet.has_path(self.port(from)?, self.port(to)?)
    }

    fn port(&self, host: &str) -> Result<u64> {
        self.site.guids.get(host).and_then(|guids| guids.first()).copied().context("the host has no port")
    }
}
