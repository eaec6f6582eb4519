//! Arithmetic on prefixes: which of their addresses a host can have.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use ipnet::IpNet;

/// Which addresses of a prefix can be allocated.
pub enum Usable {
    /// All host addresses, except those of the DPUs themselves.
    Hosts {
        /// Those of the DPUs.
        without: Vec<IpAddr>,
    },
    /// The host's end of point-to-point links (/31, /127).
    LinkEnds,
}

impl Usable {
    /// How many addresses of `prefix` can be allocated, or the highest number for more.
    pub fn capacity(&self, prefix: IpNet) -> u64 {
        let bits = prefix.max_prefix_len() - prefix.prefix_len();
        let all = 1_u128.checked_shl(bits.into()).unwrap_or(u128::MAX);
        let usable = match self {
            Self::Hosts { without } => {
                let ends = [prefix.network(), prefix.broadcast()];
                let spare = ends.iter().filter(|end| !is_host_address(prefix, **end)).count();
                let own = without.iter().filter(|own| is_host_address(prefix, **own)).count();
                all.saturating_sub((spare + own) as u128)
            }
            Self::LinkEnds => all / 2,
        };
        u64::try_from(usable).unwrap_or(u64::MAX)
    }

    /// Whether this address of `prefix` can be allocated.
    pub fn allows(&self, prefix: IpNet, address: IpAddr) -> bool {
        match self {
            Self::Hosts { without } => !without.contains(&address) && is_host_address(prefix, address),
            Self::LinkEnds => prefix.contains(&address) && is_host_end(address),
        }
    }
}

/// The next higher address, if there is one.
pub fn after(address: IpAddr) -> Option<IpAddr> {
    match address {
        IpAddr::V4(address) => address.to_bits().checked_add(1).map(|bits| Ipv4Addr::from_bits(bits).into()),
        IpAddr::V6(address) => address.to_bits().checked_add(1).map(|bits| Ipv6Addr::from_bits(bits).into()),
    }
}

/// The gateway: the first host address of a prefix. In IPv6, the prefix's own address is the subnet-router anycast
/// address.
pub fn gateway_of(prefix: IpNet) -> Option<IpAddr> {
    prefix.hosts().find(|address| is_host_address(prefix, *address))
}

/// Whether the address is the upper one of its point-to-point link, which is the host's.
pub(super) fn is_host_end(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => address.to_bits() & 1 == 1,
        IpAddr::V6(address) => address.to_bits() & 1 == 1,
    }
}

/// Whether prefixes share addresses.
pub fn overlap(one: &IpNet, other: &IpNet) -> bool {
    one.contains(other) || other.contains(one)
}

/// Whether a host can have the address: it is in the prefix, and neither the network nor the broadcast address.
pub fn is_host_address(prefix: IpNet, address: IpAddr) -> bool {
    let spare = match prefix {
        IpNet::V4(net) => net.prefix_len() >= 31,
        IpNet::V6(net) => net.prefix_len() >= 127,
    };
    prefix.contains(&address) && (spare || (address != prefix.network() && address != prefix.broadcast()))
}
