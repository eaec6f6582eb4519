//! Whether the DPUs that a rollout has reached are as good as before. Pure.
//!
//! Its times are in memory only: after a start, each DPU has its whole patience again, and soaks again.

use std::{
    collections::{BTreeSet, HashMap},
    time::Duration,
};

use fleet::{Dpu, HostRecord, RolloutSettings};
use proto::MachineId;
use rules::{Prevented, RuleSet};
use types::Timestamp;

use super::{config::FleetConfig, reached::Reached};

/// A longer time without a look was an outage, in which DPUs could not report.
const MAX_GAP: Duration = Duration::from_secs(15);
/// DPUs that are named.
const MAX_NAMED: usize = 10;

/// What is seen of a DPU now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Seen {
    Good,
    /// It may still become good.
    Doubtful(String),
    /// It has said that the change has failed.
    Failed(String),
}

/// The alerts of a host's DPUs that the rules keep tenants off for, each as `DPU has PROBE TARGET`.
pub(super) fn grave_alerts(record: &HostRecord, dpu: &Dpu, rules: &RuleSet) -> BTreeSet<String> {
    let alerts = record.health.get(&dpu.id).into_iter().flatten().flat_map(|one| &one.report.alerts);
    let is_grave = |class: &String| {
        let mut grave = [Prevented::Allocation, Prevented::Readiness].into_iter();
        grave.any(|what| rules.classifications_preventing(what).any(|known| known == class))
    };
    let line = |alert: &types::HealthAlert| {
        format!("{} has {} {}", dpu.name, alert.id, alert.target.as_deref().unwrap_or_default()).trim_end().to_owned()
    };
    alerts.filter(|alert| alert.classifications.iter().any(is_grave)).map(line).collect()
}

/// Compares a DPU's last report with how it was `before` it got the target.
pub(super) fn look(
    record: &HostRecord,
    dpu: &Dpu,
    (before, reached_at): &(Reached, Timestamp),
    target: &FleetConfig,
    rules: &RuleSet,
) -> Seen {
    let name = &dpu.name;
    let Some(seen) = record.observations.get(&dpu.id).filter(|seen| seen.observed_at > *reached_at) else {
        return Seen::Doubtful(format!("{name} has not reported since it got the change"));
    };
    let software = seen.details.software.as_deref();
    if let Some(error) = software.map(|runs| &runs.agent_error).filter(|error| !error.is_empty()) {
        return Seen::Failed(format!("{name} cannot run the agent's {error}"));
    }
    let has_version = seen.observed_network_version.is_some_and(|version| version.number() >= before.version);
    match (&seen.network_error, software.and_then(|runs| target.lacking(runs))) {
        (Some(error), _) if !has_version => Seen::Failed(format!("{name} has not applied it: {error}")),
        _ if !has_version => Seen::Doubtful(format!("{name} has not confirmed it")),
        (_, Some(what)) => Seen::Doubtful(format!("{name} does not run its {what}")),
        (_, None) => match grave_alerts(record, dpu, rules).difference(&before.alerts).next() {
            Some(alert) => Seen::Doubtful(alert.clone()),
            None => Seen::Good,
        },
    }
}

#[derive(Debug, Clone, Copy)]
struct Standing {
    is_good: bool,
    since: Timestamp,
    /// It has been good for the whole soak, and has reported after that.
    is_proved: bool,
}

/// The count of one look at all watched DPUs.
#[derive(Debug, Clone, Default)]
pub(crate) struct Tally {
    pub(crate) good: usize,
    watched: usize,
    /// Of the current stage, those that are neither proved nor worse.
    unproved: usize,
    worse_count: usize,
    pub(crate) waiting: Vec<String>,
    pub(crate) worse: Vec<String>,
}

impl Tally {
    /// Why the rollout has to go back, if it has to.
    pub(super) fn failure(&self, settings: &RolloutSettings) -> Option<String> {
        let (worse, watched, first) = (self.worse_count, self.watched, self.worse.first()?);
        let too_many = worse as f64 > settings.max_worse_share * watched as f64;
        too_many.then(|| format!("{worse} of {watched} DPUs got worse: {first}"))
    }

    /// Whether the next stage can begin.
    pub(super) fn is_stage_over(&self) -> bool {
        self.unproved == 0
    }
}

/// What is remembered from one look to the next.
#[derive(Debug, Default)]
pub(crate) struct Watch {
    /// The number of the target.
    of: u32,
    began_at: Timestamp,
    looked_at: Timestamp,
    standings: HashMap<MachineId, Standing>,
    pub(crate) tally: Tally,
}

impl Watch {
    /// Begins a look at the DPUs that have this target.
    pub(super) fn begin(&mut self, target: u32, now: Timestamp) {
        if self.of != target || now.since(self.looked_at) > MAX_GAP || now < self.looked_at {
            *self = Self { of: target, began_at: now, ..Self::default() };
        }
        (self.looked_at, self.tally) = (now, Tally::default());
    }

    /// Counts a DPU that has last reported at `reported_at`.
    pub(super) fn count(
        &mut self,
        dpu: &Dpu,
        seen: Seen,
        reported_at: Timestamp,
        in_stage: bool,
        settings: &RolloutSettings,
    ) {
        let (now, is_good) = (self.looked_at, seen == Seen::Good);
        let standing =
            self.standings.entry(dpu.id.clone()).or_insert(Standing { is_good, since: now, is_proved: false });
        if standing.is_good != is_good {
            (standing.is_good, standing.since) = (is_good, now);
        }
        standing.is_proved |= is_good && reported_at > standing.since.after(settings.soak());
        let is_silent = now.since(reported_at.max(self.began_at)) > settings.patience();
        let (is_worse, why) = match seen {
            Seen::Failed(why) => (true, Some(why)),
            Seen::Doubtful(why) => (now.since(standing.since) > settings.patience(), Some(why)),
            Seen::Good if is_silent => (true, Some(format!("{} has fallen silent", dpu.name))),
            Seen::Good => (false, None),
        };
        let tally = &mut self.tally;
        tally.watched += 1;
        tally.good += usize::from(why.is_none());
        tally.worse_count += usize::from(is_worse);
        tally.unproved += usize::from(in_stage && !is_worse && !standing.is_proved);
        let named = if is_worse { &mut tally.worse } else { &mut tally.waiting };
        named.extend(why.filter(|_| named.len() < MAX_NAMED));
    }
}
