//! An entry of a host's action journal.

use std::{fmt, str::FromStr};

use proto::ConfigVersion;
use serde_json::Value;
use types::Timestamp;

/// One line of the action journal: written before the action runs, completed after.
#[derive(Debug, Clone, PartialEq)]
pub struct Action {
    /// Number in the host's journal, from 1.
    pub number: u32,
    /// State version that the action belongs to.
    pub state_version: ConfigVersion,
    /// Name, e.g. `reboot`.
    pub name: String,
    /// What it acts on, for people.
    pub target: String,
    /// The journal entry, as JSON.
    pub arguments: Value,
    /// Whether it is still intended, or how it has ended.
    pub status: ActionStatus,
    /// When it was recorded, before it ran.
    pub intended_at: Timestamp,
    /// When it ended.
    pub finished_at: Option<Timestamp>,
    /// Why it failed.
    pub error: String,
}

/// Status of an action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ActionStatus {
    /// It may or may not have run: check before running it again.
    Intended,
    /// It ran.
    Done,
    /// It failed.
    Failed,
    /// It was requested, but its result is unknown: check before running it again.
    Unclear,
}

impl fmt::Display for ActionStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Intended => "intended",
            Self::Done => "done",
            Self::Failed => "failed",
            Self::Unclear => "unclear",
        })
    }
}

impl FromStr for ActionStatus {
    type Err = String;

    fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
        match text {
            "intended" => Ok(Self::Intended),
            "done" => Ok(Self::Done),
            "failed" => Ok(Self::Failed),
            "unclear" => Ok(Self::Unclear),
            _ => Err(format!("unknown action status `{text}`")),
        }
    }
}
