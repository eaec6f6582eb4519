//! Asks the interlocks whether one intent may be carried out.
//!
//! **Invariant.** An intent that reaches a machine or ends an instance is permitted only if no interlock objects, unless
//! it is a deletion that an operator has forced. An [`OperatorPass`] lifts `tenant` and `budget`. For the other
//! interlocks, `sitectl interlock pass` changes the record that they judge.
//!
//! **The failure that this prevents.** Wrong rules, an outdated database or a wrong BMC address would otherwise erase
//! or restart hosts that tenants use, or hand one tenant's data to the next.
//!
//! **Steps.** The first objection is the one that operators see.
//!
//! 1. A harmless change of records, and a deletion that an operator has forced, are always permitted.
//! 2. `database`: a finding cannot be read, or the host may have an unknown tenant. This comes first, because all
//!    later steps trust the database. Only an operator's power-on passes, without which the host's DPUs cannot be heard.
//!    Then `step`: the intent destroys what a site's step was keeping.
//! 3. `tenant`: the intent is a [`Harm`] to a tenant, to the admin network or to somebody's request.
//! 4. `wipe`: the intent gives a tenant a host whose disks are not wiped, or takes such a host out of the site.
//! 5. `budget`: the intent interrupts a tenant unasked, and such interruptions have been stopped.
//! 6. Just after the controller's start, the host waits for its primary DPU. That wait ends by itself.
//! 7. `machine`: a BMC may be another machine's. This comes last, because the caller answers it by reading the BMC,
//!    which it must not do while another interlock objects.

use std::time::Duration;

use fleet::{HostRecord, Interruptions, RequestKind};
use rules::{Consent, Deed, Harm, RuleSet, Snapshot};
use store::Store;
use types::Timestamp;

use super::{
    custody::Custody,
    hold::{Cause, Hold, Interlock},
    intent::Intent,
    lost_hand_over,
    pass::OperatorPass,
    tenancy::{instance_request, unreleased_instance, was_being_handed_over},
    unknown_tenant::{has_reported_since, unknown_tenant_risk},
};
use crate::{bmc_identity, power};

/// An interruption that was counted and has failed may be tried again for this long without being counted again.
const RETRY_WINDOW: Duration = Duration::from_secs(3600);

/// So many interruptions of one host within this time are a loop, whatever was requested: no machine boots that fast.
const LOOP_INTERRUPTIONS: usize = 20;
const LOOP_WINDOW: Duration = Duration::from_secs(600);

/// How many other interruptions may happen before a requested one without using the request up: one for the other kind
/// of request, and one repeated restart.
const MAX_OVERTAKING: usize = 2;

/// What the interlocks need to know beside a host's record.
#[derive(Debug, Clone)]
pub(crate) struct Circumstances<'a> {
    rules: &'a RuleSet,
    snapshot: &'a Snapshot,
    now: Timestamp,
    /// When the database began empty, unless the site has been declared new.
    undeclared_since: Option<Timestamp>,
    /// When the database was last restored from a backup.
    restored_at: Option<Timestamp>,
    /// When a DPU last called that the site does not know and that serves a tenant.
    unknown_tenant_at: Option<Timestamp>,
    /// What the rules have used of the site's budget of interruptions.
    interruptions: Interruptions,
    /// Without this, no host waits for its DPUs.
    start: Option<ControllerStart>,
}

/// The time after a start of the controller in which DPUs can contradict the database.
#[derive(Debug, Clone, Copy)]
struct ControllerStart {
    /// Since when DPUs can report to this controller.
    at: Timestamp,
    /// How long a host waits for the report of its primary DPU.
    dpu_wait: Duration,
}

impl<'a> Circumstances<'a> {
    /// Returns a host's circumstances. The pack contributes the purposes of its states.
    /// Rust establishes the other facts, and no rule can set them.
    pub(crate) fn for_host(store: &Store, rules: &'a RuleSet, snapshot: &'a Snapshot) -> Self {
        Self {
            rules,
            snapshot,
            now: Timestamp::from_micros(snapshot.now),
            undeclared_since: store.undeclared_since(),
            restored_at: store.last_restored_at(),
            unknown_tenant_at: store.unknown_tenant_at(),
            interruptions: store.interruptions(),
            start: None,
        }
    }

