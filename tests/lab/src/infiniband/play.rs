//! A seeded sequence of tenants' and operators' doings and of faults. After each, OpenSM is asked for paths.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    time::Instant,
};

use anyhow::{Context as _, Result, ensure};
use axum::http::StatusCode;
use serde_json::json;

use super::{
    site::Site,
    ufm::{TOKEN, Ufm},
};

const TENANTS: [(&str, &str); 2] = [("red", "10.21.0.0/24"), ("green", "10.21.1.0/24")];
/// The development site's first two hosts have another tenant, without InfiniBand.
const HOSTS: [&str; 6] = ["host-3", "host-4", "host-5", "host-6", "host-7", "host-8"];

#[derive(Debug, Clone, Copy)]
enum Step {
    Move,
    HandOver,
    Quarantine,
    ReleaseWhileDown,
    SpoilFile,
    RemoveByHand,
    RestartOpenSm,
    RestartAgent,
    RestartController,
    UfmOutage,
    ForceDelete,
}

/// A host's last instance.
#[derive(Clone)]
struct Rental {
    tenant: &'static str,
    /// Empty once the fabric has shown it outside.
    partition: String,
    is_released: bool,
}

struct Lab {
    site: Site,
    rng: fastrand::Rng,
    rentals: BTreeMap<&'static str, Rental>,
    ufm: Option<Ufm>,
    wrong: BTreeSet<String>,
    asked: usize,
}

pub(super) async fn play(seed: u64, rounds: usize) -> Result<bool> {
    use Step::*;
    let (began, site) =
        (Instant::now(), Site::start(8, "period = {poll_secs = 0.2, survey_secs = 1, ports_per_survey = 4}").await?);
    let mut lab = Lab {
        site,
        rng: fastrand::Rng::with_seed(seed),
        rentals: BTreeMap::new(),
        ufm: None,
        wrong: BTreeSet::new(),
        asked: 0,
    };
    let say = |what: &str| println!("{:4} s  {what}", began.elapsed().as_secs());
    for (tenant, prefix) in TENANTS {
        lab.site.dev.must(&format!("vpc create {tenant} --tenant {tenant} --prefix {prefix}"))?;
        ["a", "b"].iter().try_for_each(|name| {
            lab.site.dev.must(&format!("ib create {tenant}-{name} --tenant {tenant}")).map(drop)
        })?;
    }
    (0..4).try_for_each(|place| lab.allocate(HOSTS[place], TENANTS[place % 2].0))?;
    lab.judge()?;
    say("two tenants have two hosts each");
    let with_opensm = [
        Move,
        HandOver,
        Quarantine,
        ReleaseWhileDown,
        SpoilFile,
        RemoveByHand,
        RestartOpenSm,
        RestartAgent,
        RestartController,
    ];
    for (manager, kinds, last) in
        [("OpenSM", &with_opensm[..], None), ("UFM", &[Move, UfmOutage, Quarantine], Some(ForceDelete))]
    {
        let mut steps = kinds.repeat(rounds);
        lab.rng.shuffle(&mut steps);
        if manager == "UFM" {
            lab.change_to_ufm()?;
        }
        for step in steps.into_iter().chain(last) {
            let host = lab.some_rented()?;
            lab.take(step, host).await.with_context(|| format!("{step:?} on {host}, with {manager}"))?;
            lab.judge()?;
            say(&format!("{manager}: {step:?} on {host}"));
        }
    }
    let log = lab.site.agent.log() + &fs::read_to_string(lab.site.dev.directory().join("controller.log"))?;
    lab.wrong.extend(
        ["4d4d4d4d", "51515151", "5a5a5a5a", TOKEN]
            .iter()
            .filter(|key| log.contains(**key))
            .map(|_| "a key is in a log".to_owned()),
    );
    lab.wrong.iter().for_each(|wrong| println!("WRONG: {wrong}"));
    say(&format!("OpenSM was asked for {} paths; {} results are wrong", lab.asked, lab.wrong.len()));
    Ok(lab.wrong.is_empty())
}

