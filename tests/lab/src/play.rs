//! Plays the scenario inside the sandbox, and prints the table as it goes.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::Write as _,
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Context as _, Result, ensure};

use crate::{
    claims, fabric,
    hbn::Hbn,
    hosts::{Hosts, forget_neighbors},
    netns::{STATE, ip},
    options::Options,
    probe::{Shot, count_losses, fire, first_arrivals, last_arrival},
    prompt, routes,
    scenario::{Kind, Probe, Rollout, Scenario, Step},
    site::Product,
    table::{self, Row, only_lacks},
    topology::{Dpu, Machines, Port},
};

/// A repair has to reach all DPUs within this time after `sitectl` has started.
const REPAIR_LIMIT: Duration = Duration::from_secs(5);
/// The same holds for the move of a public address.
const MOVE_LIMIT: Duration = Duration::from_secs(10);

/// A run of the lab.
struct Play {
    kind: Kind,
    machines: Machines,
    product: Product,
    hosts: Hosts,
    /// The states that hosts are expected in.
    states: BTreeMap<String, String>,
    table: File,
    rows: usize,
    wrong: usize,
    began: Instant,
}

/// Builds the lab and plays the scenario. True if everything is as it should be.
pub(crate) fn play(scenario: &Scenario, kind: Kind, options: &Options, pace: Duration) -> Result<bool> {
    let (began, machines) = (Instant::now(), scenario.machines);
    for (name, group) in &scenario.groups {
        fs::write(format!("{STATE}/{name}.yaml"), serde_yaml::to_string(group)?)?;
    }
    fabric::build(machines, kind == Kind::Routed)?;
    let product = Product::start(scenario, options.templates.as_deref(), pace)?;
    let hosts = Hosts::new(kind, product.loopbacks()?)?;
    let states = machines.hosts().into_iter().map(|host| (host.into(), "Ready".into())).collect();
    let table = File::create(Path::new(STATE).join("table.txt"))?;
    let mut play = Play { kind, machines, product, hosts, states, table, rows: 0, wrong: 0, began };
    let outcome = play.steps(&scenario.steps, options.keep.as_deref());
    if let Err(error) = &outcome {
        play.say(&format!("Error: {error:#}"))?;
    }
    if options.keep.is_some() {
        prompt::serve(&play.product.url(), &machines.nodes(), &play.hosts.list())?;
    }
    ensure!(outcome.is_ok() || play.wrong > 0, "the scenario was not played to its end");
    Ok(play.wrong == 0)
}

impl Play {
    fn steps(&mut self, steps: &[Step], last: Option<&str>) -> Result<()> {
        for step in steps {
            self.say(&format!("\n{}, {}: {}", self.kind.name(), step.name, step.title))?;
            let wrong = self.wrong;
            self.step(step).with_context(|| format!("step {}", step.name))?;
            if self.wrong > wrong {
                routes::save(self.machines, &step.name)?;
            }
            if last == Some(&step.name) {
                break;
            }
        }
        let (name, secs) = (self.kind.name(), self.began.elapsed().as_secs());
        self.say(&format!("\n{name}: {} rows, {} wrong, {secs} s", self.rows, self.wrong))
    }

    /// Runs a step's commands, and waits for their effect. Returns the first refusal.
    fn change(&mut self, step: &Step) -> Result<Option<String>> {
        self.product.silence(&step.silent)?;
        let edit = step.edit.as_ref().map(|changes| claims::command_to_roll_out(&self.product, changes)).transpose()?;
        for line in step.sitectl.iter().chain(&edit) {
            let line = line.replace("$KIND", self.kind.virtualization()).replace("$GROUPS", STATE);
            if let Err(refusal) = self.product.sitectl(&line)? {
                return Ok(Some(format!("sitectl {line}: {refusal}; the rest of this step is not run")));
            }
        }
        if let Some(line) = &step.until {
            self.product.repeat(line)?;
        }
        self.states.extend(step.states.clone());
        for name in step.isolated.iter().chain(&step.power_cut) {
            self.states.remove(Dpu::named(name)?.host);
        }
        let is_timed = step.stops.is_some() || !step.repaired.is_empty() || step.moved.is_some();
        self.product.settle(&self.states, &step.isolated, !is_timed)?;
        Ok(None)
    }

    /// The same, and prints when a probe last arrived.
    fn timed_change(&mut self, step: &Step, probe: &Probe) -> Result<Option<String>> {
        self.product.wait_for_streams()?;
        if let Some((dpu, line)) = &step.on_trial {
            self.product.sitectl(line)?.map_err(anyhow::Error::msg)?;
            Product::wait_for_trial(dpu)?;
        }
        let shot = self.hosts.aim(probe, true)?;
        let (last, refusal) = last_arrival(&shot, || self.change(step))?;
        let (Probe { from, to, .. }, secs) = (probe, last.as_secs_f64());
        self.say(&format!("  the last {probe} from {from} reached {to} {secs:.2} s after sitectl started"))?;
        Ok(refusal)
    }

