//! One port of a response.

use std::{
    fmt,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
};

use ipnet::IpNet;
use proto::forge::{FlatInterfaceConfig, InterfaceFunctionType};
use traffic::{
    Walls,
    limits::{MAX_VLAN, MAX_VNI, special_purpose},
};

use super::{
    ConfigError, Prefix, RoutingProfile,
    field::{fault, host_name, networks, number_some, option_text, parse, parse_some},
    routing,
    scope::Scope,
};

/// The function of the host that a port belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Function {
    Physical,
    Virtual(u32),
}

/// One port of the DPU towards the host.
#[derive(Debug, Clone)]
pub(crate) struct Port {
    /// Its field in the message, for errors.
    pub(crate) field: String,
    pub(crate) function: Function,
    pub(crate) vlan: Option<u32>,
    pub(crate) vni: Option<u32>,
    pub(crate) vpc_vni: Option<u32>,
    /// The IPv4 gateway; none on a port with IPv6 only.
    pub(crate) gateway: Option<Prefix>,
    pub(crate) address: Option<Ipv4Addr>,
    pub(crate) route: Option<Prefix>,
    pub(crate) vpc_prefixes: Vec<Prefix>,
    pub(crate) peer_prefixes: Vec<Prefix>,
    pub(crate) peer_vnis: Vec<u32>,
    pub(crate) subnet: Option<Prefix>,
    pub(crate) host_name: Option<String>,
    pub(crate) boot_url: Option<String>,
    /// The controller's boot service, if the site uses it.
    pub(crate) boot_service_url: Option<String>,
    pub(crate) mtu: Option<u16>,
    pub(crate) svi: Option<Prefix>,
    pub(crate) vrf_loopback: Option<Ipv4Addr>,
    pub(crate) layer2: bool,
    pub(crate) ipv6: Option<PortIpv6>,
    pub(crate) vpc_profile: Option<RoutingProfile>,
    /// The prefixes that the port may announce, if they are narrower than its VPC's.
    pub(crate) own_anycast: Option<Vec<Prefix>>,
    /// Index of its security group in the configuration.
    pub(crate) security_group: Option<usize>,
    pub(super) source_check: bool,
    /// Whether the host may send only from `address`.
    pub(super) own_source_only: bool,
    /// The DPU routes these to `address`. A quarantined host has none.
    pub(crate) public_addresses: Vec<Ipv4Addr>,
    /// Filled in once the whole response is read.
    pub(crate) walls: Walls,
}

/// The IPv6 side of a port.
#[derive(Debug, Clone)]
pub(crate) struct PortIpv6 {
    pub(crate) address: Option<Ipv6Addr>,
    pub(crate) gateway: Option<Prefix>,
    pub(crate) svi: Option<Prefix>,
}

const VNI: &str = "a VNI, 1 to 16777215";

