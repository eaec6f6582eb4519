//! Keeps the best hosts of a search, and counts the others.

use std::{collections::BTreeMap, sync::Arc};

use super::matching::Quality;
use crate::{natural_order::natural_key, records::HostRecord};

/// The hosts that match, the best first, and equally good ones in the natural order of their names.
#[derive(Debug)]
pub struct Ranking {
    limit: usize,
    best: BTreeMap<(Quality, Vec<u8>), Arc<HostRecord>>,
    counts: BTreeMap<Quality, usize>,
}

impl Ranking {
    /// Keeps at most `limit` hosts.
    #[must_use]
    pub fn new(limit: usize) -> Self {
        Self { limit, best: BTreeMap::new(), counts: BTreeMap::new() }
    }

    /// Adds a host that matches. Its name is given so that the record is read only if it is kept.
    pub fn add(&mut self, quality: Quality, name: &str, record: &Arc<HostRecord>) {
        *self.counts.entry(quality).or_default() += 1;
        let place = (quality, natural_key(name));
        if self.best.len() < self.limit || self.best.last_key_value().is_some_and(|(last, _)| place < *last) {
            self.best.insert(place, Arc::clone(record));
        }
        if self.best.len() > self.limit {
            self.best.pop_last();
        }
    }

    /// How many hosts match.
    #[must_use]
    pub fn total(&self) -> usize {
        self.counts.values().sum()
    }

    /// The hosts that were kept.
    pub fn hosts(&self) -> impl Iterator<Item = &HostRecord> {
        self.best.values().map(|record| &**record)
    }

    /// The host that was meant, if there is no doubt: the only best exact match, or the only match of all. A part of a
    /// number is never enough, as whoever asks for `host-1` does not mean `host-12`.
    #[must_use]
    pub fn identified(&self) -> Option<&HostRecord> {
        let (quality, count) = self.counts.first_key_value()?;
        let is_clear = match quality {
            Quality::Identity | Quality::Exact => *count == 1,
            Quality::Part => self.total() == 1,
            Quality::PartOfNumber => false,
        };
        self.hosts().next().filter(|_| is_clear)
    }
}
