//! The state directory: what must survive a restart of the agent, the directory's lock, and the status file. Every
//! module above may call it.

mod builds;
mod controllers;
mod digest;
mod failed_trials;
mod holdings;
mod installation_id;
mod intent;
mod lock;
mod marker;
mod private_file;
mod status;
mod written_files;

pub(crate) use builds::{Build, Builds, FailedBuild};
pub(crate) use controllers::KnownControllers;
pub(crate) use digest::Digest;
pub(crate) use failed_trials::FailedTrials;
pub(crate) use holdings::{has_evidence, holdings, keep_evidence};
pub(crate) use installation_id::installation_id;
pub(crate) use intent::{Intent, IntentFile, is_quarantine};
pub use lock::StateDirLock;
pub(crate) use marker::{AppliedDir, Marker, Note, Versions, timestamp};
pub use private_file::MAX_FILE_BYTES;
pub(crate) use private_file::{modified, remove, write_private, write_public};
pub use status::{LastResponse, Runs, StatusFile};
pub(crate) use written_files::{FileDigests, WrittenFiles};
