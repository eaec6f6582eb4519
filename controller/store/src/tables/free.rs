//! Finds free addresses and numbers, in the ranges that the writer keeps in memory.

use std::{net::IpAddr, sync::Arc};

use fleet::{NumberPool, PoolUsage};
use ipnet::IpNet;

use crate::{
    error::{Result, failed},
    sql::Row,
    writer::{Item, Ranges, Space, Tx, address_of, bits, count, next_free, set},
};

impl Tx {
    /// The lowest free address from `first` on, or the lowest odd one. It can lie beyond any prefix.
    pub async fn next_free_address(&mut self, first: IpAddr, only_odd: bool) -> Result<Option<IpAddr>> {
        let (ipv6, first) = (first.is_ipv6(), bits(first));
        let next = self.with_ranges(|ranges| {
            let of = |odd: bool| {
                let from = if (first & 1 == 1) == odd { first } else { first.checked_add(1)? };
                let half = next_free(ranges, Space::Addresses { ipv6, odd }, from >> 1)?;
                Some(half.checked_mul(2)? | u128::from(odd))
            };
            if only_odd { of(true) } else { of(false).into_iter().chain(of(true)).min() }
        });
        Ok(next.await?.and_then(|bits| address_of(ipv6, bits)))
    }

    /// The lowest free number of a pool from `first` on. It can lie beyond the pool's end.
    pub async fn next_free_number(&mut self, pool: NumberPool, first: u32) -> Result<Option<u32>> {
        let next = self.with_ranges(|ranges| next_free(ranges, Space::Numbers(pool), first.into())).await?;
        Ok(next.and_then(|number| u32::try_from(number).ok()))
    }

    /// The lowest address from `first` on within a prefix that somebody has.
    pub async fn next_address_in_use(&mut self, prefix: IpNet, first: IpAddr) -> Result<Option<IpAddr>> {
        let ipv6 = first.is_ipv6();
        let (first, last) = (bits(first), bits(prefix.broadcast()));
        let next = self.with_ranges(|ranges| {
            let of = |odd: bool| {
                let half = |bits: u128| (bits >> 1) + u128::from(bits & 1 == 1 && !odd);
                let within = half(first)..=last >> 1;
                let space = ranges.get(&Space::Addresses { ipv6, odd }).filter(|_| !within.is_empty())?;
                let used = space.overlapping(&within).next()?;
                Some((*used.start().max(within.start()) << 1) | u128::from(odd)).filter(|bits| *bits <= last)
            };
            of(false).into_iter().chain(of(true)).min()
        });
        Ok(next.await?.and_then(|bits| address_of(ipv6, bits)))
    }

    /// The lowest address of a prefix that is in one of a VPC.
    pub(crate) async fn first_in_vpc(&mut self, prefix: IpNet) -> Result<Option<IpAddr>> {
        let Item { space, range } = prefix.into();
        let first = self.with_ranges(|ranges| Some(*ranges.get(&space)?.overlapping(&range).next()?.start())).await?;
        Ok(first.and_then(|first| address_of(prefix.addr().is_ipv6(), first.max(*range.start()))))
    }

    /// How many addresses of a prefix are assigned. For writers.
    pub async fn addresses_in_use(&mut self, prefix: IpNet) -> Result<PoolUsage> {
        let (ipv6, first, last) = (prefix.addr().is_ipv6(), bits(prefix.network()), bits(prefix.broadcast()));
        let held = self.with_ranges(|ranges| {
            // A prefix of one address has either an odd or an even one.
            let kinds = [false, true].into_iter().filter(|odd| first < last || (first & 1 == 1) == *odd);
            kinds.map(|odd| count(ranges, Space::Addresses { ipv6, odd }, &(first >> 1..=last >> 1))).sum()
        });
        let held = held.await?;
        let forgotten = self.forgotten_addresses().await?.iter().filter(|one| prefix.contains(&one.address)).count();
        Ok(PoolUsage { held, forgotten: forgotten as u64 })
    }

    /// The same for the numbers of a pool.
    pub async fn numbers_in_use(&mut self, pool: NumberPool) -> Result<PoolUsage> {
        let held = self.with_ranges(|ranges| count(ranges, Space::Numbers(pool), &(0..=u32::MAX.into()))).await?;
        let forgotten = self.count_numbers(true).await?.get(&pool).copied().unwrap_or_default();
        Ok(PoolUsage { held, forgotten })
    }

    pub(super) async fn with_ranges<T>(&mut self, read: impl FnOnce(&Ranges) -> T) -> Result<T> {
        let in_use = Arc::clone(&self.in_use.shared);
        if let Some(ranges) = &*in_use.ranges() {
            return Ok(read(ranges));
        }
        let ranges = self.read_ranges().await?;
        let answer = read(&ranges);
        *in_use.ranges() = Some(ranges);
        Ok(answer)
    }

    async fn read_ranges(&mut self) -> Result<Ranges> {
        let doing = failed("reading what is in use");
        let mut ranges = Ranges::new();
        // As one text each, which is read much faster than their rows. Other writers wait meanwhile.
        let addresses = sqlx::query("SELECT COALESCE(STRING_AGG(address, ' '), '') AS list FROM addresses");
        for address in Row(&addresses.fetch_one(&mut *self.inner).await.map_err(&doing)?).list::<IpAddr>("list")? {
            set(&mut ranges, &address.into(), true);
        }
        let numbers = "SELECT pool, STRING_AGG(CAST(number AS TEXT), ' ') AS list FROM pool_numbers GROUP BY pool";
        for row in sqlx::query(numbers).fetch_all(&mut *self.inner).await.map_err(&doing)?.iter().map(Row) {
            let pool = row.parsed("pool")?;
            row.list("list")?.into_iter().for_each(|number| set(&mut ranges, &(pool, number).into(), true));
        }
        let prefixes = sqlx::query("SELECT prefix, ipv6_prefix FROM vpc_prefixes").fetch_all(&mut *self.inner).await;
        for row in &prefixes.map_err(&doing)? {
            let nets = [Some(Row(row).parsed::<IpNet>("prefix")?), Row(row).parsed_if_any("ipv6_prefix")?];
            nets.into_iter().flatten().for_each(|net| set(&mut ranges, &net.into(), true));
        }
        Ok(ranges)
    }
}
