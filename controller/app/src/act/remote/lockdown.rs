//! Records that a host's lockdown has to be restored, before work for which its BMC client may open it. The record
//! outlasts a restart of the BMC and of the controller; the reconciler acts on it, whatever the rules say.

use bmc::BmcClient;
use fleet::{FindingId, HostRecord};
use rules::Vendor;
use store::Store;
use types::Timestamp;

use crate::act::{
    ActionError,
    target::{NewFinding, Target},
};

/// What work at a BMC does to its lockdown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LockdownEffect {
    /// Nothing.
    None,
    /// It is opened if it refuses the work.
    Opens,
    /// The same, and it is gone afterwards.
    Resets,
    /// The rules decide what it is.
    Sets,
}

/// Since when a host's lockdown has to be restored, if it has.
pub(crate) fn relock_due_since(record: &HostRecord) -> Option<Timestamp> {
    crate::findings::RELOCK.of(record).filter(|due| due.value).map(|due| due.at)
}

impl LockdownEffect {
    /// Stores the record if the work needs it. Returns the finding that ends it, for work after which nothing is to be
    /// restored.
    pub(super) async fn prepare(
        self,
        bmc: &dyn BmcClient,
        store: &Store,
        record: &HostRecord,
        target: &Target<'_>,
    ) -> Result<Option<NewFinding>, ActionError> {
        if !target.of_host {
            return Ok(None);
        }
        let mut is_due = relock_due_since(record).is_some();
        if matches!(self, Self::Opens | Self::Resets) && is_blocked(bmc, record, target).await {
            let mut tx = store.write().await?;
            tx.put_finding(target.id, &crate::findings::RELOCK.finding(&true, Timestamp::now())).await?;
            tx.commit().await?;
            is_due = true;
        }
        let ends = is_due && matches!(self, Self::Resets | Self::Sets);
        Ok(ends.then(|| NewFinding::new(target.id, FindingId::RELOCK, false)))
    }
}

/// Whether the host's lockdown refuses changes now.
async fn is_blocked(bmc: &dyn BmcClient, record: &HostRecord, host: &Target<'_>) -> bool {
    let vendor = record.finding(&record.host.id, rules::Bmc::vendor).and_then(|vendor| vendor.value.as_str());
    if vendor.is_some_and(|vendor| ![Vendor::Dell.as_str(), Vendor::Supermicro.as_str()].contains(&vendor)) {
        return false;
    }
    match bmc.blocks_changes(host.bmc).await {
        Ok(is_blocked) => is_blocked,
        // A BMC that fails must still get its reset, and may answer by then.
        Err(error) => error.retryable() && vendor.is_some() && should_be_locked(record),
    }
}

/// Whether the host is one that is locked, and the rules have not unlocked it since.
fn should_be_locked(record: &HostRecord) -> bool {
    const UNLOCK: &str = "redfish.disable_lockdown";
    let last = record.actions.iter().find(|line| line.name == UNLOCK || line.name == "redfish.enable_lockdown");
    !record.host.bmc.never_lock && last.is_none_or(|line| line.name != UNLOCK)
}
