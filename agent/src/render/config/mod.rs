//! Parsing of a response: it becomes a [`NetworkConfig`], or is refused with the name of the invalid field.

mod field;
mod intercept;
mod interfaces;
mod parsed;
mod port;
mod port_checks;
mod port_lists;
mod prefix;
mod routing;
mod scope;
mod security;
mod size;
mod versions;
mod walls;

use std::net::IpAddr;

use proto::forge::{ManagedHostNetworkConfigResponse, VpcIsolationBehaviorType};
use traffic::Walls;

use self::{
    field::{fault, networks, option_text},
    interfaces::Interfaces,
    parsed::underlay,
    scope::Scope,
    walls::SiteWalls,
};

pub use field::ConfigError;
pub(crate) use intercept::Intercept;
pub use parsed::{NetworkConfig, Underlay};
pub(crate) use port::{Function, Port};
pub(crate) use prefix::Prefix;
pub(crate) use routing::{RouteTarget, Routing, RoutingProfile};
pub(crate) use scope::{Network, Virtualization};
use security::{SecurityGroup, SecurityRule};
pub use versions::Acknowledgement;

impl NetworkConfig {
    /// The part that stays when the DPU is isolated.
    #[must_use]
    pub fn underlay(&self) -> &Underlay {
        &self.underlay
    }

    /// The versions to report once this configuration runs.
    #[must_use]
    pub fn acknowledgement(&self) -> &Acknowledgement {
        &self.acknowledge
    }

    /// Whether the DHCP server on this DPU is to answer the host.
    #[must_use]
    pub fn serves_dhcp(&self) -> bool {
        self.network != Network::AdminSecondary
    }
}

impl TryFrom<&ManagedHostNetworkConfigResponse> for NetworkConfig {
    type Error = ConfigError;

    fn try_from(message: &ManagedHostNetworkConfigResponse) -> Result<Self, Self::Error> {
        let scope = Scope::of(message)?;
        if let Some(field) = message.unknown_fields.first().filter(|_| !scope.quarantined) {
            return Err(fault(field, "is set, and this agent does not carry it out"));
        }
        let Interfaces { ports, admin, security_groups } = Interfaces::parse(message, scope)?;
        let list = |field: &str, texts: &[String]| networks(field, texts.iter().map(String::as_str));
        let site = message.servers.clone().unwrap_or_default();
        let preference = |number: u32| {
            u8::try_from(number)
                .map_err(|_| fault("dhcpv6_server_preference", format_args!("is {number}, not 0 to 255")))
        };
        let mut config = Self {
            underlay: underlay(message, scope.virtualization)?,
            network: scope.network,
            virtualization: scope.virtualization,
            ports,
            admin,
            deny_prefixes: list("deny_prefixes", scope.listed(&message.deny_prefixes))?,
            site_fabric_prefixes: list("site_fabric_prefixes", scope.listed(&message.site_fabric_prefixes))?,
            anycast_site_prefixes: list("anycast_site_prefixes", &message.anycast_site_prefixes)?,
            isolation: isolation(message.vpc_isolation_behavior)?,
            site: SiteWalls::parse(message, scope)?,
            stateful_acls: message.stateful_acls_enabled,
            quarantined: scope.quarantined,
            overrides: security::rules(
                "network_security_policy_overrides",
                scope.overrides(&message.network_security_policy_overrides),
            )?,
            security_groups,
            intercept: match &message.traffic_intercept_config {
                Some(intercept) => Intercept::parse(intercept, "_if".len())?,
                None => Intercept::default(),
            },
            routing: Routing::parse(message, scope)?,
            host_interface_id: match message.host_interface_id.as_deref() {
                Some(id) => option_text("host_interface_id", id)?,
                None => None,
            },
            ntp_servers: servers("ntp_servers", &message.ntp_servers, scope)?,
            site_nameservers: servers("servers.nameservers", &site.nameservers, scope)?,
            site_ntp_servers: servers("servers.ntp_servers", &site.ntp_servers, scope)?,
            vpc_nameservers: servers("servers.vpc_nameservers", &site.vpc_nameservers, scope)?,
            public_pools: list("servers.public_pools", scope.listed(&site.public_pools))?,
            dhcpv6_preference: message.dhcpv6_server_preference.map(preference).transpose()?,
            min_links: usize::try_from(message.min_dpu_functioning_links.unwrap_or(2)).unwrap_or(usize::MAX),
            host_route_limit: message.safeguards.map(|site| site.max_host_routes).filter(|limit| *limit > 0),
            acknowledge: Acknowledgement::parse(message)?,
        };
        config.check_ports()?;
        let walls: Vec<Walls> = config.ports.iter().map(|port| config.walls_of(port)).collect();
        config.ports.iter_mut().zip(walls).for_each(|(port, walls)| port.walls = walls);
        config.check_size()?;
        Ok(config)
    }
}

impl NetworkConfig {
    /// The routing profile of a port's VPC.
    pub(crate) fn profile_of<'a>(&'a self, port: &'a Port) -> Option<&'a RoutingProfile> {
        port.vpc_profile.as_ref().or(self.routing.site_profile.as_ref())
    }
}

/// Parses the addresses of servers for the host. A quarantine needs none, so no fault in them can prevent it.
fn servers(name: &str, texts: &[String], scope: Scope) -> Result<Vec<IpAddr>, ConfigError> {
    if scope.quarantined {
        return Ok(Vec::new());
    }
    texts
        .iter()
        .enumerate()
        .map(|(at, text)| field::parse(format_args!("{name}[{at}]"), text, "an IP address"))
        .collect()
}

/// Whether VPCs are isolated from the site's fabric.
fn isolation(behaviour: i32) -> Result<bool, ConfigError> {
    match VpcIsolationBehaviorType::try_from(behaviour) {
        Ok(VpcIsolationBehaviorType::VpcIsolationOpen) => Ok(false),
        Ok(VpcIsolationBehaviorType::VpcIsolationMutual) => Ok(true),
        _ => {
            let what = format_args!("is {behaviour}, neither OPEN (1) nor MUTUAL (2)");
            Err(fault("vpc_isolation_behavior", what))
        }
    }
}
