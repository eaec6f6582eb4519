//! The pause of a site whose database was restored, in memory.

use std::{
    collections::BTreeSet,
    sync::{
        Mutex, RwLock,
        atomic::{AtomicBool, AtomicU64},
    },
};

use fleet::HoldingsTable;
use proto::MachineId;
use tokio::sync::watch;
use types::Timestamp;

/// The pause, in memory.
#[derive(Debug, Default)]
pub(crate) struct Pause {
    pub(crate) since: watch::Sender<Option<Timestamp>>,
    /// See [`NEWEST`].
    pub(crate) newest_version: AtomicU64,
    /// The same for the networks of instances.
    pub(crate) newest_instance_version: AtomicU64,
    /// DPUs whose lost version an operator has accepted.
    pub(crate) accepted: Mutex<BTreeSet<MachineId>>,
    /// DPUs that have called during it, and that the site does not know.
    pub(crate) unknown_dpus: Mutex<BTreeSet<MachineId>>,
    /// What DPUs may use without a record. It outlasts the pause.
    pub(crate) holdings: RwLock<HoldingsTable>,
    /// The database began empty, and something has shown that the site had another one before.
    pub(crate) follows_lost_database: AtomicBool,
    /// The time of the last restore or empty start, in microseconds.
    pub(crate) lost_at: AtomicU64,
    /// The hashes of the API tokens that are refused until an operator confirms them.
    pub(crate) suspended_tokens: RwLock<BTreeSet<String>>,
}