    /// Works like [`Self::change`], and adds a row for each probe that the change has to bring back.
    fn repair(&mut self, step: &Step, rows: &mut Vec<Row>) -> Result<Option<String>> {
        self.product.wait_for_streams()?;
        let shots = step.repaired.iter().map(|probe| self.hosts.aim(probe, true)).collect::<Result<Vec<_>>>()?;
        let (times, refusal) = first_arrivals(&shots, || self.change(step))?;
        for (probe, time) in step.repaired.iter().zip(times) {
            rows.push(first_arrival_row(probe, time, REPAIR_LIMIT));
        }
        Ok(refusal)
    }

    /// Works like [`Self::change`], and adds rows for the time of a public address's move and for what is lost meanwhile.
    fn move_address(&mut self, step: &Step, probe: &Probe, rows: &mut Vec<Row>) -> Result<Option<String>> {
        self.product.wait_for_streams()?;
        let steady = step.steady.iter().map(|probe| self.hosts.aim(probe, true)).collect::<Result<Vec<_>>>()?;
        let shots = [self.hosts.aim(probe, true)?];
        let mut confirmed = None;
        let change = || {
            let began = Instant::now();
            let refusal = self.change(step)?;
            confirmed = Some(began.elapsed());
            Ok(refusal)
        };
        let (counts, (times, refusal)) = count_losses(&steady, || first_arrivals(&shots, change))?;
        rows.extend(times.into_iter().map(|time| first_arrival_row(probe, time, MOVE_LIMIT)));
        rows.push(timed_row("the DPUs confirm".to_owned(), confirmed, MOVE_LIMIT));
        rows.extend(step.steady.iter().zip(counts).map(loss_row));
        Ok(refusal)
    }

    /// Starts a DPU that has lost power, and adds rows for what is lost until its routes have settled.
    fn restore_power(&mut self, step: &Step, dpu: Dpu, rows: &mut Vec<Row>) -> Result<Option<String>> {
        fabric::spread_over_all_routes()?;
        let steady = step.steady.iter().map(|probe| self.hosts.aim(probe, true)).collect::<Result<Vec<_>>>()?;
        let (counts, refusal) = count_losses(&steady, || {
            self.product.restore_power(dpu)?;
            let refusal = self.change(step)?;
            fabric::converge(&self.product.running_dpus())?;
            Ok(refusal)
        })?;
        rows.extend(step.steady.iter().zip(counts).map(loss_row));
        Ok(refusal)
    }

    /// Restores the backup and adopts instances, and adds rows for what is lost until the DPUs have confirmed.
    fn recover(&mut self, step: &Step, rows: &mut Vec<Row>) -> Result<Option<String>> {
        let steady = step.steady.iter().map(|probe| self.hosts.aim(probe, true)).collect::<Result<Vec<_>>>()?;
        let (counts, refusal) = count_losses(&steady, || {
            self.product.restore()?;
            for host in &step.restore_and_adopt {
                self.product.repeat(&format!("instance adopt {host}"))?;
            }
            self.product.repeat("resume")?;
            self.change(step)
        })?;
        rows.extend(step.steady.iter().zip(counts).map(loss_row));
        Ok(refusal)
    }

    /// Runs a rollout to its end, and counts the packets that are lost meanwhile.
    fn roll_out(&mut self, step: &Step, rollout: &Rollout) -> Result<Vec<Row>> {
        let shots = step.steady.iter().map(|probe| self.hosts.aim(probe, true)).collect::<Result<Vec<_>>>()?;
        let (counts, outcome) = count_losses(&shots, || {
            let outcome = rollout.run(&self.product)?;
            self.product.settle(&self.states, &[], false).map(|()| outcome)
        })?;
        Ok([outcome].into_iter().chain(step.steady.iter().zip(counts).map(loss_row)).collect())
    }

    fn step(&mut self, step: &Step) -> Result<()> {
        let refused = step.refused.iter().map(|change| change.run(&self.product)).collect::<Result<Vec<_>>>()?;
        let rolled_out = step.rollout.as_ref().map(|rollout| self.roll_out(step, rollout)).transpose()?;
        if let Some(name) = &step.power_cut {
            self.product.cut_power(Dpu::named(name)?)?;
        }
        if step.back_up {
            self.product.back_up()?;
        }
        let mut timed = Vec::new();
        let refusal = match (&step.stops, &step.moved, &step.power_back) {
            (Some(probe), _, _) => self.timed_change(step, probe)?,
            (_, Some(probe), _) => self.move_address(step, probe, &mut timed)?,
            (_, _, Some(name)) => self.restore_power(step, Dpu::named(name)?, &mut timed)?,
            _ if !step.restore_and_adopt.is_empty() => self.recover(step, &mut timed)?,
            _ if !step.repaired.is_empty() => self.repair(step, &mut timed)?,
            _ => self.change(step)?,
        };
        if let Some(why) = refusal {
            return self.row(&Row { should: "accepted".into(), seen: "refused".into(), why, ..Row::default() });
        }
        fabric::converge(&self.product.running_dpus())?;
        self.say(&table::header())?;
        rolled_out.iter().flatten().chain(&timed).try_for_each(|row| self.row(row))?;
        refused.iter().try_for_each(|row| self.row(row))?;
        self.leases(step)?;
        for (host, address) in &step.public {
            ip(host, &[format!("address replace {address}/32 dev lo")])?;
        }
        for (host, addresses) in &step.announces {
            claims::announce(host, self.hosts.gateway(Port::named(host)?)?, addresses)?;
        }
        let unfiltered = self.machines.dpus().into_iter().map(Hbn).filter(|_| step.unfiltered);
        let saved = unfiltered.map(|hbn| Ok((hbn.remove_filters()?, hbn))).collect::<Result<Vec<_>>>()?;
        self.probes(step)?;
        saved.iter().try_for_each(|(filters, hbn)| hbn.restore_filters(filters))?;
        step.not_run.iter().try_for_each(|what| self.say(&format!("  not run: {what}")))
    }

