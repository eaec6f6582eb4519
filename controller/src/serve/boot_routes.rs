//! Names the VPCs that take no new instances, so that an operator hears of them before a tenant is refused.

use fleet::{Config, Networks, network::SiteNetwork};

/// Returns a warning for each VPC whose hosts have no route to the boot server.
pub(super) fn warnings(config: &Config, network: &SiteNetwork, networks: &Networks) -> Vec<String> {
    let own_server = config.boot.as_ref().and_then(|boot| boot.url.address());
    let Some(server) = own_server.or_else(|| network.boot_server()) else { return Vec::new() };
    let mut warnings = Vec::new();
    for vpc in networks.vpcs() {
        if !network.may_route(vpc, server) {
            warnings.push(format!(
                "VPC `{}` takes no new instances: its routing profile gives hosts no route to the boot server {server}. \
                 Add that to `accepted_leaks_from_underlay`",
                vpc.name
            ));
        }
    }
    warnings
}
