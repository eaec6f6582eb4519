//! Parsers of NVUE's revisions, from the command and from the REST interface.

use std::collections::BTreeMap;

use nom::{IResult, Parser, character::complete::u64, combinator::all_consuming};
use serde::{Deserialize, Serialize};

use super::{
    fault::{ParseFault, excerpt},
    nv_objects::json,
    nv_show::nv_tables,
};

const OUTPUT: &str = "nv config revision";

/// A revision in `nv config revision`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Revision {
    /// Its number, or `changeset/<user>/<time>_<letters>` in old releases; names such as `applied` or `startup` are
    /// aliases, not revisions.
    pub id: String,
    /// `applied_and_saved`, `pending`, `invalid`, `confirm`, …
    pub state: String,
    /// When it was applied, as printed.
    pub applied_at: Option<String>,
    /// Its commit message.
    pub message: Option<String>,
}

impl Revision {
    /// Whether it was applied, saved or not.
    #[must_use]
    pub fn is_applied(&self) -> bool {
        is_applied(&self.state)
    }

    /// Whether NVUE may be working on it: its state is not known to be final.
    #[must_use]
    pub fn is_under_way(&self) -> bool {
        is_under_way(&self.state)
    }

    /// Whether NVUE broke off applying it, so that a part of it may run.
    #[must_use]
    pub fn is_aborted(&self) -> bool {
        is_aborted(&self.state)
    }

    /// Whether NVUE has tried to change the DPU for it.
    pub(crate) fn was_tried(&self) -> bool {
        !is_at_rest(&self.state) && !is_refused(&self.state)
    }

    /// It was on trial, and NVUE has rolled it back.
    pub(crate) fn is_rolled_back(&self) -> bool {
        self.state == "confirm_fail"
    }

    /// It runs until it is confirmed or rolled back.
    #[must_use]
    pub fn is_on_trial(&self) -> bool {
        self.state == "confirm"
    }
}

/// With `ignore_fail`, services did not come back, and NVUE asks whether to ignore that.
fn is_aborted(state: &str) -> bool {
    matches!(state, "ignore_fail" | "apply_error" | "apply_fail" | "reload_fail" | "save_fail")
}

/// NVUE stopped before it changed anything; with `ays_…`, "Are you sure?" was answered with no, or not at all.
fn is_refused(state: &str) -> bool {
    matches!(state, "invalid" | "verify_error" | "verify_fail" | "ready_error" | "ays_fail" | "ays_no")
}

/// Nobody has asked NVUE to apply it, or it was replaced by a later one.
fn is_at_rest(state: &str) -> bool {
    matches!(state, "pending" | "detached" | "inactive")
}

/// Whether NVUE may be working on a revision in this state: in any that is not known to be final.
fn is_under_way(state: &str) -> bool {
    let is_final = is_applied(state) || is_aborted(state) || is_refused(state) || is_at_rest(state);
    !is_final && !matches!(state, "confirm" | "confirm_fail")
}

/// Whether a revision in this state runs. A missing state counts as no.
#[must_use]
pub fn is_applied(state: &str) -> bool {
    matches!(state, "applied" | "applied_and_saved" | "auto_save")
}

/// The progress of applying a revision, according to NVUE's REST interface.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum RevisionState {
    /// No apply was requested.
    Idle,
    /// It equals the applied revision, so NVUE did nothing.
    NoDiff,
    /// Still in progress, or in a state that is not known.
    InProgress,
    /// NVUE asks for a confirmation, or processes the one sent with the request: because of warnings, before anything
    /// is applied, or for a change on trial. The state alone does not show which.
    Asks,
    /// It runs.
    Applied,
    /// It runs until it is confirmed or rolled back.
    OnTrial,
    /// It was on trial and was rolled back; the reason.
    RolledBack(String),
    /// NVUE rejected it, and nothing has changed; the reason.
    Refused(String),
    /// NVUE aborted the apply: a part of it may run; the reason.
    Aborted(String),
}

/// Whether the issues of a transition include an error, not only warnings.
fn has_error(transition: Option<&serde_json::Value>) -> bool {
    let issues = transition.and_then(|it| it.get("issue")?.as_object());
    let is_error = |issue: &serde_json::Value| issue.get("severity").and_then(|it| it.as_str()) == Some("error");
    issues.is_some_and(|issues| issues.values().any(is_error))
}

