//! The questions of the interlocks. Pure.

use std::time::Duration;

use fleet::{HostRecord, Interruptions, RequestKind};
use rules::{RuleSet, Snapshot};
use store::Store;
use types::Timestamp;

use super::{
    hold::{Cause, Hold},
    ignorance::{has_reported_since, ignorance},
    intent::{Effect, Intent},
    pass::Pass,
    tenancy::{Consent, consent, is_handed_over, is_undisturbed, own_request, was_being_handed_over},
};
use crate::{act::Work, bmc_identity};

/// How long the tries of a counted interruption are free.
const RETRY_WINDOW: Duration = Duration::from_secs(3600);

/// So many interruptions of one host within this time are a loop, whatever was requested: no machine boots that fast.
const LOOP_INTERRUPTIONS: usize = 20;
const LOOP_WINDOW: Duration = Duration::from_secs(600);

/// Interruptions that can come between a request and its own: the other kind of request, and a repeated restart.
const MAX_OVERTAKING: usize = 2;

/// What the interlocks need to know beside a host's record.
#[derive(Debug, Clone, Default)]
pub(crate) struct Circumstances {
    now: Timestamp,
    undeclared_since: Option<Timestamp>,
    restored_at: Option<Timestamp>,
    unknown_tenant_at: Option<Timestamp>,
    interruptions: Interruptions,
    /// Since when DPUs can report to this controller, and how long they get for that.
    start: Option<(Timestamp, Duration)>,
    /// The host's disks may have something on them that is not its instance's.
    is_unwiped: bool,
    /// The instance's configuration or a request has an installation due.
    is_installation_due: bool,
}

impl Circumstances {
    /// Those of a host now. It takes from the snapshot only facts that code establishes.
    pub(crate) fn of(store: &Store, rules: &RuleSet, snapshot: &Snapshot) -> Self {
        let Snapshot { host, instance, site, .. } = snapshot;
        Self {
            now: Timestamp::from_micros(snapshot.now),
            undeclared_since: store.undeclared_since(),
            restored_at: store.last_restored_at(),
            unknown_tenant_at: store.unknown_tenant_at(),
            interruptions: store.interruptions(),
            start: None,
            // Without `boots` lines, the boot service has no image to wipe a new host with.
            is_unwiped: host.cleaning_due || (host.is_new && site.boot_service && rules.declares_boots()),
            is_installation_due: instance.install_pending || instance.custom_ipxe_requested,
        }
    }

    /// Has hosts wait for their DPUs for a while after the controller has started.
    pub(crate) fn with_start(self, started_at: Option<Timestamp>, wait: Duration) -> Self {
        Self { start: started_at.map(|at| (at, wait)), ..self }
    }
}

/// How something is permitted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Permitted {
    Freely,
    /// Only once it is counted against the budget of interruptions.
    IfCounted,
}

/// Why something is not done now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Refusal {
    Held(Hold),
    /// The host's DPUs have had no time yet to say that the database is wrong.
    AwaitsDpus,
}

impl Refusal {
    /// The hold, unless the host only has to wait.
    pub(crate) fn hold(self) -> Option<Hold> {
        match self {
            Self::Held(hold) => Some(hold),
            Self::AwaitsDpus => None,
        }
    }
}

/// Whether the rules may do this to the host now.
pub(crate) fn check(record: &HostRecord, intent: &Intent, site: &Circumstances) -> Result<Permitted, Refusal> {
    let is_forced = intent.effect == Effect::Deletes && record.request(RequestKind::ForceDelete).is_some();
    if intent.effect == Effect::Records || is_forced {
        return Ok(Permitted::Freely);
    }
    let held = |cause| Err(Refusal::Held(Hold { action: intent.name, cause }));
    let has_pass = Pass::covers(record, intent, site.now);
    if let Some(cause) = ignorance(record, site.undeclared_since) {
        return held(cause);
    }
    if !has_pass && costs_tenant(record, intent, site) {
        return held(Cause::Unrequested);
    }
    if hands_over_unwiped(record, intent, site) {
        return held(Cause::Unwiped);
    }
    let counts = !has_pass && interrupts_unasked(record, intent, site) && !is_counted(record, intent, site);
    if counts && site.interruptions.stopped_at.is_some() {
        return held(Cause::BudgetUsedUp);
    }
    if awaits_dpus(record, site) {
        return Err(Refusal::AwaitsDpus);
    }
    if let Some(doubt) = intent.bmcs.iter().find_map(|machine| bmc_identity::doubt(record, machine)) {
        return held(Cause::OtherMachine(doubt.to_string()));
    }
    Ok(if counts { Permitted::IfCounted } else { Permitted::Freely })
}

