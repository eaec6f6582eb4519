//! [`Fleet`] holds the fleet configurations in memory, and tells which of them a host is served.
//!
//! The view is replaced as a whole and read without a lock. A DPU's poll thus never waits for a rollout's step, and
//! never sees half of a new view.

use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, atomic::AtomicBool};

use arc_swap::ArcSwapOption;
use fleet::{
    HostRecord,
    network::{Claim, SiteNetwork},
};
use proto::site::ClaimFindings;

use super::{config::FleetConfig, dpu_counts::DpuCounts, stored::State, watch::Watch};
use crate::findings::{DatedMark, Reached};

/// The stored state, with the configurations that hosts are served.
#[derive(Clone)]
pub(crate) struct FleetView {
    pub(crate) state: State,
    pub(crate) active: Arc<FleetConfig>,
    /// The target is present exactly while a rollout is open.
    pub(crate) target: Option<Arc<FleetConfig>>,
}

impl FleetView {
    /// Returns the configuration that a host's DPUs are to run.
    pub(crate) fn config_of(&self, record: &HostRecord) -> &Arc<FleetConfig> {
        match &self.target {
            Some(target) if self.has_reached(record) => target,
            _ => &self.active,
        }
    }

    /// Returns true if a rollout is open and has given this host its target.
    pub(super) fn has_reached(&self, record: &HostRecord) -> bool {
        self.reached(record).is_some()
    }

    /// Returns true if the host has a change that is still being tried, or one that a rollback has yet to take from it.
    pub(crate) fn is_unproven_on(&self, record: &HostRecord) -> bool {
        let Some(rollout) = self.state.open_rollout() else { return false };
        if rollout.course.restores.is_some() { !self.has_reached(record) } else { self.has_reached(record) }
    }

    /// Returns the mark that the open rollout has set on this host, if there is one.
    pub(super) fn reached(&self, record: &HostRecord) -> Option<DatedMark> {
        Reached::of_config(record, self.target.as_ref()?.number)
    }
}

/// The state in memory that all clones of a site's `Rollouts` share.
#[derive(Default)]
pub(crate) struct Fleet {
    /// The view is `None` on a site without network settings.
    pub(super) view: ArcSwapOption<FleetView>,
    /// Whoever changes the stored state of a running site holds this lock.
    pub(super) change_lock: tokio::sync::Mutex<()>,
    /// The outcome of the last commit is unknown, so the database may be ahead of `view`.
    pub(super) is_last_commit_uncertain: AtomicBool,
    watch: Mutex<Watch>,
    pub(super) dpu_counts: tokio::sync::Mutex<DpuCounts>,
    /// What the controller's settings claim. It is set when the controller starts.
    pub(super) configured_claims: OnceLock<Vec<Claim>>,
    /// The findings of the last check of the claims, or `None` before the first.
    pub(crate) claim_findings: ArcSwapOption<ClaimFindings>,
    /// This wakes the driver `claims`.
    pub(crate) new_claims: tokio::sync::Notify,
}

impl Fleet {
    /// Returns a fleet in which `network` is active, until a stored state is loaded.
    pub(crate) fn new(network: Option<Arc<SiteNetwork>>) -> Arc<Self> {
        let view = network.map(|network| {
            let active = Arc::new(FleetConfig::first(network));
            FleetView { state: State { active: active.number, ..State::default() }, active, target: None }
        });
        Arc::new(Self { view: ArcSwapOption::from_pointee(view), ..Self::default() })
    }

    pub(super) fn watch(&self) -> MutexGuard<'_, Watch> {
        self.watch.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn view(&self) -> Option<Arc<FleetView>> {
        self.view.load_full()
    }

    /// Returns the active network settings, by which addresses and numbers are allocated.
    pub(crate) fn network(&self) -> Option<Arc<SiteNetwork>> {
        self.view.load().as_ref().map(|view| Arc::clone(&view.active.network))
    }

    /// Returns the configuration that a host's DPUs are to run.
    pub(crate) fn config_of(&self, record: &HostRecord) -> Option<Arc<FleetConfig>> {
        self.view.load().as_ref().map(|view| Arc::clone(view.config_of(record)))
    }
}
