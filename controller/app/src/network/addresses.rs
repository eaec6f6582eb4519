//! Allocates addresses from prefixes. The database defines which ones are free.

use std::net::IpAddr;

use fleet::{
    Address, AddressPool, Holding, PoolUsage,
    network::{Usable, after},
};
use ipnet::IpNet;
use store::{StoreError, Tx};
use types::Timestamp;

use super::pools::PoolError;

/// Why no address was allocated.
#[derive(Debug, thiserror::Error)]
pub enum AddressError {
    /// All addresses of the prefix are held.
    #[error("prefix {prefix} has no free address: {holdings}")]
    UsedUp {
        /// Where an address was looked for.
        prefix: IpNet,
        /// Who holds them.
        holdings: PoolUsage,
    },
    /// Hosts cannot have the requested address in this prefix.
    #[error("address {address} cannot be given: it is not one for hosts in {prefix}")]
    Unusable {
        /// Requested address.
        address: IpAddr,
        /// Prefix that it was requested from.
        prefix: IpNet,
    },
    /// The requested address is held.
    #[error("address {0} is already allocated")]
    Held(IpAddr),
    /// A DPU has an interface in more networks than there are VLAN ids.
    #[error(transparent)]
    Vlan(PoolError),
    /// The database failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Which address of a prefix to allocate.
#[derive(Debug, Clone, Copy)]
pub(super) enum Choice<'a> {
    /// This one.
    Named(IpAddr),
    /// The lowest free one, except for those that are named elsewhere in the same request.
    LowestBut(&'a [IpAddr]),
}

/// Allocates an address of `prefix` to `owner`.
pub(super) async fn give_address(
    tx: &mut Tx,
    prefix: IpNet,
    usable: Usable,
    wanted: Choice<'_>,
    pool: AddressPool,
    owner: &str,
    now: Timestamp,
) -> Result<IpAddr, AddressError> {
    match wanted {
        Choice::Named(address) if !usable.allows(prefix, address) => Err(AddressError::Unusable { address, prefix }),
        Choice::Named(address) if tx.with_holdings(|table| table.has(Holding::Address(address))) => {
            Err(AddressError::Held(address))
        }
        Choice::Named(address) => {
            let claim = Address { address, pool, owner: owner.to_owned(), since: now, forgotten_at: None };
            match tx.claim_address(&claim).await {
                Ok(()) => Ok(address),
                Err(StoreError::Taken { .. }) => Err(AddressError::Held(address)),
                Err(error) => Err(error.into()),
            }
        }
        Choice::LowestBut(spared) => {
            let given = give_addresses(tx, prefix, &usable, spared, pool, &[owner], now).await?;
            match given.first() {
                Some(address) => Ok(*address),
                None => Err(used_up(tx, prefix).await?),
            }
        }
    }
}

/// The error for a prefix without a free address.
pub(super) async fn used_up(tx: &mut Tx, prefix: IpNet) -> Result<AddressError, StoreError> {
    Ok(AddressError::UsedUp { prefix, holdings: tx.addresses_in_use(prefix).await? })
}

/// Allocates the lowest free addresses of `prefix` that are not `spared`, one to each owner in their order. The last
/// owners get none if there are not enough.
pub(super) async fn give_addresses(
    tx: &mut Tx,
    prefix: IpNet,
    usable: &Usable,
    spared: &[IpAddr],
    pool: AddressPool,
    owners: &[&str],
    now: Timestamp,
) -> Result<Vec<IpAddr>, StoreError> {
    let mut given = Vec::with_capacity(owners.len());
    while let Some(waiting) = owners.get(given.len()..).filter(|waiting| !waiting.is_empty()) {
        let free = free_addresses(tx, prefix, usable, spared, waiting.len()).await?;
        if free.is_empty() {
            break;
        }
        let claim = |(&address, &owner): (&IpAddr, &&str)| {
            let owner = owner.to_owned();
            Address { address, pool, owner, since: now, forgotten_at: None }
        };
        let claims: Vec<Address> = free.iter().zip(waiting).map(claim).collect();
        // An address that was not free after all is not offered again.
        let claimed = tx.claim_addresses(&claims).await?;
        given.extend(free.into_iter().filter(|address| claimed.contains(address)));
    }
    Ok(given)
}

/// The lowest free addresses of `prefix`, as many as there are up to `count`. After a loss of data they are high ones.
pub(super) async fn free_addresses(
    tx: &mut Tx,
    prefix: IpNet,
    usable: &Usable,
    spared: &[IpAddr],
    count: usize,
) -> Result<Vec<IpAddr>, StoreError> {
    if count > 0 && tx.may_have_lost_numbers() {
        let is_usable = |address| usable.allows(prefix, address) && !spared.contains(&address);
        return tx.free_addresses_after_loss(prefix, &is_usable, count).await;
    }
    let only_odd = matches!(usable, Usable::LinkEnds);
    let (mut free, mut next) = (Vec::new(), Some(prefix.network()));
    while let Some(first) = next.filter(|_| free.len() < count) {
        let found = tx.next_free_address(first, only_odd).await?.filter(|address| prefix.contains(address));
        free.extend(found.filter(|address| usable.allows(prefix, *address) && !spared.contains(address)));
        next = found.and_then(after);
    }
    Ok(free)
}

#[cfg(test)]
mod tests {
    use super::*;
    use fleet::network::{gateway_of, is_host_address};
    use store::Store;

