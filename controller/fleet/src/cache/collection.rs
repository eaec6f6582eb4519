//! The one kind of collection for tables that need no index of their own.

use std::{
    collections::BTreeMap,
    sync::{Arc, PoisonError, RwLock, RwLockReadGuard},
};

/// A table in memory: its rows, grouped by a key. The rows of a key are replaced together.
#[derive(Debug)]
pub struct Collection<R>(RwLock<BTreeMap<String, Vec<Arc<R>>>>);

impl<R> Default for Collection<R> {
    fn default() -> Self {
        Self(RwLock::default())
    }
}

impl<R> Collection<R> {
    fn read(&self) -> RwLockReadGuard<'_, BTreeMap<String, Vec<Arc<R>>>> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// The rows with a key.
    pub fn get(&self, key: &str) -> Vec<Arc<R>> {
        self.read().get(key).cloned().unwrap_or_default()
    }

    /// All rows, by key.
    pub fn all(&self) -> Vec<Arc<R>> {
        self.read().values().flatten().cloned().collect()
    }

    /// The keys that have rows, each with an empty list.
    pub fn keys_without_rows(&self) -> BTreeMap<String, Vec<R>> {
        self.read().keys().map(|key| (key.clone(), Vec::new())).collect()
    }

    /// Replaces the rows of these keys at once. A key without rows is removed.
    pub(super) fn replace(&self, changed: BTreeMap<String, Vec<R>>) {
        let mut known = self.0.write().unwrap_or_else(PoisonError::into_inner);
        for (key, rows) in changed {
            if rows.is_empty() {
                known.remove(&key);
            } else {
                known.insert(key, rows.into_iter().map(Arc::new).collect());
            }
        }
    }

    /// Replaces the whole table.
    pub(super) fn replace_all(&self, rows: Vec<R>, key: impl Fn(&R) -> String) {
        let mut changed = self.keys_without_rows();
        rows.into_iter().for_each(|row| changed.entry(key(&row)).or_default().push(row));
        self.replace(changed);
    }
}
