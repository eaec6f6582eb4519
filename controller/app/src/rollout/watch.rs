//! The watch tells whether the DPUs that a rollout has reached are as good as before. It does no I/O.
//!
//! A DPU has *soaked* only if it was good for the whole soak time and has reported after that. Otherwise a change that
//! cuts a DPU off just after its confirmation would pass as a success. Each round has three steps:
//!
//! 1. [`judge_dpu`] finds each DPU good, doubtful or failed by its last report.
//! 2. [`Watch::record_round`] applies the clocks. A failed DPU is *worse* at once. A doubtful or silent one is worse
//!    when the setting `patience_secs` has run out.
//! 3. The resulting [`Tally`] says whether the rollout must go back, and whether the stage is over.
//!
//! A DPU's times of doubt add up until it has soaked, so one that keeps changing cannot hold its stage. A build that
//! has failed on a DPU before does not count against a target that keeps the active build.
//!
//! The clocks are only in memory. After a restart of the controller, each DPU has its whole patience and soaks again.

use std::{
    collections::{BTreeSet, HashMap},
    net::IpAddr,
    time::Duration,
};

use fleet::{Dpu, HostRecord, RolloutSettings};
use proto::{MachineId, forge::RunningSoftware};
use rules::{Prevented, RuleSet};
use types::Timestamp;

use super::config::FleetConfig;
use crate::findings::DatedMark;

/// A longer gap between two rounds counts as an outage of the controller, during which DPUs could not report.
const MAX_GAP: Duration = Duration::from_secs(15);
/// Each list of a tally names at most this many DPUs.
pub(super) const MAX_REASONS: usize = 10;

/// What a DPU's last report says about the target. Each text is a reason for operators that names the DPU.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum DpuCondition {
    /// The DPU runs the target and has no new blocking alert.
    Good,
    /// The DPU is not good, but may still become so.
    Doubtful(String),
    /// The DPU has reported that the change has failed.
    Failed(String),
}

/// Returns a DPU's alerts that prevent allocation or readiness by the rules, each as `DPU has PROBE TARGET`. These
/// texts are stored in hosts' marks and compared later, so their form must not change.
pub(super) fn blocking_alerts(record: &HostRecord, dpu: &Dpu, rules: &RuleSet) -> BTreeSet<String> {
    let sources = record.health.get(&dpu.id).into_iter().flatten();
    let mut lines = BTreeSet::new();
    for alert in sources.flat_map(|source| &source.report.alerts) {
        if alert.classifications.iter().any(|classification| is_blocking(classification, rules)) {
            let line = format!("{} has {} {}", dpu.name, alert.id, alert.target.as_deref().unwrap_or_default());
            lines.insert(line.trim_end().to_owned());
        }
    }
    lines
}

/// Returns a line for the host's mark if a DPU reports a failed build. Its form must not change either.
pub(super) fn failed_build(record: &HostRecord, dpu: &Dpu) -> Option<String> {
    let running = record.observations.get(&dpu.id)?.details.software.as_deref()?;
    if running.agent_error.is_empty() { None } else { Some(failed_build_line(dpu)) }
}

fn failed_build_line(dpu: &Dpu) -> String {
    format!("{} has a failed build", dpu.name)
}

fn is_blocking(classification: &str, rules: &RuleSet) -> bool {
    let prevents = |what| rules.classifications_preventing(what).any(|known| known == classification);
    prevents(Prevented::Allocation) || prevents(Prevented::Readiness)
}

