//! NVUE through its REST interface: a revision is created, filled, compared, applied, and polled for the result.

use std::{
    cell::RefCell,
    time::{Duration, Instant},
};

use hyper::Method;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};

use super::{
    Journal,
    attempt::Attempt,
    outcome::{APPLY, NvueDone, NvueFault, no_trial},
    text::set_of,
};
use crate::{
    config::{HbnSection, NvueRest},
    hbn::{HttpFault, Reply, send},
    parse::{Diff, RevisionState, json_diff, nv_revisions, revision_state},
};

/// NVUE through its REST interface. A successful response to the last step only means that NVUE accepted the request,
/// so the revision is polled for the result.
pub(super) struct NvRest<'a> {
    rest: &'a NvueRest,
    /// For one request, and for a revision to become active.
    limit: Duration,
    /// The time of a trial.
    confirm: Duration,
    /// The revision on trial.
    trial: RefCell<Option<String>>,
}

/// Time between two polls of a revision.
const PAUSE: Duration = Duration::from_millis(500);

/// Characters of a revision's id that must be encoded in a path: old ids have slashes.
const ID: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

impl<'a> NvRest<'a> {
    pub(super) fn new(rest: &'a NvueRest, hbn: &HbnSection) -> Self {
        Self { rest, limit: hbn.command_timeout, confirm: hbn.confirm, trial: RefCell::new(None) }
    }

    /// Makes NVUE run `text`.
    pub(super) async fn replace(&self, text: &str, attempt: &Attempt<'_>) -> Result<NvueDone, NvueFault> {
        let tree = set_of(text)?;
        attempt.after_earlier(self.resolve_earlier(attempt.journal)).await?;
        let revision = self.new_revision().await?;
        let done = self.fill_and_apply(&revision, &tree, attempt).await;
        match &done {
            Ok(NvueDone::Applied) => (),
            Ok(NvueDone::OnTrial) => *self.trial.borrow_mut() = Some(revision),
            Ok(NvueDone::Unchanged) => self.delete(&revision).await,
            Err(fault) if fault.is_half() => {
                attempt.journal.broke_off();
                self.give_up(&revision).await;
            }
            // A revision that may still become active is left alone.
            Err(fault) if fault.outcome_unknown() => (),
            Err(_) => self.delete(&revision).await,
        }
        done
    }

    async fn fill_and_apply(&self, revision: &str, tree: &Value, attempt: &Attempt<'_>) -> Result<NvueDone, NvueFault> {
        let root = format!("/nvue_v1/?rev={}", encoded(revision));
        // A new revision is a copy of what runs. Successful responses do not prove that it was emptied and filled, so
        // that is checked.
        let copy = self.contents(revision).await?;
        self.ask("replace", Method::DELETE, &root, None).await?;
        let bare = self.contents(revision).await?;
        self.ask("replace", Method::PATCH, &root, Some(tree)).await?;
        let unchanged =
            |what: &str| NvueFault::Unclear { step: "replace", answer: format!("revision {revision} was not {what}") };
        if bare == copy && copy.as_object().is_some_and(|tree| !tree.is_empty()) {
            return Err(unchanged("emptied"));
        }
        if self.contents(revision).await? == bare {
            return Err(unchanged("filled"));
        }
        let differs = match self.diff(revision).await? {
            Diff::Empty => !self.runs(revision).await?,
            Diff::MaskedOnly => !attempt.options.believed_running,
            Diff::Changes => true,
        };
        if !differs {
            return Ok(NvueDone::Unchanged);
        }
        if let Some(time) = attempt.trial() {
            // An automatic answer to `confirm` would end the trial at once.
            let order = json!({
                "state": "apply",
                "auto-prompt": { "ays": "ays_yes" },
                "state-controls": { "confirm": time.as_secs().max(1) },
            });
            attempt.begin_apply(true)?;
            match self.ask(APPLY, Method::PATCH, &path_of(revision), Some(&order)).await {
                Err(NvueFault::UnknownOption { reason, .. }) => {
                    no_trial(&reason);
                    attempt.journal.end_trial();
                }
                accepted => {
                    accepted?;
                    return self.applied(revision, true).await;
                }
            }
        }
        attempt.begin_apply(false)?;
        self.ask(APPLY, Method::PATCH, &path_of(revision), Some(&apply_order())).await?;
        self.applied(revision, false).await
    }

