//! The controller's answers that a year has collected, for `year/refusals.rs` to judge.

use app::ops::Reason;
use tonic::Status;

/// A request that the controller has refused.
#[derive(Debug)]
pub(crate) struct Refusal {
    /// The request, in the words of the story.
    pub(crate) what: String,
    pub(crate) status: Status,
    /// The caller has named this refusal as one that it expects.
    pub(crate) is_expected: bool,
}

impl Refusal {
    pub(crate) fn is_because(&self, reason: Reason) -> bool {
        self.status.metadata().get(proto::ERROR_REASON).is_some_and(|given| given == reason.as_str())
    }
}

/// The answers to the requests of one event or one runbook.
#[derive(Debug, Default)]
pub(crate) struct Answers {
    pub(crate) has_acceptance: bool,
    pub(crate) refusals: Vec<Refusal>,
}