    /// Has hosts wait for their DPUs for a while after the controller has started.
    pub(crate) fn with_start(self, started_at: Option<Timestamp>, dpu_wait: Duration) -> Self {
        Self { start: started_at.map(|at| ControllerStart { at, dpu_wait }), ..self }
    }
}

/// How something is permitted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Permitted {
    /// The intent may be carried out at once.
    Freely,
    /// The intent must first be counted against the budget of interruptions.
    IfCounted,
}

/// Why something is not done now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Refusal {
    /// An interlock holds the host.
    Held(Hold),
    /// The host's DPUs have had no time yet to say that the database is wrong.
    AwaitsDpus,
}

impl Refusal {
    /// Returns the hold, unless the host only has to wait.
    pub(crate) fn hold(self) -> Option<Hold> {
        match self {
            Self::Held(hold) => Some(hold),
            Self::AwaitsDpus => None,
        }
    }
}

/// Returns the hold on a host whose hand-over a restore has lost. Its rules may wait for something that the hold keeps
/// from happening, such as a change of its partitions, and would then never come to an action that is refused.
pub(crate) fn hand_over_hold(record: &HostRecord, undeclared_since: Option<Timestamp>) -> Option<Hold> {
    if !lost_hand_over::is_open(record) {
        return None;
    }
    let cause = unknown_tenant_risk(record, undeclared_since).map_or(Cause::LostHandOver, Cause::Doubt);
    Some(Hold { action: Intent::HAND_OVER, cause })
}

/// Decides whether the rules may do this to the host now.
pub(crate) fn check(
    record: &HostRecord,
    intent: &Intent,
    circumstances: &Circumstances<'_>,
) -> Result<Permitted, Refusal> {
    let is_forced_deletion = intent.deed == Deed::Deletes && record.request(RequestKind::ForceDelete).is_some();
    let harm = forbidden_harm(intent, circumstances);
    if is_forced_deletion || (!intent.changes_machines && harm.is_none()) {
        return Ok(Permitted::Freely);
    }
    if let Some(hold) = Hold::for_unreadable_finding(record) {
        return Err(Refusal::Held(hold));
    }
    let held = |cause| Err(Refusal::Held(Hold { action: intent.name, cause }));
    let passes_restore = power::action_passes_restore(record, intent.name);
    match Custody::of(record, circumstances.undeclared_since) {
        _ if passes_restore => {}
        Custody::Unknown(doubt) => return held(Cause::Doubt(doubt)),
        // A lockdown disturbs no tenant, and the host must not go back to one without it.
        Custody::Known(possession) if possession.has_lost_hand_over() && intent.name != Intent::LOCKDOWN => {
            return held(Cause::LostHandOver);
        }
        Custody::Known(_) => {}
    }
    if intent.deed == Deed::Destroys
        && let Some(hold) = Hold::of_lost_step(record, circumstances.rules, circumstances.snapshot)
    {
        return Err(Refusal::Held(hold));
    }
    let has_pass = OperatorPass::covers(record, intent, circumstances.now);
    if !has_pass && let Some(harm) = harm {
        return held(Cause::Harm(harm));
    }
    let needs_budget = !has_pass
        && interrupts_unasked(record, intent, circumstances)
        && !is_already_counted(record, intent, circumstances);
    if needs_budget && circumstances.interruptions.stopped_at.is_some() {
        return held(Cause::BudgetUsedUp);
    }
    if !passes_restore && awaits_dpus(record, circumstances) {
        return Err(Refusal::AwaitsDpus);
    }
    if let Some(doubt) = intent.bmcs.iter().find_map(|machine| bmc_identity::login(record, machine).err()) {
        return held(Cause::OtherMachine(doubt.to_string()));
    }
    Ok(if needs_budget { Permitted::IfCounted } else { Permitted::Freely })
}

/// Returns the hold of the interlock `tenant` on something that the rules would do later. Other refusals are ignored.
pub(crate) fn tenant_hold(record: &HostRecord, intent: &Intent, circumstances: &Circumstances<'_>) -> Option<Hold> {
    match check(record, intent, circumstances) {
        Err(Refusal::Held(hold)) if hold.interlock() == Interlock::Tenant => Some(hold),
        _ => None,
    }
}

