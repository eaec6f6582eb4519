//! One connection of a server: whether its tenants want it, and what the DPUs do with it.

use std::{fmt, net::IpAddr};

use ipnet::IpNet;
use proto::site::SecurityRule;

use crate::{
    packets::{Packet, Service},
    plane::Port,
    site::Site,
    world::tenants::{Server, Tenants},
};

/// One end of a connection.
#[derive(Clone, Copy)]
pub(super) struct End<'a> {
    /// `None` for an address outside the site.
    pub(super) server: Option<&'a Server>,
    pub(super) address: IpAddr,
}

/// A packet on its way between two ends.
#[derive(Clone, Copy)]
pub(super) struct Flow<'a> {
    pub(super) from: End<'a>,
    pub(super) to: End<'a>,
    service: Service,
    packet: Packet,
    is_reply: bool,
}

/// Why a packet does not arrive.
pub(super) struct Obstacle {
    /// The indexes of the hosts whose DPUs are the cause.
    pub(super) hosts: Vec<usize>,
    pub(super) text: String,
}

impl Obstacle {
    fn on_dpu(server: &Server, what: &str) -> Self {
        Self { hosts: vec![server.at], text: format!("the DPU of host-{} {what}", server.at + 1) }
    }
}

impl<'a> Flow<'a> {
    pub(super) fn new(from: End<'a>, to: End<'a>, service: Service) -> Self {
        Self { from, to, service, packet: Packet::first(from.address, to.address, service), is_reply: false }
    }

    pub(super) fn reply(&self) -> Self {
        Self { from: self.to, to: self.from, service: self.service, packet: self.packet.reply(), is_reply: true }
    }

    pub(super) fn servers(&self) -> impl Iterator<Item = &'a Server> {
        self.from.server.into_iter().chain(self.to.server)
    }

    /// Whether it goes to a VPC that is no peer.
    pub(super) fn crosses_vpcs(&self, tenants: &Tenants) -> bool {
        let Some((from, to)) = self.from.server.zip(self.to.server) else { return false };
        from.tenant != to.tenant || (from.vpc != to.vpc && !tenants.are_peers(&from.tenant, &from.vpc, &to.vpc))
    }

    /// Whether the tenants have asked for it to pass, as docs/networks.md explains their requests.
    pub(super) fn is_wanted(&self, tenants: &Tenants) -> bool {
        !self.crosses_vpcs(tenants)
            && self.is_wanted_by(tenants, self.from, "egress")
            && self.is_wanted_by(tenants, self.to, "ingress")
    }

    fn is_wanted_by(&self, tenants: &Tenants, end: End<'_>, direction: &str) -> bool {
        let Some(group) = end.server.and_then(|server| tenants.group_of(server)) else { return true };
        match group.rules.iter().find(|rule| rule.direction == direction && self.matches(rule)) {
            Some(rule) => rule.action == "permit",
            None => group.stateful_egress && self.is_reply && direction == "ingress",
        }
    }

    fn matches(&self, rule: &SecurityRule) -> bool {
        (rule.protocol == "any" || rule.protocol == self.service.protocol)
            && has_address(&rule.source, self.from.address)
            && has_address(&rule.destination, self.to.address)
            && has_port(&rule.destination_ports, self.packet.destination_port)
    }

    /// Sends the packet through the DPUs. The site's switches are taken to route to and from the outside.
    pub(super) fn send(&self, site: &Site) -> Result<(), Obstacle> {
        let mut passed = Vec::new();
        for (end, is_sender) in [(self.from, true), (self.to, false)] {
            let Some(server) = end.server else { continue };
            let port = open_port(site, server, end.address)?;
            let filter = if is_sender { &port.from_host } else { &port.to_host };
            if let Some(list) = filter.dropping_list(&self.packet) {
                return Err(Obstacle::on_dpu(server, &format!("drops it in the list `{list}`")));
            }
            passed.push(port);
        }
        match passed[..] {
            [from, to] if !from.has_route_to(to) => Err(Obstacle {
                hosts: self.servers().map(|server| server.at).collect(),
                text: "their DPUs share no VNI and no route".to_owned(),
            }),
            _ => Ok(()),
        }
    }
}

pub(super) fn open_port<'s>(site: &'s Site, server: &Server, address: IpAddr) -> Result<&'s Port, Obstacle> {
    let planes = site.dpus.iter().filter(|dpu| dpu.host == server.at).flat_map(|dpu| dpu.hbn.planes());
    match planes
        .flat_map(|plane| &plane.ports)
        .find(|port| port.address == address || port.public_addresses.contains(&address))
    {
        None => Err(Obstacle::on_dpu(server, "has no port for the server's address")),
        Some(port) if port.is_down => Err(Obstacle::on_dpu(server, "keeps the host's port down")),
        Some(port) => Ok(port),
    }
}

fn has_address(prefix: &str, address: IpAddr) -> bool {
    prefix.is_empty() || prefix.parse::<IpNet>().is_ok_and(|prefix| prefix.contains(&address))
}

fn has_port(ports: &str, port: u16) -> bool {
    let (first, last) = ports.split_once('-').unwrap_or((ports, ports));
    match (first.parse::<u16>(), last.parse::<u16>()) {
        (Ok(first), Ok(last)) => (first..=last).contains(&port),
        _ => ports.is_empty(),
    }
}

impl fmt::Display for Flow<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = |end: End<'_>| end.server.map_or_else(|| "the outside".to_owned(), Server::title);
        let kind = if self.is_reply { "the reply of " } else { "" };
        write!(f, "{kind}{} from {} to {}", self.service, name(self.from), name(self.to))
    }
}
