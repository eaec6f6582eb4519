//! What an evaluation tells the scheduler.

use std::time::Duration;

/// Result of an evaluation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Evaluated {
    /// The host moved: it is evaluated again at once.
    Moved,
    /// The host stays; after this time, the decision can change without an event.
    Stays(Option<Duration>),
    /// The host was changed meanwhile: it is evaluated again at once.
    Conflict,
    /// The host no longer exists.
    Gone,
}

impl Evaluated {
    /// A host that stays is evaluated again after this time at the latest, if there is any left.
    pub(in crate::reconcile) fn or_after(self, delay: Option<Duration>) -> Self {
        match self {
            Self::Stays(first) => Self::Stays(earlier(first, delay)),
            other => other,
        }
    }
}

/// Whether a host's decision stays the same while its DPUs repeat their reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::reconcile) enum Settled {
    /// Each report needs an evaluation, as for a host that waits for one after a restart, or for a silent DPU.
    No,
    /// Unchanged reports need none.
    Yes,
    /// Neither does its timer, until a DPU has been silent for `max_silence`, or `other_guard` is due.
    Idle { max_silence: Duration, other_guard: Option<Duration> },
}

impl Settled {
    /// For a host whose timer is also for polling, and so must not be postponed.
    pub(in crate::reconcile) fn with_fixed_timer(self) -> Self {
        if self == Self::No { Self::No } else { Self::Yes }
    }

    /// An idle host's timer is postponed by no more than this time, if there is any left.
    pub(in crate::reconcile) fn or_after(self, delay: Option<Duration>) -> Self {
        self.map_guard(|guard| earlier(guard, delay))
    }

    fn map_guard(self, change: impl FnOnce(Option<Duration>) -> Option<Duration>) -> Self {
        match self {
            Self::Idle { max_silence, other_guard } => Self::Idle { max_silence, other_guard: change(other_guard) },
            other => other,
        }
    }
}

/// The result of an evaluation, and what can spare its host the next one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Outcome {
    pub(in crate::reconcile) evaluated: Evaluated,
    pub(in crate::reconcile) settled: Settled,
}

impl From<Evaluated> for Outcome {
    fn from(evaluated: Evaluated) -> Self {
        Self { evaluated, settled: Settled::No }
    }
}

impl Outcome {
    /// What became of the host.
    #[must_use]
    pub fn evaluated(self) -> Evaluated {
        self.evaluated
    }

    /// The same outcome after `elapsed`; `None` unless the host stays for longer than that.
    pub(in crate::reconcile) fn aged(self, elapsed: Duration) -> Option<Self> {
        let Evaluated::Stays(delay) = self.evaluated else { return None };
        let left = |delay: Option<Duration>| delay.map(|delay| delay.saturating_sub(elapsed));
        let aged = Self { evaluated: Evaluated::Stays(left(delay)), settled: self.settled.map_guard(left) };
        (left(delay) != Some(Duration::ZERO)).then_some(aged)
    }
}

/// The shorter delay. A `second` of zero has passed already, and does not count.
fn earlier(first: Option<Duration>, second: Option<Duration>) -> Option<Duration> {
    first.into_iter().chain(second.filter(|second| !second.is_zero())).min()
}
