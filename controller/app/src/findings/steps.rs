//! What the controller remembers for a site's steps, beyond the counters and the journal of the host's state.

use std::collections::BTreeMap;

use fleet::{
    HostRecord, TypedFinding,
    declared::{End, Repair, Stored, Times},
};
use serde::{Deserialize, Serialize};

/// The last refusal of each of the site's work orders, by the order's name.
pub(crate) const REFUSALS: TypedFinding<BTreeMap<String, RefusedOrder>> = TypedFinding::declare(
    Stored::named("steps.refusals"),
    Repair::Discard("a refused work order is given again"),
    Times::None,
    End::Machine,
);

/// A step has refused the host's instance, for this reason.
pub(crate) const INSTANCE_REFUSAL: TypedFinding<String> = TypedFinding::declare(
    Stored::named("steps.instance_refusal"),
    Repair::Discard("the tenant sees the instance as deleted, without the reason"),
    Times::None,
    End::Instance,
);

/// When each step with a period has run last, in microseconds, by the name of the action that notes it.
pub(crate) const LAST_RUNS: TypedFinding<BTreeMap<String, u64>> = TypedFinding::declare(
    Stored::named("steps.last_runs"),
    Repair::Discard("the periods of the site's steps begin anew"),
    Times::Past(|runs| runs.values_mut().collect()),
    End::Machine,
);

/// For each counter that forgets, the times of its counts in microseconds, the oldest first.
pub(crate) const COUNT_TIMES: TypedFinding<BTreeMap<String, Vec<u64>>> = TypedFinding::declare(
    Stored::named("steps.count_times"),
    Repair::Discard("the host's counters keep their counts as if these were new"),
    Times::Past(|counters| counters.values_mut().flatten().collect()),
    End::Machine,
);

/// Since this finding's time, the host has had an error in the state whose version has this number.
pub(crate) const ERROR_SINCE: TypedFinding<u64> = TypedFinding::declare(
    Stored::named("steps.error_since"),
    Repair::Discard("the host's error counts as new"),
    Times::None,
    End::Machine,
);

/// A final no to a work order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RefusedOrder {
    /// The number of the order's line in the journal.
    pub(crate) line: u32,
    pub(crate) reason: String,
}

impl RefusedOrder {
    /// Returns the reasons of the orders that were refused in the host's present state and not given again, by their names.
    pub(crate) fn standing(record: &HostRecord) -> BTreeMap<String, String> {
        let stands = |name: &str, refused: &Self| {
            let newest = record.actions.iter().find(|line| line.name == name);
            newest.is_some_and(|line| line.number == refused.line && line.state_version == record.life.version)
        };
        let all = REFUSALS.of(record).into_iter().flat_map(|found| found.value);
        all.filter(|(name, refused)| stands(name, refused)).map(|(name, refused)| (name, refused.reason)).collect()
    }

    /// Returns the refusal that has failed the host, with the name of its order.
    pub(crate) fn of_failure(record: &HostRecord) -> Option<(String, Self)> {
        record.life.failure.as_ref().filter(|failure| failure.cause == "StepRefused")?;
        REFUSALS.of(record)?.value.into_iter().max_by_key(|(_, refused)| refused.line)
    }
}
