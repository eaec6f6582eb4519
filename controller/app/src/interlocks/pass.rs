//! What an operator has let through the interlock `tenant` or `budget`, once. Pure.

use std::time::Duration;

use fleet::{Finding, FindingId, HostRecord, InstanceId};
use serde::{Deserialize, Serialize};
use types::Timestamp;

use super::intent::Intent;

/// A pass that is not used within this time must not wait for another mistake.
const VALIDITY: Duration = Duration::from_secs(3600);

/// An operator's word that one action may hit one instance.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Pass {
    instance: InstanceId,
    action: String,
}

impl Pass {
    /// A pass as it is stored.
    pub(crate) fn finding(instance: InstanceId, action: &str, now: Timestamp) -> Finding {
        let pass = Self { instance, action: action.to_owned() };
        // All its keys are texts, so this cannot fail.
        Finding::new(FindingId::PASS, serde_json::to_value(pass).unwrap_or_default(), now)
    }

    /// When the host got its pass for an action, if it has one.
    pub(crate) fn given_at(record: &HostRecord, action: &str) -> Option<Timestamp> {
        let found = record.finding(&record.host.id, FindingId::PASS)?;
        let pass = Self::deserialize(&found.value).ok()?;
        (pass.action == action && pass.instance == record.instance.as_ref()?.id).then_some(found.at)
    }

    /// Whether the host has a pass for it that is not used up. The journal shows that of actions; whoever uses a pass
    /// for something that has no line there removes it.
    pub(super) fn covers(record: &HostRecord, intent: &Intent, now: Timestamp) -> bool {
        Self::given_at(record, intent.name).is_some_and(|at| {
            let is_ordered =
                record.work.iter().any(|open| open.line.name == intent.name && open.line.intended_at >= at);
            is_ordered || (now.since(at) < VALIDITY && !intent.is_done_since(record, at))
        })
    }
}
