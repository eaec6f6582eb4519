//! Which security group an interface has, and its rules for the DPU. An instance's own group replaces those of its
//! VPCs.

use proto::forge;
use traffic::Ports;

use super::settings::SiteNetwork;
use crate::records::{
    Instance, Request, RequestKind, SecurityGroup, SecurityRule, TrafficAction, TrafficDirection, TrafficProtocol, Vpc,
};

/// Why a tenant's host has to boot the site's discovery image, which it does on the tenant's network.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SiteImage {
    Release,
    Reprovisioning,
}

impl SiteImage {
    pub(super) fn of(instance: &Instance, requests: &[Request]) -> Option<Self> {
        let is_approved = |request: &Request| {
            matches!(request.kind, RequestKind::HostReprovision | RequestKind::DpuReprovision) && request.is_approved()
        };
        let released = instance.deletion_requested_at.map(|_| Self::Release);
        released.or_else(|| requests.iter().any(is_approved).then_some(Self::Reprovisioning))
    }
}

/// True if the DPUs of an instance have to let the site's discovery image through, given its host's open requests.
#[must_use]
pub fn admits_site_image(instance: &Instance, requests: &[Request]) -> bool {
    SiteImage::of(instance, requests).is_some()
}

/// The security group of an instance's interface.
#[derive(Debug)]
pub(super) struct PortGroup<'a> {
    pub group: &'a SecurityGroup,
    source: forge::NetworkSecurityGroupSource,
    /// Rules before the group's own, which let the discovery image reach the site's services.
    pub for_site_image: Vec<SecurityRule>,
}

