//! A cache of each waiting host's last decision, which holds as long as the rules see the same.

use std::{
    collections::HashMap,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Instant,
};

use proto::MachineId;
use rules::{RuleSet, Seen, Snapshot};

use super::{observe::Questions, schedule::Outcome};

#[derive(Default)]
pub(super) struct LastDecisions(Mutex<HashMap<MachineId, LastDecision>>);

struct LastDecision {
    /// What it was decided on.
    seen: Seen,
    /// What it needed to know from BMCs.
    questions: Questions,
    outcome: Outcome,
    made_at: Instant,
}

impl LastDecisions {
    fn lock(&self) -> MutexGuard<'_, HashMap<MachineId, LastDecision>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn insert(&self, host: &MachineId, seen: Seen, questions: Questions, outcome: Outcome) {
        self.lock().insert(host.clone(), LastDecision { seen, questions, outcome, made_at: types::steady_now() });
    }

    pub(super) fn remove(&self, host: &MachineId) {
        self.lock().remove(host);
    }

    /// What a host's last decision needed to know from BMCs.
    pub(super) fn questions(&self, host: &MachineId) -> Questions {
        self.lock().get(host).map(|last| last.questions.clone()).unwrap_or_default()
    }

    /// The last outcome, counted from now, if nothing that rules can see has changed and no time guard is due.
    pub(super) fn if_unchanged(&self, host: &MachineId, snapshot: &Snapshot, rules: &RuleSet) -> Option<Outcome> {
        let decisions = self.lock();
        let last = decisions.get(host)?;
        let outcome = last.outcome.aged(types::steady_now().saturating_duration_since(last.made_at))?;
        rules.seen(snapshot)?.is_like(&last.seen).then_some(outcome)
    }
}
