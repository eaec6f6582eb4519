//! Hands the DPU over to the build of the agent that the controller names.
//!
//! The new build first runs as a child, until it has reported once. Only then is it recorded as the current one, and
//! takes this process's place. If it ends, hangs or cannot start, this agent goes on.

use std::process::Command;

use types::steady_now;

use super::{Agent, Pass};
use crate::{
    controller::Sentry,
    metadata::MetadataService,
    program::{Program, Successor},
};

impl Agent {
    /// Lets the controller's rollouts replace the program that runs this agent.
    #[must_use]
    pub fn run_by(self, program: Program) -> Self {
        Self { program: Some(program), ..self }
    }

    /// Whether the controller has taken a report of this agent.
    #[must_use]
    pub fn has_reported(&self) -> bool {
        self.site.has_reported()
    }

    /// After a pass: tries the build that the controller names, if that is due. Returns the command that has to replace
    /// this process. Otherwise it may make the next pass due.
    pub async fn upgrade(&mut self, pass: &mut Pass) -> Option<Command> {
        let program = self.program.as_mut()?;
        program.has_ended_pass(&self.settings);
        let successor = program.successor(&self.settings).filter(|_| self.site.has_reported())?;
        let is_needed = !self.desired.cuts_off_host();
        let mut sentry = self.site.post_sentry(self.dpu.marker(), self.settings.period.pass, is_needed).await;
        let command = self.try_out(&successor, &mut sentry, pass).await;
        if self.site.relieve(sentry).is_some() {
            self.representors.cut_off(&self.settings.hbn).await;
            pass.next_in = std::time::Duration::ZERO;
        }
        command
    }

    async fn try_out(&mut self, successor: &Successor, sentry: &mut Sentry, pass: &mut Pass) -> Option<Command> {
        let (program, source) = (self.program.as_mut()?, self.site.builds()?);
        tokio::select! {
            () = sentry.alarm() => return None,
            is_there = program.fetch(successor, source, &self.settings, steady_now()) => is_there.then_some(())?,
        }
        // The child listens there.
        self.metadata = MetadataService::new(&self.settings);
        let command = tokio::select! {
            () = sentry.alarm() => None,
            command = program.try_out(successor, &self.settings) => command,
        };
        // It may have changed anything.
        self.dpu = super::known_dpu(&self.settings, &self.applied);
        self.policy.invalidate();
        pass.next_in = std::time::Duration::ZERO;
        command
    }
}
