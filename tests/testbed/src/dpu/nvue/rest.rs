//! NVUE's REST interface, with the same revisions as `nv`: requests and their faults.

use anyhow::{Context as _, Result};
use axum::http::Method;
use serde_json::{Value, json};

use super::{
    Tree,
    daemon::{ApplyEnd, Nvue},
    revisions::RevisionState,
};
use crate::dpu::{
    DpuDir, Effect, Step,
    nv_answers::{NO_DIFF, PHANTOM, Trials},
};

/// Ids of revisions contain slashes here, as in old releases.
const ID: &str = "changeset%2Fagent%2F";

/// Response to a request.
pub(super) struct Reply {
    pub(super) status: u16,
    pub(super) body: Value,
    /// Seconds until it is sent.
    pub(super) hangs_secs: f64,
}

impl Reply {
    fn good(body: Value) -> Self {
        Self { status: 200, body, hangs_secs: 0.0 }
    }
}

/// A request that NVUE knows.
enum Ask<'a> {
    System,
    Links,
    Revisions,
    Open,
    Poll(u64),
    Drop(u64),
    Apply {
        id: u64,
        trial: Option<u64>,
    },
    /// An order for the revision on trial; `heard` if it has the form that this release takes.
    EndTrial {
        keep: bool,
        heard: bool,
    },
    /// The answer "no" to the question whether a failure is to be ignored.
    GiveUp(u64),
    Show(&'a str),
    Diff {
        of: &'a str,
        from: &'a str,
    },
    Empty(u64),
    Fill(u64),
}

/// Handles a request to a DPU.
pub(super) fn reply(dir: &DpuDir, method: &Method, uri: &str, body: &Value) -> Result<Reply> {
    dir.note(&[method.to_string(), uri.to_owned()])?;
    std::fs::create_dir_all(dir.join("nv"))?;
    let _lock = dir.lock("nv/lock")?;
    let mut nvue = Nvue::open(dir)?;
    let Some(ask) = Ask::read(&nvue, method, uri, body) else {
        return Ok(Reply { status: 404, body: json!({ "title": "Not Found" }), hangs_secs: 0.0 });
    };
    if let Some((status, detail)) = nvue.lacks_request(&ask) {
        return Ok(Reply { status, body: json!({ "detail": detail }), hangs_secs: 0.0 });
    }
    let given = || if let Ask::Fill(_) = ask { Ok(body.to_string()) } else { nvue.present() };
    let fault = match ask.step() {
        Some(step) => dir.struck(step, given)?,
        None => None,
    };
    let Some(fault) = fault else { return nvue.carry_out(&ask, body, Effect::All).map(Reply::good) };
    let own = match fault.does {
        Effect::Nothing => json!({}),
        effect => nvue.carry_out(&ask, body, effect)?,
    };
    let said = |text: String| serde_json::from_str(&text).unwrap_or(Value::String(text));
    Ok(Reply {
        status: fault.status.unwrap_or(if fault.exit == 0 { 200 } else { 500 }),
        body: fault.says.map_or(own, said),
        hangs_secs: fault.hangs_secs,
    })
}

impl<'a> Ask<'a> {
    /// `None` for unknown requests, which includes ids that are not escaped.
    fn read(nvue: &Nvue, method: &Method, uri: &'a str, body: &Value) -> Option<Self> {
        let path = uri.strip_prefix("/nvue_v1/")?;
        if let Some(query) = path.strip_prefix("?rev=") {
            let query = query.trim_end_matches("&filled=false");
            return Some(match (method.as_str(), query.split_once("&diff=")) {
                ("GET", Some((of, from))) => Self::Diff { of, from },
                ("GET", None) => Self::Show(query),
                ("DELETE", None) => Self::Empty(number(query)?),
                ("PATCH", None) => Self::Fill(number(query)?),
                _ => return None,
            });
        }
        Some(match (method.as_str(), path.strip_prefix("revision/")) {
            ("GET", None) if path == "system" => Self::System,
            ("GET", None) if path == "interface" => Self::Links,
            ("GET", None) if path == "revision" => Self::Revisions,
            ("POST", None) if path == "revision" => Self::Open,
            ("GET", Some(id)) => Self::Poll(number(id)?),
            ("DELETE", Some(id)) => Self::Drop(number(id)?),
            ("PATCH", Some(id)) => Self::order(nvue, number(id)?, body)?,
            _ => return None,
        })
    }

    /// A request to change a revision's state.
    fn order(nvue: &Nvue, id: u64, body: &Value) -> Option<Self> {
        let asks = nvue.scenario.nv.answers.trial_asks;
        let on_trial = nvue.revisions.trial().is_some_and(|trial| trial.revision == id);
        let prompts = &body["auto-prompt"];
        Some(match (body["state"].as_str()?, on_trial) {
            ("apply", true) => Self::EndTrial { keep: prompts["ays"] == "ays_yes", heard: asks },
            ("confirm_yes", true) => Self::EndTrial { keep: true, heard: !asks },
            ("confirm_fail", true) => Self::EndTrial { keep: false, heard: !asks },
            ("apply", false) => {
                let secs = body["state-controls"]["confirm"].as_u64();
                let trial = secs.filter(|_| asks || prompts["confirm"] != "confirm_yes");
                Self::Apply { id, trial: trial.map(|secs| secs * 1000) }
            }
            ("ignore_fail_no", false) => Self::GiveUp(id),
            _ => return None,
        })
    }

