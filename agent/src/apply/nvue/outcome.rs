//! How a step of NVUE ends.

use std::{io, path::PathBuf};

use crate::hbn::{CommandFault, HttpFault};

/// Says that a change is applied without a trial of NVUE's.
pub(super) fn no_trial(reason: &str) {
    tracing::warn!("NVUE takes no change on trial, so the agent rolls it back itself if it has to: {reason}");
}

/// The outcome of a text that NVUE accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NvueDone {
    /// It was different, and runs now.
    Applied,
    /// It runs until it is confirmed or rolled back.
    OnTrial,
    /// It was running already.
    Unchanged,
}

/// Why NVUE does not run a text. Steps have the names that `nv config` gives them, whichever way is used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NvueFault {
    #[error("NVUE refused the configuration at `nv config {step}`: {reason}")]
    Refused { step: &'static str, reason: String },
    #[error("NVUE knows no such option at `nv config {step}`: {reason}")]
    UnknownOption { step: &'static str, reason: String },
    #[error("NVUE failed at `nv config {step}`: {reason}")]
    Failed { step: &'static str, reason: String },
    #[error("NVUE failed while it applied the configuration: {reason}")]
    Aborted { reason: String },
    #[error("`nv config {step}` asked a question instead of working: {question}")]
    Prompt { step: &'static str, question: String },
    #[error("NVUE's daemon went away during `nv config {step}`: {reason}")]
    DaemonGone { step: &'static str, reason: String },
    #[error("the result of `nv config {step}` is unclear: {answer}")]
    Unclear { step: &'static str, answer: String },
    #[error("{fault}")]
    Command { step: &'static str, fault: CommandFault },
    #[error("{fault}")]
    Http { step: &'static str, fault: HttpFault },
    #[error("cannot write {path} for NVUE: {source}")]
    File { path: PathBuf, source: io::Error },
    #[error("somebody has edited {name}, and the state directory takes no copy of it: {source}")]
    NoCopy { name: &'static str, source: io::Error },
}

/// The step that changes what runs.
pub(super) const APPLY: &str = "apply";

impl NvueFault {
    /// NVUE may or may not run the text now. It certainly does not run it only if NVUE says so, or never received the
    /// request.
    pub(crate) fn outcome_unknown(&self) -> bool {
        match self {
            Self::Refused { .. } | Self::UnknownOption { .. } | Self::File { .. } | Self::NoCopy { .. } => false,
            Self::Aborted { .. } => true,
            Self::Command { fault: CommandFault::Start { .. }, .. } => false,
            Self::Http { step, fault } => *step == APPLY && !fault.never_sent(),
            // NVUE asks this before it changes anything; without an answer it changes nothing.
            Self::Prompt { step, question } => *step == APPLY && !question.contains("Are you sure"),
            Self::Failed { step, .. }
            | Self::DaemonGone { step, .. }
            | Self::Unclear { step, .. }
            | Self::Command { step, .. } => *step == APPLY,
        }
    }

    /// A part of the text may run.
    pub(super) fn is_half(&self) -> bool {
        matches!(self, Self::Aborted { .. })
    }
}
