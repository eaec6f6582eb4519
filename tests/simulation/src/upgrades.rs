//! Answers what an agent asks for while it upgrades itself: the parts of a build, and its trial.

use agent::simulated::UpgradeCall;
use anyhow::{Result, bail};
use proto::forge::forge_server::Forge as _;
use tonic::Request;

use crate::site::Site;

impl Site {
    pub(crate) async fn answer_upgrade_call(&mut self, at: usize, call: UpgradeCall) -> Result<()> {
        match call {
            UpgradeCall::BuildPart(request, to) => {
                if !self.is_cut_off(at) {
                    let forge = self.controller.forge.clone();
                    let _ = to.send(self.call(forge.get_agent_build_part(Request::new(request))).await?);
                }
            }
            UpgradeCall::Trial(program, limit, to) => {
                self.count("trials of builds");
                self.disturb(at, "has a build on trial");
                self.dpus[at].agent.begin_trial(&program, self.clock.elapsed() + limit, to)?;
            }
            other => bail!("the simulation cannot answer {other:?}"),
        }
        Ok(())
    }
}