impl Port {
    pub(super) fn parse(
        at: impl fmt::Display,
        message: &FlatInterfaceConfig,
        scope: Scope,
    ) -> Result<Self, ConfigError> {
        let in_family = |field: &str, text: &str, v4: bool, what: &str| {
            let read: Option<Prefix> = parse_some(format_args!("{at}.{field}"), text, what)?;
            match read {
                Some(prefix) if prefix.is_v4() != v4 => {
                    Err(fault(format_args!("{at}.{field}"), format_args!("is `{prefix}`, not {what}")))
                }
                other => Ok(other),
            }
        };
        let v4 = |field: &str, text: &str| in_family(field, text, true, "an IPv4 prefix");
        let v6 = |field: &str, text: &str| in_family(field, text, false, "an IPv6 prefix");
        let list =
            |field: &str, texts: &[String]| networks(format_args!("{at}.{field}"), texts.iter().map(String::as_str));
        let ipv6 = message.ipv6_interface_config.as_ref().map(|ipv6| {
            let field = "ipv6_interface_config";
            Ok(PortIpv6 {
                address: parse_some(format_args!("{at}.{field}.ip"), &ipv6.ip, "an IPv6 address")?,
                gateway: v6("ipv6_interface_config.interface_prefix", &ipv6.interface_prefix)?,
                svi: v6("ipv6_interface_config.svi_ip", ipv6.svi_ip.as_deref().unwrap_or_default())?,
            })
        });
        let peer_vnis = message.vpc_peer_vnis.iter().enumerate().map(|(index, vni)| {
            let field = format_args!("{at}.vpc_peer_vnis[{index}]").to_string();
            number_some(&field, *vni, MAX_VNI, VNI)?.ok_or_else(|| fault(&field, format_args!("is 0, not {VNI}")))
        });
        let mtu = message.mtu.map(|mtu| {
            u16::try_from(mtu)
                .ok()
                .filter(|mtu| *mtu >= 68)
                .ok_or_else(|| fault(format_args!("{at}.mtu"), format_args!("is {mtu}, not 68 to 65535")))
        });
        Ok(Self {
            field: at.to_string(),
            function: function(&at, message)?,
            vlan: number_some(format_args!("{at}.vlan_id"), message.vlan_id, MAX_VLAN, "a VLAN, 1 to 4094")?,
            vni: number_some(format_args!("{at}.vni"), message.vni, MAX_VNI, VNI)?,
            vpc_vni: number_some(format_args!("{at}.vpc_vni"), message.vpc_vni, MAX_VNI, VNI)?,
            gateway: match v4("gateway", &message.gateway)? {
                None if !is_ipv6_only(message) => {
                    return Err(fault(format_args!("{at}.gateway"), "is missing: it must be an IPv4 prefix"));
                }
                gateway => gateway,
            },
            address: parse_some(format_args!("{at}.ip"), &message.ip, "an IPv4 address")?,
            route: v4("interface_prefix", &message.interface_prefix)?,
            vpc_prefixes: list("vpc_prefixes", scope.listed(&message.vpc_prefixes))?,
            peer_prefixes: list("vpc_peer_prefixes", scope.listed(&message.vpc_peer_prefixes))?,
            peer_vnis: peer_vnis.collect::<Result<_, _>>()?,
            subnet: v4("prefix", &message.prefix)?,
            host_name: host_name(format_args!("{at}.fqdn"), &message.fqdn)?,
            boot_url: option_text(format_args!("{at}.booturl"), message.booturl.as_deref().unwrap_or_default())?,
            boot_service_url: option_text(format_args!("{at}.boot_service_url"), &message.boot_service_url)?,
            mtu: mtu.transpose()?,
            svi: v4("svi_ip", message.svi_ip.as_deref().unwrap_or_default())?,
            vrf_loopback: match message.tenant_vrf_loopback_ip.as_deref() {
                Some(text) => parse_some(format_args!("{at}.tenant_vrf_loopback_ip"), text, "an IPv4 address")?,
                None => None,
            },
            layer2: message.is_l2_segment,
            ipv6: ipv6.transpose()?,
            vpc_profile: message
                .vpc_routing_profile
                .as_ref()
                .filter(|_| scope.is_fnn())
                .map(|profile| RoutingProfile::parse(format_args!("{at}.vpc_routing_profile"), profile))
                .transpose()?,
            own_anycast: message
                .interface_routing_profile
                .as_ref()
                .filter(|_| scope.is_fnn())
                .map(|profile| {
                    let field = format_args!("{at}.interface_routing_profile.allowed_anycast_prefixes").to_string();
                    routing::entries(field, &profile.allowed_anycast_prefixes)
                })
                .transpose()?,
            security_group: None,
            source_check: message.source_check,
            own_source_only: message.own_source_only,
            public_addresses: public_addresses(&at, message, scope)?,
            walls: Walls::default(),
        })
    }

