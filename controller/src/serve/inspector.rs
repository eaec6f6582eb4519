//! What the plan of a rollout asks the daemon.

use std::sync::Arc;

use app::rollout::{Inspector, SampleProofs};
use fleet::{
    Config, ManagementDhcp,
    network::{SiteNetwork, SiteServers},
};
use proto::forge::{ManagedHostNetworkConfigResponse, TemplateSet};

use super::{boot_service, fit, samples};

struct Daemon {
    management_dhcp: Option<ManagementDhcp>,
    has_boot_service: bool,
    /// A simulation has no settings file.
    config: Option<Config>,
}

pub(super) fn of(config: &Config) -> Arc<dyn Inspector> {
    Arc::new(Daemon {
        management_dhcp: config.management_dhcp.clone(),
        has_boot_service: config.boot.is_some(),
        config: Some(config.clone()),
    })
}

/// Returns the inspector with which a daemon that has these services plans its rollouts.
#[must_use]
pub fn rollout_inspector(management_dhcp: Option<ManagementDhcp>, has_boot_service: bool) -> Arc<dyn Inspector> {
    Arc::new(Daemon { management_dhcp, has_boot_service, config: None })
}

impl Inspector for Daemon {
    fn misfits(&self, network: &SiteNetwork) -> Vec<String> {
        let of_dhcp = self.management_dhcp.as_ref().and_then(|settings| settings.check_pools(network).err());
        let of_boot = if self.has_boot_service { boot_service::network_conflict(network) } else { None };
        of_dhcp.into_iter().chain(of_boot).collect()
    }

    fn check_servers(&self, servers: &SiteServers) -> Result<Vec<String>, String> {
        self.config.as_ref().map_or(Ok(Vec::new()), |config| fit::check_servers(config, servers))
    }

    fn render(
        &self,
        templates: Option<&TemplateSet>,
        responses: &[ManagedHostNetworkConfigResponse],
    ) -> Result<Vec<Option<String>>, String> {
        Ok(self.prove(templates, responses)?.responses.into_iter().map(Result::err).collect())
    }

    fn prove(
        &self,
        templates: Option<&TemplateSet>,
        responses: &[ManagedHostNetworkConfigResponse],
    ) -> Result<SampleProofs, String> {
        samples::proofs(templates, responses)
    }
}