    #[test]
    fn network_and_broadcast_are_no_host_addresses() {
        for (prefix, address, usable) in [
            ("192.0.2.0/29", "192.0.2.0", false),
            ("192.0.2.0/29", "192.0.2.1", true),
            ("192.0.2.0/29", "192.0.2.7", false),
            ("192.0.2.0/29", "192.0.2.8", false),
            ("192.0.2.0/31", "192.0.2.0", true),
            ("192.0.2.5/32", "192.0.2.5", true),
            ("2001:db8::/64", "2001:db8::", false),
            ("2001:db8::/64", "192.0.2.1", false),
        ] {
            assert_eq!(
                is_host_address(prefix.parse().unwrap(), address.parse().unwrap()),
                usable,
                "{prefix} {address}"
            );
        }
    }

    #[tokio::test]
    async fn addresses_rise_skip_the_gateway_and_end() {
        let store = Store::open("sqlite::memory:").await.unwrap();
        let mut tx = store.write().await.unwrap();
        let prefix: IpNet = "192.0.2.0/29".parse().unwrap();
        let usable = || Usable::Hosts { without: gateway_of(prefix).into_iter().collect() };
        let mut given = Vec::new();
        for _ in 0..5 {
            let pool = AddressPool::Instance;
            let address =
                give_address(&mut tx, prefix, usable(), Choice::LowestBut(&[]), pool, "i", Timestamp::default())
                    .await
                    .unwrap();
            given.push(address.to_string());
        }
        assert_eq!(given, ["192.0.2.2", "192.0.2.3", "192.0.2.4", "192.0.2.5", "192.0.2.6"]);
        let pool = AddressPool::Instance;
        let error = give_address(&mut tx, prefix, usable(), Choice::LowestBut(&[]), pool, "i", Timestamp::default())
            .await
            .unwrap_err();
        assert_eq!(error.to_string(), "prefix 192.0.2.0/29 has no free address: 5 allocated");
    }

    #[tokio::test]
    async fn a_wanted_address_is_given_unless_it_is_held_or_not_a_hosts() {
        let store = Store::open("sqlite::memory:").await.unwrap();
        let mut tx = store.write().await.unwrap();
        let prefix: IpNet = "192.0.2.0/24".parse().unwrap();
        let usable = || Usable::Hosts { without: gateway_of(prefix).into_iter().collect() };
        for (wanted, answer) in [
            ("192.0.2.77", Ok(())),
            ("192.0.2.77", Err("address 192.0.2.77 is already allocated")),
            ("192.0.2.1", Err("address 192.0.2.1 cannot be given: it is not one for hosts in 192.0.2.0/24")),
            ("192.0.3.1", Err("address 192.0.3.1 cannot be given: it is not one for hosts in 192.0.2.0/24")),
        ] {
            let wanted: IpAddr = wanted.parse().unwrap();
            let pool = AddressPool::Instance;
            let given =
                give_address(&mut tx, prefix, usable(), Choice::Named(wanted), pool, "i", Timestamp::default()).await;
            assert_eq!(given.map(drop).map_err(|error| error.to_string()), answer.map_err(str::to_owned), "{wanted}");
        }
    }
}
