//! Allocates the lowest free number of a pool (VNI, VLAN, AS number).

use std::ops::RangeInclusive;

use fleet::{NumberPool, PoolUsage};
use store::{StoreError, Tx};

/// Why no number was allocated.
#[derive(Debug, thiserror::Error)]
pub enum PoolError {
    /// All its numbers are held.
    #[error("the site's {pool} pool {first}-{last} is used up ({holdings}): widen it in the site file")]
    UsedUp {
        /// Which pool.
        pool: &'static str,
        /// First number of the pool.
        first: u32,
        /// Last number of the pool.
        last: u32,
        /// Who holds its numbers.
        holdings: PoolUsage,
    },
    /// The database failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Finds the lowest free number of a pool. Numbers in `also_taken` count as held.
pub(super) async fn next_number(
    tx: &mut Tx,
    pool: NumberPool,
    range: &RangeInclusive<u32>,
    also_taken: &[u32],
) -> Result<u32, PoolError> {
    let free = free_numbers(tx, pool, range, also_taken.len() + 1).await?;
    match free.into_iter().find(|number| !also_taken.contains(number)) {
        Some(number) => Ok(number),
        None => Err(used_up(pool, range, tx.numbers_in_use(pool).await?)),
    }
}

/// The lowest free numbers of a pool, as many as there are up to `count`. After a loss of data they are high ones.
pub(super) async fn free_numbers(
    tx: &mut Tx,
    pool: NumberPool,
    range: &RangeInclusive<u32>,
    count: usize,
) -> Result<Vec<u32>, StoreError> {
    if count > 0 && tx.may_have_lost_numbers() {
        return tx.free_numbers_after_loss(pool, range, count).await;
    }
    let (mut free, mut next) = (Vec::new(), Some(*range.start()));
    while let Some(first) = next.filter(|_| free.len() < count) {
        let found = tx.next_free_number(pool, first).await?.filter(|number| range.contains(number));
        free.extend(found);
        next = found.and_then(|number| number.checked_add(1));
    }
    Ok(free)
}

pub(super) fn used_up(pool: NumberPool, range: &RangeInclusive<u32>, holdings: PoolUsage) -> PoolError {
    PoolError::UsedUp {
        pool: match pool {
            NumberPool::Vni => "VNI",
            NumberPool::Vlan => "VLAN",
            NumberPool::Asn => "AS number",
        },
        first: *range.start(),
        last: *range.end(),
        holdings,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use store::Store;
    use types::Timestamp;

    #[tokio::test]
    async fn the_lowest_free_number_is_next() {
        for (range, taken, next) in [
            (5..=8, vec![], Some(5)),
            (5..=8, vec![5, 6], Some(7)),
            (5..=8, vec![6], Some(5)),
            (5..=8, vec![1, 2, 5, 7, 9], Some(6)),
            (5..=8, vec![5, 6, 7, 8], None),
            (u32::MAX..=u32::MAX, vec![u32::MAX], None),
        ] {
            let store = Store::open("sqlite::memory:").await.unwrap();
            let mut tx = store.write().await.unwrap();
            for number in &taken {
                let (owner, now) = (number.to_string(), Timestamp::from_micros(1));
                tx.claim_number(NumberPool::Vni, *number, &owner, now).await.unwrap();
            }
            let found = next_number(&mut tx, NumberPool::Vni, &range, &[]).await;
            assert_eq!(found.ok(), next, "{range:?} {taken:?}");
        }
    }

    #[tokio::test]
    async fn a_used_up_pool_says_which_and_where_to_widen_it() {
        let store = Store::open("sqlite::memory:").await.unwrap();
        let mut tx = store.write().await.unwrap();
        for (owner, number) in [("a", 16), ("b", 17)] {
            assert_eq!(next_number(&mut tx, NumberPool::Vlan, &(16..=17), &[]).await.unwrap(), number);
            tx.claim_number(NumberPool::Vlan, number, owner, Timestamp::from_micros(1)).await.unwrap();
        }
        let error = next_number(&mut tx, NumberPool::Vlan, &(16..=17), &[]).await.unwrap_err();
        assert_eq!(error.to_string(), "the site's VLAN pool 16-17 is used up (2 allocated): widen it in the site file");
    }
}
