//! What the driver `retention` shares with the operations and the metrics.

use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::Notify;

/// What the driver has found in its last pass.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Growth {
    /// The size of the database.
    pub database_bytes: u64,
    /// Whether the site has a retention, even one that keeps everything.
    pub has_retention: bool,
}

/// A handle on the driver. Clones share their state.
#[derive(Debug, Clone, Default)]
pub struct GrowthWatch {
    last: Arc<Mutex<Option<Growth>>>,
    /// An operator has changed the retention.
    pub(crate) changed: Arc<Notify>,
}

impl GrowthWatch {
    /// Returns `None` before the driver's first pass.
    #[must_use]
    pub fn last(&self) -> Option<Growth> {
        *self.last.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn note(&self, growth: Growth) {
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = Some(growth);
    }
}
