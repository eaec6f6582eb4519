//! Keeps the [`UsageClock`] across restarts, and notes the times that it tells otherwise than the wall clock.
//!
//! A time without such a note is the same by both clocks. So a site whose clock has never stepped has none.

use std::sync::PoisonError;

use fleet::{ClockReading, Finding, FindingId, HostRecord, Instance, Skew, Tenant, UsageClock};
use proto::MachineId;
use types::{Timestamp, steady_now};

use crate::{
    error::Result,
    sql::to_json,
    writer::{Store, Tx},
};

/// The site note with the last [`ClockReading`].
const READING: &str = "usage_clock";

impl Store {
    /// Begins to watch for steps of the wall clock. A controller calls this once it leads.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn start_usage_clock(&self) -> Result<()> {
        let note = self.read().await?.site_note(READING).await?;
        let last = note.and_then(|note| {
            let unreadable =
                |error: &serde_json::Error| tracing::warn!(%error, "the clock's former steps are unreadable, and count as usage");
            serde_json::from_str(&note).inspect_err(unreadable).ok()
        });
        let clock = UsageClock::start(last, Timestamp::now(), steady_now());
        *self.usage_clock.lock().unwrap_or_else(PoisonError::into_inner) = Some(clock);
        Ok(())
    }

    /// Returns how far the wall clock has stepped in all.
    #[must_use]
    pub fn clock_skew(&self) -> Skew {
        self.read_usage_clock().map(|reading| reading.skew()).unwrap_or_default()
    }

    /// Returns `None` unless the clock was started.
    #[must_use]
    pub fn read_usage_clock(&self) -> Option<ClockReading> {
        let mut clock = self.usage_clock.lock().unwrap_or_else(PoisonError::into_inner);
        Some(clock.as_mut()?.read(Timestamp::now(), steady_now()))
    }
}

impl Tx {
    /// Stores the clocks' reading for the next controller.
    pub(crate) async fn note_clock_reading(&mut self) -> Result<()> {
        let Some(reading) = self.store().and_then(Store::read_usage_clock) else { return Ok(()) };
        self.put_site_note(READING, &to_json(READING, &reading)?).await
    }

    pub(super) fn clock_skew(&self) -> Skew {
        self.store().map(Store::clock_skew).unwrap_or_default()
    }

    /// Notes that the usage of an instance ends, because its release is requested now.
    pub async fn note_usage_end(&mut self, instance: &Instance, now: Timestamp) -> Result<()> {
        self.note_usage_time(&instance.host, FindingId::USAGE_END, now).await
    }

    /// Lets the usage of a released instance end when it began, so that nothing of it is billed.
    pub async fn note_no_usage(&mut self, instance: &Instance, now: Timestamp) -> Result<()> {
        let findings = self.findings(&instance.host).await?;
        let began_at = fleet::Usage::by_usage_clock(instance, 0, &findings).created_at;
        self.put_finding(&instance.host, &Finding::new(FindingId::USAGE_END, began_at.micros(), now)).await
    }

    pub(super) async fn note_usage_time(&mut self, host: &MachineId, id: FindingId, now: Timestamp) -> Result<()> {
        let skew = self.clock_skew();
        if skew.is_zero() {
            return Ok(());
        }
        self.put_finding(host, &Finding::new(id, skew.to_usage(now).micros(), now)).await
    }

    /// Notes an instance's times that are in the future, before they are corrected. Its usage must not move with them.
    pub(super) async fn pin_usage_times(&mut self, record: &HostRecord, now: Timestamp) -> Result<()> {
        let Some(instance) = &record.instance else { return Ok(()) };
        // Without a known step, such a time is wrong by both clocks.
        if self.clock_skew().is_zero() {
            return Ok(());
        }
        for (id, time) in [
            (FindingId::USAGE_START, Some(instance.created_at)),
            (FindingId::USAGE_END, instance.deletion_requested_at),
        ] {
            if let Some(time) = time
                && time > now
                && record.finding(&instance.host, id).is_none()
            {
                self.put_finding(&instance.host, &Finding::new(id, time.micros(), now)).await?;
            }
        }
        Ok(())
    }

    /// Notes when a new tenant is created.
    pub(super) async fn note_tenant_start(&mut self, tenant: &Tenant) -> Result<()> {
        let skew = self.clock_skew();
        if skew.is_zero() || self.tenant(&tenant.name).await?.is_some() {
            return Ok(());
        }
        self.put_site_note(&start_note(&tenant.name), &skew.to_usage(tenant.created_at).micros().to_string()).await
    }

    pub(super) async fn forget_tenant_start(&mut self, name: &str) -> Result<()> {
        self.delete_site_note(&start_note(name)).await
    }

    /// Returns when a tenant was created, by the usage clock. Earlier usage is that of a deleted one with its name.
    pub async fn tenant_start(&mut self, tenant: &Tenant) -> Result<Timestamp> {
        let noted = self.site_note(&start_note(&tenant.name)).await?.and_then(|note| note.parse().ok());
        Ok(noted.map_or(tenant.created_at, Timestamp::from_micros))
    }
}

fn start_note(tenant: &str) -> String {
    format!("tenant-start/{tenant}")
}
