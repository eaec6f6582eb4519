//! A rollout's [`Course`] says how it moves through the fleet. The names here are part of the stored form.

use serde::{Deserialize, Serialize};

/// How a rollout chooses its stages.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Pace {
    /// It begins with a few hosts, and each stage is larger than the last.
    #[default]
    Growing,
    /// Each of these racks is a stage. If other hosts are left, the rollout then pauses.
    Racks(Vec<String>),
    /// All hosts get the target without stages, and their reports cannot send it back.
    AtOnce,
}

impl Pace {
    /// Returns words for the audit log and for plans.
    pub(super) fn describe(&self) -> String {
        match self {
            Self::Growing => "in stages".to_owned(),
            Self::Racks(racks) => format!("rack by rack ({})", racks.join(", ")),
            Self::AtOnce => "on all DPUs at once".to_owned(),
        }
    }
}

/// Why a rollout has paused itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Halt {
    /// The named racks have the target.
    RacksDone,
    /// This many DPUs have got worse under a rollback. It goes on by itself once they have recovered.
    Worse(usize),
}

/// The default is that of an ordinary rollout, and of each that 0.4.0 has stored.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Course {
    pub(crate) pace: Pace,
    /// The rollout is a rollback, whose target is a copy of the configuration with this number.
    pub(crate) restores: Option<u32>,
    /// The controller has begun the rollout although nobody asked for it, to add walls.
    pub(crate) is_unasked: bool,
    pub(crate) halt: Option<Halt>,
    /// An operator has resumed a rollback with this many worse DPUs, so only more of them pause it again.
    pub(crate) accepted_worse: usize,
}

impl Course {
    /// Takes note that an operator lets the rollout go on, despite what has halted it.
    pub(super) fn resume(&mut self) {
        match self.halt.take() {
            Some(Halt::RacksDone) => self.pace = Pace::Growing,
            Some(Halt::Worse(dpus)) => self.accepted_worse = dpus,
            None => {}
        }
    }
}
