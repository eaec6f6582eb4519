//! Decides whether a tenant uses a host, and what requests have agreed to.
//!
//! **Invariant.** Once a tenant has begun to use a host, the host counts as that tenant's until the instance's release
//! is requested, in whatever state the rules put it.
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

use fleet::{
    Finding, FindingId, HostRecord, Instance, InstanceId, Request, RequestKind, TypedFinding, UnreadableFinding,
};
use rules::{BootTarget, Purpose, RuleSet, Snapshot, StatePath, TenantState};
use serde::{Deserialize, Serialize};
use types::Timestamp;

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
    /// The finding that stores the tenancy.
    pub(crate) const FINDING: TypedFinding<Self> = TypedFinding::text(FindingId::TENANCY);

    /// Returns the stored tenancy of the host's present instance. A tenancy of a former instance is ignored.
    pub(crate) fn for_host(record: &HostRecord) -> Result<Option<Self>, UnreadableFinding> {
        let Some(instance) = &record.instance else { return Ok(None) };
        let stored = Self::FINDING.read(record)?.map(|found| found.value);
        Ok(stored.filter(|tenancy| tenancy.instance == instance.id))
    }

    /// True if the host's instance has a stored tenancy, or one that cannot be read.
    pub(crate) fn may_exist(record: &HostRecord) -> bool {
        Self::for_host(record) != Ok(None)
    }

    /// Returns the tenancy that replaces an unreadable one from `stored_at`: the tenant uses the host, and has agreed to
    /// nothing. Returns `None` if the unreadable one was a former instance's. A tenancy would then let the present
    /// instance past the interlock `wipe`.
    pub(crate) fn assumed(record: &HostRecord, stored_at: Timestamp) -> Option<Self> {
        let instance = record.instance.as_ref()?;
        if stored_at < instance.created_at && record.host.use_admin_network {
            return None;
        }
        Some(Self { instance: instance.id, state: record.life.state.clone(), consent: Consent::Nothing })
    }

    /// Returns the tenancy to store before the host is decided, or `None` if nothing has changed. A snapshot is costly,
    /// so `snapshot` is called only if the answer depends on it.
    pub(crate) fn due(record: &HostRecord, rules: &RuleSet, snapshot: impl FnOnce() -> Snapshot) -> Option<Self> {
        let instance = unreleased_instance(record)?;
        let consent = consent_of_open_requests(record);
        let is_in_use = || is_shown_in_use(record, rules, &snapshot());
        // Only an operator has an unreadable tenancy replaced.
        let Ok(stored) = Self::for_host(record) else { return None };
        let Some(stored) = stored else {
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

    /// Returns the state that `sitectl interlock return` leads to: that in which the tenant got the host, or the state for
    /// `in_use` if the rules have renamed it since.
    pub(crate) fn return_state(&self, rules: &RuleSet) -> StatePath {
        if rules.has_state(&self.state) {
            return self.state.clone();
        }
        rules.first_state_for(Purpose::InUse).unwrap_or(&self.state).clone()
    }

    /// Returns the tenancy after an operator has given the host back to its tenant, which ends all consent.
    pub(crate) fn returned(self) -> Self {
        Self { consent: Consent::Nothing, ..self }
    }

    /// Returns the stored form: JSON text, which is the smallest form in the cache.
    pub(crate) fn finding(&self, now: Timestamp) -> Finding {
        Self::FINDING.finding(self, now)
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
/// The caller passes the answer of [`is_declared_in_use`].
pub(crate) fn is_undisturbed(record: &HostRecord, is_declared_in_use: bool) -> bool {
    unreleased_instance(record).is_some()
        && (is_declared_in_use || has_been_in_use(record))
        && consent(record) == Consent::Nothing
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
    let remembered = match Tenancy::for_host(record) {
        Ok(Some(tenancy)) => tenancy.consent,
        Ok(None) | Err(_) => Consent::Nothing,
    };
    consent_of_open_requests(record).max(remembered)
}

/// Returns the open request of this kind, unless it was made before the present instance existed.
pub(super) fn instance_request(record: &HostRecord, kind: RequestKind) -> Option<&Request> {
    let instance = record.instance.as_ref()?;
    record.request(kind).filter(|request| request.at >= instance.created_at)
}

/// True if a tenancy is stored, or the host is plainly in use and the reconciler has yet to store that.
fn has_been_in_use(record: &HostRecord) -> bool {
    Tenancy::may_exist(record) || (is_on_tenant_network(record) && is_in_default_state_of_use(record))
}

/// True if the host's state has the name under which the shipped packs give a host to its tenant. That name counts
/// whatever a pack declares, so a declaration can only add protection.
fn is_in_default_state_of_use(record: &HostRecord) -> bool {
    Purpose::InUse.is_default_of(record.life.state.as_str())
}

/// True if the host's state has the purpose `in_use`, and the host has left the admin network. Without the second
/// condition, a wrong declaration could make a host count as handed over before the interlock `wipe` has judged it.
pub(crate) fn is_declared_in_use(rules: &RuleSet, snapshot: &Snapshot) -> bool {
    !snapshot.host.use_admin_network && rules.is_for(Purpose::InUse, &snapshot.state.path)
}

/// A host without DPUs has no network to switch, so it always counts as on its tenant's network.
fn is_on_tenant_network(record: &HostRecord) -> bool {
    !record.host.use_admin_network || record.dpus.is_empty()
}

/// True if the rules treat the host as in use: by its state, by what it boots, or by what its tenant sees. One sign is
/// enough, so one wrong line in the rules cannot hide a tenant.
fn is_shown_in_use(record: &HostRecord, rules: &RuleSet, snapshot: &Snapshot) -> bool {
    record.life.failure.is_none()
        && (is_in_default_state_of_use(record)
            || is_declared_in_use(rules, snapshot)
            || rules.boots(snapshot).is_some_and(|choice| choice.target != BootTarget::Discovery)
            || matches!(rules.tenant_sees(snapshot).0, TenantState::Ready | TenantState::Repairing))
}

/// Returns the most that an open request agrees to. An approved update counts even if it was requested before the
/// instance existed.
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
