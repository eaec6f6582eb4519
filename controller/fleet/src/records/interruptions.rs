//! The site's count of interruptions of tenants that nobody has requested. Retirements of hosts are counted alike.

use std::time::Duration;

use proto::ConfigVersion;
use serde::{Deserialize, Serialize};
use types::Timestamp;

use super::host_record::HostRecord;

/// One interruption that the rules were allowed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Interruption {
    /// When it was allowed.
    pub at: Timestamp,
    /// Machine id of its host.
    pub host: String,
    /// Version of the state that the host was in.
    pub state_version: ConfigVersion,
}

/// What the rules have used of their budget.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Interruptions {
    /// Rises with each change.
    pub revision: u64,
    /// Oldest first. Some may have left the window.
    pub allowed: Vec<Interruption>,
    /// When the rules asked for more than the budget, unless an operator has resumed since.
    pub stopped_at: Option<Timestamp>,
}

impl Interruptions {
    /// Those that count at `now`.
    pub fn within(&self, window: Duration, now: Timestamp) -> impl Iterator<Item = &Interruption> {
        self.allowed.iter().filter(move |one| now.since(one.at) < window)
    }

    /// The count after the rules have asked to interrupt this host: with it, or stopped.
    #[must_use]
    pub fn asked_for(&self, record: &HostRecord, budget: u16, window: Duration, now: Timestamp) -> Self {
        let mut allowed: Vec<_> = self.within(window, now).cloned().collect();
        let is_used_up = allowed.len() >= usize::from(budget);
        let stopped_at = self.stopped_at.or(is_used_up.then_some(now));
        if stopped_at.is_none() {
            allowed.push(Interruption {
                at: now,
                host: record.host.id.to_string(),
                state_version: record.life.version,
            });
        }
        Self { revision: self.revision + 1, allowed, stopped_at }
    }

    /// The count after an operator has given the rules a new budget.
    #[must_use]
    pub fn resumed(&self) -> Self {
        Self { revision: self.revision + 1, ..Self::default() }
    }
}
