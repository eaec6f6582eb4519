//! An operator's pass through the interlock `tenant` or `budget`.
//!
//! **Invariant.** A pass lets one named action happen to one instance, once.
//!
//! **The failure that this prevents.** A pass that outlived its purpose would let the next wrong rule through, or hit
//! the host's next tenant.
//!
//! **Steps.**
//!
//! 1. `sitectl interlock pass` stores the pass as a finding of the host, with the action that is held at that moment.
//! 2. The pass covers that action for an hour.
//! 3. The pass is used up when the journal shows the action as done. Boots and changes of records have no line in the
//!    journal, so the code that carries them out removes the pass.

use std::time::Duration;

use fleet::{
    Finding, FindingId, HostRecord, InstanceId, TypedFinding,
    declared::{End, Repair, Stored, Times},
};
use serde::{Deserialize, Serialize};
use types::Timestamp;

use super::intent::Intent;

/// An unused pass expires after this time, so that it cannot let a later mistake through.
const VALIDITY: Duration = Duration::from_secs(3600);

/// An operator's permission for one action against one instance.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct OperatorPass {
    instance: InstanceId,
    action: String,
}

impl OperatorPass {
    /// The finding that stores the pass.
    pub(super) const FINDING: TypedFinding<Self> = TypedFinding::declare(
        Stored::plain(FindingId::PASS),
        Repair::Discard("the host then has no pass"),
        Times::None,
        End::Instance,
    );

    /// Returns a new pass in its stored form.
    pub(crate) fn finding(instance: InstanceId, action: &str, now: Timestamp) -> Finding {
        let pass = Self { instance, action: action.to_owned() };
        Self::FINDING.finding(&pass, now)
    }

    /// Returns when a pass was given for this action and the host's present instance. The pass may be used up.
    pub(crate) fn given_at(record: &HostRecord, action: &str) -> Option<Timestamp> {
        // A pass that cannot be read lets nothing through.
        let found = Self::FINDING.of(record)?;
        let pass = found.value;
        let instance = record.instance.as_ref()?;
        if pass.action != action || pass.instance != instance.id {
            return None;
        }
        Some(found.at)
    }

    /// True if the host has a pass for this intent that is neither used up nor expired.
    pub(super) fn covers(record: &HostRecord, intent: &Intent, now: Timestamp) -> bool {
        let Some(given_at) = Self::given_at(record, intent.name) else { return false };
        // A work order that was opened under the pass may be taken after the pass has expired.
        let has_open_order =
            record.work.iter().any(|order| order.line.name == intent.name && order.line.intended_at >= given_at);
        if has_open_order {
            return true;
        }
        now.since(given_at) < VALIDITY && !intent.is_done_since(record, given_at)
    }
}
