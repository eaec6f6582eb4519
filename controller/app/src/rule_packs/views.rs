//! How two packs differ for a host in all that they decide beside its next step. Pure; for dry runs, replays and
//! canaries.

use std::collections::HashMap;

use rules::{BootTarget, Place, Prevented, RuleSet, Snapshot, StateKind, StatePath, TenantState};

use super::{
    availability::obstacle,
    difference::{Aspect, Changed},
};
use crate::facts;

/// What a pack says of one aspect of a host.
struct View {
    /// Two packs differ if this does.
    answer: String,
    /// The line or the alert that leads to it; may be empty.
    why: String,
}

impl View {
    fn new(answer: impl Into<String>, why: Option<String>) -> Self {
        Self { answer: answer.into(), why: why.unwrap_or_default() }
    }
}

/// `None` if the aspect does not apply to the host.
type Ask = fn(&RuleSet, &Snapshot) -> Option<View>;

const VIEWS: [(Aspect, Ask); 6] = [
    (Aspect::Boots, boots),
    (Aspect::ImageTask, image_task),
    (Aspect::Allocatable, allocatable),
    (Aspect::TenantSees, tenant_sees),
    (Aspect::Release, release),
    (Aspect::Attention, attention),
];

/// One change for each aspect in which the packs differ. None for a state that one of them lacks.
pub(super) fn view_changes(host: &str, snapshot: &Snapshot, former: &RuleSet, new: &RuleSet) -> Vec<Changed> {
    changes_between(host, Side { rules: former, snapshot }, Side { rules: new, snapshot })
}

/// One side of a comparison: rules, and a host as they see it.
#[derive(Clone, Copy)]
pub(super) struct Side<'a> {
    pub(super) rules: &'a RuleSet,
    pub(super) snapshot: &'a Snapshot,
}

/// Returns the [`view_changes`] for a host that the two sides may see with other switches.
pub(super) fn changes_between(host: &str, former: Side<'_>, new: Side<'_>) -> Vec<Changed> {
    let snapshot = new.snapshot;
    let state = &snapshot.state.path;
    if !former.rules.has_state(state) || !new.rules.has_state(state) {
        return Vec::new();
    }
    let change = |(aspect, ask): (Aspect, Ask)| {
        let before = ask(former.rules, former.snapshot)?;
        let after = ask(new.rules, snapshot)?;
        (before.answer != after.answer).then(|| Changed {
            host: host.to_owned(),
            state: state.to_string(),
            before: before.answer,
            after: after.answer,
            why: match (after.why.is_empty(), before.why.is_empty()) {
                (true, false) => format!("this reason is gone: {}", before.why),
                _ => after.why,
            },
            aspect,
            has_tenant: snapshot.instance.present,
        })
    };
    VIEWS.into_iter().filter_map(change).collect()
}

/// The details that a tenant reads before and after, if only they differ.
pub(super) fn reworded_detail(snapshot: &Snapshot, former: &RuleSet, new: &RuleSet) -> Option<(String, String)> {
    if !snapshot.instance.present {
        return None;
    }
    let ((state, detail), (new_state, new_detail)) = (former.tenant_sees(snapshot), new.tenant_sees(snapshot));
    (state == new_state && detail != new_detail).then(|| (detail.to_owned(), new_detail.to_owned()))
}

/// The states in which former packs cannot differ from one new pack in any view, by the former one's hash. Most edits
/// leave most states alone, and their hosts need no comparison.
#[derive(Debug, Default)]
pub(super) struct AlikeStates(HashMap<(String, StatePath), bool>);

impl AlikeStates {
    pub(super) fn has(&mut self, state: &StatePath, former: &RuleSet, new: &RuleSet) -> bool {
        *self.0.entry((former.hash().to_owned(), state.clone())).or_insert_with(|| former.holds_alike(new, state))
    }
}

fn line(place: &Place, verb: &str) -> String {
    format!("{}:{}: {verb}", place.file, place.line)
}

/// Under a pack without `boots` lines the boot service sends hosts on to their disks. Without the service the lines
/// are compared only with other lines: they count once it is turned on, which has no dry run.
fn boots(rules: &RuleSet, snapshot: &Snapshot) -> Option<View> {
    if !rules.declares_boots() {
        return snapshot.site.boot_service.then(|| View::new(BootTarget::Disk.name(), None));
    }
    Some(match rules.boots(snapshot) {
        Some(choice) => View::new(choice.target.name(), Some(line(&choice.at, "boots"))),
        None => View::new("nothing", None),
    })
}

fn image_task(rules: &RuleSet, snapshot: &Snapshot) -> Option<View> {
    let (mut tasks, mut lines) = (Vec::new(), Vec::new());
    for dpu in std::iter::once(None).chain(snapshot.dpus.iter().map(Some)) {
        let id = dpu.map(|dpu| dpu.id.as_str());
        let Some(task) = rules.scout_task(snapshot, id) else { continue };
        tasks.push(dpu.map_or_else(|| task.name().to_owned(), |dpu| format!("{} on DPU {}", task.name(), dpu.name)));
        lines.extend(rules.scout_task_at(snapshot, id).map(|place| line(place, "scout_task")));
    }
    lines.dedup();
    Some(if tasks.is_empty() { View::new("none", None) } else { View::new(tasks.join(", "), Some(lines.join(", "))) })
}

fn allocatable(rules: &RuleSet, snapshot: &Snapshot) -> Option<View> {
    let why = (!snapshot.instance.present).then(|| obstacle(rules, snapshot))?;
    Some(View::new(if why.is_some() { "no" } else { "yes" }, why))
}

/// An alert that prevents readiness keeps the instance's configuration pending, whatever its line says.
fn tenant_sees(rules: &RuleSet, snapshot: &Snapshot) -> Option<View> {
    let (state, _) = snapshot.instance.present.then(|| rules.tenant_sees(snapshot))?;
    let Some(alert) = preventing(Prevented::Readiness, rules, snapshot) else {
        return Some(View::new(state.name(), rules.tenant_sees_at(snapshot).map(|place| line(place, "tenant_sees"))));
    };
    let is_up = matches!(state, TenantState::Ready | TenantState::Repairing);
    let shown = if is_up { TenantState::Configuring } else { state };
    Some(View::new(format!("{} (not healthy)", shown.name()), Some(alert)))
}

fn release(rules: &RuleSet, snapshot: &Snapshot) -> Option<View> {
    let alert = snapshot.instance.present.then(|| preventing(Prevented::Release, rules, snapshot))?;
    Some(View::new(if alert.is_some() { "refused" } else { "allowed" }, alert))
}

fn attention(rules: &RuleSet, snapshot: &Snapshot) -> Option<View> {
    let needs_operator = rules.state_kind(&snapshot.state.path) == Some(StateKind::WaitsForOperator);
    let answer = match (needs_operator, facts::is_overdue(snapshot, rules)) {
        (true, true) => "needs an operator, over its time limit",
        (true, false) => "needs an operator",
        (false, true) => "over its time limit",
        (false, false) => "none",
    };
    Some(View::new(answer, None))
}

fn preventing(what: Prevented, rules: &RuleSet, snapshot: &Snapshot) -> Option<String> {
    rules.prevented_by(what, snapshot).map(|(alert, class)| format!("alert {} has {class}", alert.id))
}