    /// What the revision would change, in both directions.
    async fn diff(&self, revision: &str) -> Result<Diff, NvueFault> {
        let id = encoded(revision);
        let added = format!("/nvue_v1/?rev={id}&diff=applied&filled=false");
        let removed = format!("/nvue_v1/?rev=applied&diff={id}&filled=false");
        let added = self.ask("diff", Method::GET, &added, None).await.map(without_header)?;
        let removed = self.ask("diff", Method::GET, &removed, None).await.map(without_header)?;
        match [&added, &removed].into_iter().find(|part| !part.is_object() && !part.is_null()) {
            Some(part) => Err(NvueFault::Unclear { step: "diff", answer: part.to_string() }),
            None => Ok(json_diff(&[&added, &removed])),
        }
    }

    /// Whether the running configuration equals a revision, according to what NVUE shows of both: an empty diff can be
    /// an error.
    async fn runs(&self, revision: &str) -> Result<bool, NvueFault> {
        let expected = self.shown(revision).await?;
        Ok(expected == self.shown("applied").await?)
    }

    /// What a revision holds, even if that is nothing.
    async fn contents(&self, revision: &str) -> Result<Value, NvueFault> {
        let path = format!("/nvue_v1/?rev={}&filled=false", encoded(revision));
        self.ask("show", Method::GET, &path, None).await.map(without_header)
    }

    /// What a revision holds, which must be something.
    async fn shown(&self, revision: &str) -> Result<Value, NvueFault> {
        let tree = self.contents(revision).await?;
        match tree.as_object().is_some_and(|tree| !tree.is_empty()) {
            true => Ok(tree),
            false => Err(NvueFault::Unclear { step: "show", answer: format!("revision {revision} holds {tree}") }),
        }
    }

    /// The result of applying a revision.
    async fn applied(&self, revision: &str, on_trial: bool) -> Result<NvueDone, NvueFault> {
        match self.outcome(revision, on_trial).await? {
            RevisionState::Applied => Ok(NvueDone::Applied),
            RevisionState::NoDiff => Ok(NvueDone::Unchanged),
            RevisionState::OnTrial => Ok(NvueDone::OnTrial),
            RevisionState::Refused(reason) => Err(NvueFault::Refused { step: APPLY, reason }),
            RevisionState::Aborted(reason) => Err(NvueFault::Aborted { reason }),
            state => Err(unexpected_end(&state)),
        }
    }

