//! Runs the real agents, and stands between them and their DPUs and the controller. Between any two awaits of a pass,
//! others can act, or the agent is killed.

use std::{sync::Arc, time::Duration};

use agent::simulated::Call;
use anyhow::{Context as _, Result, ensure};
use proto::forge::{
    DpuNetworkStatus, ManagedHostNetworkConfigRequest, ManagedHostNetworkConfigResponse, forge_server::Forge as _,
};
use tonic::{Code, Request, Response, Status};

use crate::{
    config::{acknowledged, is_refused, versions},
    hbn::Effect,
    logs::SECRET,
    machines::Instruction,
    site::Site,
    violation::Check,
    world::{
        fleet_files::WRONG_ASN,
        rollouts::{Trouble, edited_template},
    },
};

/// This long after its last fault, an agent has ended its backoff and looked for drift.
const RECOVERY: Duration = Duration::from_secs(301);
/// A build on trial begins its next pass after this time, as in `dpu-agent run`.
const TRIAL_PERIOD: Duration = Duration::from_secs(5);

type RpcResult<T> = Result<Response<T>, Status>;

impl Site {
    /// An agent begins a pass, or goes on with one.
    pub(crate) async fn agent_pass(&mut self, at: usize) -> Result<()> {
        let name = self.dpus[at].name.clone();
        self.dpus[at].next_pass = self.after(self.setup.pace.poll_secs.clone());
        // The DPUs of a year draw their power from their hosts, so those of a stopped server are silent.
        if self.is_year() && !self.machines.with(&self.hosts[self.dpus[at].host].bmc, |machine| machine.on) {
            return Ok(());
        }
        if self.dpus[at].is_plain || !self.busy.insert(name.clone()) {
            return Ok(());
        }
        let passed = self.pass(at).await;
        self.busy.remove(&name);
        if self.dpus[at].agent.is_on_trial() {
            self.dpus[at].next_pass = self.clock.elapsed() + TRIAL_PERIOD;
        }
        passed
    }

    async fn pass(&mut self, at: usize) -> Result<()> {
        self.dpus[at].agent.end_trial_if_due(self.clock.elapsed());
        if !self.dpus[at].agent.is_in_pass() {
            self.dpus[at].hbn.misses_pass = false;
            self.dpus[at].pass_began = self.clock.elapsed();
        }
        loop {
            if let Some(call) = self.dpus[at].agent.take_upgrade_call() {
                self.answer_upgrade_call(at, call).await?;
            }
            if self.dpus[at].agent.hangs() {
                return Ok(());
            }
            let dpu = &mut self.dpus[at];
            let (call, changes) = (dpu.agent.take_call(), dpu.hbn.changes);
            match call {
                // An agent that was killed does not wait for answers.
                Some(Call::Command(words, to)) => drop(self.command(at, &words)?.map(|output| to.send(output))),
                Some(Call::Fetch(request, to)) => {
                    if let Some(answer) = self.fetch(at, request).await? {
                        let _ = to.send(answer);
                    }
                }
                Some(Call::Report(report, to)) => drop(self.report(at, *report).await?.map(|answer| to.send(answer))),
                Some(Call::Version(to)) => {
                    if self.is_cut_off(at) {
                        self.disturb(at, "cannot reach the controller");
                    } else {
                        let _ = to.send(Ok(Response::new(Default::default())));
                    }
                }
                Some(Call::Sleep(time, to)) => {
                    self.disturb(at, "waits for the proof of a change");
                    self.dpus[at].next_pass = self.after(10..40) + time;
                    let _ = to.send(());
                    return Ok(());
                }
                None => {
                    let is_full = self.lacks_room_for_update(at) || self.clock.elapsed() < self.dpus[at].full_until;
                    self.dpus[at].agent.go_on(is_full)?;
                    if !self.dpus[at].agent.is_in_pass() {
                        self.end_pass(at)?;
                        return self.test_disk(at);
                    }
                }
            }
            // Most awaits are dull; those right after a change are not.
            let has_changed = self.dpus[at].hbn.changes != changes;
            if self.fails(if has_changed { 25 } else { 1 }) {
                self.dpus[at].next_pass = self.after(1..20);
                if self.chance(20) {
                    self.kill_agent(at);
                } else {
                    self.disturb(at, "is slow");
                }
                return Ok(());
            }
        }
    }

