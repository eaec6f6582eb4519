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

/// What a DPU has to run if it says these versions, and the first of the `given` configurations that this needs. While a
/// tenant's change is refused, that is the host's new network around the former one of the same instance.
pub(crate) fn acknowledged(given: &[Config], said: &Versions) -> Option<(usize, Config)> {
    if let Some(found) = given.iter().enumerate().find(|(_, config)| versions(config) == *said) {
        return Some((found.0, Arc::clone(found.1)));
    }
    let of_host = given.iter().find(|config| versions(config).0 == said.0 && !config.use_admin_network)?;
    let is_former = |config: &&Config| versions(config).1 == said.1 && config.instance_id == of_host.instance_id;
    let (index, former) = given.iter().enumerate().find(|(_, config)| is_former(config))?;
    let tenant_interfaces = former.tenant_interfaces.clone();
    let asn =
        if former.network_virtualization_type == of_host.network_virtualization_type { of_host } else { former }.asn;
    Some((index, Arc::new(ManagedHostNetworkConfigResponse { tenant_interfaces, asn, ..(**of_host).clone() })))
}
