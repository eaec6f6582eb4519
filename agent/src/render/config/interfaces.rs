//! The ports of a response, with the security groups that they refer to.

use proto::forge::ManagedHostNetworkConfigResponse;

use super::{
    ConfigError, Port, SecurityGroup,
    field::fault,
    scope::{Network, Scope},
    security,
};

/// The ports' part of [`super::NetworkConfig`].
pub(super) struct Interfaces {
    pub(super) ports: Vec<Port>,
    pub(super) admin: Option<Port>,
    pub(super) security_groups: Vec<SecurityGroup>,
}

impl Interfaces {
    pub(super) fn parse(message: &ManagedHostNetworkConfigResponse, scope: Scope) -> Result<Self, ConfigError> {
        let admin = message.admin_interface.as_ref().filter(|_| scope.network.is_admin());
        let admin = admin.map(|port| Port::parse("admin_interface", port, scope)).transpose()?;
        let (tenant_ports, security_groups) = tenant_ports(message, scope)?;
        let ports = match scope.network {
            Network::AdminSecondary => Vec::new(),
            Network::AdminPrimary => match &admin {
                Some(port) => vec![port.clone()],
                None => return Err(fault("admin_interface", "is missing on the admin network")),
            },
            Network::Tenant if tenant_ports.is_empty() => {
                return Err(fault("tenant_interfaces", "is empty on a tenant network"));
            }
            Network::Tenant => tenant_ports,
        };
        Ok(Self { ports, admin, security_groups })
    }
}

/// The tenant's ports, each with the index of its security group in the list of distinct groups.
fn tenant_ports(
    message: &ManagedHostNetworkConfigResponse,
    scope: Scope,
) -> Result<(Vec<Port>, Vec<SecurityGroup>), ConfigError> {
    let (mut groups, mut ports) = (Vec::new(), Vec::new());
    for (index, port) in message.tenant_interfaces.iter().enumerate() {
        let at = format!("tenant_interfaces[{index}]");
        groups.push(SecurityGroup::of_port(&at, port, scope)?);
        if scope.network == Network::Tenant {
            ports.push(Port::parse(at, port, scope)?);
        }
    }
    let mut distinct = security::distinct(&groups);
    for (port, group) in ports.iter_mut().zip(&groups) {
        port.security_group = distinct.iter().position(|known| Some(known) == group.as_ref());
    }
    if !scope.groups_decide() {
        security::shorten(&mut distinct);
    }
    Ok((ports, distinct))
}
