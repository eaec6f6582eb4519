//! Decides which public addresses a DPU routes, and whether it can do so safely.

use std::net::Ipv4Addr;

use proto::forge;

use super::{convergence::NetworkVersions, settings::SiteNetwork};
use crate::records::{
    AttachedAddresses, Dpu, HostRecord, Instance, InstanceInterface, PortFunction, Virtualization, Vpc,
};

/// Why a server cannot have a public address. The text is for its tenant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PublicObstacle {
    /// The instance has no [`public_port`].
    #[error("a public address needs a physical interface with IPv4 on the instance's first DPU")]
    NoPort,
    /// Nothing would filter what arrives from outside.
    #[error("a public address needs a security group on the instance or its VPC")]
    NoGroup,
    /// The VPC's other hosts could send from the address.
    #[error("a public address needs a VPC that checks source addresses")]
    NoSourceCheck,
    /// Replies would have no route.
    #[error("a public address needs a routing profile with `leak_default_route_from_underlay`")]
    NoWayOut,
    /// The DPU has not reported that its agent and its templates carry out public addresses.
    #[error("the agent or the templates of the instance's DPU do not route public addresses: ask an operator")]
    Software,
}

impl PublicObstacle {
    /// Examines the settings of an instance whose [`public_port`] is in `vpc`.
    #[must_use]
    pub fn in_network(site: &SiteNetwork, instance: &Instance, vpc: &Vpc) -> Option<Self> {
        if instance.own_group().is_none() && vpc.security_group.is_none() {
            return Some(Self::NoGroup);
        }
        if !vpc.source_check {
            return Some(Self::NoSourceCheck);
        }
        let has_way_out = match vpc.virtualization {
            Virtualization::Etv => true,
            Virtualization::Fnn => site.profile_of(vpc).is_some_and(|profile| profile.leak_default_route),
        };
        if has_way_out { None } else { Some(Self::NoWayOut) }
    }

    /// Examines the last report of a host's primary DPU.
    #[must_use]
    pub fn in_software(record: &HostRecord, vpc: &Vpc) -> Option<Self> {
        let report = public_dpu(record).and_then(|dpu| record.observations.get(&dpu.id));
        let Some(software) = report.and_then(|report| report.details.software.as_deref()) else {
            return Some(Self::Software);
        };
        let is_able = match vpc.virtualization {
            Virtualization::Etv => software.routes_public_bridged,
            Virtualization::Fnn => software.routes_public_routed,
        };
        if is_able { None } else { Some(Self::Software) }
    }
}

/// Returns the DPU that routes a host's public addresses.
#[must_use]
pub fn public_dpu(record: &HostRecord) -> Option<&Dpu> {
    record.dpus.iter().find(|dpu| dpu.primary())
}

/// Returns the interface to which public addresses are routed: the physical one of the primary DPU, if it has IPv4.
#[must_use]
pub fn public_port(interfaces: &[InstanceInterface]) -> Option<&InstanceInterface> {
    interfaces
        .iter()
        .find(|port| port.dpu_position == 0 && port.function == PortFunction::Physical && port.address.is_ipv4())
}

/// Returns the public addresses that are attached to a host's instance, in order.
#[must_use]
pub fn public_addresses(record: &HostRecord) -> Vec<Ipv4Addr> {
    AttachedAddresses::of(record).map(|attached| attached.addresses).unwrap_or_default()
}

/// Adds a host's public addresses to the configuration of one of its DPUs. A port without a group or a source check gets
/// none, whatever the records say. Nor does a quarantine, which an agent from before public addresses must not refuse.
pub fn route_public_addresses(record: &HostRecord, config: &mut forge::ManagedHostNetworkConfigResponse) {
    if !config.is_primary_dpu || record.is_quarantined() {
        return;
    }
    for port in &mut config.tenant_interfaces {
        let is_physical = port.function_type() == forge::InterfaceFunctionType::Physical;
        let is_protected = port.network_security_group.is_some() && port.source_check;
        if is_physical && is_protected && !port.ip.is_empty() {
            port.public_addresses = public_addresses(record).iter().map(Ipv4Addr::to_string).collect();
        }
    }
}

/// Returns true if a change of public addresses is all that a host's DPUs have yet to confirm, and none has failed at it.
#[must_use]
pub fn awaits_only_public_addresses(record: &HostRecord) -> bool {
    let Some(instance) = &record.instance else { return false };
    let Some(attached) = AttachedAddresses::of(record) else { return false };
    if attached.version != instance.desired_instance_version || !instance.missing_dpus(&record.dpus).is_empty() {
        return false;
    }
    let alike_versions = attached.alike_since.number()..attached.version.number();
    let mut is_awaited = false;
    for dpu in &record.dpus {
        let Some(report) = record.observations.get(&dpu.id) else { return false };
        if report.observed_instance_config_version.is_some_and(|runs| runs != instance.config_version) {
            return false;
        }
        let desired = NetworkVersions::desired(record, dpu);
        let observed = NetworkVersions::observed(record, dpu);
        if observed == desired {
            continue;
        }
        let runs_alike = observed.instance.is_some_and(|runs| alike_versions.contains(&runs.number()));
        if !runs_alike || desired.instance.is_none() || observed.host != desired.host || report.network_error.is_some()
        {
            return false;
        }
        is_awaited = true;
    }
    is_awaited
}
