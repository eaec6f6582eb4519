//! Compares the network that a fenced DPU gives its tenant with the one that a restored database has. Pure.
//!
//! A tenant can have closed a port, ended a peering or moved an address after the backup. Accepting the DPU undoes that.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
};

use proto::forge::{DpuFilters, DpuHoldings, FlatInterfaceConfig};
use traffic::{Match, any_address};
use types::Timestamp;

use super::{
    comparison::{ChangedWays, Difference},
    port_group::rule_from_wire,
    public_addresses::public_addresses,
    reach::HostPort,
    samples::samples,
    settings::SiteNetwork,
};
use crate::{
    cache::Networks,
    records::{Dpu, EncodedConfig, Enforced, Filters, HostRecord, Instance, SecurityGroup, SecurityRule, VpcPrefix},
};

/// A report with more of anything is not from a real DPU.
const MAX_ENTRIES: usize = 4_096;
/// A line names at most so many prefixes.
const MAX_NAMED: usize = 8;

impl Enforced {
    /// Reads a DPU's report.
    #[must_use]
    pub fn of(report: &DpuHoldings) -> Self {
        let public_addresses = report.public_addresses.iter().take(MAX_ENTRIES);
        let peer_prefixes = report.peer_prefixes.iter().take(MAX_ENTRIES);
        Self {
            public_addresses: public_addresses.filter_map(|text| text.parse().ok()).collect(),
            peer_prefixes: peer_prefixes.filter_map(|text| text.parse().ok()).collect(),
            filters: report.filters.as_ref().and_then(|filters| read_filters(filters, &report.tenant)),
            config: EncodedConfig(report.config.as_slice().into()),
        }
    }
}

/// Returns `None` unless all of it can be read, because half of a group would pass as another group.
fn read_filters(filters: &DpuFilters, tenant: &str) -> Option<Filters> {
    let mut groups = BTreeMap::new();
    let mut source_checked = BTreeSet::new();
    let mut rules = 0;
    for interface in &filters.interfaces {
        let group = match &interface.network_security_group {
            Some(wire) => Some(SecurityGroup {
                name: types::excerpt(&wire.id).escape_default().to_string(),
                tenant: types::excerpt(tenant).escape_default().to_string(),
                version: wire.version.parse().ok()?,
                stateful_egress: wire.stateful_egress,
                rules: wire.rules.iter().map(rule_from_wire).collect::<Option<_>>()?,
                created_at: Timestamp::default(),
            }),
            None => None,
        };
        rules += group.as_ref().map_or(1, |group| group.rules.len());
        if rules > MAX_ENTRIES {
            return None;
        }
        let address = first_address(interface)?;
        groups.insert(address, group);
        if interface.source_check {
            source_checked.insert(address);
        }
    }
    Some(Filters { is_quarantined: filters.is_quarantined, groups, source_checked })
}

fn first_address(interface: &FlatInterfaceConfig) -> Option<IpAddr> {
    interface.ip.parse().ok().or_else(|| interface.ipv6_interface_config.as_ref()?.ip.parse().ok())
}

/// Returns what changes for an instance if a DPU that serves it gets the database's configuration. What cannot be known
/// is among the openings. `boot_rules` are those that the site puts before the rules of the host's groups.
#[must_use]
pub fn changes_by_accepting(
    site: &SiteNetwork,
    record: &HostRecord,
    dpu: &Dpu,
    networks: &Networks,
    boot_rules: &[SecurityRule],
    today: Option<&Enforced>,
) -> ChangedWays {
    let mut ways = ChangedWays::default();
    let Some(instance) = &record.instance else { return ways };
    let Some(today) = today else {
        let unknown = "perhaps something: its groups, peers and public addresses are not known, because its agent is too \
                       old, or has not reported them since the controller started";
        ways.openings.push(unknown.to_owned());
        return ways;
    };
    if let Some(filters) = &today.filters {
        compare_quarantines(&mut ways, record, filters);
        compare_source_checks(&mut ways, instance, networks, filters);
        compare_groups(&mut ways, site, record, dpu, networks, boot_rules, filters);
    } else {
        ways.openings.push(unreported_filters(record, dpu, networks));
    }
    compare_peers(&mut ways, instance, dpu, networks, today);
    if dpu.primary() {
        let stored = BTreeSet::from_iter(public_addresses(record));
        let line = |address| format!("the public address {address}");
        ways.openings.extend(stored.difference(&today.public_addresses).map(line));
        ways.losses.extend(today.public_addresses.difference(&stored).map(line));
    }
    ways
}

fn compare_quarantines(ways: &mut ChangedWays, record: &HostRecord, today: &Filters) {
    if today.is_quarantined && !record.is_quarantined() {
        ways.openings.push("all that its quarantine blocks today".to_owned());
    } else if !today.is_quarantined && record.is_quarantined() {
        ways.losses.push("all traffic, by the host's quarantine".to_owned());
    }
}

