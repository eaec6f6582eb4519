//! Follows a move of a tenant's host through the moves that would come at once after it. If they end at something that
//! the interlock `tenant` holds, the host is held where it is: its tenant keeps it, and correcting the rules is enough.

use fleet::HostRecord;
use rules::{Decision, RuleSet};
use types::Timestamp;

use super::{commit, context::Context, interlocking::intents};
use crate::interlocks::{Circumstances, Hold, Intent, Possession, tenant_hold};

/// Moves that are followed. The interlocks are asked again before each one that is made.
const MAX_MOVES: usize = 16;

/// The hold that a decision leads to without a wait in between, if there is one.
pub(super) fn hold_ahead(
    context: &Context,
    record: &HostRecord,
    rules: &RuleSet,
    decision: &Decision,
    circumstances: &Circumstances<'_>,
) -> Option<Hold> {
    if !Possession::of(record).is_in_use() {
        return None;
    }
    let (mut ahead, mut decision, now) = (None, decision.clone(), Timestamp::now());
    let mut visited = vec![record.life.state.clone()];
    for _ in 0..MAX_MOVES {
        let Decision::Go(go) = &decision else { return None };
        if visited.contains(&go.to) {
            return None;
        }
        visited.push(go.to.clone());
        let moved = ahead.get_or_insert_with(|| record.clone());
        moved.life = commit::life_after(&moved.life, go, now);
        let snapshot = context.snapshot(moved);
        decision = rules.decision(&snapshot);
        let task = rules.scout_task(&snapshot, None).and_then(|task| Intent::image_task(rules, task));
        let mut next = task.into_iter().chain(intents(&context.store, moved, rules, &decision, now));
        // What follows the first of these depends on its effects, which are not known here.
        if let Some(intent) = next.find(Intent::needs_request) {
            return tenant_hold(record, &intent, circumstances);
        }
    }
    None
}