/// Compares a DPU's last report with the target, and with the alerts that its host had when it was reached.
pub(super) fn judge_dpu(
    record: &HostRecord,
    dpu: &Dpu,
    reached: &DatedMark,
    active: &FleetConfig,
    target: &FleetConfig,
    rules: &RuleSet,
) -> DpuCondition {
    let name = &dpu.name;
    let Some(report) = record.report_after(&dpu.id, Some(reached.at)) else {
        return DpuCondition::Doubtful(format!("{name} has not reported since it got the change"));
    };
    let mut software: Option<RunningSoftware> = report.details.software.as_deref().cloned();
    if let Some(running) = &mut software
        && target.agent == active.agent
        && reached.mark.alerts.contains(&failed_build_line(dpu))
    {
        // The DPU is judged like one that keeps its own agent.
        running.takes_agent = false;
        running.agent_error.clear();
    }
    if let Some(running) = &software
        && !running.agent_error.is_empty()
    {
        return DpuCondition::Failed(format!("{name} cannot run the agent's {}", running.agent_error));
    }
    let has_confirmed = report.observed_network_version.is_some_and(|version| version.number() >= reached.mark.version);
    if !has_confirmed {
        return match &report.network_error {
            Some(error) => DpuCondition::Failed(format!("{name} has not applied it: {error}")),
            None => DpuCondition::Doubtful(format!("{name} has not confirmed it")),
        };
    }
    if let Some(running) = &software
        && !running.controller_error.is_empty()
        && target.servers.controllers != active.servers.controllers
    {
        return DpuCondition::Failed(format!("{name} {}", running.controller_error));
    }
    if software.as_ref().is_some_and(|running| running.has_crashed_on_probation) && target.agent != active.agent {
        return DpuCondition::Doubtful(format!("{name} has had to start the new agent again during its probation"));
    }
    if let Some(part) = software.and_then(|running| target.missing_software(&running)) {
        return DpuCondition::Doubtful(format!("{name} does not run its {part}"));
    }
    if super::public_addresses::are_lost_on(record, dpu, active, target) {
        return DpuCondition::Failed(format!("{name} would not route its tenant's public addresses"));
    }
    if let Some(line) = alert_about_new_route_server(record, dpu, active, target) {
        return DpuCondition::Doubtful(line);
    }
    match blocking_alerts(record, dpu, rules).difference(&reached.mark.alerts).next() {
        Some(new_alert) => DpuCondition::Doubtful(new_alert.clone()),
        None => DpuCondition::Good,
    }
}

/// The loss of one of several route servers is only a notice. But one that the target adds may be mistyped.
fn alert_about_new_route_server(
    record: &HostRecord,
    dpu: &Dpu,
    active: &FleetConfig,
    target: &FleetConfig,
) -> Option<String> {
    let sources = record.health.get(&dpu.id).into_iter().flatten();
    for alert in sources.flat_map(|source| &source.report.alerts) {
        let Some(Ok(server)) = alert.target.as_deref().map(str::parse::<IpAddr>) else { continue };
        if target.network.route_servers.contains(&server) && !active.network.route_servers.contains(&server) {
            return Some(format!("{} has {} {server}", dpu.name, alert.id));
        }
    }
    None
}

/// One DPU, as a round finds it.
pub(super) struct WatchedDpu {
    pub(super) dpu: Dpu,
    pub(super) condition: DpuCondition,
    pub(super) reported_at: Timestamp,
    pub(super) is_in_current_stage: bool,
}

/// What the watch remembers of one DPU between rounds.
#[derive(Debug, Clone, Copy)]
struct DpuHistory {
    is_good: bool,
    /// `is_good` has had its value since this time.
    since: Timestamp,
    /// The DPU was good for the whole soak time and has reported after that. A later doubt does not reset this.
    has_soaked: bool,
    /// Before `since`, the DPU was not good for this long in all. Each whole soak time resets it.
    earlier_doubt: Duration,
}

impl DpuHistory {
    fn new(is_good: bool, now: Timestamp) -> Self {
        Self { is_good, since: now, has_soaked: false, earlier_doubt: Duration::ZERO }
    }

    fn record(&mut self, is_good: bool, reported_at: Timestamp, now: Timestamp, soak: Duration) {
        if self.is_good != is_good {
            self.earlier_doubt = self.doubt(now);
            self.is_good = is_good;
            self.since = now;
        }
        if is_good && reported_at > self.since.after(soak) {
            self.has_soaked = true;
            self.earlier_doubt = Duration::ZERO;
        }
    }

    /// Returns how long the DPU was not good since it was reached, or has last soaked.
    fn doubt(&self, now: Timestamp) -> Duration {
        if self.is_good { self.earlier_doubt } else { self.earlier_doubt + now.since(self.since) }
    }
}

/// The result of one round over all watched DPUs.
#[derive(Debug, Clone, Default)]
pub(super) struct Tally {
    watched: usize,
    pub(super) good: usize,
    pub(super) worse: usize,
    /// This many DPUs of the current stage have neither soaked nor got worse.
    undecided: usize,
    /// These reasons name the first DPUs that are doubtful but not yet worse.
    pub(super) waiting_reasons: Vec<String>,
    /// These reasons name the first DPUs that are worse.
    pub(super) worse_reasons: Vec<String>,
}

