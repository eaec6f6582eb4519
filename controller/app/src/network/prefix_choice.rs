//! Chooses a prefix for a server, whose tenant has named only a VPC.

use fleet::{
    Vpc, VpcPrefix,
    network::{Attachment, requested_prefixes},
};
use proto::{
    common,
    forge::{InstanceNetworkConfig, instance_interface_config::NetworkDetails},
};
use store::{StoreError, Tx};

use super::addresses::free_addresses;

/// Moves a network's only interface from a full prefix to another of the same VPC and family. Segments come last. If all
/// are full, the network stays as it is, and its allocation fails.
pub(crate) async fn choose_prefix_with_room(
    tx: &mut Tx,
    network: &mut InstanceNetworkConfig,
) -> Result<(), StoreError> {
    let requested = requested_prefixes(network);
    let [interface] = network.interfaces.as_mut_slice() else { return Ok(()) };
    let Some(vpc) = tx.vpcs_of_prefixes(&requested).await?.pop() else { return Ok(()) };
    let Some(first) = vpc.prefixes.iter().find(|prefix| requested.contains(&prefix.id)) else { return Ok(()) };
    if vpc.prefixes.len() == 1 || has_room(tx, &vpc, first).await? {
        return Ok(());
    }
    let mut others: Vec<&VpcPrefix> = vpc.live_prefixes().collect();
    others.retain(|other| other.prefix.addr().is_ipv4() == first.prefix.addr().is_ipv4());
    others.sort_by_key(|other| other.name.is_some());
    for other in others {
        if has_room(tx, &vpc, other).await? {
            let value = other.id.to_string();
            interface.network_details = Some(match other.name {
                Some(_) => NetworkDetails::SegmentId(common::NetworkSegmentId { value }),
                None => NetworkDetails::VpcPrefixId(common::VpcPrefixId { value }),
            });
            break;
        }
    }
    Ok(())
}

/// Returns how many more servers a VPC has addresses for, up to `limit`.
pub(crate) async fn count_free_addresses(tx: &mut Tx, vpc: &Vpc, limit: usize) -> Result<usize, StoreError> {
    let mut free = 0;
    for prefix in vpc.live_prefixes() {
        free += room_in(tx, vpc, prefix, limit - free).await?;
    }
    Ok(free)
}

async fn has_room(tx: &mut Tx, vpc: &Vpc, prefix: &VpcPrefix) -> Result<bool, StoreError> {
    Ok(room_in(tx, vpc, prefix, 1).await? > 0)
}

/// A host needs an address of each family that its prefix has.
async fn room_in(tx: &mut Tx, vpc: &Vpc, prefix: &VpcPrefix, limit: usize) -> Result<usize, StoreError> {
    let mut room = limit;
    for net in prefix.nets() {
        let usable = Attachment::of(vpc, prefix).usable(net);
        room = free_addresses(tx, net, &usable, &[], room).await?.len();
    }
    Ok(room)
}
