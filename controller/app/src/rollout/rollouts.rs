//! [`Rollouts`] keeps the rollout's state in memory in step with the database.
//!
//! Memory never gets a state before the database has it. Otherwise DPUs could be served a configuration that the
//! controller forgets at its next start. A change of the state takes three steps:
//!
//! 1. [`Rollouts::lock`] excludes other changes and returns a private copy of the state.
//! 2. The caller edits that copy.
//! 3. [`Rollouts::commit`] stores the copy and then publishes it. If the commit fails or is cancelled, its outcome is
//!    unknown, so the next `lock` reads the state from the database again.

use std::sync::{Arc, atomic::Ordering};

use fleet::{
    RolloutSettings,
    network::{SiteNetwork, SiteServers},
};
use store::{Author, DirtyHosts, Store, StoreError};
use tokio::sync::MutexGuard;

use super::{
    config::FleetConfig,
    fleet::{Fleet, FleetView},
    plan::Inspector,
    stored::{Phase, State},
};
use crate::{
    change::{Change, ChangeContext},
    rule_packs::RuleQueries,
};

/// The reason why a rollout was not begun or changed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RolloutError {
    #[error("{0}")]
    Refused(String),
    #[error(transparent)]
    Store(#[from] StoreError),
}

pub(super) fn refused<T>(why: impl Into<String>) -> Result<T, RolloutError> {
    Err(RolloutError::Refused(why.into()))
}

/// The rollouts of a site. Clones share their state.
#[derive(Clone)]
pub struct Rollouts {
    pub(super) store: Store,
    pub(super) dirty: DirtyHosts,
    pub(super) queries: RuleQueries,
    pub(crate) fleet: Arc<Fleet>,
    pub(super) settings: RolloutSettings,
    pub(super) inspector: Option<Arc<dyn Inspector>>,
}

/// A private copy of the state. Nobody else can lock the state while this value exists.
pub(super) struct LockedView<'a> {
    _guard: MutexGuard<'a, ()>,
    pub(super) view: FleetView,
}

/// The state as it was read from the database.
pub(super) struct LoadedView {
    pub(super) view: FleetView,
    /// The active network settings had this digest when they were stored. They have another if their password is lost.
    pub(super) stored_digest: String,
}

impl Rollouts {
    pub(crate) fn new(
        store: Store,
        dirty: DirtyHosts,
        queries: RuleQueries,
        network: Option<Arc<SiteNetwork>>,
    ) -> Self {
        Self {
            store,
            dirty,
            queries,
            fleet: Fleet::new(network),
            settings: RolloutSettings::default(),
            inspector: None,
        }
    }

    pub(crate) fn configured(self, settings: RolloutSettings, inspector: Option<Arc<dyn Inspector>>) -> Self {
        Self { settings, inspector, ..self }
    }

    /// Returns the active network settings, or `None` on a site without any.
    #[must_use]
    pub fn network(&self) -> Option<Arc<SiteNetwork>> {
        self.fleet.network()
    }

    /// Returns the servers of the active configuration.
    #[must_use]
    pub fn servers(&self) -> Arc<SiteServers> {
        self.fleet.view().map(|view| Arc::clone(&view.active.servers)).unwrap_or_default()
    }

    /// Returns the phase of the current or last rollout, in the words of [`proto::site::Rollout`].
    #[must_use]
    pub fn state(&self) -> Option<&'static str> {
        let view = self.fleet.view()?;
        let rollout = view.state.rollout.as_ref()?;
        Some(rollout.phase.name())
    }

    /// Waits until nobody else is changing the state, and returns a copy of it to edit.
    pub(super) async fn lock(&self) -> Result<LockedView<'_>, RolloutError> {
        let guard = self.fleet.change_lock.lock().await;
        let Some(mut view) = self.fleet.view() else {
            return refused("the site has no network settings: start it with a site file that has `network`");
        };
        if self.fleet.is_last_commit_uncertain.load(Ordering::Relaxed) {
            if let Some(loaded) = self.load(&view.active.network).await? {
                view = Arc::new(loaded.view);
            }
            self.publish(Arc::clone(&view));
        }
        Ok(LockedView { _guard: guard, view: FleetView::clone(&view) })
    }

    /// Reads the state and its configurations from the database, or returns `None` if no state is stored. A password
    /// that the login file has lost is taken from `fallback`.
    pub(super) async fn load(&self, fallback: &SiteNetwork) -> Result<Option<LoadedView>, StoreError> {
        let mut tx = self.store.read().await?;
        let Some(state) = State::read(&mut tx).await? else { return Ok(None) };
        let active = FleetConfig::read(&mut tx, state.active, fallback).await?;
        let mut target = None;
        if let Some(rollout) = state.open_rollout() {
            let loaded = FleetConfig::read(&mut tx, rollout.target.number, fallback).await?;
            target = Some(Arc::new(loaded.config));
        }
        let view = FleetView { state, active: Arc::new(active.config), target };
        Ok(Some(LoadedView { view, stored_digest: active.stored_digest }))
    }

    /// Begins a write transaction. Its commit records an audit event only if there is an author.
    pub(super) async fn begin_change(&self, author: Option<&Author>) -> Result<Change<'_>, StoreError> {
        ChangeContext::new(&self.store, author).with_dirty(&self.dirty).begin().await
    }

    /// Adds the state of `view` to the transaction, commits, and then publishes `view` in memory.
    pub(super) async fn commit(&self, mut tx: Change<'_>, view: &FleetView) -> Result<(), StoreError> {
        view.state.write(&mut tx).await?;
        self.fleet.is_last_commit_uncertain.store(true, Ordering::Relaxed);
        tx.commit().await?;
        self.publish(Arc::new(view.clone()));
        Ok(())
    }

    fn publish(&self, view: Arc<FleetView>) {
        self.fleet.view.store(Some(view));
        self.fleet.is_last_commit_uncertain.store(false, Ordering::Relaxed);
    }

    /// Commits a new phase of the rollout. The audit event begins with `verb`, and the status shows `reason`.
    pub(super) async fn enter_phase(
        &self,
        locked: &mut LockedView<'_>,
        author: Option<&Author>,
        phase: Phase,
        verb: &str,
        reason: String,
    ) -> Result<(), StoreError> {
        let Some(rollout) = &mut locked.view.state.rollout else { return Ok(()) };
        let mut tx = self.begin_change(author).await?;
        tx.describe(format!("{verb} rollout {} in stage {}", rollout.target.number, rollout.stage));
        rollout.phase = phase;
        rollout.reason = reason;
        self.commit(tx, &locked.view).await
    }
}
