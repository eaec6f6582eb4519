//! What the plan of a rollout asks the daemon.

use std::sync::Arc;

use app::rollout::Inspector;
use fleet::{Config, ManagementDhcp, network::SiteNetwork};
use proto::forge::{ManagedHostNetworkConfigResponse, TemplateSet};

use super::{boot_service, samples};

struct Daemon {
    management_dhcp: Option<ManagementDhcp>,
    has_boot_service: bool,
}

pub(super) fn of(config: &Config) -> Arc<dyn Inspector> {
    rollout_inspector(config.management_dhcp.clone(), config.boot.is_some())
}

/// Returns the inspector with which a daemon that has these services plans its rollouts.
#[must_use]
pub fn rollout_inspector(management_dhcp: Option<ManagementDhcp>, has_boot_service: bool) -> Arc<dyn Inspector> {
    Arc::new(Daemon { management_dhcp, has_boot_service })
}

impl Inspector for Daemon {
    fn misfits(&self, network: &SiteNetwork) -> Vec<String> {
        let of_dhcp = self.management_dhcp.as_ref().and_then(|settings| settings.check_pools(network).err());
        let of_boot = if self.has_boot_service { boot_service::network_conflict(network) } else { None };
        of_dhcp.into_iter().chain(of_boot).collect()
    }

    fn render(
        &self,
        templates: Option<&TemplateSet>,
        responses: &[ManagedHostNetworkConfigResponse],
    ) -> Result<Vec<Option<String>>, String> {
        samples::faults(templates, responses)
    }
}
