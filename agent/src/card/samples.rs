//! The built-in samples. Each adds one feature to a plainer one, so that a refusal shows which feature NVUE lacks,
//! whatever its words are. All their addresses are reserved for documentation. Pure.

use proto::forge::{
    FlatInterfaceConfig, ManagedHostNetworkConfigResponse, NetworkSecurityGroupRuleAction as Action,
    NetworkSecurityGroupRuleDirection as Direction, NetworkSecurityGroupRuleProtocol as Protocol,
    ResolvedNetworkSecurityGroupRule, VpcIsolationBehaviorType, VpcVirtualizationType,
};

use crate::{
    apply::SAMPLE_LOOPBACK,
    desired::Target,
    render::{self, Duties, Environment, NetworkConfig, Templates},
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sample {
    Admin,
    Bridged,
    Routed,
    StatefulGroup,
    PortRange,
    RouteLimit,
    BridgedPublicAddress,
    RoutedPublicAddress,
    Ipv6,
    Ipv6Group,
    Quarantine,
}

impl Sample {
    pub(super) const ALL: [Self; 11] = [
        Self::Admin,
        Self::Bridged,
        Self::Routed,
        Self::StatefulGroup,
        Self::PortRange,
        Self::RouteLimit,
        Self::BridgedPublicAddress,
        Self::RoutedPublicAddress,
        Self::Ipv6,
        Self::Ipv6Group,
        Self::Quarantine,
    ];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Admin => "admin network",
            Self::Bridged => "bridged VPC",
            Self::Routed => "routed VPC",
            Self::StatefulGroup => "stateful group",
            Self::PortRange => "group with a range of ports",
            Self::RouteLimit => "limit of a host's routes",
            Self::BridgedPublicAddress => "public address in a bridged VPC",
            Self::RoutedPublicAddress => "public address in a routed VPC",
            Self::Ipv6 => "IPv6",
            Self::Ipv6Group => "stateful group with IPv6",
            Self::Quarantine => "quarantine",
        }
    }

    /// Renders and proves the sample's files.
    pub(super) fn target(self, environment: &Environment, templates: &Templates) -> Result<Target, String> {
        let config = NetworkConfig::try_from(&self.response()).map_err(|fault| fault.to_string())?;
        let files = render::files(&config, environment, templates).map_err(|fault| fault.to_string())?;
        Ok(Target { duties: Duties::of(&config, environment), ..Target::from(files) })
    }

    fn response(self) -> ManagedHostNetworkConfigResponse {
        let is_routed = matches!(self, Self::Routed | Self::RoutedPublicAddress);
        let mut response = site(is_routed);
        let mut port = host_port(is_routed);
        match self {
            Self::Admin => {
                response.use_admin_network = true;
                response.admin_interface = Some(port);
                return response;
            }
            Self::Bridged | Self::Routed => (),
            Self::StatefulGroup => add_stateful_group(&mut response, &mut port, "0.0.0.0/0"),
            Self::PortRange => {
                let range = permit(Direction::NsgRuleDirectionIngress, Some((8000, 8019)), "0.0.0.0/0");
                add_group(&mut port, vec![range]);
            }
            Self::RouteLimit => response.safeguards.get_or_insert_default().max_host_routes = 256,
            Self::BridgedPublicAddress | Self::RoutedPublicAddress => {
                add_group(&mut port, vec![permit(Direction::NsgRuleDirectionIngress, Some((22, 22)), "0.0.0.0/0")]);
                port.public_addresses = vec!["203.0.113.1".into()];
                port.vpc_routing_profile.get_or_insert_default().leak_default_route_from_underlay = true;
            }
            Self::Ipv6 => add_ipv6(&mut port),
            Self::Ipv6Group => {
                add_ipv6(&mut port);
                add_stateful_group(&mut response, &mut port, "::/0");
            }
            Self::Quarantine => {
                response.managed_host_config.get_or_insert_default().quarantine_state.get_or_insert_default();
            }
        }
        response.tenant_interfaces = vec![port];
        response
    }
}

