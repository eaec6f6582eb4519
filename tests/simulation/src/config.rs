//! The configuration of a DPU, as all models see it.

use std::sync::Arc;

use proto::forge::ManagedHostNetworkConfigResponse;

/// A configuration as the controller sent it.
pub(crate) type Config = Arc<ManagedHostNetworkConfigResponse>;

/// Versions of the host's network and of the instance's; the second is empty on the admin network.
pub(crate) type Versions = (String, String);

/// NVUE refuses every configuration that has this virtual function, however often it is tried.
pub(crate) const REFUSED_FUNCTION: u32 = 7;

/// Whether a DPU can never run a configuration.
pub(crate) fn is_refused(config: &Config) -> bool {
    config.tenant_interfaces.iter().any(|interface| interface.virtual_function_id == Some(REFUSED_FUNCTION))
}

pub(crate) fn versions(config: &Config) -> Versions {
    (config.managed_host_config_version.clone(), config.instance_network_config_version.clone())
}
