//! VPCs and their prefixes.

use std::{fmt, net::IpAddr, str::FromStr};

use ipnet::IpNet;
use serde::Serialize;
use types::Timestamp;

use crate::ids::{VpcId, VpcPrefixId};

/// A tenant's private network.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Vpc {
    /// Id.
    pub id: VpcId,
    /// Unique name.
    pub name: String,
    /// Tenant organization.
    pub tenant: String,
    /// How DPUs implement it.
    pub virtualization: Virtualization,
    /// VNI of its routing table.
    pub vni: u32,
    /// Where its addresses come from.
    pub prefixes: Vec<VpcPrefix>,
    /// Security group of its interfaces, except for instances that have their own.
    pub security_group: Option<String>,
    /// Name of its routing profile, if not the site's default.
    pub routing_profile: Option<String>,
    /// Whether its hosts may send only from its prefixes and from those that they may announce.
    pub source_check: bool,
    /// Peers: hosts of both VPCs can reach each other.
    pub peers: Vec<VpcId>,
    /// When it was created.
    pub created_at: Timestamp,
}

/// A prefix of a VPC; for Ethernet virtualization also one layer-2 segment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VpcPrefix {
    /// Id.
    pub id: VpcPrefixId,
    /// The addresses: IPv4, unless its hosts have IPv6 only.
    pub prefix: IpNet,
    /// Its IPv6 prefix, if its hosts also have IPv6 addresses.
    pub ipv6: Option<IpNet>,
    /// VNI of the segment.
    pub vni: u32,
    /// VLAN id of the segment on all DPUs, if it has one from schema 5.
    pub vlan: Option<u16>,
    /// Its name, if it was added as a segment. That is a layer-2 segment in a routed VPC, too.
    pub name: Option<String>,
    /// Whether it is kept only until no DPU has it in its configuration.
    pub deleted: bool,
}

/// What the hosts of a VPC get by DHCP in place of the site's settings. The default replaces nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct VpcDns {
    /// Hosts ask these in this order.
    pub nameservers: Vec<IpAddr>,
    /// The names of hosts end in this.
    pub domain: Option<String>,
}

/// How DPUs implement a VPC.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, serde::Deserialize)]
pub enum Virtualization {
    /// Ethernet virtualizer: bridged segments.
    Etv,
    /// Routed ports, with one VRF per VPC.
    Fnn,
}

impl fmt::Display for Virtualization {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Etv => "etv",
            Self::Fnn => "fnn",
        })
    }
}

impl FromStr for Virtualization {
    type Err = String;

    fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
        match text {
            "etv" => Ok(Self::Etv),
            "fnn" => Ok(Self::Fnn),
            _ => Err(format!("unknown virtualization `{}`: expected etv or fnn", text.escape_default())),
        }
    }
}

impl Vpc {
    /// Its prefixes and segments, without deleted ones.
    pub fn live_prefixes(&self) -> impl Iterator<Item = &VpcPrefix> {
        self.prefixes.iter().filter(|prefix| !prefix.deleted)
    }
}

impl VpcPrefix {
    /// Its prefixes of both families.
    pub fn nets(&self) -> impl Iterator<Item = IpNet> {
        [self.prefix].into_iter().chain(self.ipv6)
    }
}
