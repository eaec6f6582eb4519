//! Finds the ways that tenants have before and after a rollout, but lose while only some DPUs have its settings. Pure.
//!
//! Access lists cannot lose such a way, because each DPU's lists pass it under both settings. Routes can: two DPUs have
//! to agree on where they exchange routes, and on a route target.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use fleet::{
    HostRecord, Virtualization, Vpc, VpcId, VpcPrefix,
    network::{Isolation, RouteTarget, SiteNetwork},
};

/// Two VPCs whose hosts may send to each other through the overlay. They can be the same one.
struct Way<'a> {
    from: &'a Vpc,
    to: &'a Vpc,
}

/// Returns one line for each way that is lost between the stages, with what avoids the loss.
pub(super) fn lost_ways(
    active: &SiteNetwork,
    target: &SiteNetwork,
    records: &[Arc<HostRecord>],
    vpcs: &[Vpc],
) -> Vec<String> {
    let shares_route_server = active.route_servers == target.route_servers
        || active.route_servers.iter().any(|server| target.route_servers.contains(server));
    let mut lines = Vec::new();
    for way in overlay_ways(target, records, vpcs) {
        if !way.has_route(active, active) || !way.has_route(target, target) {
            continue;
        }
        let cause = if !shares_route_server {
            "old and new DPUs have no route server in common; keep an old one until all DPUs have a new one"
        } else if !way.has_route(active, target) || !way.has_route(target, active) {
            "old and new DPUs have no route target in common; --at-once keeps the gap short"
        } else {
            continue;
        };
        let whom = if way.from.id == way.to.id { "its own hosts".to_owned() } else { format!("VPC `{}`", way.to.name) };
        lines.push(format!("between the stages, VPC `{}` → {whom}: all traffic ({cause})", way.from.name));
    }
    lines
}

/// Lists the ways between the hosts of each VPC, of peers, and of routed VPCs that no wall keeps apart.
fn overlay_ways<'a>(site: &SiteNetwork, records: &[Arc<HostRecord>], vpcs: &'a [Vpc]) -> Vec<Way<'a>> {
    let mut hosts: BTreeMap<VpcId, usize> = BTreeMap::new();
    for instance in records.iter().flat_map(|record| &record.instance) {
        for vpc in instance.interfaces.iter().map(|interface| interface.vpc).collect::<BTreeSet<_>>() {
            *hosts.entry(vpc).or_default() += 1;
        }
    }
    let used: BTreeMap<VpcId, &Vpc> =
        vpcs.iter().filter(|vpc| hosts.contains_key(&vpc.id)).map(|vpc| (vpc.id, vpc)).collect();
    let mut ways = Vec::new();
    for from in used.values().copied() {
        if hosts.get(&from.id).is_some_and(|hosts| *hosts > 1) {
            ways.push(Way { from, to: from });
        }
        // Bridged peers reach each other through the underlay.
        if from.virtualization == Virtualization::Fnn {
            ways.extend(from.peers.iter().filter_map(|peer| used.get(peer)).map(|to| Way { from, to }));
        }
    }
    let routed = || used.values().copied().filter(|vpc| vpc.virtualization == Virtualization::Fnn);
    let receivers = two_of_each_profile(routed().filter(|vpc| is_outside_walls(site, vpc)));
    for from in two_of_each_profile(routed()) {
        let strangers = receivers.iter().filter(|to| to.id != from.id && !from.peers.contains(&to.id));
        ways.extend(strangers.map(|to| Way { from, to }));
    }
    ways
}

/// VPCs of one routing profile share their route targets, so two of them stand for all.
fn two_of_each_profile<'a>(vpcs: impl Iterator<Item = &'a Vpc>) -> Vec<&'a Vpc> {
    let mut by_profile: BTreeMap<&Option<String>, Vec<&Vpc>> = BTreeMap::new();
    for vpc in vpcs {
        by_profile.entry(&vpc.routing_profile).or_default().push(vpc);
    }
    by_profile.into_values().flat_map(|vpcs| vpcs.into_iter().take(2)).collect()
}

fn is_outside_walls(site: &SiteNetwork, vpc: &Vpc) -> bool {
    let fabric = if site.isolation == Isolation::Mutual { site.site_fabric_prefixes.as_slice() } else { &[] };
    let mut prefixes = vpc.live_prefixes().flat_map(VpcPrefix::nets);
    prefixes.any(|prefix| !fabric.iter().chain(&site.deny_prefixes).any(|closed| closed.contains(&prefix)))
}

impl Way<'_> {
    /// Returns true if a DPU with the settings `sender` imports what one with the settings `receiver` exports.
    fn has_route(&self, sender: &SiteNetwork, receiver: &SiteNetwork) -> bool {
        let (Some(importing), Some(exporting)) = (sender.profile_of(self.from), receiver.profile_of(self.to)) else {
            // A bridged segment imports by its VNI alone.
            return true;
        };
        let mut exports = exporting.exports.clone();
        exports.push(RouteTarget { asn: receiver.datacenter_asn, vni: self.to.vni });
        exports.extend(receiver.routed.iter().flat_map(|routed| routed.common_internal));

        let mut imports = importing.imports.clone();
        imports.extend(sender.routed.iter().flat_map(|routed| &routed.additional_imports));
        if self.from.id == self.to.id || self.from.peers.contains(&self.to.id) {
            imports.push(RouteTarget { asn: sender.datacenter_asn, vni: self.to.vni });
        }
        // The route target `auto` stands for the VRF's VNI with any AS number.
        let own_vni = sender.routed.as_ref().and_then(|routed| routed.site_global_vpc_vni).unwrap_or(self.from.vni);
        exports.iter().any(|target| target.vni == own_vni || imports.contains(target))
    }
}
