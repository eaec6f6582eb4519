//! Parses the interfaces of a tenant's config, and checks them against the host and the VPCs.
//!
//! **Invariant.** An interface is admitted only in one of the given VPCs, and on a function that the host's DPUs have.
//! Otherwise its instance would wait for a confirmation that no DPU can give.

use std::{collections::BTreeSet, net::IpAddr};

use ipnet::IpNet;
use proto::forge::{
    InstanceInterfaceConfig, InstanceNetworkConfig, InterfaceFunctionType, instance_interface_config::NetworkDetails,
};
use traffic::limits::MAX_VIRTUAL_FUNCTIONS;

use super::{link::Attachment, settings::SiteNetwork};
use crate::{
    ids::VpcPrefixId,
    records::{HostRecord, InstanceInterface, PortFunction, Vpc, VpcPrefix},
};

/// A checked interface of a tenant's config.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DesiredInterface {
    /// Position of the DPU within the host.
    pub dpu_position: u32,
    /// Port of the DPU.
    pub function: PortFunction,
    /// Prefix to allocate the address from.
    pub prefix: VpcPrefixId,
    /// The field that names it.
    pub field: &'static str,
    /// Prefix to allocate an IPv6 address from, beside one of IPv4.
    pub ipv6_prefix: Option<IpNet>,
    /// The address, if the tenant requests a certain one.
    pub address: Option<IpAddr>,
    /// The IPv6 address, if the tenant requests a certain one.
    pub ipv6: Option<IpAddr>,
    /// Prefixes that the host may announce, if not all of the VPC's.
    pub anycast_prefixes: Option<Vec<IpNet>>,
    /// Device name in the tenant's config.
    pub device: Option<String>,
    /// Device number in the tenant's config.
    pub device_instance: u32,
}

/// What is wrong with an interface of a tenant's config.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{field}: {fault}")]
pub struct InterfaceFault {
    /// Field of the request, e.g. `config.network.interfaces[1].vpc_prefix_id`.
    pub field: String,
    /// What is wrong with it.
    pub fault: String,
}

const PREFIX_FIELD: &str = "vpc_prefix_id";

/// Reads the interfaces of a tenant's config for a host. A host without DPUs has no interfaces: it stays in
/// the site's own network.
///
/// A physical interface that names no device goes to the primary DPU if it is the only physical one. One that names a
/// device goes to the DPU at the position of its number. A virtual one goes where its device says, or to the primary
/// DPU. A host boots over its primary DPU, so it can have no interfaces without one.
///
/// # Errors
/// All faults, each with its field.
pub fn desired_interfaces(
    site: &SiteNetwork,
    config: &InstanceNetworkConfig,
    vpcs: &[Vpc],
    tenant: &str,
    host: &HostRecord,
) -> Result<Vec<DesiredInterface>, Vec<InterfaceFault>> {
    let Some(dpus) = &host.dpu_positions() else { return without_dpus(config) };
    let physical = |one: &&InstanceInterfaceConfig| one.function_type == InterfaceFunctionType::Physical as i32;
    let one_physical = config.interfaces.iter().filter(physical).count() <= 1;
    let mut faults = Vec::new();
    let mut desired = Vec::new();
    for (place, interface) in config.interfaces.iter().enumerate() {
        let mut check = InterfaceCheck { interface, vpcs, tenant, dpus, one_physical, site, faults: Vec::new() };
        desired.extend(check.desired().map(|interface| (place, interface)));
        faults.extend(check.faults.into_iter().map(|(field, fault)| InterfaceFault {
            field: format!("config.network.interfaces[{place}].{field}"),
            fault,
        }));
    }
    faults.extend(shared_ports(&desired));
    faults.extend(mixed_dpus(&desired, vpcs));
    faults.extend(shared_vlans(&desired, vpcs));
    faults.extend(shared_vnis(site, &desired, vpcs));
    faults.extend(without_ipv4(&desired, vpcs, host));
    let boots = |one: &DesiredInterface| (one.dpu_position, one.function) == (0, PortFunction::Physical);
    let is_valid = faults.is_empty() && !desired.is_empty() && dpus.contains(&0);
    let cannot_boot = is_valid && !desired.iter().any(|(_, one)| boots(one));
    let of_all = [
        (
            cannot_boot,
            "interfaces",
            "must include the physical interface of the primary DPU, over which the host boots",
        ),
        (config.auto, "auto", "is for hosts without DPUs"),
        (config.interfaces.is_empty() && !config.auto, "interfaces", "must name at least one interface"),
        (!dpus.contains(&0), "interfaces", "have nobody to carry them: the host has no primary DPU"),
    ];
    for (_, field, fault) in of_all.into_iter().filter(|(wrong, ..)| *wrong) {
        faults.push(InterfaceFault { field: format!("config.network.{field}"), fault: fault.to_owned() });
    }
    if faults.is_empty() { Ok(desired.into_iter().map(|(_, interface)| interface).collect()) } else { Err(faults) }
}

