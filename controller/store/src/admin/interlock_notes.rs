//! What interlocks know of the site as a whole: whether its database may have lost tenants, and how many the rules have
//! interrupted. It is stored in notes of the site, and asked in memory.

use std::sync::{MutexGuard, PoisonError, atomic::Ordering};

use fleet::{Interruptions, hardware::FirmwareStops};
use types::Timestamp;

use crate::{
    error::{Result, StoreError},
    sql::to_json,
    writer::{SiteNotes, Store, Tx},
};

/// Site note with the time at which the database began empty, in microseconds, or with [`DECLARED`].
const EMPTY_START: &str = "empty_start";
const DECLARED: &str = "declared new";
/// Site note that exists once something has shown that the site had another database before this one began empty.
const LOST_DATABASE: &str = "lost_database";
/// Site note with the time of the last restore, in microseconds. It outlasts the pause.
pub(super) const LAST_RESTORE: &str = "last_restored_at";
/// Site note with the time of the newest report that the last restored backup had, in microseconds.
pub(super) const NEWEST_RESTORED_REPORT: &str = "restored_newest_report";
/// Site note with [`Interruptions`], as JSON.
const INTERRUPTIONS: &str = "interruptions";
/// Site note with the count of retirements, in the same form.
const RETIREMENTS: &str = "retirements";

impl Tx {
    /// The stored count of interruptions.
    pub async fn interruptions(&mut self) -> Result<Interruptions> {
        self.count_note(INTERRUPTIONS).await
    }

    /// The stored count of hosts that the rules have retired unasked.
    pub async fn retirements(&mut self) -> Result<Interruptions> {
        self.count_note(RETIREMENTS).await
    }

    /// Stores the count of retirements. After the commit, call [`Store::remember_retirements`].
    pub async fn put_retirements(&mut self, count: &Interruptions) -> Result<()> {
        self.put_site_note(RETIREMENTS, &to_json("value", count)?).await
    }

    async fn count_note(&mut self, name: &str) -> Result<Interruptions> {
        let Some(note) = self.site_note(name).await? else { return Ok(Interruptions::default()) };
        serde_json::from_str(&note)
            .map_err(|error| StoreError::Unreadable { column: "value", fault: error.to_string() })
    }

    /// Stores the count of interruptions. After the commit, call [`Store::remember_interruptions`].
    pub async fn put_interruptions(&mut self, count: &Interruptions) -> Result<()> {
        self.put_site_note(INTERRUPTIONS, &to_json("value", count)?).await
    }

    /// Stores that the site is new. After the commit, call [`Store::remember_declaration`].
    pub async fn declare_new_site(&mut self) -> Result<()> {
        self.put_site_note(EMPTY_START, DECLARED).await
    }

    pub(super) async fn note_lost_database(&mut self) -> Result<()> {
        self.put_site_note(LOST_DATABASE, "").await
    }

    async fn time_note(&mut self, name: &str) -> Result<Option<Timestamp>> {
        Ok(self.site_note(name).await?.and_then(|note| note.parse().ok()).map(Timestamp::from_micros))
    }
}

impl Store {
    /// Notes of a database that never had a host whether its site is declared new. For each start, before
    /// [`Store::load_pause`].
    pub async fn note_empty_start(&self, is_declared_new: bool) -> Result<()> {
        if self.read().await?.has_had_hosts().await? {
            return Ok(());
        }
        let mut tx = self.write().await?;
        if is_declared_new {
            tx.declare_new_site().await?;
        } else if tx.site_note(EMPTY_START).await?.is_none() {
            tx.put_site_note(EMPTY_START, &Timestamp::now().micros().to_string()).await?;
        }
        tx.commit().await
    }

    /// Notes that a DPU has its configuration from another database. If this one began empty, silent DPUs may then hold
    /// any number, until the site is declared new.
    pub async fn note_foreign_dpu(&self) -> Result<()> {
        if self.undeclared_since().is_none() || self.pause.follows_lost_database.load(Ordering::Relaxed) {
            return Ok(());
        }
        let mut tx = self.write().await?;
        tx.note_lost_database().await?;
        tx.commit().await?;
        self.pause.follows_lost_database.store(true, Ordering::Relaxed);
        Ok(())
    }

