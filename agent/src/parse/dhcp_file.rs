//! The file of the built-in DHCP server, which says what the host gets on each port.

use std::{
    collections::BTreeMap,
    net::{Ipv4Addr, Ipv6Addr},
    num::NonZeroU32,
};

use serde::{Deserialize, Deserializer, de::Error as _};

/// What the server answers. The key of each map is a port's name in HBN.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct DhcpFile {
    pub(crate) times: LeaseTimes,
    #[serde(default)]
    pub(crate) ipv4: BTreeMap<String, Ipv4Port>,
    #[serde(default)]
    pub(crate) ipv6: BTreeMap<String, Ipv6Port>,
}

/// How long an address lasts, and when its host asks for it again.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct LeaseTimes {
    pub(crate) lease_secs: NonZeroU32,
    pub(crate) renew_secs: u32,
    pub(crate) rebind_secs: u32,
}

/// What a host gets by DHCPv4. The server names itself by the gateway's address.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Ipv4Port {
    pub(crate) address: Ipv4Addr,
    pub(crate) netmask: Ipv4Addr,
    pub(crate) gateway: Ipv4Addr,
    pub(crate) broadcast: Option<Ipv4Addr>,
    pub(crate) mtu: Option<u16>,
    pub(crate) host_name: Option<String>,
    pub(crate) domain: Option<String>,
    #[serde(default)]
    pub(crate) nameservers: Vec<Ipv4Addr>,
    #[serde(default)]
    pub(crate) ntp_servers: Vec<Ipv4Addr>,
    pub(crate) next_server: Option<Ipv4Addr>,
    /// These are the bytes of option 43.
    #[serde(default, deserialize_with = "hexadecimal")]
    pub(crate) vendor_options: Vec<u8>,
    pub(crate) ipxe_script: Option<String>,
    #[serde(default)]
    pub(crate) http_boot: Vec<HttpBoot>,
}

/// What firmware loads when it boots over HTTP.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct HttpBoot {
    /// Each has five digits, as in the client's vendor class. An empty list stands for all architectures.
    #[serde(default)]
    pub(crate) architectures: Vec<String>,
    pub(crate) url: String,
}

/// What a host gets by DHCPv6.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Ipv6Port {
    pub(crate) address: Ipv6Addr,
    pub(crate) preference: Option<u8>,
    #[serde(default)]
    pub(crate) nameservers: Vec<Ipv6Addr>,
    #[serde(default)]
    pub(crate) ntp_servers: Vec<Ipv6Addr>,
}

impl DhcpFile {
    pub(crate) fn parse(text: &str) -> Result<Self, serde_yaml::Error> {
        serde_yaml::from_str(text)
    }
}

fn hexadecimal<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
    let digits = String::deserialize(deserializer)?;
    data_encoding::HEXLOWER_PERMISSIVE.decode(digits.as_bytes()).map_err(D::Error::custom)
}
