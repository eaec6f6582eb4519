//! The site's network settings, from the site file.

use std::{collections::BTreeMap, fmt, net::IpAddr, ops::RangeInclusive, str::FromStr};

use ipnet::IpNet;
use serde::{Deserialize, Serialize};

use super::{intercept::TrafficIntercept, safeguards::Safeguards};
use crate::records::{SecurityRule, Virtualization, Vpc};

/// Settings of the site for every DPU's configuration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SiteNetwork {
    /// BGP AS number of the DPUs.
    pub asn: u32,
    /// AS number in the route targets of routed VPCs; 0 if there are none.
    pub datacenter_asn: u32,
    /// Prefix of the DPUs' loopbacks.
    pub loopbacks: IpNet,
    /// Network of hosts without a tenant.
    pub admin: AdminSegment,
    /// VNIs for segments and VPCs.
    pub vnis: RangeInclusive<u32>,
    /// VLAN ids for segments.
    pub vlans: RangeInclusive<u32>,
    /// EVPN route servers; if there are none, the top-of-rack switches distribute EVPN routes.
    pub route_servers: Vec<IpAddr>,
    /// Prefixes that tenants can never reach.
    pub deny_prefixes: Vec<IpNet>,
    /// Prefixes of the site's fabric, which isolation blocks for other VPCs.
    pub site_fabric_prefixes: Vec<IpNet>,
    /// Anycast prefixes that hosts may announce.
    pub anycast_site_prefixes: Vec<IpNet>,
    /// Whether VPCs are isolated from each other.
    pub isolation: Isolation,
    /// Virtualization of VPCs that name none.
    pub virtualization: Virtualization,
    /// Uplinks that a DPU needs; if absent, the agent's default applies.
    pub min_dpu_functioning_links: Option<u32>,
    /// DHCP servers of the site, for agents that relay.
    pub dhcp_servers: Vec<IpAddr>,
    /// Boot URL of hosts, if not the agent's default.
    pub boot_url: Option<String>,
    /// Domain of host names.
    pub domain: String,
    /// MTU of host interfaces.
    pub mtu: Option<u32>,
    /// Settings for routed VPCs; `None` if the site has none.
    pub routed: Option<RoutedVpcs>,
    /// Rules for the traffic of all instances, which come before those of their security groups.
    // Left out if there are none, so that settings from before keep their digest.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub policy_overrides: Vec<SecurityRule>,
    /// Rules that permit what hosts may reach behind the site's walls; `None` if the site file has no list of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub services: Option<Vec<SecurityRule>>,
    /// Settings for a gateway on each DPU; `None` if the site has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub intercept: Option<TrafficIntercept>,
    /// Protections that are off on a site from before them.
    #[serde(default, skip_serializing_if = "Safeguards::is_unset")]
    pub safeguards: Safeguards,
}

/// Additional settings for routed VPCs (FNN).
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoutedVpcs {
    /// AS numbers of the DPUs, one each.
    pub asns: RangeInclusive<u32>,
    /// Prefix of the DPUs' loopbacks in the VPCs' VRFs.
    pub vrf_loopbacks: IpNet,
    /// Route target that every VPC exports to.
    pub common_internal: Option<RouteTarget>,
    /// Route targets that every VPC imports.
    pub additional_imports: Vec<RouteTarget>,
    /// AS number of tenants' hosts; if absent, any.
    pub tenant_host_asn: Option<u32>,
    /// VNI that all VPCs use in EVPN instead of their own.
    pub site_global_vpc_vni: Option<u32>,
    /// Password of the BGP sessions with the leaf switches. Never printed.
    pub leaf_session_password: Option<String>,
    /// Which routes enter and leave VPCs.
    pub profile: RoutingProfile,
    /// Profiles that VPCs can have instead, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub profiles: BTreeMap<String, RoutingProfile>,
}

/// What is wrong with a prefix that the site [exposes](SiteNetwork::exposes).
pub const EXPOSED: &str =
    "it is not isolated from other VPCs: `network.site_fabric_prefixes` in the site file has to contain it";