impl Tally {
    /// Returns why the rollout must go back, if more than the allowed share of the watched DPUs is worse.
    pub(super) fn rollback_reason(&self, settings: &RolloutSettings) -> Option<String> {
        let example = self.worse_reasons.first()?;
        let allowed = settings.max_worse_share * self.watched as f64;
        if self.worse as f64 > allowed {
            return Some(format!("{} of {} DPUs got worse: {example}", self.worse, self.watched));
        }
        None
    }

    /// Returns true if no DPU of the current stage is left to wait for. That includes a stage without watched DPUs.
    pub(super) fn is_stage_over(&self) -> bool {
        self.undecided == 0
    }

    fn add(&mut self, outcome: Outcome) {
        self.watched += 1;
        match outcome {
            Outcome::Good => self.good += 1,
            Outcome::Waiting(reason) => push_reason(&mut self.waiting_reasons, reason),
            Outcome::Worse(reason) => {
                self.worse += 1;
                push_reason(&mut self.worse_reasons, reason);
            }
        }
    }
}

fn push_reason(reasons: &mut Vec<String>, reason: String) {
    if reasons.len() < MAX_REASONS {
        reasons.push(reason);
    }
}

/// How a DPU counts once the clocks are applied to its condition.
enum Outcome {
    Good,
    Waiting(String),
    Worse(String),
}

/// The clocks of the watched DPUs, and the tally of the last round.
#[derive(Debug, Default)]
pub(super) struct Watch {
    target_number: u32,
    /// Rounds have run without a gap since this time. Earlier silence is not held against a DPU.
    began_at: Timestamp,
    last_round_at: Timestamp,
    histories: HashMap<MachineId, DpuHistory>,
    tally: Tally,
}

impl Watch {
    /// Returns the tally of the last round, or an empty one if that round was for another target.
    pub(super) fn tally_of(&self, target_number: u32) -> Tally {
        if self.target_number == target_number { self.tally.clone() } else { Tally::default() }
    }

    /// Counts all watched DPUs anew. The clocks restart for a new target, after a gap, or if time has gone back.
    pub(super) fn record_round(
        &mut self,
        target_number: u32,
        dpus: Vec<WatchedDpu>,
        now: Timestamp,
        settings: &RolloutSettings,
    ) -> Tally {
        let was_interrupted = now.since(self.last_round_at) > MAX_GAP || now < self.last_round_at;
        if self.target_number != target_number || was_interrupted {
            *self = Self { target_number, began_at: now, ..Self::default() };
        }
        self.last_round_at = now;
        self.tally = Tally::default();
        for watched in dpus {
            self.count(watched, now, settings);
        }
        self.tally.clone()
    }

    fn count(&mut self, watched: WatchedDpu, now: Timestamp, settings: &RolloutSettings) {
        let history = self.update_history(&watched, now, settings.soak());
        let is_overdue = history.doubt(now) > settings.patience();
        let is_silent = now.since(watched.reported_at.max(self.began_at)) > settings.patience();
        let outcome = match watched.condition {
            DpuCondition::Failed(reason) => Outcome::Worse(reason),
            DpuCondition::Doubtful(reason) if is_overdue => Outcome::Worse(reason),
            DpuCondition::Doubtful(reason) => Outcome::Waiting(reason),
            DpuCondition::Good if is_silent => Outcome::Worse(format!("{} has stopped reporting", watched.dpu.name)),
            DpuCondition::Good => Outcome::Good,
        };
        let is_decided = history.has_soaked || matches!(outcome, Outcome::Worse(_));
        if watched.is_in_current_stage && !is_decided {
            self.tally.undecided += 1;
        }
        self.tally.add(outcome);
    }

    fn update_history(&mut self, watched: &WatchedDpu, now: Timestamp, soak: Duration) -> DpuHistory {
        let is_good = watched.condition == DpuCondition::Good;
        let initial = DpuHistory::new(is_good, now);
        let history = self.histories.entry(watched.dpu.id.clone()).or_insert(initial);
        history.record(is_good, watched.reported_at, now, soak);
        *history
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const POLL: Duration = Duration::from_secs(30);

    /// Returns the doubt after one report for each sign, of which `+` is a good one.
    fn doubt_after(reports: &str) -> Duration {
        let mut now = Timestamp::default();
        let mut history = DpuHistory::new(true, now);
        for sign in reports.chars() {
            history.record(sign == '+', now, now, 2 * POLL);
            now = now.after(POLL);
        }
        history.doubt(now)
    }

    #[test]
    fn doubts_add_up_until_a_dpu_has_soaked() {
        assert_eq!(doubt_after("--+-++-"), 4 * POLL);
        assert_eq!(doubt_after("--++++-"), POLL);
    }
}
