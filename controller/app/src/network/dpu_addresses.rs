//! Gives DPUs what they need before they can be configured: a loopback, an address of the host on the admin network, and
//! an AS number and a second tunnel endpoint if the site needs them.

use std::{net::IpAddr, ops::RangeInclusive};

use fleet::{
    Address, AddressPool, Holding, NumberPool,
    network::{SiteNetwork, Usable},
};
use proto::MachineId;
use store::{StoreError, Tx};
use types::Timestamp;

use super::{
    addresses::{self, give_addresses},
    pools::{free_numbers, used_up},
};

/// Gives each of the DPUs what it lacks: the lowest free ones, in the order of the DPUs. If there are not enough, the
/// last DPUs get none, and cannot be configured until there are. A DPU that still uses free ones from a lost database
/// gets those.
pub async fn give_dpu_addresses(
    tx: &mut Tx,
    site: &SiteNetwork,
    dpus: &[MachineId],
    now: Timestamp,
) -> Result<(), StoreError> {
    let admin = &site.admin;
    let not_for_hosts = [Some(admin.gateway), admin.svi].into_iter().flatten().collect();
    let mut pools =
        vec![(AddressPool::Loopback, site.loopbacks, Vec::new()), (AddressPool::Admin, admin.prefix, not_for_hosts)];
    pools.extend(site.intercept.iter().map(|intercept| (AddressPool::InterceptVtep, intercept.vteps, Vec::new())));
    for (pool, prefix, without) in pools {
        let usable = Usable::Hosts { without };
        give_former_addresses(tx, pool, |address| usable.allows(prefix, address), dpus, now).await?;
        let lacking = tx.without_address(pool, dpus).await?;
        let owners: Vec<&str> = lacking.iter().map(MachineId::as_str).collect();
        let given = give_addresses(tx, prefix, &usable, &[], pool, &owners, now).await?;
        if given.len() < lacking.len() {
            warn_of(&lacking, given.len(), &addresses::used_up(tx, prefix).await?);
        }
    }
    if let Some(routed) = &site.routed {
        give_former_asns(tx, &routed.asns, dpus, now).await?;
        let lacking = tx.without_number(NumberPool::Asn, dpus).await?;
        let free = free_numbers(tx, NumberPool::Asn, &routed.asns, lacking.len()).await?;
        let given: Vec<_> = free.into_iter().zip(lacking.iter().map(MachineId::as_str)).collect();
        tx.claim_numbers(NumberPool::Asn, &given, now).await?;
        if given.len() < lacking.len() {
            let holdings = tx.numbers_in_use(NumberPool::Asn).await?;
            warn_of(&lacking, given.len(), &used_up(NumberPool::Asn, &routed.asns, holdings));
        }
    }
    Ok(())
}

async fn give_former_addresses(
    tx: &mut Tx,
    pool: AddressPool,
    is_of_pool: impl Fn(IpAddr) -> bool,
    dpus: &[MachineId],
    now: Timestamp,
) -> Result<(), StoreError> {
    if !tx.may_have_lost_numbers() {
        return Ok(());
    }
    for dpu in tx.without_address(pool, dpus).await? {
        for holding in held_only_by(tx, &dpu) {
            if let Holding::Address(address) = holding
                && is_of_pool(address)
                && tx.next_free_address(address, false).await? == Some(address)
            {
                tx.claim_address(&Address { address, pool, owner: dpu.to_string(), since: now, forgotten_at: None })
                    .await?;
                break;
            }
        }
    }
    Ok(())
}

async fn give_former_asns(
    tx: &mut Tx,
    pool: &RangeInclusive<u32>,
    dpus: &[MachineId],
    now: Timestamp,
) -> Result<(), StoreError> {
    if !tx.may_have_lost_numbers() {
        return Ok(());
    }
    for dpu in tx.without_number(NumberPool::Asn, dpus).await? {
        for holding in held_only_by(tx, &dpu) {
            if let Holding::Asn(asn) = holding
                && pool.contains(&asn)
                && tx.next_free_number(NumberPool::Asn, asn).await? == Some(asn)
            {
                tx.claim_number(NumberPool::Asn, asn, dpu.as_str(), now).await?;
                break;
            }
        }
    }
    Ok(())
}

/// Returns what this DPU has reported, and no other.
fn held_only_by(tx: &Tx, dpu: &MachineId) -> Vec<Holding> {
    tx.with_holdings(|table| {
        let own = table.of(dpu).into_iter().flat_map(|holdings| &holdings.own).copied();
        own.filter(|holding| table.holders(*holding).all(|holder| holder == dpu)).collect()
    })
}

fn warn_of(lacking: &[MachineId], given: usize, error: &dyn std::error::Error) {
    if let Some([first, others @ ..]) = lacking.get(given..) {
        tracing::warn!(dpu = %first, others = others.len(), %error, "DPUs cannot be configured yet");
    }
}