fn without_dpus(config: &InstanceNetworkConfig) -> Result<Vec<DesiredInterface>, Vec<InterfaceFault>> {
    let (field, fault) = match (config.auto, config.interfaces.is_empty()) {
        (true, true) => return Ok(Vec::new()),
        (true, false) => ("interfaces", "must be empty: the host has no DPUs"),
        (false, _) => ("auto", "must be set: the host has no DPUs, so it stays in the site's own network"),
    };
    Err(vec![InterfaceFault { field: format!("config.network.{field}"), fault: fault.to_owned() }])
}

/// Prefixes that a tenant's config names, without those that cannot be read.
#[must_use]
pub fn requested_prefixes(config: &InstanceNetworkConfig) -> Vec<VpcPrefixId> {
    config.interfaces.iter().filter_map(|interface| named_network(interface)?.1.parse().ok()).collect()
}

/// Addresses that a tenant's config names, without those that cannot be read.
#[must_use]
pub fn requested_addresses(config: &InstanceNetworkConfig) -> Vec<IpAddr> {
    let ipv6 = config
        .interfaces
        .iter()
        .filter_map(|interface| interface.ipv6_interface_config.as_ref()?.ip_address.as_deref());
    let texts = config.interfaces.iter().filter_map(|interface| interface.ip_address.as_deref()).chain(ipv6);
    texts.filter_map(|text| text.parse().ok()).map(|types::Address(address)| address).collect()
}

/// Interfaces on virtual functions that DPUs with `count` of them lack. Ports that are `in_use` stay allowed.
#[must_use]
pub fn missing_functions(wanted: &[DesiredInterface], in_use: &[InstanceInterface], count: u32) -> Vec<InterfaceFault> {
    let fault = |(place, want): (usize, &DesiredInterface)| {
        let is_used = in_use.iter().any(|has| (has.dpu_position, has.function) == (want.dpu_position, want.function));
        let id = want.function.virtual_function().filter(|id| *id >= count && !is_used)?;
        let have = count.checked_sub(1).map_or_else(|| "none".to_owned(), |last| format!("0 to {last}"));
        Some(InterfaceFault {
            field: format!("config.network.interfaces[{place}].virtual_function_id"),
            fault: format!("is {id}, but the DPUs of this site have {have} (`instances.virtual_functions`)"),
        })
    };
    wanted.iter().enumerate().filter_map(fault).collect()
}

/// The field in which an interface names its prefix or segment, and the id.
fn named_network(interface: &InstanceInterfaceConfig) -> Option<(&'static str, &str)> {
    match &interface.network_details {
        Some(NetworkDetails::VpcPrefixId(id)) => Some((PREFIX_FIELD, &id.value)),
        Some(NetworkDetails::SegmentId(id)) => Some(("segment_id", &id.value)),
        None => interface.network_segment_id.as_ref().map(|id| ("network_segment_id", id.value.as_str())),
    }
}

fn find(vpcs: &[Vpc], id: VpcPrefixId) -> Option<(&Vpc, &VpcPrefix)> {
    vpcs.iter().find_map(|vpc| Some((vpc, vpc.live_prefixes().find(|prefix| prefix.id == id)?)))
}

