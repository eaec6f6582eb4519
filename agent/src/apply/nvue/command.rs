//! NVUE through its `nv` command: a file becomes the pending revision, which is compared and applied.
//!
//! Only `replace`, `diff`, `detach` and `apply -y` are known to work on HBN. Everything else is used if NVUE has it.

use std::{cell::RefCell, time::Duration};

use super::{
    attempt::Attempt,
    outcome::{APPLY, NvueDone, NvueFault, no_trial},
    staged::StagedFile,
    text::with_description,
};
use crate::{
    config::HbnSection,
    hbn::{CommandOutput, run},
    parse::{ApplyAnswer, Diff, NvDocument, Revision, apply_answer, diff, nv_document, nv_revisions},
};

/// NVUE through its `nv` command.
pub(super) struct NvCommand<'a> {
    pub(super) hbn: &'a HbnSection,
    pub(super) trial: RefCell<Option<Trial>>,
}

/// What came of giving NVUE the file once.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Offer {
    Done(NvueDone),
    /// NVUE printed a difference, and then saw none to apply. HBN does that, but so would a revision that somebody
    /// detached in between.
    Contradicted,
    /// The apply succeeded without saying so, and NVUE does not show the revision's state.
    Unreported,
}

impl<'a> NvCommand<'a> {
    pub(super) fn new(hbn: &'a HbnSection) -> Self {
        Self { hbn, trial: RefCell::new(None) }
    }

    /// Makes NVUE run `text`.
    pub(super) async fn replace(&self, text: &str, attempt: &Attempt<'_>) -> Result<NvueDone, NvueFault> {
        attempt.after_earlier(self.resolve_earlier(attempt.journal)).await?;
        self.drop_pending().await?;
        let file = StagedFile::write(self.hbn.nvue_file_here(), text)?;
        let done = self.replace_staged(text, attempt).await;
        if let Err(fault) = &done {
            if fault.is_half() {
                // Now, as a restarted agent could not see it from a revision that is detached.
                attempt.journal.broke_off();
            }
            file.reject();
            let still_working = fault.outcome_unknown() && !matches!(fault, NvueFault::Aborted { .. });
            if !still_working && !matches!(fault, NvueFault::DaemonGone { .. } | NvueFault::Command { .. }) {
                self.detach().await;
            }
        }
        done
    }

    pub(super) async fn rehearse(&self, text: &str) -> Result<Diff, NvueFault> {
        StagedFile::write(self.hbn.nvue_file_here(), text)?;
        let found = match self.replace_once().await {
            Ok(_) => self.diff().await,
            Err(fault) => Err(fault),
        };
        self.detach().await;
        found
    }

    pub(super) async fn is_in_use(&self) -> Result<bool, NvueFault> {
        if self.diff().await? != Diff::Empty {
            return Ok(true);
        }
        Ok(self.revisions().await.unwrap_or_default().iter().any(Revision::is_on_trial))
    }

    async fn replace_staged(&self, text: &str, attempt: &Attempt<'_>) -> Result<NvueDone, NvueFault> {
        let first = self.offer(text, attempt).await?;
        if let Offer::Done(done) = first {
            return Ok(done);
        }
        // If NVUE sees no difference at the second time, it runs the text.
        let unclear = |answer| NvueFault::Unclear { step: APPLY, answer };
        match (first, self.offer(text, attempt).await) {
            (Offer::Unreported, Ok(Offer::Done(NvueDone::Unchanged) | Offer::Contradicted)) => Ok(NvueDone::Applied),
            (Offer::Unreported, Err(fault)) if !fault.outcome_unknown() => Err(unclear(fault.to_string())),
            (_, Ok(Offer::Contradicted)) => Ok(NvueDone::Unchanged),
            (_, Ok(Offer::Unreported)) => Err(unclear("it printed nothing".into())),
            (_, Ok(Offer::Done(done))) => Ok(done),
            (_, Err(fault)) => Err(fault),
        }
    }

    async fn offer(&self, text: &str, attempt: &Attempt<'_>) -> Result<Offer, NvueFault> {
        let revision = self.replaced().await?;
        let revision = revision.as_deref();
        let mut differs = match self.diff().await? {
            Diff::Empty => false,
            Diff::MaskedOnly => !attempt.options.believed_running,
            Diff::Changes => true,
        };
        let runs = if differs { None } else { self.runs(revision.unwrap_or("pending")).await };
        // NVUE may have printed no difference although there is one.
        differs |= runs == Some(false);
        let offer = match runs {
            Some(true) => Offer::Done(NvueDone::Unchanged),
            // If nothing shows that it runs, the answer to an apply does.
            _ => self.apply(revision, differs, attempt).await?,
        };
        if offer != Offer::Done(NvueDone::Unchanged) {
            return Ok(offer);
        }
        if !differs && (revision.is_none() || runs.is_none()) {
            self.check_replace(text).await?;
        }
        self.detach().await;
        Ok(if differs { Offer::Contradicted } else { offer })
    }

