//! The network around a host's address. A bridged interface is in its prefix's segment. A routed one has a
//! point-to-point link (/31, /127), with the lower address for the DPU and the upper one for the host.

use std::net::IpAddr;

use ipnet::IpNet;

use super::prefixes::{Usable, after, gateway_of};
use crate::records::{Host, Instance, InstanceInterface, UpdateStage, Virtualization, Vpc, VpcPrefix};

/// How hosts are attached to a prefix.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Attachment {
    /// They share a segment of a bridged VPC.
    Bridged,
    /// They share a segment of a routed VPC, in which DPUs have an address beside the gateway's.
    RoutedSegment,
    /// Each has a link of its own.
    Link,
}

impl Attachment {
    /// How interfaces are attached to this prefix of a VPC.
    pub fn of(vpc: &Vpc, prefix: &VpcPrefix) -> Self {
        match (vpc.virtualization, &prefix.name) {
            (Virtualization::Etv, _) => Self::Bridged,
            (Virtualization::Fnn, Some(_)) => Self::RoutedSegment,
            (Virtualization::Fnn, None) => Self::Link,
        }
    }

    /// Which addresses of the prefix hosts can have.
    pub fn usable(self, prefix: IpNet) -> Usable {
        match self {
            Self::Link => Usable::LinkEnds,
            shared => Usable::Hosts { without: gateway_of(prefix).into_iter().chain(shared.svi(prefix)).collect() },
        }
    }

    /// The DPUs' address beside the gateway's, if they need one.
    pub fn svi(self, prefix: IpNet) -> Option<IpAddr> {
        gateway_of(prefix).and_then(after).filter(|_| self == Self::RoutedSegment)
    }
}

/// The point-to-point link of a host's address. It starts with the DPU's address.
fn link_of(address: IpAddr) -> IpNet {
    let length = if address.is_ipv4() { 31 } else { 127 };
    IpNet::new_assert(address, length).trunc()
}

/// The links that are generated for interfaces on prefixes of routed VPCs.
pub fn generated_links(interfaces: &[InstanceInterface]) -> impl Iterator<Item = IpNet> {
    let routed = interfaces.iter().filter(|one| one.vrf_loopback.is_some() && !one.in_added_segment);
    routed.flat_map(InstanceInterface::addresses).map(link_of)
}

/// Links of an instance that are about to come or go: all while its host is on the admin network, otherwise those that
/// a network update adds, and once that is promoted those that it removes.
pub fn changing_links(host: &Host, instance: &Instance) -> Vec<IpNet> {
    let current: Vec<IpNet> = generated_links(&instance.interfaces).collect();
    let update = instance.network_update.as_ref();
    let update = update.filter(|update| !host.use_admin_network || update.stage == UpdateStage::Promoted);
    let mut changing = if host.use_admin_network { current.clone() } else { Vec::new() };
    for link in update.iter().flat_map(|update| generated_links(&update.interfaces)) {
        if !current.contains(&link) && !changing.contains(&link) {
            changing.push(link);
        }
    }
    changing
}

/// The network around a host's address, as the host sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HostSide {
    /// The host's address.
    pub address: IpAddr,
    /// Address of the DPU, with the length of `prefix`.
    pub gateway: IpNet,
    /// Its second address in a segment of a routed VPC, likewise.
    pub svi: Option<IpNet>,
    /// Prefix of the link.
    pub prefix: IpNet,
    /// The host's part of it.
    pub host: IpNet,
}

/// The networks around the addresses of an interface, IPv4 first; none if it is in another VPC.
pub fn host_sides(vpc: &Vpc, interface: &InstanceInterface) -> Vec<HostSide> {
    let Some(segment) = vpc.prefixes.iter().find(|prefix| prefix.id == interface.prefix) else { return Vec::new() };
    let attachment = Attachment::of(vpc, segment);
    let on_link = |address| {
        let link = link_of(address);
        HostSide { address, gateway: link, svi: None, prefix: link, host: link }
    };
    let in_segment = |(address, prefix): (IpAddr, IpNet)| {
        let with_length = |own| IpNet::new_assert(own, prefix.prefix_len());
        let gateway = with_length(gateway_of(prefix).unwrap_or_else(|| prefix.addr()));
        HostSide { address, gateway, svi: attachment.svi(prefix).map(with_length), prefix, host: address.into() }
    };
    match attachment {
        Attachment::Link => interface.addresses().map(on_link).collect(),
        Attachment::Bridged | Attachment::RoutedSegment => {
            interface.addresses().zip(segment.nets()).map(in_segment).collect()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{super::prefixes::is_host_end, *};

    #[test]
    fn a_link_starts_with_the_dpus_address() {
        for (host, link, end) in [
            ("10.0.1.1", "10.0.1.0/31", true),
            ("10.0.1.0", "10.0.1.0/31", false),
            ("10.0.1.255", "10.0.1.254/31", true),
            ("2001:db8::5", "2001:db8::4/127", true),
        ] {
            let host = host.parse().unwrap();
            assert_eq!((link_of(host).to_string().as_str(), is_host_end(host)), (link, end));
        }
    }
}
