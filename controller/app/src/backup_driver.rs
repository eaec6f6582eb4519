//! The driver `backups`, which backs an SQLite database up on a schedule.

use std::time::Duration;

use fleet::Config;
use store::Store;

use crate::driver::{Needs, PassError, Schedule, StaticDriver};

/// The driver looks this often whether a backup is due, and whether the old ones still leave the database its room.
const LOOK_INTERVAL: Duration = Duration::from_secs(60);
const TIME_LIMIT: Duration = Duration::from_secs(3_600);

/// Makes the backups of `[backups]`. A database that may be out of date gets none, since those would displace the good ones.
pub(crate) struct Backups {
    pub(crate) store: Store,
    pub(crate) config: Config,
}

impl StaticDriver for Backups {
    fn name(&self) -> &'static str {
        "backups"
    }

    fn schedule(&self) -> Schedule {
        let interval = self.config.backups.interval().min(LOOK_INTERVAL);
        Schedule::every(interval).with_backoff(interval * 15).with_time_limit(TIME_LIMIT).with_needs(Needs::Changes)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        if self.store.undeclared_since().is_some() {
            return Err(PassError::other(
                "the database began empty, and gets no backup until `sitectl interlock new-site`",
            ));
        }
        if let Some(backup) = store::back_up_if_due(&self.config).await.map_err(PassError::other)? {
            tracing::info!(backup = %backup.display(), "the site is backed up");
        }
        Ok(())
    }
}
