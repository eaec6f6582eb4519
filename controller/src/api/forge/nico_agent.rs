//! The smaller calls of NICo's own agent, `forge-dpu-agent`.

use app::ops::{Caller, OpError, invalid};
use proto::forge;

use super::service::ForgeService;

impl ForgeService {
    /// What agents may know about the site itself.
    pub(super) fn runtime_config(&self) -> forge::RuntimeConfig {
        forge::RuntimeConfig { sitename: self.nico_agent.site_name.clone() }
    }

    pub(super) async fn interfaces(
        &self,
        caller: &Caller,
        query: &forge::InterfaceSearchQuery,
    ) -> Result<forge::InterfaceList, OpError> {
        let address = query.ip.as_deref().filter(|text| !text.is_empty()).map(str::parse).transpose();
        let address = address.map_err(|_| invalid("ip", "is not an IP address"))?;
        let id = query.id.as_ref().map(|id| id.value.as_str());
        Ok(forge::InterfaceList { interfaces: self.ops.host_interfaces(caller, id, address).await? })
    }

    /// Whether an agent is to install another version of itself. Never fails, as that would have it reinstall itself.
    pub(super) fn upgrade_check(
        &self,
        request: &forge::DpuAgentUpgradeCheckRequest,
    ) -> forge::DpuAgentUpgradeCheckResponse {
        // The version of a build starts with a `v`, that of its package does not.
        let number = |version: &str| version.trim().trim_start_matches('v').to_owned();
        let wanted = self.nico_agent.version.as_deref().map(number);
        let other = wanted.filter(|wanted| *wanted != number(&request.current_agent_version));
        forge::DpuAgentUpgradeCheckResponse {
            should_upgrade: other.is_some(),
            package_version: other.unwrap_or_default(),
            server_version: env!("CARGO_PKG_VERSION").to_owned(),
        }
    }
}