    /// Polls a revision for its final state. Being on trial is final only if a trial was requested.
    async fn outcome(&self, revision: &str, on_trial: bool) -> Result<RevisionState, NvueFault> {
        let deadline = Instant::now() + self.limit;
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                let fault = HttpFault::TimedOut { url: self.rest.url.clone(), limit: self.limit };
                return Err(NvueFault::Http { step: APPLY, fault });
            }
            match self.state_of(revision, left).await {
                RevisionState::OnTrial if on_trial => return Ok(RevisionState::OnTrial),
                RevisionState::Asks if on_trial && self.is_active(revision).await => {
                    return Ok(RevisionState::OnTrial);
                }
                RevisionState::Idle | RevisionState::InProgress | RevisionState::Asks | RevisionState::OnTrial => {
                    tokio::time::sleep(PAUSE.min(left)).await;
                }
                end => return Ok(end),
            }
        }
    }

    /// NVUE's applied revision is equal to this one.
    async fn is_active(&self, revision: &str) -> bool {
        match self.diff(revision).await {
            Ok(Diff::MaskedOnly) => true,
            Ok(Diff::Empty | Diff::Changes) => self.runs(revision).await.unwrap_or(false),
            Err(_) => false,
        }
    }

    async fn state_of(&self, revision: &str, limit: Duration) -> RevisionState {
        match send(self.rest, Method::GET, &path_of(revision), None, limit).await {
            Ok(Reply { status: 200..=299, body }) => revision_state(&body),
            // While services restart, NVUE's own web server may be down, too.
            _ => RevisionState::Idle,
        }
    }

    /// Confirms a text that is on trial.
    pub(super) async fn confirm(&self) -> Result<(), NvueFault> {
        let revision = self.on_trial()?;
        // Clients for switches show two ways, each with its state.
        let order = match self.state_of(&revision, self.limit).await {
            RevisionState::Asks => apply_order(),
            _ => json!({ "state": "confirm_yes" }),
        };
        let ordered = self.ask(APPLY, Method::PATCH, &path_of(&revision), Some(&order)).await;
        let state = match ordered {
            Ok(_) => self.outcome(&revision, false).await?,
            // The response may be lost although the request arrived.
            Err(fault) => match self.state_of(&revision, self.limit).await {
                RevisionState::Applied => RevisionState::Applied,
                _ => return Err(fault),
            },
        };
        match state {
            RevisionState::Applied => {
                *self.trial.borrow_mut() = None;
                Ok(())
            }
            state => Err(unexpected_end(&state)),
        }
    }

    /// Rolls back a text that is on trial. If the request fails, NVUE rolls back by itself later.
    pub(super) async fn roll_back(&self) -> Result<(), NvueFault> {
        self.roll_back_revision(&self.on_trial()?).await?;
        *self.trial.borrow_mut() = None;
        Ok(())
    }

    fn on_trial(&self) -> Result<String, NvueFault> {
        let unclear = || NvueFault::Unclear { step: APPLY, answer: "which revision is on trial is not known".into() };
        self.trial.borrow().clone().ok_or_else(unclear)
    }

    async fn roll_back_revision(&self, revision: &str) -> Result<(), NvueFault> {
        // A request for a revision that is no longer on trial could apply it again.
        let order = match self.state_of(revision, self.limit).await {
            RevisionState::OnTrial => Some(json!({ "state": "confirm_fail" })),
            RevisionState::Asks => Some(json!({ "state": "apply", "auto-prompt": { "ays": "ays_no" } })),
            _ => None,
        };
        if let Some(order) = order {
            self.ask(APPLY, Method::PATCH, &path_of(revision), Some(&order)).await?;
        }
        match self.outcome(revision, false).await? {
            RevisionState::RolledBack(_) | RevisionState::Refused(_) => Ok(()),
            state => Err(unexpected_end(&state)),
        }
    }

    /// A revision may still be in progress after the agent restarted or stopped waiting for it. Until it has ended,
    /// nothing can be compared. A revision on trial is rolled back.
    async fn resolve_earlier(&self, journal: &Journal<'_>) -> Result<(), NvueFault> {
        let revisions = match self.ask(APPLY, Method::GET, "/nvue_v1/revision", None).await {
            Err(NvueFault::Refused { .. }) => return journal.ended_unlisted(self.confirm),
            revisions => revisions?,
        };
        journal.ended_unseen(&nv_revisions(&revisions.to_string()).unwrap_or_default());
        let Some(revisions) = revisions.as_object() else {
            return Err(NvueFault::Unclear { step: APPLY, answer: revisions.to_string() });
        };
        // These names are aliases of other revisions.
        let own = |id: &str| !["applied", "startup", "pending", "empty"].contains(&id);
        for (id, revision) in revisions.iter().filter(|(id, _)| own(id)) {
            let state = match revision_state(revision) {
                RevisionState::InProgress | RevisionState::Asks if journal.may_be_under_way() => {
                    let end = self.outcome(id, true).await?;
                    if let RevisionState::Aborted(_) = end {
                        journal.broke_off();
                    }
                    end
                }
                state => state,
            };
            if let RevisionState::Aborted(_) = state {
                self.give_up(id).await;
            }
            if state == RevisionState::OnTrial || revision["state"] == "confirm" {
                tracing::info!("revision {id}, which was on trial, is rolled back");
                self.roll_back_revision(id).await?;
            }
        }
        journal.end_trial();
        Ok(())
    }

    /// Answers NVUE's question whether to ignore a failure, if it asks: it may start nothing else until then.
    async fn give_up(&self, revision: &str) {
        let path = path_of(revision);
        if self.ask(APPLY, Method::GET, &path, None).await.is_ok_and(|shown| shown["state"] == "ignore_fail")
            && let Err(fault) = self.ask(APPLY, Method::PATCH, &path, Some(&json!({ "state": "ignore_fail_no" }))).await
        {
            tracing::warn!("revision {revision} still waits for an answer about its failure: {fault}");
        }
    }

    async fn new_revision(&self) -> Result<String, NvueFault> {
        let answer = self.ask("replace", Method::POST, "/nvue_v1/revision", None).await?;
        let id = answer.as_object().and_then(|revisions| revisions.keys().next());
        id.cloned().ok_or_else(|| NvueFault::Unclear { step: "replace", answer: "no revision is named".into() })
    }

    async fn delete(&self, revision: &str) {
        if let Err(fault) = self.ask("detach", Method::DELETE, &path_of(revision), None).await {
            tracing::debug!("revision {revision} is left behind: {fault}");
        }
    }

    /// Sends a request that must succeed.
    async fn ask(
        &self,
        step: &'static str,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Value, NvueFault> {
        let asks_for_trial = body.is_some_and(|body| body.get("state-controls").is_some());
        let reply = send(self.rest, method, path, body, self.limit).await;
        match reply.map_err(|fault| NvueFault::Http { step, fault })? {
            Reply { status: 200..=299, body } => Ok(body),
            Reply { status: 401 | 403, .. } => {
                let reason = format!("user {} may not do that", self.rest.user);
                Err(NvueFault::Refused { step, reason })
            }
            Reply { status, body } => {
                let text = ["detail", "title", "message"].into_iter().find_map(|name| body.get(name)?.as_str());
                let reason = format!("{} (status {status})", text.unwrap_or("no reason is given"));
                Err(match status {
                    400 | 422 if asks_for_trial => NvueFault::UnknownOption { step, reason },
                    // A proxy in between timed out.
                    408 => NvueFault::Failed { step, reason },
                    400..=499 => NvueFault::Refused { step, reason },
                    502..=504 => NvueFault::DaemonGone { step, reason },
                    _ => NvueFault::Failed { step, reason },
                })
            }
        }
    }
}

