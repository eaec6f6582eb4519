//! What a tenant's host may reach on a site with a boot service, whatever its security group says. The site's walls and
//! overrides still apply. Pure.

use std::net::{IpAddr, Ipv4Addr};

use proto::forge::{self, instance_operating_system_config::Variant};
use traffic::{Match, Ports, Protocol};

use super::{port_group::wire_rule, settings::SiteNetwork};
use crate::records::{HostRecord, ImageUrl, SecurityRule, TrafficAction, TrafficDirection};

/// Address of a DPU's metadata service.
const METADATA: Ipv4Addr = Ipv4Addr::new(169, 254, 169, 254);
/// The first port that Linux chooses for a client.
const FIRST_CLIENT_PORT: u16 = 32768;
/// The ports of HTTP and HTTPS, to which mirrors redirect.
const WEB: [u16; 2] = [80, 443];
const DNS: u16 = 53;

/// The rules that precede those of the host's security groups. `boot_url` is the boot service's.
#[must_use]
pub fn boot_rules(site: &SiteNetwork, record: &HostRecord, boot_url: &str) -> Vec<SecurityRule> {
    let mut rules = Vec::new();
    let mut open = |id: &str, request: Match, reply: Match| {
        for (direction, packets) in [(TrafficDirection::Egress, request), (TrafficDirection::Ingress, reply)] {
            rules.push(SecurityRule::of(format!("site-{id}"), direction, TrafficAction::Permit, packets));
        }
    };
    let metadata = to_port(Some(METADATA.into()), Protocol::TCP, 80);
    open("metadata", metadata, metadata.reversed());
    // A boot server that has only a name has to be among the site's services.
    let boot_server = ImageUrl::parse(boot_url).ok();
    match boot_server.as_ref().and_then(|url| Some((url.address()?, url.port()))) {
        Some((address, port)) => {
            let server = to_port(Some(address), Protocol::TCP, port);
            open("boot", server, server.reversed());
        }
        None => site.open_services().for_each(|one| open(&one.id, one.packets(), one.packets().reversed())),
    }
    for request in image_being_installed(record).iter().flat_map(requests_for) {
        let reply = Match { destination_ports: Ports::new(FIRST_CLIENT_PORT, u16::MAX), ..request.reversed() };
        open("installer", request, reply);
    }
    rules
}

/// Adapts a DPU's configuration to a site with a boot service.
pub fn relay_boots(response: &mut forge::ManagedHostNetworkConfigResponse, rules: &[SecurityRule]) {
    let Some(instance) = &mut response.instance else { return };
    response.relay_boot = true;
    // An agent that does not relay would serve the script at every boot.
    if let Some(os) = instance.config.as_mut().and_then(|config| config.os.as_mut()) {
        os.variant.take_if(|variant| matches!(variant, Variant::Ipxe(_) | Variant::Image(_)));
    }
    for group in response.tenant_interfaces.iter_mut().filter_map(|port| port.network_security_group.as_mut()) {
        group.rules.splice(..0, rules.iter().map(wire_rule));
    }
}

/// The image that the site's installer has to download at its tenant's request.
pub(super) fn image_being_installed(record: &HostRecord) -> Option<ImageUrl> {
    record.installation().filter(|installation| installation.requested && installation.is_unfinished())?;
    let instance = record.instance.as_ref().filter(|instance| instance.deletion_requested_at.is_none())?;
    ImageUrl::parse(&instance.image()?.url).ok()
}

/// What a download needs. Where a name leads is not known here.
fn requests_for(url: &ImageUrl) -> Vec<Match> {
    if let Some(address) = url.address() {
        return vec![to_port(Some(address), Protocol::TCP, url.port())];
    }
    let own = Some(url.port()).filter(|port| !WEB.contains(port));
    let tcp = WEB.into_iter().chain(own).chain([DNS]).map(|port| to_port(None, Protocol::TCP, port));
    tcp.chain([to_port(None, Protocol::UDP, DNS)]).collect()
}

/// Packets to a port of one address, or of any IPv4 address.
fn to_port(address: Option<IpAddr>, protocol: Protocol, port: u16) -> Match {
    let destination = address.map_or_else(|| traffic::any_address(false), Into::into);
    Match { protocol: Some(protocol), destination_ports: Ports::new(port, port), ..Match::to(destination) }
}
