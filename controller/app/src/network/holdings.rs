//! Compares the site's VPCs with what DPUs still use from a lost database.

use std::collections::{BTreeSet, HashMap};

use fleet::{
    Holding, Vpc, VpcId,
    network::{Claim, Holder, Resource},
};
use proto::MachineId;
use store::{StoreError, Tx};

/// Returns the prefixes and VNIs that DPUs may still run, and that no VPC of their tenant explains.
pub(crate) async fn claims_of_dpus(tx: &mut Tx) -> Result<Vec<Claim>, StoreError> {
    if tx.with_holdings(|table| table.all().next().is_none()) {
        return Ok(Vec::new());
    }
    let vpcs = tx.vpcs().await?;
    let mut tenants_by_vni = HashMap::new();
    let mut tenants_by_prefix = HashMap::new();
    for vpc in &vpcs {
        tenants_by_vni.insert(vpc.vni, &vpc.tenant);
        for segment in &vpc.prefixes {
            tenants_by_vni.insert(segment.vni, &vpc.tenant);
            tenants_by_prefix.extend(segment.nets().map(|prefix| (prefix, &vpc.tenant)));
        }
    }
    let mut unexplained = Vec::new();
    tx.with_holdings(|table| {
        let mut examine = |holding, resource, tenant: Option<&&String>| {
            let holder = match tenant {
                Some(tenant) => table.foreign_holders(holding, tenant).next().cloned(),
                None => table.holders(holding).next().cloned(),
            };
            unexplained.extend(holder.map(|dpu| (resource, dpu)));
        };
        for holding in table.all() {
            match holding {
                Holding::Vni(vni) => examine(holding, Resource::Vni(vni), tenants_by_vni.get(&vni)),
                Holding::Prefix(prefix) => {
                    // An older agent names only its host's link within the VPC's prefix.
                    let mut around = std::iter::successors(Some(prefix), ipnet::IpNet::supernet);
                    examine(holding, Resource::Addresses(prefix), around.find_map(|net| tenants_by_prefix.get(&net)));
                }
                // Single addresses and AS numbers are spared where they are given out.
                _ => {}
            }
        }
    });
    let mut claims = Vec::new();
    for (resource, dpu) in unexplained {
        claims.push(Claim::new(resource, Holder::Dpu { name: dpu_name(tx, &dpu).await? }));
    }
    Ok(claims)
}

/// Returns a DPU's name, or its machine id if the site does not know it.
pub(crate) async fn dpu_name(tx: &mut Tx, dpu: &MachineId) -> Result<String, StoreError> {
    Ok(tx.dpu(dpu).await?.map_or_else(|| dpu.to_string(), |known| known.name))
}

/// Returns the DPUs behind which a host in this VPC would meet another tenant, in the VPC itself or in a peer.
pub(crate) async fn rivals_of_vpc(tx: &mut Tx, vpc: &Vpc) -> Result<BTreeSet<MachineId>, StoreError> {
    if !tx.may_have_lost_numbers() {
        return Ok(BTreeSet::new());
    }
    let ids: Vec<VpcId> = vpc.peers.iter().copied().chain([vpc.id]).collect();
    let reachable = tx.vpcs_by_id(&ids).await?;
    Ok(tx.with_holdings(|table| reachable.iter().flat_map(|vpc| table.rivals_of(vpc)).collect()))
}
