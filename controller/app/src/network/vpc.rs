//! Creates, peers and deletes VPCs, and allocates their numbers.

use fleet::{
    Instance, NumberPool, Used, Virtualization, Vpc, VpcDns, VpcId, VpcPrefix, VpcPrefixId,
    network::{Claim, Claims, EXPOSED, Holder, SiteNetwork, dns_vpc, overlap},
};
use ipnet::IpNet;
use store::{StoreError, Tx};
use types::Timestamp;

use super::{
    holdings::claims_of_dpus,
    pools::next_number,
    vpc_error::VpcError,
    vpc_holders::{check_unused, hold},
};

/// Creates a VPC, with a VNI for its routes and one for each segment. An IPv6 prefix right after an IPv4 prefix
/// belongs to its segment, whose hosts then have an address of each family.
///
/// # Errors
/// If the name is taken, a prefix overlaps with another one, or a pool is used up.
pub async fn create_vpc(
    tx: &mut Tx,
    site: &SiteNetwork,
    name: &str,
    tenant: &str,
    virtualization: Virtualization,
    prefixes: &[IpNet],
    now: Timestamp,
) -> Result<Vpc, VpcError> {
    let vpc = plan_vpc(tx, site, name, tenant, virtualization, prefixes, now).await?;
    tx.ensure_tenant(tenant, now).await?;
    tx.add_vpc(&vpc).await?;
    Ok(vpc)
}

/// Returns the VPC that [`create_vpc`] would store. The caller stores it in the same transaction.
pub(crate) async fn plan_vpc(
    tx: &mut Tx,
    site: &SiteNetwork,
    name: &str,
    tenant: &str,
    virtualization: Virtualization,
    prefixes: &[IpNet],
    now: Timestamp,
) -> Result<Vpc, VpcError> {
    if virtualization == Virtualization::Fnn && site.routed.is_none() {
        return Err(VpcError::NotRouted(name.to_owned()));
    }
    check_free(tx, site, virtualization, prefixes).await?;
    let mut vnis = site.route_target_numbers();
    let vni = next_number(tx, NumberPool::Vni, &site.vnis, &vnis).await?;
    vnis.push(vni);
    let segments = number_prefixes(tx, site, prefixes, vnis).await?;
    Ok(Vpc {
        id: VpcId::random(),
        name: name.to_owned(),
        tenant: tenant.to_owned(),
        virtualization,
        vni,
        prefixes: segments,
        security_group: None,
        routing_profile: None,
        source_check: true,
        peers: Vec::new(),
        created_at: now,
    })
}

/// Pairs IPv4 and IPv6 prefixes as [`create_vpc`] says, and gives each pair a free VNI that is not among `vnis`.
pub(crate) async fn number_prefixes(
    tx: &mut Tx,
    site: &SiteNetwork,
    prefixes: &[IpNet],
    mut vnis: Vec<u32>,
) -> Result<Vec<VpcPrefix>, VpcError> {
    let mut segments: Vec<VpcPrefix> = Vec::new();
    for prefix in prefixes {
        if let (IpNet::V6(_), Some(segment)) = (prefix, segments.last_mut())
            && segment.nets().all(|net| net.addr().is_ipv4())
        {
            segment.ipv6 = Some(*prefix);
            continue;
        }
        let segment = VpcPrefix {
            id: VpcPrefixId::random(),
            prefix: *prefix,
            ipv6: None,
            vni: next_number(tx, NumberPool::Vni, &site.vnis, &vnis).await?,
            vlan: None,
            name: None,
            deleted: false,
        };
        vnis.push(segment.vni);
        segments.push(segment);
    }
    Ok(segments)
}