    /// Applies the pending revision, on trial if that is wanted and NVUE can show how a trial ends.
    async fn apply(&self, revision: Option<&str>, differs: bool, attempt: &Attempt<'_>) -> Result<Offer, NvueFault> {
        if let Some(time) = differs.then(|| attempt.trial()).flatten() {
            match revision {
                Some(revision) if attempt.options.lists_revisions || self.revisions().await.is_some() => {
                    attempt.begin_apply(true)?;
                    match self.start_trial(revision, time).await {
                        Err(NvueFault::UnknownOption { reason, .. }) => no_trial(&reason),
                        done => return done.map(Offer::Done),
                    }
                    attempt.journal.end_trial();
                }
                _ => no_trial("`nv config revision` does not list its revisions"),
            }
        }
        attempt.begin_apply(false)?;
        let output = self.config(APPLY, &["-y"]).await?;
        match checked(&output, revision)? {
            ApplyAnswer::NoDiff => Ok(Offer::Done(NvueDone::Unchanged)),
            ApplyAnswer::Applied(id) => {
                tracing::info!("NVUE applied revision {}", id.as_str());
                Ok(Offer::Done(NvueDone::Applied))
            }
            answer => {
                let on_trial = matches!(answer, ApplyAnswer::OnTrial(_) | ApplyAnswer::TrialNotice);
                match self.settled(revision).await {
                    Some(end) if end.is_on_trial() => Ok(Offer::Done(self.on_trial(&end.id, true))),
                    Some(end) if end.is_applied() && !on_trial => Ok(Offer::Done(NvueDone::Applied)),
                    None if !on_trial => Ok(Offer::Unreported),
                    _ => Err(fault(APPLY, answer, &output)),
                }
            }
        }
    }

    /// Where NVUE shows no revision, only a difference shows that `replace` does anything: another text must give one.
    async fn check_replace(&self, text: &str) -> Result<(), NvueFault> {
        StagedFile::write(self.hbn.nvue_file_here(), &with_description(text)?)?;
        let replaced = self.replace_once().await;
        StagedFile::write(self.hbn.nvue_file_here(), text)?;
        replaced?;
        if self.diff().await? == Diff::Changes { Ok(()) } else { Err(not_opened()) }
    }

    /// All revisions; none if this release cannot list them.
    pub(super) async fn revisions(&self) -> Option<Vec<Revision>> {
        let output = self.config("revision", &["-o", "json"]).await.ok().filter(CommandOutput::success)?;
        nv_revisions(&output.stdout).ok()
    }

    /// A pending revision left by somebody else, or by an interrupted agent, must not be applied with ours.
    async fn drop_pending(&self) -> Result<(), NvueFault> {
        if self.diff().await? != Diff::Empty {
            tracing::warn!("NVUE holds a pending revision that is not ours to apply; it is detached");
            self.detach().await;
        }
        Ok(())
    }

    /// Gives NVUE the file; returns the revision that was opened for it, unless NVUE neither names nor lists revisions.
    async fn replaced(&self) -> Result<Option<String>, NvueFault> {
        if let Some(revision) = self.replace_once().await? {
            return Ok(Some(revision));
        }
        // If NVUE does not name the revision, the pending one may be somebody else's. Ours is the one that did not
        // exist before.
        self.detach().await;
        let before = self.revisions().await;
        if let Some(revision) = self.replace_once().await? {
            return Ok(Some(revision));
        }
        let Some(before) = before else { return Ok(None) };
        let is_new = |it: &Revision| it.state == "pending" && !before.iter().any(|known| known.id == it.id);
        let opened = self.revisions().await.unwrap_or_default().into_iter().rfind(is_new);
        opened.map(|revision| Some(revision.id)).ok_or_else(not_opened)
    }

    /// The revision that `replace` names, if it does.
    async fn replace_once(&self) -> Result<Option<String>, NvueFault> {
        let output = self.config("replace", &[&self.hbn.nvue_file.to_string_lossy()]).await?;
        Ok(accepted("replace", &output)?.revision().map(|revision| revision.as_str().to_owned()))
    }

    /// Whether the running configuration equals a revision, according to what NVUE prints of both; none if it does not
    /// print both. An empty diff alone proves nothing, as output can be lost.
    async fn runs(&self, revision: &str) -> Option<bool> {
        Some(self.printed(revision).await? == self.printed("applied").await?)
    }

