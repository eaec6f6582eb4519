//! The revisions of a DPU: the running one, the pending one, and the one on trial. Both interfaces of NVUE use them.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};

use super::{Tree, generated};
use crate::dpu::{DpuDir, dir::millis_now};

const LOG: &str = "nv/revisions.json";
const FACTORY: &str = "- set:\n    interface:\n      lo:\n        type: loopback\n";
/// Number of revisions that are kept.
const MAX_REVISIONS: usize = 50;

/// The revisions of a DPU, and which of them runs.
///
/// The running configuration may differ from the one that NVUE calls applied, because an apply can fail halfway.
#[derive(Debug)]
pub struct Revisions {
    dir: DpuDir,
    log: RevisionLog,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(default)]
struct RevisionLog {
    next: u64,
    applied: u64,
    startup: u64,
    pending: Option<u64>,
    trial: Option<Trial>,
    /// The running configuration, if it is not that of `applied`.
    broken_off: Option<u64>,
    /// An apply that has outlasted its command, and the duration of its trial.
    late: Option<(u64, Option<u64>)>,
    revisions: BTreeMap<u64, Revision>,
}

impl Default for RevisionLog {
    fn default() -> Self {
        let factory =
            Revision { state: RevisionState::Saved, applied_at: Some(millis_now()), by: "root".into(), parent: 0 };
        Self {
            next: 2,
            applied: 1,
            startup: 1,
            pending: None,
            trial: None,
            broken_off: None,
            late: None,
            revisions: BTreeMap::from([(1, factory)]),
        }
    }
}

/// A revision that is rolled back unless it is confirmed.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct Trial {
    pub(super) revision: u64,
    back_to: u64,
    pub(super) until: u64,
}

/// One entry of the history.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Revision {
    pub(super) state: RevisionState,
    /// Milliseconds since the epoch.
    pub(super) applied_at: Option<u64>,
    pub(super) by: String,
    pub(super) parent: u64,
}

/// State of a revision, as NVUE spells it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum RevisionState {
    #[serde(rename = "pending")]
    Pending,
    #[serde(rename = "invalid")]
    Invalid,
    /// NVUE also calls it `invalid`.
    #[serde(rename = "equal")]
    Equal,
    #[serde(rename = "reloading")]
    Late,
    #[serde(rename = "ignore_fail")]
    AsksToIgnore,
    #[serde(rename = "confirm")]
    Confirm,
    #[serde(rename = "confirm_fail")]
    RolledBack,
    #[serde(rename = "apply_fail")]
    Failed,
    #[serde(rename = "applied")]
    Applied,
    #[serde(rename = "applied_and_saved")]
    Saved,
}

impl RevisionState {
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Invalid | Self::Equal => "invalid",
            Self::Late => "reloading",
            Self::AsksToIgnore => "ignore_fail",
            Self::Confirm => "confirm",
            Self::RolledBack => "confirm_fail",
            Self::Failed => "apply_fail",
            Self::Applied => "applied",
            Self::Saved => "applied_and_saved",
        }
    }
}

impl Revisions {
    /// Reads the revisions of a DPU. A new DPU has one with the factory defaults.
    ///
    /// # Errors
    /// If the DPU's files cannot be read.
    pub fn open(dir: &DpuDir) -> Result<Self> {
        let mut revisions = Self { dir: dir.clone(), log: dir.load(LOG)? };
        revisions.roll_back_if_due();
        Ok(revisions)
    }

    /// The configuration that the DPU runs now.
    ///
    /// # Errors
    /// If the DPU's files cannot be read.
    pub fn running(&self) -> Result<Tree> {
        match self.log.broken_off {
            Some(id) => self.read(&format!("nv/half-{id}.yaml")),
            None => self.tree(self.log.applied),
        }
    }

    /// Number of the revision that NVUE calls applied.
    #[must_use]
    pub fn applied(&self) -> u64 {
        self.log.applied
    }

    /// When the applied revision was applied, in milliseconds since the epoch.
    #[must_use]
    pub fn applied_at(&self) -> u64 {
        self.log.revisions.get(&self.log.applied).and_then(|revision| revision.applied_at).unwrap_or_default()
    }

    /// Whether a revision is pending.
    #[must_use]
    pub fn has_pending(&self) -> bool {
        self.log.pending.is_some()
    }

    /// Whether a revision is on trial: it is rolled back unless it is confirmed.
    #[must_use]
    pub fn has_trial(&self) -> bool {
        self.log.trial.is_some()
    }

    pub(super) fn dir(&self) -> &DpuDir {
        &self.dir
    }

    pub(super) fn startup(&self) -> u64 {
        self.log.startup
    }

    pub(super) fn pending(&self) -> Option<u64> {
        self.log.pending
    }

    pub(super) fn trial(&self) -> Option<Trial> {
        self.log.trial
    }

    pub(super) fn all(&self) -> &BTreeMap<u64, Revision> {
        &self.log.revisions
    }

    /// The configuration of a revision.
    pub(super) fn tree(&self, id: u64) -> Result<Tree> {
        if id == 1 {
            return Ok(Tree::parse(FACTORY)?);
        }
        self.read(&format!("nv/rev-{id}.yaml"))
    }