fn compare_source_checks(ways: &mut ChangedWays, instance: &Instance, networks: &Networks, today: &Filters) {
    for interface in instance.interfaces.iter().filter(|interface| today.groups.contains_key(&interface.address)) {
        let Some(vpc) = networks.vpc(interface.vpc) else { continue };
        let line = format!("packets with a foreign source address, by the source check of VPC `{}`", vpc.name);
        match (today.source_checked.contains(&interface.address), vpc.source_check) {
            (true, false) => ways.openings.push(line),
            (false, true) => ways.losses.push(line),
            _ => {}
        }
    }
}

/// An older agent names only the versions of its groups.
fn unreported_filters(record: &HostRecord, dpu: &Dpu, networks: &Networks) -> String {
    let interfaces = record.observations.get(&dpu.id).into_iter().flat_map(|seen| &seen.details.interfaces);
    let mut groups = interfaces.filter_map(|interface| interface.network_security_group.as_ref());
    let other = groups.find(|runs| networks.group(&runs.id).is_none_or(|own| own.version.to_string() != runs.version));
    match other {
        Some(runs) => format!(
            "perhaps something: it enforces a version of security group `{}` that the backup lacks, and its agent does \
             not report the rules",
            types::excerpt(&runs.id).escape_default()
        ),
        None => "perhaps something: its agent does not report its rules and its quarantine".to_owned(),
    }
}

fn compare_groups(
    ways: &mut ChangedWays,
    site: &SiteNetwork,
    record: &HostRecord,
    dpu: &Dpu,
    networks: &Networks,
    boot_rules: &[SecurityRule],
    today: &Filters,
) {
    let Some(instance) = &record.instance else { return };
    let (vpcs, groups) = networks.of(instance);
    let ports = || {
        let all = HostPort::all_of(site, record, &vpcs, &groups).into_iter().map(HostPort::connected);
        all.filter(|port| port.interface().dpu_position == dpu.position).map(|port| port.with_boot_rules(boot_rules))
    };
    for (before, after) in ports().zip(ports()) {
        let address = after.interface().address;
        match today.groups.get(&address) {
            Some(group) => compare_ports(ways, &before.with_reported_group(group.as_ref()), &after),
            None => ways.openings.push(format!("the interface with the address {address}")),
        }
    }
    let stored = BTreeSet::from_iter(ports().map(|port| port.interface().address));
    let gone = today.groups.keys().filter(|address| !stored.contains(address));
    ways.losses.extend(gone.map(|address| format!("the interface with the address {address}")));
}

fn compare_ports(ways: &mut ChangedWays, before: &HostPort<'_>, after: &HostPort<'_>) {
    let rules: Vec<Match> = before.rules().chain(after.rules()).collect();
    let mut inward = Vec::new();
    let mut outward = Vec::new();
    for own in after.public_addresses().iter().copied().chain(after.interface().addresses()) {
        let anywhere = any_address(own.is_ipv6());
        let sampled = samples(anywhere, own.into(), &rules, &[]).zip(samples(own.into(), anywhere, &rules, &[]));
        let Some((to, from)) = sampled else {
            return ways.openings.push("perhaps something: there are too many rules to compare all paths".to_owned());
        };
        inward.extend(to);
        outward.extend(from);
    }
    Difference::of(&inward, |packet| before.ingress(packet, false), |packet| after.ingress(packet, false))
        .add_to(ways, "ingress");
    // The walls are the same on both sides, and must not hide a rule by stopping its only sample.
    Difference::of(&outward, |packet| before.filtered_egress(packet), |packet| after.filtered_egress(packet))
        .add_to(ways, "egress");
    if before.is_stateful() != after.is_stateful() {
        inward.retain(|packet| !before.ingress(packet, false).permitted && !after.ingress(packet, false).permitted);
        Difference::of(&inward, |packet| before.ingress(packet, true), |packet| after.ingress(packet, true))
            .add_to(ways, "replies");
    }
}

fn compare_peers(ways: &mut ChangedWays, instance: &Instance, dpu: &Dpu, networks: &Networks, today: &Enforced) {
    let on_dpu = instance.interfaces.iter().filter(|interface| interface.dpu_position == dpu.position);
    let mut stored = BTreeSet::new();
    for vpc in BTreeSet::from_iter(on_dpu.map(|interface| interface.vpc)).into_iter().filter_map(|id| networks.vpc(id))
    {
        for peer in vpc.peers.iter().filter_map(|id| networks.vpc(*id)) {
            let prefixes = Vec::from_iter(peer.live_prefixes().flat_map(VpcPrefix::nets));
            if prefixes.iter().any(|prefix| !today.peer_prefixes.contains(prefix)) {
                ways.openings.push(format!("the peering of VPC `{}` with VPC `{}`", vpc.name, peer.name));
            }
            stored.extend(prefixes);
        }
    }
    let lost = Vec::from_iter(today.peer_prefixes.difference(&stored).take(MAX_NAMED).map(ToString::to_string));
    if !lost.is_empty() {
        ways.losses.push(format!("the peering with {}", lost.join(", ")));
    }
}
