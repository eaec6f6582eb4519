//! A DPU's desired configuration, from stored rows and the site's settings. Pure.
//!
//! **Invariant.** A DPU gets its tenant's network or the admin network, never both. A primary DPU without an interface of
//! the instance is closed while the tenant's system runs, which would otherwise be on the admin network.

use std::net::IpAddr;

use ipnet::IpNet;
use proto::{common, forge};
use traffic::{Addresses, limits::MAX_LABEL};

use super::{
    extension_services::{DesiredService, desired_services},
    link::{Attachment, host_sides},
    port_group::{PortGroup, SiteImage, wire_rule},
    settings::{Isolation, RouteTarget, RoutedVpcs, RoutingProfile, SiteNetwork},
};
use crate::records::{
    Dpu, Host, Instance, InstanceInterface, PortFunction, Request, SecurityGroup, Virtualization, Vpc, VpcPrefix,
};

/// Input for one DPU's configuration.
#[derive(Debug, Clone, Copy)]
pub struct DesiredInput<'a> {
    /// Settings of the site.
    pub site: &'a SiteNetwork,
    /// Gives the version, the quarantine, and whether the admin network is used. Take it from `HostRecord::host_for_dpus`.
    pub host: &'a Host,
    /// The DPU that the configuration is for.
    pub dpu: &'a Dpu,
    /// The DPU's loopback.
    pub loopback: IpAddr,
    /// Admin address of the host's interface behind the DPU.
    pub admin_address: IpAddr,
    /// The DPU's AS number, in a site with routed VPCs.
    pub asn: Option<u32>,
    /// Tunnel endpoint of its gateway, in a site that intercepts traffic.
    pub intercept_vtep: Option<IpAddr>,
    /// The host's instance, if it has one.
    pub instance: Option<&'a Instance>,
    /// The host's open requests.
    pub requests: &'a [Request],
    /// The instance's VPCs and their peers, or more.
    pub vpcs: &'a [&'a Vpc],
    /// The security groups of both, or more.
    pub groups: &'a [&'a SecurityGroup],
}

