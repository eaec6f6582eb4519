//! The arms and other lines in which a pack differs from an older one, each with its author's line.

use std::{collections::BTreeSet, sync::Arc};

use super::{effect::Effect, source::Source};
use crate::ir::{
    diagnostic::Place,
    guard::Guard,
    health::{self, Part},
    pack::{Arm, DeclaredState, Pack, arm_guards},
};

/// What has happened at a place. If several edits can be a cause, the first kind is the likeliest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum EditKind {
    /// The line's text is new.
    Written,
    /// The line is gone, so its place is in the old pack.
    Removed,
    /// The line reads as before, but it has moved, applies to other states, or uses a setting that has changed.
    Affected,
}

/// One line that differs between the packs.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Edit {
    pub(super) kind: EditKind,
    pub(super) place: Place,
}

/// An arm of one state that was added, removed or changed, with its number in each pack that has it.
pub(super) struct EditedArm {
    pub(super) edit: Edit,
    pub(super) old: Option<usize>,
    pub(super) new: Option<usize>,
    /// The unchanged arms that follow it in the old pack, by their numbers in the new pack.
    pub(super) shielded: Vec<usize>,
}

/// Two packs whose differences are looked up.
pub(super) struct Edits<'a> {
    old: &'a Pack,
    new: &'a Pack,
    old_source: Source<'a>,
    new_source: Source<'a>,
}

/// An arm that both packs have in a state.
struct Kept {
    old_position: usize,
    new: usize,
}

/// Returns the numbers of a state's arms, in the order in which they are tried.
pub(super) fn arms_of(state: &DeclaredState) -> Vec<usize> {
    state.any_arms.iter().chain(&state.arms).copied().collect()
}

impl<'a> Edits<'a> {
    pub(super) fn between(old: &'a Pack, new: &'a Pack) -> Self {
        Self { old, new, old_source: Source::of(old), new_source: Source::of(new) }
    }

    /// Returns the edited arms of a state of the new pack, the likeliest causes first.
    pub(super) fn arms_in(&self, state: &DeclaredState) -> Vec<EditedArm> {
        let former = self.old.state(&state.path).map(arms_of).unwrap_or_default();
        let mut lost: Vec<(usize, usize)> = former.into_iter().enumerate().collect();
        let mut kept = Vec::new();
        let mut added = Vec::new();
        for new in arms_of(state) {
            match lost.iter().position(|(_, old)| self.is_same_arm(*old, new)) {
                Some(found) => kept.push(Kept { old_position: lost.remove(found).0, new }),
                None => added.push(new),
            }
        }

        let mut all = Vec::new();
        for (old_position, old) in lost {
            let new = self.successor(old, &added);
            added.retain(|arm| Some(*arm) != new);
            let edit = match new {
                Some(new) => self.of_arm(new),
                None => self.of_lost_arm(old),
            };
            let shielded = kept.iter().filter(|arm| arm.old_position > old_position).map(|arm| arm.new).collect();
            all.extend(edit.map(|edit| EditedArm { edit, old: Some(old), new, shielded }));
        }
        // An arm that has overtaken another counts as added.
        let mut earliest = usize::MAX;
        for arm in kept.iter().rev() {
            if arm.old_position > earliest {
                added.push(arm.new);
            }
            earliest = earliest.min(arm.old_position);
        }
        for new in added {
            all.extend(self.of_arm(new).map(|edit| EditedArm {
                edit,
                old: None,
                new: Some(new),
                shielded: Vec::new(),
            }));
        }
        all.sort_by_key(|arm| arm.edit.kind);
        all
    }

    fn is_same_arm(&self, old: usize, new: usize) -> bool {
        self.old.comparable_arms(&[old]).eq(self.new.comparable_arms(&[new]))
    }

    /// Returns the added arm that is a changed form of an old one: it has the same verb or the same conditions.
    fn successor(&self, old: usize, added: &[usize]) -> Option<usize> {
        let old = self.old.arms.get(old)?;
        let is_alike = |new: &Arm| {
            new.rule == old.rule
                && (new.describe(self.new) == old.describe(self.old) || new.conditions == old.conditions)
        };
        added.iter().copied().find(|new| self.new.arms.get(*new).is_some_and(is_alike))
    }

    fn of_arm(&self, number: usize) -> Option<Edit> {
        let arm = self.new.arms.get(number)?;
        let mut places = vec![&arm.place];
        places.extend(arm_guards(arm, &self.new.gates).map(|guard| &guard.place));
        Some(self.locate(&arm.place, &places))
    }