    /// The addresses that BGP sessions of the host may come from.
    pub(crate) fn addresses(&self) -> impl Iterator<Item = IpAddr> + '_ {
        let v6 = self.ipv6.as_ref().and_then(|ipv6| ipv6.address).map(IpAddr::from);
        self.address.map(IpAddr::from).into_iter().chain(v6)
    }

    /// Returns each public address as a /32.
    pub(crate) fn public_prefixes(&self) -> Vec<IpNet> {
        self.public_addresses.iter().map(|address| IpNet::V4((*address).into())).collect()
    }

    /// Returns the IPv4 gateway's address, with the length of its prefix.
    pub(crate) fn ipv4_gateway(&self) -> Option<String> {
        Some(self.gateway.as_ref()?.cidr(self.subnet.as_ref().and_then(Prefix::length)))
    }

    pub(crate) fn ipv6_gateway(&self) -> Option<&Prefix> {
        self.ipv6.as_ref()?.gateway.as_ref()
    }

    /// Returns the gateway's addresses, IPv4 first.
    pub(crate) fn gateways(&self) -> Vec<String> {
        self.ipv4_gateway().into_iter().chain(self.ipv6_gateway().map(|gateway| gateway.cidr(None))).collect()
    }

    /// Returns the DPU's own addresses in a segment whose gateway all DPUs share.
    pub(crate) fn svi_addresses(&self) -> Vec<String> {
        let length = self.gateway.as_ref().and_then(Prefix::length).or(self.subnet.as_ref().and_then(Prefix::length));
        let ipv6_length = self.ipv6_gateway().and_then(Prefix::length);
        let ipv6 = self.ipv6.iter().flat_map(|ipv6| &ipv6.svi).map(|svi| svi.cidr(ipv6_length));
        self.svi.iter().map(|svi| svi.cidr(length)).chain(ipv6).collect()
    }
}

/// Parses a port's public addresses, and refuses them on a port that would not filter them.
fn public_addresses(
    at: &dyn fmt::Display,
    message: &FlatInterfaceConfig,
    scope: Scope,
) -> Result<Vec<Ipv4Addr>, ConfigError> {
    /// The controller attaches fewer. Each adds up to 32 rules to the port's lists.
    const MAX_ADDRESSES: usize = 64;
    let mut addresses = Vec::new();
    if message.public_addresses.is_empty() || !scope.groups_decide() {
        return Ok(addresses);
    }
    let field = &*format!("{at}.public_addresses");
    if message.ip.is_empty() || message.network_security_group.is_none() || !message.source_check {
        return Err(fault(field, "needs `ip`, a security group and `source_check`"));
    }
    if message.public_addresses.len() > MAX_ADDRESSES {
        return Err(fault(field, format_args!("has more than {MAX_ADDRESSES} addresses")));
    }
    for text in &message.public_addresses {
        let address: Ipv4Addr = parse(field, text, "an IPv4 address")?;
        if let Some(why) = special_purpose(IpNet::V4(address.into())) {
            return Err(fault(field, format_args!("has {address}: {why}")));
        }
        addresses.push(address);
    }
    Ok(addresses)
}

fn is_ipv6_only(message: &FlatInterfaceConfig) -> bool {
    let ipv4 = [message.ip.as_str(), &message.prefix, &message.interface_prefix, message.svi_ip()];
    let ipv6 = message.ipv6_interface_config.as_ref();
    ipv4.iter().all(|text| text.is_empty()) && ipv6.is_some_and(|ipv6| !ipv6.interface_prefix.is_empty())
}

fn function(at: impl fmt::Display, message: &FlatInterfaceConfig) -> Result<Function, ConfigError> {
    match InterfaceFunctionType::try_from(message.function_type) {
        Ok(InterfaceFunctionType::Physical) => Ok(Function::Physical),
        Ok(InterfaceFunctionType::Virtual) => match message.virtual_function_id {
            // Device names have at most 15 characters: `pf0vf` and `_if` leave seven.
            Some(function) if function <= 999 => Ok(Function::Virtual(function)),
            Some(function) => Err(fault(
                format_args!("{at}.virtual_function_id"),
                format_args!("is {function}, not a virtual function"),
            )),
            None => Err(fault(format_args!("{at}.virtual_function_id"), "is missing on a virtual function")),
        },
        Err(_) => Err(fault(
            format_args!("{at}.function_type"),
            format_args!("is {}, neither PHYSICAL (0) nor VIRTUAL (1)", message.function_type),
        )),
    }
}
