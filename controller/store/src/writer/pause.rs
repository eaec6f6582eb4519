//! The pause of a site whose database was restored, in memory.

use std::{
    collections::BTreeSet,
    sync::{Mutex, atomic::AtomicU64},
};

use proto::MachineId;
use tokio::sync::watch;
use types::Timestamp;

/// The pause, in memory.
#[derive(Debug, Default)]
pub(crate) struct Pause {
    pub(crate) since: watch::Sender<Option<Timestamp>>,
    /// See [`NEWEST`].
    pub(crate) newest_version: AtomicU64,
    /// DPUs whose lost version an operator has accepted.
    pub(crate) accepted: Mutex<BTreeSet<MachineId>>,
    /// DPUs that have called during it, and that the site does not know.
    pub(crate) unknown_dpus: Mutex<BTreeSet<MachineId>>,
}