    /// Creates a pending revision with this content, or replaces the content of the existing one. True if it is new.
    pub(super) fn propose(&mut self, tree: &Tree) -> Result<(u64, bool)> {
        let (id, new) = match self.log.pending {
            Some(id) => (id, false),
            None => (self.log.next, true),
        };
        self.write(&format!("nv/rev-{id}.yaml"), tree)?;
        let parent = self.log.applied;
        let revision = Revision { state: RevisionState::Pending, applied_at: None, by: "root".into(), parent };
        self.log.revisions.insert(id, revision);
        self.log.next = self.log.next.max(id + 1);
        self.log.pending = Some(id);
        self.save()?;
        Ok((id, new))
    }

    /// Creates a revision as a copy of the applied one. An existing pending one is kept, but is no longer pending.
    pub(super) fn branch(&mut self) -> Result<u64> {
        self.log.pending = None;
        let applied = self.tree(self.log.applied)?;
        Ok(self.propose(&applied)?.0)
    }

    /// Replaces the content of a revision.
    pub(super) fn fill(&mut self, id: u64, tree: &Tree) -> Result<()> {
        self.write(&format!("nv/rev-{id}.yaml"), tree)
    }

    pub(super) fn detach(&mut self) -> Result<()> {
        self.log.pending.map_or(Ok(()), |id| self.remove(id))
    }

    pub(super) fn remove(&mut self, id: u64) -> Result<()> {
        self.log.pending.take_if(|pending| *pending == id);
        self.log.revisions.remove(&id);
        self.save()
    }

    pub(super) fn mark(&mut self, id: u64, state: RevisionState) -> Result<()> {
        if let Some(revision) = self.log.revisions.get_mut(&id) {
            revision.state = state;
        }
        self.save()
    }

    /// Applies a revision, as a trial until `until` if given; otherwise an earlier trial continues.
    pub(super) fn activate(&mut self, id: u64, state: RevisionState, until: Option<u64>) -> Result<()> {
        generated::write(&self.dir, &self.tree(id)?)?;
        let back_to = self.log.applied;
        self.log.trial = until.map(|until| Trial { revision: id, back_to, until }).or(self.log.trial);
        self.log.applied = id;
        self.log.broken_off = None;
        if self.log.pending == Some(id) {
            self.log.pending = None;
        }
        if state == RevisionState::Saved {
            self.log.startup = id;
        }
        if let Some(revision) = self.log.revisions.get_mut(&id) {
            *revision = Revision { state, applied_at: Some(millis_now()), ..revision.clone() };
        }
        self.save()
    }

    /// Applies only a part of a revision, which stays pending.
    pub(super) fn break_off(&mut self, id: u64) -> Result<()> {
        let half = self.tree(id)?.half_over(&self.running()?);
        self.write(&format!("nv/half-{id}.yaml"), &half)?;
        self.log.broken_off = Some(id);
        self.mark(id, RevisionState::Failed)
    }

    /// Starts an apply that ends later.
    pub(super) fn begin_late(&mut self, id: u64, trial: Option<u64>) -> Result<()> {
        self.log.late = Some((id, trial));
        self.log.pending.take_if(|pending| *pending == id);
        self.mark(id, RevisionState::Late)
    }

    /// The apply that has outlasted its command, which the caller ends.
    pub(super) fn take_late(&mut self) -> Option<(u64, Option<u64>)> {
        self.log.late.take()
    }

    /// Confirms the revision on trial. `None` if there is none.
    pub(super) fn confirm(&mut self, state: RevisionState) -> Result<Option<u64>> {
        let Some(trial) = self.log.trial.take() else { return Ok(None) };
        if state == RevisionState::Saved {
            self.log.startup = trial.revision;
        }
        self.mark(trial.revision, state)?;
        Ok(Some(trial.revision))
    }

    /// Rolls a trial back to the previous revision. `None` if there is none.
    pub(super) fn roll_back(&mut self) -> Result<Option<u64>> {
        let Some(trial) = self.log.trial.as_mut() else { return Ok(None) };
        let id = trial.revision;
        trial.until = 0;
        self.roll_back_if_due();
        generated::write(&self.dir, &self.running()?)?;
        self.save()?;
        Ok(Some(id))
    }

    pub(super) fn save_applied(&mut self) -> Result<()> {
        self.log.startup = self.log.applied;
        self.save()
    }

    fn roll_back_if_due(&mut self) {
        let Some(trial) = self.log.trial.filter(|trial| trial.until <= millis_now()) else { return };
        self.log.trial = None;
        self.log.applied = trial.back_to;
        if let Some(revision) = self.log.revisions.get_mut(&trial.revision) {
            revision.state = RevisionState::RolledBack;
        }
        if let Some(revision) = self.log.revisions.get_mut(&trial.back_to) {
            revision.applied_at = Some(millis_now());
        }
    }

    fn save(&mut self) -> Result<()> {
        while self.log.revisions.len() > MAX_REVISIONS {
            self.log.revisions.pop_first();
        }
        self.dir.store(LOG, &self.log)
    }

    fn write(&self, name: &str, tree: &Tree) -> Result<()> {
        std::fs::create_dir_all(self.dir.join("nv"))?;
        self.dir.write(name, &serde_yaml::to_string(&[BTreeMap::from([("set", tree)])])?)
    }

    fn read(&self, name: &str) -> Result<Tree> {
        let path = self.dir.join(name);
        let text = std::fs::read_to_string(&path).with_context(|| format!("read {}", path.display()))?;
        Tree::parse(&text).with_context(|| format!("read {}", path.display()))
    }
}
