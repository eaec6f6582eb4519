//! Whether an instance may reach another one or an address, and by which rule of whom.

use std::{
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
};

use fleet::{
    HostRecord, InstanceId, SiteCache,
    network::{Destination, HostPort, Verdict, boot_rules, reach, reach_back},
};
use proto::site;
use traffic::{Packet, Protocol};

use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    error::{OpError, invalid},
};

/// The first port that clients choose for themselves.
const CLIENT_PORT: u16 = 49152;

impl Operations {
    /// Follows a packet and its reply through the desired configuration.
    pub async fn explain_reach(&self, caller: &Caller, request: site::ReachRequest) -> Result<site::Reach, OpError> {
        caller.require(Permission::Read)?;
        let cache = self.store.cached().await?;
        let source = optional_address("source", &request.source)?;
        let sender = host_of(&cache, "instance_id", &request.instance_id)?;
        if request.protocol == "infiniband" {
            return self
                .reach_over_infiniband(&cache, [&sender, &*host_of(&cache, "destination", &request.destination)?]);
        }
        let address = request.destination.parse::<types::Address>().ok().map(|address| address.0);
        let is_special =
            |to: IpAddr| to.is_loopback() || to.is_unspecified() || to.is_multicast() || to == Ipv4Addr::BROADCAST;
        if address.is_some_and(is_special) {
            return Err(invalid("destination", "must be a unicast address outside the host"));
        }
        let receiver = match address {
            Some(address) => cache.holder_of(address).or_else(|| cache.host_of_public_address(address)),
            None => Some(host_of(&cache, "destination", &request.destination)?),
        };
        let ipv6 = address.or(source).map_or(request.ipv6, |address| address.is_ipv6());
        if source.is_some_and(|source| source.is_ipv6() != ipv6) || (request.ipv6 && !ipv6) {
            return Err(invalid("destination", "source and destination have to be both IPv4 or both IPv6"));
        }
        let (protocol, source_port, destination_port) = transport(&request, ipv6)?;

        let networks = cache.networks();
        // During a rollout, each has its own.
        let configs = [self.config_of(&sender)?, self.config_of(receiver.as_ref().unwrap_or(&sender))?];
        let [senders, receivers] =
            [(Some(&sender), &configs[0]), (receiver.as_ref(), &configs[1])].map(|(record, config)| {
                let settings = &*config.network;
                let Some((record, instance)) = record.and_then(|one| Some((one, one.instance.as_ref()?))) else {
                    return Vec::new();
                };
                let (vpcs, groups) = networks.of(instance);
                let opened =
                    self.boot_service().map(|boot| boot_rules(settings, record, boot.url())).unwrap_or_default();
                let ports = HostPort::all_of(settings, record, &vpcs, &groups);
                let pools = Vec::from_iter(config.servers.public_pools.prefixes().map(|(_, prefix)| prefix.into()));
                ports.into_iter().map(|port| port.with_boot_rules(&opened).with_public_pools(&pools)).collect()
            });
        let lacks = |record: &HostRecord| {
            let family = if ipv6 { "IPv6" } else { "IPv4" };
            OpError::FailedPrecondition(format!("the instance on {} has no {family} interface", record.host.name))
        };
        let destinations = address.into_iter().chain(receivers.iter().filter_map(|to| to.address(ipv6)));
        let destinations: Vec<IpAddr> = destinations.take(if address.is_some() { 1 } else { usize::MAX }).collect();
        // Of several interfaces, the one with the source address, else the first two that share a VPC or a peering.
        let own = senders.iter().filter_map(|from| Some((from, from.address(ipv6)?)));
        let pairs = own.flat_map(|(from, own)| destinations.iter().map(move |to| (from, own, *to)));
        let has_source =
            |from: &HostPort<'_>, own| source.is_some_and(|source| source == own || from.has_public_address(source));
        let chosen = pairs.min_by_key(|(from, own, to)| (!has_source(from, *own), !from.is_near(*to)));
        let Some((from, own, destination)) = chosen else {
            return Err(lacks(receiver.as_ref().filter(|_| destinations.is_empty()).unwrap_or(&sender)));
        };
        let to = Destination::of(destination, &receivers, networks.vpcs());
        let packet = Packet { source: source.unwrap_or(own), destination, protocol, source_port, destination_port };
        let Verdict { permitted, layer, reason } = reach(from, to, &packet);
        let back = permitted.then(|| reach_back(from, to, &packet));
        let is_answered = matches!(to, Destination::Elsewhere) && back.as_ref().is_some_and(|back| back.permitted);
        let needs_route_back = is_answered && !from.has_public_address(packet.source);
        Ok(site::Reach {
            replies_need: if needs_route_back {
                from.replies_need(destination).unwrap_or_default()
            } else {
                String::new()
            },
            permitted,
            layer: layer.as_str().to_owned(),
            reason,
            packet: packet.to_string(),
            replies_permitted: back.as_ref().is_some_and(|back| back.permitted),
            replies_reason: back.map(|back| back.reason).unwrap_or_default(),
        })
    }
}

fn optional_address(field: &str, text: &str) -> Result<Option<IpAddr>, OpError> {
    let parsed = Some(text).filter(|text| !text.is_empty()).map(str::parse::<types::Address>).transpose();
    parsed.map(|parsed| parsed.map(|address| address.0)).map_err(|_| invalid(field, "is not an IP address"))
}

fn host_of(cache: &SiteCache, field: &str, instance: &str) -> Result<Arc<HostRecord>, OpError> {
    let id: InstanceId = instance.parse().map_err(|error| invalid(field, error))?;
    let record = cache.host_of_instance(id).and_then(|host| cache.host(&host));
    record.ok_or_else(|| OpError::NotFound(format!("there is no instance {id}")))
}

/// The protocol and the two ports of the packet that a request asks about.
fn transport(request: &site::ReachRequest, ipv6: bool) -> Result<(Protocol, u16, u16), OpError> {
    match (request.protocol.as_str(), u16::try_from(request.port)) {
        ("icmp", Ok(0)) => Ok((Protocol::icmp(ipv6), 0, 0)),
        ("icmp", _) => Err(invalid("port", "ICMP has no ports")),
        ("tcp", Ok(port @ 1..)) => Ok((Protocol::TCP, CLIENT_PORT, port)),
        ("udp", Ok(port @ 1..)) => Ok((Protocol::UDP, CLIENT_PORT, port)),
        ("tcp" | "udp", _) => Err(invalid("port", "must be 1 to 65535")),
        _ => Err(invalid("protocol", "must be tcp, udp or icmp, or infiniband")),
    }
}
