//! Driver `retention`.

use std::time::{Duration, Instant};

use store::{Retained, Retention, Store, StoreError};
use tracing::{info, warn};
use types::{Timestamp, steady_now};

use super::{
    ages::{advanced, cutoff},
    export::export,
    watch::{Growth, GrowthWatch},
};
use crate::driver::{Needs, PassError, Schedule, StaticDriver};

const INTERVAL: Duration = Duration::from_secs(3_600);
/// The pause between two batches leaves the database to others.
const BATCH_PAUSE: Duration = Duration::from_millis(500);
/// A new site keeps its records for a year, and for the time that a yearly review takes.
const DEFAULT_DAYS: u32 = 400;

/// Gives a new site the default retention, unless it has one.
///
/// # Errors
/// If the database fails.
pub async fn retain_by_default(store: &Store) -> Result<(), StoreError> {
    let mut tx = store.write().await?;
    if tx.retention().await?.is_some() {
        return tx.confirm().await;
    }
    let mut retention = Retention::default();
    retention.audit_event_days = DEFAULT_DAYS;
    retention.work_order_days = DEFAULT_DAYS;
    retention.rule_pack_days = DEFAULT_DAYS;
    retention.counted_until = Timestamp::now();
    tx.put_retention(&retention).await?;
    tx.commit().await
}

/// Exports and then removes one batch of each kind of old records in a pass.
pub struct RetentionDriver {
    store: Store,
    watch: GrowthWatch,
    /// When it has last advanced the time from which ages are counted.
    advanced_at: Instant,
    may_have_more: bool,
}

impl RetentionDriver {
    /// Makes the driver, which reports to `watch` and is woken by it.
    #[must_use]
    pub fn new(store: Store, watch: GrowthWatch) -> Self {
        Self { store, watch, advanced_at: steady_now(), may_have_more: true }
    }

    async fn advance(&mut self) -> Result<(), StoreError> {
        let elapsed = steady_now().saturating_duration_since(self.advanced_at);
        if elapsed < INTERVAL {
            return Ok(());
        }
        let mut tx = self.store.write().await?;
        if let Some(mut retention) = tx.retention().await? {
            retention.counted_until = advanced(retention.counted_until, Timestamp::now(), elapsed);
            tx.put_retention(&retention).await?;
            tx.commit().await?;
        }
        self.advanced_at += elapsed;
        Ok(())
    }

    /// Returns false if nothing is old enough.
    async fn remove_batch(&self, kind: Retained, before: Timestamp) -> Result<bool, PassError> {
        let records = self.store.read().await?.expired(kind, before).await?;
        if records.is_empty() {
            return Ok(false);
        }
        let no_directory = || PassError::other("a site without a login file has no directory for exports");
        let directory = self.store.export_directory().ok_or_else(no_directory)?;
        let exporting = tokio::task::spawn_blocking(move || match export(&directory, kind, &records) {
            Ok(()) => Ok(records),
            Err(error) => Err(format!("nothing is removed until {} can be written: {error}", directory.display())),
        });
        let records = exporting.await.map_err(PassError::other)?.map_err(PassError::other)?;
        let count = records.len();
        let mut tx = self.store.write().await?;
        tx.remove_expired(records).await?;
        tx.commit().await?;
        info!(kind = kind.name(), count, %before, "old records were exported and removed");
        Ok(true)
    }
}

impl StaticDriver for RetentionDriver {
    fn name(&self) -> &'static str {
        "retention"
    }

    fn schedule(&self) -> Schedule {
        let interval = if self.may_have_more { BATCH_PAUSE } else { INTERVAL };
        Schedule::every(interval).with_backoff(Duration::from_secs(60)).with_needs(Needs::Changes)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        self.may_have_more = true;
        self.advance().await?;
        let retention = self.store.read().await?.retention().await?;
        let database_bytes = self.store.size().await?;
        if retention.is_none() && self.watch.last().is_none() {
            warn!(
                database_bytes,
                "the site has no retention, so its database only grows: see `sitectl retention show`"
            );
        }
        self.watch.note(Growth { database_bytes, has_retention: retention.is_some() });

        let retention = retention.unwrap_or_default();
        let mut has_removed = false;
        for &kind in Retained::ALL {
            if let Some(before) = cutoff(kind.days(&retention), retention.counted_until, Timestamp::now()) {
                has_removed |= self.remove_batch(kind, before).await?;
            }
        }
        self.may_have_more = has_removed;
        Ok(())
    }

    async fn woken(&mut self) {
        self.watch.changed.notified().await;
    }
}
