//! Adds layer-2 segments to VPCs and deletes them. All DPUs in a VPC and in its peers let its prefixes through, so they
//! have to confirm both.

use fleet::{
    NumberPool, Used, Vpc, VpcPrefix, VpcPrefixId,
    network::{Attachment, SiteNetwork},
};
use ipnet::IpNet;
use store::{StoreError, Tx};
use types::Timestamp;

use super::{
    pools::next_number,
    vpc::{check_free, number_prefixes, renew_networks},
    vpc_error::VpcError,
    vpc_holders::{hold, holder},
};

/// Adds a segment with one prefix, or with an IPv4 and an IPv6 prefix.
pub async fn create_segment(
    tx: &mut Tx,
    site: &SiteNetwork,
    vpc: &Vpc,
    name: &str,
    (prefix, ipv6): (IpNet, Option<IpNet>),
    now: Timestamp,
) -> Result<VpcPrefix, VpcError> {
    if vpc.prefixes.iter().any(|other| other.name.as_deref() == Some(name)) {
        return Err(StoreError::taken("segment name", name).into());
    }
    let vni = next_number(tx, NumberPool::Vni, &site.vnis, &site.route_target_numbers()).await?;
    let id = VpcPrefixId::random();
    let segment = VpcPrefix { id, prefix, ipv6, vni, vlan: None, name: Some(name.to_owned()), deleted: false };
    check_free(tx, site, vpc.virtualization, &segment.nets().collect::<Vec<_>>()).await?;
    let attachment = Attachment::of(vpc, &segment);
    if let Some(prefix) = segment.nets().find(|net| attachment.usable(*net).capacity(*net) == 0) {
        return Err(VpcError::Prefix { prefix, fault: "it is too small for the DPUs' addresses and a host" });
    }
    tx.add_vpc_prefix(vpc.id, &segment, now).await?;
    renew_with_peers(tx, vpc, "a segment was added", now).await?;
    Ok(segment)
}

/// Adds prefixes like those that the VPC was created with.
pub(crate) async fn add_prefixes(
    tx: &mut Tx,
    site: &SiteNetwork,
    vpc: &Vpc,
    prefixes: &[IpNet],
    now: Timestamp,
) -> Result<Vec<VpcPrefix>, VpcError> {
    check_free(tx, site, vpc.virtualization, prefixes).await?;
    let added = number_prefixes(tx, site, prefixes, site.route_target_numbers()).await?;
    for prefix in &added {
        tx.add_vpc_prefix(vpc.id, prefix, now).await?;
    }
    renew_with_peers(tx, vpc, "a prefix was added", now).await?;
    Ok(added)
}

/// Takes a segment out of all configurations, and releases it if no DPU can still have it. Otherwise returns why it is
/// held: another tenant with its addresses could be reached.
pub async fn delete_segment(
    tx: &mut Tx,
    vpc: &Vpc,
    segment: &VpcPrefix,
    now: Timestamp,
) -> Result<Option<String>, VpcError> {
    for net in segment.nets() {
        if let Some(address) = tx.next_address_in_use(net, net.network()).await? {
            let owner = tx.address(address).await?.map(|held| held.owner).unwrap_or_default();
            return Err(VpcError::SegmentInUse { address, owner });
        }
    }
    if !segment.deleted {
        tx.mark_segment_deleted(vpc.id, segment).await?;
        let affected = with_peers(tx, vpc).await?;
        for other in &affected {
            hold(tx, other, vpc).await?;
        }
        renew(tx, &affected, "a segment was deleted", now).await?;
    }
    let held = holder(tx, vpc, "it is deleted").await?;
    if held.is_none() {
        tx.remove_segment(vpc.id, segment).await?;
    }
    Ok(held)
}

/// Gives the networks of the instances in a VPC and in its peers new versions.
pub(crate) async fn renew_with_peers(tx: &mut Tx, vpc: &Vpc, cause: &str, now: Timestamp) -> Result<(), StoreError> {
    let affected = with_peers(tx, vpc).await?;
    renew(tx, &affected, cause, now).await
}

async fn with_peers(tx: &mut Tx, vpc: &Vpc) -> Result<Vec<Vpc>, StoreError> {
    tx.vpcs_by_id(&[vpc.peers.as_slice(), &[vpc.id]].concat()).await
}

async fn renew(tx: &mut Tx, vpcs: &[Vpc], cause: &str, now: Timestamp) -> Result<(), StoreError> {
    let instances = tx.instances_using_any(&Vec::from_iter(vpcs.iter().map(|vpc| Used::Vpc(vpc.id)))).await?;
    renew_networks(tx, now, instances, cause).await
}