impl<'a> PortGroup<'a> {
    /// The group of an interface in a VPC. A site that lists no services cannot say what its image needs, so a release
    /// lifts the group.
    pub(super) fn of(
        site: &SiteNetwork,
        instance: &Instance,
        vpc: &Vpc,
        groups: &[&'a SecurityGroup],
        image: Option<SiteImage>,
    ) -> Option<Self> {
        if image == Some(SiteImage::Release) && site.services.as_ref().is_none_or(Vec::is_empty) {
            return None;
        }
        let (name, source) = match instance.own_group() {
            Some(own) => (own, forge::NetworkSecurityGroupSource::NsgSourceInstance),
            None => (vpc.security_group.as_deref()?, forge::NetworkSecurityGroupSource::NsgSourceVpc),
        };
        let both_ways = |service: &SecurityRule| {
            let (id, packets) = (&service.id, service.packets());
            [(TrafficDirection::Egress, packets), (TrafficDirection::Ingress, packets.reversed())]
                .map(|(direction, packets)| SecurityRule::of(id.clone(), direction, TrafficAction::Permit, packets))
        };
        let for_site_image = site.open_services().filter(|_| image.is_some()).flat_map(both_ways).collect();
        Some(Self { group: groups.iter().find(|group| group.name == name)?, source, for_site_image })
    }

    /// Returns a group that a DPU has reported, whose rules include those for the site's image.
    pub(super) fn reported(group: &'a SecurityGroup) -> Self {
        Self { group, source: forge::NetworkSecurityGroupSource::NsgSourceNone, for_site_image: Vec::new() }
    }

    /// As the interface's DPU gets it.
    pub(super) fn on_the_wire(&self) -> forge::FlatInterfaceNetworkSecurityGroupConfig {
        forge::FlatInterfaceNetworkSecurityGroupConfig {
            id: self.group.name.clone(),
            version: self.group.version.to_string(),
            source: self.source as i32,
            rules: self.for_site_image.iter().chain(&self.group.rules).map(wire_rule).collect(),
            stateful_egress: self.group.stateful_egress,
        }
    }
}

pub(super) fn wire_rule(rule: &SecurityRule) -> forge::ResolvedNetworkSecurityGroupRule {
    let anywhere = if rule.ipv6 { "::/0" } else { "0.0.0.0/0" };
    let text = |net: Option<ipnet::IpNet>| net.map_or_else(|| anywhere.to_owned(), |net| net.to_string());
    let (source, destination) = (text(rule.source), text(rule.destination));
    let first = |ports| Ports::from(ports).range().map(|(first, _)| first.into());
    let last = |ports| Ports::from(ports).range().map(|(_, last)| last.into());
    use forge::network_security_group_rule_attributes::{DestinationNet, SourceNet};
    forge::ResolvedNetworkSecurityGroupRule {
        rule: Some(forge::NetworkSecurityGroupRuleAttributes {
            id: Some(rule.id.clone()),
            direction: match rule.direction {
                TrafficDirection::Ingress => forge::NetworkSecurityGroupRuleDirection::NsgRuleDirectionIngress,
                TrafficDirection::Egress => forge::NetworkSecurityGroupRuleDirection::NsgRuleDirectionEgress,
            } as i32,
            ipv6: rule.ipv6,
            src_port_start: first(rule.source_ports),
            src_port_end: last(rule.source_ports),
            dst_port_start: first(rule.destination_ports),
            dst_port_end: last(rule.destination_ports),
            protocol: match rule.protocol {
                TrafficProtocol::Any => forge::NetworkSecurityGroupRuleProtocol::NsgRuleProtoAny,
                TrafficProtocol::Icmp => forge::NetworkSecurityGroupRuleProtocol::NsgRuleProtoIcmp,
                TrafficProtocol::Icmp6 => forge::NetworkSecurityGroupRuleProtocol::NsgRuleProtoIcmp6,
                TrafficProtocol::Udp => forge::NetworkSecurityGroupRuleProtocol::NsgRuleProtoUdp,
                TrafficProtocol::Tcp => forge::NetworkSecurityGroupRuleProtocol::NsgRuleProtoTcp,
            } as i32,
            action: match rule.action {
                TrafficAction::Permit => forge::NetworkSecurityGroupRuleAction::NsgRuleActionPermit,
                TrafficAction::Deny => forge::NetworkSecurityGroupRuleAction::NsgRuleActionDeny,
            } as i32,
            priority: rule.priority,
            source_net: Some(SourceNet::SrcPrefix(source.clone())),
            destination_net: Some(DestinationNet::DstPrefix(destination.clone())),
        }),
        src_prefixes: vec![source],
        dst_prefixes: vec![destination],
    }
}

/// Reads a rule as [`wire_rule`] has written it. Returns `None` for any other.
pub(super) fn rule_from_wire(wire: &forge::ResolvedNetworkSecurityGroupRule) -> Option<SecurityRule> {
    use forge::{
        NetworkSecurityGroupRuleAction as Action, NetworkSecurityGroupRuleDirection as Direction,
        NetworkSecurityGroupRuleProtocol as Protocol,
    };
    let rule = wire.rule.as_ref()?;
    let ([source], [destination]) = (wire.src_prefixes.as_slice(), wire.dst_prefixes.as_slice()) else { return None };
    let ports = |first: Option<u32>, last: Option<u32>| u16::try_from(first?).ok().zip(u16::try_from(last?).ok());
    Some(SecurityRule {
        id: rule.id.clone().unwrap_or_default(),
        direction: match rule.direction() {
            Direction::NsgRuleDirectionIngress => TrafficDirection::Ingress,
            Direction::NsgRuleDirectionEgress => TrafficDirection::Egress,
            Direction::NsgRuleDirectionInvalid => return None,
        },
        action: match rule.action() {
            Action::NsgRuleActionPermit => TrafficAction::Permit,
            Action::NsgRuleActionDeny => TrafficAction::Deny,
            Action::NsgRuleActionInvalid => return None,
        },
        protocol: match rule.protocol() {
            Protocol::NsgRuleProtoAny => TrafficProtocol::Any,
            Protocol::NsgRuleProtoIcmp => TrafficProtocol::Icmp,
            Protocol::NsgRuleProtoIcmp6 => TrafficProtocol::Icmp6,
            Protocol::NsgRuleProtoUdp => TrafficProtocol::Udp,
            Protocol::NsgRuleProtoTcp => TrafficProtocol::Tcp,
            Protocol::NsgRuleProtoInvalid => return None,
        },
        priority: rule.priority,
        ipv6: rule.ipv6,
        source: Some(source.parse().ok()?),
        destination: Some(destination.parse().ok()?),
        source_ports: ports(rule.src_port_start, rule.src_port_end),
        destination_ports: ports(rule.dst_port_start, rule.dst_port_end),
    })
}