/// A DPU's desired configuration. A DPU without an interface of the instance stays on the admin network, where only the
/// primary one has a port for the host. That port is closed while the host runs the tenant's system.
#[must_use]
pub fn desired_config(input: DesiredInput<'_>) -> forge::ManagedHostNetworkConfigResponse {
    let DesiredInput { site, host, dpu, .. } = input;
    let tenant = tenant_interfaces(&input);
    let runs_tenant = input
        .instance
        .is_some_and(|instance| !host.use_admin_network && SiteImage::of(instance, input.requests).is_none());
    let quarantine = match &host.quarantine {
        Some(quarantine) => Some(quarantine.reason.clone()),
        None if runs_tenant && tenant.is_none() && dpu.primary() => {
            Some(Some("the instance has no interface on the primary DPU".to_owned()))
        }
        None => None,
    };
    let leaf_password = if site.safeguards.password_on_all_dpus == Some(true) { site.leaf_password() } else { None };
    let mut response = forge::ManagedHostNetworkConfigResponse {
        asn: site.asn,
        dhcp_servers: texts(&site.dhcp_servers),
        managed_host_config: Some(forge::ManagedHostNetworkConfig {
            loopback_ip: input.loopback.to_string(),
            quarantine_state: quarantine.map(|reason| forge::ManagedHostQuarantineState {
                mode: forge::ManagedHostQuarantineMode::BlockAllTraffic as i32,
                reason,
            }),
        }),
        managed_host_config_version: host.desired_network_version.to_string(),
        use_admin_network: true,
        admin_interface: Some(admin_interface(&input)),
        route_servers: texts(&site.route_servers),
        deny_prefixes: texts(&site.deny_prefixes),
        site_fabric_prefixes: texts(&site.site_fabric_prefixes),
        anycast_site_prefixes: texts(&site.anycast_site_prefixes),
        vpc_isolation_behavior: match site.isolation {
            Isolation::Mutual => forge::VpcIsolationBehaviorType::VpcIsolationMutual,
            Isolation::Open => forge::VpcIsolationBehaviorType::VpcIsolationOpen,
        } as i32,
        enable_dhcp: true,
        host_interface_id: Some(dpu.host_interface_id.clone()),
        min_dpu_functioning_links: site.min_dpu_functioning_links,
        is_primary_dpu: dpu.primary(),
        datacenter_asn: site.datacenter_asn,
        dpu_extension_services: desired_services(host, input.instance)
            .into_iter()
            .map(DesiredService::on_the_wire)
            .collect(),
        traffic_intercept_config: site
            .intercept
            .as_ref()
            .zip(input.intercept_vtep)
            .map(|(all, vtep)| all.on_the_wire(vtep)),
        network_security_policy_overrides: site.policy_overrides.iter().map(wire_rule).collect(),
        vpc_peer_vnis_authoritative: true,
        walls: Some(site.wire_walls()),
        safeguards: site.safeguards.on_the_wire(),
        bgp_leaf_session_password: leaf_password.map(str::to_owned),
        ..Default::default()
    };
    let mut virtualization = site.virtualization;
    if let Some((instance, interfaces)) = tenant {
        let vpc = interfaces.iter().find_map(|interface| input.vpcs.iter().find(|vpc| vpc.id == interface.vpc));
        response.use_admin_network = false;
        response.vni_device = "vxlan48".to_owned();
        response.tenant_interfaces =
            interfaces.iter().filter_map(|interface| tenant_interface(&input, instance, interface)).collect();
        let groups = response.tenant_interfaces.iter().filter_map(|port| port.network_security_group.as_ref());
        response.stateful_acls_enabled = groups.into_iter().any(|group| group.stateful_egress);
        response.instance_network_config_version = instance.desired_instance_version.to_string();
        response.instance_id = Some(instance.id.into());
        response.vpc_vni = vpc.map(|vpc| vpc.vni);
        virtualization = vpc.map_or(virtualization, |vpc| vpc.virtualization);
        response.instance = Some(forge::Instance {
            id: Some(instance.id.into()),
            machine_id: Some((&instance.host).into()),
            metadata: Some(instance.metadata.clone()),
            instance_type_id: instance.instance_type_id.clone(),
            config: Some(instance.config.clone()),
            network_config_version: instance.desired_instance_version.to_string(),
            config_version: instance.config_version.to_string(),
            dpu_extension_service_version: instance.extension_service_version().to_string(),
            status: Some(status_of(instance)),
            ..Default::default()
        });
    }
    response.network_virtualization_type = Some(wire_virtualization(virtualization));
    if let (Virtualization::Fnn, Some(routed)) = (virtualization, &site.routed) {
        add_routing(&mut response, routed, input.asn);
        let services = site.open_services().filter_map(|service| service.destination);
        let closed = Addresses::from_iter(site.closed_fabric().iter().copied()).without(services);
        response.site_fabric_null_routes = Some(common::StringList { items: texts(&closed.prefixes()) });
    }
    response
}

/// An instance's status with the addresses that it is to have, which agents show in its metadata. It contains nothing
/// that is observed, so that a configuration stays the same until it changes.
fn status_of(instance: &Instance) -> forge::InstanceStatus {
    let interface = |interface: &InstanceInterface| forge::InstanceInterfaceStatus {
        virtual_function_id: interface.function.virtual_function(),
        addresses: interface.addresses().map(|address| address.to_string()).collect(),
        device: interface.device.clone(),
        device_instance: interface.device_instance,
        ..Default::default()
    };
    let interfaces = instance.interfaces.iter().map(interface).collect();
    let configs_synced = forge::SyncState::Pending.into();
    forge::InstanceStatus {
        network: Some(forge::InstanceNetworkStatus { interfaces, configs_synced, ..Default::default() }),
        configs_synced,
        ..Default::default()
    }
}

/// Adds the settings that only routed DPUs need.
fn add_routing(response: &mut forge::ManagedHostNetworkConfigResponse, routed: &RoutedVpcs, asn: Option<u32>) {
    response.asn = asn.unwrap_or(response.asn);
    response.common_internal_route_target = routed.common_internal.map(wire_target);
    response.additional_route_target_imports = routed.additional_imports.iter().copied().map(wire_target).collect();
    response.tenant_host_asn = routed.tenant_host_asn;
    response.site_global_vpc_vni = routed.site_global_vpc_vni;
    response.bgp_leaf_session_password = routed.leaf_session_password.clone();
    // Older agents read only this one.
    let of_vpc = response.tenant_interfaces.first().and_then(|first| first.vpc_routing_profile.clone());
    response.routing_profile = of_vpc.or_else(|| Some(wire_profile(&routed.profile)));
}

