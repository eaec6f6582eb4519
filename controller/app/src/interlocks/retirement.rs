//! Says what *retires* a host, and when that needs no budget. This is the interlock `fleet`.
//!
//! **Invariant.** What cannot be undone on a host was requested, let through by an operator, or counted against the
//! site's budget. A host counts once, however many steps its retirement has.
//!
//! **The failure that this prevents.** A rule that matches no host today can match every free host tomorrow, and
//! decommission them all, or turn them all off.

use std::time::Duration;

use fleet::{
    Finding, FindingId, HostRecord, RequestKind, TypedFinding,
    declared::{End, Repair, Stored, Times},
};
use rules::{Action, Argument, Decision, Deed, Deeds, Purpose, RuleSet, StatePath};
use serde::{Deserialize, Serialize};
use types::Timestamp;

use crate::act::{self, Rows};

/// These actions destroy a host's settings. That is ordinary work after a tenant or a former owner, and only then.
const FACTORY_RESETS: [&str; 2] = ["redfish.host_bmc_factory_reset", "redfish.reset_uefi_settings"];

/// An unused pass expires after this time, so that it cannot let a later mistake through.
const PASS_VALIDITY: Duration = Duration::from_secs(3600);

/// The stored permission to retire a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Retirement {
    /// An operator has let this step through, and the host has not taken it yet.
    Passed { step: String },
    /// The retirement began when the version of the host's state had this number.
    Begun { state_version: u64 },
}

impl Retirement {
    /// The finding that stores the permission.
    pub(super) const FINDING: TypedFinding<Self> = TypedFinding::declare(
        Stored::plain(FindingId::RETIREMENT),
        Repair::Discard("the host's retirement may need a pass"),
        Times::None,
        End::Machine,
    );

    /// The name of the step by which the rules turn a host off for good.
    pub(crate) const POWER_OFF: &'static str = "power-off";

    /// True if the decision turns the host off until an operator turns it on.
    pub(crate) fn turns_off(decision: &Decision) -> bool {
        let rows = |action: &Action| act::spec(&action.name)?.rows();
        actions(decision).into_iter().any(|action| rows(action) == Some(Rows::RequestPowerOff))
    }

    /// Returns the stored form.
    pub(crate) fn finding(&self, now: Timestamp) -> Finding {
        Self::FINDING.finding(self, now)
    }

    /// Returns the name of the step by which a decision retires the host, if it has one.
    pub(crate) fn step_in(decision: &Decision, record: &HostRecord, rules: &RuleSet) -> Option<&'static str> {
        let to = match decision {
            Decision::Delete(_) => return Some("delete"),
            Decision::Go(go) => Some(&go.to),
            Decision::Wait(_) | Decision::Error(_) => None,
        };
        // The host's own state is left out here, because `is_under_way` judges it.
        let no_state = StatePath::from("");
        let deeds = Deeds::new(rules, &no_state, to, &[]);
        match deeds.of_moves().first() {
            Some((Deed::Deletes, _)) => return Some("delete"),
            Some((Deed::Decommissions, _)) => return Some("decommission"),
            _ => {}
        }
        // Rules can rename the states of a requested decommissioning, but they have to end the request.
        if serves(decision, RequestKind::Decommission) && record.request(RequestKind::Decommission).is_some() {
            return Some("decommission");
        }
        let actions = actions(decision);
        if let Some(action) = actions.iter().find(|action| deeds.decommissions_by(action)) {
            return act::spec(&action.name).map(|spec| spec.name);
        }
        let is_new = record.finding(&record.host.id, rules::Host::is_new).is_some();
        if record.instance.is_some() || record.is_cleaning_due() || is_new {
            return None;
        }
        // A reset installs the DPUs anew. Rules may do that to recover a host that is out of service.
        let is_needless =
            record.request(RequestKind::Reset).is_none() && rules.is_for(Purpose::Free, &record.life.state);
        if is_needless && serves(decision, RequestKind::Reset) {
            return Some("reset");
        }
        FACTORY_RESETS.into_iter().find(|name| actions.iter().any(|action| *action.name == **name))
    }

    /// True if nothing has to be counted or stored for the host any more. The state counts for the hosts whose
    /// decommissioning an earlier release has begun.
    pub(crate) fn is_under_way(record: &HostRecord, rules: &RuleSet) -> bool {
        record.request(RequestKind::ForceDelete).is_some()
            || is_decommissioning(rules, &record.life.state)
            || Self::FINDING.of(record).is_some_and(|found| matches!(found.value, Self::Begun { .. }))
    }

    /// True if an operator has requested the host's decommissioning, or has let this step through.
    pub(crate) fn is_asked_for(record: &HostRecord, step: &str, now: Timestamp) -> bool {
        let pass = Self::Passed { step: step.to_owned() };
        record.request(RequestKind::Decommission).is_some()
            || Self::FINDING.of(record).is_some_and(|found| found.value == pass && now.since(found.at) < PASS_VALIDITY)
    }

    /// True if a host whose retirement had begun is back in service, so that another one would count again.
    pub(crate) fn has_ended(record: &HostRecord, rules: &RuleSet) -> bool {
        let Some(Self::Begun { state_version }) = Self::FINDING.of(record).map(|found| found.value) else {
            return false;
        };
        let state = &record.life.state;
        let is_in_service = rules.is_for(Purpose::Free, state) || rules.is_for(Purpose::InUse, state);
        is_in_service && state_version != record.life.version.number()
    }
}

/// A state for free hosts never counts, whatever else a pack declares of it.
fn is_decommissioning(rules: &RuleSet, state: &StatePath) -> bool {
    rules.is_for(Purpose::Decommissioning, state) && !rules.is_for(Purpose::Free, state)
}

/// True if the decision is a move that ends a request of this kind.
fn serves(decision: &Decision, kind: RequestKind) -> bool {
    let Decision::Go(go) = decision else { return false };
    go.actions.iter().any(|action| match act::spec(&action.name).and_then(|spec| spec.rows()) {
        Some(Rows::BeginDecommissioning) => kind == RequestKind::Decommission,
        Some(Rows::ClearNamedRequest) => action.args.get("kind") == Some(&Argument::Text(kind.to_string().into())),
        _ => false,
    })
}

fn actions(decision: &Decision) -> Vec<&Action> {
    match decision {
        Decision::Go(go) => go.actions.iter().chain(go.dpus.iter().flat_map(|dpu| &dpu.actions)).collect(),
        Decision::Wait(wait) => wait.actions.iter().chain(wait.dpus.iter().flat_map(|dpu| &dpu.actions)).collect(),
        Decision::Delete(delete) => delete.actions.iter().collect(),
        Decision::Error(_) => Vec::new(),
    }
}
