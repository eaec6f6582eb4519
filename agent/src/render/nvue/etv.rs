//! ETV: the host's networks are bridges in the default VRF.

use serde::Serialize;

use super::{
    acl::Acl,
    file::{ProvedText, text},
    lists::Lists,
    numbers::Numbers,
    port_name, svi_name,
    values::{Base, Metadata, PrefixRule, base, port_index, prefix_rules},
};
use crate::render::{
    Environment, Templates,
    config::{Network, NetworkConfig},
    error::RenderError,
    names::METADATA_ADDRESS,
    proof,
};

#[derive(Serialize)]
struct Etv<'a> {
    #[serde(flatten)]
    base: Base<'a>,
    tenant: bool,
    ports: Vec<EtvPort>,
    host_peers: Vec<String>,
    anycast: Vec<PrefixRule>,
    kept_interfaces: Vec<KeptInterface>,
    after_kept_interfaces: u32,
    acls: Vec<Acl>,
}

#[derive(Serialize)]
struct EtvPort {
    name: String,
    vlan: u32,
    svi: String,
    vni: Option<u32>,
    gateways: Vec<String>,
    route: Option<String>,
    inbound: Vec<String>,
    outbound: Vec<String>,
}

#[derive(Serialize)]
struct KeptInterface {
    number: u32,
    interface: String,
}

pub(super) fn render(
    config: &NetworkConfig,
    environment: &Environment,
    templates: &Templates,
) -> Result<ProvedText, RenderError> {
    let tenant = config.network == Network::Tenant;
    let metadata = environment.metadata_interface();
    let metadata = metadata.map(|interface| Metadata { interface, address: METADATA_ADDRESS, vrf: None });
    let Lists { acls, attached, .. } = Lists::of(config)?;
    let mut kept = Numbers::new("FORGE_TO_UNDERLAY", 1, 65534);
    let mut kept_interfaces = Vec::new();
    let mut ports = Vec::new();
    for ((position, port), attached) in config.ports.iter().enumerate().zip(attached) {
        // A parsed ETV port always has a VLAN.
        let vlan = port.vlan.unwrap_or_default();
        let svi = svi_name(vlan);
        let number = kept.from(port_index(position)).take()?;
        kept_interfaces.push(KeptInterface { number, interface: svi.clone() });
        ports.push(EtvPort {
            name: port_name(port, environment),
            vlan,
            svi,
            vni: config.bridged_vni(port),
            gateways: port.gateways(),
            route: port.route.as_ref().map(|route| route.cidr(None)),
            inbound: attached.inbound,
            outbound: attached.outbound,
        });
    }
    let gateway = config.intercept.gateway();
    let host_peers = config.ports.iter().filter_map(|port| port.address.map(Into::into)).chain(gateway);
    let context = Etv {
        base: base(config, environment, metadata)?,
        tenant,
        ports,
        host_peers: host_peers.map(|address| address.to_string()).collect(),
        anycast: prefix_rules("dpu_from_instance", &config.anycast_site_prefixes, true, 1000, false)?,
        kept_interfaces,
        after_kept_interfaces: kept.from(1000).take()?,
        acls,
    };
    text(templates, "nvue/etv.nv.j2", context, &|root| proof::configured(root, config, environment, &[]))
}
