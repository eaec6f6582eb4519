//! Records that a tenant uses a host, and what requests have agreed to.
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
//! 4. The tenancy ends with its instance. It also names that instance, because releases before 0.7.0 have left it stored.

use fleet::{
    Finding, FindingId, HostRecord, Instance, InstanceId, Request, RequestKind, TypedFinding, UnreadableFinding,
    declared::{End, Repair, Stored, Times},
};
use rules::{Consent, Purpose, RuleSet, Snapshot, StatePath};
use serde::{Deserialize, Serialize};
use types::Timestamp;

/// An operator has asked that the host goes back to the state in which its tenant had it.
pub(crate) const RETURN: TypedFinding<bool> = TypedFinding::declare(
    Stored::plain(FindingId::RETURN),
    Repair::Discard("`sitectl interlock return` has to be repeated"),
    Times::None,
    End::Instance,
);

/// The record that a tenant has begun to use a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Tenancy {
    instance: InstanceId,
    /// The state in which the tenant got the host. `sitectl interlock return` leads back to it.
    pub(crate) state: StatePath,
    pub(super) consent: Consent,
}

impl Tenancy {
    /// The finding that stores the tenancy.
    pub(crate) const FINDING: TypedFinding<Self> =
        TypedFinding::declare(Stored::text(FindingId::TENANCY), Repair::AssumeTenant, Times::None, End::Instance);

    /// Returns the stored tenancy of the host's present instance. A tenancy of a former instance is ignored.
    pub(crate) fn for_host(record: &HostRecord) -> Result<Option<Self>, UnreadableFinding> {
        let Some(instance) = &record.instance else { return Ok(None) };
        let stored = Self::FINDING.read(record)?.map(|found| found.value);
        Ok(stored.filter(|tenancy| tenancy.instance == instance.id))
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

    /// Returns the tenancy of a host whose hand-over the database has lost, or `None` if no state is for `in_use`.
    pub(crate) fn after_lost_hand_over(record: &HostRecord, rules: &RuleSet) -> Option<Self> {
        let state = rules.first_state_for(Purpose::InUse)?.clone();
        Some(Self { instance: record.instance.as_ref()?.id, state, consent: Consent::Nothing })
    }

    /// Returns the tenancy to store before the host is decided, or `None` if nothing has changed. A snapshot is costly,
    /// so `snapshot` is called only if the answer depends on it.
    pub(crate) fn due(record: &HostRecord, rules: &RuleSet, snapshot: impl FnOnce() -> Snapshot) -> Option<Self> {
        let instance = unreleased_instance(record)?;
        // Only an operator has an unreadable tenancy replaced.
        let Ok(stored) = Self::for_host(record) else { return None };
        let may_change = match &stored {
            Some(stored) => stored.consent != Consent::Nothing || !record.requests.is_empty(),
            None => is_on_tenant_network(record),
        };
        if !may_change {
            return None;
        }
        let snapshot = snapshot();
        let consent = Consent::of_open_requests(&snapshot);
        let Some(stored) = stored else {
            if rules.shows_in_use(&snapshot) {
                return Some(Self { instance: instance.id, state: record.life.state.clone(), consent });
            }
            return None;
        };
        // Consent grows at once. It shrinks only when the tenant has the host back.
        if consent > stored.consent || (consent < stored.consent && rules.shows_in_use(&snapshot)) {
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

/// True if a backup that was restored at this time had the host on its way to its tenant. The last step of that changes
/// no version, so no DPU can tell whether the tenant has used the host since.
pub(super) fn was_being_handed_over(record: &HostRecord, restored_at: Timestamp) -> bool {
    let Some(instance) = unreleased_instance(record) else { return false };
    instance.created_at < restored_at && !record.host.use_admin_network && record.network_changed_at() < restored_at
}

/// Returns the open request of this kind, unless it was made before the present instance existed.
pub(super) fn instance_request(record: &HostRecord, kind: RequestKind) -> Option<&Request> {
    let instance = record.instance.as_ref()?;
    record.request(kind).filter(|request| request.at >= instance.created_at)
}

/// A host without DPUs has no network to switch, so it always counts as on its tenant's network.
pub(super) fn is_on_tenant_network(record: &HostRecord) -> bool {
    !record.host.use_admin_network || record.dpus.is_empty()
}
