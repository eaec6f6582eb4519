//! Decides where operations pause, so that others come between, and which statement fails or ends the controller.

use std::sync::{
    Mutex, MutexGuard, PoisonError,
    atomic::{AtomicBool, Ordering},
};

use async_trait::async_trait;
use controller::store::{CommitFate, Interference};
use tokio::sync::{mpsc, oneshot};

/// What happens at a statement or commit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fault {
    /// It fails.
    Fails,
    /// A commit is done, but its answer is lost. Statements before it are not affected.
    LosesAnswer,
    /// The controller is killed: nothing that it does from then on has any effect.
    Kills,
}

/// An operation that has paused, until somebody answers.
pub(crate) type Pause = oneshot::Sender<()>;

/// The database and the BMCs as one controller reaches them.
#[derive(Debug)]
pub(crate) struct Database {
    pauses: mpsc::UnboundedSender<Pause>,
    /// Operations pause, because somebody waits for that.
    pausing: AtomicBool,
    /// The simulation itself reads: that never fails.
    watching: AtomicBool,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Statements and commits until the fault.
    due: Option<(u32, Fault)>,
    killed: bool,
    /// The controller is killed when it is about to reset a machine.
    dies_at_reset: bool,
    /// Its disk is full.
    full: bool,
    commits: u64,
    unanswered_commits: u64,
}

impl State {
    /// The fault, if it is due now.
    fn next(&mut self, commits: bool) -> Option<Fault> {
        let (left, fault) = self.due.as_mut()?;
        *left = left.saturating_sub(1);
        let fault = *fault;
        if *left > 0 || (fault == Fault::LosesAnswer && !commits) {
            return None;
        }
        self.due = None;
        self.killed |= fault == Fault::Kills;
        Some(fault)
    }
}

impl Database {
    pub(crate) fn new(pauses: mpsc::UnboundedSender<Pause>) -> Self {
        Self { pauses, pausing: AtomicBool::default(), watching: AtomicBool::default(), state: Mutex::default() }
    }

    /// Returns the database as the next process finds it. The count of commits goes on, so that nothing that was read
    /// from this process passes for current in the next.
    pub(crate) fn reopened(&self) -> Self {
        let next = Self::new(self.pauses.clone());
        next.state().commits = self.commits() + 1;
        next
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The statement or commit in which the fault happens, counted from 1.
    pub(crate) fn plan(&self, at: u32, fault: Fault) {
        self.state().due = Some((at, fault));
    }

    /// The controller is killed between writing down that it resets a machine and doing it, if it does in this step.
    pub(crate) fn plan_death_at_reset(&self) {
        self.state().dies_at_reset = true;
    }

    pub(crate) fn before_reset(&self) {
        let mut state = self.state();
        state.killed |= state.dies_at_reset;
    }

    /// The planned fault does not happen any more. With a full disk, every commit fails.
    pub(crate) fn calm(&self, full: bool) {
        let mut state = self.state();
        (state.due, state.dies_at_reset, state.full) = (None, false, full);
    }

    /// The controller is killed now.
    pub(crate) fn kill(&self) {
        self.state().killed = true;
    }

    pub(crate) fn is_killed(&self) -> bool {
        self.state().killed
    }

    /// This count rises with each commit, and with each restart of the controller.
    pub(crate) fn commits(&self) -> u64 {
        self.state().commits
    }

    /// How many of them took effect without their callers knowing.
    pub(crate) fn unanswered_commits(&self) -> u64 {
        self.state().unanswered_commits
    }

    /// Returns whether operations paused before.
    pub(crate) fn set_pausing(&self, pausing: bool) -> bool {
        self.pausing.swap(pausing, Ordering::Relaxed)
    }

    /// Whether the simulation itself reads.
    pub(crate) fn set_watching(&self, watching: bool) {
        self.watching.store(watching, Ordering::Relaxed);
    }

    /// A point where other operations can come between.
    pub(crate) async fn pause(&self) {
        let watching = self.watching.load(Ordering::Relaxed);
        if self.pausing.load(Ordering::Relaxed) && !watching && !self.is_killed() {
            let (go, gone) = oneshot::channel();
            if self.pauses.send(go).is_ok() {
                let _ = gone.await;
            }
        }
    }
}

#[async_trait]
impl Interference for Database {
    async fn before_transaction(&self) {
        self.pause().await;
    }

    fn statement(&self) -> bool {
        if self.watching.load(Ordering::Relaxed) {
            return true;
        }
        let mut state = self.state();
        !state.killed && state.next(false).is_none()
    }

    fn commit(&self) -> CommitFate {
        let mut state = self.state();
        if state.killed || state.full {
            return CommitFate::Refused;
        }
        state.commits += 1;
        match state.next(true) {
            None => CommitFate::Answered,
            Some(Fault::Fails | Fault::Kills) => CommitFate::Refused,
            Some(Fault::LosesAnswer) => {
                state.unanswered_commits += 1;
                CommitFate::Unanswered
            }
        }
    }
}
