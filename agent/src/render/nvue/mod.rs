//! NVUE's file: computes the templates' values and converts the result to YAML.

mod acl;
mod etv;
mod fnn;
mod isolated;
mod lists;
mod numbers;
mod security;

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use serde::Serialize;

use super::{
    Environment, NetworkConfig, RenderError, TemplateError, Templates, Underlay,
    config::{Port, Prefix, Virtualization},
    dhcp::{Ipv6Network, ipv6_networks},
    marks::TemplateLine,
    names::{port_name, svi_name},
    proof, statements,
};
use crate::lint::{self, Fault, LintError, Node};

pub(super) use isolated::isolated;

/// The address of the metadata service's gateway, on HBN's side of the link to it.
const METADATA_ADDRESS: &str = "169.254.169.253/30";
/// Each port has ten numbers in route maps, so that a rule's number shows its port.
const PORT_STEP: usize = 10;

/// NVUE's file for a configuration.
pub(super) fn render(
    config: &NetworkConfig,
    environment: &Environment,
    templates: &Templates,
) -> Result<String, RenderError> {
    match config.virtualization {
        Virtualization::Etv => etv::render(config, environment, templates),
        Virtualization::Fnn => fnn::render(config, environment, templates),
    }
}

fn prove(root: &Node, config: &NetworkConfig, environment: &Environment) -> Result<(), String> {
    let vrfs = if config.virtualization == Virtualization::Fnn { fnn::allowed_vrfs(config) } else { Vec::new() };
    proof::configured(root, config, environment, &vrfs)
}

/// The settings of a file for `nv config replace`.
pub struct NvueFile(Node);

impl NvueFile {
    /// Reads a file.
    ///
    /// # Errors
    /// What the lint finds in it.
    pub fn read(text: &str) -> Result<Self, LintError> {
        lint::read(text).map(Self)
    }

    /// Proves that the file keeps the walls of a configuration, as the rendering does with every file.
    ///
    /// # Errors
    /// What would pass.
    pub fn prove_walls(&self, config: &NetworkConfig, environment: &Environment) -> Result<(), String> {
        prove(&self.0, config, environment)
    }
}

/// Renders a template to statements, and those to NVUE's YAML, which must parse back to the same settings and pass the
/// lint and the proof of the walls.
fn text(
    templates: &Templates,
    template: &str,
    context: impl Serialize,
    prove: &dyn Fn(&Node) -> Result<(), String>,
) -> Result<String, RenderError> {
    let statements = templates.render(template, context)?;
    let root = statements::read(&statements).map_err(|error| {
        let fault = error.to_string();
        located(template, error.place, fault)
    })?;
    let (meant, text) = (fingerprint(&root), document(&root));
    // The tree of a large configuration takes much of the agent's memory, so there is only one at a time.
    drop(root);
    match lint::read(&text) {
        Ok(read) if fingerprint(&read) == meant => {
            prove(&read).map_err(|hole| located(template, None, format!("breaks the site's walls: {hole}")))?;
            Ok(text)
        }
        Ok(_) => Err(RenderError::ReadsOtherwise { template: template.into() }),
        Err(error) => {
            let shown = error.faults.iter().take(lint::SHOWN);
            let fault =
                |fault: &Fault| located(template, statements::place(&statements, &fault.path), fault.to_string());
            let more = error.faults.len().saturating_sub(lint::SHOWN);
            Err(RenderError::Lint { faults: shown.map(fault).collect(), more })
        }
    }
}

fn fingerprint(root: &Node) -> u64 {
    let mut hash = DefaultHasher::new();
    root.hash(&mut hash);
    hash.finish()
}

/// An error at the template line that caused it, or else in the root template.
fn located(root: &str, place: Option<TemplateLine>, fault: String) -> TemplateError {
    let (file, line) = place.map_or((root.into(), 0), |place| (place.template, place.line));
    TemplateError { file, line, fault }
}

/// The file that `nv config replace` reads: a header, and all settings.
fn document(root: &Node) -> String {
    let mut text = String::from(
        "- header:\n    model: VX\n    nvue-api-version: nvue_v1\n    rev-id: 1.0\n    version: Cumulus Linux 5.6.0\n- set:\n",
    );
    root.write_yaml(&mut text, 2);
    text
}

