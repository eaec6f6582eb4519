//! Parsing of a response: it becomes a [`NetworkConfig`], or is refused with the name of the invalid field.

mod field;
mod intercept;
mod interfaces;
mod port;
mod port_checks;
mod prefix;
mod routing;
mod scope;
mod security;
mod size;
mod versions;
mod walls;

use std::{
    collections::BTreeSet,
    fmt,
    net::{IpAddr, Ipv4Addr},
};

use proto::forge::{ManagedHostNetworkConfigResponse, VpcIsolationBehaviorType, VpcVirtualizationType};

use field::{fault, networks, option_text};
use interfaces::Interfaces;
use scope::Scope;

pub use field::ConfigError;
pub(crate) use intercept::Intercept;
pub(crate) use port::{Function, Port};
pub(crate) use prefix::Prefix;
pub(crate) use routing::{RouteTarget, Routing, RoutingProfile};
pub(crate) use security::{Action, Direction, SecurityGroup, SecurityRule};
pub(crate) use size::MAX_RULES;
pub use versions::Acknowledgement;
use walls::SiteWalls;
pub(crate) use walls::Walls;

/// A complete, valid configuration of one DPU.
#[derive(Debug, Clone)]
pub struct NetworkConfig {
    pub(crate) underlay: Underlay,
    pub(crate) network: Network,
    pub(crate) virtualization: Virtualization,
    /// Ports to configure, in the order of the message; none on a secondary DPU of the admin network.
    pub(crate) ports: Vec<Port>,
    /// The admin network's port, on whichever DPU it is; none on a tenant network.
    pub(crate) admin: Option<Port>,
    pub(crate) deny_prefixes: Vec<Prefix>,
    pub(crate) site_fabric_prefixes: Vec<Prefix>,
    pub(crate) anycast_site_prefixes: Vec<Prefix>,
    /// VPCs are isolated from the site's fabric.
    pub(crate) isolation: bool,
    pub(crate) site: SiteWalls,
    pub(crate) stateful_acls: bool,
    pub(crate) quarantined: bool,
    pub(crate) overrides: Vec<SecurityRule>,
    /// The tenant's distinct security groups, sorted by id. Ports refer to them by index.
    pub(crate) security_groups: Vec<SecurityGroup>,
    pub(crate) intercept: Intercept,
    pub(crate) routing: Routing,
    pub(crate) host_interface_id: Option<String>,
    /// NTP servers for the host, which replace those of the agent's settings.
    pub(crate) ntp_servers: Vec<IpAddr>,
    pub(crate) dhcpv6_preference: Option<u8>,
    pub(crate) min_links: usize,
    pub(crate) acknowledge: Acknowledgement,
}

/// Which network the host is on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Network {
    AdminPrimary,
    AdminSecondary,
    Tenant,
}

impl Network {
    pub(crate) fn is_admin(self) -> bool {
        self != Self::Tenant
    }
}

/// The network virtualization. Deprecated values of the protocol are mapped here only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Virtualization {
    Etv,
    Fnn,
}

/// What the DPU itself needs to reach the site, whoever uses the host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Underlay {
    pub(crate) asn: u32,
    pub(crate) loopback: Ipv4Addr,
    pub(crate) route_servers: BTreeSet<IpAddr>,
    pub(crate) password: Option<Password>,
    /// Only the default route is accepted from the site; FNN's underlay accepts all routes.
    pub(crate) default_route_only: bool,
}

/// A password of a BGP session, which appears only in the file that needs it.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Password(String);

impl Password {
    pub(crate) fn reveal(&self) -> &str {
        &self.0
    }
}

impl Underlay {
    /// A copy with asterisks as password, if there is a password.
    pub(crate) fn masked(&self) -> Option<Self> {
        let password = self.password.as_ref().map(|_| Password("********".into()))?;
        Some(Self { password: Some(password), ..self.clone() })
    }
}

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}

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

impl TryFrom<&ManagedHostNetworkConfigResponse> for Underlay {
    type Error = ConfigError;

    /// Reads nothing else, so that an error in the host's part cannot disconnect an isolated DPU from the site.
    fn try_from(message: &ManagedHostNetworkConfigResponse) -> Result<Self, Self::Error> {
        underlay(message, virtualization(message.network_virtualization_type)?)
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
        let ntp_servers = message.ntp_servers.iter().filter(|_| !scope.quarantined).enumerate();
        let ntp_servers =
            ntp_servers.map(|(at, text)| field::parse(format_args!("ntp_servers[{at}]"), text, "an IP address"));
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
            ntp_servers: ntp_servers.collect::<Result<_, _>>()?,
            dhcpv6_preference: message.dhcpv6_server_preference.map(preference).transpose()?,
            min_links: usize::try_from(message.min_dpu_functioning_links.unwrap_or(2)).unwrap_or(usize::MAX),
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

fn virtualization(number: Option<i32>) -> Result<Virtualization, ConfigError> {
    let field = "network_virtualization_type";
    match number.map(VpcVirtualizationType::try_from) {
        None
        | Some(Ok(VpcVirtualizationType::EthernetVirtualizer | VpcVirtualizationType::EthernetVirtualizerWithNvue)) => {
            Ok(Virtualization::Etv)
        }
        Some(Ok(VpcVirtualizationType::FnnClassic | VpcVirtualizationType::FnnL3 | VpcVirtualizationType::Fnn)) => {
            Ok(Virtualization::Fnn)
        }
        Some(Ok(VpcVirtualizationType::Flat)) => Err(fault(field, "is FLAT, which no DPU is configured for")),
        Some(Err(_)) => {
            Err(fault(field, format_args!("is {}, which this agent does not know", number.unwrap_or_default())))
        }
    }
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

fn underlay(
    message: &ManagedHostNetworkConfigResponse,
    virtualization: Virtualization,
) -> Result<Underlay, ConfigError> {
    let loopback = message.managed_host_config.as_ref().map_or("", |managed| managed.loopback_ip.as_str());
    let route_servers = message
        .route_servers
        .iter()
        .enumerate()
        .map(|(index, text)| field::parse(format_args!("route_servers[{index}]"), text, "an IP address"));
    let password = message.bgp_leaf_session_password.as_deref().unwrap_or_default();
    if message.asn == 0 {
        return Err(fault("asn", "is missing"));
    }
    if password.chars().any(char::is_control) {
        return Err(fault("bgp_leaf_session_password", "has a control character"));
    }
    Ok(Underlay {
        asn: message.asn,
        loopback: field::parse("managed_host_config.loopback_ip", loopback, "an IPv4 address")?,
        route_servers: route_servers.collect::<Result<_, _>>()?,
        default_route_only: virtualization == Virtualization::Etv,
        // Only fabrics of FNN sites use a password.
        password: (virtualization == Virtualization::Fnn && !password.is_empty()).then(|| Password(password.into())),
    })
}
