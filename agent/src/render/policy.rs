//! The policy file that keeps hosts away from the DPU's own ports.

use std::net::{Ipv4Addr, SocketAddrV4};

use ipnet::IpNet;
use serde::Serialize;

use super::{Environment, NetworkConfig, TemplateError, Templates, host_interfaces::HostInterfaces, proof};

pub(super) const TEMPLATE: &str = "hbn/host-facing.rules.j2";

#[derive(Serialize)]
struct PolicyContext<'a> {
    metadata_listeners: Vec<Listener>,
    host_interfaces: Vec<Interface<'a>>,
    wildcards: bool,
    bridged: bool,
}

#[derive(Serialize)]
struct Listener {
    /// None: any address.
    address: Option<Ipv4Addr>,
    port: u16,
}

/// Among its sources, none stands for any.
#[derive(Serialize)]
struct Interface<'a> {
    name: &'a str,
    ipv4_sources: Vec<Option<IpNet>>,
    ipv6_sources: Vec<Option<IpNet>>,
}

/// The text for `cl-acltool` on a DPU without ports for the host, whose agent serves metadata at these addresses.
///
/// # Errors
/// If its template fails, or lets a host reach more of the DPU than it may.
pub fn policy(metadata: &[SocketAddrV4], templates: &Templates) -> Result<String, TemplateError> {
    policy_of(&HostInterfaces::default(), metadata, true, templates)
}

/// The same for a DPU that runs a configuration.
///
/// # Errors
/// As for [`policy`].
pub fn policy_for(
    config: &NetworkConfig,
    environment: &Environment,
    metadata: &[SocketAddrV4],
    templates: &Templates,
) -> Result<String, TemplateError> {
    policy_of(&HostInterfaces::of(config, environment), metadata, true, templates)
}

/// The text for these interfaces. With `wildcards` it also covers all others that could face the host.
pub(crate) fn policy_of(
    interfaces: &HostInterfaces,
    metadata: &[SocketAddrV4],
    wildcards: bool,
    templates: &Templates,
) -> Result<String, TemplateError> {
    let listener =
        |at: &SocketAddrV4| Listener { address: Some(*at.ip()).filter(|ip| !ip.is_unspecified()), port: at.port() };
    let host_interfaces = interfaces.iter().map(|(name, sources)| {
        let of_family = |ipv6| match sources {
            Some(sources) => sources.iter().filter(|one| one.addr().is_ipv6() == ipv6).copied().map(Some).collect(),
            None => vec![None],
        };
        Interface { name, ipv4_sources: of_family(false), ipv6_sources: of_family(true) }
    });
    let (metadata_listeners, host_interfaces) = (metadata.iter().map(listener).collect(), host_interfaces.collect());
    let context = PolicyContext { metadata_listeners, host_interfaces, wildcards, bridged: interfaces.are_bridged() };
    let text = templates.render(TEMPLATE, context)?;
    proof::policy_file(&text, interfaces, metadata, wildcards).map_err(|hole| TemplateError {
        file: TEMPLATE.into(),
        line: 0,
        fault: format!("breaks the isolation policy: {hole}"),
    })?;
    Ok(text)
}