    fn leases(&mut self, step: &Step) -> Result<()> {
        for (name, wanted) in &step.leases {
            let got = self.hosts.lease(Port::named(name)?)?;
            self.row(&Row {
                from: name.clone(),
                to: "its DPU".into(),
                what: format!("DHCP {}", wanted.to_string().trim_end_matches("/32")),
                should: "lease".into(),
                seen: if got.is_some() { "lease" } else { "none" }.into(),
                reach: None,
                agrees: got.is_some_and(|address| wanted.contains(&address)),
                why: got.map(|address| format!("got {address}")).unwrap_or_default(),
            })?;
            ensure!(got.is_some(), "{name} has no address, so the rest is not run");
        }
        step.ipv6.iter().try_for_each(|(name, address)| self.hosts.set_ipv6(Port::named(name)?, *address))
    }

    fn probes(&mut self, step: &Step) -> Result<()> {
        let arrives = step.arrives.iter().map(|probe| (probe, true));
        let probes: Vec<(&Probe, bool)> = arrives.chain(step.blocked.iter().map(|probe| (probe, false))).collect();
        let shots = probes.iter().map(|(probe, should)| self.hosts.aim(probe, *should)).collect::<Result<Vec<_>>>()?;
        let arrivals = self.arrivals(&shots, &step.name)?;
        for (((probe, should), shot), seen) in probes.into_iter().zip(&shots).zip(arrivals) {
            let question = probe.reach_question().filter(|(host, _)| {
                !step.unfiltered
                    && !step.loses_ways
                    && self.states.get(*host).is_some_and(|state| state.starts_with("Assigned/"))
            });
            let reach = question.map(|(host, port)| self.product.reach(host, &shot.recipe, &port)).transpose()?;
            let (from, to, why) = (probe.from.clone(), probe.to.clone(), probe.why.clone());
            self.row(&Row { from, to, what: probe.to_string(), why, ..Row::default() }.judged(should, seen, reach))?;
        }
        Ok(())
    }

    /// Which shots arrive. FRR 8.4 can lose a route that is withdrawn and announced at once (its issue 12391), so if
    /// shots are missing and none has leaked, all are fired once more, with new sessions and the same configuration.
    fn arrivals(&mut self, shots: &[Shot], step: &str) -> Result<Vec<bool>> {
        let round = || {
            let mut for_ipv6 = shots.iter().filter(|shot| shot.expected && shot.recipe.destination.is_ipv6());
            for_ipv6.try_for_each(forget_neighbors).and_then(|()| fire(shots))
        };
        let seen = round()?;
        if !only_lacks(shots.iter().map(|shot| shot.expected).zip(seen.iter().copied())) {
            return Ok(seen);
        }
        routes::save(self.machines, &format!("{step}-at-first"))?;
        self.say("  probes are missing: the EVPN sessions are reset, and all probes are sent again")?;
        fabric::reset_evpn_sessions(&self.product.running_dpus())?;
        round()
    }

    fn row(&mut self, row: &Row) -> Result<()> {
        self.rows += 1;
        self.wrong += usize::from(!row.agrees);
        self.say(&row.to_string())
    }

    fn say(&mut self, line: &str) -> Result<()> {
        writeln!(self.table, "{line}")?;
        Ok(writeln!(std::io::stdout(), "{line}")?)
    }
}

fn loss_row((probe, (sent, lost)): (&Probe, (usize, usize))) -> Row {
    Row {
        from: probe.from.clone(),
        to: probe.to.clone(),
        what: format!("{sent} of {probe}"),
        should: "0 lost".into(),
        seen: format!("{lost} lost"),
        reach: None,
        agrees: lost == 0 && sent > 0,
        why: probe.why.clone(),
    }
}

fn first_arrival_row(probe: &Probe, time: Option<Duration>, limit: Duration) -> Row {
    Row {
        from: probe.from.clone(),
        to: probe.to.clone(),
        why: probe.why.clone(),
        ..timed_row(format!("first {probe}"), time, limit)
    }
}

fn timed_row(what: String, time: Option<Duration>, limit: Duration) -> Row {
    Row {
        what,
        should: format!("in {} s", limit.as_secs()),
        seen: time.map_or_else(|| "never".to_owned(), |time| format!("{:.2} s", time.as_secs_f64())),
        agrees: time.is_some_and(|time| time <= limit),
        ..Row::default()
    }
}
