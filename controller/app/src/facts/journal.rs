//! The action journal as rules read it.

use std::collections::BTreeMap;

use fleet::{Action, ActionStatus, Dpu, HostRecord};
use rules::ActionRecord;
use types::Timestamp;

use crate::act::JournalEntry;

/// Actions of the host's arms since it entered its state, by name.
pub(super) fn of_host(record: &HostRecord) -> BTreeMap<String, ActionRecord> {
    collect(record, |line| {
        let is_own = line.state_version == record.life.version && !JournalEntry::of(line).by_dpu();
        is_own.then(|| status(line.status))
    })
}

/// Actions on a DPU since `since`, by name.
pub(super) fn of_dpu(record: &HostRecord, dpu: &Dpu, since: Timestamp) -> BTreeMap<String, ActionRecord> {
    collect(record, |line| {
        if line.intended_at < since {
            return None;
        }
        let entry = JournalEntry::of(line);
        let own = entry.dpus.iter().any(|id| id == dpu.id.as_str());
        let done = entry.is_done_for(dpu.id.as_str());
        own.then(|| if done { rules::ActionStatus::Done } else { status(line.status) })
    })
}

/// When an action was last begun, whatever its result.
pub(super) fn last_begun(record: &HostRecord, name: &str) -> Option<Timestamp> {
    record.actions.iter().filter(|line| line.name == name).map(|line| line.intended_at).max()
}

fn status(status: ActionStatus) -> rules::ActionStatus {
    match status {
        ActionStatus::Intended => rules::ActionStatus::Running,
        ActionStatus::Done => rules::ActionStatus::Done,
        ActionStatus::Failed | ActionStatus::Unclear => rules::ActionStatus::Failed,
    }
}

/// `status` gives the status of a line, or `None` if the line does not count.
fn collect(
    record: &HostRecord,
    status: impl Fn(&Action) -> Option<rules::ActionStatus>,
) -> BTreeMap<String, ActionRecord> {
    let mut by_name: BTreeMap<String, ActionRecord> = BTreeMap::new();
    // Oldest first, so that the last try decides.
    for line in record.actions.iter().rev() {
        let Some(status) = status(line) else { continue };
        let seen = by_name.entry(line.name.clone()).or_default();
        seen.tries = seen.tries.saturating_add(1);
        seen.at = line.finished_at.unwrap_or(line.intended_at).micros();
        // A service's failed action counts as failed until another try is done. A BMC's next try has ended before rules
        // read this.
        if (seen.status, status) == (rules::ActionStatus::Failed, rules::ActionStatus::Running) {
            continue;
        }
        seen.error.clone_from(&line.error);
        seen.status = status;
    }
    by_name
}
