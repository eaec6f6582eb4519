//! For which hosts in one state the controller changes what it remembers of a tenant. It follows `eval::tenancy`.

use std::sync::Arc;

use super::{
    behaviour::Behaviour,
    logic::{Atom, Bit, NO, YES},
    term::{Term, UNBOUND, Unknown, What},
};
use crate::ir::{
    harm::{condition::Condition, deed::ENDING_SYSTEM},
    pack::Retained,
    purpose::Purpose,
    site::STEP_RECORDS,
    snapshot::{Consent, Dpu, Instance},
    view::{BootTarget, TenantState},
};

/// The formulas of one state, for hosts that have an instance.
#[derive(Clone, Copy)]
pub(super) struct Signs {
    /// The rules treat the host as in use, if it has not failed.
    pub(super) shows_in_use: Bit,
    /// A boot on the tenant's network would start the tenant's system.
    pub(super) lets_system_start: Bit,
    /// An open request gives this consent.
    pub(super) requests: [(Consent, Bit); 2],
    /// The state's arms have neither counted anything nor ended the host's system.
    pub(super) is_untouched: Bit,
    /// The host is like one on offer: it awaits no first wipe, and has no installation of DPUs that could be restarted.
    pub(super) is_as_offered: Bit,
}

impl Signs {
    pub(super) fn of(behaviour: &Behaviour<'_>) -> Self {
        let logic = behaviour.of_host.logic;
        let meets = |condition| logic.meets(condition, behaviour.of_host.subject.pack, &behaviour.state.path);
        let is_state_of_use = meets(Condition::StateFor(Purpose::InUse));
        let is_with_tenant = logic.and(is_state_of_use, !logic.holds(Instance::deletion_requested));
        let boots = boots_for_tenant(behaviour);
        let has_ended_system = logic.any(ENDING_SYSTEM.iter().map(|action| meets(Condition::Done(action))));
        let wipes_new_hosts = !behaviour.of_host.subject.pack.views.boots.is_empty();
        let awaits_first_wipe = if wipes_new_hosts { logic.awaits_first_wipe() } else { NO };
        let restarts_installation =
            meets(Condition::AnyDpu(&[Dpu::reprovision_started, Dpu::reprovision_restart_requested]));
        Self {
            is_as_offered: logic.and(!awaits_first_wipe, !restarts_installation),
            shows_in_use: logic.any([is_state_of_use, boots, looks_ready(behaviour)]),
            lets_system_start: logic.or(is_with_tenant, boots),
            requests: Consent::GIVEN_BY.map(|(consent, requests)| (consent, meets(requests))),
            is_untouched: logic.and(!has_ended_system, !has_counted(behaviour)),
        }
    }
}

fn boots_for_tenant(behaviour: &Behaviour<'_>) -> Bit {
    let encoder = &behaviour.of_host;
    let logic = encoder.logic;
    let mut undecided = YES;
    let mut boots = NO;
    for line in &encoder.subject.pack.views.boots {
        let answer = encoder.guard(&line.guard, UNBOUND);
        if line.target != BootTarget::Discovery {
            boots = logic.or(boots, logic.and(undecided, answer.yes));
        }
        undecided = logic.and(undecided, answer.no);
    }
    boots
}

fn looks_ready(behaviour: &Behaviour<'_>) -> Bit {
    let encoder = &behaviour.of_host;
    let logic = encoder.logic;
    let mut undecided = YES;
    let mut ready = NO;
    for line in &encoder.subject.pack.views.tenant {
        let holds = encoder.guard(&line.guard, UNBOUND).yes;
        if matches!(line.state, TenantState::Ready | TenantState::Repairing) {
            ready = logic.or(ready, logic.and(undecided, holds));
        }
        undecided = logic.and(undecided, !holds);
    }
    ready
}

/// False for a counter by which no rule can tell what it has done in a state: that of a site's step, or a lasting one.
pub(super) fn shows_work(counter: &Retained) -> bool {
    !counter.for_good && !counter.name.starts_with(STEP_RECORDS)
}

/// Returns the hosts with a count in one of the counters that begin at zero in the state.
fn has_counted(behaviour: &Behaviour<'_>) -> Bit {
    let logic = behaviour.of_host.logic;
    let mut has_counted = NO;
    for counter in &behaviour.of_host.subject.pack.counters {
        let is_counted_here = behaviour.taken.iter().any(|taken| taken.arm.counts.contains(&counter.name));
        if is_counted_here && shows_work(counter) && !counter.is_kept_in(&behaviour.state.path) {
            let value = Term::Unknown(Unknown { dpu: None, what: What::Counter(Arc::clone(&counter.name)) });
            has_counted = logic.or(has_counted, logic.atom(Atom::AtLeast(value, 1)));
        }
    }
    has_counted
}
