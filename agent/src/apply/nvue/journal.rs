//! Notes in the state directory about what NVUE was told, so that a restarted agent knows what may be in progress.

use std::{cell::Cell, time::Duration};

use super::outcome::{APPLY, NvueDone, NvueFault};
use crate::{
    parse::Revision,
    state::{AppliedDir, Note},
};

/// The longest time that an apply can take.
const MAX_APPLY: Duration = Duration::from_secs(900);

/// How long NVUE is not asked for trials after two in a row have failed.
const WITHOUT_TRIALS: Duration = Duration::from_secs(86_400);

/// What must be known if the agent ends while NVUE applies something. It is on disk before NVUE is told to apply.
pub(super) struct Journal<'a> {
    applied: &'a AppliedDir,
    /// Set once NVUE was told to apply in this attempt: whether the operator's command was still due from an earlier one.
    begun: Cell<Option<bool>>,
    /// NVUE was asked for a trial in this attempt.
    tried: Cell<bool>,
}

impl<'a> Journal<'a> {
    pub(super) fn new(applied: &'a AppliedDir) -> Self {
        Self { applied, begun: Cell::new(None), tried: Cell::new(false) }
    }

    /// A text is about to be given to NVUE.
    pub(super) fn open(&self) {
        self.begun.set(None);
        self.tried.set(false);
    }

    /// NVUE is about to be told to apply. Existing notes are written again, since their age matters. A trial that
    /// cannot be noted is not started.
    pub(super) fn begin_apply(&self, trial: bool) -> Result<(), NvueFault> {
        let due = self.begun.get().unwrap_or_else(|| self.is_due());
        self.begun.set(Some(due));
        self.tried.set(trial);
        self.note(Note::Applying, false);
        self.note(Note::Applying, true);
        if !trial {
            return Ok(());
        }
        let noted = self.applied.set(Note::OnTrial, false).and_then(|()| self.applied.set(Note::OnTrial, true));
        noted.map_err(|source| NvueFault::File { path: self.applied.file("on-trial"), source })
    }

    /// The attempt ended like this.
    pub(super) fn close(&self, done: &Result<NvueDone, NvueFault>) {
        match done {
            Ok(NvueDone::Applied) => {
                self.note(Note::OnTrial, false);
                self.note(Note::HalfApplied, false);
            }
            Ok(NvueDone::OnTrial) => self.note(Note::OnTrial, true),
            Err(fault) if fault.is_half() => self.note(Note::HalfApplied, true),
            Err(fault) if fault.outcome_unknown() && self.tried.get() => self.trial_failed(),
            Err(fault) if fault.outcome_unknown() => (),
            Ok(NvueDone::Unchanged) | Err(_) => {
                if let Some(due) = self.begun.get() {
                    self.note(Note::OnTrial, false);
                    self.note(Note::Applying, due);
                }
            }
        }
    }

    /// NVUE failed to start or to confirm a trial, in a way that does not show whether it has trials at all.
    pub(super) fn trial_failed(&self) {
        if self.applied.notes(Note::TrialFailed) {
            self.note(Note::TrialsFail, false);
            self.note(Note::TrialsFail, true);
        }
        self.note(Note::TrialFailed, true);
    }

    /// NVUE has confirmed a trial.
    pub(super) fn trial_worked(&self) {
        self.note(Note::TrialFailed, false);
        self.note(Note::TrialsFail, false);
    }

    /// Whether the last two trials failed, not long ago.
    pub(super) fn trials_fail(&self) -> bool {
        self.applied.age(Note::TrialsFail).is_some_and(|age| age < WITHOUT_TRIALS)
    }

    /// A change may be on trial.
    pub(super) fn has_trial(&self) -> bool {
        self.applied.notes(Note::OnTrial)
    }

    /// The trial has expired, so NVUE has rolled it back by itself.
    fn trial_expired(&self, time: Duration) -> bool {
        self.applied.age(Note::OnTrial).is_some_and(|age| age > time * 2 + Duration::from_secs(10))
    }

    /// No change is on trial any more.
    pub(super) fn end_trial(&self) {
        self.note(Note::OnTrial, false);
    }

    /// Nobody saw how the last apply ended. Unless NVUE's revisions show otherwise, it may have failed half-way.
    pub(super) fn ended_unseen(&self, revisions: &[Revision]) {
        if revisions.iter().rfind(|it| it.was_tried()).is_none_or(|last| last.is_aborted() || last.is_under_way()) {
            self.broke_off();
        }
    }

    /// The same where NVUE lists no revisions. A trial of this `time` has to expire. An apply that is still under way
    /// ends before the next one starts, so applying again is enough.
    pub(super) fn ended_unlisted(&self, time: Duration) -> Result<(), NvueFault> {
        if self.has_trial() && !self.trial_expired(time) {
            let answer = "a change may still be on trial, and NVUE does not list its revisions".to_owned();
            return Err(NvueFault::Unclear { step: APPLY, answer });
        }
        self.end_trial();
        self.broke_off();
        Ok(())
    }

    /// An earlier apply turns out to have failed half-way.
    pub(super) fn broke_off(&self) {
        self.note(Note::HalfApplied, true);
    }

    /// An apply failed half-way: NVUE's applied revision may not run, and an equal text changes nothing.
    pub(super) fn is_half(&self) -> bool {
        self.applied.notes(Note::HalfApplied)
    }

    /// NVUE was told to apply, and is not known to have refused.
    pub(super) fn is_due(&self) -> bool {
        self.applied.notes(Note::Applying)
    }

    /// NVUE may still be applying; after the longest possible time it is not, whatever it reports.
    pub(super) fn may_be_under_way(&self) -> bool {
        self.applied.age(Note::Applying).is_some_and(|age| age < MAX_APPLY)
    }

    /// The operator's command after a change has run.
    pub(super) fn command_ran(&self) {
        self.note(Note::Applying, false);
    }

    fn note(&self, note: Note, there: bool) {
        if let Err(error) = self.applied.set(note, there) {
            tracing::error!("{note:?} cannot be recorded in the state directory: {error}");
        }
    }
}
