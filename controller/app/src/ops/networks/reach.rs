//! Whether an instance or a client outside may reach an instance or an address, and by which rule of whom.

use std::{
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
};

use fleet::{
    HostRecord, InstanceId, Networks, SiteCache,
    network::{Destination, HostPort, Verdict, boot_rules, reach, reach_back, reach_from_outside},
};
use proto::site;
use traffic::{Packet, Protocol};

use crate::{
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::{OpError, invalid},
    },
    rollout::FleetConfig,
};

/// The first port that clients choose for themselves.
const CLIENT_PORT: u16 = 49152;

/// What a request asks about, apart from its sender.
struct Question {
    source: Option<IpAddr>,
    /// The request names this destination, and no instance.
    address: Option<IpAddr>,
    receiver: Option<Arc<HostRecord>>,
    ipv6: bool,
    protocol: Protocol,
    source_port: u16,
    destination_port: u16,
}

impl Question {
    fn of(cache: &SiteCache, request: &site::ReachRequest) -> Result<Self, OpError> {
        let source = optional_address("source", &request.source)?;
        let address = request.destination.parse::<types::Address>().ok().map(|address| address.0);
        if address.is_some_and(is_special) {
            return Err(invalid("destination", "must be a unicast address outside the host"));
        }
        let receiver = match address {
            Some(address) => holder_of(cache, address),
            None => Some(host_of(cache, "destination", &request.destination)?),
        };
        let ipv6 = address.or(source).map_or(request.ipv6, |address| address.is_ipv6());
        if source.is_some_and(|source| source.is_ipv6() != ipv6) || (request.ipv6 && !ipv6) {
            return Err(invalid("destination", "source and destination have to be both IPv4 or both IPv6"));
        }
        let (protocol, source_port, destination_port) = transport(request, ipv6)?;
        Ok(Self { source, address, receiver, ipv6, protocol, source_port, destination_port })
    }

    fn packet(&self, source: IpAddr, destination: IpAddr) -> Packet {
        let Self { protocol, source_port, destination_port, .. } = *self;
        Packet { source, destination, protocol, source_port, destination_port }
    }

    fn lacks_interface(&self, record: &HostRecord) -> OpError {
        let family = if self.ipv6 { "IPv6" } else { "IPv4" };
        OpError::FailedPrecondition(format!("the instance on {} has no {family} interface", record.host.name))
    }
}

impl Operations {
    /// Follows a packet and its reply through the desired configuration.
    pub async fn explain_reach(&self, caller: &Caller, request: site::ReachRequest) -> Result<site::Reach, OpError> {
        caller.require(Permission::Read)?;
        let cache = self.store.cached().await?;
        let sender = match optional_address("source", &request.source)? {
            Some(source) if request.instance_id.is_empty() => match holder_of(&cache, source) {
                Some(holder) => holder,
                None => {
                    let question = Question::of(&cache, &request)?;
                    return Ok(with_doubt(
                        self.reach_from_outside(&cache, source, &question)?,
                        question.receiver.iter(),
                    ));
                }
            },
            _ => host_of(&cache, "instance_id", &request.instance_id)?,
        };
        if request.protocol == "infiniband" {
            return self
                .reach_over_infiniband(&cache, [&sender, &*host_of(&cache, "destination", &request.destination)?]);
        }
        let question = Question::of(&cache, &request)?;
        let answer = self.reach_from_instance(&cache, &sender, &question)?;
        Ok(with_doubt(answer, question.receiver.iter().chain([&sender])))
    }

    fn reach_from_instance(
        &self,
        cache: &SiteCache,
        sender: &HostRecord,
        question: &Question,
    ) -> Result<site::Reach, OpError> {
        let Question { source, ipv6, .. } = *question;
        let networks = cache.networks();
        let receiver = question.receiver.as_deref();
        // During a rollout, each has its own.
        let senders_config = self.config_of(sender)?;
        let receivers_config = self.config_of(receiver.unwrap_or(sender))?;
        let senders = self.ports_of(sender, &senders_config, &networks);
        let receivers = receiver.map(|record| self.ports_of(record, &receivers_config, &networks)).unwrap_or_default();
        let destinations: Vec<IpAddr> = match question.address {
            Some(address) => vec![address],
            None => receivers.iter().filter_map(|to| to.address(ipv6)).collect(),
        };
        if destinations.is_empty() {
            return Err(question.lacks_interface(receiver.unwrap_or(sender)));
        }
        // Of several interfaces, the one with the source address, else the first two that share a VPC or a peering.
        let own = senders.iter().filter_map(|from| Some((from, from.address(ipv6)?)));
        let pairs = own.flat_map(|(from, own)| destinations.iter().map(move |to| (from, own, *to)));
        let has_source =
            |from: &HostPort<'_>, own| source.is_some_and(|source| source == own || from.has_public_address(source));
        let chosen = pairs.min_by_key(|(from, own, to)| (!has_source(from, *own), !from.is_near(*to)));
        let Some((from, own, destination)) = chosen else { return Err(question.lacks_interface(sender)) };

        let to = Destination::of(destination, &receivers, networks.vpcs());
        let packet = question.packet(source.unwrap_or(own), destination);
        let mut answer = answer(&packet, reach(from, to, &packet), || reach_back(from, to, &packet));
        if answer.replies_permitted && matches!(to, Destination::Elsewhere) && !from.has_public_address(packet.source) {
            answer.replies_need = from.replies_need(destination).unwrap_or_default();
        }
        Ok(answer)
    }

