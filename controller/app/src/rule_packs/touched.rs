//! The hosts that have to be evaluated again when other packs decide. Pure; for this module.

use std::{collections::HashMap, sync::Arc};

use fleet::{HostRecord, OutcomeKind};
use proto::MachineId;

use super::choice::PackChoice;

/// The pack's timeout that says how often BMCs are asked for what a host waits for.
pub(crate) const POLL_TIMEOUT: &str = "bmc_poll_interval";

/// All hosts but those that wait in a state which their former and their new pack treat alike.
pub(super) fn touched_hosts(
    records: impl Iterator<Item = Arc<HostRecord>>,
    former: &PackChoice,
    new: &PackChoice,
) -> Vec<MachineId> {
    let mut alike = HashMap::new();
    let touched = records.filter(|record| {
        let (before, after, state) = (former.of(record), new.of(record), &record.life.state);
        let is_alike =
            || before.holds_alike(after, state) && before.timeout(POLL_TIMEOUT) == after.timeout(POLL_TIMEOUT);
        // An error can name a place in the former pack.
        before.hash() != after.hash()
            && (record.life.outcome.kind != OutcomeKind::Wait
                || !*alike.entry((before.hash(), after.hash(), state.clone())).or_insert_with(is_alike))
    });
    touched.map(|record| record.host.id.clone()).collect()
}
