//! Collects what the generator's threads see during a phase.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use crate::agents::Latencies;

/// What was seen since the tally was last taken. A call counts when it ends.
#[derive(Default)]
pub(super) struct Seen {
    /// The regular polls of the DPUs on the measuring thread.
    pub(super) sampled_polls: Latencies,
    /// All other polls, which also wait for each other in the generator.
    pub(super) other_polls: Latencies,
    /// How late the measuring thread has begun its polls.
    pub(super) lateness: Latencies,
    pub(super) reports: Latencies,
    /// Streams of notifications that were refused, or have ended.
    pub(super) lost_streams: usize,
    pub(super) quarantines: Latencies,
    /// The quiet tenant's lists.
    pub(super) lists: Latencies,
    /// The number of the busy tenants' calls, by method and result.
    pub(super) busy_calls: BTreeMap<String, usize>,
}

/// Clones add to the same figures.
#[derive(Clone, Default)]
pub(super) struct Tally(Arc<Mutex<Seen>>);

impl Tally {
    pub(super) fn lock(&self) -> MutexGuard<'_, Seen> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn take(&self) -> Seen {
        let mut seen = std::mem::take(&mut *self.lock());
        let Seen { sampled_polls, other_polls, lateness, reports, quarantines, lists, .. } = &mut seen;
        for latencies in [sampled_polls, other_polls, lateness, reports, quarantines, lists] {
            *latencies = Latencies::new(vec![std::mem::take(latencies)]);
        }
        seen
    }
}

impl Seen {
    pub(super) fn failed_dpu_calls(&self) -> usize {
        self.sampled_polls.failed + self.other_polls.failed + self.reports.failed + self.lost_streams
    }
}
