//! What steps and calls of actions are once their names are resolved, and before they become arms.

use std::sync::Arc;

use crate::ir::{decision::Action, diagnostic::Place, guard::Guard, pack::ComputedArgument};

/// Actions in the order in which they are called, and those of their arguments that depend on the host.
#[derive(Clone, Default)]
pub(super) struct Calls {
    pub(super) actions: Vec<Action>,
    pub(super) computed: Vec<ComputedArgument>,
}

/// A step with its names resolved and its guards lowered.
pub(crate) struct Step {
    pub(super) name: Arc<str>,
    pub(super) place: Place,
    /// The name of its place.
    pub(super) at: Arc<str>,
    pub(super) record: Arc<str>,
    /// It holds for the hosts that the step is for.
    pub(super) applies: Guard,
    pub(super) repeats: bool,
    /// It runs beside the host's own decision, and holds nothing up.
    pub(super) is_aside: bool,
    /// It counts each time that a host comes to its place, so it does not wait for the other steps there.
    pub(super) counts_each_arrival: bool,
    /// It runs again when so many seconds have passed since its last run.
    pub(super) every: Option<i64>,
    /// Why what it asks for may interrupt a tenant.
    pub(super) may_interrupt: Option<Arc<str>>,
    /// None of its conditions reads a value that the site's settings can change.
    pub(super) is_lintable: bool,
    pub(super) work: Work,
}

/// What a step does.
pub(super) enum Work {
    Waits(Waiting),
    Asks { what: Arc<str>, times: i64, reason: Option<Arc<str>> },
    Counts(Arc<str>),
}

/// How a step waits.
pub(super) struct Waiting {
    /// What `explain` shows, with the step's name and limit.
    pub(super) reason: Arc<str>,
    pub(super) limit: i64,
    pub(super) order: Option<Calls>,
    /// Only the step's `passes_when` ends the wait, and not its work order.
    pub(super) has_condition: bool,
    /// That condition, if the step is over for good once it has held.
    pub(super) lasting_condition: Option<Guard>,
    /// Its work order interrupts or destroys, so the step does not end while a service may be at it.
    pub(super) orders_harm: bool,
    pub(super) passes_at_limit: bool,
}
