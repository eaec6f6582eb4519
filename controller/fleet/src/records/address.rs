//! An allocated address, and the pool that it is from.

use std::{fmt, net::IpAddr, str::FromStr};

use types::Timestamp;

/// An address that is in use. It has only one owner in a site.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Address {
    /// Unique in the whole site, across pools.
    pub address: IpAddr,
    /// What it is for.
    pub pool: AddressPool,
    /// Machine id of a host or DPU, or id of an instance.
    pub owner: String,
    /// Since when.
    pub since: Timestamp,
    /// When the site forgot the owner. After that, only an operator can release the address.
    pub forgotten_at: Option<Timestamp>,
}

/// What an address is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum AddressPool {
    /// A DPU's loopback, the endpoint of its tunnels.
    Loopback,
    /// A host on the admin network.
    Admin,
    /// An interface of an instance.
    Instance,
    /// Loopback of a DPU within the routing table of an instance's VPC.
    VrfLoopback,
    /// Tunnel endpoint of the gateway that intercepts traffic on a DPU.
    InterceptVtep,
}

impl AddressPool {
    /// As it is stored and shown.
    pub fn name(self) -> &'static str {
        match self {
            Self::Loopback => "loopback",
            Self::Admin => "admin",
            Self::Instance => "instance",
            Self::VrfLoopback => "vrf_loopback",
            Self::InterceptVtep => "intercept_vtep",
        }
    }
}

impl fmt::Display for AddressPool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for AddressPool {
    type Err = String;

    fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
        match text {
            "loopback" => Ok(Self::Loopback),
            "admin" => Ok(Self::Admin),
            "instance" => Ok(Self::Instance),
            "vrf_loopback" => Ok(Self::VrfLoopback),
            "intercept_vtep" => Ok(Self::InterceptVtep),
            _ => Err(format!("unknown address pool `{text}`")),
        }
    }
}
