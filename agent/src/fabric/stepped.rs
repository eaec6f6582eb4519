//! The agent for OpenSM, one pass at a time, for a simulation. Its files are real ones.

use proto::fabric::{FabricConfig, FabricConfigRequest, FabricStatus};
use tonic::Status;

use super::{keeper::Keeper, link::ControllerLink, opensm::OpenSm, settings::FabricSettings};
use crate::simulated::Surroundings;

/// An agent that makes a pass only when its owner says so.
pub struct SteppedAgent {
    keeper: Keeper<OpenSm>,
    surroundings: Surroundings,
}

impl SteppedAgent {
    /// Starts an agent with the text of a configuration file. All its commands go to `surroundings`.
    ///
    /// # Errors
    /// If the settings are invalid, or the agent's files cannot be read.
    pub fn start(settings: &str, surroundings: Surroundings) -> anyhow::Result<Self> {
        let settings = FabricSettings::parse(settings).map_err(anyhow::Error::msg)?;
        let Some(opensm) = settings.opensm else { anyhow::bail!("a stepped agent needs [opensm]") };
        let manager = OpenSm::open(opensm, settings.partitions, &settings.state_dir)?;
        Ok(Self { keeper: Keeper::new(settings.period, manager), surroundings })
    }

    /// Makes one pass, with `fetch` and `report` as its calls to the controller. Returns what is wrong, or an empty text.
    pub async fn pass(
        &mut self,
        fetch: impl AsyncFnMut(FabricConfigRequest) -> Result<FabricConfig, Status>,
        report: impl AsyncFnMut(FabricStatus) -> Result<(), Status>,
    ) -> String {
        let mut link = GivenCalls { fetch, report };
        self.surroundings.clone().around(self.keeper.pass(&mut link)).await
    }
}

struct GivenCalls<F, R> {
    fetch: F,
    report: R,
}

impl<F, R> ControllerLink for GivenCalls<F, R>
where
    F: AsyncFnMut(FabricConfigRequest) -> Result<FabricConfig, Status>,
    R: AsyncFnMut(FabricStatus) -> Result<(), Status>,
{
    type Fault = Status;

    async fn fetch(&mut self, known: &str) -> Result<Option<FabricConfig>, Status> {
        let config = (self.fetch)(FabricConfigRequest { known_version: known.to_owned() }).await?;
        Ok(Some(config).filter(|config| config.version != known))
    }

    async fn report(&mut self, status: FabricStatus) -> Result<(), Status> {
        (self.report)(status).await
    }
}