    fn step(&self) -> Option<Step> {
        Some(match self {
            Self::Open | Self::GiveUp(_) => return None,
            Self::System | Self::Links | Self::Show(_) => Step::Show,
            Self::Revisions => Step::Revisions,
            Self::Poll(_) => Step::Poll,
            Self::Drop(_) => Step::Detach,
            Self::Apply { .. } => Step::Apply,
            Self::EndTrial { keep: true, .. } => Step::Confirm,
            Self::EndTrial { .. } => Step::RollBack,
            Self::Diff { .. } => Step::Diff,
            Self::Empty(_) => Step::Empty,
            Self::Fill(_) => Step::Replace,
        })
    }
}

impl Nvue {
    /// Status and reason for a request that this release does not take.
    fn lacks_request(&self, ask: &Ask<'_>) -> Option<(u16, &'static str)> {
        let answers = &self.scenario.nv.answers;
        match (ask, answers.trials) {
            (Ask::Revisions, _) if !answers.lists_revisions => Some((405, "Method Not Allowed")),
            (Ask::Links, _) if !answers.shows_state => Some((404, "Not Found")),
            (Ask::Drop(_), _) if !answers.deletes_revisions => Some((405, "Method Not Allowed")),
            (Ask::Apply { trial: Some(_), .. }, Trials::Refused) => Some((400, "'state-controls' was unexpected")),
            (Ask::Apply { trial: Some(_), .. }, Trials::Fail) => Some((500, "Internal Server Error")),
            _ => None,
        }
    }

    /// A revision as the interface shows it.
    fn shown(&self, state: RevisionState) -> Value {
        let asks = state == RevisionState::Confirm && self.scenario.nv.answers.trial_asks;
        let issue = match state {
            RevisionState::Equal => json!({ "0": { "severity": "info", "message": NO_DIFF } }),
            _ => json!({}),
        };
        json!({ "state": if asks { "ays" } else { self.word(state) }, "transition": { "issue": issue, "progress": "" } })
    }

    fn carry_out(&mut self, ask: &Ask<'_>, body: &Value, effect: Effect) -> Result<Value> {
        match *ask {
            Ask::System => return Ok(json!({ "build": self.scenario.nv.build })),
            Ask::Links => return super::show::links(self),
            Ask::Revisions => {
                let all = self.revisions.all().iter();
                return Ok(all.map(|(id, revision)| (name(*id), self.shown(revision.state))).collect());
            }
            Ask::Open => {
                let id = self.revisions.branch()?;
                return Ok(json!({ name(id): self.shown(RevisionState::Pending) }));
            }
            Ask::Poll(id) => {
                let revision = self.revisions.all().get(&id).context("a revision that is not there")?;
                return Ok(self.shown(revision.state));
            }
            Ask::Show(name) => {
                let mut tree = serde_json::to_value(self.tree(name)?)?;
                if self.scenario.nv.answers.rest_header {
                    tree["header"] = json!({ "model": "BLUEFIELD", "rev-id": name });
                }
                return Ok(tree);
            }
            Ask::Diff { of, from } => {
                let (more, _) = self.tree(from)?.diff(&self.tree(of)?);
                let mut more = more.unwrap_or_default();
                if self.scenario.nv.answers.phantom_diff && from == "applied" {
                    more.merge(Tree::parse(PHANTOM)?);
                }
                return Ok(serde_json::to_value(more)?);
            }
            Ask::Drop(id) => self.revisions.remove(id)?,
            Ask::EndTrial { keep, heard: true } => drop(self.end_trial(keep, effect)?),
            Ask::EndTrial { heard: false, .. } => (),
            Ask::GiveUp(id) => self.revisions.mark(id, RevisionState::Failed)?,
            // The result is only visible in the revision's state.
            Ask::Apply { id, trial } => match self.apply(id, trial, effect)? {
                ApplyEnd::Equal => self.revisions.mark(id, RevisionState::Equal)?,
                ApplyEnd::Busy => self.revisions.mark(id, RevisionState::Invalid)?,
                ApplyEnd::Aborted if self.scenario.nv.answers.asks_to_ignore => {
                    self.revisions.mark(id, RevisionState::AsksToIgnore)?;
                }
                ApplyEnd::Invalid(_) | ApplyEnd::Aborted | ApplyEnd::Runs(_) => (),
            },
            Ask::Empty(id) => self.revisions.fill(id, &Tree::default())?,
            Ask::Fill(id) => {
                let mut tree = self.revisions.tree(id)?;
                tree.merge(Tree::parse(&format!("- set: {body}"))?);
                self.revisions.fill(id, &tree)?;
            }
        }
        Ok(json!({}))
    }

    fn tree(&self, name: &str) -> Result<Tree> {
        let name = name.strip_prefix(ID).unwrap_or(name);
        self.named(name)?.with_context(|| format!("revision {name} is not there"))
    }
}

fn name(id: u64) -> String {
    format!("{}{id}", ID.replace("%2F", "/"))
}

fn number(id: &str) -> Option<u64> {
    id.strip_prefix(ID)?.parse().ok()
}
