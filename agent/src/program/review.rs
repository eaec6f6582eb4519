//! Reviews the running build after each pass, and lets it give way to its predecessor.
//!
//! A build cannot tell its own silence from an outage of the controller. So it gives way in both cases, and the first
//! pass of its predecessor decides: if that reaches no controller either, the build is tried again later.

use std::{mem::take, path::Path, process::Command};

use types::steady_now;

use super::{Program, probation::Verdict, store};
use crate::{
    Settings,
    state::{Builds, FailedBuild},
};

impl Program {
    /// Counts a pass. Returns the command of the predecessor, if that has to replace this process.
    pub(crate) fn review(&mut self, has_reported: bool, settings: &Settings) -> Option<Command> {
        let state_dir = &settings.state_dir;
        self.settle_doubt(has_reported, state_dir);
        match self.probation.as_mut().map(|probation| probation.judge(has_reported, steady_now())) {
            Some(Verdict::Open) => return None,
            Some(Verdict::Silent) => return Some(self.give_way(settings)),
            Some(Verdict::Proven) => self.end_probation(state_dir),
            None => (),
        }
        if take(&mut self.is_starting) {
            store(&Builds { starts: 0, ..Builds::read(state_dir) }, state_dir);
        }
        None
    }

    /// Takes back the count of this start, as the agent was told to stop.
    pub(crate) fn stops_in_order(&self, state_dir: &Path) {
        if self.is_starting && !Self::is_on_trial() {
            let mut builds = Builds::read(state_dir);
            builds.starts = builds.starts.saturating_sub(1);
            store(&builds, state_dir);
        }
    }

    fn end_probation(&mut self, state_dir: &Path) {
        self.probation = None;
        tracing::info!("build {} of the agent has passed its probation", self.digest.short());
        if let Some(build) = Builds::read(state_dir).current
            && let Err(error) = build.record_as_proven(state_dir)
        {
            tracing::warn!("the end of the probation cannot be recorded in the state directory: {error}");
        }
    }

    fn give_way(&self, settings: &Settings) -> Command {
        let state_dir = &settings.state_dir;
        let reason = format!("it has not reported for {} s of its probation", settings.updates.trial.as_secs_f32());
        tracing::error!("build {} of the agent is given up: {reason}", self.digest.short());
        let Builds { current, previous, .. } = Builds::read(state_dir);
        let predecessor = previous.filter(|build| build.is_intact(state_dir));
        let command = self.command(predecessor.as_ref().map_or(&self.installed, |build| &build.digest), state_dir);
        let failed = current.map(|build| FailedBuild { build, reason, is_in_doubt: true });
        store(&Builds { current: predecessor, previous: None, starts: 1, failed }, state_dir);
        command
    }

    /// Decides whether the silence of the build that has given way to this one was its own fault.
    fn settle_doubt(&mut self, has_reported: bool, state_dir: &Path) {
        let Some(failed) = self.failed.take_if(|failed| failed.is_in_doubt) else { return };
        if has_reported {
            self.failed = Some(FailedBuild { is_in_doubt: false, ..failed });
        } else {
            let build = failed.build.digest.short();
            tracing::info!("this agent cannot report either, so build {build} gets another trial");
        }
        store(&Builds { failed: self.failed.clone(), ..Builds::read(state_dir) }, state_dir);
    }
}
