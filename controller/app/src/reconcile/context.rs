//! What all evaluations share.

use std::sync::Arc;

use bmc::BmcClient;
use fleet::HostRecord;
use rules::Snapshot;
use store::{DirtyHosts, Store};
use types::Timestamp;

use super::{counters::ReconcileCounters, permits::Permits, settings::ReconcileSettings, update_slots::lacks_slot};
use crate::{
    act::NewPasswords, facts, firmware::FirmwareUpdates, management::ManagementNetwork, rule_packs::ActiveRules,
};

pub(super) struct Context {
    pub(super) store: Store,
    pub(super) dirty: DirtyHosts,
    pub(super) rules: Arc<ActiveRules>,
    pub(super) bmc: Arc<dyn BmcClient>,
    pub(super) firmware: Arc<FirmwareUpdates>,
    pub(super) settings: ReconcileSettings,
    pub(super) permits: Arc<Permits>,
    pub(super) management: ManagementNetwork,
    pub(super) counters: Arc<ReconcileCounters>,
}

impl Context {
    /// What the rules see of a host now.
    pub(super) fn snapshot(&self, record: &HostRecord) -> Snapshot {
        let mut snapshot = facts::snapshot(record, &self.settings.site, Timestamp::now());
        // A request that arrives during an evaluation has not been admitted yet.
        snapshot.requests.update_queued |= lacks_slot(record, &self.rules);
        snapshot
    }

    pub(super) fn passwords(&self) -> NewPasswords<'_> {
        NewPasswords {
            store: &self.store,
            command: &self.settings.new_password_command,
            uefi_command: &self.settings.new_uefi_password_command,
        }
    }
}
