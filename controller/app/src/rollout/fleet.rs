//! The fleet configurations in memory, and which of them a host has.

use std::sync::{Arc, Mutex, atomic::AtomicBool};

use arc_swap::ArcSwapOption;
use fleet::{FindingId, HostRecord, network::SiteNetwork};
use types::Timestamp;

use super::{config::FleetConfig, reached::Reached, stored::State, watch::Watch};

/// The stored state with its configurations.
#[derive(Clone)]
pub(crate) struct FleetView {
    pub(crate) state: State,
    pub(crate) active: Arc<FleetConfig>,
    /// That of an open rollout.
    pub(crate) target: Option<Arc<FleetConfig>>,
}

impl FleetView {
    /// The configuration that a host's DPUs are to run.
    pub(crate) fn config_of(&self, record: &HostRecord) -> &Arc<FleetConfig> {
        self.target.as_ref().filter(|_| self.reached(record).is_some()).unwrap_or(&self.active)
    }

    /// How the open rollout has found a host, if it has reached it.
    pub(super) fn reached(&self, record: &HostRecord) -> Option<(Reached, Timestamp)> {
        let (target, finding) = (self.target.as_ref()?, record.finding(&record.host.id, FindingId::ROLLOUT)?);
        let reached: Reached = serde_json::from_str(finding.value.as_str()?).ok()?;
        (reached.config == target.number).then_some((reached, finding.at))
    }
}

/// What all parts of a site share of it.
#[derive(Default)]
pub(crate) struct Fleet {
    /// `None` on a site without network settings.
    pub(super) view: ArcSwapOption<FleetView>,
    /// Held by whoever changes the stored state.
    pub(super) turn: tokio::sync::Mutex<()>,
    /// The last change may or may not have been committed.
    pub(super) is_in_doubt: AtomicBool,
    pub(super) watch: Mutex<Watch>,
}

impl Fleet {
    /// With these settings, and nothing stored yet.
    pub(crate) fn of(network: Option<Arc<SiteNetwork>>) -> Arc<Self> {
        let view = network.map(|network| {
            let active = Arc::new(FleetConfig::first(network));
            FleetView { state: State { active: active.number, ..State::default() }, active, target: None }
        });
        Arc::new(Self { view: ArcSwapOption::from_pointee(view), ..Self::default() })
    }

    pub(crate) fn view(&self) -> Option<Arc<FleetView>> {
        self.view.load_full()
    }

    /// The active settings, by which addresses and numbers are given out.
    pub(crate) fn network(&self) -> Option<Arc<SiteNetwork>> {
        self.view.load().as_ref().map(|view| Arc::clone(&view.active.network))
    }

    /// The configuration that a host's DPUs are to run.
    pub(crate) fn config_of(&self, record: &HostRecord) -> Option<Arc<FleetConfig>> {
        self.view.load().as_ref().map(|view| Arc::clone(view.config_of(record)))
    }
}
