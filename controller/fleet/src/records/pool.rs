//! Pools of addresses and numbers, and how much of one is in use.

use std::{fmt, net::IpAddr, str::FromStr};

use super::address::{Address, AddressPool};

/// A pool of unique numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum NumberPool {
    /// VXLAN network identifiers of layer-2 segments and VPCs.
    Vni,
    /// VLAN ids of layer-2 segments.
    Vlan,
    /// AS numbers of DPUs, in sites with routed VPCs.
    Asn,
}

impl NumberPool {
    /// As it is stored and shown.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Vni => "vni",
            Self::Vlan => "vlan",
            Self::Asn => "asn",
        }
    }
}

impl FromStr for NumberPool {
    type Err = String;

    fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
        match text {
            "vni" => Ok(Self::Vni),
            "vlan" => Ok(Self::Vlan),
            "asn" => Ok(Self::Asn),
            _ => Err(format!("unknown pool of numbers `{text}`")),
        }
    }
}

/// A pool of addresses of one family, or of numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct PoolId {
    /// As it is stored, e.g. `loopback`.
    pub pool: &'static str,
    /// `ipv4`, `ipv6`, or empty for numbers.
    pub family: &'static str,
}

impl PoolId {
    /// That of an address.
    pub fn of(pool: AddressPool, address: IpAddr) -> Self {
        Self { pool: pool.name(), family: if address.is_ipv4() { "ipv4" } else { "ipv6" } }
    }
}

impl From<NumberPool> for PoolId {
    fn from(pool: NumberPool) -> Self {
        Self { pool: pool.name(), family: "" }
    }
}

/// Addresses or numbers in use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct PoolUsage {
    /// All that have an owner.
    pub held: u64,
    /// Those among them whose owner the site has forgotten. Only an operator can release them.
    pub forgotten: u64,
}

impl PoolUsage {
    /// Counts these addresses.
    pub fn of<'a>(addresses: impl Iterator<Item = &'a Address>) -> Self {
        addresses.fold(Self::default(), |sum, address| Self {
            held: sum.held + 1,
            forgotten: sum.forgotten + u64::from(address.forgotten_at.is_some()),
        })
    }
}

impl fmt::Display for PoolUsage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} allocated", self.held)?;
        match self.forgotten {
            0 => Ok(()),
            forgotten => write!(f, ", {forgotten} of them to owners that were deleted by force"),
        }
    }
}