/// One interface of a config, checked field by field.
struct InterfaceCheck<'a> {
    interface: &'a InstanceInterfaceConfig,
    vpcs: &'a [Vpc],
    tenant: &'a str,
    dpus: &'a [u32],
    /// The config has no other physical interface.
    one_physical: bool,
    site: &'a SiteNetwork,
    /// Fields with what is wrong with them.
    faults: Vec<(String, String)>,
}

impl<'a> InterfaceCheck<'a> {
    fn fault(&mut self, field: &str, fault: impl Into<String>) {
        self.faults.push((field.to_owned(), fault.into()));
    }

    /// The interface, if its required fields can be read; valid only if there are no faults.
    fn desired(&mut self) -> Option<DesiredInterface> {
        let function = self.function();
        let dpu_position = self.dpu_position(function);
        let prefix = self.prefix_id();
        let found = prefix.and_then(|(field, id)| self.prefix(field, id));
        let net = found.map(|(_, prefix)| prefix.prefix);
        let mut address = self.address("ip_address", self.interface.ip_address.as_deref(), net);
        let mut ipv6_prefix = found.and_then(|(vpc, prefix)| self.ipv6_prefix(vpc, prefix));
        let wanted = self.interface.ipv6_interface_config.as_ref().and_then(|ipv6| ipv6.ip_address.as_deref());
        let mut ipv6 = self.address("ipv6_interface_config.ip_address", wanted, ipv6_prefix);
        if let Some(IpNet::V6(_)) = net {
            if address.zip(ipv6).is_some_and(|(one, other)| one != other) {
                self.fault("ipv6_interface_config.ip_address", "differs from ip_address: the interface has only one");
            }
            (address, ipv6, ipv6_prefix) = (address.or(ipv6), None, None);
        }
        let anycast_prefixes = found.and_then(|(vpc, _)| self.anycast_prefixes(vpc));
        let (field, prefix) = prefix?;
        Some(DesiredInterface {
            dpu_position,
            function: function?,
            prefix,
            field,
            ipv6_prefix,
            address,
            ipv6,
            anycast_prefixes,
            device: self.interface.device.clone(),
            device_instance: self.interface.device_instance,
        })
    }

    fn function(&mut self) -> Option<PortFunction> {
        let id = self.interface.virtual_function_id;
        match (InterfaceFunctionType::try_from(self.interface.function_type), id) {
            (Ok(InterfaceFunctionType::Physical), None) => return Some(PortFunction::Physical),
            (Ok(InterfaceFunctionType::Virtual), Some(id)) if id < MAX_VIRTUAL_FUNCTIONS => {
                return Some(PortFunction::Virtual(id));
            }
            (Ok(InterfaceFunctionType::Physical), Some(_)) => {
                self.fault("virtual_function_id", "must be absent for a physical interface");
            }
            (Ok(InterfaceFunctionType::Virtual), id) => {
                let given = id.map_or("nothing".into(), |id| id.to_string());
                let last = MAX_VIRTUAL_FUNCTIONS - 1;
                self.fault("virtual_function_id", format!("must be 0 to {last}, not {given}"));
            }
            (Err(_), _) => {
                self.fault("function_type", format!("unknown value {}", self.interface.function_type));
            }
        }
        None
    }

    fn dpu_position(&mut self, function: Option<PortFunction>) -> u32 {
        if self.interface.device.as_deref().is_none_or(str::is_empty) {
            if function == Some(PortFunction::Physical) && !self.one_physical {
                self.fault("device", "must be given: more than one physical interface is asked for");
            }
            if self.interface.device_instance != 0 {
                self.fault("device_instance", "selects a DPU only together with device");
            }
            return 0;
        }
        let position = self.interface.device_instance;
        if !self.dpus.contains(&position) {
            let dpus = self.dpus.len();
            self.fault("device_instance", format!("{position} is not there: the host has {dpus} DPUs"));
        }
        position
    }

