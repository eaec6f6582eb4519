//! Trials by the `nv` command. What it prints about them is not documented, so the revision's state decides.

use std::time::Duration;

use types::steady_now;

use super::{
    Journal,
    command::{NvCommand, Trial, accepted, checked},
    outcome::{APPLY, NvueDone, NvueFault},
};
use crate::{
    hbn::pause,
    parse::{ApplyAnswer, Revision, apply_answer},
};

/// Time between two looks at a revision that is under way.
const PAUSE: Duration = Duration::from_secs(1);

impl NvCommand<'_> {
    /// Applies the pending revision on trial.
    pub(super) async fn start_trial(&self, revision: &str, time: Duration) -> Result<NvueDone, NvueFault> {
        let time = format!("{}s", time.as_secs().max(1));
        let output = self.config(APPLY, &["--confirm", &time, "-y"]).await?;
        let answer = checked(&output, Some(revision))?;
        if answer == ApplyAnswer::NoDiff {
            return Ok(NvueDone::Unchanged);
        }
        match self.settled(Some(revision)).await {
            // A release may show a change on trial as applied.
            Some(end) if end.is_on_trial() || end.is_applied() => Ok(self.on_trial(revision, end.is_on_trial())),
            Some(end) => Err(unexpected(&end)),
            None => Err(unlisted(revision)),
        }
    }

    pub(super) fn on_trial(&self, revision: &str, shown: bool) -> NvueDone {
        tracing::info!("NVUE has revision {revision} on trial");
        *self.trial.borrow_mut() = Some(Trial { revision: revision.to_owned(), shown });
        NvueDone::OnTrial
    }

    /// Keeps a text that is on trial.
    pub(super) async fn confirm(&self) -> Result<(), NvueFault> {
        let Trial { revision, shown } = self.known_trial()?;
        let output = self.config(APPLY, &[&revision, "--confirm-yes"]).await;
        let no_trial =
            output.as_ref().is_ok_and(|it| matches!(apply_answer(&it.both()), ApplyAnswer::NothingOnTrial(_)));
        let answer = output.and_then(|output| accepted(APPLY, &output));
        match (self.settled(Some(&revision)).await, answer) {
            (Some(end), answer) if end.is_applied() && (shown || no_trial || answer.is_ok()) => Ok(()),
            (None, Ok(ApplyAnswer::Applied(_))) => Ok(()),
            (_, Err(fault)) => Err(fault),
            (Some(end), Ok(_)) => Err(unexpected(&end)),
            (None, Ok(_)) => Err(unlisted(&revision)),
        }
    }

    /// Rolls back a text that is on trial.
    pub(super) async fn roll_back(&self) -> Result<(), NvueFault> {
        self.roll_back_revision(&self.known_trial()?.revision).await
    }

    async fn roll_back_revision(&self, revision: &str) -> Result<(), NvueFault> {
        let output = self.config(APPLY, &[revision, "--confirm-no"]).await;
        match (self.settled(Some(revision)).await, output.and_then(|output| accepted(APPLY, &output))) {
            (Some(end), _) if end.is_rolled_back() => Ok(()),
            (_, Err(fault)) => Err(fault),
            (Some(end), Ok(_)) => Err(unexpected(&end)),
            (None, Ok(_)) => Err(unlisted(revision)),
        }
    }

    fn known_trial(&self) -> Result<Trial, NvueFault> {
        let unclear = || NvueFault::Unclear { step: APPLY, answer: "which revision is on trial is not known".into() };
        self.trial.borrow().clone().ok_or_else(unclear)
    }

    /// A revision once NVUE has ended its work on it and on later ones, or when the time for a command is over. None if
    /// NVUE does not list it.
    pub(super) async fn settled(&self, revision: Option<&str>) -> Option<Revision> {
        let (revision, deadline) = (revision?, steady_now() + self.hbn.command_timeout);
        loop {
            let mut since = self.revisions().await?.into_iter().skip_while(|it| it.id != revision);
            let own = since.next()?;
            let left = deadline.saturating_duration_since(steady_now());
            if left.is_zero() || !own.is_under_way() && !since.any(|later| later.is_under_way()) {
                return Some(own);
            }
            pause(PAUSE.min(left)).await;
        }
    }

    /// An apply may still be running after the agent restarted or stopped waiting for it. While NVUE is applying, or
    /// may still roll back a trial, its applied revision can change at any time, so nothing is compared.
    pub(super) async fn resolve_earlier(&self, journal: &Journal<'_>) -> Result<(), NvueFault> {
        let Some(revisions) = self.revisions().await else { return journal.ended_unlisted(self.hbn.confirm) };
        if let Some(busy) = revisions.iter().find(|it| it.is_under_way() && journal.may_be_under_way()) {
            return Err(unexpected(busy));
        }
        journal.ended_unseen(&revisions);
        if !journal.has_trial() {
            return Ok(());
        }
        match revisions.iter().rfind(|it| it.is_on_trial()) {
            Some(trial) => {
                tracing::info!("revision {}, which was on trial, is rolled back", trial.id);
                self.roll_back_revision(&trial.id).await?;
            }
            // For a release that shows a trial as applied. Without one the command fails, which is as good.
            None => {
                let output = self.config(APPLY, &["--confirm-no"]).await?;
                if let ApplyAnswer::DaemonGone(reason) = apply_answer(&output.both()) {
                    return Err(NvueFault::DaemonGone { step: APPLY, reason });
                }
            }
        }
        journal.end_trial();
        Ok(())
    }
}

fn unexpected(revision: &Revision) -> NvueFault {
    let Revision { id, state, .. } = revision;
    let how = if revision.is_under_way() { "still under way" } else { "in another state than expected" };
    let answer = format!("revision {id} is {how} ({state})");
    match revision.is_aborted() {
        true => NvueFault::Aborted { reason: answer },
        false => NvueFault::Unclear { step: APPLY, answer },
    }
}

fn unlisted(revision: &str) -> NvueFault {
    NvueFault::Unclear { step: APPLY, answer: format!("NVUE does not show the state of revision {revision}") }
}
