//! Proves that a rendered NVUE configuration keeps the site's walls, overrides and security groups, whichever templates it came from.
//!
//! The proof reads the tree that `nv` would get. It is exact over prefixes and ports. Where it does not understand a
//! rule, it assumes the worse: such a deny stops nothing, and such a permit passes all that it might.
//!
//! Its other half, in `ways`, shows that what is permitted passes. A hole in the walls is always an error, whereas an
//! operator can agree to a lost way.

mod keys;
mod lists;
mod narrowing;
mod policy_file;
mod region;
mod routes;
mod topology;
mod ways;

use traffic::Direction;

use super::{
    Environment,
    config::{NetworkConfig, Port, Underlay},
    names::port_name,
};
use crate::lint::Node;

pub(super) use policy_file::{lost_by_policy_file, policy_file};
pub(super) use routes::AllowedVrf;
pub(super) use topology::faces_host;

/// The permitted ways that a rendering loses. The error says what would pass although it is denied.
pub(super) type Verdict = Result<Vec<String>, String>;

/// Checks a configuration's rendering.
pub(super) fn configured(
    root: &Node,
    config: &NetworkConfig,
    environment: &Environment,
    vrfs: &[AllowedVrf],
) -> Verdict {
    keeps_walls(root, config, environment, vrfs)?;
    // A quarantined host has no way to lose.
    Ok(if config.quarantined { Vec::new() } else { ways::lost(root, config, environment, vrfs) })
}

/// Checks only that nothing denied passes.
pub(super) fn keeps_walls(
    root: &Node,
    config: &NetworkConfig,
    environment: &Environment,
    vrfs: &[AllowedVrf],
) -> Result<(), String> {
    let names: Vec<String> = config.ports.iter().map(|port| port_name(port, environment)).collect();
    if config.quarantined {
        topology::other_ports_are_closed(root, &[], "its host is quarantined")?;
        // They take the place of `link state down` if NVUE refuses that.
        let with_lists = |(name, _): &(&str, &Node)| faces_host(name) && root.get(["interface", name, "acl"]).is_some();
        let ports = keys::below(root, &["interface"]).filter(with_lists).map(|(name, _)| name);
        return ports
            .zip(config.ports.first().into_iter().cycle())
            .try_for_each(|(name, port)| narrows(root, config, port, name, None));
    }
    topology::other_ports_are_closed(root, &names, "the site has not configured it")?;
    let (mut proven, mut svis) = (Vec::new(), Vec::new());
    for (port, name) in config.ports.iter().zip(&names) {
        let svi = topology::port_is_in_its_network(root, config, port, name)?;
        // The ports of a VPC mostly have the same walls and lists.
        let attached =
            [Direction::Egress, Direction::Ingress].map(|to| lists::attached(root, name, svi.as_deref(), to));
        let link = port.ipv6.as_ref().map(|ipv6| &ipv6.gateway);
        let claim = (&port.walls, attached, port.security_group, link);
        if !proven.contains(&claim) {
            lists::keep_walls(root, &claim.1[0], port, &config.site.services)
                .map_err(|hole| format!("on {name}, {hole}"))?;
            narrows(root, config, port, name, svi.as_deref())?;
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
    routes::public_addresses_lead_to_their_ports(root, config)?;
    let towards_host: Vec<&str> = names.iter().chain(svis.iter().flatten()).map(String::as_str).collect();
    routes::sessions_name_their_peers(root, &towards_host)?;
    topology::all_is_understood(root, &towards_host)?;
    routes::hosts_announce_only_their_prefixes(root, config)
}

/// Checks a port's lists of both directions against a quarantine, the overrides and its group.
fn narrows(root: &Node, config: &NetworkConfig, port: &Port, name: &str, svi: Option<&str>) -> Result<(), String> {
    [Direction::Egress, Direction::Ingress].into_iter().try_for_each(|to| {
        narrowing::deny_as_wanted(root, &lists::attached(root, name, svi, to), &config.lists_of(port, to))
            .map_err(|hole| format!("on {name}, {hole}"))
    })
}

/// Checks the rendering for a DPU that the site does not know.
pub(super) fn isolated(root: &Node, underlay: Option<&Underlay>, environment: &Environment) -> Verdict {
    topology::other_ports_are_closed(root, &[], "its host is isolated")?;
    Ok(underlay.map(|underlay| ways::lost_in_isolation(root, underlay, environment)).unwrap_or_default())
}
