//! Facts for a site's steps: refusals, operators' passes, and the times of their last runs.

use fleet::HostRecord;
use rules::{ActionRecord, ActionStatus, Snapshot};

use crate::{
    act,
    findings::{INSTANCE_REFUSAL, LAST_RUNS, RefusedOrder},
};

/// Adds these facts to a snapshot that has all others.
pub(super) fn add(record: &HostRecord, snapshot: &mut Snapshot) {
    let host = &mut snapshot.host;
    host.was_offered = !host.is_new && !fleet::NEVER_OFFERED.is_set(record);
    host.refusal_reasons = RefusedOrder::standing(record);
    host.refused_orders = host.refusal_reasons.keys().cloned().collect();
    host.passed_steps = passed_steps(record);
    snapshot.instance.refused = record.instance.is_some() && INSTANCE_REFUSAL.of(record).is_some();
    for (name, at) in LAST_RUNS.of(record).into_iter().flat_map(|found| found.value) {
        snapshot
            .state
            .actions
            .insert(name, ActionRecord { status: ActionStatus::Done, tries: 1, at, error: String::new() });
    }
}

/// Returns the steps whose newest journal line in the host's state is an operator's pass.
fn passed_steps(record: &HostRecord) -> Vec<String> {
    let lines = || record.actions.iter().filter(|line| line.state_version == record.life.version);
    let passed = lines().filter_map(|pass| {
        let step = act::passed_step(&pass.name)?;
        let newest = lines().find(|line| rules::step_of_record(&line.name) == Some(step))?;
        (newest.number == pass.number).then(|| step.to_owned())
    });
    passed.collect()
}