/// The first free /24 in the IPv4 ones of these blocks, or a whole block that is smaller.
pub(crate) async fn free_prefix(
    tx: &mut Tx,
    site: &SiteNetwork,
    virtualization: Virtualization,
    blocks: &[IpNet],
    is_usable: impl Fn(IpNet) -> bool,
) -> Result<Option<IpNet>, VpcError> {
    /// Each takes statements of the writer.
    const MAX_TRIES: usize = 1_024;
    let parts = |block: &IpNet| block.subnets(block.prefix_len().max(24)).into_iter().flatten();
    let mut prefixes =
        Vec::from_iter(blocks.iter().filter(|block| block.addr().is_ipv4()).flat_map(parts).take(MAX_TRIES));
    // The first free ones are the likeliest to belong to VPCs that the database has lost.
    if tx.may_have_lost_numbers() {
        prefixes.reverse();
    }
    let claims = claims_of_settings_and_dpus(tx, site).await?;
    for prefix in prefixes {
        match check_free_in(tx, site, &claims, virtualization, &[prefix]).await {
            Ok(()) if is_usable(prefix) => return Ok(Some(prefix)),
            Ok(()) | Err(VpcError::Overlap { .. }) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(None)
}

/// Peers two VPCs, so that their hosts can reach each other, or ends that. The networks of the instances in both get
/// new versions, which their DPUs have to confirm.
///
/// # Errors
/// If the VPCs cannot be peered, are already, or are not.
pub async fn peer_vpcs(tx: &mut Tx, one: &Vpc, other: &Vpc, peered: bool, now: Timestamp) -> Result<(), VpcError> {
    let unlike = |fault| Err(VpcError::Unlike { name: one.name.clone(), peer: other.name.clone(), fault });
    match peered {
        true if one.id == other.id => return unlike("they are the same"),
        true if one.virtualization != other.virtualization => return unlike("one is bridged, the other routed"),
        true if tx.with_holdings(|table| !table.rivals_of(one).is_empty() || !table.rivals_of(other).is_empty()) => {
            return unlike("since a restore of the site's database, the numbers of one are in use elsewhere");
        }
        true => tx.add_vpc_peering(one.id, other.id).await?,
        false => {
            tx.remove_vpc_peering(one.id, other.id).await?;
            hold(tx, one, other).await?;
            hold(tx, other, one).await?;
        }
    }
    let mut instances = tx.instances_using_any(&[Used::Vpc(one.id), Used::Vpc(other.id)]).await?;
    instances.retain(|instance| instance.interfaces.iter().any(|has| [one.id, other.id].contains(&has.vpc)));
    let cause = if peered { "VPCs were peered" } else { "a peering of VPCs ended" };
    Ok(renew_networks(tx, now, instances, cause).await?)
}

/// Turns a VPC's check of source addresses on or off. The networks of its instances get new versions.
pub async fn set_source_check(tx: &mut Tx, vpc: &Vpc, is_on: bool, now: Timestamp) -> Result<(), StoreError> {
    if vpc.source_check == is_on {
        return Ok(());
    }
    tx.set_vpc_source_check(vpc.id, is_on).await?;
    let mut instances = tx.instances_using(Used::Vpc(vpc.id)).await?;
    instances.retain(|instance| instance.interfaces.iter().any(|has| has.vpc == vpc.id));
    renew_networks(tx, now, instances, "its VPC's check of source addresses was changed").await
}

/// Replaces a VPC's name servers and domain. The networks of the instances that get them get new versions.
pub(crate) async fn set_dns(tx: &mut Tx, vpc: &Vpc, dns: &VpcDns, now: Timestamp) -> Result<(), StoreError> {
    tx.put_vpc_dns(vpc.id, dns).await?;
    let mut instances = tx.instances_using(Used::Vpc(vpc.id)).await?;
    instances.retain(|instance| dns_vpc(instance) == Some(vpc.id));
    renew_networks(tx, now, instances, "its VPC's name servers or domain were changed").await
}

/// Who changes networks of the site, in the history of instances.
pub(crate) const OPERATOR: &str = "an operator";

/// Gives the networks of instances new versions, which their DPUs have to confirm. Many get them after the commit, from
/// [`Store::renew_next_slice`](store::Store::renew_next_slice).
pub(super) async fn renew_networks(
    tx: &mut Tx,
    now: Timestamp,
    mut instances: Vec<Instance>,
    cause: &str,
) -> Result<(), StoreError> {
    // One with interfaces in several VPCs is found in each.
    instances.sort_by_key(|instance| instance.id);
    instances.dedup_by_key(|instance| instance.id);
    tx.renew_or_defer(instances, cause, OPERATOR, now).await
}

/// Deletes a VPC that no DPU uses, which releases its numbers and prefixes.
///
/// # Errors
/// [`VpcError::InUse`] while an instance has an interface in it, or a former or future one whose addresses are held,
/// [`VpcError::Peered`] while it has a peer, [`VpcError::Held`] while a DPU that had it in its configuration has not
/// confirmed that it no longer uses it.
pub async fn delete_vpc(tx: &mut Tx, vpc: &Vpc) -> Result<(), VpcError> {
    if let Some(peer) = vpc.peers.first() {
        let known = tx.vpcs_by_id(&[*peer]).await?.pop();
        let peer = known.map_or_else(|| peer.to_string(), |known| known.name);
        return Err(VpcError::Peered { name: vpc.name.clone(), peer });
    }
    check_unused(tx, vpc).await?;
    tx.remove_vpc(vpc).await?;
    Ok(())
}

/// Refuses new prefixes that are not usable, overlap with something, or would be open to other tenants.
pub(super) async fn check_free(
    tx: &mut Tx,
    site: &SiteNetwork,
    virtualization: Virtualization,
    prefixes: &[IpNet],
) -> Result<(), VpcError> {
    let claims = claims_of_settings_and_dpus(tx, site).await?;
    check_free_in(tx, site, &claims, virtualization, prefixes).await
}

/// The same for prefixes that DPUs have reported, whose own claims on them do not count.
pub(crate) async fn check_free_of_records(
    tx: &mut Tx,
    site: &SiteNetwork,
    virtualization: Virtualization,
    prefixes: &[IpNet],
) -> Result<(), VpcError> {
    check_free_in(tx, site, &site.claims(), virtualization, prefixes).await
}

async fn claims_of_settings_and_dpus(tx: &mut Tx, site: &SiteNetwork) -> Result<Claims, StoreError> {
    let mut claims = site.claims();
    claims.extend(claims_of_dpus(tx).await?);
    Ok(claims)
}

/// Other VPCs are looked up in the transaction's index, which has the changes that the cache does not have yet.
async fn check_free_in(
    tx: &mut Tx,
    site: &SiteNetwork,
    claims: &Claims,
    virtualization: Virtualization,
    prefixes: &[IpNet],
) -> Result<(), VpcError> {
    check_prefixes(prefixes)?;
    for prefix in prefixes {
        // None of these holders shares with some VPCs by their name or tenant.
        let wanted = Claim::new(*prefix, Holder::vpc("", "", virtualization));
        if let Some(rival) = claims.rival_of(&wanted) {
            return Err(VpcError::Overlap { prefix: *prefix, with: rival.as_obstacle() });
        }
        if let Some(with) = overlaps_with(tx, *prefix).await? {
            return Err(VpcError::Overlap { prefix: *prefix, with });
        }
        if site.exposes(virtualization, *prefix) {
            return Err(VpcError::Prefix { prefix: *prefix, fault: EXPOSED });
        }
    }
    Ok(())
}

/// Checks new prefixes by themselves and against each other.
fn check_prefixes(prefixes: &[IpNet]) -> Result<(), VpcError> {
    for (place, prefix) in prefixes.iter().enumerate() {
        let refuse = |fault| Err(VpcError::Prefix { prefix: *prefix, fault });
        if prefix.network() != prefix.addr() {
            return refuse("bits are set beyond the prefix length");
        }
        if let Some(fault) = traffic::limits::special_purpose(*prefix) {
            return refuse(fault);
        }
        if prefix.hosts().take(2).count() < 2 {
            return refuse("it is too small for a gateway and a host");
        }
        if let Some(other) = prefixes.iter().take(place).find(|other| overlap(other, prefix)) {
            return Err(VpcError::Overlap { prefix: *prefix, with: format!("prefix {other} of the same VPC") });
        }
    }
    Ok(())
}

/// What is in use within a prefix, for people: another VPC's prefix, or an address of a deleted VPC.
async fn overlaps_with(tx: &mut Tx, prefix: IpNet) -> Result<Option<String>, StoreError> {
    if let Some(vpc) = tx.overlapping_vpc(prefix).await?
        && let Some(net) = vpc.prefixes.iter().flat_map(VpcPrefix::nets).find(|net| overlap(net, &prefix))
    {
        return Ok(Some(format!("prefix {net} of VPC `{}`", vpc.name)));
    }
    let Some(address) = tx.next_address_in_use(prefix, prefix.network()).await? else { return Ok(None) };
    let held = tx.address(address).await?;
    Ok(held.map(|held| format!("address {}, which {} holds", held.address, held.owner)))
}
