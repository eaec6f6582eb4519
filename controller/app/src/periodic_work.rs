//! Tells periodic work from the other moves of a free host. Pure.
//!
//! Periodic work falls due on many hosts at once, like a rotation of old passwords. It waits for its turn, and its host
//! can be rented meanwhile. That would be wrong for a move that takes a faulty host away from tenants. So a move is
//! periodic if a step with `.every` asks for it. Any other is periodic only if its arm has read that the time has come,
//! and nothing that could mean a fault or a request.

use rules::{Decision, Explanation, FactSeen, Purpose, RuleSet, Snapshot, StateKind, StatePath};

/// The rules' limit for the share of a type's free hosts that stays on offer.
pub(crate) const PERCENT_FREE: &str = "percent_free_during_updates";

/// What a fact says about the reason for a move.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Sign {
    /// Something has grown old, or was never set.
    Age,
    /// It is a certain time of the day or week.
    Clock,
    /// The fact only selects hosts, or says that nothing is requested or wrong.
    Selection,
    /// The fact may mean a fault or a request.
    Urgency,
}

impl Sign {
    fn of(fact: &FactSeen) -> Self {
        let value = fact.value.trim_matches('"');
        let (area, name) = fact.name.split_once(['.', '(']).unwrap_or_default();
        match (area, name) {
            ("state", "elapsed")
            | ("action_age", _)
            | ("credentials", "bmc_age" | "host_uefi_age" | "dpu_uefi_age")
            | ("updates", "host_outdated" | "dpus_outdated") => Self::Age,
            ("host", "bios_password_set") if value == "false" => Self::Age,
            ("site", "local_time" | "weekday") => Self::Clock,
            ("site" | "state" | "instance" | "dpus", _)
            | ("host", "name" | "labels" | "model" | "rack" | "instance_type" | "reserved_for" | "bios_password_set")
            | ("hardware", "model" | "sku")
            | ("bmc", "vendor") => Self::Selection,
            ("credentials", _) if value != "due" => Self::Selection,
            ("requests", _) | ("host", "cleaning_due" | "quarantined") if value == "false" => Self::Selection,
            ("counter", name) if name.starts_with(rules::STEP_RECORDS) => Self::Selection,
            ("sensors", _) if value == "[]" => Self::Selection,
            _ if fact.has_found_no_alert() => Self::Selection,
            _ => Self::Urgency,
        }
    }
}

/// Periodic work that is due on a free host.
pub(crate) struct PeriodicWork {
    /// The state in which the work begins.
    pub(crate) state: StatePath,
    /// What the rules decide without any periodic work.
    pub(crate) otherwise: Explanation,
    /// The work's arm reads the clock, so the site's window does not apply.
    has_own_window: bool,
    /// A step with `.every` asks for it.
    pub(crate) is_declared: bool,
}

impl PeriodicWork {
    /// Returns the periodic work that a decision begins, if it does.
    pub(crate) fn begun_by(decision: &Decision, rules: &RuleSet, snapshot: &Snapshot) -> Option<Self> {
        let Decision::Go(go) = decision else { return None };
        if snapshot.instance.present || !rules.is_for(Purpose::Free, &snapshot.state.path) {
            return None;
        }
        let mut has_own_window = None;
        let otherwise = rules.explain_past(snapshot, &mut |decision, facts| {
            if !is_periodic(rules, snapshot, decision, facts) {
                return false;
            }
            has_own_window.get_or_insert(facts.iter().any(|fact| Sign::of(fact) == Sign::Clock));
            true
        });
        Some(Self { state: go.to.clone(), otherwise, has_own_window: has_own_window?, is_declared: is_declared(go) })
    }

    /// True if the work may begin at this time. A pack can have any window, so this asks whether its rules would begin
    /// an automatic update now. A pack without automatic updates has no window.
    pub(crate) fn is_in_window(&self, rules: &RuleSet, snapshot: &Snapshot) -> bool {
        if self.has_own_window || !rules.state_reads(&snapshot.state.path, rules::Updates::host_may_begin.name()) {
            return true;
        }
        let mut offered = snapshot.clone();
        offered.updates.host_may_begin = true;
        let explained =
            rules.explain_past(&offered, &mut |decision, facts| is_periodic(rules, snapshot, decision, facts));
        match explained.decision {
            Decision::Wait(wait) => !wait.actions.is_empty(),
            Decision::Go(_) => true,
            Decision::Delete(_) | Decision::Error(_) => false,
        }
    }
}

/// True if a free host's move, whose arm has read these facts, begins periodic work.
pub(crate) fn is_periodic(rules: &RuleSet, snapshot: &Snapshot, decision: &Decision, facts: &[FactSeen]) -> bool {
    let Decision::Go(go) = decision else { return false };
    let has = |sign| facts.iter().any(|fact| Sign::of(fact) == sign);
    let looks_periodic = || (has(Sign::Age) || has(Sign::Clock)) && !has(Sign::Urgency);
    (is_declared(go) || looks_periodic()) && is_state_of_work(rules, snapshot, &go.to)
}

fn is_declared(go: &rules::Go) -> bool {
    go.actions.iter().any(|action| rules::is_step_run(&action.name))
}

/// False for a state in which a host is offered, set aside or taken out of the site.
fn is_state_of_work(rules: &RuleSet, snapshot: &Snapshot, state: &StatePath) -> bool {
    let has_other_purpose = [Purpose::Free, Purpose::Failed].into_iter().any(|purpose| rules.is_for(purpose, state));
    if has_other_purpose || rules.state_kind(state) != Some(StateKind::Normal) || rules.is_ending(state) {
        return false;
    }
    // An alert can suspend the time limits of a host, so the question is asked for one without alerts.
    let mut plain_host = Snapshot { site: snapshot.site.clone(), ..Snapshot::default() };
    plain_host.state.path = state.clone();
    rules.sla(&plain_host).is_some()
}

/// Returns the share of a type's free hosts that stays on offer. Rules without that limit keep none.
pub(crate) fn percent_free(rules: &RuleSet) -> usize {
    let limit = rules.limits().find(|(name, _)| *name == PERCENT_FREE);
    limit.and_then(|(_, percent)| usize::try_from(percent).ok()).unwrap_or_default()
}

/// Returns how many of a type's free hosts may be worked on at a time. The share that stays is rounded down, so that even
/// a single host gets its turn.
pub(crate) fn room(free_hosts: usize, percent_free: usize) -> usize {
    free_hosts - free_hosts * percent_free.min(100) / 100
}
