//! Holds a host of which a restore has lost whether its tenant has got it. This is part of the interlock `database`.
//!
//! **Invariant.** A hand-over that may have happened is neither repeated nor taken for done without an operator's word.
//!
//! **The failure that this prevents.** A backup has an instance on its way to its tenant, who has used it since. The
//! rules would switch the host's network and restart it again. No DPU can tell, because the restart changes no version.
//! The same goes for a host that was on its way back to its tenant, as in an update of its firmware.
//!
//! **Steps.**
//!
//! 1. The host gets a finding: from `sitectl resume` if the backup has it on its tenant's network, and from
//!    `sitectl dpu accept` or a quarantine if only its DPUs do. It stays on that network.
//! 2. While it has the finding, the host is shown as held, and nothing but its lockdown changes a machine. If it restarts
//!    by itself, it [may boot its disk](may_boot_disk).
//! 3. `sitectl interlock return` says that the tenant has the host, and a release of the instance assumes so.
//!    `sitectl interlock pass` has the rules go on from where the backup was.

use fleet::{Finding, HostRecord, UnreadableFinding};
use rules::{Consent, Purpose, RuleSet};
use types::Timestamp;

use super::{
    custody::{LOST_HAND_OVER, Possession, Stage},
    tenancy::{Tenancy, unreleased_instance},
};

/// True if the host has the finding.
pub(crate) fn is_open(record: &HostRecord) -> bool {
    Possession::of(record).has_lost_hand_over()
}

/// True if the host has the finding, and the release of its instance has made the question pointless.
pub(crate) fn is_released(record: &HostRecord) -> bool {
    matches!(Possession::of(record), Possession::Tenant { stage: Stage::LostHandOver { .. }, is_released: true, .. })
}

/// True if the host's DPUs serve its instance, and a restore has lost whether its first hand-over has finished. The host is
/// locked and wiped for this tenant then, so its disk has that tenant's system or none. One that was on its way back from
/// an update may still be unlocked.
pub(crate) fn may_boot_disk(record: &HostRecord, is_paused: bool) -> bool {
    let Possession::Tenant { stage, is_released: false, .. } = Possession::of(record) else { return false };
    let is_in_doubt = is_paused || is_open(record) || record.fenced_dpu().is_some();
    is_in_doubt && stage.consent().is_none() && serves_own_instance(record) && !record.is_cleaning_due()
}

/// Returns the finding for a host whose record is still as the backup has it.
pub(crate) fn finding(record: &HostRecord, now: Timestamp) -> Finding {
    LOST_HAND_OVER.finding(&record.host.use_admin_network, now)
}

/// True if a restored database has the host on its tenant's network, but not yet in use, or not in use again.
pub(crate) fn is_shown_by_backup(record: &HostRecord, rules: &RuleSet) -> bool {
    let Possession::Tenant { stage, is_released: false, .. } = Possession::of(record) else { return false };
    let is_undisturbed = stage.consent() == Some(Consent::Nothing);
    !record.host.use_admin_network && !is_undisturbed && !rules.is_for(Purpose::InUse, &record.life.state)
}

/// True if the host's DPUs serve an instance that the database has yet to give its network.
pub(crate) fn is_shown_by_dpus(record: &HostRecord) -> bool {
    unreleased_instance(record).is_some() && record.host.use_admin_network && serves_own_instance(record)
}

/// True if the host's DPUs serve the instance that the database has, and no other.
pub(crate) fn serves_own_instance(record: &HostRecord) -> bool {
    let Some(instance) = &record.instance else { return false };
    let mut served =
        record.dpus.iter().filter_map(|dpu| super::served::Served::by(record, &dpu.id).instance).peekable();
    served.peek().is_some() && served.all(|id| id == instance.id)
}

/// Returns the tenancy that `sitectl interlock return` leads back to, also if a restore has lost it.
pub(crate) fn tenancy_to_return_to(record: &HostRecord, rules: &RuleSet) -> Result<Option<Tenancy>, UnreadableFinding> {
    match Tenancy::for_host(record)? {
        None if is_open(record) => Ok(Tenancy::after_lost_hand_over(record, rules)),
        stored => Ok(stored),
    }
}
