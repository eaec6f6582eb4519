//! The table `[backups]` of the configuration.

use std::{path::PathBuf, time::Duration};

use serde::Deserialize;

/// The backups that the controller makes of an SQLite database by itself.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct BackupSettings {
    /// Makes them. It has no effect with PostgreSQL.
    pub enabled: bool,
    /// The directory that gets them; `backups` beside the database if absent.
    pub directory: Option<PathBuf>,
    /// Seconds between two backups.
    #[serde(deserialize_with = "types::Seconds::number")]
    pub interval_secs: f64,
    /// So many are kept, as far as their disk has room.
    pub keep: u16,
}

impl Default for BackupSettings {
    fn default() -> Self {
        Self { enabled: false, directory: None, interval_secs: 14_400.0, keep: 18 }
    }
}

impl BackupSettings {
    /// Returns the time between two backups.
    #[must_use]
    pub fn interval(&self) -> Duration {
        Duration::try_from_secs_f64(self.interval_secs).unwrap_or_default()
    }

    /// Returns the fault of the first setting that is out of its range.
    pub(super) fn fault(&self) -> Option<String> {
        if !(0.01..=604_800.0).contains(&self.interval_secs) {
            return Some(format!(
                "backups.interval_secs: {} is not within 0.01 and 604800 seconds",
                self.interval_secs
            ));
        }
        if self.keep == 0 {
            return Some("backups.keep: at least one backup has to be kept; `enabled = false` makes none".to_owned());
        }
        None
    }
}