    /// The service manager starts the agent again when its next pass is due.
    pub(crate) fn kill_agent(&mut self, at: usize) {
        self.disturb(at, "has its agent killed");
        self.count("agents killed");
        self.dpus[at].agent.kill();
        self.dpus[at].subscription = None;
    }

    /// Something keeps a DPU from doing what it was told.
    pub(crate) fn disturb(&mut self, at: usize, what: &str) {
        let dpu = &mut self.dpus[at];
        dpu.disturbed_until = dpu.disturbed_until.max(self.clock.elapsed()).max(dpu.full_until).max(dpu.hbn.away_until);
        self.say(&format!("{} {what}", self.dpus[at].name), "");
    }

    /// After a pass that nothing has disturbed, a DPU runs what it was told.
    fn end_pass(&mut self, at: usize) -> Result<()> {
        self.count("passes of agents");
        let dpu = &mut self.dpus[at];
        dpu.has_cut_off |= dpu.instruction == Instruction::Isolate && dpu.hbn.has_no_ports();
        if dpu.pass_began <= dpu.disturbed_until {
            dpu.disturbed_until = dpu.disturbed_until.max(self.clock.elapsed());
        }
        if dpu.pass_began < dpu.disturbed_until + RECOVERY {
            return Ok(());
        }
        let dpu = &self.dpus[at];
        match &dpu.instruction {
            Instruction::Nothing => {}
            Instruction::Isolate => {
                ensure!(dpu.hbn.is_closed(), "{} is unknown to the site, but lets its host out", dpu.name)
            }
            Instruction::Run(config) if is_refused(config) => self.count("passes with a refused configuration"),
            Instruction::Run(config) => {
                if let Some(why) = dpu.hbn.differs_from(config) {
                    let text = format!("nothing keeps {} from running {:?}, but {why}", dpu.name, versions(config));
                    self.report_unapplied(at, &text);
                }
            }
        }
        Ok(())
    }

    fn report_unapplied(&self, at: usize, text: &str) {
        self.violation(Check::Applied, &self.dpus[at].name, format!("{text}{}", self.world.rollouts.circumstances(at)));
    }

    /// None if it does not end in time.
    fn command(&mut self, at: usize, words: &[String]) -> Result<Option<(u8, String)>> {
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        // Paths differ from run to run.
        let command_line = || words.iter().copied().filter(|word| !word.contains('/')).collect::<Vec<_>>().join(" ");
        let changes = matches!(words[..], ["nv", "config", "apply", ..] | ["dhcp", "reload" | "stop"]);
        let (mut effect, mut hangs) = (Effect::All, false);
        if self.fails(if changes { 12 } else { 1 }) {
            effect = [Effect::All, Effect::Refused, Effect::Half][self.rng.usize(..3)];
            hangs = effect == Effect::All || self.chance(25);
            self.disturb(
                at,
                &format!("fails at `{}`: {effect:?}{}", command_line(), if hangs { ", no answer" } else { "" }),
            );
            self.count("commands that failed");
        }
        let now = self.clock.elapsed();
        let applies = matches!(words[..], ["nv", "config", "apply", .., "-y"]);
        if applies && self.world.rollouts.has_trouble(at, Trouble::RefusesApplies, now) {
            effect = Effect::Refused;
            self.disturb(at, "has its configuration refused by NVUE");
        }
        let hbn = &mut self.dpus[at].hbn;
        if matches!(words[..], ["dhcp", "reload" | "stop"]) {
            hbn.has_deaf_dhcp_server = false;
        }
        // That the switches refuse another AS number than their own setting has is a guess.
        if words[0] == "vtysh" && hbn.planes().any(|plane| plane.asn == Some(WRONG_ASN)) {
            hbn.down_until = hbn.down_until.map(|until| until.max(now + Duration::from_secs(30)));
        }
        let (code, mut output) = self.dpus[at].hbn.run(&words, effect, now)?;
        if self.is_year() && code == 0 && words[0] == "vtysh" {
            let answers = |server| self.world.rollouts.route_server_answers(server, now);
            output = self.dpus[at].hbn.with_route_servers(&output, answers)?;
        }
        if changes && words[0] == "nv" {
            let dpu = &self.dpus[at];
            let runs: Vec<_> = dpu.hbn.planes().map(|plane| plane.addresses()).collect();
            self.say(&format!("{} forwards for {runs:?} after `{}`", dpu.name, command_line()), "");
        }
        Ok(if hangs { None } else { Some((code, output)) })
    }

