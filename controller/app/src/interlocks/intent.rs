//! What the rules want to do to a host, by its effect on a tenant. Pure.

use std::time::Duration;

use fleet::{ActionStatus, FindingId, HostRecord};
use proto::MachineId;
use rules::{Action, BootTarget, Impact, RuleSet, ScoutTask};
use types::Timestamp;

use crate::act::{self, ActionSpec, JournalEntry, Kind, Rows, Step, Work};

/// How long after a restart its repetition still belongs to it.
const REPEAT_WINDOW: Duration = Duration::from_secs(30 * 60);

/// What an intent would do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    /// It changes only the site's records.
    Records,
    /// It changes a machine, and no tenant notices.
    Changes,
    /// It puts the host on its tenant's network.
    HandsOver,
    Interrupts,
    BootsDiscovery,
    BootsInstaller,
    /// It destroys, as a part of this work.
    Destroys(Work),
    /// It ends the instance.
    Releases,
    /// It deletes the host, with its instance.
    Deletes,
}

impl Effect {
    /// Whether a tenant must have asked for it, however few others it hits.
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
    /// The machines whose BMCs get it.
    pub(crate) bmcs: Vec<MachineId>,
    /// Whether it counts against the budget if nobody has requested it.
    pub(crate) counts: bool,
    /// The part of the decision that it belongs to, as the journal names it.
    step: String,
}

impl Intent {
    /// An action for its machines, as a part of a decision.
    pub(crate) fn action(
        record: &HostRecord,
        rules: &RuleSet,
        spec: &ActionSpec,
        (action, step): (&Action, &Step),
        now: Timestamp,
    ) -> Self {
        let effect = effect(spec, rules);
        let bmcs = match spec.kind {
            Kind::Bmc(remote) | Kind::BmcThenRows(remote, _) => remote.machines(record, action),
            // Its order names the BMCs.
            Kind::Service if effect != Effect::Changes => act::machines(record, action),
            Kind::Service | Kind::Rows(_) | Kind::Nothing => Vec::new(),
        };
        let counts = step.is_move() || !repeats_restart(record, spec.name, &bmcs, now);
        Self { name: spec.name, effect, bmcs, counts, step: step.to_string() }
    }

    /// An order that is taken. It was counted when it was offered.
    pub(crate) fn order(rules: &RuleSet, spec: &ActionSpec) -> Self {
        Self::new(spec.name, effect(spec, rules))
    }

    /// An order for the discovery image.
    pub(crate) fn image_task(rules: &RuleSet, task: ScoutTask) -> Option<Self> {
        act::spec_of_task(task).map(|spec| Self::order(rules, spec))
    }

    /// A boot script; `None` for the host's own disk.
    pub(crate) fn boot(target: BootTarget) -> Option<Self> {
        match target {
            BootTarget::Discovery => Some(Self::new("boots discovery", Effect::BootsDiscovery)),
            BootTarget::Installer => Some(Self::new("boots installer", Effect::BootsInstaller)),
            BootTarget::Disk => None,
        }
    }

    /// The deletion of the host's records.
    pub(crate) fn deletion() -> Self {
        Self::new("delete", Effect::Deletes)
    }

    /// The lock that the controller restores by itself.
    pub(crate) fn relock(record: &HostRecord) -> Self {
        Self { bmcs: vec![record.host.id.clone()], ..Self::new("redfish.enable_lockdown", Effect::Changes) }
    }

    fn new(name: &'static str, effect: Effect) -> Self {
        Self { name, effect, bmcs: Vec::new(), counts: false, step: String::new() }
    }

    /// The journal's lines of it, and for an interruption of all others, that were done since a time.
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

    /// Whether there is such a line.
    pub(super) fn is_done_since(&self, record: &HostRecord, at: Timestamp) -> bool {
        self.done_since(record, at).next().is_some()
    }

    /// Whether a journal line is of the same action in the same kind of decision.
    pub(super) fn is_like(&self, line: &fleet::Action) -> bool {
        line.name == self.name && JournalEntry::of(line).step == self.step
    }
}

/// A pack can declare an action as worse than the table does, never as milder.
fn effect(spec: &ActionSpec, rules: &RuleSet) -> Effect {
    match (spec.rows(), spec.impact.max(rules.declared_impact(spec.name))) {
        (Some(Rows::ReleaseInstance), _) => Effect::Releases,
        (Some(Rows::UseTenantNetwork), _) => Effect::HandsOver,
        (Some(rows), Impact::Harmless) if !rows.reaches_machines() => Effect::Records,
        (None, Impact::Harmless) if spec.kind == Kind::Nothing => Effect::Records,
        (_, Impact::Harmless) => Effect::Changes,
        (_, Impact::Interrupts) => Effect::Interrupts,
        _ => Effect::Destroys(spec.part_of),
    }
}

/// Whether it is the first repetition of a recent restart that the logs of these machines' BMCs do not show.
fn repeats_restart(record: &HostRecord, action: &str, machines: &[MachineId], now: Timestamp) -> bool {
    let is_missing = |machine: &MachineId| {
        let of_host = *machine == record.host.id;
        let unverified = if of_host { rules::Bmc::restart_unverified } else { rules::Dpu::restart_unverified };
        record.finding(machine, unverified).is_some_and(|found| found.value == true)
            && record.finding(machine, FindingId::RESTART).is_some_and(|last| now.since(last.at) < REPEAT_WINDOW)
    };
    let mut of_visit = record.actions.iter().filter(|line| line.state_version == record.life.version);
    [act::RESTART_HOST, act::RESTART_DPU].contains(&action)
        && machines.iter().all(is_missing)
        && !of_visit.any(|line| line.name == action && line.status == ActionStatus::Done)
}
