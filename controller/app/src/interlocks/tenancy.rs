//! Decides whether a tenant uses a host, and what requests have agreed to.
//!
//! **Invariant.** Once a tenant has begun to use a host, the host counts as that tenant's until the instance is
//! released, in whatever state the rules put it.
//!
//! **The failure that this prevents.** If the interlocks judged by the host's state, a wrong rule could move the host
//! to another state first and erase it there. If they judged by open requests alone, they would stop a requested update
//! halfway, because rules end a request before its work has ended.
//!
//! **Steps.** The reconciler calls [`Tenancy::due`] before each decision, and stores the result as a finding.
//!
//! 1. The tenancy begins when the host is on its tenant's network and the rules show it as in use.
//! 2. A request raises the tenancy's [`Consent`], which outlasts the request.
//! 3. The consent falls when the request has ended and the rules show the host as in use again.
//! 4. The tenancy names its instance, so it means nothing once that instance is gone.

use fleet::{Finding, FindingId, HostRecord, Instance, InstanceId, Request, RequestKind};
use rules::{BootTarget, RuleSet, Snapshot, StatePath, TenantState};
use serde::{Deserialize, Serialize};
use types::Timestamp;

/// The state of a tenant's host in all shipped packs. It counts whatever a pack says that the host boots or shows.
const TENANT_STATE: &str = "Assigned/Ready";

/// What requests have agreed to, until the tenant has the host back. Each level includes the levels before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Consent {
    /// Nobody has asked for anything.
    Nothing,
    /// The host may be restarted, and may boot the discovery image.
    Interruptions,
    /// The host's DPUs may be installed again.
    DpuInstallation,
}

/// The record that a tenant has begun to use a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Tenancy {
    instance: InstanceId,
    /// The state in which the tenant got the host. `sitectl interlock return` leads back to it.
    pub(crate) state: StatePath,
    consent: Consent,
}

impl Tenancy {
    /// Returns the stored tenancy of the host's present instance. A tenancy of a former instance is ignored.
    pub(crate) fn for_host(record: &HostRecord) -> Option<Self> {
        let instance = record.instance.as_ref()?;
        let stored = record.finding(&record.host.id, FindingId::TENANCY)?.value.as_str()?;
        let stored: Self = serde_json::from_str(stored).ok()?;
        (stored.instance == instance.id).then_some(stored)
    }

    /// Returns the tenancy to store before the host is decided, or `None` if nothing has changed. A snapshot is costly,
    /// so `snapshot` is called only if the answer depends on it.
    pub(crate) fn due(record: &HostRecord, rules: &RuleSet, snapshot: impl FnOnce() -> Snapshot) -> Option<Self> {
        let instance = unreleased_instance(record)?;
        let consent = consent_of_open_requests(record);
        let is_in_use = || is_shown_in_use(record, rules, &snapshot());
        let Some(stored) = Self::for_host(record) else {
            if is_on_tenant_network(record) && is_in_use() {
                return Some(Self { instance: instance.id, state: record.life.state.clone(), consent });
            }
            return None;
        };
        // Consent grows at once. It shrinks only when the tenant has the host back.
        if consent > stored.consent || (consent < stored.consent && is_in_use()) {
            return Some(Self { consent, ..stored });
        }
        None
    }

    /// Returns the tenancy after an operator has given the host back to its tenant, which ends all consent.
    pub(crate) fn returned(self) -> Self {
        Self { consent: Consent::Nothing, ..self }
    }

    /// Returns the stored form: JSON text, which is the smallest form in the cache.
    pub(crate) fn finding(&self, now: Timestamp) -> Finding {
        Finding::new(FindingId::TENANCY, serde_json::to_string(self).ok(), now)
    }
}

/// Returns the host's instance, unless its release has been requested.
pub(super) fn unreleased_instance(record: &HostRecord) -> Option<&Instance> {
    record.instance.as_ref().filter(|instance| instance.deletion_requested_at.is_none())
}

/// True if the host's disks can have data of its present tenant.
pub(crate) fn is_handed_over(record: &HostRecord) -> bool {
    record.instance.is_some() && (!record.host.use_admin_network || has_been_in_use(record))
}

/// True if the tenant's system runs on the host, and no request has taken the host away.
pub(crate) fn is_undisturbed(record: &HostRecord) -> bool {
    unreleased_instance(record).is_some() && has_been_in_use(record) && consent(record) == Consent::Nothing
}

/// True if a backup that was restored at this time had the host on its way to its tenant. The last step of that changes
/// no version, so no DPU can tell whether the tenant has used the host since.
pub(super) fn was_being_handed_over(record: &HostRecord, restored_at: Timestamp) -> bool {
    let Some(instance) = unreleased_instance(record) else { return false };
    instance.created_at < restored_at
        && !record.host.use_admin_network
        && record.host.desired_network_version.micros() < restored_at.micros()
        && consent(record) == Consent::Nothing
}

/// Returns what is agreed to now: by an open request, or by an ended one whose work still goes on.
pub(super) fn consent(record: &HostRecord) -> Consent {
    let remembered = Tenancy::for_host(record).map_or(Consent::Nothing, |tenancy| tenancy.consent);
    consent_of_open_requests(record).max(remembered)
}

/// Returns the open request of this kind, unless it was made before the present instance existed.
pub(super) fn instance_request(record: &HostRecord, kind: RequestKind) -> Option<&Request> {
    let instance = record.instance.as_ref()?;
    record.request(kind).filter(|request| request.at >= instance.created_at)
}

/// True if a tenancy is stored, or the host is plainly in use and the reconciler has yet to store that.
fn has_been_in_use(record: &HostRecord) -> bool {
    Tenancy::for_host(record).is_some() || (is_on_tenant_network(record) && record.life.state.as_str() == TENANT_STATE)
}

/// A host without DPUs has no network to switch, so it always counts as on its tenant's network.
fn is_on_tenant_network(record: &HostRecord) -> bool {
    !record.host.use_admin_network || record.dpus.is_empty()
}

/// True if the rules treat the host as in use: by its state, by what it boots, or by what its tenant sees. One sign is
/// enough, so one wrong line in the rules cannot hide a tenant.
fn is_shown_in_use(record: &HostRecord, rules: &RuleSet, snapshot: &Snapshot) -> bool {
    record.life.failure.is_none()
        && (record.life.state.as_str() == TENANT_STATE
            || rules.boots(snapshot).is_some_and(|choice| choice.target != BootTarget::Discovery)
            || matches!(rules.tenant_sees(snapshot).0, TenantState::Ready | TenantState::Repairing))
}

/// Returns the most that an open request agrees to.
fn consent_of_open_requests(record: &HostRecord) -> Consent {
    let is_approved = |kind| record.request(kind).is_some_and(Request::is_approved);

    if is_approved(RequestKind::DpuReprovision) {
        Consent::DpuInstallation
    } else if is_approved(RequestKind::HostReprovision)
        || instance_request(record, RequestKind::CustomIpxe).is_some()
        || is_retry_requested(record)
    {
        Consent::Interruptions
    } else {
        Consent::Nothing
    }
}

/// True if the host has failed, and somebody has asked for a retry since.
fn is_retry_requested(record: &HostRecord) -> bool {
    let Some(failure) = &record.life.failure else { return false };
    record.request(RequestKind::Retry).is_some_and(|retry| retry.at > failure.at)
}