    /// A rule for any state that a state has lost may still be there for others.
    fn of_lost_arm(&self, old: usize) -> Option<Edit> {
        let arm = self.old.arms.get(old)?;
        let mut of_rule =
            self.new.arms.iter().enumerate().filter(|(_, new)| new.rule.is_some() && new.rule == arm.rule);
        match of_rule.find(|(new, _)| self.is_same_arm(old, *new)) {
            Some((new, _)) => self.of_arm(new),
            None => Some(Edit { kind: EditKind::Removed, place: arm.place.clone() }),
        }
    }

    fn locate(&self, changed: &Place, statements: &[&Place]) -> Edit {
        match self.new_source.edited_line(&self.old_source, statements) {
            Some(place) => Edit { kind: EditKind::Written, place },
            None => Edit { kind: EditKind::Affected, place: changed.clone() },
        }
    }

    /// Returns the edit outside arms that is likeliest to change an effect: in a line such as `boots` that has this
    /// effect, in another line of that kind, or in a health report.
    pub(super) fn beside_arms(&self, effect: &Effect) -> Option<Edit> {
        let old = view_lines(self.old, effect);
        let new = view_lines(self.new, effect);
        let of_view = self.likeliest(effect, only_in(&new, &old), only_in(&old, &new));
        of_view.or_else(|| self.likeliest(effect, report_lines(self.new, self.old), report_lines(self.old, self.new)))
    }

    fn likeliest(&self, effect: &Effect, added: Vec<Line<'_>>, lost: Vec<Line<'_>>) -> Option<Edit> {
        let mut ranked = BTreeSet::new();
        for line in &added {
            ranked.insert((line.effect != *effect, self.locate(&line.guard.place, &[&line.guard.place])));
        }
        for line in lost.iter().filter(|line| added.iter().all(|new| new.effect != line.effect)) {
            ranked.insert((line.effect != *effect, Edit { kind: EditKind::Removed, place: line.guard.place.clone() }));
        }
        ranked.pop_first().map(|(_, edit)| edit)
    }
}

/// A line outside arms, and the effect that it has if its guard holds.
#[derive(Clone, PartialEq)]
struct Line<'a> {
    effect: Effect,
    guard: &'a Guard,
}

fn only_in<'a>(one: &[Line<'a>], other: &[Line<'a>]) -> Vec<Line<'a>> {
    one.iter().filter(|line| !other.contains(line)).cloned().collect()
}

/// Returns the lines that decide on an effect, if arms do not.
fn view_lines<'a>(pack: &'a Pack, effect: &Effect) -> Vec<Line<'a>> {
    let views = &pack.views;
    let line = |effect, guard| Line { effect, guard };
    match effect {
        Effect::Boots(_) => views.boots.iter().map(|view| line(Effect::boots(view.target), &view.guard)).collect(),
        Effect::Does(_) if !effect.is_of_arms() => {
            views.scout.iter().map(|view| line(Effect::Does(view.task.action().into()), &view.guard)).collect()
        }
        Effect::TenantSees(_) => {
            views.tenant.iter().map(|view| line(Effect::TenantSees(view.state.name()), &view.guard)).collect()
        }
        Effect::Console(_) => {
            views.consoles.iter().map(|(used, guard)| line(Effect::Console(used.name()), guard)).collect()
        }
        Effect::Infiniband(_) => views.infiniband_members.iter().map(|guard| line(effect.clone(), guard)).collect(),
        _ => Vec::new(),
    }
}

/// Returns the parts of health reports that only the first pack has. A part without a guard has no place.
fn report_lines<'a>(pack: &'a Pack, other: &'a Pack) -> Vec<Line<'a>> {
    let parts = |pack: &'a Pack| pack.reports.reports.iter().flat_map(|report| &report.parts);
    let line = |part: &'a Part| {
        let probe = match &part.source {
            health::Source::Alert(alert) => Some(Arc::from(alert.id.as_str())),
            _ => None,
        };
        Some(Line { effect: Effect::Alert(probe, None), guard: part.when.as_ref().or(part.unclassified.as_ref())? })
    };
    let is_shared = |part| renumbered(part, pack, other).is_some_and(|part| parts(other).any(|known| *known == part));
    parts(pack).filter(|part| !is_shared(*part)).filter_map(line).collect()
}

/// Returns a part as another pack would store it, unless that pack lacks the report which the part includes.
fn renumbered(part: &Part, pack: &Pack, other: &Pack) -> Option<Part> {
    let mut part = part.clone();
    if let health::Source::Dpus(number) = &mut part.source {
        let name = &pack.reports.reports.get(*number)?.name;
        *number = other.reports.reports.iter().position(|report| report.name == *name)?;
    }
    Some(part)
}
