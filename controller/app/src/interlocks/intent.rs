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
//! 2. The constructor settles the [`Deed`], the BMCs that are called, and whether the budget applies.
//! 3. The checks look the intent up in the host's journal, to tell whether a pass or a request is used up.

use std::time::Duration;

use fleet::{ActionStatus, FindingId, HostRecord};
use proto::MachineId;
use rules::{Action, Argument, BootTarget, Deed, Deeds, Impact, RuleSet, ScoutTask};
use types::Timestamp;

use crate::act::{self, ActionSpec, JournalEntry, Kind, Step};

/// A restart that did not happen may be repeated within this time without counting against the budget.
const REPEAT_WINDOW: Duration = Duration::from_secs(30 * 60);

/// One thing that the rules want to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Intent {
    /// An action's name, `boots` with its target, `hand-over`, `decommission` or `delete`.
    pub(crate) name: &'static str,
    pub(crate) deed: Deed,
    /// False if no machine is changed. Then only a harm holds the intent back.
    pub(super) changes_machines: bool,
    /// The machines whose BMCs are called. The interlock `machine` checks their identity.
    pub(crate) bmcs: Vec<MachineId>,
    /// False if the intent is exempt from the budget of interruptions.
    pub(crate) counts_against_budget: bool,
    /// The part of the decision that the intent belongs to, as the journal names it.
    step: String,
}

impl Intent {
    /// The name of a move that gives a host to its tenant.
    pub(super) const HAND_OVER: &'static str = "hand-over";
    /// The name of the action that locks a host.
    pub(super) const LOCKDOWN: &'static str = "redfish.enable_lockdown";

    /// Describes an action in one step of a decision.
    pub(crate) fn action(
        record: &HostRecord,
        deeds: &Deeds<'_>,
        spec: &ActionSpec,
        action: &Action,
        step: &Step,
        now: Timestamp,
    ) -> Self {
        let mut deed = deeds.of_action(action, spec.impact);
        if deed == Deed::RemovesForeignReport && !has_report(record, action) {
            deed = Deed::Harmless;
        }
        let changes_machines = match spec.kind {
            _ if matches!(deed, Deed::Interrupts | Deed::Destroys) => true,
            Kind::Rows(rows) => rows.reaches_machines(),
            Kind::Nothing => false,
            Kind::Bmc(_) | Kind::BmcThenRows(..) | Kind::Service => true,
        };
        let bmcs = match spec.kind {
            Kind::Bmc(remote) | Kind::BmcThenRows(remote, _) => remote.machines(record, action),
            // The service calls the BMCs that its work order names.
            Kind::Service if deed != Deed::Harmless => act::machines(record, action),
            Kind::Service | Kind::Rows(_) | Kind::Nothing => Vec::new(),
        };
        let counts_against_budget = step.is_move() || !repeats_restart(record, spec.name, &bmcs, now);
        Self { name: spec.name, deed, changes_machines, bmcs, counts_against_budget, step: step.to_string() }
    }

    /// Describes a work order that a service takes. The order was counted against the budget when it was offered.
    pub(crate) fn order(rules: &RuleSet, spec: &ActionSpec) -> Self {
        Self::new(spec.name, Deed::of_work(rules, spec.name, spec.impact))
    }

    /// Describes an order for the discovery image.
    pub(crate) fn image_task(rules: &RuleSet, task: ScoutTask) -> Option<Self> {
        act::spec_of_task(task).map(|spec| Self::order(rules, spec))
    }

    /// Describes a boot script. A boot from the host's own disk changes nothing.
    pub(crate) fn boot(target: BootTarget) -> Self {
        let name = match target {
            BootTarget::Discovery => "boots discovery",
            BootTarget::Installer => "boots installer",
            BootTarget::Disk => "boots disk",
        };
        Self { changes_machines: target != BootTarget::Disk, ..Self::new(name, Deed::of_boot(target)) }
    }

    /// Describes a move to the host's tenant, or out of the site.
    pub(crate) fn movement(deed: Deed) -> Self {
        let name = match deed {
            Deed::Deletes => "delete",
            Deed::Decommissions => "decommission",
            _ => Self::HAND_OVER,
        };
        Self { changes_machines: false, ..Self::new(name, deed) }
    }

    /// Describes an action as a step out of the site, beside what else it does.
    pub(crate) fn decommissioning_by(action: &Self) -> Self {
        Self { deed: Deed::Decommissions, ..action.clone() }
    }

    /// Describes the deletion of the host's records.
    pub(crate) fn deletion() -> Self {
        Self::new("delete", Deed::Deletes)
    }

    /// Describes the lockdown that the controller restores by itself after an action has opened it.
    pub(crate) fn relock(record: &HostRecord) -> Self {
        Self { bmcs: vec![record.host.id.clone()], ..Self::new(Self::LOCKDOWN, Deed::Harmless) }
    }

    fn new(name: &'static str, deed: Deed) -> Self {
        Self { name, deed, changes_machines: true, bmcs: Vec::new(), counts_against_budget: false, step: String::new() }
    }

    /// True if the intent needs a request on a tenant's host in any state. The budget of interruptions never covers it.
    pub(crate) fn needs_request(&self) -> bool {
        matches!(
            self.deed,
            Deed::Opens
                | Deed::SetsUp
                | Deed::InstallsDpus
                | Deed::Destroys
                | Deed::LeavesTenantNetwork { .. }
                | Deed::Releases
                | Deed::Decommissions
                | Deed::Deletes
        )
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
        done.filter(move |line| line.name == self.name || (self.deed == Deed::Interrupts && interrupts(&line.name)))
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

/// True if a machine that the action is for has a health report of the action's `source`.
fn has_report(record: &HostRecord, action: &Action) -> bool {
    let Some(Argument::Text(source)) = action.args.get("source") else { return false };
    let machines = act::machines(record, action);
    let mut reports = machines.iter().filter_map(|machine| record.health.get(machine)).flatten();
    reports.any(|stored| stored.report.source == **source)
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
