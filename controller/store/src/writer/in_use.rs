//! Which addresses, numbers and prefixes are in use: a copy in memory, so that free ones are found without a search.
//!
//! Only one process changes a database, and one writer at a time, so the copy is changed at once, and a writer that does
//! not commit rolls its changes back before it is the next one's turn. The database decides all the same who holds
//! what: if it refuses an address that counts as free here, the copy is corrected.

use std::{
    collections::HashMap,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    ops::RangeInclusive,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use fleet::NumberPool;
use ipnet::IpNet;
use rangemap::RangeInclusiveSet;

/// Ranges in use; `None` until somebody needs to know.
#[derive(Debug, Default)]
pub(crate) struct InUse(Mutex<Option<Ranges>>);

pub(crate) type Ranges = HashMap<Space, RangeInclusiveSet<u128>>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Space {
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
pub(crate) struct Item {
    pub(crate) space: Space,
    pub(crate) range: RangeInclusive<u128>,
}

pub(crate) fn bits(address: IpAddr) -> u128 {
    match address {
        IpAddr::V4(address) => address.to_bits().into(),
        IpAddr::V6(address) => address.to_bits(),
    }
}

pub(crate) fn address_of(ipv6: bool, bits: u128) -> Option<IpAddr> {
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
    pub(crate) fn ranges(&self) -> MutexGuard<'_, Option<Ranges>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads everything again when it is needed next.
    pub(crate) fn forget(&self) {
        *self.ranges() = None;
    }

    fn set(&self, item: &Item, in_use: bool) {
        if let Some(ranges) = &mut *self.ranges() {
            set(ranges, item, in_use);
        }
    }
}

pub(crate) fn set(ranges: &mut Ranges, item: &Item, in_use: bool) {
    let space = ranges.entry(item.space).or_default();
    if in_use { space.insert(item.range.clone()) } else { space.remove(item.range.clone()) }
}

/// The lowest free one from `first` on.
pub(crate) fn next_free(ranges: &Ranges, space: Space, first: u128) -> Option<u128> {
    match ranges.get(&space).and_then(|space| space.get(&first)) {
        Some(used) => used.end().checked_add(1),
        None => Some(first),
    }
}

/// How many within a range are in use.
pub(crate) fn count(ranges: &Ranges, space: Space, within: &RangeInclusive<u128>) -> u64 {
    let used = ranges.get(&space).into_iter().flat_map(|space| space.overlapping(within));
    let all: u128 = used.map(|used| used.end().min(within.end()) - used.start().max(within.start()) + 1).sum();
    u64::try_from(all).unwrap_or(u64::MAX)
}

/// What writers have changed.
#[derive(Debug)]
pub(crate) struct Changes {
    pub(crate) shared: Arc<InUse>,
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
    pub(crate) fn of(shared: &Arc<InUse>) -> Self {
        Self { shared: Arc::clone(shared), done: Vec::new(), end: End::RolledBack }
    }

    /// Whether it is known to be free.
    pub(crate) fn is_free(&self, item: impl Into<Item>) -> bool {
        let Item { space, range } = item.into();
        self.shared.ranges().as_ref().is_some_and(|ranges| ranges.get(&space).is_none_or(|used| !used.overlaps(&range)))
    }

    pub(crate) fn claimed(&mut self, item: impl Into<Item>) {
        self.change(item.into(), true);
    }

    pub(crate) fn released(&mut self, item: impl Into<Item>) {
        self.change(item.into(), false);
    }

    fn change(&mut self, item: Item, in_use: bool) {
        self.shared.set(&item, in_use);
        self.done.push((item, in_use));
    }

    /// The database says that somebody else has it.
    pub(crate) fn refused(&self, item: impl Into<Item>) {
        self.shared.set(&item.into(), true);
    }

    /// The database refused something that counts as free here.
    pub(crate) fn invalidate(&self) {
        self.shared.forget();
    }

    /// Adds later changes, which are now committed or rolled back together with these.
    pub(crate) fn append(&mut self, mut later: Self) {
        self.done.append(&mut later.done);
    }

    pub(crate) fn committing(&mut self) {
        self.end = End::Unknown;
    }

    pub(crate) fn committed(mut self) {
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
