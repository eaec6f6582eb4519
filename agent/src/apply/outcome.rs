//! What an apply starts from, and how it ends.

use std::time::Instant;

use super::nvue::NvueFault;
use crate::{
    desired::Target,
    state::{AppliedDir, Digest, Marker},
};

/// What a successful apply did.
pub(crate) struct Done {
    pub(crate) marker: Marker,
    /// Something other than versions changed, so the DPU has to settle again.
    pub(crate) changed: bool,
    /// Since when all of it runs. A trial comes after that.
    pub(crate) runs_since: Instant,
    /// This is NVUE's applied revision, if it need not be asked for.
    pub(crate) revision: Option<String>,
}

/// Why the target does not run, and what is known to run instead.
#[derive(Debug)]
pub(crate) struct ApplyFault {
    pub(crate) reason: String,
    /// The marker's whole configuration is known to run.
    pub(crate) former_runs: bool,
    pub(crate) cause: Cause,
}

/// What has made an apply fail, as far as that decides about the next try.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cause {
    /// NVUE does not take the text.
    Refused,
    /// NVUE has failed at it, and may not with another one.
    NvueFailed,
    /// NVUE does not run, as while HBN starts.
    NvueAway,
    /// It has cut the DPU off from the site.
    FailedTrial,
    /// No session has come up with it. None was up before either, so the switches may be the cause.
    NoSessions,
    Other,
}

impl ApplyFault {
    pub(crate) fn new(reason: String, former_runs: bool) -> Self {
        Self { reason, former_runs, cause: Cause::Other }
    }

    /// Notes that NVUE answers nothing after the attempt, whatever words it has failed with. A trial still counts as failed,
    /// because the change may be what has brought HBN down.
    pub(crate) fn note_absence(&mut self) {
        if matches!(self.cause, Cause::FailedTrial | Cause::NoSessions) {
            "HBN went away while the change was on trial".clone_into(&mut self.reason);
        } else {
            self.cause = Cause::NvueAway;
        }
    }

    /// The same, with a fault of NVUE as its cause.
    pub(super) fn because_of(self, fault: &NvueFault) -> Self {
        let cause = match fault {
            NvueFault::Refused { .. } => Cause::Refused,
            NvueFault::Failed { .. } | NvueFault::Aborted { .. } => Cause::NvueFailed,
            NvueFault::DaemonGone { .. } if !fault.outcome_unknown() => Cause::NvueAway,
            _ => Cause::Other,
        };
        Self { cause, ..self }
    }
}

/// What is known about the DPU before a change.
pub(crate) struct FormerState<'a> {
    pub(crate) marker: Option<&'a Marker>,
    /// NVUE confirmed the marker's configuration, and nothing has happened since that could change it.
    pub(crate) verified: bool,
    /// NVUE has listed its revisions when that configuration was last verified.
    pub(crate) lists_revisions: bool,
    /// The host's representors are down, so that the change which comes with its quarantine can have a trial.
    pub(crate) is_held_down_for_trial: bool,
    pub(crate) applied: &'a AppliedDir,
}

impl FormerState<'_> {
    /// Returns true if a change to this target may be undone. A quarantine may only if the host stays cut off.
    pub(crate) fn can_undo(&self, target: &Target) -> bool {
        let is_cut_off = self.verified && self.marker.is_some_and(Marker::cuts_off_host);
        !target.cuts_off_host() || (target.duties.quarantine && (is_cut_off || self.is_held_down_for_trial))
    }

    /// Returns true if the DPU is known to run all of a target but its public addresses.
    pub(crate) fn differs_only_in_public_addresses(&self, target: &Target) -> bool {
        self.verified && self.marker.is_some_and(|marker| target.changes_only_public_addresses(marker))
    }

    /// The NVUE text that the marker describes, if it is still there.
    pub(super) fn nvue(&self) -> Option<String> {
        let marker = self.marker?;
        self.applied.nvue().filter(|text| Digest::of(&[text.as_bytes()]) == marker.nvue)
    }
}
