//! Hands the DPU over to the build of the agent that the controller names.
//!
//! The new build first runs as a child, until it has reported once. Only then is it recorded as the current one, and
//! takes this process's place. If it ends, hangs or cannot start, this agent goes on.
//!
//! A child that hangs carries nothing out. So any change of the DPU's configuration ends the trial, which begins anew
//! after the next pass if the build is still wanted.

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

    /// Ends an agent that was told to stop, which does not count against a build on probation.
    pub fn stop(self) {
        if let Some(program) = &self.program {
            program.stops_in_order(&self.settings.state_dir);
        }
    }

    /// After a pass: reviews the running build, and tries the one that the controller names. Returns the command that has
    /// to replace this process. Otherwise it may make the next pass due.
    pub async fn upgrade(&mut self, pass: &mut Pass) -> Option<Command> {
        let program = self.program.as_mut()?;
        let is_in_contact = self.site.is_in_contact();
        if let Some(predecessor) = program.review(is_in_contact, &self.settings) {
            return Some(predecessor);
        }
        if !is_in_contact {
            return None;
        }
        let successor = program.successor(&self.settings)?;
        let mut sentry = self.site.post_sentry(self.dpu.marker(), self.settings.period.pass, true).await;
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
            () = sentry.change(&successor.named_in) => {
                pass.next_in = std::time::Duration::ZERO;
                return None;
            }
            is_there = program.fetch(successor, source, &self.settings, steady_now()) => is_there.then_some(())?,
        }
        // The child listens there.
        self.metadata = MetadataService::new(&self.settings);
        let command = tokio::select! {
            () = sentry.change(&successor.named_in) => {
                tracing::info!("the configuration has changed, so the trial of the build is broken off");
                None
            }
            command = program.try_out(successor, &self.settings) => command,
        };
        // It may have changed anything.
        self.dpu = super::known_dpu(&self.settings, &self.applied);
        self.policy.invalidate();
        self.dhcp.doubt();
        pass.next_in = std::time::Duration::ZERO;
        command
    }
}
