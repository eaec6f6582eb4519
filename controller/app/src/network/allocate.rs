//! Allocates addresses for an instance's interfaces, in the transaction that stores the instance.

use std::net::IpAddr;

use fleet::{
    AddressPool, InstanceId, InstanceInterface, NumberPool, PoolUsage, Virtualization, Vpc, VpcPrefixId,
    network::{Attachment, DesiredInterface, SiteNetwork, Usable},
};
use ipnet::IpNet;
use store::{StoreError, Tx};
use types::Timestamp;
use uuid::Uuid;

use super::{
    addresses::{AddressError, Choice, give_address},
    pools::used_up,
};

/// Allocates the addresses of an instance's `wanted` interfaces. An interface that is unchanged among `present` keeps
/// its address; addresses of removed ones stay held until they are released.
///
/// # Errors
/// If a prefix is used up, or a requested address is held.
pub async fn allocate_interfaces(
    tx: &mut Tx,
    site: &SiteNetwork,
    vpcs: &[Vpc],
    instance: InstanceId,
    wanted: &[DesiredInterface],
    present: &[InstanceInterface],
    now: Timestamp,
) -> Result<Vec<InstanceInterface>, AddressError> {
    allocate_sparing(tx, site, vpcs, instance, Wanted { interfaces: wanted, present, spared: &[] }, now).await
}

/// The interfaces to allocate for one instance.
pub(crate) struct Wanted<'a> {
    pub(crate) interfaces: &'a [DesiredInterface],
    /// Those that it has addresses for. Of several that fit, the first is kept.
    pub(crate) present: &'a [InstanceInterface],
    /// Addresses that other instances of the same request name.
    pub(crate) spared: &'a [IpAddr],
}

/// [`allocate_interfaces`] for one of several instances. No interface gets an address automatically that another names.
pub(crate) async fn allocate_sparing(
    tx: &mut Tx,
    site: &SiteNetwork,
    vpcs: &[Vpc],
    instance: InstanceId,
    Wanted { interfaces: wanted, present, spared }: Wanted<'_>,
    now: Timestamp,
) -> Result<Vec<InstanceInterface>, AddressError> {
    let owner = instance.to_string();
    let named: Vec<IpAddr> = wanted.iter().flat_map(|want| [want.address, want.ipv6]).flatten().collect();
    let spared = [named.as_slice(), spared].concat();
    let choice = |named: Option<IpAddr>| named.map_or(Choice::LowestBut(&spared), Choice::Named);
    let mut interfaces = Vec::with_capacity(wanted.len());
    for want in wanted {
        let (vpc, prefix) = vpcs
            .iter()
            .find_map(|vpc| vpc.prefixes.iter().find(|prefix| prefix.id == want.prefix).map(|prefix| (vpc, prefix)))
            .ok_or_else(|| StoreError::missing("VPC prefix", want.prefix))?;
        let former: Vec<&InstanceInterface> = present
            .iter()
            .filter(|has| {
                (has.dpu_position, has.function, has.prefix) == (want.dpu_position, want.function, want.prefix)
            })
            .collect();
        let usable = |net: IpNet| Attachment::of(vpc, prefix).usable(net);
        let is_wanted = |has: &IpAddr, wanted: Option<IpAddr>| wanted.is_none_or(|wanted| wanted == *has);
        let former_address = former.iter().map(|has| has.address).find(|has| is_wanted(has, want.address));
        let address = match former_address {
            Some(has) => has,
            None => {
                let (net, pool) = (prefix.prefix, AddressPool::Instance);
                give_address(tx, net, usable(net), choice(want.address), pool, &owner, now).await?
            }
        };
        let fits = |has: &IpAddr| is_wanted(has, want.ipv6) && want.ipv6_prefix.is_some_and(|net| net.contains(has));
        let former_ipv6 = former.iter().filter_map(|has| has.ipv6).find(fits);
        let ipv6 = match (want.ipv6_prefix, former_ipv6) {
            (Some(net), None) => {
                Some(give_address(tx, net, usable(net), choice(want.ipv6), AddressPool::Instance, &owner, now).await?)
            }
            (_, kept) => kept,
        };
        let kept = former.iter().copied().find(|has| has.address == address && has.ipv6 == ipv6);
        let vrf_loopback = match (&site.routed, vpc.virtualization) {
            (Some(routed), Virtualization::Fnn) => {
                let shared = interfaces.iter().chain(present).find(|has: &&InstanceInterface| {
                    has.vpc == vpc.id && has.dpu_position == want.dpu_position && has.vrf_loopback.is_some()
                });
                match shared.and_then(|has| has.vrf_loopback) {
                    Some(loopback) => Some(loopback),
                    None => {
                        let (prefix, usable) = (routed.vrf_loopbacks, Usable::Hosts { without: Vec::new() });
                        let pool = AddressPool::VrfLoopback;
                        Some(give_address(tx, prefix, usable, choice(None), pool, &owner, now).await?)
                    }
                }
            }
            _ => None,
        };
        let vlan = match kept {
            Some(has) => has.vlan,
            None => Some(free_vlan(site, vpcs, want, interfaces.iter().chain(present))?),
        };
        interfaces.push(InstanceInterface {
            dpu_position: want.dpu_position,
            function: want.function,
            vpc: vpc.id,
            prefix: prefix.id,
            address,
            ipv6,
            vrf_loopback,
            in_added_segment: prefix.name.is_some(),
            vlan,
            anycast_prefixes: want.anycast_prefixes.clone(),
            internal_uuid: kept.map_or_else(Uuid::new_v4, |has| has.internal_uuid),
            device: want.device.clone(),
            device_instance: want.device_instance,
        });
    }
    Ok(interfaces)
}

/// The VLAN id of a new interface. It means something on one DPU only: there, interfaces in one segment share theirs, and
/// no others do.
fn free_vlan<'a>(
    site: &SiteNetwork,
    vpcs: &[Vpc],
    want: &DesiredInterface,
    others: impl Iterator<Item = &'a InstanceInterface>,
) -> Result<u16, AddressError> {
    let of_segment = |prefix: VpcPrefixId| {
        vpcs.iter().flat_map(|vpc| &vpc.prefixes).find(|segment| segment.id == prefix).and_then(|segment| segment.vlan)
    };
    let taken: Vec<(VpcPrefixId, u16)> = others
        .filter(|other| other.dpu_position == want.dpu_position)
        .filter_map(|other| Some((other.prefix, other.vlan.or_else(|| of_segment(other.prefix))?)))
        .collect();
    if let Some((_, vlan)) = taken.iter().find(|(prefix, _)| *prefix == want.prefix) {
        return Ok(*vlan);
    }
    let mut free = site.vlans.clone().filter_map(|vlan| u16::try_from(vlan).ok());
    let free = free.find(|vlan| taken.iter().all(|(_, other)| other != vlan));
    let holdings = PoolUsage { held: taken.len() as u64, forgotten: 0 };
    free.ok_or_else(|| AddressError::Vlan(used_up(NumberPool::Vlan, &site.vlans, holdings)))
}
