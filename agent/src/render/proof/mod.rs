//! Proves that a rendered NVUE configuration keeps the site's walls, whichever templates it came from.
//!
//! The proof reads the tree that `nv` would get. It is exact over prefixes and ports. Where it does not understand a
//! rule, it assumes the worse: such a deny stops nothing, and such a permit passes all that it might.

mod keys;
mod lists;
mod region;
mod routes;
mod topology;

use super::{Environment, config::NetworkConfig, names::port_name};
use crate::lint::Node;

pub(super) use routes::AllowedVrf;

/// Checks a configuration's rendering. The error says what would pass.
pub(super) fn configured(
    root: &Node,
    config: &NetworkConfig,
    environment: &Environment,
    vrfs: &[AllowedVrf],
) -> Result<(), String> {
    if config.quarantined {
        return topology::other_ports_are_closed(root, &[], "its host is quarantined");
    }
    let names: Vec<String> = config.ports.iter().map(|port| port_name(port, environment)).collect();
    topology::other_ports_are_closed(root, &names, "the site has not configured it")?;
    let (mut proven, mut svis) = (Vec::new(), Vec::new());
    for (port, name) in config.ports.iter().zip(&names) {
        let svi = topology::port_is_in_its_network(root, config, port, name)?;
        // The ports of a VPC mostly have the same walls and lists.
        let claim = (&port.walls, lists::attached(root, name, svi.as_deref()));
        if !proven.contains(&claim) {
            lists::keep_walls(root, &claim.1, port, &config.site.services)
                .map_err(|hole| format!("on {name}, {hole}"))?;
            proven.push(claim);
        }
        svis.push(svi);
    }
    let metadata = environment.metadata_interface();
    let mut members = Vec::from_iter(metadata.as_deref().map(|name| (name, None)));
    for ((port, name), svi) in config.ports.iter().zip(&names).zip(&svis) {
        let vlan = port.vlan.filter(|_| svi.is_some());
        members.extend([Some(name), svi.as_ref()].into_iter().flatten().map(|name| (name.as_str(), vlan)));
    }
    let vrf_names: Vec<&str> = vrfs.iter().map(|vrf| vrf.name.as_str()).collect();
    topology::networks_have_no_other_members(root, &members, &vrf_names)?;
    topology::segments_have_no_other_peers(root)?;
    vrfs.iter().try_for_each(|vrf| routes::vrf_has_only_its_routes(root, vrf))?;
    routes::nothing_crosses_vrfs(root, vrfs)?;
    routes::hosts_announce_only_their_prefixes(root, config)
}

/// Checks the rendering for a DPU that the site does not know.
pub(super) fn isolated(root: &Node) -> Result<(), String> {
    topology::other_ports_are_closed(root, &[], "its host is isolated")
}
