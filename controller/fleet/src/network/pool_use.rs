//! How full the site's pools of addresses and numbers are.

use std::{collections::BTreeMap, ops::RangeInclusive};

use ipnet::IpNet;

use super::{link::Attachment, prefixes::Usable, settings::SiteNetwork};
use crate::{
    cache::{Networks, SiteCache},
    records::{AddressPool, NumberPool, PoolId, PoolUsage, Vpc},
};

/// A pool, or the part of one that belongs to a VPC.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PoolUse {
    /// As `sitectl pool list` shows it.
    pub pool: String,
    /// The VPC whose instances get these addresses.
    pub vpc: Option<String>,
    /// `ipv4`, `ipv6`, or empty for numbers.
    pub family: &'static str,
    /// Prefix, or first and last number.
    pub range: String,
    /// How many can be assigned, or the highest number for more.
    pub capacity: u64,
    /// How many are assigned.
    pub holdings: PoolUsage,
}

/// A prefix that addresses of a pool are from.
struct Prefix<'a> {
    pool: AddressPool,
    vpc: Option<&'a Vpc>,
    net: IpNet,
    capacity: u64,
}

fn prefixes<'a>(site: &SiteNetwork, vpcs: impl Iterator<Item = &'a Vpc>) -> Vec<Prefix<'a>> {
    let own = |pool, net, without| {
        let capacity = Usable::Hosts { without }.capacity(net);
        Prefix { pool, vpc: None, net, capacity }
    };
    let admin = &site.admin;
    let mut all = vec![
        own(AddressPool::Loopback, site.loopbacks, Vec::new()),
        own(AddressPool::Admin, admin.prefix, [Some(admin.gateway), admin.svi].into_iter().flatten().collect()),
    ];
    all.extend(site.routed.iter().map(|routed| own(AddressPool::VrfLoopback, routed.vrf_loopbacks, Vec::new())));
    all.extend(site.intercept.iter().map(|intercept| own(AddressPool::InterceptVtep, intercept.vteps, Vec::new())));
    all.extend(vpcs.flat_map(|vpc| {
        let nets = vpc.live_prefixes().flat_map(|prefix| prefix.nets().map(move |net| (prefix, net)));
        nets.map(move |(prefix, net)| {
            let capacity = Attachment::of(vpc, prefix).usable(net).capacity(net);
            Prefix { pool: AddressPool::Instance, vpc: Some(vpc), net, capacity }
        })
    }));
    all
}

fn numbers(site: &SiteNetwork) -> impl Iterator<Item = (NumberPool, &RangeInclusive<u32>)> {
    // Each DPU has all VLAN ids for itself.
    [(NumberPool::Vni, &site.vnis)].into_iter().chain(site.routed.iter().map(|routed| (NumberPool::Asn, &routed.asns)))
}

fn length(range: &RangeInclusive<u32>) -> u64 {
    u64::from(range.end().saturating_sub(*range.start())) + 1
}

/// All pools, those of VPCs by the VPC's name.
pub fn pool_uses(known: &SiteCache, site: &SiteNetwork) -> Vec<PoolUse> {
    let (addresses, holdings) = (Vec::from_iter(known.addresses()), known.pool_usage());
    let mut vpcs: Vec<_> = known.networks().vpcs().cloned().collect();
    vpcs.sort_by(|one, other| one.name.cmp(&other.name));
    let mut uses = Vec::new();
    for Prefix { pool, vpc, net, capacity } in prefixes(site, vpcs.iter()) {
        let first = addresses.partition_point(|held| held.address < net.network());
        let within = addresses.iter().skip(first).take_while(|held| net.contains(&held.address));
        uses.push(PoolUse {
            pool: pool.to_string(),
            vpc: vpc.map(|vpc| vpc.name.clone()),
            family: PoolId::of(pool, net.addr()).family,
            range: net.to_string(),
            capacity,
            holdings: PoolUsage::of(within),
        });
    }
    for (pool, range) in numbers(site) {
        uses.push(PoolUse {
            pool: pool.name().to_owned(),
            vpc: None,
            family: "",
            range: format!("{}-{}", range.start(), range.end()),
            capacity: length(range),
            holdings: holdings.get(&pool.into()).copied().unwrap_or_default(),
        });
    }
    uses
}

/// How many addresses and numbers can be assigned, by pool and family.
pub fn capacities(site: &SiteNetwork, networks: &Networks) -> BTreeMap<PoolId, u64> {
    let mut capacities = BTreeMap::new();
    for Prefix { pool, net, capacity, .. } in prefixes(site, networks.vpcs()) {
        let all: &mut u64 = capacities.entry(PoolId::of(pool, net.addr())).or_default();
        *all = all.saturating_add(capacity);
    }
    capacities.extend(numbers(site).map(|(pool, range)| (pool.into(), length(range))));
    capacities
}
