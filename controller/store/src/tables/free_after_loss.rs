//! Finds free addresses and numbers while DPUs may use some that the database has lost.
//!
//! A pool is given out from its low end, so its lowest free numbers are the likeliest to be lost ones. This search begins
//! near the high end instead, and skips all that a DPU has reported. Its exact start depends on the time of the loss: a
//! second restore of the same backup must not repeat what was given out after the first.

use std::{
    net::IpAddr,
    ops::RangeInclusive,
    sync::{Arc, PoisonError, atomic::Ordering},
};

use fleet::{Holding, NumberPool};
use ipnet::IpNet;

use crate::{
    error::Result,
    writer::{Item, Ranges, Tx, address_of, bits},
};

/// The search begins within one part of so many of a pool's free numbers, the highest.
const PARTS: u128 = 4;
/// It has so many possible starts there. A prime number spreads round times, too.
const STARTS: u128 = 1_009;

impl Tx {
    /// Returns up to `count` free addresses of a prefix, those first that a lost database is least likely to have given.
    pub async fn free_addresses_after_loss(
        &mut self,
        prefix: IpNet,
        is_usable: &(dyn Fn(IpAddr) -> bool + Sync),
        count: usize,
    ) -> Result<Vec<IpAddr>> {
        let held = self.addresses_in_use(prefix).await?.held;
        let pause = Arc::clone(&self.pause);
        let pool = bits(prefix.network())..=bits(prefix.broadcast());
        self.with_ranges(|ranges| {
            let holdings = pause.holdings.read().unwrap_or_else(PoisonError::into_inner);
            search_order(pool, held, pause.lost_at.load(Ordering::Relaxed))
                .filter_map(|bits| address_of(prefix.addr().is_ipv6(), bits))
                .filter(|&address| is_free(ranges, &address.into()) && !holdings.has(Holding::Address(address)))
                .filter(|&address| is_usable(address))
                .take(count)
                .collect()
        })
        .await
    }

    /// Does the same for a pool of numbers.
    pub async fn free_numbers_after_loss(
        &mut self,
        pool: NumberPool,
        range: &RangeInclusive<u32>,
        count: usize,
    ) -> Result<Vec<u32>> {
        let held = self.numbers_in_use(pool).await?.held;
        let pause = Arc::clone(&self.pause);
        let range = u128::from(*range.start())..=u128::from(*range.end());
        self.with_ranges(|ranges| {
            let holdings = pause.holdings.read().unwrap_or_else(PoisonError::into_inner);
            let is_reported = |number| match pool {
                NumberPool::Vni => holdings.has(Holding::Vni(number)),
                NumberPool::Asn => holdings.has(Holding::Asn(number)),
                // A VLAN id means something on one DPU only.
                NumberPool::Vlan => false,
            };
            search_order(range, held, pause.lost_at.load(Ordering::Relaxed))
                .filter_map(|number| u32::try_from(number).ok())
                .filter(|&number| is_free(ranges, &(pool, number).into()) && !is_reported(number))
                .take(count)
                .collect()
        })
        .await
    }
}

fn is_free(ranges: &Ranges, item: &Item) -> bool {
    ranges.get(&item.space).is_none_or(|used| !used.overlaps(&item.range))
}

/// Returns each number of a pool once: from the start up to the pool's end, and then from the start downwards.
fn search_order(pool: RangeInclusive<u128>, held: u64, lost_at_micros: u64) -> impl Iterator<Item = u128> {
    let first = *pool.start();
    let last = *pool.end();
    let free = last.saturating_sub(first).saturating_sub(held.into());
    let below_end = (free / PARTS).saturating_mul(u128::from(lost_at_micros) % STARTS) / STARTS;
    let start = (last - below_end).max(first);
    (start..=last).chain((first..start).rev())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_whole_pool_is_searched_and_its_low_end_last() {
        let order = |held, lost_at| Vec::from_iter(search_order(1..=13, held, lost_at));
        assert_eq!(order(0, 0), [13, 12, 11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1]);
        assert_eq!(order(0, 1_000), [11, 12, 13, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1]);
        assert_eq!(order(10, 1_000), order(0, 0), "in a nearly full pool, only the very end is far from the lost ones");
        assert!(search_order(0..=u128::MAX, 0, 1_000).next().unwrap() > u128::MAX / 2);
    }
}
