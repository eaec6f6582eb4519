//! Sorted indexes of the long lists. All viewers share them, so that a request does not sort the whole site.
//!
//! Only the order is kept. Rows are read from the cache for each request.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use fleet::SiteCache;
use proto::MachineId;
use tokio::sync::Mutex;
use tonic::Status;

use super::{
    order::{Order, natural_key},
    parts::ROWS,
};

/// An index with more entries is used again for `REUSE` times as long as it took to build, up to `MAX_AGE`.
const SMALL: usize = 1_000;
const REUSE: u32 = 50;
const MAX_AGE: Duration = Duration::from_secs(20);

/// A row's place in a list.
pub(super) struct IndexEntry {
    /// What it is sorted by, unique in the list. It is also `from` of the page after it.
    pub(super) position: String,
    pub(super) machine: MachineId,
}

impl IndexEntry {
    /// Rows with the same value are sorted by their unique name.
    pub(super) fn new(value: Option<String>, name: &str, machine: &MachineId) -> Self {
        let position = value.map_or_else(|| name.to_owned(), |value| format!("{value}\n{name}"));
        Self { position, machine: machine.clone() }
    }
}

/// One list in one order.
pub(super) struct Index(Vec<IndexEntry>);

/// The names of a list and of a column.
type IndexName = (&'static str, &'static str);

/// The indexes that are in use, and until when.
#[derive(Default)]
pub(super) struct Indexes(Mutex<BTreeMap<IndexName, (Arc<Index>, Instant)>>);

impl Indexes {
    /// The index of this name, from `entries` unless a recent one is there.
    pub(super) async fn get(
        &self,
        name: IndexName,
        cache: &Arc<SiteCache>,
        entries: impl FnOnce(&SiteCache) -> Vec<IndexEntry> + Send + 'static,
    ) -> Result<Arc<Index>, Status> {
        let mut all = self.0.lock().await;
        let began = Instant::now();
        all.retain(|_, (_, until)| began < *until);
        if let Some((index, _)) = all.get(&name) {
            return Ok(Arc::clone(index));
        }
        let cache = Arc::clone(cache);
        let built = tokio::task::spawn_blocking(move || Index::new(entries(&cache))).await;
        let index = Arc::new(built.map_err(|error| Status::internal(error.to_string()))?);
        if index.0.len() > SMALL {
            all.insert(name, (Arc::clone(&index), Instant::now() + (began.elapsed() * REUSE).min(MAX_AGE)));
        }
        Ok(index)
    }
}

impl Index {
    fn new(mut entries: Vec<IndexEntry>) -> Self {
        entries.sort_by_cached_key(|entry| natural_key(&entry.position));
        Self(entries)
    }

    /// The rows of the page after the position `from`, and `from` of the next page, which is empty after the last.
    /// `row` filters.
    pub(super) async fn page<T>(
        &self,
        order: Order,
        from: &str,
        row: impl Fn(&IndexEntry) -> Option<T>,
    ) -> (Vec<T>, String) {
        let key = natural_key(from);
        let mut rest = match (from, order.is_descending) {
            ("", _) => self.0.iter(),
            (_, false) => self.0[self.0.partition_point(|entry| natural_key(&entry.position) <= key)..].iter(),
            (_, true) => self.0[..self.0.partition_point(|entry| natural_key(&entry.position) < key)].iter(),
        };
        let (mut rows, mut last) = (Vec::new(), "");
        while let Some(entry) = if order.is_descending { rest.next_back() } else { rest.next() } {
            tokio::task::consume_budget().await;
            let Some(found) = row(entry) else { continue };
            if rows.len() == ROWS {
                return (rows, last.to_owned());
            }
            rows.push(found);
            last = entry.position.as_str();
        }
        (rows, String::new())
    }
}
