//! IP addresses and prefixes.

use std::{
    fmt,
    net::{IpAddr, Ipv4Addr},
    str::FromStr,
};

use ipnet::IpNet;

use super::error::ValueError;

/// An IP address. Zeros that pad the parts of an IPv4 address do not make them octal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Address(pub IpAddr);

impl FromStr for Address {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim();
        let bare = text.strip_prefix('[').and_then(|text| text.strip_suffix(']')).unwrap_or(text);
        let address = ipv4(text).map(IpAddr::V4).or_else(|| bare.parse().ok().map(IpAddr::V6));
        address.map(Self).ok_or_else(|| ValueError::new("is not an IP address"))
    }
}

fn ipv4(text: &str) -> Option<Ipv4Addr> {
    let octet = |part: &str| part.parse::<u8>().ok().filter(|_| part.len() <= 3 && !part.starts_with('+'));
    let octets: Vec<u8> = text.split('.').map(octet).collect::<Option<_>>()?;
    <[u8; 4]>::try_from(octets).ok().map(Ipv4Addr::from)
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A prefix without host bits: an address with a length or a netmask, or a single address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Prefix(IpNet);

impl Prefix {
    /// The network.
    #[must_use]
    pub fn net(self) -> IpNet {
        self.0
    }

    /// Takes the same spellings, but keeps host bits, for callers that check them themselves.
    ///
    /// # Errors
    /// If the text is no prefix, or looks like a network whose length was forgotten.
    pub fn with_host_bits(text: &str) -> Result<IpNet, ValueError> {
        let invalid = || ValueError::new("is not a CIDR prefix");
        let text = text.trim();
        let Some((address, length)) = text.split_once('/').or_else(|| text.split_once(char::is_whitespace)) else {
            let Address(address) = text.parse().map_err(|_| invalid())?;
            let (is_network, length) = match address {
                IpAddr::V4(address) => (address.octets()[3] == 0, 32),
                IpAddr::V6(address) => (address.segments()[7] == 0, 128),
            };
            if is_network {
                return Err(ValueError::new(format!("has no prefix length: add it, or /{length} for one address")));
            }
            return Ok(address.into());
        };
        let Address(address) = address.parse().map_err(|_| invalid())?;
        let net = match ipv4(length.trim()) {
            // In access lists of routers these are wildcard masks, which mean the opposite.
            Some(mask) if mask.is_unspecified() || (mask.is_broadcast() && address.is_unspecified()) => None,
            Some(mask) if address.is_ipv4() => IpNet::with_netmask(address, mask.into()).ok(),
            _ => length.trim().parse().ok().and_then(|length| IpNet::new(address, length).ok()),
        };
        net.ok_or_else(invalid)
    }
}

impl FromStr for Prefix {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let net = Self::with_host_bits(text)?;
        let (one, all) = (net.addr(), net.trunc());
        if net != all {
            return Err(ValueError::new(format!("has host bits: write {one} for one address, or {all} for all")));
        }
        Ok(Self(net))
    }
}

impl fmt::Display for Prefix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
