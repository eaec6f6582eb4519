//! NVUE's operations on revisions, shared by `nv` and the REST interface.

use std::{thread, time::Duration};

use anyhow::Result;

use super::{
    Tree, check, refusals,
    revisions::{RevisionState, Revisions},
    schema,
};
use crate::dpu::{DpuDir, Effect, Scenario, dir::millis_now, nv_answers::Trials};

/// NVUE on one DPU, during one command or request.
pub(super) struct Nvue {
    pub(super) revisions: Revisions,
    pub(super) scenario: Scenario,
}

/// Result of applying a revision.
pub(super) enum ApplyEnd {
    /// NVUE refuses it for these reasons.
    Invalid(Vec<String>),
    /// It equals the applied revision, so nothing is done, even if only a part of that runs.
    Equal,
    /// NVUE waits for an answer about another revision.
    Busy,
    /// Only a part of it was applied.
    Aborted,
    /// It was applied and is in this state.
    Runs(RevisionState),
}

impl Nvue {
    pub(super) fn open(dir: &DpuDir) -> Result<Self> {
        let mut nvue = Self { revisions: Revisions::open(dir)?, scenario: dir.scenario()? };
        if !nvue.scenario.faults.iter().any(|fault| fault.does == Effect::Late) {
            nvue.end_late()?;
        }
        Ok(nvue)
    }

    fn end_late(&mut self) -> Result<()> {
        let Some((id, trial)) = self.revisions.take_late() else { return Ok(()) };
        self.activate(id, trial, Effect::All).map(drop)
    }

    /// A revision's state as NVUE spells it.
    pub(super) fn word(&self, state: RevisionState) -> &str {
        if state == RevisionState::Late { &self.scenario.nv.late_state } else { state.word() }
    }

    /// The configuration of a revision by its name or number.
    pub(super) fn named(&self, name: &str) -> Result<Option<Tree>> {
        let id = match name {
            "empty" => return Ok(Some(Tree::default())),
            "applied" => self.revisions.applied(),
            "startup" => self.revisions.startup(),
            "pending" => self.revisions.pending().unwrap_or(self.revisions.applied()),
            number => match number.parse() {
                Ok(id) if self.revisions.all().contains_key(&id) => id,
                _ => return Ok(None),
            },
        };
        self.revisions.tree(id).map(Some)
    }

    /// The pending configuration, or otherwise the running one, as text.
    pub(super) fn present(&self) -> Result<String> {
        let tree = self.revisions.pending().map_or_else(|| self.revisions.running(), |id| self.revisions.tree(id))?;
        Ok(serde_yaml::to_string(&tree)?)
    }

    /// Applies a revision; `trial` is the duration of a trial in milliseconds, if one is requested.
    pub(super) fn apply(&mut self, id: u64, trial: Option<u64>, effect: Effect) -> Result<ApplyEnd> {
        self.end_late()?;
        let asks = self.revisions.all().values().any(|revision| revision.state == RevisionState::AsksToIgnore);
        if asks || self.revisions.has_trial() && !self.scenario.nv.applies_during_trial {
            return Ok(ApplyEnd::Busy);
        }
        let proposed = self.revisions.tree(id)?;
        if proposed == self.revisions.tree(self.revisions.applied())? {
            return Ok(ApplyEnd::Equal);
        }
        let refused = refusals::faults(&proposed, &self.scenario.nv.answers.refuses);
        let reasons = [schema::faults(&proposed), check::faults(&proposed), refused].concat();
        if !reasons.is_empty() {
            self.revisions.mark(id, RevisionState::Invalid)?;
            return Ok(ApplyEnd::Invalid(reasons));
        }
        thread::sleep(Duration::from_secs_f64(self.scenario.nv.apply_secs));
        self.activate(id, trial.filter(|_| self.scenario.nv.answers.trials == Trials::Work), effect)
    }

    fn activate(&mut self, id: u64, trial: Option<u64>, effect: Effect) -> Result<ApplyEnd> {
        let state = match (effect, trial) {
            (Effect::Late, _) => {
                self.revisions.begin_late(id, trial)?;
                return Ok(ApplyEnd::Runs(RevisionState::Late));
            }
            (Effect::Half, _) => {
                self.revisions.break_off(id)?;
                return Ok(ApplyEnd::Aborted);
            }
            (Effect::OnTrial, _) => RevisionState::Confirm,
            (Effect::ForGood, _) | (_, None) => self.kept(),
            (_, Some(_)) => RevisionState::Confirm,
        };
        let time = self.scenario.nv.trial_secs.map(|secs| (secs * 1000.0) as u64).or(trial).unwrap_or(600_000);
        let until = (state == RevisionState::Confirm).then(|| millis_now() + time);
        self.revisions.activate(id, state, until)?;
        Ok(ApplyEnd::Runs(state))
    }

    /// Confirms a trial or rolls it back. `None` if there is none.
    pub(super) fn end_trial(&mut self, keep: bool, effect: Effect) -> Result<Option<(u64, RevisionState)>> {
        let (ended, state) = match keep && effect != Effect::RollsBack {
            true => (self.revisions.confirm(self.kept())?, self.kept()),
            false => (self.revisions.roll_back()?, RevisionState::RolledBack),
        };
        Ok(ended.map(|id| (id, state)))
    }

    /// State of a permanently applied revision.
    fn kept(&self) -> RevisionState {
        if self.scenario.nv.auto_save { RevisionState::Saved } else { RevisionState::Applied }
    }
}
