//! Decides whether a host may have a tenant that the database does not know. This is the interlock `database`.
//!
//! **Invariant.** A database that may be out of date is not trusted about a host until the host's primary DPU has
//! reported, or an operator has vouched for the host.
//!
//! **The failure that this prevents.** A host that was rented after the last backup looks free in the restored
//! database, and new in an empty one. The rules would erase it under its tenant. Only its DPUs know better: they report
//! a version of their configuration that this database never assigned, and the site then *fences* them.
//!
//! **Steps.** The first that applies decides.
//!
//! 1. A fenced DPU holds its host, even if an operator has vouched for the host.
//! 2. A host that an operator has vouched for with `sitectl interlock pass` is trusted. After a restore, a host
//!    without DPUs has no other way.
//! 3. A host that a restore has put in doubt waits for a report that is newer than the restore.
//! 4. In a database that began empty, a host waits for its first report, until the site is declared new.

use fleet::{
    DatabaseTrust, FindingId, HostRecord, TypedFinding,
    declared::{End, Repair, Stored, Times},
};
use types::Timestamp;

/// Why a host may have a tenant that the database does not know.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Doubt {
    /// The DPU with this name runs a version that the site never assigned.
    Fenced(String),
    /// The primary DPU has not reported since the database was restored.
    Restored,
    /// The primary DPU has not reported since the database began empty.
    EmptyStart,
}

/// The operator's quarantine of the host is meant for its fenced DPUs, too.
pub(crate) const FENCED_QUARANTINE: TypedFinding<bool> =
    TypedFinding::declare(Stored::plain(FindingId::FENCED_QUARANTINE), Repair::SetFlag, Times::None, End::Machine);

/// True if the host's fenced DPUs get its quarantine. One that only the backup has may have ended long ago.
pub(crate) fn is_quarantine_for_fenced(record: &HostRecord) -> bool {
    record.host.quarantine.is_some() && FENCED_QUARANTINE.is_set(record)
}

/// Returns why this host may have a tenant that the database does not know: a fenced DPU, a restore, or an empty start.
/// `undeclared_since` is set if the database began empty and nobody has declared the site new.
pub(crate) fn unknown_tenant_risk(record: &HostRecord, undeclared_since: Option<Timestamp>) -> Option<Doubt> {
    if let Some(dpu) = record.fenced_dpu() {
        return Some(Doubt::Fenced(dpu.name.clone()));
    }
    // A finding that cannot be read may be a doubt.
    let Ok(trust) = DatabaseTrust::FINDING.read(record) else { return Some(Doubt::Restored) };
    if let Some(trust) = trust {
        if trust.value == DatabaseTrust::Vouched || has_reported_since(record, trust.at) {
            return None;
        }
        return Some(Doubt::Restored);
    }
    let has_ever_reported = has_reported_since(record, Timestamp::default());
    if undeclared_since.is_some() && !has_ever_reported {
        return Some(Doubt::EmptyStart);
    }
    None
}

/// True if the host's primary DPU has reported after this time. Other DPUs prove nothing: an instance need not use them.
pub(crate) fn has_reported_since(record: &HostRecord, at: Timestamp) -> bool {
    let Some(primary_dpu) = record.dpus.first() else { return false };
    record.report_after(&primary_dpu.id, Some(at)).is_some()
}

/// True if a restore has put the host in doubt, and its primary DPU has reported since.
pub(crate) fn is_doubt_settled(record: &HostRecord) -> bool {
    let Ok(Some(trust)) = DatabaseTrust::FINDING.read(record) else { return false };
    trust.value == DatabaseTrust::InDoubt && has_reported_since(record, trust.at)
}