fn admin_interface(input: &DesiredInput<'_>) -> forge::FlatInterfaceConfig {
    let DesiredInput { site, admin_address, .. } = input;
    let admin = &site.admin;
    let routed = if site.virtualization == Virtualization::Fnn { site.routed.as_ref() } else { None };
    let own = IpNet::from(*admin_address).to_string();
    forge::FlatInterfaceConfig {
        function_type: forge::InterfaceFunctionType::Physical as i32,
        vlan_id: admin.vlan.into(),
        vni: admin.vni,
        gateway: with_length(admin.gateway, admin.prefix),
        ip: admin_address.to_string(),
        prefix: admin.prefix.to_string(),
        fqdn: format!("{}.{}", host_label(&input.host.name, input.dpu.position), site.domain),
        booturl: site.boot_url.clone(),
        vpc_prefixes: routed.iter().map(|_| own.clone()).collect(),
        interface_prefix: own,
        vpc_vni: admin.vpc_vni,
        is_l2_segment: true,
        svi_ip: routed.and(admin.svi).map(|svi| with_length(svi, admin.prefix)),
        vpc_routing_profile: routed.map(|routed| wire_profile(&routed.profile)),
        mtu: site.mtu,
        source_check: true,
        ..Default::default()
    }
}

/// `None` if the input lacks the VPC, which the database's foreign keys prevent.
fn tenant_interface(
    input: &DesiredInput<'_>,
    instance: &Instance,
    interface: &InstanceInterface,
) -> Option<forge::FlatInterfaceConfig> {
    let vpc = input.vpcs.iter().find(|vpc| vpc.id == interface.vpc)?;
    let segment = vpc.prefixes.iter().find(|prefix| prefix.id == interface.prefix)?;
    let function_type = match interface.function {
        PortFunction::Physical => forge::InterfaceFunctionType::Physical,
        PortFunction::Virtual(_) => forge::InterfaceFunctionType::Virtual,
    };
    let sides = host_sides(vpc, interface);
    let ipv4 = sides.iter().find(|side| side.address.is_ipv4());
    let routed = if vpc.virtualization == Virtualization::Fnn { input.site.routed.as_ref() } else { None };
    let ipv6 = sides.iter().find(|side| side.address.is_ipv6()).map(|side| forge::FlatInterfaceIpv6Config {
        ip: side.address.to_string(),
        interface_prefix: side.gateway.to_string(),
        svi_ip: side.svi.map(|svi| svi.to_string()),
    });
    let peers: Vec<&Vpc> = input.vpcs.iter().copied().filter(|other| vpc.peers.contains(&other.id)).collect();
    let group =
        PortGroup::of(input.site, instance, (vpc, &peers), input.groups, SiteImage::of(instance, input.requests));
    Some(forge::FlatInterfaceConfig {
        function_type: function_type as i32,
        virtual_function_id: interface.function.virtual_function(),
        vlan_id: interface.vlan.or(segment.vlan).unwrap_or_default().into(),
        vni: segment.vni,
        gateway: ipv4.map(|side| side.gateway.to_string()).unwrap_or_default(),
        ip: ipv4.map(|side| side.address.to_string()).unwrap_or_default(),
        prefix: ipv4.map(|side| side.prefix.to_string()).unwrap_or_default(),
        svi_ip: ipv4.and_then(|side| side.svi).map(|svi| svi.to_string()),
        fqdn: tenant_fqdn(input.site, instance, interface),
        booturl: input.site.boot_url.clone(),
        interface_prefix: ipv4.map(|side| side.host.to_string()).unwrap_or_default(),
        vpc_vni: vpc.vni,
        tenant_vrf_loopback_ip: interface.vrf_loopback.map(|loopback| loopback.to_string()),
        vpc_routing_profile: input.site.profile_of(vpc).map(wire_profile),
        interface_routing_profile: interface.anycast_prefixes.as_ref().map(|prefixes| {
            forge::FlatInterfaceRoutingProfile { allowed_anycast_prefixes: prefixes.iter().map(wire_entry).collect() }
        }),
        vpc_prefixes: vpc.live_prefixes().flat_map(VpcPrefix::nets).map(|net| net.to_string()).collect(),
        vpc_peer_prefixes: peers
            .iter()
            .flat_map(|peer| peer.live_prefixes())
            .flat_map(VpcPrefix::nets)
            .map(|net| net.to_string())
            .collect(),
        vpc_peer_vnis: routed.iter().flat_map(|_| &peers).map(|peer| peer.vni).collect(),
        ipv6_interface_config: ipv6,
        is_l2_segment: Attachment::of(vpc, segment) != Attachment::Link,
        mtu: input.site.mtu,
        network_security_group: group.as_ref().map(PortGroup::on_the_wire),
        source_check: vpc.source_check,
        boot_service_url: String::new(),
        own_source_only: false,
        public_addresses: Vec::new(),
        internal_uuid: Some(common::Uuid { value: interface.internal_uuid.to_string() }),
    })
}

