//! What the fabric's agent is told, and what it has last said.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use fleet::infiniband::FabricState;
use proto::fabric::{FabricConfig, FabricStatus};
use types::Timestamp;

#[derive(Debug, Default)]
struct Shared {
    config: Option<Arc<FabricConfig>>,
    report: Option<(Arc<FabricStatus>, Timestamp)>,
    state: FabricState,
}

/// Between the agent's calls and the driver. Clones share their state.
#[derive(Debug, Clone, Default)]
pub struct Exchange(Arc<Mutex<Shared>>);

impl Exchange {
    fn lock(&self) -> MutexGuard<'_, Shared> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The wanted state; `None` until the driver has stored all of it.
    pub(crate) fn config(&self) -> Option<Arc<FabricConfig>> {
        self.lock().config.clone()
    }

    pub(crate) fn publish(&self, config: Option<FabricConfig>) {
        self.lock().config = config.map(Arc::new);
    }

    /// The last report, and when it came.
    pub(crate) fn report(&self) -> Option<(Arc<FabricStatus>, Timestamp)> {
        self.lock().report.clone()
    }

    /// A report that repeats the last one stays the same `Arc`.
    pub(crate) fn take_report(&self, status: FabricStatus, now: Timestamp) {
        let mut shared = self.lock();
        let same = shared.report.take().map(|(last, _)| last).filter(|last| **last == status);
        shared.report = Some((same.unwrap_or_else(|| Arc::new(status)), now));
    }

    /// What the driver has made of the reports.
    pub(crate) fn state(&self) -> FabricState {
        self.lock().state.clone()
    }

    pub(crate) fn set_state(&self, state: FabricState) {
        self.lock().state = state;
    }
}
