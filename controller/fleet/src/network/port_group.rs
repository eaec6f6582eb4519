//! Which security group an interface has, and its rules for the DPU. An instance's own group replaces those of its
//! VPCs.

use std::sync::LazyLock;

use proto::{ConfigVersion, forge};
use traffic::{Match, Ports};
use types::Timestamp;

use super::settings::SiteNetwork;
use crate::records::{
    Instance, Request, RequestKind, SecurityGroup, SecurityRule, TrafficAction, TrafficDirection, TrafficProtocol, Vpc,
    VpcPrefix,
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

/// DPUs get a group of this name for a released instance.
pub const RELEASED_GROUP: &str = "site-released";

/// The group of a released instance. Its system can run on until its BMC answers, so this permits nothing of its own.
static RELEASED: LazyLock<SecurityGroup> = LazyLock::new(|| SecurityGroup {
    name: RELEASED_GROUP.to_owned(),
    tenant: String::new(),
    version: ConfigVersion::first(1),
    stateful_egress: false,
    rules: Vec::new(),
    created_at: Timestamp::default(),
});

/// Returns true for that group. A tenant's group of the same name has another version.
#[must_use]
pub fn is_released_group(wire: &proto::forge::FlatInterfaceNetworkSecurityGroupConfig) -> bool {
    wire.id == RELEASED_GROUP && wire.version == RELEASED.version.to_string()
}

/// Returns the rules for packets that a host sends, and for their replies.
fn both_ways(id: &str, action: TrafficAction, packets: Match) -> [SecurityRule; 2] {
    [(TrafficDirection::Egress, packets), (TrafficDirection::Ingress, packets.reversed())]
        .map(|(direction, packets)| SecurityRule::of(id.to_owned(), direction, action, packets))
}

/// Returns the rules that close only a VPC and its peers. A site that lists no services cannot say what its image needs.
fn all_but(vpc: &Vpc, peers: &[&Vpc]) -> Vec<SecurityRule> {
    let prefixes = peers.iter().copied().chain([vpc]).flat_map(Vpc::live_prefixes).flat_map(VpcPrefix::nets);
    let mut rules =
        Vec::from_iter(prefixes.flat_map(|net| both_ways("site-released", TrafficAction::Deny, Match::to(net))));
    for is_ipv6 in [false, true] {
        let open = both_ways("site-image", TrafficAction::Permit, Match::to(traffic::any_address(is_ipv6)));
        rules.extend(open.map(|rule| SecurityRule { priority: 1, ..rule }));
    }
    rules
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
    /// Returns the group of an interface in a VPC that has these peers. A release replaces the tenant's group.
    pub(super) fn of(
        site: &SiteNetwork,
        instance: &Instance,
        (vpc, peers): (&Vpc, &[&Vpc]),
        groups: &[&'a SecurityGroup],
        image: Option<SiteImage>,
    ) -> Option<Self> {
        let services = || site.open_services().flat_map(|one| both_ways(&one.id, TrafficAction::Permit, one.packets()));
        if image == Some(SiteImage::Release) {
            let lists_services = site.services.as_ref().is_some_and(|services| !services.is_empty());
            let for_site_image = if lists_services { services().collect() } else { all_but(vpc, peers) };
            return Some(Self {
                group: &RELEASED,
                source: forge::NetworkSecurityGroupSource::NsgSourceInstance,
                for_site_image,
            });
        }
        let (name, source) = match instance.own_group() {
            Some(own) => (own, forge::NetworkSecurityGroupSource::NsgSourceInstance),
            None => (vpc.security_group.as_deref()?, forge::NetworkSecurityGroupSource::NsgSourceVpc),
        };
        let for_site_image = if image.is_some() { services().collect() } else { Vec::new() };
        Some(Self { group: groups.iter().find(|group| group.name == name)?, source, for_site_image })
    }

    /// True if this is the group of a released instance.
    pub(super) fn is_of_release(&self) -> bool {
        std::ptr::eq(self.group, &*RELEASED)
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

/// Reads a rule as the controller has sent it to a DPU. Returns `None` for any other.
#[must_use]
pub fn rule_from_wire(wire: &forge::ResolvedNetworkSecurityGroupRule) -> Option<SecurityRule> {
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