    /// An instance that is named as the destination stands for its first public address.
    fn reach_from_outside(
        &self,
        cache: &SiteCache,
        source: IpAddr,
        question: &Question,
    ) -> Result<site::Reach, OpError> {
        let networks = cache.networks();
        let in_vpc = matches!(Destination::of(source, &[], networks.vpcs()), Destination::Vpc(_));
        let pools = &self.rollouts.servers().public_pools;
        let in_pool = matches!(source, IpAddr::V4(source) if pools.pool_of(source).is_some());
        if is_special(source) || in_vpc || in_pool {
            return Err(invalid("source", "is neither the address of an instance, nor that of a client outside"));
        }
        let Some(receiver) = question.receiver.as_deref() else {
            return Err(invalid("destination", "is the address of no instance"));
        };
        let config = self.config_of(receiver)?;
        let ports = self.ports_of(receiver, &config, &networks);
        let public =
            ports.iter().flat_map(HostPort::public_addresses).copied().find(|own| own.is_ipv6() == question.ipv6);
        let private = ports.iter().find_map(|port| port.address(question.ipv6));
        let destination = question.address.or(public).or(private).ok_or_else(|| question.lacks_interface(receiver))?;
        let to = Destination::of(destination, &ports, networks.vpcs());
        let packet = question.packet(source, destination);
        let there = reach_from_outside(to, &packet);
        Ok(answer(&packet, there.clone(), || match to {
            Destination::Port(port) => reach(port, Destination::Elsewhere, &packet.reply()),
            Destination::Vpc(_) | Destination::Elsewhere => there,
        }))
    }

    fn ports_of<'a>(
        &self,
        record: &'a HostRecord,
        config: &'a FleetConfig,
        networks: &'a Networks,
    ) -> Vec<HostPort<'a>> {
        let Some(instance) = &record.instance else { return Vec::new() };
        let (vpcs, groups) = networks.of(instance);
        let opened =
            self.boot_service().map(|boot| boot_rules(&config.network, record, boot.url())).unwrap_or_default();
        let pools = Vec::from_iter(config.servers.public_pools.prefixes().map(|(_, prefix)| prefix.into()));
        let ports = HostPort::all_of(&config.network, record, &vpcs, &groups);
        ports.into_iter().map(|port| port.with_boot_rules(&opened).with_public_pools(&pools)).collect()
    }
}

/// Returns the answer for a packet, with its reply if the packet arrives.
fn answer(packet: &Packet, there: Verdict, back: impl FnOnce() -> Verdict) -> site::Reach {
    let mut answer = site::Reach {
        permitted: there.permitted,
        layer: there.layer.as_str().to_owned(),
        reason: there.reason,
        packet: packet.to_string(),
        ..Default::default()
    };
    if answer.permitted {
        let back = back();
        answer.replies_permitted = back.permitted;
        answer.replies_reason = back.reason;
    }
    answer
}

/// Adds to an answer that a DPU on the way does not run what the database says.
fn with_doubt<'a>(mut answer: site::Reach, mut hosts: impl Iterator<Item = &'a Arc<HostRecord>>) -> site::Reach {
    if let Some(dpu) = hosts.find_map(|record| record.fenced_dpu()) {
        answer.reason +=
            &format!("; but that is only the database's answer, and the fenced DPU {} runs other rules", dpu.name);
    }
    answer
}

fn is_special(address: IpAddr) -> bool {
    address.is_loopback() || address.is_unspecified() || address.is_multicast() || address == Ipv4Addr::BROADCAST
}

/// Returns the host whose instance has a private or public address.
fn holder_of(cache: &SiteCache, address: IpAddr) -> Option<Arc<HostRecord>> {
    cache.holder_of(address).or_else(|| cache.host_of_public_address(address))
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
