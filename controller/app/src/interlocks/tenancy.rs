//! Whether a tenant has a host, and what has been requested of it. Pure.
//!
//! Rules end a request before its work has ended, and have states of their own. So a finding keeps both: that the
//! tenant has begun to use the host, and that a request has taken it away until it is in use again.

use fleet::{Finding, FindingId, HostRecord, Instance, InstanceId, Request, RequestKind};
use rules::{BootTarget, RuleSet, Snapshot, StatePath, TenantState};
use serde::{Deserialize, Serialize};
use types::Timestamp;

/// The state of a tenant's host in all shipped packs. It counts whatever a pack says that the host boots or shows.
const TENANT_STATE: &str = "Assigned/Ready";

/// What has been agreed to, until the tenant has the host back. Each includes those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Consent {
    Nothing,
    /// Restarts, and boots into the discovery image.
    Interruptions,
    DpuInstallation,
}

/// A host that its tenant has begun to use.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Tenancy {
    instance: InstanceId,
    /// The state in which the tenant got it.
    pub(crate) state: StatePath,
    consent: Consent,
}

impl Tenancy {
    /// That of the host's instance, once it is stored.
    pub(crate) fn of(record: &HostRecord) -> Option<Self> {
        let instance = record.instance.as_ref()?;
        let stored = record.finding(&record.host.id, FindingId::TENANCY)?.value.as_str()?;
        let stored: Self = serde_json::from_str(stored).ok()?;
        (stored.instance == instance.id).then_some(stored)
    }

    /// What has to be stored before the host is decided, if anything. `snapshot` is called only if that depends on it.
    pub(crate) fn due(record: &HostRecord, rules: &RuleSet, snapshot: impl FnOnce() -> Snapshot) -> Option<Self> {
        let instance = record.instance.as_ref().filter(|instance| instance.deletion_requested_at.is_none())?;
        let consent = requested(record);
        let is_in_use = || is_shown_in_use(record, rules, &snapshot());
        match Self::of(record) {
            None => (is_on_tenant_network(record) && is_in_use()).then(|| Self {
                instance: instance.id,
                state: record.life.state.clone(),
                consent,
            }),
            Some(stored) if stored.consent == consent => None,
            Some(stored) => (consent > stored.consent || is_in_use()).then_some(Self { consent, ..stored }),
        }
    }

    /// The same tenancy once an operator has put the host back.
    pub(crate) fn returned(self) -> Self {
        Self { consent: Consent::Nothing, ..self }
    }

    /// As it is stored: as JSON text, which is the smallest form in the cache.
    pub(crate) fn finding(&self, now: Timestamp) -> Finding {
        Finding::new(FindingId::TENANCY, serde_json::to_string(self).ok(), now)
    }
}

/// Whether the host's disks can have data of its present tenant.
pub(crate) fn is_handed_over(record: &HostRecord) -> bool {
    record.instance.is_some() && (!record.host.use_admin_network || has_been_in_use(record))
}

/// Whether the tenant's system runs on the host, and no request has taken the host away.
pub(crate) fn is_undisturbed(record: &HostRecord) -> bool {
    record.instance.as_ref().is_some_and(|instance| instance.deletion_requested_at.is_none())
        && has_been_in_use(record)
        && consent(record) == Consent::Nothing
}

/// Whether a backup that was restored at this time had the host on its way to its tenant. The last step of that changes
/// no version, so no DPU can tell whether the tenant has used the host since.
pub(super) fn was_being_handed_over(record: &HostRecord, restored_at: Timestamp) -> bool {
    let is_older = |instance: &Instance| instance.created_at < restored_at && instance.deletion_requested_at.is_none();
    record.instance.as_ref().is_some_and(is_older)
        && !record.host.use_admin_network
        && record.host.desired_network_version.micros() < restored_at.micros()
        && consent(record) == Consent::Nothing
}

/// What has been agreed to for the host now.
pub(super) fn consent(record: &HostRecord) -> Consent {
    requested(record).max(Tenancy::of(record).map_or(Consent::Nothing, |stored| stored.consent))
}

/// An open request of the host's instance, not of a former one.
pub(super) fn own_request(record: &HostRecord, kind: RequestKind) -> Option<&Request> {
    let instance = record.instance.as_ref()?;
    record.request(kind).filter(|request| request.at >= instance.created_at)
}

fn has_been_in_use(record: &HostRecord) -> bool {
    Tenancy::of(record).is_some() || (is_on_tenant_network(record) && record.life.state.as_str() == TENANT_STATE)
}

/// A host without DPUs is wherever its tenant is.
fn is_on_tenant_network(record: &HostRecord) -> bool {
    !record.host.use_admin_network || record.dpus.is_empty()
}

/// Whether the rules treat the host as its tenant's in any way. One wrong line does not hide all of them.
fn is_shown_in_use(record: &HostRecord, rules: &RuleSet, snapshot: &Snapshot) -> bool {
    record.life.failure.is_none()
        && (record.life.state.as_str() == TENANT_STATE
            || rules.boots(snapshot).is_some_and(|choice| choice.target != BootTarget::Discovery)
            || matches!(rules.tenant_sees(snapshot).0, TenantState::Ready | TenantState::Repairing))
}

/// What the open requests agree to.
fn requested(record: &HostRecord) -> Consent {
    let is_approved = |kind| record.request(kind).is_some_and(Request::is_approved);
    let retry = record.request(RequestKind::Retry).zip(record.life.failure.as_ref());
    if is_approved(RequestKind::DpuReprovision) {
        Consent::DpuInstallation
    } else if is_approved(RequestKind::HostReprovision)
        || own_request(record, RequestKind::CustomIpxe).is_some()
        || retry.is_some_and(|(retry, failure)| retry.at > failure.at)
    {
        Consent::Interruptions
    } else {
        Consent::Nothing
    }
}
