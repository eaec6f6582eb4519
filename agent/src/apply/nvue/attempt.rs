//! One attempt to apply a configuration, whichever way NVUE is reached.

use std::{cell::RefCell, time::Duration};

use super::{
    journal::Journal,
    outcome::{NvueFault, no_trial},
};

/// How a text is given to NVUE.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct ReplaceOptions {
    /// The text is expected to run already: then a difference in masked secrets alone does not count.
    pub(crate) believed_running: bool,
    /// NVUE rolls back unless the text is confirmed within this time.
    pub(crate) trial: Option<Duration>,
    /// Do not wait until the outcome of an earlier change is known.
    pub(crate) at_once: bool,
    /// NVUE is known to list its revisions, so it is not asked for them before a trial.
    pub(crate) lists_revisions: bool,
}

/// One attempt to give NVUE a text.
pub(super) struct Attempt<'a> {
    pub(super) options: ReplaceOptions,
    pub(super) journal: &'a Journal<'a>,
    /// This copies the edits that an apply would overwrite.
    pub(super) keep_edits: &'a dyn Fn() -> Result<(), NvueFault>,
    /// Why the outcome of an earlier change is not known: then the outcome of this one proves nothing.
    pub(super) unresolved: RefCell<Option<NvueFault>>,
}

impl Attempt<'_> {
    /// NVUE is about to be told to apply. The steps before have taken seconds, in which somebody may have edited a file.
    pub(super) fn begin_apply(&self, is_trial: bool) -> Result<(), NvueFault> {
        (self.keep_edits)()?;
        self.journal.begin_apply(is_trial)
    }

    /// The time of the trial to ask NVUE for, if any.
    pub(super) fn trial(&self) -> Option<Duration> {
        let time = self.options.trial?;
        if self.journal.trials_fail() {
            no_trial("its last two trials failed");
            return None;
        }
        Some(time)
    }

    /// Waits for the outcome of an earlier change, if one may be in progress.
    pub(super) async fn after_earlier(
        &self,
        resolve: impl Future<Output = Result<(), NvueFault>>,
    ) -> Result<(), NvueFault> {
        if !self.journal.has_trial() && !self.journal.is_due() {
            return Ok(());
        }
        match resolve.await {
            Err(fault) if self.options.at_once => {
                *self.unresolved.borrow_mut() = Some(fault);
                Ok(())
            }
            resolved => resolved,
        }
    }
}