    pub(crate) fn is_cut_off(&self, at: usize) -> bool {
        self.controller.database.is_killed() || self.dpus[at].is_cut_off(self.clock.elapsed())
    }

    async fn fetch(
        &mut self,
        at: usize,
        request: Request<ManagedHostNetworkConfigRequest>,
    ) -> Result<Option<RpcResult<ManagedHostNetworkConfigResponse>>> {
        // An agent that was killed may not have heard the last answer.
        self.dpus[at].instruction = Instruction::Nothing;
        let expects_no_change = self.begin_poll(at);
        if self.is_cut_off(at) {
            return Ok(None);
        }
        let (forge, tag) = (self.controller.forge.clone(), request.metadata().get(proto::CONFIG_TAG).cloned());
        let mut is_known = self.truth.host_of_dpu(&self.dpus[at].id).is_some();
        let answer = self.call(async move { forge.get_managed_host_network_config(request).await }).await?;
        if self.fails(3) || self.is_cut_off(at) {
            return Ok(None);
        }
        // The truth is that of the last step's end. This step may have added or deleted the host since.
        let is_not_found = answer.as_ref().is_err_and(|status| status.code() == Code::NotFound);
        if self.depth == 0 && if is_known { is_not_found } else { answer.is_ok() } {
            self.read_truth().await?;
            is_known = self.truth.host_of_dpu(&self.dpus[at].id).is_some();
        }
        let is_due = self.is_renewal_due().await;
        let is_inherited = self.is_inherited(at);
        let mut has_unversioned_rules = false;
        let dpu = &mut self.dpus[at];
        match &answer {
            Ok(response) => {
                // Within a step, the truth can be behind.
                ensure!(is_known || self.depth > 0, "{} is unknown to the site, but gets a configuration", dpu.name);
                let is_same = tag.is_some() && tag.as_ref() == response.metadata().get(proto::CONFIG_TAG);
                if !is_same && dpu.given.last().is_none_or(|last| **last != *response.get_ref()) {
                    ensure!(!expects_no_change, "{} gets a changed configuration without a notification", dpu.name);
                    let config = Arc::new(response.get_ref().clone());
                    has_unversioned_rules = self.given.check(&dpu.id, &config, is_due)?;
                    dpu.given.push(config);
                    dpu.has_update = true;
                }
                dpu.instruction = dpu.given.last().cloned().map_or(Instruction::Nothing, Instruction::Run);
                dpu.has_cut_off = false;
            }
            Err(status) if status.code() == Code::NotFound => {
                ensure!(!is_known || self.depth > 0, "{} is told to cut its host off, but is known", dpu.name);
                (dpu.instruction, dpu.has_update) = (Instruction::Isolate, !dpu.has_cut_off);
                self.count("orders to isolate");
            }
            Err(status) => {
                // By docs/recovery.md, a DPU keeps what it runs while the database may know less than it does.
                let is_fenced = is_inherited && status.code() == Code::FailedPrecondition;
                let is_right =
                    is_known || is_fenced || status.code() == Code::Unavailable && self.answers_without_fault(at).await;
                let name = &self.dpus[at].name;
                ensure!(is_right, "{name} is unknown to the site, which does not let it cut its host off");
                self.refused("the configuration", status)?;
            }
        }
        if has_unversioned_rules {
            let name = &self.dpus[at].name;
            let text = format!("the group on {name} opens or closes for the site's services without a new version");
            self.violation(Check::Applied, &text, &text);
        }
        match &answer {
            Ok(response) => {
                let tag = response.metadata().get(proto::CONFIG_TAG).context("a configuration without a tag")?;
                self.subscribe(at, tag.to_str()?.to_owned()).await?;
            }
            Err(_) if is_not_found => self.subscribe(at, String::new()).await?,
            Err(_) => {}
        }
        Ok(Some(answer))
    }

