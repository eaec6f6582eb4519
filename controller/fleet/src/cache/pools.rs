//! Addresses in use, and how full each pool is.

use std::{
    collections::{BTreeMap, HashMap},
    net::IpAddr,
    ops::Bound,
};

use types::Timestamp;

use crate::records::{Address, NumberPool, PoolId, PoolUsage};

/// A change of what is in use.
#[derive(Debug)]
pub enum PoolChange {
    /// An address was allocated.
    Claimed(Address),
    /// An address is free again.
    Released(IpAddr),
    /// So many more numbers.
    Numbers(NumberPool, i64),
    /// All that belongs to forgotten owners now: addresses, and how many numbers.
    Forgotten(Vec<Address>, BTreeMap<NumberPool, u64>),
}

impl PoolChange {
    /// The address that it claims or releases.
    pub fn address(&self) -> Option<IpAddr> {
        match self {
            Self::Claimed(Address { address, .. }) | Self::Released(address) => Some(*address),
            Self::Numbers(..) | Self::Forgotten(..) => None,
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct CachedPools {
    /// Without `forgotten_at`.
    addresses: BTreeMap<IpAddr, Address>,
    forgotten: HashMap<IpAddr, Option<Timestamp>>,
    counts: BTreeMap<PoolId, PoolUsage>,
}

impl CachedPools {
    pub(super) fn apply(&mut self, change: PoolChange) {
        match change {
            PoolChange::Claimed(new) => {
                self.apply(PoolChange::Released(new.address));
                self.count(PoolId::of(new.pool, new.address), 1);
                self.addresses.insert(new.address, Address { forgotten_at: None, ..new });
            }
            PoolChange::Released(address) => {
                if let Some(former) = self.addresses.remove(&address) {
                    self.count(PoolId::of(former.pool, address), -1);
                }
            }
            PoolChange::Numbers(pool, more) => self.count(pool.into(), more),
            PoolChange::Forgotten(addresses, numbers) => {
                self.counts.values_mut().for_each(|usage| usage.forgotten = 0);
                let of_addresses = addresses.iter().map(|held| (PoolId::of(held.pool, held.address), 1));
                for (pool, count) in numbers.into_iter().map(|(pool, count)| (pool.into(), count)).chain(of_addresses) {
                    self.counts.entry(pool).or_default().forgotten += count;
                }
                self.forgotten = addresses.into_iter().map(|held| (held.address, held.forgotten_at)).collect();
            }
        }
    }

    fn count(&mut self, pool: PoolId, more: i64) {
        let usage = self.counts.entry(pool).or_default();
        usage.held = usage.held.saturating_add_signed(more);
    }

    /// The pools of which something is in use.
    pub(super) fn counts(&self) -> BTreeMap<PoolId, PoolUsage> {
        self.counts.iter().filter(|(_, usage)| usage.held > 0).map(|(pool, usage)| (*pool, *usage)).collect()
    }

    /// The addresses from there on, in their order.
    pub(super) fn from(&self, first: Bound<IpAddr>) -> impl Iterator<Item = Address> {
        self.addresses.range((first, Bound::Unbounded)).map(|(address, held)| Address {
            forgotten_at: self.forgotten.get(address).copied().flatten(),
            ..held.clone()
        })
    }
}
