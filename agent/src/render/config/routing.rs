//! Routing profiles and route targets.

use std::fmt;

use proto::{
    common,
    forge::{self, ManagedHostNetworkConfigResponse, PrefixFilterPolicyEntry},
};

use super::{
    ConfigError, Prefix,
    field::{networks, number_some},
    scope::Scope,
};

/// A BGP route target.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RouteTarget {
    pub(crate) asn: u32,
    pub(crate) number: u32,
}

impl From<&common::RouteTarget> for RouteTarget {
    fn from(message: &common::RouteTarget) -> Self {
        Self { asn: message.asn, number: message.vni }
    }
}

impl fmt::Display for RouteTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.asn, self.number)
    }
}

/// AS numbers, VNIs and route targets that all VPCs of the site share.
#[derive(Debug, Clone)]
pub(crate) struct Routing {
    pub(crate) datacenter_asn: u32,
    pub(crate) common_internal_route_target: Option<RouteTarget>,
    pub(crate) additional_imports: Vec<RouteTarget>,
    /// The profile of VPCs without their own.
    pub(crate) site_profile: Option<RoutingProfile>,
    pub(crate) tenant_asn: Option<u32>,
    pub(crate) site_global_vpc_vni: Option<u32>,
}

impl Routing {
    pub(super) fn parse(message: &ManagedHostNetworkConfigResponse, scope: Scope) -> Result<Self, ConfigError> {
        let profile = message.routing_profile.as_ref().filter(|_| scope.is_fnn());
        Ok(Self {
            datacenter_asn: message.datacenter_asn,
            common_internal_route_target: message.common_internal_route_target.as_ref().map(RouteTarget::from),
            additional_imports: message.additional_route_target_imports.iter().map(RouteTarget::from).collect(),
            site_profile: profile.map(|profile| RoutingProfile::parse("routing_profile", profile)).transpose()?,
            tenant_asn: message.tenant_host_asn.filter(|asn| *asn != 0),
            site_global_vpc_vni: match message.site_global_vpc_vni {
                Some(vni) => number_some("site_global_vpc_vni", vni, traffic::limits::MAX_VNI, "a VNI, 1 to 16777215")?,
                None => None,
            },
        })
    }
}

/// Which routes a VPC imports and exports.
#[derive(Debug, Clone, Default)]
pub(crate) struct RoutingProfile {
    pub(crate) imports: Vec<RouteTarget>,
    pub(crate) exports: Vec<RouteTarget>,
    pub(crate) leak_default_route: bool,
    pub(crate) leak_host_routes: bool,
    pub(crate) leak_communities: bool,
    pub(crate) accepted_leaks: Vec<Prefix>,
    pub(crate) anycast: Vec<Prefix>,
}

impl RoutingProfile {
    pub(super) fn parse(at: impl fmt::Display, message: &forge::RoutingProfile) -> Result<Self, ConfigError> {
        Ok(Self {
            imports: message.route_target_imports.iter().map(RouteTarget::from).collect(),
            exports: message.route_targets_on_exports.iter().map(RouteTarget::from).collect(),
            leak_default_route: message.leak_default_route_from_underlay,
            leak_host_routes: message.leak_tenant_host_routes_to_underlay,
            leak_communities: message.tenant_leak_communities_accepted,
            accepted_leaks: entries(
                format_args!("{at}.accepted_leaks_from_underlay"),
                &message.accepted_leaks_from_underlay,
            )?,
            anycast: entries(format_args!("{at}.allowed_anycast_prefixes"), &message.allowed_anycast_prefixes)?,
        })
    }
}

/// The prefixes of a filter policy.
pub(super) fn entries(at: impl fmt::Display, entries: &[PrefixFilterPolicyEntry]) -> Result<Vec<Prefix>, ConfigError> {
    networks(at, entries.iter().map(|entry| entry.prefix.as_str()))
}