/// Returns the harm that the intent would do, unless a budget or an exemption covers it.
fn forbidden_harm(intent: &Intent, circumstances: &Circumstances<'_>) -> Option<Harm> {
    match circumstances.rules.harm(intent.deed, circumstances.snapshot)? {
        Harm::InterruptsTenant | Harm::RetiresFreeHost => None,
        harm if harm.is_interruption() && !intent.counts_against_budget => None,
        harm => Some(harm),
    }
}

/// True if the intent interrupts a tenant, and neither a request nor a running installation explains that. This is
/// [`Harm::InterruptsTenant`], where each request is good for one interruption only.
fn interrupts_unasked(record: &HostRecord, intent: &Intent, circumstances: &Circumstances<'_>) -> bool {
    if intent.deed != Deed::Interrupts || !intent.counts_against_budget {
        return false;
    }
    if is_interruption_loop(record, intent, circumstances.now) {
        return true;
    }
    let Circumstances { rules, snapshot, restored_at, .. } = circumstances;
    let may_have_begun = restored_at.is_some_and(|at| was_being_handed_over(record, at));
    let may_be_in_use =
        rules.is_undisturbed(snapshot) || (may_have_begun && snapshot.tenancy.consent == Consent::Nothing);
    if !may_be_in_use {
        return false;
    }
    let is_being_installed = record.installation().is_some_and(|installation| installation.is_unfinished());
    !is_being_installed && !has_unused_request(record, intent)
}

/// True if a tenant's host was interrupted more often than its allocation or its last request can explain.
fn is_interruption_loop(record: &HostRecord, intent: &Intent, now: Timestamp) -> bool {
    let Some(instance) = unreleased_instance(record) else { return false };
    let last_asked_at = record.requests.iter().map(|request| request.at).fold(instance.created_at, Timestamp::max);
    let window_start = last_asked_at.max(now.before(LOOP_WINDOW));
    intent.done_since(record, window_start).count() >= LOOP_INTERRUPTIONS
}

/// True if a request for a restart or a power operation has not yet had the one interruption that it agrees to.
fn has_unused_request(record: &HostRecord, intent: &Intent) -> bool {
    let restart = instance_request(record, RequestKind::InstanceReboot);
    let power_operation = instance_request(record, RequestKind::Maintenance).filter(|request| request.is_approved());
    restart.into_iter().chain(power_operation).any(|request| {
        let interruptions: Vec<_> = intent.done_since(record, request.at).collect();
        interruptions.len() <= MAX_OVERTAKING && !interruptions.iter().any(|line| intent.has_same_action_and_step(line))
    })
}

/// True if the interruption was counted when it was first tried in this state, and has not happened since.
fn is_already_counted(record: &HostRecord, intent: &Intent, circumstances: &Circumstances<'_>) -> bool {
    circumstances.interruptions.allowed.iter().any(|counted| {
        counted.host == record.host.id.as_str()
            && counted.state_version == record.life.version
            && circumstances.now.since(counted.at) < RETRY_WINDOW
            && !intent.is_done_since(record, counted.at)
    })
}

/// True while the host's primary DPU still has time for its first report. Only that report can show that the database
/// is an old copy, or that a host which was just added has a tenant.
fn awaits_dpus(record: &HostRecord, circumstances: &Circumstances<'_>) -> bool {
    let Some(start) = circumstances.start else { return false };
    if record.dpus.is_empty() {
        return false;
    }
    // If an unknown DPU with a tenant has called shortly before the host was added, or since, it may be this host's.
    let added_at = record.host.added_at;
    let follows_unknown_tenant =
        circumstances.unknown_tenant_at.is_some_and(|called_at| added_at.since(called_at) < start.dpu_wait);
    let waits_from = if follows_unknown_tenant { start.at.max(added_at) } else { start.at };
    let waits_until = waits_from.after(start.dpu_wait);
    (waits_from..waits_until).contains(&circumstances.now) && !has_reported_since(record, waits_from)
}
