//! Keeps a table and its [`Collection`] equal. A [`CachedTable`] hands out the connection for writing, and so knows which
//! rows the commit has to read again.

use std::collections::{BTreeMap, BTreeSet};

use fleet::{CacheWriter, Collection, SiteCache};
use futures_util::future::BoxFuture;
use sqlx::AssertSqlSafe;

use super::{touched::RowKey, tx::Tx};
use crate::{
    error::{Result, failed},
    sql::{Row, SharedTransaction},
};

/// A table whose rows are also in memory. Each has to be listed in `tables/cached.rs`.
pub(crate) struct CachedTable<R> {
    pub(crate) name: &'static str,
    /// The column of text by which rows are grouped and read again. It needs an index.
    pub(crate) key: &'static str,
    /// Columns that put the rows of one key in a unique order.
    pub(crate) order: &'static str,
    pub(crate) read: fn(&Row<'_>) -> Result<R>,
    pub(crate) collection: fn(&SiteCache) -> &Collection<R>,
}

impl<R> CachedTable<R> {
    /// The connection for a statement that changes the rows with this key.
    pub(crate) fn changing<'t>(&self, tx: &'t mut Tx, key: &str) -> &'t mut SharedTransaction {
        debug_assert!(Tx::CACHED_TABLES.iter().any(|table| table.name() == self.name), "{} is not listed", self.name);
        tx.touched.rows.insert((self.name, key.to_owned()));
        &mut tx.inner
    }

    /// The rows with a key, or all, as the transaction finds them. Each comes with its key.
    async fn load(&self, tx: &mut Tx, key: Option<&str>) -> Result<Vec<(String, R)>> {
        let filter = key.map(|_| format!("WHERE {} = $1", self.key)).unwrap_or_default();
        let query = sqlx::query(AssertSqlSafe(format!("SELECT * FROM {} {filter} ORDER BY {}", self.name, self.order)));
        let query = key.into_iter().fold(query, |query, key| query.bind(key));
        let rows = query.fetch_all(&mut *tx.inner).await.map_err(failed("reading a cached table"))?;
        rows.iter().map(Row).map(|row| Ok((row.text(self.key)?, (self.read)(&row)?))).collect()
    }

    /// The rows with a key, or all, as the transaction finds them.
    pub(crate) async fn rows(&self, tx: &mut Tx, key: Option<&str>) -> Result<Vec<R>> {
        Ok(self.load(tx, key).await?.into_iter().map(|(_, row)| row).collect())
    }
}

/// Which rows of the cached tables are compared.
#[derive(Clone, Copy)]
pub(crate) enum Compared<'a> {
    All,
    Only(&'a BTreeSet<RowKey>),
}

/// A [`CachedTable`] with rows of any type.
pub(crate) trait AnyCachedTable: Sync {
    fn name(&self) -> &'static str;

    /// Adds the rows that the transaction finds to be other than the cache has them.
    fn compare<'a>(
        &'a self,
        tx: &'a mut Tx,
        cache: &'a SiteCache,
        compared: Compared<'a>,
        found: &'a mut ChangedRows,
    ) -> BoxFuture<'a, Result<()>>;
}

impl<R: PartialEq + Send + Sync + 'static> AnyCachedTable for CachedTable<R> {
    fn name(&self) -> &'static str {
        self.name
    }

    fn compare<'a>(
        &'a self,
        tx: &'a mut Tx,
        cache: &'a SiteCache,
        compared: Compared<'a>,
        found: &'a mut ChangedRows,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let (collection, mut stored) = (self.collection, BTreeMap::new());
            match compared {
                Compared::All => {
                    stored = collection(cache).keys_without_rows();
                    for (key, row) in self.load(tx, None).await? {
                        stored.entry(key).or_default().push(row);
                    }
                }
                Compared::Only(keys) => {
                    for (table, key) in keys {
                        if *table == self.name {
                            stored.insert(key.clone(), self.rows(tx, Some(key)).await?);
                        }
                    }
                }
            }
            stored.retain(|key, rows| !rows.iter().eq(collection(cache).get(key).iter().map(|row| &**row)));
            if !stored.is_empty() {
                found.keys.extend(stored.keys().map(|key| (self.name, key.clone())));
                found.updates.push(Box::new(move |cache| cache.publish_rows(collection, stored)));
            }
            Ok(())
        })
    }
}

type Update = Box<dyn FnOnce(&CacheWriter) + Send + Sync>;

/// Rows of cached tables that the cache does not have as they are.
#[derive(Default)]
pub(crate) struct ChangedRows {
    pub(super) keys: BTreeSet<RowKey>,
    updates: Vec<Update>,
}

impl ChangedRows {
    pub(super) fn publish(self, cache: &CacheWriter) {
        self.updates.into_iter().for_each(|update| update(cache));
    }
}

impl Tx {
    /// The rows of cached tables that this transaction finds to be other than the cache has them.
    pub(super) async fn changed_rows(&mut self, cache: &SiteCache, compared: Compared<'_>) -> Result<ChangedRows> {
        let mut found = ChangedRows::default();
        for table in Self::CACHED_TABLES {
            table.compare(self, cache, compared, &mut found).await?;
        }
        Ok(found)
    }
}