fn site(is_routed: bool) -> ManagedHostNetworkConfigResponse {
    let kind = if is_routed { VpcVirtualizationType::Fnn } else { VpcVirtualizationType::EthernetVirtualizer };
    let mut response = ManagedHostNetworkConfigResponse {
        asn: 64_512,
        datacenter_asn: 64_513,
        managed_host_config_version: "V1-T1".into(),
        instance_network_config_version: "V1-T1".into(),
        host_interface_id: Some("00000000-0000-4000-8000-000000000001".into()),
        is_primary_dpu: true,
        enable_dhcp: true,
        network_virtualization_type: Some(kind.into()),
        vpc_isolation_behavior: VpcIsolationBehaviorType::VpcIsolationMutual.into(),
        site_fabric_prefixes: vec!["198.51.100.0/24".into()],
        ..Default::default()
    };
    response.managed_host_config.get_or_insert_default().loopback_ip = SAMPLE_LOOPBACK.into();
    response
}

fn host_port(is_routed: bool) -> FlatInterfaceConfig {
    FlatInterfaceConfig {
        vlan_id: 100,
        vni: 10_001,
        vpc_vni: 10_000,
        is_l2_segment: !is_routed,
        source_check: true,
        gateway: if is_routed { "198.51.100.2/31" } else { "198.51.100.1/25" }.into(),
        prefix: if is_routed { "198.51.100.2/31" } else { "198.51.100.0/25" }.into(),
        ip: "198.51.100.3".into(),
        interface_prefix: "198.51.100.3/32".into(),
        fqdn: "sample.example.net".into(),
        vpc_prefixes: vec!["198.51.100.0/25".into()],
        vpc_routing_profile: Some(Default::default()),
        ..Default::default()
    }
}

fn add_ipv6(port: &mut FlatInterfaceConfig) {
    let ipv6 = port.ipv6_interface_config.get_or_insert_default();
    ipv6.ip = "2001:db8::3".into();
    ipv6.interface_prefix = "2001:db8::1/64".into();
    port.vpc_prefixes.push("2001:db8::/64".into());
}

/// Adds the group of the manual, which lets HTTPS in and everything out.
fn add_stateful_group(response: &mut ManagedHostNetworkConfigResponse, port: &mut FlatInterfaceConfig, anywhere: &str) {
    let https = permit(Direction::NsgRuleDirectionIngress, Some((443, 443)), anywhere);
    add_group(port, vec![https, permit(Direction::NsgRuleDirectionEgress, None, anywhere)]);
    port.network_security_group.get_or_insert_default().stateful_egress = true;
    response.stateful_acls_enabled = true;
}

fn add_group(port: &mut FlatInterfaceConfig, rules: Vec<ResolvedNetworkSecurityGroupRule>) {
    let group = port.network_security_group.get_or_insert_default();
    group.id = "sample".into();
    group.rules = rules;
}

/// Returns a rule that permits these TCP ports, or every protocol if there are none.
fn permit(direction: Direction, tcp_ports: Option<(u32, u32)>, anywhere: &str) -> ResolvedNetworkSecurityGroupRule {
    let mut resolved = ResolvedNetworkSecurityGroupRule {
        src_prefixes: vec![anywhere.into()],
        dst_prefixes: vec![anywhere.into()],
        ..Default::default()
    };
    let protocol = if tcp_ports.is_some() { Protocol::NsgRuleProtoTcp } else { Protocol::NsgRuleProtoAny };
    let rule = resolved.rule.get_or_insert_default();
    rule.direction = direction.into();
    rule.action = Action::NsgRuleActionPermit.into();
    rule.protocol = protocol.into();
    rule.ipv6 = anywhere.contains(':');
    rule.dst_port_start = tcp_ports.map(|(first, _)| first);
    rule.dst_port_end = tcp_ports.map(|(_, last)| last);
    resolved
}
