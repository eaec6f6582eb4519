//! Which addresses, numbers and prefixes are in use: a copy in memory, so that free ones are found without a search.
//!
//! Only one process changes a database, and one writer at a time, so the copy is changed at once, and a writer that does
//! not commit takes its changes back before it is the next one's turn. The database decides all the same who holds
//! what: if it refuses an address that counts as free here, the copy is corrected.

use std::{
    collections::HashMap,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    ops::RangeInclusive,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use ipnet::IpNet;
use rangemap::RangeInclusiveSet;

use super::{Holdings, NumberPool, Result, Tx, error::failed, row::Row};

/// Ranges in use; `None` until somebody needs to know.
#[derive(Debug, Default)]
pub(super) struct InUse(Mutex<Option<Ranges>>);

type Ranges = HashMap<Space, RangeInclusiveSet<u128>>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Space {
    /// Odd addresses are apart from even ones, because of the two ends of a link only the odd one is given: with the
    /// even ones between them, they would never be one range.
    Addresses {
        ipv6: bool,
        odd: bool,
    },
    Numbers(NumberPool),
    /// Prefixes of VPCs.
    Prefixes {
        ipv6: bool,
    },
}

/// Something that is either free or in use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Item {
    space: Space,
    range: RangeInclusive<u128>,
}

fn bits(address: IpAddr) -> u128 {
    match address {
        IpAddr::V4(address) => address.to_bits().into(),
        IpAddr::V6(address) => address.to_bits(),
    }
}

fn address_of(ipv6: bool, bits: u128) -> Option<IpAddr> {
    match ipv6 {
        true => Some(Ipv6Addr::from_bits(bits).into()),
        false => u32::try_from(bits).ok().map(|bits| Ipv4Addr::from_bits(bits).into()),
    }
}

impl From<IpAddr> for Item {
    fn from(address: IpAddr) -> Self {
        let (ipv6, bits) = (address.is_ipv6(), bits(address));
        Self { space: Space::Addresses { ipv6, odd: bits & 1 == 1 }, range: bits >> 1..=bits >> 1 }
    }
}

impl From<(NumberPool, u32)> for Item {
    fn from((pool, number): (NumberPool, u32)) -> Self {
        Self { space: Space::Numbers(pool), range: number.into()..=number.into() }
    }
}

impl From<IpNet> for Item {
    fn from(net: IpNet) -> Self {
        let space = Space::Prefixes { ipv6: matches!(net, IpNet::V6(_)) };
        Self { space, range: bits(net.network())..=bits(net.broadcast()) }
    }
}

impl InUse {
    fn ranges(&self) -> MutexGuard<'_, Option<Ranges>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads everything again when it is needed next.
    pub(super) fn forget(&self) {
        *self.ranges() = None;
    }

    fn set(&self, item: &Item, in_use: bool) {
        if let Some(ranges) = &mut *self.ranges() {
            set(ranges, item, in_use);
        }
    }
}

fn set(ranges: &mut Ranges, item: &Item, in_use: bool) {
    let space = ranges.entry(item.space).or_default();
    if in_use { space.insert(item.range.clone()) } else { space.remove(item.range.clone()) }
}

/// The lowest free one from `first` on.
fn next_free(ranges: &Ranges, space: Space, first: u128) -> Option<u128> {
    match ranges.get(&space).and_then(|space| space.get(&first)) {
        Some(used) => used.end().checked_add(1),
        None => Some(first),
    }
}

/// How many within a range are in use.
fn count(ranges: &Ranges, space: Space, within: &RangeInclusive<u128>) -> u64 {
    let used = ranges.get(&space).into_iter().flat_map(|space| space.overlapping(within));
    let all: u128 = used.map(|used| used.end().min(within.end()) - used.start().max(within.start()) + 1).sum();
    u64::try_from(all).unwrap_or(u64::MAX)
}

/// What writers have changed.
#[derive(Debug)]
pub(super) struct Changes {
    shared: Arc<InUse>,
    /// What was done, in order.
    done: Vec<(Item, bool)>,
    end: End,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum End {
    RolledBack,
    /// The commit has begun: without an answer, nobody knows whether it was done.
    Unknown,
    Committed,
}

impl Changes {
    pub(super) fn of(shared: &Arc<InUse>) -> Self {
        Self { shared: Arc::clone(shared), done: Vec::new(), end: End::RolledBack }
    }