    /// Whether the controller is available to a DPU when nothing fails.
    async fn answers_without_fault(&self, at: usize) -> bool {
        let request = ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&self.dpus[at].id).into()) };
        let answer = self.watch(self.controller.forge.get_managed_host_network_config(Request::new(request))).await;
        answer.err().is_none_or(|status| status.code() != Code::Unavailable)
    }

    /// A version is acknowledged only if it really runs.
    fn check_report(&mut self, at: usize, report: &DpuNetworkStatus) -> Result<()> {
        let dpu = &mut self.dpus[at];
        let (name, error) = (&dpu.name, report.network_config_error());
        ensure!(!error.contains(SECRET), "{name} reports a secret: {error}");
        // The end of the run shows that it is tried again.
        let backs_off = error.contains("it is tried again after");
        // By docs/isolation.md, the running configuration stays if an operator's template fails the proof.
        let has_edited_template = dpu.given.last().is_some_and(|config| edited_template(config).is_some());
        if backs_off || (has_edited_template && !error.is_empty()) {
            dpu.disturbed_until = dpu.disturbed_until.max(self.clock.elapsed());
        }
        let Some(network) = report.network_config_version.clone() else { return Ok(()) };
        let said = (network, report.instance_network_config_version().to_owned());
        let (index, config) = acknowledged(&dpu.given, &said)
            .with_context(|| format!("{name} acknowledges {said:?} after a later version"))?;
        self.world.rollouts.note_acknowledged(at, &config);
        let was_changed_unseen = dpu.hbn.has_forgotten || dpu.hbn.has_deaf_dhcp_server;
        if !was_changed_unseen && let Some(why) = dpu.hbn.differs_from(&config) {
            let text = format!("{name} acknowledges {said:?}, but {why}");
            self.report_unapplied(at, &text);
        }
        let dpu = &mut self.dpus[at];
        dpu.given.drain(..index);
        if !dpu.ran.contains(&said) {
            let [network, instance] = [&said.0, &said.1].map(|text| text.split('-').next().unwrap_or_default());
            let what = format!("{} acknowledges {network} {instance}", dpu.name);
            dpu.ran.insert(said);
            self.say(&what, "");
            self.count("versions acknowledged");
        }
        Ok(())
    }

    async fn report(&mut self, at: usize, mut report: DpuNetworkStatus) -> Result<Option<RpcResult<()>>> {
        if self.relays(at) {
            simulator::announce_boot_relay(&mut report);
        }
        self.check_report(at, &report)?;
        self.keep_echo(at, &report);
        if self.fails(8) {
            let fate = ["lost", "late", "doubled"][self.rng.usize(..3)];
            self.say(&format!("the report of {} is {fate}", self.dpus[at].name), "");
            if fate != "lost" {
                self.mail.push(report.clone());
            }
            if fate != "doubled" {
                return Ok(None);
            }
        }
        if self.is_cut_off(at) { Ok(None) } else { self.deliver(report).await.map(Some) }
    }

    async fn deliver(&mut self, report: DpuNetworkStatus) -> Result<RpcResult<()>> {
        let forge = self.controller.forge.clone();
        let answer = self.call(async move { forge.record_dpu_network_status(Request::new(report)).await }).await?;
        if let Some(status) = answer.as_ref().err().filter(|status| status.code() != Code::NotFound) {
            self.refused("a report", status)?;
        }
        Ok(answer)
    }

    /// A report that was on its way for long, or comes a second time.
    pub(crate) async fn late_report(&mut self) -> Result<()> {
        if self.mail.is_empty() {
            return Ok(());
        }
        // Mostly one of the last, as these are the easiest to mistake for news.
        let first = if self.chance(70) { self.mail.len().saturating_sub(6) } else { 0 };
        let report = self.mail.remove(self.rng.usize(first..self.mail.len()));
        self.deliver_late(report).await
    }

    pub(crate) async fn deliver_late(&mut self, report: DpuNetworkStatus) -> Result<()> {
        let of = report.dpu_machine_id.as_ref().map(|id| id.id.clone()).unwrap_or_default();
        let name = self.dpus.iter().find(|dpu| dpu.id.as_str() == of).map_or(of, |dpu| dpu.name.clone());
        self.say(&format!("an old report of {name} arrives"), report.network_config_version());
        self.deliver(report).await.map(drop)
    }
}