    /// What NVUE prints of a revision, without the header; none if it prints nothing.
    async fn printed(&self, revision: &str) -> Option<Vec<(String, serde_yaml::Value)>> {
        let output = self.config("diff", &["empty", revision]).await.ok().filter(CommandOutput::success)?;
        let NvDocument { entries, .. } = nv_document(&output.stdout).ok()?;
        Some(entries).filter(|entries| !entries.is_empty())
    }

    async fn diff(&self) -> Result<Diff, NvueFault> {
        let output = self.config("diff", &[]).await?;
        match diff(&output.stdout) {
            Ok(found) if output.success() => Ok(found),
            Ok(_) => Err(fault("diff", apply_answer(&output.both()), &output)),
            Err(_) => Err(fault("diff", apply_answer(&output.stdout), &output)),
        }
    }

    /// Drops the pending revision. If that fails, the next attempt starts with it again.
    async fn detach(&self) {
        match self.config("detach", &[]).await {
            Ok(output) if output.success() => (),
            Ok(output) => tracing::warn!("the pending revision stays: {}", output.ending()),
            Err(fault) => tracing::warn!("the pending revision stays: {fault}"),
        }
    }

    pub(super) async fn config(&self, step: &'static str, arguments: &[&str]) -> Result<CommandOutput, NvueFault> {
        let arguments: Vec<&str> = ["config", step].into_iter().chain(arguments.iter().copied()).collect();
        run(&self.hbn.nv, &arguments, self.limit()).await.map_err(|fault| NvueFault::Command { step, fault })
    }

    fn limit(&self) -> Duration {
        self.hbn.command_timeout
    }
}

fn not_opened() -> NvueFault {
    NvueFault::Unclear { step: "replace", answer: "no revision was opened".into() }
}

/// The answer of a command that succeeded and printed no error. What it prints on success differs between releases.
pub(super) fn accepted(step: &'static str, output: &CommandOutput) -> Result<ApplyAnswer, NvueFault> {
    match apply_answer(&output.both()) {
        answer @ (ApplyAnswer::Named(_)
        | ApplyAnswer::Silent
        | ApplyAnswer::Applied(_)
        | ApplyAnswer::OnTrial(_)
        | ApplyAnswer::TrialNotice
        | ApplyAnswer::NoDiff
        | ApplyAnswer::Unclear(_))
            if output.success() =>
        {
            Ok(answer)
        }
        answer => Err(fault(step, answer, output)),
    }
}

/// The answer of an apply that succeeded, and names no other revision than the one that was meant.
pub(super) fn checked(output: &CommandOutput, meant: Option<&str>) -> Result<ApplyAnswer, NvueFault> {
    let answer = accepted(APPLY, output)?;
    match answer.revision().zip(meant) {
        Some((id, meant)) if id.as_str() != meant => {
            let answer = format!("revision {} was applied, not {meant}", id.as_str());
            Err(NvueFault::Unclear { step: APPLY, answer })
        }
        _ => Ok(answer),
    }
}

fn fault(step: &'static str, answer: ApplyAnswer, output: &CommandOutput) -> NvueFault {
    match answer {
        ApplyAnswer::Refused(reason) => NvueFault::Refused { step, reason },
        ApplyAnswer::Aborted(reason) if step == APPLY => NvueFault::Aborted { reason },
        ApplyAnswer::UnknownOption(reason) if step == APPLY => NvueFault::UnknownOption { step, reason },
        ApplyAnswer::Failed(reason) | ApplyAnswer::NothingOnTrial(reason) if step == APPLY => {
            NvueFault::Failed { step, reason }
        }
        // Before an apply nothing changes, whatever the error.
        ApplyAnswer::Aborted(reason)
        | ApplyAnswer::UnknownOption(reason)
        | ApplyAnswer::Failed(reason)
        | ApplyAnswer::NothingOnTrial(reason) => NvueFault::Refused { step, reason },
        ApplyAnswer::Prompt(question) => NvueFault::Prompt { step, question },
        ApplyAnswer::DaemonGone(reason) => NvueFault::DaemonGone { step, reason },
        ApplyAnswer::Unclear(_)
        | ApplyAnswer::Named(_)
        | ApplyAnswer::Silent
        | ApplyAnswer::Applied(_)
        | ApplyAnswer::RolledBack(_)
        | ApplyAnswer::TrialNotice
        | ApplyAnswer::NoDiff
        | ApplyAnswer::OnTrial(_) => NvueFault::Unclear { step, answer: output.ending() },
    }
}

/// A revision that NVUE may have on trial.
#[derive(Clone)]
pub(super) struct Trial {
    pub(super) revision: String,
    /// Its state showed the trial. If not, the state `applied` does not show that it was confirmed either.
    pub(super) shown: bool,
}
