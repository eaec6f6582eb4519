//! What rules can make happen to a host, and whether the real evaluator makes it happen to a given one.

use std::sync::Arc;

use crate::{
    eval::RuleSet,
    ir::{
        decision::{Action, Decision, DpuStep, OnFailure},
        expr::{Query, ReportRef},
        invariant::Invariant,
        pack::Pack,
        purpose::Purpose,
        signature::Impact,
        site::step_of_record,
        snapshot::{Instance, Snapshot},
        view::{BootTarget, ConsoleUse, Prevented, ScoutTask},
    },
};

/// The controller's class of an action, or of a task of the discovery image such as `scout.clean`.
pub type ImpactOf = fn(&str) -> Impact;

/// A pack can declare an action as worse than the controller does.
pub(super) fn impact(pack: &Pack, of: ImpactOf, action: &str) -> Impact {
    of(action).max(pack.declared_impact(action))
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Effect {
    /// An action, or a task of the discovery image.
    Does(Arc<str>),
    Deletes,
    Boots(&'static str),
    /// A tenant can get it.
    Allocatable,
    /// The host stays, although its instance's release or restart is requested.
    HoldsUp,
    Enters(Arc<str>),
    /// No alert prevents this.
    Allows(&'static str),
    TenantSees(&'static str),
    /// The report that hosts are judged by has an alert of this probe, or with this classification.
    Alert(Option<Arc<str>>, Option<Arc<str>>),
    Console(&'static str),
    Infiniband(bool),
    /// All of a decision but its reason, in words that only tell decisions apart.
    Decides(String),
}

impl Effect {
    pub(super) fn boots(target: BootTarget) -> Self {
        Self::Boots(target.name())
    }

    /// True if arms decide on it, and not lines such as `boots` or `scout_task`.
    pub(super) fn is_of_arms(&self) -> bool {
        match self {
            Self::Does(action) => ScoutTask::ALL.iter().all(|task| task.action() != **action),
            Self::Deletes | Self::Allocatable | Self::HoldsUp | Self::Enters(_) | Self::Decides(_) => true,
            _ => false,
        }
    }

    /// After "can".
    pub(super) fn describe(&self) -> String {
        match self {
            Self::Does(action) => match step_of_record(action) {
                Some(step) => format!("run the step `{step}`"),
                None => format!("do {action}"),
            },
            Self::HoldsUp => "hold up a tenant's release or restart".to_owned(),
            Self::Deletes => "delete a host".to_owned(),
            Self::Boots(target) => format!("boot {target}"),
            Self::Allocatable => "offer a host to tenants".to_owned(),
            Self::Enters(state) => format!("go to {state}"),
            Self::Allows(what) => format!("allow {what}"),
            Self::TenantSees(state) => format!("show a tenant {state}"),
            Self::Alert(Some(probe), _) => format!("raise {probe}"),
            Self::Alert(None, class) => format!("have an alert with {}", class.as_deref().unwrap_or_default()),
            Self::Console(what) => format!("allow the console's use `{what}`"),
            Self::Infiniband(true) => "put a host into its InfiniBand partitions".to_owned(),
            Self::Infiniband(false) => "take a host out of its InfiniBand partitions".to_owned(),
            Self::Decides(_) => "decide otherwise".to_owned(),
        }
    }

    /// Whether the real evaluator makes it happen to a host. [`Self::Decides`] is seen only by comparing decisions.
    pub(super) fn happens(&self, rules: &RuleSet, host: &Snapshot) -> bool {
        match self {
            Self::Does(name) => {
                let machines = std::iter::once(None).chain(host.dpus.iter().map(|dpu| Some(dpu.id.as_str())));
                actions(&rules.decision(host)).any(|action| action.name == *name)
                    || machines.filter_map(|dpu| rules.scout_task(host, dpu)).any(|task| task.action() == **name)
            }
            Self::Deletes => matches!(rules.decision(host), Decision::Delete(_)),
            Self::Boots(target) => rules.boots(host).is_some_and(|choice| choice.target.name() == *target),
            Self::Allocatable => rules.offers(host),
            Self::HoldsUp => {
                let awaits_restart = host.instance.reboot_requested && rules.is_for(Purpose::InUse, &host.state.path);
                host.instance.present
                    && (host.instance.deletion_requested || awaits_restart)
                    && matches!(rules.decision(host), Decision::Wait(_) | Decision::Error(_))
            }
            Self::Enters(state) => {
                let decision = rules.decision(host);
                matches!(&decision, Decision::Go(go) if go.to.as_str() == &**state)
                    || steps(&decision).iter().any(|step| step.to.as_ref().is_some_and(|to| to.as_str() == &**state))
                    || actions(&decision)
                        .any(|action| matches!(&action.on_failure, OnFailure::Go(to) if to.as_str() == &**state))
            }
            Self::Allows(what) => {
                Prevented::ALL.into_iter().any(|one| one.name() == *what && rules.prevented_by(one, host).is_none())
            }
            Self::TenantSees(state) => rules.tenant_sees(host).0.name() == *state,
            Self::Alert(probe, class) => rules.views.judged_by.is_some_and(|report| {
                let query = Query::Has { probe: probe.clone(), class: class.clone() };
                rules.reports.ask(ReportRef { report, dpu: None }, &query, &rules.env(host)) == Ok(true.into())
            }),
            Self::Console(what) => {
                ConsoleUse::ALL.into_iter().any(|one| one.name() == *what && rules.console_allows(one, host))
            }
            Self::Infiniband(is_member) => rules.is_infiniband_member(host) == Some(*is_member),
            Self::Decides(_) => false,
        }
    }
}

/// True if an invariant reads `instance.tenant`. For `allocates`, it then speaks of the host with that tenant's instance.
pub(super) fn names_tenant(invariant: &Invariant) -> bool {
    invariant.conditions.iter().flat_map(|(guard, _)| &guard.reads.facts).any(|fact| fact.id == Instance::tenant)
}

fn steps(decision: &Decision) -> &[DpuStep] {
    match decision {
        Decision::Go(go) => &go.dpus,
        Decision::Wait(wait) => &wait.dpus,
        Decision::Error(_) | Decision::Delete(_) => &[],
    }
}

fn actions(decision: &Decision) -> impl Iterator<Item = &Action> {
    decision.own_actions().iter().chain(steps(decision).iter().flat_map(|step| &step.actions))
}

/// A decision without what only words it.
pub(super) fn unworded(mut decision: Decision) -> Option<Decision> {
    match &mut decision {
        Decision::Go(go) => go.dpus.iter_mut().for_each(|step| step.reason = None),
        Decision::Wait(wait) => {
            (wait.reason, wait.gate, wait.recheck_after) = ("".into(), None, None);
            wait.dpus.retain(|step| !step.actions.is_empty() || step.counters.is_some());
            wait.dpus.iter_mut().for_each(|step| step.reason = None);
        }
        Decision::Error(_) => return None,
        Decision::Delete(_) => {}
    }
    Some(decision)
}