/// The request to apply a revision, or to confirm one that is on trial.
fn apply_order() -> Value {
    json!({ "state": "apply", "auto-prompt": { "ays": "ays_yes" } })
}

/// A revision ended in another state than requested.
fn unexpected_end(state: &RevisionState) -> NvueFault {
    let answer = match state {
        RevisionState::RolledBack(reason) => format!("it was rolled back ({reason})"),
        RevisionState::Refused(reason) | RevisionState::Aborted(reason) => reason.clone(),
        RevisionState::NoDiff => "it equals the applied one".to_owned(),
        RevisionState::Applied => "it is applied, and no longer on trial".to_owned(),
        RevisionState::Idle | RevisionState::InProgress | RevisionState::Asks | RevisionState::OnTrial => {
            "it did not end".to_owned()
        }
    };
    NvueFault::Unclear { step: APPLY, answer }
}

fn path_of(revision: &str) -> String {
    format!("/nvue_v1/revision/{}", encoded(revision))
}

fn encoded(revision: &str) -> String {
    utf8_percent_encode(revision, ID).to_string()
}

/// A header names the revision and the release: it is no configuration.
fn without_header(mut tree: Value) -> Value {
    if let Some(map) = tree.as_object_mut() {
        map.remove("header");
    }
    tree
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_of_both_kinds_fit_into_a_path() {
        assert_eq!(path_of("12"), "/nvue_v1/revision/12");
        assert_eq!(
            path_of("changeset/agent/2031-04-06_20.22.44_T2XP"),
            "/nvue_v1/revision/changeset%2Fagent%2F2031-04-06_20.22.44_T2XP"
        );
    }
}
