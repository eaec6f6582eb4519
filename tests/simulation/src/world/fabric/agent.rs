//! The process of a real `fabric-agent`. Its commands go to the simulated subnet, and its calls to the controller's
//! handlers.

use std::{
    future::poll_fn,
    pin::pin,
    sync::{Arc, mpsc},
    task::Poll,
};

use agent::{
    fabric::SteppedAgent,
    simulated::{Call, Surroundings},
};
use anyhow::{Result, bail};
use controller::ForgeService;
use proto::{
    fabric::{FabricConfigRequest, FabricStatus},
    forge::forge_server::Forge as _,
};
use tonic::{Request, Response, Status};

use super::{
    diags::{self, PREFIX},
    opensm::Role,
    subnet::Subnet,
};

pub(crate) struct FabricAgent {
    agent: SteppedAgent,
    calls: mpsc::Receiver<Call>,
    server: Role,
}

impl FabricAgent {
    /// Starts an agent on the server of an installed subnet manager.
    pub(crate) fn start(subnet: &Subnet, server: Role) -> Result<Self> {
        let dir = subnet.managers[&server].dir.display();
        let settings = format!(
            "controller = 'http://controller'
             state_dir = '{dir}/agent'
             [opensm]
             partitions_file = '{dir}/partitions.conf'
             config_file = '{dir}/opensm.conf'
             reload = ['{PREFIX}', 'reload']
             diags_prefix = ['{PREFIX}']"
        );
        let (sender, calls) = mpsc::channel();
        let agent = SteppedAgent::start(&settings, Surroundings { calls: sender, disk_full: Arc::default() })?;
        Ok(Self { agent, calls, server })
    }

    /// Stands for all passes of ten seconds. The agent applies a new configuration in the pass after the one that has
    /// fetched it. `controller` is `None` while that is down.
    pub(crate) async fn take_turn(&mut self, subnet: &mut Subnet, controller: Option<&ForgeService>) -> Result<()> {
        if self.pass(subnet, controller).await? {
            self.pass(subnet, controller).await?;
        }
        Ok(())
    }

    /// Returns whether the agent has fetched a new configuration.
    async fn pass(&mut self, subnet: &mut Subnet, controller: Option<&ForgeService>) -> Result<bool> {
        let down = || Status::unavailable("the controller is down");
        let mut has_news = false;
        let fetch = async |request: FabricConfigRequest| {
            let known = request.known_version.clone();
            let config = controller.ok_or_else(down)?.get_fabric_config(Request::new(request)).await?.into_inner();
            has_news = config.version != known;
            Ok(config)
        };
        let report = async |status: FabricStatus| {
            controller.ok_or_else(down)?.record_fabric_status(Request::new(status)).await.map(Response::into_inner)
        };
        answering(self.agent.pass(fetch, report), &self.calls, subnet, self.server).await?;
        Ok(has_news)
    }
}

/// Runs a pass to its end, and answers each of its commands at once.
async fn answering(pass: impl Future, calls: &mpsc::Receiver<Call>, subnet: &mut Subnet, server: Role) -> Result<()> {
    let mut pass = pin!(tokio::task::unconstrained(pass));
    poll_fn(|context| {
        while pass.as_mut().poll(context).is_pending() {
            let Ok(call) = calls.try_recv() else { return Poll::Pending };
            answer(call, subnet, server)?;
        }
        Poll::Ready(Ok(()))
    })
    .await
}

fn answer(call: Call, subnet: &mut Subnet, server: Role) -> Result<()> {
    let Call::Command(words, sender) = call else { bail!("`fabric-agent` waits for {call:?}") };
    let ending = match diags::run(subnet, server, &words)? {
        Some(output) => (0, output),
        None => (1, "no answer".to_owned()),
    };
    if sender.send(ending).is_err() {
        bail!("`fabric-agent` does not wait for {words:?}");
    }
    Ok(())
}