/// The first physical function has the tenant's host name; the others have names made from their addresses, so that all differ.
#[must_use]
pub fn tenant_fqdn(site: &SiteNetwork, instance: &Instance, interface: &InstanceInterface) -> String {
    let hostname = instance.config.tenant.as_ref().and_then(|tenant| tenant.hostname.as_deref());
    let physical = instance.interfaces.iter().find(|interface| interface.function == PortFunction::Physical);
    let first = physical.or(instance.interfaces.first()) == Some(interface);
    match hostname.filter(|name| first && !name.is_empty()) {
        Some(name) => format!("{name}.{}", site.domain),
        None => {
            // A label cannot end in `-`, as an address that ends in `::` would make it.
            let label = interface.address.to_string().replace(['.', ':'], "-");
            format!("{label}{}.{}", if label.ends_with('-') { "0" } else { "" }, site.domain)
        }
    }
}

/// A name that is too long for the DPU's position to follow it is cut.
fn host_label(name: &str, dpu_position: u32) -> String {
    let suffix = if dpu_position == 0 { String::new() } else { format!("-{dpu_position}") };
    name.chars().take(MAX_LABEL - suffix.len()).chain(suffix.chars()).collect()
}

fn wire_virtualization(virtualization: Virtualization) -> i32 {
    match virtualization {
        Virtualization::Etv => forge::VpcVirtualizationType::EthernetVirtualizer as i32,
        Virtualization::Fnn => forge::VpcVirtualizationType::Fnn as i32,
    }
}

fn wire_target(target: RouteTarget) -> common::RouteTarget {
    common::RouteTarget { asn: target.asn, vni: target.vni }
}

fn wire_entry(prefix: &IpNet) -> forge::PrefixFilterPolicyEntry {
    forge::PrefixFilterPolicyEntry { prefix: prefix.to_string() }
}

impl SiteNetwork {
    /// Returns the name of a routing profile that DPUs get in this form, or `None` if the default one or none is like it.
    #[must_use]
    pub fn profile_named(&self, wire: &forge::RoutingProfile) -> Option<String> {
        let routed = self.routed.as_ref().filter(|routed| wire_profile(&routed.profile) != *wire)?;
        routed.profiles.iter().find(|(_, profile)| wire_profile(profile) == *wire).map(|(name, _)| name.clone())
    }
}

fn wire_profile(profile: &RoutingProfile) -> forge::RoutingProfile {
    forge::RoutingProfile {
        route_target_imports: profile.imports.iter().copied().map(wire_target).collect(),
        route_targets_on_exports: profile.exports.iter().copied().map(wire_target).collect(),
        leak_default_route_from_underlay: profile.leak_default_route,
        leak_tenant_host_routes_to_underlay: profile.leak_host_routes,
        tenant_leak_communities_accepted: profile.leak_communities,
        accepted_leaks_from_underlay: profile.accepted_leaks.iter().map(wire_entry).collect(),
        allowed_anycast_prefixes: profile.anycast_prefixes.iter().map(wire_entry).collect(),
    }
}

fn with_length(address: IpAddr, prefix: IpNet) -> String {
    format!("{address}/{}", prefix.prefix_len())
}

fn texts<T: ToString>(values: &[T]) -> Vec<String> {
    values.iter().map(ToString::to_string).collect()
}

/// Returns the instance with its interfaces on the DPU, if the DPU is to serve any now.
fn tenant_interfaces<'a>(input: &DesiredInput<'a>) -> Option<(&'a Instance, Vec<&'a InstanceInterface>)> {
    if input.host.use_admin_network {
        return None;
    }
    let instance = input.instance?;
    let on_dpu = Vec::from_iter(instance.interfaces.iter().filter(|port| port.dpu_position == input.dpu.position));
    if on_dpu.is_empty() { None } else { Some((instance, on_dpu)) }
}