    /// Whether it is known to be free.
    pub(super) fn is_free(&self, item: impl Into<Item>) -> bool {
        let Item { space, range } = item.into();
        self.shared.ranges().as_ref().is_some_and(|ranges| ranges.get(&space).is_none_or(|used| !used.overlaps(&range)))
    }

    pub(super) fn claimed(&mut self, item: impl Into<Item>) {
        self.change(item.into(), true);
    }

    pub(super) fn released(&mut self, item: impl Into<Item>) {
        self.change(item.into(), false);
    }

    fn change(&mut self, item: Item, in_use: bool) {
        self.shared.set(&item, in_use);
        self.done.push((item, in_use));
    }

    /// The database says that somebody else has it.
    pub(super) fn refused(&self, item: impl Into<Item>) {
        self.shared.set(&item.into(), true);
    }

    /// The database refused something that counts as free here.
    pub(super) fn invalidate(&self) {
        self.shared.forget();
    }

    /// Adds later changes, which are now committed or taken back together with these.
    pub(super) fn append(&mut self, mut later: Self) {
        self.done.append(&mut later.done);
    }

    pub(super) fn committing(&mut self) {
        self.end = End::Unknown;
    }

    pub(super) fn committed(mut self) {
        self.end = End::Committed;
    }
}

impl Drop for Changes {
    fn drop(&mut self) {
        match self.end {
            _ if self.done.is_empty() => {}
            End::Committed => {}
            End::Unknown => self.shared.forget(),
            End::RolledBack => self.done.iter().rev().for_each(|(item, in_use)| self.shared.set(item, !in_use)),
        }
    }
}

impl Tx {
    /// The lowest free address from `first` on, or the lowest odd one. It can lie beyond any prefix.
    ///
    /// # Errors
    /// If the database fails.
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
    ///
    /// # Errors
    /// If the database fails.
    pub async fn next_free_number(&mut self, pool: NumberPool, first: u32) -> Result<Option<u32>> {
        let next = self.with_ranges(|ranges| next_free(ranges, Space::Numbers(pool), first.into())).await?;
        Ok(next.and_then(|number| u32::try_from(number).ok()))
    }

    /// The lowest address from `first` on within a prefix that somebody has.
    ///
    /// # Errors
    /// If the database fails.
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
    pub(super) async fn first_in_vpc(&mut self, prefix: IpNet) -> Result<Option<IpAddr>> {
        let Item { space, range } = prefix.into();
        let first = self.with_ranges(|ranges| Some(*ranges.get(&space)?.overlapping(&range).next()?.start())).await?;
        Ok(first.and_then(|first| address_of(prefix.addr().is_ipv6(), first.max(*range.start()))))
    }

    /// How many addresses of a prefix are assigned. For writers.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn addresses_in_use(&mut self, prefix: IpNet) -> Result<Holdings> {
        let (ipv6, first, last) = (prefix.addr().is_ipv6(), bits(prefix.network()), bits(prefix.broadcast()));
        let held = self.with_ranges(|ranges| {
            // A prefix of one address has either an odd or an even one.
            let kinds = [false, true].into_iter().filter(|odd| first < last || (first & 1 == 1) == *odd);
            kinds.map(|odd| count(ranges, Space::Addresses { ipv6, odd }, &(first >> 1..=last >> 1))).sum()
        });
        let held = held.await?;
        let forgotten = self.forgotten_addresses().await?.iter().filter(|one| prefix.contains(&one.address)).count();
        Ok(Holdings { held, forgotten: forgotten as u64 })
    }

    /// The same for the numbers of a pool.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn numbers_in_use(&mut self, pool: NumberPool) -> Result<Holdings> {
        let held = self.with_ranges(|ranges| count(ranges, Space::Numbers(pool), &(0..=u32::MAX.into()))).await?;
        let forgotten = self.count_numbers(true).await?.get(&pool).copied().unwrap_or_default();
        Ok(Holdings { held, forgotten })
    }

    async fn with_ranges<T>(&mut self, read: impl FnOnce(&Ranges) -> T) -> Result<T> {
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
