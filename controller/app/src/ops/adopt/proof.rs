//! Compares the configurations that an adopted instance's DPUs would get with those that they run.

use std::{collections::BTreeSet, net::Ipv4Addr};

use fleet::network::{DesiredInput, desired_config, route_public_addresses};
use proto::forge::{FlatInterfaceConfig, ManagedHostNetworkConfigResponse as DpuConfig};

use super::{
    adoption::{Adoption, refusal},
    groups::Filter,
    reported::{ReportedPort, read_group},
};
use crate::ops::error::OpError;

impl Adoption<'_> {
    /// Refuses if a DPU would change its tenant's network. Lost rollouts pass only `despite_settings`.
    pub(super) async fn prove(&mut self, despite_settings: bool) -> Result<(), OpError> {
        let reported = self.reported;
        let record = self.tx.host_record(&reported.host).await?;
        let instance = record.instance.as_ref().ok_or_else(|| refusal("the instance was not stored"))?;
        let mut ids = Vec::from_iter(instance.interfaces.iter().map(|interface| interface.vpc));
        ids.extend(self.tx.vpcs_by_id(&ids).await?.into_iter().flat_map(|vpc| vpc.peers));
        let vpcs = self.tx.vpcs_by_id(&Vec::from_iter(BTreeSet::from_iter(ids))).await?;
        let mut groups = Vec::new();
        for name in vpcs.iter().filter_map(|vpc| vpc.security_group.as_deref()).chain(instance.own_group()) {
            groups.extend(self.tx.security_group(name).await?);
        }
        let mut settings = BTreeSet::new();
        let mut lost_peers: BTreeSet<ipnet::IpNet> = BTreeSet::new();
        for (dpu, runs) in &reported.dpus {
            // A DPU's own numbers are no part of its tenant's network, and it may get them only when the site resumes.
            let mut desired = desired_config(DesiredInput {
                site: self.network,
                host: &record.host_for_dpus(),
                dpu,
                loopback: Ipv4Addr::UNSPECIFIED.into(),
                admin_address: Ipv4Addr::UNSPECIFIED.into(),
                asn: None,
                intercept_vtep: None,
                instance: Some(instance),
                requests: &record.requests,
                vpcs: &Vec::from_iter(&vpcs),
                groups: &Vec::from_iter(&groups),
            });
            route_public_addresses(&record, &mut desired);
            settings.extend(differing_settings(runs, &desired));
            for port in reported.ports.iter().filter(|port| port.dpu_position == dpu.position) {
                let function = port.wire.virtual_function_id;
                let next = desired.tenant_interfaces.iter().find(|next| next.virtual_function_id == function);
                let next = next.ok_or_else(|| refusal(format!("the interface with {} would be lost", port.address)))?;
                check_same_port(port, next, record.is_quarantined()).map_err(refusal)?;
                if port.wire.vpc_routing_profile != next.vpc_routing_profile {
                    settings.insert("the routing profile");
                }
                let peers = port.peer_nets.iter().filter(|net| !next.vpc_peer_prefixes.contains(&net.to_string()));
                lost_peers.extend(peers);
            }
        }
        if !lost_peers.is_empty() {
            let prefixes = Vec::from_iter(lost_peers.iter().map(ToString::to_string));
            self.lost.push(format!("the peering with {}", prefixes.join(", ")));
        }
        if settings.is_empty() {
            return Ok(());
        }
        let settings = Vec::from_iter(settings).join(", ");
        if !despite_settings {
            return Err(refusal(format!(
                "a rollout after the backup has changed {settings}, and the backup's may OPEN what that has closed: \
                 repeat the rollout first, or add `--force`"
            )));
        }
        self.steps.push(format!("takes {settings} from the backup, which may OPEN what a later rollout has closed"));
        Ok(())
    }
}

/// Returns the site's settings that decide what a tenant reaches, as far as they differ.
fn differing_settings(runs: &DpuConfig, next: &DpuConfig) -> impl Iterator<Item = &'static str> {
    let settings = [
        ("`deny_prefixes`", runs.deny_prefixes == next.deny_prefixes),
        ("`site_fabric_prefixes`", runs.site_fabric_prefixes == next.site_fabric_prefixes),
        ("`anycast_site_prefixes`", runs.anycast_site_prefixes == next.anycast_site_prefixes),
        ("the isolation of VPCs", runs.vpc_isolation_behavior == next.vpc_isolation_behavior),
        ("the overrides", runs.network_security_policy_overrides == next.network_security_policy_overrides),
        ("the walls or the services", runs.walls == next.walls),
    ];
    settings.into_iter().filter(|(_, is_same)| !is_same).map(|(name, _)| name)
}

fn check_same_port(port: &ReportedPort, next: &FlatInterfaceConfig, is_quarantined: bool) -> Result<(), String> {
    let runs = &port.wire;
    let address = port.address;
    if place(runs) != place(next) {
        return Err(format!("the interface with {address} would get other numbers than it has"));
    }
    if runs.source_check != next.source_check {
        let word = if runs.source_check { "on" } else { "off" };
        return Err(format!(
            "the VPC of {address} has another source check in the backup: run `sitectl vpc update VPC --source-check {word}`"
        ));
    }
    let group = next.network_security_group.as_ref().map(|group| read_group(group, None)).transpose()?;
    if Filter::of_reported(port.group.as_ref()) != Filter::of_reported(group.as_ref()) {
        return Err(format!("no security group gives all its interfaces their rules, such as that with {address}"));
    }
    if !is_quarantined && BTreeSet::from_iter(&runs.public_addresses) != BTreeSet::from_iter(&next.public_addresses) {
        return Err(format!("the interface with {address} would not keep its public addresses"));
    }
    Ok(())
}

/// Returns only the fields that say where an interface is in its VPC.
fn place(port: &FlatInterfaceConfig) -> FlatInterfaceConfig {
    FlatInterfaceConfig {
        function_type: port.function_type,
        vlan_id: port.vlan_id,
        vni: port.vni,
        vpc_vni: port.vpc_vni,
        ip: port.ip.clone(),
        gateway: port.gateway.clone(),
        prefix: port.prefix.clone(),
        svi_ip: port.svi_ip.clone(),
        ipv6_interface_config: port.ipv6_interface_config.clone(),
        tenant_vrf_loopback_ip: port.tenant_vrf_loopback_ip.clone(),
        is_l2_segment: port.is_l2_segment,
        interface_routing_profile: port.interface_routing_profile.clone(),
        ..Default::default()
    }
}
