//! Keeps a host's disks when the step that kept them is gone. This is the interlock `step`.
//!
//! **Invariant.** A host that waits at a site's step before its wipe is not erased because the rules have changed, until
//! an operator has agreed to that.
//!
//! **The failure that this prevents.** A rollback, a reverted canary or a directory that lacks one file would erase the
//! disks that a step was keeping for a tenant.
//!
//! **Steps.**
//!
//! 1. Before each decision, the reconciler stores which steps keep the disks, and on which terms they began to.
//! 2. Once the rules lack a step or give it other terms, its terms are forgotten for good. Undoing the edit does not bring
//!    them back, because the host's counters, labels or orders may have changed meanwhile.
//! 3. A step leaves the record when it ends on its terms, or at the longest limit that it has had.
//! 4. A step that is missing or ends in any other way is *lost*. The host then stays where it is, so the step goes on if
//!    it applies again.
//! 5. `sitectl host pass-step` takes a step out of the record.

use std::collections::{BTreeMap, BTreeSet};

use fleet::{
    HostRecord, TypedFinding,
    declared::{End, Repair, Stored, Times},
};
use rules::{BEFORE_WIPE, Purpose, RuleSet, Snapshot, StepStatus, StepTerms};
use serde::{Deserialize, Serialize};

/// The steps that keep a host's disks.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KeptDisks {
    pub(crate) steps: BTreeSet<String>,
    /// These have had the same terms since they began to keep them.
    #[serde(default)]
    terms: BTreeMap<String, StepTerms>,
    /// For those that have always passed at a limit, the longest one in seconds.
    limits: BTreeMap<String, i64>,
}

impl KeptDisks {
    /// The finding that stores the steps. It is absent if there are none.
    pub(crate) const FINDING: TypedFinding<Self> = TypedFinding::declare(
        Stored::named("steps.kept_disks"),
        Repair::Discard("the host's disks are erased unless the active rules have a step that keeps them"),
        Times::None,
        End::Wipe,
    );

    /// False if [`Self::due`] is sure to be empty, and nothing is stored. That spares most hosts a snapshot.
    pub(crate) fn may_apply(record: &HostRecord, rules: &RuleSet) -> bool {
        let has_data = record.is_cleaning_due() || record.finding(&record.host.id, rules::Host::is_new).is_some();
        let may_wait = rules.site_steps().any(|(_, place)| place == BEFORE_WIPE)
            || record.life.counters.keys().any(|name| rules::step_of_record(name).is_some());
        (has_data && may_wait) || record.finding(&record.host.id, Self::FINDING.id()).is_some()
    }

    /// Returns what is stored, or the default.
    pub(crate) fn stored(record: &HostRecord) -> Self {
        Self::FINDING.of(record).map(|found| found.value).unwrap_or_default()
    }

    /// Returns what has to be stored before the host is decided.
    pub(crate) fn due(record: &HostRecord, rules: &RuleSet, snapshot: &Snapshot) -> Self {
        if !has_data(snapshot) {
            return Self::default();
        }
        let mut known = Self::known(record, rules, snapshot);
        let statuses = before_wipe(rules, snapshot);
        known.terms.retain(|name, terms| statuses.iter().any(|step| step.name == name && step.terms == *terms));
        if !known.lost(&statuses).is_empty() {
            return known;
        }
        let deciding = rules.deciding_step(snapshot);
        let is_at_place = statuses.iter().any(|step| Some(step.name) == deciding);
        let keeping = statuses.iter().filter(|step| step.is_open && (is_at_place || known.steps.contains(step.name)));
        let steps = BTreeSet::from_iter(keeping.clone().map(|step| step.name.to_owned()));
        // A step whose time is up has kept its promise, so it may pass whatever its terms have been.
        let may_end = |step: &&StepStatus<'_>| {
            !known.steps.contains(step.name) || known.terms.contains_key(step.name) || step.is_time_up
        };
        let terms = keeping.clone().filter(may_end).map(|step| (step.name.to_owned(), step.terms)).collect();
        let limits = keeping.filter_map(|step| Some((step.name.to_owned(), known.promised_limit(step)?))).collect();
        Self { steps, terms, limits }
    }

    /// Takes a step out of the record, on an operator's word.
    pub(crate) fn release(&mut self, step: &str) {
        self.steps.remove(step);
        self.terms.remove(step);
        self.limits.remove(step);
    }

    /// Returns the steps that have kept the host's disks, and that do so no more under these rules.
    pub(crate) fn lost_steps(record: &HostRecord, rules: &RuleSet, snapshot: &Snapshot) -> Vec<String> {
        if !has_data(snapshot) {
            return Vec::new();
        }
        let known = Self::known(record, rules, snapshot);
        if known.steps.is_empty() { Vec::new() } else { known.lost(&before_wipe(rules, snapshot)) }
    }

    /// Releases before 0.7.0 have stored nothing, and the rules can change with the first start after the upgrade. So
    /// without a record, a step counts at which a host in its cleanup is waiting, and which the rules do not know.
    fn known(record: &HostRecord, rules: &RuleSet, snapshot: &Snapshot) -> Self {
        if let Some(found) = Self::FINDING.of(record) {
            return found.value;
        }
        let state = &snapshot.state;
        if rules.first_state_for(Purpose::PhaseCleaning) != Some(&state.path) {
            return Self::default();
        }
        let waiting = state.counters.iter().filter(|(name, value)| {
            rules::is_waiting_phase(**value) && state.actions.contains_key(*name) && !rules.has_counter(name)
        });
        let steps = waiting.filter_map(|(name, _)| rules::step_of_record(name)).map(str::to_owned);
        Self { steps: steps.filter(|step| !snapshot.host.passed_steps.contains(step)).collect(), ..Self::default() }
    }

    /// Returns the longest limit that the step has had since it began to keep the disks, or `None` if it was without one.
    fn promised_limit(&self, step: &StepStatus<'_>) -> Option<i64> {
        let present = step.passes_after?;
        if self.steps.contains(step.name) { Some(present.max(*self.limits.get(step.name)?)) } else { Some(present) }
    }

    fn lost(&self, statuses: &[StepStatus<'_>]) -> Vec<String> {
        let goes_on = |name: &str| statuses.iter().any(|step| step.name == name && self.is_intact(step));
        self.steps.iter().filter(|name| !goes_on(name)).cloned().collect()
    }

    /// True if a step keeps the disks, or has ended as it promised.
    fn is_intact(&self, step: &StepStatus<'_>) -> bool {
        if step.is_time_up {
            return self.promised_limit(step) == step.passes_after;
        }
        step.is_open || self.terms.get(step.name) == Some(&step.terms)
    }
}

/// True if the disks can have data of a former tenant or owner.
fn has_data(snapshot: &Snapshot) -> bool {
    snapshot.host.cleaning_due || snapshot.host.is_new
}

fn before_wipe<'r>(rules: &'r RuleSet, snapshot: &Snapshot) -> Vec<StepStatus<'r>> {
    let mut statuses = rules.step_statuses(snapshot);
    statuses.retain(|step| step.place == BEFORE_WIPE);
    statuses
}
