//! A DHCP lease on a management network.

use std::{fmt, net::Ipv4Addr, str::FromStr};

use types::{MacAddress, Timestamp};

/// An address that the management DHCP server has given to a MAC.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lease {
    /// The address.
    pub address: Ipv4Addr,
    /// Its holder.
    pub mac: MacAddress,
    /// What the client said it is in its last request.
    pub kind: ClientKind,
    /// When it was given or last renewed.
    pub renewed_at: Timestamp,
    /// When it ends, unless it is renewed.
    pub expires_at: Timestamp,
}

/// The kind of a DHCP client, by its vendor class (option 60). Many BMCs send none, and are [`ClientKind::Other`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClientKind {
    /// No vendor class, or an unknown one.
    Other,
    /// The BMC of a host.
    HostBmc,
    /// The BMC of a DPU.
    DpuBmc,
    /// The operating system of a DPU.
    DpuOs,
    /// Firmware or iPXE that boots from the network.
    NetworkBoot,
}

impl ClientKind {
    /// All kinds.
    pub const ALL: [Self; 5] = [Self::Other, Self::HostBmc, Self::DpuBmc, Self::DpuOs, Self::NetworkBoot];

    /// As it is stored and shown.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Other => "other",
            Self::HostBmc => "host_bmc",
            Self::DpuBmc => "dpu_bmc",
            Self::DpuOs => "dpu_os",
            Self::NetworkBoot => "network_boot",
        }
    }

    /// False for clients that are known not to be a BMC.
    #[must_use]
    pub fn may_be_bmc(self) -> bool {
        !matches!(self, Self::DpuOs | Self::NetworkBoot)
    }
}

impl fmt::Display for ClientKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for ClientKind {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::ALL.into_iter().find(|kind| kind.name() == text).ok_or_else(|| format!("unknown client kind `{text}`"))
    }
}
