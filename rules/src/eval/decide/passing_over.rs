//! Decides as if some moves were not in the pack, so that a move which has to wait hides no later arm.

use crate::{
    eval::RuleSet,
    ir::{
        decision::Decision,
        snapshot::Snapshot,
        trace::{ArmResult, Decided, Explanation, FactSeen, Trace},
    },
};

impl RuleSet {
    /// [`RuleSet::explain`] without the moves for which `is_put_off` is true. That function gets each move that applies,
    /// in order, with the facts that its arm has read. In a state of DPUs, no move is put off.
    #[must_use]
    pub fn explain_past(
        &self,
        snapshot: &Snapshot,
        is_put_off: &mut dyn FnMut(&Decision, &[FactSeen]) -> bool,
    ) -> Explanation {
        let Some((state, prepared)) = self.prepared(&snapshot.state.path).filter(|(state, _)| !state.of_dpu) else {
            return self.explain(snapshot);
        };
        let env = self.env(snapshot);
        let mut arms = prepared.any.steps.iter().chain(prepared.steps.iter());
        let mut trace = Trace { steps: Vec::new() };
        loop {
            let outcome = self.run(arms.by_ref(), &env, None, &mut trace);
            let decision = self.conclude(outcome, state, &env);
            if let Some(step) = trace.steps.last()
                && step.result == ArmResult::Taken
                && let Some(arm) = self.arms.get(step.arm as usize)
                && is_put_off(&decision, &self.evidence(arm, step, &env).facts)
            {
                trace.steps.pop();
                continue;
            }
            return self.explanation(snapshot, Decided { decision, trace });
        }
    }
}
