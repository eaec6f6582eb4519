//! What the fabric's agents are told, and what they have last said.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use fleet::infiniband::FabricState;
use proto::fabric::{FabricConfig, FabricStatus};
use types::{
    Timestamp,
    infiniband::{Guid, PKey},
    steady_now,
};

use super::{
    managers::Census,
    reports::{Reports, is_of_master},
};

/// What the driver has made of the reports.
#[derive(Debug, Clone, Default)]
pub(super) struct Assessment {
    pub(super) state: FabricState,
    pub(super) census: Census,
    /// No further port gets these keys. Each comes with a port that may have it for another tenant.
    pub(super) contested: BTreeMap<PKey, String>,
}

#[derive(Debug, Default)]
struct Shared {
    config: Option<Arc<FabricConfig>>,
    reports: Reports,
    last_complete: Option<Arc<FabricStatus>>,
    revision: u64,
    assessment: Assessment,
}

/// Between the agents' calls and the driver. Clones share their state.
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

    /// The report that speaks for the fabric, and when it came.
    pub(crate) fn report(&self) -> Option<(Arc<FabricStatus>, Timestamp)> {
        self.lock().reports.leading(steady_now()).map(|report| (Arc::clone(&report.status), report.at))
    }

    pub(super) fn reports(&self) -> Reports {
        self.lock().reports.clone()
    }

    /// Returns the last report since the controller's start for which the master's agent has read every port.
    pub(crate) fn last_complete_report(&self) -> Option<Arc<FabricStatus>> {
        self.lock().last_complete.clone()
    }

    pub(crate) fn take_report(&self, status: FabricStatus, now: Timestamp) {
        let is_complete = status.is_read && status.is_complete && is_of_master(&status);
        let heard = steady_now();
        let mut shared = self.lock();
        if shared.reports.take(status, now, heard) {
            shared.revision += 1;
        }
        if is_complete {
            shared.last_complete = shared.reports.leading(heard).map(|report| Arc::clone(&report.status));
        }
    }

    /// Returns a number that rises when a report or the stored list of subnet managers changes.
    pub(super) fn revision(&self) -> u64 {
        self.lock().revision
    }

    /// Tells the driver that the stored list of subnet managers has changed.
    pub(crate) fn note_changed_managers(&self) {
        self.lock().revision += 1;
    }

    /// Returns true if the subnet manager on this port was on the fabric at the driver's last pass.
    pub(crate) fn has_manager(&self, guid: Guid) -> bool {
        self.lock().assessment.census.is_on_fabric(guid)
    }

    /// Returns true if a port may have this key for a tenant that the database does not know.
    pub(crate) fn is_contested(&self, key: PKey) -> bool {
        self.lock().assessment.contested.contains_key(&key)
    }

    pub(super) fn assessment(&self) -> Assessment {
        self.lock().assessment.clone()
    }

    pub(super) fn set_assessment(&self, assessment: Assessment) {
        self.lock().assessment = assessment;
    }
}