/// The hold of the interlock `tenant` on something that the rules would do later.
pub(crate) fn tenant_hold(record: &HostRecord, intent: &Intent, site: &Circumstances) -> Option<Hold> {
    check(record, intent, site).err()?.hold().filter(|hold| hold.cause == Cause::Unrequested)
}

/// Whether it takes something from a tenant that nobody has asked for.
fn costs_tenant(record: &HostRecord, intent: &Intent, site: &Circumstances) -> bool {
    record.instance.as_ref().is_some_and(|instance| instance.deletion_requested_at.is_none())
        && match intent.effect {
            Effect::Releases | Effect::Deletes => true,
            Effect::Destroys(Work::Release) => is_handed_over(record),
            Effect::Destroys(Work::DpuInstallation) => {
                is_handed_over(record) && consent(record) < Consent::DpuInstallation
            }
            Effect::BootsInstaller => is_handed_over(record) && !site.is_installation_due,
            Effect::Destroys(Work::Setup) | Effect::BootsDiscovery => is_undisturbed(record),
            Effect::Records | Effect::Changes | Effect::HandsOver | Effect::Interrupts => false,
        }
}

/// An instance that is released already goes to nobody, and its release needs its network.
fn hands_over_unwiped(record: &HostRecord, intent: &Intent, site: &Circumstances) -> bool {
    intent.effect == Effect::HandsOver
        && site.is_unwiped
        && !is_handed_over(record)
        && record.instance.as_ref().is_none_or(|instance| instance.deletion_requested_at.is_none())
}

fn interrupts_unasked(record: &HostRecord, intent: &Intent, site: &Circumstances) -> bool {
    if intent.effect != Effect::Interrupts || !intent.counts {
        return false;
    }
    if is_loop(record, intent, site.now) {
        return true;
    }
    (is_undisturbed(record) || site.restored_at.is_some_and(|at| was_being_handed_over(record, at)))
        && !record.installation().is_some_and(|installation| installation.is_unfinished())
        && !is_requested_once(record, intent)
}

/// Whether a tenant's host was interrupted more often than its allocation or its last request can explain.
fn is_loop(record: &HostRecord, intent: &Intent, now: Timestamp) -> bool {
    record.instance.as_ref().filter(|instance| instance.deletion_requested_at.is_none()).is_some_and(|instance| {
        let asked_at = record.requests.iter().map(|request| request.at).fold(instance.created_at, Timestamp::max);
        intent.done_since(record, asked_at.max(now.before(LOOP_WINDOW))).count() >= LOOP_INTERRUPTIONS
    })
}

/// A request for a restart or a power operation agrees to one interruption. Those of other requests can come first.
fn is_requested_once(record: &HostRecord, intent: &Intent) -> bool {
    let power = own_request(record, RequestKind::Maintenance).filter(|request| request.is_approved());
    own_request(record, RequestKind::InstanceReboot).into_iter().chain(power).any(|request| {
        let done: Vec<_> = intent.done_since(record, request.at).collect();
        done.len() <= MAX_OVERTAKING && !done.iter().any(|line| intent.is_like(line))
    })
}

/// Whether it was counted when it was first tried, and has not happened since.
fn is_counted(record: &HostRecord, intent: &Intent, site: &Circumstances) -> bool {
    site.interruptions.allowed.iter().any(|one| {
        one.host == record.host.id.as_str()
            && one.state_version == record.life.version
            && site.now.since(one.at) < RETRY_WINDOW
            && !intent.is_done_since(record, one.at)
    })
}

/// Nothing else shows that the database is an old copy, or that a host which was just added has a tenant.
fn awaits_dpus(record: &HostRecord, site: &Circumstances) -> bool {
    let Some((started_at, wait)) = site.start else { return false };
    let added_at = record.host.added_at;
    let follows_unknown_tenant = site.unknown_tenant_at.is_some_and(|called| added_at.since(called) < wait);
    let since = if follows_unknown_tenant { started_at.max(added_at) } else { started_at };
    !record.dpus.is_empty() && (since..since.after(wait)).contains(&site.now) && !has_reported_since(record, since)
}