    pub(super) async fn load_interlock_notes(&self, tx: &mut Tx) -> Result<()> {
        let undeclared_since = tx.time_note(EMPTY_START).await?;
        let restored_at = tx.time_note(LAST_RESTORE).await?.max(self.paused_since());
        let follows_lost_database = undeclared_since.is_some() && tx.site_note(LOST_DATABASE).await?.is_some();
        self.pause.follows_lost_database.store(follows_lost_database, Ordering::Relaxed);
        self.pause.lost_at.store(restored_at.max(undeclared_since).unwrap_or_default().micros(), Ordering::Relaxed);
        let interruptions = tx.interruptions().await?;
        let retirements = tx.retirements().await?;
        let firmware_stops = tx.firmware_stops().await?;
        let newest_restored_report = tx.time_note(NEWEST_RESTORED_REPORT).await?;
        *self.notes() = SiteNotes {
            undeclared_since,
            restored_at,
            newest_restored_report,
            interruptions,
            retirements,
            firmware_stops,
            unknown_tenant_at: None,
        };
        Ok(())
    }

    /// When the database began empty, unless somebody has declared the site new.
    pub fn undeclared_since(&self) -> Option<Timestamp> {
        self.notes().undeclared_since
    }

    /// Takes the committed declaration of a new site into memory.
    pub fn remember_declaration(&self) {
        self.notes().undeclared_since = None;
        self.pause.follows_lost_database.store(false, Ordering::Relaxed);
    }

    /// When the database was last restored, also if the site has resumed since.
    pub fn last_restored_at(&self) -> Option<Timestamp> {
        self.notes().restored_at
    }

    /// Returns the time after which a DPU's report cannot be from a restored backup, or `None` if there was no restore.
    /// That is the time of the restore. If the clock has been set back to before it, it is that of the backup's newest report.
    pub fn reports_are_fresh_after(&self) -> Option<Timestamp> {
        let notes = self.notes();
        if notes.restored_at > Some(Timestamp::now()) {
            return notes.newest_restored_report.or(notes.restored_at);
        }
        notes.restored_at
    }

    /// Returns the time of the newest report that the last restored backup had. The backup is at least that new.
    #[must_use]
    pub fn newest_restored_report(&self) -> Option<Timestamp> {
        self.notes().newest_restored_report.filter(|at| *at > Timestamp::default())
    }

    /// Remembers that a DPU has called which serves a tenant of whom the site knows nothing.
    pub fn remember_unknown_tenant(&self, now: Timestamp) {
        self.notes().unknown_tenant_at = Some(now);
    }

    /// When such a DPU has last called.
    pub fn unknown_tenant_at(&self) -> Option<Timestamp> {
        self.notes().unknown_tenant_at
    }

    /// The count of interruptions, from memory.
    pub fn interruptions(&self) -> Interruptions {
        self.notes().interruptions.clone()
    }

    /// Takes a committed count into memory, unless a later one is there.
    pub fn remember_interruptions(&self, count: Interruptions) {
        let mut notes = self.notes();
        if count.revision > notes.interruptions.revision {
            notes.interruptions = count;
        }
    }

    /// Takes the stops of firmware updates that deleted hosts have left into memory.
    pub async fn load_firmware_stops(&self) -> Result<()> {
        let stops = self.read().await?.firmware_stops().await?;
        self.notes().firmware_stops = stops;
        Ok(())
    }

    /// Returns those stops as they were last loaded.
    pub fn firmware_stops(&self) -> FirmwareStops {
        self.notes().firmware_stops.clone()
    }

    /// The count of retirements, from memory.
    pub fn retirements(&self) -> Interruptions {
        self.notes().retirements.clone()
    }

    /// Takes a committed count of retirements into memory, unless a later one is there.
    pub fn remember_retirements(&self, count: Interruptions) {
        let mut notes = self.notes();
        if count.revision > notes.retirements.revision {
            notes.retirements = count;
        }
    }

    fn notes(&self) -> MutexGuard<'_, SiteNotes> {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