/// Values for all types of networks.
#[derive(Serialize)]
struct Base<'a> {
    asn: u32,
    loopback: String,
    uplinks: Vec<String>,
    metadata: Option<Metadata>,
    intercept: InterceptView,
    route_servers: Vec<String>,
    evpn_on_uplinks: bool,
    nvue_rest: bool,
    quarantined: bool,
    stateful_acls: bool,
    password: Option<&'a str>,
    tenant_asn: String,
    ipv6_networks: Vec<Ipv6Network>,
}

#[derive(Serialize)]
struct Metadata {
    interface: String,
    address: &'static str,
    vrf: Option<String>,
}

#[derive(Serialize)]
struct InterceptView {
    vtep: Option<String>,
    bridge: Option<String>,
    bridging: Option<BridgingView>,
    accepted: Vec<PrefixRule>,
    accepted_ipv6: Vec<PrefixRule>,
}

#[derive(Serialize)]
struct BridgingView {
    port: String,
    own: String,
    gateway: String,
}

/// A numbered prefix of a prefix list.
#[derive(Debug, PartialEq, Eq, Serialize)]
struct PrefixRule {
    number: u32,
    prefix: String,
    /// Matches only this prefix, not longer ones in it.
    exact: bool,
}

/// The values that both types of networks share.
fn base<'a>(
    config: &'a NetworkConfig,
    environment: &'a Environment,
    metadata: Option<Metadata>,
) -> Result<Base<'a>, RenderError> {
    let Underlay { asn, loopback, route_servers, password, .. } = &config.underlay;
    let intercept = &config.intercept;
    let public = |v4| prefix_rules("traffic intercept", &intercept.public_prefixes, v4, 1, true);
    Ok(Base {
        asn: *asn,
        loopback: loopback.to_string(),
        uplinks: environment.uplinks(),
        metadata,
        intercept: InterceptView {
            vtep: intercept.vtep.map(|vtep| vtep.to_string()),
            bridge: intercept.bridging.as_ref().map(|bridging| bridging.bridge.to_string()),
            bridging: intercept.bridging.as_ref().map(|bridging| BridgingView {
                port: format!("{}_{}", bridging.port, environment.port_suffix()),
                own: bridging.own.clone(),
                gateway: bridging.gateway.to_string(),
            }),
            accepted: public(true)?,
            accepted_ipv6: public(false)?,
        },
        route_servers: route_servers.iter().map(ToString::to_string).collect(),
        evpn_on_uplinks: route_servers.is_empty(),
        nvue_rest: environment.nvue_rest,
        quarantined: config.quarantined,
        stateful_acls: config.stateful_acls && config.security_groups.iter().any(|group| group.stateful_egress),
        password: password.as_ref().map(|password| password.reveal()),
        ipv6_networks: ipv6_networks(config, environment)?,
        tenant_asn: config.routing.tenant_asn.map_or_else(|| "external".into(), |asn| asn.to_string()),
    })
}

/// Numbers the prefixes of one family.
fn prefix_rules<'a>(
    list: &str,
    prefixes: impl IntoIterator<Item = &'a Prefix>,
    v4: bool,
    first: u32,
    exact: bool,
) -> Result<Vec<PrefixRule>, RenderError> {
    let mut numbers = numbers::Numbers::new(list, first, 65533);
    let of_family = prefixes.into_iter().filter(|prefix| prefix.is_v4() == v4);
    of_family.map(|prefix| Ok(PrefixRule { number: numbers.take()?, prefix: prefix.cidr(None), exact })).collect()
}

fn ipv4_gateway(port: &Port) -> Option<String> {
    Some(port.gateway.as_ref()?.cidr(port.subnet.as_ref().and_then(Prefix::length)))
}

/// The gateway addresses of a port, IPv4 first.
fn gateways(port: &Port) -> Vec<String> {
    let v6 = port.ipv6.as_ref().and_then(|ipv6| ipv6.gateway.as_ref());
    ipv4_gateway(port).into_iter().chain(v6.map(|gateway| gateway.cidr(None))).collect()
}

/// The number of a port's first rule.
fn port_index(position: usize) -> u32 {
    u32::try_from((position + 1) * PORT_STEP).unwrap_or(u32::MAX)
}
