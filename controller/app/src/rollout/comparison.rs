//! A [`Comparison`] tells for which DPUs two fleet configurations differ. It does no I/O.
//!
//! DPUs that use the same network settings are of one *kind*, and the first DPU of each kind stands for all of them.
//! [`dpu_kind`] must therefore name everything that decides which settings a DPU uses. If it missed something, an
//! affected DPU could count as unaffected and get the target unwatched.

use std::collections::{BTreeMap, BTreeSet};

use fleet::{
    Dpu, HostRecord, SiteCache,
    network::{DesiredInput, SiteNetwork, desired_config, public_addresses, route_public_addresses},
};
use proto::forge;

use super::config::FleetConfig;

/// What one DPU would be served under each of the two configurations.
pub(super) struct Sample {
    pub(super) with_active: forge::ManagedHostNetworkConfigResponse,
    pub(super) with_target: forge::ManagedHostNetworkConfigResponse,
    differs: bool,
}

/// The comparison of the active configuration with a target.
pub(super) struct Comparison<'a> {
    pub(super) active: &'a FleetConfig,
    pub(super) target: &'a FleetConfig,
    cache: &'a SiteCache,
    /// The map has one sample for each kind that [`Self::affects`] has met.
    pub(super) samples: BTreeMap<String, Sample>,
}

impl<'a> Comparison<'a> {
    pub(super) fn new(active: &'a FleetConfig, target: &'a FleetConfig, cache: &'a SiteCache) -> Self {
        Self { active, target, cache, samples: BTreeMap::new() }
    }

    /// Returns true if the target changes the DPU's network configuration, or software that the DPU takes.
    pub(super) fn affects(&mut self, record: &HostRecord, dpu: &Dpu) -> bool {
        let kind = dpu_kind(self.cache, record, dpu);
        let sample = self.samples.entry(kind).or_insert_with(|| {
            let mut with_active = response(self.cache, &self.active.network, record, dpu);
            let mut with_target = response(self.cache, &self.target.network, record, dpu);
            with_active.servers = self.active.servers.on_the_wire();
            with_target.servers = self.target.servers.on_the_wire();
            route_public_addresses(record, &mut with_active);
            route_public_addresses(record, &mut with_target);
            let differs = with_active != with_target;
            Sample { with_active, with_target, differs }
        });
        if sample.differs {
            return true;
        }
        let takes = TakenSoftware::for_dpu(record, dpu);
        (self.changes_agent() && takes.agent) || (self.changes_templates() && takes.templates)
    }

    /// Returns true if the target changes software that the DPU does not take from the controller.
    pub(super) fn is_self_managed(&self, record: &HostRecord, dpu: &Dpu) -> bool {
        let takes = TakenSoftware::for_dpu(record, dpu);
        (self.changes_agent() && !takes.agent) || (self.changes_templates() && !takes.templates)
    }

    fn changes_agent(&self) -> bool {
        self.active.agent_sha256() != self.target.agent_sha256()
    }

    fn changes_templates(&self) -> bool {
        self.active.templates_sha256() != self.target.templates_sha256()
    }
}

/// The software that a DPU takes from the controller. A DPU that has not reported its software takes none.
struct TakenSoftware {
    agent: bool,
    templates: bool,
}

impl TakenSoftware {
    fn for_dpu(record: &HostRecord, dpu: &Dpu) -> Self {
        match record.observations.get(&dpu.id).and_then(|report| report.details.software.as_deref()) {
            Some(running) => Self { agent: running.takes_agent, templates: running.takes_templates },
            None => Self { agent: false, templates: false },
        }
    }
}

/// Returns a DPU's kind, as a sorted list of features that plans also show to operators.
pub(super) fn dpu_kind(cache: &SiteCache, record: &HostRecord, dpu: &Dpu) -> String {
    let mut features = tenant_features(cache, record, dpu);
    if features.is_empty() {
        let role = if dpu.primary() { "primary" } else { "secondary" };
        features.insert(format!("admin network, {role} DPU"));
    }
    if record.is_quarantined() {
        features.insert("quarantine".to_owned());
    }
    Vec::from_iter(features).join(", ")
}

/// Returns the features of the tenant's interfaces on this DPU. A host on the admin network has none.
fn tenant_features(cache: &SiteCache, record: &HostRecord, dpu: &Dpu) -> BTreeSet<String> {
    let mut features = BTreeSet::new();
    let Some(instance) = &record.instance else { return features };
    if record.host.use_admin_network {
        return features;
    }
    if dpu.primary() && !public_addresses(record).is_empty() {
        features.insert("public address".to_owned());
    }
    let networks = cache.networks();
    for interface in instance.interfaces.iter().filter(|interface| interface.dpu_position == dpu.position) {
        let Some(vpc) = networks.vpc(interface.vpc) else { continue };
        features.insert(format!("{} VPC", vpc.virtualization));
        if let Some(name) = &vpc.routing_profile {
            features.insert(format!("profile `{name}`"));
        }
        if interface.ipv6.is_some() {
            features.insert("IPv6".to_owned());
        }
        if vpc.security_group.is_some() || instance.own_group().is_some() {
            features.insert("security group".to_owned());
        }
    }
    features
}

/// Returns what a DPU would be served under `network`. Where the DPU has yet to be given a number, the last address or
/// the first ASN of the pool stands in.
fn response(
    cache: &SiteCache,
    network: &SiteNetwork,
    record: &HostRecord,
    dpu: &Dpu,
) -> forge::ManagedHostNetworkConfigResponse {
    let networks = cache.networks();
    let numbers = record.numbers_of(&dpu.id);
    let instance = record.instance.as_ref();
    let (vpcs, groups) = instance.map(|instance| networks.of(instance)).unwrap_or_default();
    let last_address = |pool: ipnet::IpNet| pool.hosts().next_back().unwrap_or_else(|| pool.addr());
    let stand_in_asn = network.routed.as_ref().map(|routed| *routed.asns.start());
    let stand_in_vtep = network.intercept.as_ref().map(|intercept| last_address(intercept.vteps));
    desired_config(DesiredInput {
        site: network,
        host: &record.host_for_dpus(),
        dpu,
        loopback: numbers.loopback.unwrap_or_else(|| last_address(network.loopbacks)),
        admin_address: numbers.admin_address.unwrap_or_else(|| last_address(network.admin.prefix)),
        asn: numbers.asn.or(stand_in_asn),
        intercept_vtep: numbers.intercept_vtep.or(stand_in_vtep),
        instance,
        requests: &record.requests,
        vpcs: &vpcs,
        groups: &groups,
    })
}
