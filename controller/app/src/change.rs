//! The one way in which operations, the inventory and rule packs change the site: the commit records the audit event of
//! the author, and hands the changed hosts to the reconciler.

use std::{
    marker::PhantomData,
    ops::{Deref, DerefMut},
    sync::Arc,
};

use fleet::{Instance, SiteCache};
use store::{Author, DirtyHosts, Store, StoreError, Tx};

/// Where changes are made, and on whose behalf.
#[derive(Clone, Copy)]
pub(crate) struct ChangeContext<'a, 'b> {
    pub(crate) store: &'a Store,
    dirty: Option<&'a DirtyHosts>,
    author: Option<&'b Author>,
    is_trial: bool,
}

impl<'a, 'b> ChangeContext<'a, 'b> {
    /// Without an author there is no audit event. No host is marked, as before the reconciler has started.
    pub(crate) fn new(store: &'a Store, author: Option<&'b Author>) -> Self {
        Self { store, dirty: None, author, is_trial: false }
    }

    /// Marks the hosts that change there.
    pub(crate) fn with_dirty(self, dirty: &'a DirtyHosts) -> Self {
        Self { dirty: Some(dirty), ..self }
    }

    /// Has each change rolled back in place of its commit.
    pub(crate) fn on_trial(self) -> Self {
        Self { is_trial: true, ..self }
    }

    /// Begins a change.
    pub(crate) async fn begin(self) -> Result<Change<'a>, StoreError> {
        Ok(self.change(self.store.write().await?))
    }

    /// Begins a change in a transaction of its own, with the site in memory as this transaction finds it.
    pub(crate) async fn begin_alone(self) -> Result<(Change<'a>, Arc<SiteCache>), StoreError> {
        let (tx, site) = self.store.write_alone().await?;
        Ok((self.change(tx), site))
    }

    fn change(self, mut tx: Tx) -> Change<'a> {
        tx.set_author(self.author);
        Change { tx, dirty: self.dirty, is_trial: self.is_trial, error: PhantomData }
    }
}

/// A write transaction whose commit fails with `E`. It is rolled back when dropped without [`Change::commit`].
pub(crate) struct Change<'a, E = StoreError> {
    tx: Tx,
    dirty: Option<&'a DirtyHosts>,
    is_trial: bool,
    error: PhantomData<fn() -> E>,
}

impl<'a, E: From<StoreError>> Change<'a, E> {
    /// Has its commit fail with the error of the code that holds it.
    pub(crate) fn with_error<F>(self) -> Change<'a, F> {
        Change { tx: self.tx, dirty: self.dirty, is_trial: self.is_trial, error: PhantomData }
    }

    /// Lets its rows be written together with those of other callers. For the most frequent changes.
    pub(crate) fn batched(mut self) -> Self {
        self.tx.batch_rows();
        self
    }

    /// Removes an instance as if its release had finished. Only a trial may do that, since it is never committed.
    pub(crate) async fn suppose_released(&mut self, instance: &Instance) -> Result<(), StoreError> {
        if !self.is_trial {
            let fault = "the change is no trial".to_owned();
            return Err(StoreError::Failed { doing: "supposing that a release has finished", fault });
        }
        self.tx.discard_instance(instance).await
    }

    /// Commits with the audit event of the author, and has the reconciler decide every host that has changed.
    pub(crate) async fn commit(self) -> Result<(), E> {
        if self.is_trial {
            return Ok(());
        }
        let hosts = self.tx.hosts_to_reconcile();
        self.tx.commit().await?;
        if let Some(dirty) = self.dirty {
            dirty.mark_many(hosts);
        }
        Ok(())
    }

    /// Commits if it has [changed records](Tx::has_changed_records), and otherwise stores nothing.
    pub(crate) async fn commit_if_changed(self) -> Result<(), E> {
        if self.tx.has_changed_records() { self.commit().await } else { self.confirm().await }
    }

    /// Ends without a change or an audit event, once what it has read is committed.
    pub(crate) async fn confirm(self) -> Result<(), E> {
        if self.is_trial {
            return Ok(());
        }
        Ok(self.tx.confirm().await?)
    }
}

impl<E> Deref for Change<'_, E> {
    type Target = Tx;

    fn deref(&self) -> &Tx {
        &self.tx
    }
}

impl<E> DerefMut for Change<'_, E> {
    fn deref_mut(&mut self) -> &mut Tx {
        &mut self.tx
    }
}
