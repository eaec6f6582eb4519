//! Opens, migrates, inspects, backs up and restores a database with its login file.

mod backup;
mod backup_files;
mod backup_logins;
mod before_migration;
mod discard;
mod first_release;
mod health;
mod inspect;
mod interlock_notes;
mod last_backup;
mod migrations;
mod open;
mod progress;
mod restored;
mod scheduled_backups;
mod scratch_copy;
mod size;
mod suspended_tokens;

pub use backup::{back_up, restore};
pub use backup_files::{BackupError, Copied};
pub use backup_logins::{back_up_logins, restore_external, restore_logins};
pub use inspect::Inspected;
pub use scheduled_backups::back_up_if_due;
