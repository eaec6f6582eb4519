//! Who may still use a VPC's numbers and prefixes, besides instances with an interface in it: an instance that was
//! deleted by force, until an operator releases its addresses, and the DPUs of instances in a former peer, until they
//! have confirmed the end of the peering.

use std::{collections::BTreeSet, net::IpAddr};

use fleet::{
    Address, HostRecord, Instance, UpdateStage, Used, Vpc, VpcPrefix,
    network::{Unconfirmed, after, unconfirmed_network},
};
use ipnet::IpNet;
use store::{StoreError, Tx};

use super::vpc_error::VpcError;

/// Goes through the addresses in a VPC that somebody has, from the lowest on.
struct AddressesIn {
    nets: Vec<IpNet>,
    /// Where to go on in the last one of `nets`.
    next: Option<IpAddr>,
}

impl AddressesIn {
    fn of(vpc: &Vpc) -> Self {
        let mut nets: Vec<IpNet> = vpc.prefixes.iter().flat_map(VpcPrefix::nets).collect();
        nets.sort_by(|one, other| other.cmp(one));
        Self { next: nets.last().map(IpNet::network), nets }
    }

    async fn next(&mut self, tx: &mut Tx) -> Result<Option<Address>, StoreError> {
        while let Some(net) = self.nets.last() {
            let found = match self.next {
                Some(first) => tx.next_address_in_use(*net, first).await?,
                None => None,
            };
            let Some(address) = found else {
                self.nets.pop();
                self.next = self.nets.last().map(IpNet::network);
                continue;
            };
            self.next = after(address).filter(|next| net.contains(next));
            if let Some(held) = tx.address(address).await? {
                return Ok(Some(held));
            }
        }
        Ok(None)
    }
}

/// The instance that owns an address, unless the site forgot it.
async fn instance_of(tx: &mut Tx, owner: &str) -> Result<Option<Instance>, StoreError> {
    match owner.parse() {
        Ok(id) => tx.cached_instance(id).await,
        Err(_) => Ok(None),
    }
}

/// Records that everything in `vpc` holds `held`, until its DPUs run their desired versions.
pub(super) async fn hold(tx: &mut Tx, vpc: &Vpc, held: &Vpc) -> Result<(), StoreError> {
    let instances = tx.instances_using(Used::Vpc(vpc.id)).await?;
    let mut owners: BTreeSet<String> = instances.iter().map(|instance| instance.id.to_string()).collect();
    let is_in_vpc = |one: &Address| vpc.prefixes.iter().flat_map(VpcPrefix::nets).any(|net| net.contains(&one.address));
    owners.extend(tx.forgotten_addresses().await?.into_iter().filter(is_in_vpc).map(|one| one.owner));
    tx.add_vpc_holders(held.id, &owners).await
}

/// Refuses while a DPU may still use the VPC.
///
/// # Errors
/// [`VpcError::InUse`] or [`VpcError::Held`] with the first user.
pub(super) async fn check_unused(tx: &mut Tx, vpc: &Vpc) -> Result<(), VpcError> {
    let held = |why: String| Err(VpcError::Held { name: vpc.name.clone(), why });
    let (mut addresses, mut of_forgotten) = (AddressesIn::of(vpc), None);
    while let Some(address) = addresses.next(tx).await? {
        if let Some(instance) = instance_of(tx, &address.owner).await? {
            return Err(VpcError::InUse { name: vpc.name.clone(), instance: instance.id.to_string() });
        }
        of_forgotten.get_or_insert(address);
    }
    if let Some(address) = of_forgotten {
        return held(forgotten(&address));
    }
    holder(tx, vpc, "a peering with it ended").await?.map_or(Ok(()), held)
}

fn forgotten(Address { address, owner, .. }: &Address) -> String {
    format!("{owner}, which the site forgot, may still use {address}: free it once nothing does")
}

/// Which recorded holder of a VPC may still run a configuration from before a `change`, in words for people.
pub(super) async fn holder(tx: &mut Tx, vpc: &Vpc, change: &str) -> Result<Option<String>, StoreError> {
    let due = tx.due_renewals().await?;
    for owner in tx.vpc_holders(vpc.id).await? {
        match instance_of(tx, &owner).await? {
            // Its DPUs have confirmed a version from before the change.
            Some(instance) if due.values().any(|batch| batch.contains(&instance.id)) => {
                return Ok(Some(format!("instance {} has yet to be told that {change}", instance.id)));
            }
            Some(instance) => {
                let record = tx.host_record(&instance.host).await?;
                if let Some(dpu) = unconfirmed(&instance, &record) {
                    return Ok(Some(format!("{dpu} has not confirmed that {change}")));
                }
            }
            None => {
                if let Some(address) = tx.addresses_of(&owner).await?.first() {
                    return Ok(Some(forgotten(address)));
                }
            }
        }
    }
    Ok(None)
}

/// A DPU that may still run a former configuration, in words for people.
fn unconfirmed(instance: &Instance, record: &HostRecord) -> Option<String> {
    let is_changing = instance.network_update.as_ref().is_some_and(|update| update.stage == UpdateStage::Promoted);
    match unconfirmed_network(record) {
        Some(Unconfirmed::MissingDpu(place)) => Some(format!("the DPU at place {place} of host {}", record.host.name)),
        Some(Unconfirmed::Dpu(dpu, _)) => Some(format!("DPU {}", dpu.name)),
        None if is_changing => Some(format!("host {}, whose network is being changed,", record.host.name)),
        None => None,
    }
}
