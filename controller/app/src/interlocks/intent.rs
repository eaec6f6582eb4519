//! Describes what the rules want to do to a host by its effect on a tenant.
//!
//! **Invariant.** The effect of an action comes from the controller's own table of actions. A pack can make it worse,
//! never milder.
//!
//! **The failure that this prevents.** If rules could call an erasure harmless, or reach it through a boot script or a
//! work order that nobody checks, one wrong line would get past the interlocks.
//!
//! **Steps.**
//!
//! 1. Each way to change a host has a constructor of [`Intent`]: actions, orders, boots, the deletion and the relock.
//! 2. The constructor settles the [`Effect`], the BMCs that are called, and whether the budget applies.
//! 3. The checks look the intent up in the host's journal, to tell whether a pass or a request is used up.

use std::time::Duration;

use fleet::{ActionStatus, FindingId, HostRecord};
use proto::MachineId;
use rules::{Action, BootTarget, Impact, RuleSet, ScoutTask};
use types::Timestamp;

use crate::act::{self, ActionSpec, JournalEntry, Kind, Rows, Step, Work};

/// A restart that did not happen may be repeated within this time without counting against the budget.
const REPEAT_WINDOW: Duration = Duration::from_secs(30 * 60);

/// What an intent would do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    /// Only the site's records change.
    Records,
    /// A machine changes in a way that no tenant notices.
    Changes,
    /// The host goes onto its tenant's network.
    HandsOver,
    /// A tenant loses the host for a while, as in a restart, and keeps its data.
    Interrupts,
    /// The host boots the discovery image instead of the system on its disk.
    BootsDiscovery,
    /// The host boots the installer, which overwrites its system disk.
    BootsInstaller,
    /// Data or settings are destroyed, as a part of this work.
    Destroys(Work),
    /// The instance ends.
    Releases,
    /// The host's records are deleted, with its instance.
    Deletes,
}

impl Effect {
    /// True if this effect on a tenant's host needs a request. The budget of interruptions never covers it.
    pub(crate) fn needs_request(self) -> bool {
        !matches!(self, Self::Records | Self::Changes | Self::HandsOver | Self::Interrupts)
    }
}

/// One thing that the rules want to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Intent {
    /// An action's name, `boots discovery`, `boots installer` or `delete`.
    pub(crate) name: &'static str,
    pub(crate) effect: Effect,
    /// The machines whose BMCs are called. The interlock `machine` checks their identity.
    pub(crate) bmcs: Vec<MachineId>,
    /// False if the intent is exempt from the budget of interruptions.
    pub(crate) counts_against_budget: bool,
    /// The part of the decision that the intent belongs to, as the journal names it.
    step: String,
}

impl Intent {
    /// Describes an action in one step of a decision.
    pub(crate) fn action(
        record: &HostRecord,
        rules: &RuleSet,
        spec: &ActionSpec,
        action: &Action,
        step: &Step,
        now: Timestamp,
    ) -> Self {
        let effect = effect(spec, rules);
        let bmcs = match spec.kind {
            Kind::Bmc(remote) | Kind::BmcThenRows(remote, _) => remote.machines(record, action),
            // The service calls the BMCs that its work order names.
            Kind::Service if effect != Effect::Changes => act::machines(record, action),
            Kind::Service | Kind::Rows(_) | Kind::Nothing => Vec::new(),
        };
        let counts_against_budget = step.is_move() || !repeats_restart(record, spec.name, &bmcs, now);
        Self { name: spec.name, effect, bmcs, counts_against_budget, step: step.to_string() }
    }

    /// Describes a work order that a service takes. The order was counted against the budget when it was offered.
    pub(crate) fn order(rules: &RuleSet, spec: &ActionSpec) -> Self {
        Self::new(spec.name, effect(spec, rules))
    }

    /// Describes an order for the discovery image.
    pub(crate) fn image_task(rules: &RuleSet, task: ScoutTask) -> Option<Self> {
        act::spec_of_task(task).map(|spec| Self::order(rules, spec))
    }

