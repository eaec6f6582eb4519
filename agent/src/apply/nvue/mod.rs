//! Applies a configuration to NVUE, on trial or permanently, through its `nv` command or its REST interface. Both
//! return the same results, and the journal records what must survive a restart in between.

mod attempt;
mod command;
mod edits;
mod journal;
mod outcome;
mod rest;
mod staged;
mod text;
mod trial;

use std::cell::RefCell;

use self::{attempt::Attempt, command::NvCommand, edits::keep_edits, journal::Journal, outcome::APPLY, rest::NvRest};
use crate::{
    config::HbnSection,
    hbn::{FileReadings, run},
    parse::Diff,
    state::{AppliedDir, Digest, FileDigests, WrittenFiles},
};

pub(crate) use attempt::ReplaceOptions;
pub(crate) use outcome::{NvueDone, NvueFault};

/// NVUE, through its `nv` command or its REST interface.
pub(crate) struct Nvue<'a> {
    hbn: &'a HbnSection,
    transport: Transport<'a>,
    journal: Journal<'a>,
    applied: &'a AppliedDir,
}

/// The way to NVUE that is configured.
enum Transport<'a> {
    Command(NvCommand<'a>),
    Rest(NvRest<'a>),
}

impl<'a> Nvue<'a> {
    pub(crate) fn new(hbn: &'a HbnSection, applied: &'a AppliedDir) -> Self {
        let transport = match &hbn.rest {
            Some(rest) => Transport::Rest(NvRest::new(rest, hbn)),
            None => Transport::Command(NvCommand::new(hbn)),
        };
        Self { hbn, transport, journal: Journal::new(applied), applied }
    }

    /// Makes NVUE run `text`. Only a cut-off goes ahead if that overwrites an edit of which no copy can be kept.
    pub(crate) async fn replace(&self, text: &str, options: ReplaceOptions) -> Result<NvueDone, NvueFault> {
        self.keep_edits(options)?;
        match self.attempt(text, options).await? {
            NvueDone::Unchanged if self.journal.is_half() => self.repair(text, options.at_once).await,
            done => Ok(done),
        }
    }

    fn keep_edits(&self, options: ReplaceOptions) -> Result<(), NvueFault> {
        if options.at_once {
            self.try_to_keep_edits();
            return Ok(());
        }
        keep_edits(self.hbn, self.applied)
    }

    /// A cut-off and the end of a trial cannot wait for a copy.
    fn try_to_keep_edits(&self) {
        if let Err(fault) = keep_edits(self.hbn, self.applied) {
            tracing::error!("{fault}; it is overwritten all the same");
        }
    }

    /// Has `nv` read `text` as a pending revision, and drops that again. Returns how it differs from what runs.
    pub(crate) async fn rehearse(&self, text: &str) -> Result<Diff, NvueFault> {
        NvCommand::new(self.hbn).rehearse(text).await
    }

    /// Returns true if `nv` shows a change that is pending or on trial.
    pub(crate) async fn is_in_use(&self) -> Result<bool, NvueFault> {
        NvCommand::new(self.hbn).is_in_use().await
    }

    /// Makes the next [`Self::replace`] apply its text even if NVUE calls that applied.
    pub(crate) fn doubt_applied(&self) {
        self.journal.broke_off();
    }

    /// NVUE calls `text` applied, but an apply broke off or its files were edited since. It does nothing for an equal
    /// revision, so it gets one that differs in a description first.
    async fn repair(&self, text: &str, at_once: bool) -> Result<NvueDone, NvueFault> {
        tracing::warn!("what NVUE has applied may not run, so it is made to apply its configuration again");
        let options = ReplaceOptions { at_once, ..ReplaceOptions::default() };
        let failed = |answer| NvueFault::Unclear { step: APPLY, answer };
        for text in [&text::with_description(text)?, text] {
            match self.attempt(text, options).await {
                Ok(NvueDone::Unchanged) => return Err(failed("NVUE sees no difference where there is one".into())),
                Ok(_) => (),
                Err(fault) if fault.outcome_unknown() => return Err(fault),
                // Even after a refusal, what runs is not known.
                Err(fault) => return Err(failed(fault.to_string())),
            }
        }
        Ok(NvueDone::Applied)
    }

    async fn attempt(&self, text: &str, options: ReplaceOptions) -> Result<NvueDone, NvueFault> {
        let journal = &self.journal;
        journal.open();
        let files_before = FileReadings::take(self.hbn);
        let attempt =
            Attempt { options, journal, keep_edits: &|| self.keep_edits(options), unresolved: RefCell::new(None) };
        let done = match &self.transport {
            Transport::Command(nv) => nv.replace(text, &attempt).await,
            Transport::Rest(nv) => nv.replace(text, &attempt).await,
        };
        let done = done.and_then(|done| attempt.unresolved.into_inner().map_or(Ok(done), Err));
        if matches!(done, Ok(NvueDone::Applied | NvueDone::OnTrial)) {
            let written = |former: &FileDigests| FileReadings::take(self.hbn).after_apply(&files_before, former);
            WrittenFiles::record(&Digest::of(&[text.as_bytes()]), self.applied, written);
        }
        journal.close(&done);
        match done {
            // No trial was asked for.
            Ok(NvueDone::OnTrial) if options.trial.is_none() => self.confirm().await.map(|()| NvueDone::Applied),
            done => done,
        }
    }

    /// Confirms a text that is on trial. It counts as confirmed only once NVUE reports it as applied.
    pub(crate) async fn confirm(&self) -> Result<(), NvueFault> {
        match &self.transport {
            Transport::Command(nv) => nv.confirm().await,
            Transport::Rest(nv) => nv.confirm().await,
        }
        .inspect_err(|_| self.journal.trial_failed())?;
        self.journal.end_trial();
        self.journal.trial_worked();
        Ok(())
    }

    /// Returns the revision that `nv` has last taken on trial, if any.
    pub(crate) fn tried_revision(&self) -> Option<String> {
        match &self.transport {
            Transport::Command(nv) => nv.trial.borrow().as_ref().map(|trial| trial.revision.clone()),
            Transport::Rest(_) => None,
        }
    }

    /// Rolls back a text that is on trial. It counts as rolled back only once NVUE reports that.
    pub(crate) async fn roll_back(&self) -> Result<(), NvueFault> {
        self.try_to_keep_edits();
        match &self.transport {
            Transport::Command(nv) => nv.roll_back().await,
            Transport::Rest(nv) => nv.roll_back().await,
        }?;
        self.journal.end_trial();
        Ok(())
    }

    /// Restarts `nl2doca`, which programs the hardware, if NVUE has applied anything. A failure is only logged: a trial
    /// or the probes show whether the DPU is connected.
    pub(crate) async fn restart_offload(&self) {
        if !self.journal.is_due() || self.hbn.after_apply.iter().any(|word| word.contains("nl2doca")) {
            return;
        }
        let supervisorctl = self.hbn.command(&self.hbn.supervisorctl, "supervisorctl");
        match run(&supervisorctl, &["restart", "nl2doca"], self.hbn.command_timeout).await {
            Ok(output) if output.success() => tracing::info!("nl2doca is restarted, as this HBN needs for a new VRF"),
            Ok(output) => tracing::warn!("nl2doca cannot be restarted: {}", output.ending()),
            Err(fault) => tracing::warn!("nl2doca cannot be restarted: {fault}"),
        }
    }

    /// Runs the operator's command after a change, if NVUE applied anything since it last ran. NVUE runs the change already,
    /// so a failure is only logged.
    pub(crate) async fn after_apply(&self) {
        if !self.journal.is_due() {
            return;
        }
        if !self.hbn.after_apply.is_empty() {
            let files_before = FileReadings::take(self.hbn);
            match run(&self.hbn.after_apply, &[], self.hbn.command_timeout).await {
                Ok(output) if output.success() => (),
                Ok(output) => tracing::warn!("the command after a change failed: {}", output.ending()),
                Err(fault) => tracing::warn!("the command after a change failed: {fault}"),
            }
            // What the command adds to NVUE's files is wanted.
            let files = FileReadings::take(self.hbn);
            if files != files_before
                && let Some(marker) = self.applied.marker()
            {
                WrittenFiles::record(&marker.nvue, self.applied, |former| files.after_command(&files_before, former));
            }
        }
        self.journal.command_ran();
    }
}
