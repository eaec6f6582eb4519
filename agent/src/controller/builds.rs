//! Fetches a build of the agent from the controller, a part at a time.

use std::time::Duration;

use proto::forge::{AgentBuildPartRequest, forge_client::ForgeClient};
use tonic::transport::Channel;

use super::connection::{bounded, describe};

/// A client on the connection of the last poll.
pub(crate) struct BuildSource {
    pub(super) client: ForgeClient<Channel>,
    pub(super) limit: Duration,
}

impl BuildSource {
    pub(crate) async fn part(&mut self, sha256: &str, part: u32) -> Result<Vec<u8>, String> {
        let request = AgentBuildPartRequest { sha256: sha256.to_owned(), part };
        #[cfg(feature = "simulated")]
        if crate::simulated::is_on() {
            return crate::simulated::build_part(request).await.map_err(|status| describe(&status));
        }
        let call = self.client.get_agent_build_part(request);
        bounded(self.limit, call).await.map(|answer| answer.into_inner().content).map_err(|status| describe(&status))
    }
}