impl Lab {
    fn some_rented(&mut self) -> Result<&'static str> {
        let rented =
            Vec::from_iter(self.rentals.iter().filter(|(_, rental)| !rental.is_released).map(|(host, _)| *host));
        self.rng.choice(rented).context("no host is rented")
    }

    fn rental(&mut self, host: &str) -> Result<&mut Rental> {
        self.rentals.get_mut(host).context("the host was never rented")
    }

    /// One port of a host, another each time.
    fn port(&mut self, host: &str) -> Result<u64> {
        self.rng
            .choice(self.site.guids.get(host).into_iter().flatten().copied().collect::<Vec<_>>())
            .context("the host has no port")
    }

    /// Tries until the host is free. One of them has a failing drive.
    fn allocate(&mut self, host: &'static str, tenant: &'static str) -> Result<()> {
        let line = format!("instance create --host {host} --vpc {tenant} --ib {tenant}-a --allow-unhealthy");
        self.site.until(&format!("{host} to be free"), |site| Ok(site.dev.sitectl(&line)?.0))?;
        self.rentals.insert(host, Rental { tenant, partition: format!("{tenant}-a"), is_released: false });
        Ok(())
    }

    /// So that as many hosts stay rented, the other tenant gets one that is or gets free.
    fn replace(&mut self, host: &'static str, may_be_the_same: bool) -> Result<()> {
        let former = self.rental(host)?.tenant;
        let other = TENANTS
            .iter()
            .map(|(tenant, _)| *tenant)
            .find(|tenant| *tenant != former)
            .context("there is one tenant")?;
        let is_free = |one: &&str| *one != host && self.rentals.get(one).is_none_or(|rental| rental.is_released);
        let next = if may_be_the_same { host } else { HOSTS.into_iter().find(is_free).context("no host is free")? };
        self.allocate(next, other)
    }

    fn release(&mut self, host: &'static str) -> Result<()> {
        self.site.dev.must(&format!("instance delete {host} --yes --wait --timeout 2m"))?;
        let rental = self.rental(host)?;
        (rental.partition, rental.is_released) = (String::new(), true);
        Ok(())
    }

    fn change_partition(&mut self, host: &'static str) -> Result<()> {
        let rental = self.rental(host)?;
        rental.partition = format!("{}-{}", rental.tenant, if rental.partition.ends_with('a') { "b" } else { "a" });
        let line = format!("instance update {host} --ib {} --yes", rental.partition);
        ensure!(self.site.json(&line)?["state"] == "configuring", "a moved instance is not `configuring`");
        Ok(())
    }

    async fn take(&mut self, step: Step, host: &'static str) -> Result<()> {
        let (explain, show) = (format!("host explain {host}"), format!("instance show {host}"));
        let files = self.site.subnet.files.clone();
        match step {
            Step::Move => self.change_partition(host)?,
            Step::HandOver => {
                self.release(host)?;
                self.judge()?;
                self.replace(host, true)?;
            }
            Step::Quarantine => {
                self.site.dev.must(&format!("dpu quarantine {host} --yes"))?;
                self.site.until_said(&show, "all traffic of its host is blocked")?;
                let rental = self.rental(host)?.clone();
                self.rentals.insert(host, Rental { partition: String::new(), is_released: true, ..rental });
                self.judge()?;
                self.site.dev.must(&format!("dpu quarantine {host} --clear"))?;
                self.rentals.insert(host, rental);
            }
            Step::ReleaseWhileDown => {
                let port = self.port(host)?;
                self.site.subnet.set_link(port, false)?;
                self.site.until_said(&format!("host show {host}"), "IbPortDown")?;
                self.release(host)?;
                self.replace(host, false)?;
                self.site.until_said(
                    &format!("instance create --host {host} --vpc red --allow-unhealthy"),
                    "IbCleanupPending",
                )?;
                self.site.subnet.set_link(port, true)?;
                self.site.until(&format!("{host} to read clean"), |site| {
                    Ok(!site.dev.must(&format!("host show {host}"))?.contains("IbCleanupPending"))
                })?;
            }
            Step::SpoilFile => {
                let good = fs::read_to_string(files.partitions())?;
                let spoilt = [None, Some(String::new()), Some(good.replace('\n', "\r\n")), Some(good + "p1=0x1")];
                let spoilt = self.rng.choice(spoilt).flatten();
                self.behind_the_agent(spoilt.as_deref())?;
                self.site.until_said("ib status", "default_partition")?;
                self.site.until_said(&format!("host show {host}"), "IbFabricOpen")?;
                fs::remove_file(self.site.file("deaf"))?;
                self.site.until("the fabric to be closed", |site| {
                    Ok(!site.dev.must("ib status")?.contains("default_partition"))
                })?;
            }
            Step::RemoveByHand => {
                let (port, text) = (format!("{:016x}", self.port(host)?), fs::read_to_string(files.partitions())?);
                self.behind_the_agent(Some(&String::from_iter(
                    text.split_inclusive('\n').filter(|line| !line.contains(&port)),
                )))?;
                self.site.until_said(&show, "not confirmed yet")?;
                fs::remove_file(self.site.file("deaf"))?;
            }
            Step::RestartOpenSm => {
                // Once the agent has reported that the subnet manager is gone, the site refuses the change.
                self.site.agent.signal("STOP")?;
                self.site.subnet.stop_manager()?;
                self.change_partition(host)?;
                self.site.agent.signal("CONT")?;
                self.site.until_said(&explain, "the subnet manager")?;
                ensure!(
                    self.site.json(&show)?["state"] == "configuring",
                    "an instance is ready without the subnet manager"
                );
                self.site.subnet.start_manager()?;
            }
            Step::RestartAgent => {
                self.site.agent.kill();
                self.change_partition(host)?;
                self.site.agent.start()?;
            }
            Step::RestartController => {
                let (text, sweeps) = (fs::read_to_string(files.partitions())?, files.sweeps());
                self.site.dev.stop_controller().await?;
                self.site.agent.kill();
                let logged = self.site.agent.log().len();
                self.site.agent.start()?;
                self.site.until("the agent to miss the controller", |site| {
                    Ok(site.agent.log()[logged..].contains("does not answer"))
                })?;
                ensure!(
                    (fs::read_to_string(files.partitions())?, files.sweeps()) == (text, sweeps),
                    "the fabric changed without the controller"
                );
                self.site.dev.start_controller().await?;
                self.change_partition(host)?;
            }
            Step::UfmOutage => {
                let ufm = self.ufm.clone().context("there is no UFM")?;
                for (status, text, said) in [
                    (StatusCode::UNAUTHORIZED, "", "401"),
                    (StatusCode::SERVICE_UNAVAILABLE, "", "503"),
                    (StatusCode::OK, "<html>", "JSON"),
                ] {
                    ufm.lock().outage = Some((status, text));
                    self.site.until_said("ib status", said)?;
                    ensure!(
                        self.site.json("ib status")?["ports"] == json!([]),
                        "an outage of UFM has changed ports' states"
                    );
                }
                self.change_partition(host)?;
                // It comes back with its own defaults.
                ufm.lock().limits.clear();
                ufm.lock().outage = None;
            }
            Step::ForceDelete => {
                let (partition, port) = (self.rental(host)?.partition.clone(), self.port(host)?);
                self.site.dev.must(&format!("host request {host} force_delete --yes"))?;
                self.rentals.remove(host);
                let ufm = self.ufm.clone().context("there is no UFM")?;
                let key = ufm.lock().partitions.keys().next().cloned().context("no partition has a member")?;
                let is_out =
                    |_: &Site| Ok(ufm.lock().partitions.values().all(|guids| !guids.contains(&format!("{port:016x}"))));
                self.site.until(&format!("{host} to leave {partition}"), is_out)?;
                // An older call arrives after all.
                ufm.lock().partitions.entry(key).or_default().insert(format!("{port:016x}"));
                ufm.lock().program()?;
                self.site.until("the late member to be removed", is_out)?;
            }
        }
        Ok(())
    }

    /// Has OpenSM read another file, or none, while the agent cannot signal it. The agent writes its own again.
    fn behind_the_agent(&mut self, text: Option<&str>) -> Result<()> {
        fs::write(self.site.file("deaf"), "")?;
        self.site.agent.signal("STOP")?;
        self.site.subnet.files.load(text)?;
        self.site.agent.signal("CONT")
    }

    /// UFM begins without partitions, so the agent has to find that out.
    fn change_to_ufm(&mut self) -> Result<()> {
        self.site.agent.kill();
        let (ufm, url, certificate) =
            Ufm::start(self.site.subnet.files.clone(), &Vec::from_iter(self.site.guids.values().flatten().copied()))?;
        fs::write(self.site.file("ufm.pem"), certificate)?;
        fs::write(self.site.file("ufm-token"), format!("{TOKEN}\n"))?;
        let manager = json!({ "ufm": { "url": url, "certificate": "ufm.pem", "secret_file": "ufm-token" } });
        self.site.configure("period = {poll_secs = 0.2, survey_secs = 0.5}", manager)?;
        let members: usize = self
            .rentals
            .iter()
            .filter(|(_, rental)| !rental.is_released)
            .filter_map(|(host, _)| self.site.guids.get(*host))
            .map(Vec::len)
            .sum();
        self.site.until("UFM to have all members", |_| {
            Ok(ufm.lock().partitions.values().map(BTreeSet::len).sum::<usize>() == members)
        })?;
        ufm.lock().has_standby_in_switch = true;
        self.site.until_said("ib status", "0x0002c90300000002 has none")?;
        ufm.lock().has_standby_in_switch = false;
        self.site.until("the fabric to be closed", |site| Ok(site.json("ib status")?["openings"] == json!([])))?;
        self.ufm = Some(ufm);
        self.judge()
    }

    /// No path between two tenants, at once. When all instances are ready, paths within each partition, and no others.
    fn judge(&mut self) -> Result<()> {
        self.compare(false)?;
        for (host, _) in self.rentals.iter().filter(|(_, rental)| !rental.is_released) {
            self.site.until(&format!("the instance on {host} to be ready"), |site| {
                Ok(site.json(&format!("instance show {host}"))?["state"] == "ready")
            })?;
        }
        if let Some(ufm) = &self.ufm {
            self.site.until("each partition to have its MTU and rate", |_| Ok(ufm.lock().has_agents_limits()))?;
        }
        self.compare(true)
    }

    fn compare(&mut self, is_settled: bool) -> Result<()> {
        let hosts = Vec::from_iter(self.site.guids.keys().cloned());
        for (one, other) in
            hosts.iter().enumerate().flat_map(|(place, one)| hosts[place + 1..].iter().map(move |other| (one, other)))
        {
            let expected = match (self.rentals.get(one.as_str()), self.rentals.get(other.as_str())) {
                (Some(one), Some(other)) if one.tenant == other.tenant && !is_settled => continue,
                (Some(one), Some(other)) => !one.partition.is_empty() && one.partition == other.partition,
                _ => false,
            };
            let (from, to) = (self.port(one)?, self.port(other)?);
            self.asked += 1;
            if self.site.subnet.has_path(from, to)? != expected {
                self.wrong.insert(format!("{one} has {} path to {other}", if expected { "no" } else { "a" }));
            }
        }
        Ok(())
    }
}