    /// Describes a boot script. Returns `None` for a boot from the host's own disk, which is always allowed.
    pub(crate) fn boot(target: BootTarget) -> Option<Self> {
        match target {
            BootTarget::Discovery => Some(Self::new("boots discovery", Effect::BootsDiscovery)),
            BootTarget::Installer => Some(Self::new("boots installer", Effect::BootsInstaller)),
            BootTarget::Disk => None,
        }
    }

    /// Describes the deletion of the host's records.
    pub(crate) fn deletion() -> Self {
        Self::new("delete", Effect::Deletes)
    }

    /// Describes the lockdown that the controller restores by itself after an action has opened it.
    pub(crate) fn relock(record: &HostRecord) -> Self {
        Self { bmcs: vec![record.host.id.clone()], ..Self::new("redfish.enable_lockdown", Effect::Changes) }
    }

    fn new(name: &'static str, effect: Effect) -> Self {
        Self { name, effect, bmcs: Vec::new(), counts_against_budget: false, step: String::new() }
    }

    /// Returns the journal's lines in which this action was done since `at`. If the intent is an interruption, the lines
    /// of all other interrupting actions are included.
    pub(super) fn done_since<'a>(
        &'a self,
        record: &'a HostRecord,
        at: Timestamp,
    ) -> impl Iterator<Item = &'a fleet::Action> {
        let interrupts = |name: &str| act::spec(name).is_some_and(|spec| spec.impact == Impact::Interrupts);
        let done =
            record.actions.iter().filter(move |line| line.status == ActionStatus::Done && line.intended_at >= at);
        done.filter(move |line| line.name == self.name || (self.effect == Effect::Interrupts && interrupts(&line.name)))
    }

    /// True if [`Self::done_since`] finds a line.
    pub(super) fn is_done_since(&self, record: &HostRecord, at: Timestamp) -> bool {
        self.done_since(record, at).next().is_some()
    }

    /// True if a journal line is of the same action in the same kind of decision.
    pub(super) fn has_same_action_and_step(&self, line: &fleet::Action) -> bool {
        line.name == self.name && JournalEntry::of(line).step == self.step
    }
}

/// Returns an action's effect. A pack can declare a worse impact than the table of actions has, never a milder one.
fn effect(spec: &ActionSpec, rules: &RuleSet) -> Effect {
    let impact = spec.impact.max(rules.declared_impact(spec.name));
    match (spec.rows(), impact) {
        (Some(Rows::ReleaseInstance), _) => Effect::Releases,
        (Some(Rows::UseTenantNetwork), _) => Effect::HandsOver,
        (Some(rows), Impact::Harmless) if !rows.reaches_machines() => Effect::Records,
        (None, Impact::Harmless) if spec.kind == Kind::Nothing => Effect::Records,
        (_, Impact::Harmless) => Effect::Changes,
        (_, Impact::Interrupts) => Effect::Interrupts,
        _ => Effect::Destroys(spec.part_of),
    }
}

/// True if the action repeats a restart that none of these machines has carried out, for the first time in this state.
fn repeats_restart(record: &HostRecord, action: &str, machines: &[MachineId], now: Timestamp) -> bool {
    if ![act::RESTART_HOST, act::RESTART_DPU].contains(&action) {
        return false;
    }
    let mut lines_in_state = record.actions.iter().filter(|line| line.state_version == record.life.version);
    let was_repeated = lines_in_state.any(|line| line.name == action && line.status == ActionStatus::Done);
    !was_repeated && machines.iter().all(|machine| has_missed_restart(record, machine, now))
}

/// True if the machine was told to restart a short while ago, and the log of its BMC does not show that restart.
fn has_missed_restart(record: &HostRecord, machine: &MachineId, now: Timestamp) -> bool {
    let is_host = *machine == record.host.id;
    let unverified = if is_host { rules::Bmc::restart_unverified } else { rules::Dpu::restart_unverified };
    record.finding(machine, unverified).is_some_and(|found| found.value == true)
        && record.finding(machine, FindingId::RESTART).is_some_and(|last| now.since(last.at) < REPEAT_WINDOW)
}
