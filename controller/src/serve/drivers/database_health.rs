//! Driver `database`.

use std::time::Duration;

use app::drivers::{PassError, Schedule, StaticDriver};
use store::Store;
use tonic_health::server::HealthReporter;

use crate::serve::health::set_serving;

/// Reports to the health service whether the database can be written, and notices if its file is removed or replaced.
pub(in crate::serve) struct DatabaseHealth {
    store: Store,
    health: HealthReporter,
    serving: bool,
}

impl DatabaseHealth {
    /// For a health service that reports SERVING.
    pub(in crate::serve) fn new(store: Store, health: HealthReporter) -> Self {
        Self { store, health, serving: true }
    }
}

impl StaticDriver for DatabaseHealth {
    fn name(&self) -> &'static str {
        "database"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(Duration::from_secs(1)).with_backoff(Duration::ZERO)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let writable = self.store.can_be_written().await?;
        if writable != self.serving {
            set_serving(&self.health, writable).await;
            self.serving = writable;
        }
        let fault = "the database cannot be written: the health service reports NOT_SERVING until it can";
        writable.then_some(()).ok_or_else(|| PassError::other(fault))
    }
}
