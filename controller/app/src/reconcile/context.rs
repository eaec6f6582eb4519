//! What all evaluations share, and the result of one. For all modules of the reconciler.

use std::{sync::Arc, time::Duration};

use super::{ReconcileCounters, ReconcileSettings, permits::Permits};
use bmc::BmcClient;

use crate::{DirtyHosts, firmware::FirmwareUpdates, rule_packs::ActiveRules, store::Store};

/// What all evaluations share.
pub(super) struct Context {
    pub(super) store: Store,
    pub(super) dirty: DirtyHosts,
    pub(super) rules: Arc<ActiveRules>,
    pub(super) bmc: Arc<dyn BmcClient>,
    pub(super) firmware: Arc<FirmwareUpdates>,
    pub(super) settings: ReconcileSettings,
    pub(super) permits: Arc<Permits>,
    pub(super) counters: Arc<ReconcileCounters>,
}

/// Result of an evaluation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Evaluated {
    /// The host moved: it is evaluated again at once.
    Moved,
    /// The host stays; after this time, the decision can change without an event.
    Stays(Option<Duration>),
    /// The host was changed meanwhile: it is evaluated again at once.
    Conflict,
    /// The host no longer exists.
    Gone,
}

impl Evaluated {
    /// A host that stays is evaluated again after this time at the latest, if there is one left.
    pub(super) fn or_after(self, rest: Option<Duration>) -> Self {
        match (self, rest) {
            (Self::Stays(first), Some(rest)) if !rest.is_zero() => {
                Self::Stays(Some(first.map_or(rest, |first| first.min(rest))))
            }
            (done, _) => done,
        }
    }
}
