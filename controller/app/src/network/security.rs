//! Security groups: which one an interface has, and its rules for the DPU. An instance's own group replaces those of
//! its VPCs.

use proto::forge;
use traffic::Ports;

use super::{SiteNetwork, vpc::renew_networks};
use crate::{
    Timestamp,
    store::{
        Instance, Request, RequestKind, SecurityGroup, SecurityRule, StoreError, TrafficAction, TrafficDirection,
        TrafficProtocol, Tx, Used, Vpc,
    },
};

/// Why a security group cannot be stored or removed.
#[derive(Debug, thiserror::Error)]
pub enum SecurityGroupError {
    /// The tenant has no such group.
    #[error("tenant `{tenant}` has no security group `{name}`")]
    Unknown {
        /// Requested name.
        name: String,
        /// Id of the tenant organization.
        tenant: String,
    },
    /// A VPC or an instance uses it.
    #[error("security group `{name}` is that of {user}")]
    InUse {
        /// Name of the security group.
        name: String,
        /// VPC or instance.
        user: String,
    },
    /// The database failed or refused.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Why a tenant's host has to boot the site's discovery image, which it does on the tenant's network.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SiteImage {
    Release,
    Reprovisioning,
}

impl SiteImage {
    pub(super) fn of(instance: &Instance, requests: &[Request]) -> Option<Self> {
        let is_approved = |request: &Request| {
            matches!(request.kind, RequestKind::HostReprovision | RequestKind::DpuReprovision)
                && request.argument("approved") == Some("true")
        };
        let released = instance.deletion_requested_at.map(|_| Self::Release);
        released.or_else(|| requests.iter().any(is_approved).then_some(Self::Reprovisioning))
    }
}

/// The security group of an instance's interface.
#[derive(Debug)]
pub(super) struct PortGroup<'a> {
    pub(super) group: &'a SecurityGroup,
    source: forge::NetworkSecurityGroupSource,
    /// Rules before the group's own, which let the discovery image reach the site's services.
    pub(super) for_site_image: Vec<SecurityRule>,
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

/// Checks that the tenant has the group, if one is named.
///
/// # Errors
/// [`SecurityGroupError::Unknown`] if not.
pub async fn check_security_group(tx: &mut Tx, name: Option<&str>, tenant: &str) -> Result<(), SecurityGroupError> {
    let Some(name) = name.filter(|name| !name.is_empty()) else { return Ok(()) };
    let known = tx.security_group(name).await?.is_some_and(|group| group.tenant == tenant);
    let unknown = || SecurityGroupError::Unknown { name: name.chars().take(80).collect(), tenant: tenant.to_owned() };
    if known { Ok(()) } else { Err(unknown()) }
}

/// Creates a security group, or changes an existing one of the same tenant. A change gives the group and the networks
/// of all instances that use it new versions, which their DPUs have to confirm.
///
/// # Errors
/// If another tenant has the name, or the database fails.
pub async fn put_security_group(
    tx: &mut Tx,
    mut group: SecurityGroup,
    now: Timestamp,
) -> Result<SecurityGroup, SecurityGroupError> {
    let Some(known) = tx.security_group(&group.name).await? else {
        tx.add_security_group(&group).await?;
        return Ok(group);
    };
    if known.tenant != group.tenant {
        return Err(StoreError::taken("security group", &group.name).into());
    }
    (group.version, group.created_at) = (known.version, known.created_at);
    if group == known {
        return Ok(known);
    }
    group.version = known.version.next(now.micros());
    tx.store_security_group(&group, known.version).await?;
    let mut instances = tx.instances_using(Used::Group(&group.name)).await?;
    for vpc in tx.vpcs_with_group(&group.name).await? {
        instances.extend(with_group_of(tx, &vpc).await?);
    }
    renew_networks(tx, now, instances, "its security group was changed").await?;
    Ok(group)
}

/// Sets or removes the security group of a VPC.
///
/// # Errors
/// If the tenant has no such group, or the database fails.
pub async fn attach_security_group(
    tx: &mut Tx,
    vpc: &Vpc,
    group: Option<&str>,
    now: Timestamp,
) -> Result<(), SecurityGroupError> {
    check_security_group(tx, group, &vpc.tenant).await?;
    if vpc.security_group.as_deref() == group {
        return Ok(());
    }
    tx.set_vpc_security_group(vpc.id, group).await?;
    let instances = with_group_of(tx, vpc).await?;
    Ok(renew_networks(tx, now, instances, "its VPC got another security group").await?)
}

/// Removes a security group that nothing uses.
///
/// # Errors
/// [`SecurityGroupError::InUse`] if something uses it.
pub async fn delete_security_group(tx: &mut Tx, name: &str) -> Result<(), SecurityGroupError> {
    let in_use = |user: String| SecurityGroupError::InUse { name: name.to_owned(), user };
    if let Some(vpc) = tx.vpcs_with_group(name).await?.first() {
        return Err(in_use(format!("VPC `{}`", vpc.name)));
    }
    if let Some(instance) = tx.instances_using(Used::Group(name)).await?.first() {
        return Err(in_use(format!("instance {}", instance.id)));
    }
    Ok(tx.remove_security_group(name).await?)
}

/// Instances that the group of a VPC applies to.
async fn with_group_of(tx: &mut Tx, vpc: &Vpc) -> Result<Vec<Instance>, StoreError> {
    let mut instances = tx.instances_using(Used::Vpc(vpc.id)).await?;
    instances.retain(|one| one.own_group().is_none() && one.interfaces.iter().any(|has| has.vpc == vpc.id));
    Ok(instances)
}