impl SiteNetwork {
    /// The password of the leaf sessions. Never print it.
    #[must_use]
    pub fn leaf_password(&self) -> Option<&str> {
        self.routed.as_ref()?.leaf_session_password.as_deref()
    }

    /// The safeguards that an upgraded site has yet to decide on.
    #[must_use]
    pub fn safeguard_warnings(&self) -> Vec<String> {
        self.safeguards.warnings(self.leaf_password().is_some())
    }

    /// Whether other tenants could reach a VPC's prefix although VPCs should be isolated. Bridged VPCs share their IPv4
    /// routes, and are kept apart only by lists of denied prefixes.
    pub fn exposes(&self, virtualization: Virtualization, prefix: IpNet) -> bool {
        let mut denied = self.site_fabric_prefixes.iter().chain(&self.deny_prefixes);
        (self.isolation, virtualization) == (Isolation::Mutual, Virtualization::Etv)
            && prefix.addr().is_ipv4()
            && !denied.any(|denied| denied.contains(&prefix))
    }

    /// The routing profile of a VPC; `None` if it is bridged, or names one that the site does not have.
    pub fn profile_of(&self, vpc: &Vpc) -> Option<&RoutingProfile> {
        let routed = self.routed.as_ref().filter(|_| vpc.virtualization == Virtualization::Fnn)?;
        vpc.routing_profile.as_ref().map_or(Some(&routed.profile), |name| routed.profiles.get(name))
    }
}

impl fmt::Debug for RoutedVpcs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RoutedVpcs")
            .field("asns", &self.asns)
            .field("vrf_loopbacks", &self.vrf_loopbacks)
            .field("profile", &self.profile)
            .finish_non_exhaustive()
    }
}

/// Which routes enter and leave VPCs.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct RoutingProfile {
    /// Route targets to import.
    pub imports: Vec<RouteTarget>,
    /// Route targets to export.
    pub exports: Vec<RouteTarget>,
    /// Whether the underlay's default route is imported.
    pub leak_default_route: bool,
    /// Whether routes of hosts are exported to the underlay.
    pub leak_host_routes: bool,
    /// Whether tenants may request route leaks by BGP community.
    pub leak_communities: bool,
    /// Routes of the underlay that are imported.
    pub accepted_leaks: Vec<IpNet>,
    /// Prefixes that hosts may announce.
    pub anycast_prefixes: Vec<IpNet>,
}

/// A BGP route target, `<asn>:<vni>` as text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RouteTarget {
    /// AS number.
    pub asn: u32,
    /// VNI.
    pub vni: u32,
}

impl fmt::Display for RouteTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.asn, self.vni)
    }
}

impl FromStr for RouteTarget {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parts = text.split_once(':').map(|(asn, vni)| (asn.parse(), vni.parse()));
        match parts {
            Some((Ok(asn), Ok(vni))) => Ok(Self { asn, vni }),
            _ => Err("expected ASN:VNI"),
        }
    }
}

/// Network of hosts without a tenant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdminSegment {
    /// Where hosts without a tenant get their addresses.
    pub prefix: IpNet,
    /// Address of the gateway within it.
    pub gateway: IpAddr,
    /// VLAN id.
    pub vlan: u16,
    /// Layer-2 VNI; 0 for none.
    pub vni: u32,
    /// VNI of its VRF; 0 for none.
    pub vpc_vni: u32,
    /// The DPUs' own address in it, besides the gateway's; for a site whose admin network is routed.
    pub svi: Option<IpAddr>,
}

/// Whether VPCs are isolated from each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Isolation {
    /// Isolated in both directions.
    Mutual,
    /// Not isolated.
    Open,
}
impl std::str::FromStr for Isolation {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "mutual" => Ok(Self::Mutual),
            "open" => Ok(Self::Open),
            _ => Err("expected mutual or open"),
        }
    }
}