    fn prefix_id(&mut self) -> Option<(&'static str, VpcPrefixId)> {
        let Some((field, id)) = named_network(self.interface) else {
            self.fault(PREFIX_FIELD, "is missing");
            return None;
        };
        if self.interface.network_segment_id.as_ref().is_some_and(|also| !["", id].contains(&also.value.as_str())) {
            self.fault("network_segment_id", format!("differs from {field}: give only one of them"));
        }
        id.parse().map(|id| (field, id)).map_err(|error| self.fault(field, format!("{error}"))).ok()
    }

    fn prefix(&mut self, field: &str, id: VpcPrefixId) -> Option<(&'a Vpc, &'a VpcPrefix)> {
        let fault = match find(self.vpcs, id) {
            None => format!("no VPC has {} {id}", if field == PREFIX_FIELD { "prefix" } else { "segment" }),
            Some((vpc, _)) if vpc.tenant != self.tenant => "belongs to a VPC of another tenant".to_owned(),
            Some((vpc, prefix)) if field != PREFIX_FIELD && Attachment::of(vpc, prefix) == Attachment::Link => {
                format!("is a prefix of a routed VPC, not a segment: give it as {PREFIX_FIELD}")
            }
            found => return found,
        };
        self.fault(field, fault);
        None
    }

    /// The IPv6 prefix of the interface's own prefix. A link with IPv4 can choose another one of its VPC.
    fn ipv6_prefix(&mut self, vpc: &Vpc, own: &VpcPrefix) -> Option<IpNet> {
        let Some(wanted) = &self.interface.ipv6_interface_config else { return own.ipv6 };
        let has_links = |prefix: &VpcPrefix| Attachment::of(vpc, prefix) == Attachment::Link;
        let chosen = match wanted.vpc_prefix_id.as_ref().filter(|id| id.value != own.id.to_string()) {
            None => Ok(own),
            Some(id) if has_links(own) && own.prefix.addr().is_ipv4() => {
                let other = vpc.live_prefixes().find(|other| other.id.to_string() == id.value && has_links(other));
                other.ok_or_else(|| "is not a prefix of the interface's VPC".to_owned())
            }
            Some(_) => Err(format!("must be that of the interface's prefix, {}", own.id)),
        };
        let chosen = chosen.map_err(|fault| self.fault("ipv6_interface_config.vpc_prefix_id", fault)).ok()?;
        let net = chosen.nets().find(|net| net.addr().is_ipv6());
        if net.is_none() {
            self.fault("ipv6_interface_config", format!("prefix {} has no IPv6 addresses", chosen.prefix));
        }
        net
    }

    fn address(&mut self, field: &str, text: Option<&str>, net: Option<IpNet>) -> Option<IpAddr> {
        let text = text.filter(|text| !text.is_empty())?;
        let Ok(address) = text.parse::<IpAddr>() else {
            self.fault(field, format!("`{}` is not a valid IP address", text.escape_default()));
            return None;
        };
        if let Some(net) = net.filter(|net| !net.contains(&address)) {
            self.fault(field, format!("{address} is not in prefix {net}"));
        }
        Some(address)
    }

    fn anycast_prefixes(&mut self, vpc: &Vpc) -> Option<Vec<IpNet>> {
        let profile = self.interface.routing_profile.as_ref()?;
        let Some(of_vpc) = self.site.profile_of(vpc) else {
            self.fault("routing_profile", "is for routed VPCs only");
            return None;
        };
        let mut allowed = Vec::new();
        for (place, entry) in profile.allowed_anycast_prefixes.iter().enumerate() {
            let field = format!("routing_profile.allowed_anycast_prefixes[{place}].prefix");
            match entry.prefix.parse::<IpNet>() {
                // The DPU would ignore it.
                Ok(prefix) if !of_vpc.anycast_prefixes.iter().any(|allowed| allowed.contains(&prefix)) => {
                    self.fault(&field, format!("{prefix} is in no prefix that the site lets hosts announce"));
                }
                Ok(prefix) => allowed.push(prefix),
                Err(_) => self.fault(&field, format!("`{}` is not a valid prefix", entry.prefix.escape_default())),
            }
        }
        Some(allowed)
    }
}