/// Reads the answer to `GET /nvue_v1/revision/<id>`.
#[must_use]
pub fn revision_state(answer: &serde_json::Value) -> RevisionState {
    let transition = answer.get("transition");
    let progress = transition.and_then(|it| it.get("progress")?.as_str()).unwrap_or_default();
    let issues = transition.and_then(|it| it.get("issue")?.as_object()).into_iter().flat_map(|issues| issues.values());
    let messages = issues.filter_map(|issue| issue.get("message")?.as_str());
    let words: Vec<&str> = std::iter::once(progress).chain(messages).filter(|text| !text.is_empty()).collect();
    let state = answer.get("state").and_then(serde_json::Value::as_str).unwrap_or_default();
    let reason = || excerpt(&if words.is_empty() { format!("state {state}") } else { words.join(": ") });
    match state {
        state if is_refused(state) && !has_error(transition) && words.iter().any(|text| text.contains(NO_DIFF)) => {
            RevisionState::NoDiff
        }
        state if is_refused(state) => RevisionState::Refused(reason()),
        "confirm_fail" => RevisionState::RolledBack(reason()),
        // With an error, a part of it may not run, whatever the state says.
        state if is_aborted(state) || has_error(transition) => RevisionState::Aborted(reason()),
        state if is_applied(state) => RevisionState::Applied,
        "confirm" => RevisionState::OnTrial,
        "ays" => RevisionState::Asks,
        state if is_under_way(state) => RevisionState::InProgress,
        _ => RevisionState::Idle,
    }
}

/// Reads `nv config revision`, as a table or as JSON, by number.
///
/// # Errors
/// [`ParseFault`] if there is neither.
pub fn nv_revisions(text: &str) -> Result<Vec<Revision>, ParseFault> {
    if text.trim_start().starts_with('{') { from_json(text) } else { from_table(text) }
}

fn from_table(text: &str) -> Result<Vec<Revision>, ParseFault> {
    let tables = nv_tables(text)?;
    let fault = |rest: &str, expected: &str| ParseFault::at(OUTPUT, text, rest, expected);
    let table = (tables.iter().find(|table| table.column("Rev ID").is_some()))
        .ok_or_else(|| fault(text.trim_start(), "a table with the column Rev ID"))?;
    let mut revisions = Vec::new();
    for row in &table.rows {
        let cell = |name: &str| table.column(name).and_then(|column| *row.cells.get(column)?);
        let Some(id) = cell("Rev ID").filter(|id| is_id(id)).map(str::to_owned) else { continue };
        revisions.push(Revision {
            id,
            state: cell("State").unwrap_or_default().to_owned(),
            applied_at: cell("Apply Date").map(str::to_owned),
            message: cell("Message").map(str::to_owned),
        });
    }
    revisions.sort_by_cached_key(|revision| order(&revision.id));
    Ok(revisions)
}

#[derive(Deserialize)]
struct RawRevision {
    #[serde(default)]
    state: String,
    #[serde(default, rename = "additional-data")]
    more: RawOrigin,
}

#[derive(Default, Deserialize)]
struct RawOrigin {
    #[serde(default, rename = "parent-revision-id")]
    parent: Option<String>,
}

/// Finds the applied revision in `nv config revision -o json`: the one with the alias `applied`, or in releases without
/// it the last one that was applied.
///
/// # Errors
/// [`ParseFault`] if none is.
pub fn revision_applied(text: &str) -> Result<String, ParseFault> {
    const EXPECTED: &str = "revisions by number, one of them applied";
    let raw: BTreeMap<String, RawRevision> = json(OUTPUT, text, EXPECTED)?;
    let named = raw.get("applied").and_then(|applied| applied.more.parent.clone());
    let last = || {
        let applied = raw.into_iter().filter(|(id, raw)| is_id(id) && is_applied(&raw.state));
        applied.map(|(id, _)| id).max_by_key(|id| order(id))
    };
    named.or_else(last).ok_or_else(|| ParseFault::at(OUTPUT, text, text, EXPECTED))
}

fn from_json(text: &str) -> Result<Vec<Revision>, ParseFault> {
    let raw: BTreeMap<String, RawRevision> = json(OUTPUT, text, "revisions by number, each with a state")?;
    let revision = |(id, raw): (String, RawRevision)| {
        is_id(&id).then_some(Revision { id, state: raw.state, applied_at: None, message: None })
    };
    let mut revisions: Vec<Revision> = raw.into_iter().filter_map(revision).collect();
    revisions.sort_by_cached_key(|revision| order(&revision.id));
    Ok(revisions)
}

/// Whether it is a revision's id, not an alias.
fn is_id(text: &str) -> bool {
    number(text).is_some() || text.starts_with("changeset/")
}

/// The sort key of an id: numbers by size, old ids by the time that they contain.
fn order(id: &str) -> (Option<u64>, String) {
    (number(id), id.rsplit('/').next().unwrap_or_default().to_owned())
}

fn number(text: &str) -> Option<u64> {
    let read: IResult<&str, u64> = all_consuming(u64).parse(text);
    read.ok().map(|(_, number)| number)
}

/// NVUE's words for a revision that equals the applied one.
pub(super) const NO_DIFF: &str = "no config diff";