/// Interfaces whose port an earlier interface already has.
fn shared_ports(desired: &[(usize, DesiredInterface)]) -> Vec<InterfaceFault> {
    let mut ports = BTreeSet::new();
    let again = desired.iter().filter(|(_, interface)| !ports.insert((interface.dpu_position, interface.function)));
    let fault = |(place, _): &(usize, DesiredInterface)| InterfaceFault {
        field: format!("config.network.interfaces[{place}]"),
        fault: "names a port that another interface has".into(),
    };
    again.map(fault).collect()
}

/// Interfaces with IPv6 only on DPUs with NICo's agent, which needs an IPv4 address for each.
fn without_ipv4(desired: &[(usize, DesiredInterface)], vpcs: &[Vpc], host: &HostRecord) -> Vec<InterfaceFault> {
    let fault = |(place, interface): &(usize, DesiredInterface)| {
        let (_, prefix) = find(vpcs, interface.prefix)?;
        let dpu = host.dpus.iter().find(|dpu| dpu.position == interface.dpu_position)?;
        if prefix.prefix.addr().is_ipv4() || host.observations.get(&dpu.id)?.is_of_own_agent()? {
            return None;
        }
        Some(InterfaceFault {
            field: format!("config.network.interfaces[{place}].{}", interface.field),
            fault: "has IPv6 only, and this host needs IPv4".to_owned(),
        })
    };
    desired.iter().filter_map(fault).collect()
}

/// Interfaces that an earlier one on the same DPU excludes.
fn excluded(
    desired: &[(usize, DesiredInterface)],
    excludes: impl Fn(&DesiredInterface, &DesiredInterface) -> bool,
    fault: &str,
) -> Vec<InterfaceFault> {
    let mut faults = Vec::new();
    for (before, (place, interface)) in desired.iter().enumerate() {
        let mut others = desired.iter().take(before).filter(|(_, other)| other.dpu_position == interface.dpu_position);
        if others.any(|(_, other)| excludes(other, interface)) {
            let field = format!("config.network.interfaces[{place}].{}", interface.field);
            faults.push(InterfaceFault { field, fault: fault.to_owned() });
        }
    }
    faults
}

/// Interfaces that are bridged while others on their DPU are routed, or vice versa: a DPU supports only one kind at a
/// time.
fn mixed_dpus(desired: &[(usize, DesiredInterface)], vpcs: &[Vpc]) -> Vec<InterfaceFault> {
    let kind = |one: &DesiredInterface| find(vpcs, one.prefix).map(|(vpc, _)| vpc.virtualization);
    let differ = |one: &DesiredInterface, other: &DesiredInterface| kind(one) != kind(other);
    excluded(desired, differ, "bridged and routed VPCs cannot share a DPU")
}

/// Interfaces whose VRF would have the VNI of another VRF on their DPU. Each comes after its place in the config.
#[must_use]
pub fn shared_vnis(site: &SiteNetwork, desired: &[(usize, DesiredInterface)], vpcs: &[Vpc]) -> Vec<InterfaceFault> {
    let share =
        |one: &DesiredInterface, other: &DesiredInterface| match (find(vpcs, one.prefix), find(vpcs, other.prefix)) {
            (Some((one, _)), Some((other, _))) => site.vni_shared_by(one, other).is_some(),
            _ => false,
        };
    excluded(desired, share, "two routed VPCs cannot share a DPU on this site: both would get `site_global_vpc_vni`")
}

/// Bridged interfaces with a prefix that another one on their DPU has: they would be in one VLAN, in which DHCP on the
/// DPU knows a host by the VLAN alone.
fn shared_vlans(desired: &[(usize, DesiredInterface)], vpcs: &[Vpc]) -> Vec<InterfaceFault> {
    let share = |one: &DesiredInterface, other: &DesiredInterface| {
        one.prefix == other.prefix
            && find(vpcs, one.prefix).is_some_and(|(vpc, prefix)| Attachment::of(vpc, prefix) != Attachment::Link)
    };
    excluded(desired, share, "another interface on this DPU has this prefix: a bridged VPC needs one prefix for each")
}
