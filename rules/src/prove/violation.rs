//! A host that violates an invariant, its way there, and the edit that has opened the way.

use serde::Serialize;

use super::{
    edits::{Edit, EditKind, Edits, arms_of},
    effect::Effect,
};
use crate::{
    eval::RuleSet,
    ir::{diagnostic::Place, pack::Pack},
    suite::test_snapshots,
};

/// A host to which it happens.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Violation {
    /// What the rules can do, e.g. `do redfish.force_restart in Assigned/Ready`.
    pub what: String,
    /// The line that does it.
    pub by: Place,
    /// The states, and the tenant's steps, that lead there.
    pub way: Vec<String>,
    /// A file of tests with the host, which expects what the rules do now.
    pub test: String,
    /// The same way with the place of each step. The last step is the violation itself.
    pub steps: Vec<WayStep>,
    #[serde(skip)]
    pub(super) is_in_use: bool,
    /// An effect of the line that does it.
    #[serde(skip)]
    pub(super) effect: Option<Effect>,
    /// The baseline has that effect on the same host, so the last step needs no edit.
    #[serde(skip)]
    pub(super) ends_as_before: bool,
}

/// One step on the way to a violation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct WayStep {
    /// The state that the host enters, or what happens to it.
    pub what: String,
    /// The line that takes the step. The start and a tenant's steps have none.
    pub by: Option<Place>,
    /// The number of the state in which the step is taken.
    #[serde(skip)]
    pub(super) from: usize,
}

impl WayStep {
    /// Returns the edit of the step's own arm, or of one that used to come before it.
    fn edit(&self, pack: &Pack, edits: &Edits<'_>) -> Option<Edit> {
        let place = self.by.as_ref()?;
        let state = pack.states.get(self.from)?;
        let edited = edits.arms_in(state);
        let mut own = arms_of(state);
        own.retain(|arm| pack.arms.get(*arm).is_some_and(|arm| arm.place == *place));
        let found = if *place == state.place {
            // All arms of a state decide together whether its hosts are offered.
            edited.iter().min_by_key(|arm| arm.old.is_none())
        } else {
            let itself = edited.iter().find(|arm| arm.new.is_some_and(|new| own.contains(&new)));
            itself.or_else(|| edited.iter().find(|arm| arm.shielded.iter().any(|later| own.contains(later))))
        };
        found.map(|arm| arm.edit.clone())
    }
}

impl Violation {
    /// Returns the violation without blaming an edit for its last step, if `baseline` does the same to its host.
    #[must_use]
    pub fn compared_with(&self, baseline: &RuleSet) -> Self {
        let hosts = test_snapshots([("the violation", self.test.as_str())]).unwrap_or_default();
        let example = hosts.first().zip(self.effect.as_ref());
        let ends_as_before = example.is_some_and(|((_, host), effect)| effect.happens(baseline, host));
        Self { ends_as_before, ..self.clone() }
    }

    /// True if a step on the way differs between `baseline` and `pack`.
    #[must_use]
    pub fn needs_edit(&self, pack: &Pack, baseline: &Pack) -> bool {
        self.edits(pack, &Edits::between(baseline, pack)).iter().any(Option::is_some)
    }

    /// Returns for each step the edit that bears on it.
    pub(super) fn edits(&self, pack: &Pack, edits: &Edits<'_>) -> Vec<Option<Edit>> {
        let mut all: Vec<_> = self.steps.iter().map(|step| step.edit(pack, edits)).collect();
        let has_no_edit = all.iter().all(Option::is_none);
        if let Some(last) = all.last_mut() {
            if self.ends_as_before {
                *last = None;
            } else if has_no_edit {
                *last = self.effect.as_ref().and_then(|effect| edits.beside_arms(effect));
            }
        }
        all
    }

    /// Returns the line to show to the author of `pack`: the last on the way that differs from `baseline`, or else the
    /// one that does it. For an arm that was removed, it is the arm that the host now reaches.
    #[must_use]
    pub fn edited_place(&self, pack: &Pack, baseline: &Pack) -> Place {
        let steps = self.steps.iter().zip(self.edits(pack, &Edits::between(baseline, pack)));
        let edited = steps.filter_map(|(step, edit)| Some((step.by.as_ref()?, edit?)));
        match edited.rev().min_by_key(|(_, edit)| edit.kind) {
            Some((reached, edit)) if edit.kind == EditKind::Removed => reached.clone(),
            Some((_, edit)) => edit.place,
            None => self.by.clone(),
        }
    }

    /// Returns the way with an indented line for each step. The steps that differ from `baseline` are marked.
    #[must_use]
    pub fn way_in_words(&self, pack: &Pack, baseline: &Pack) -> String {
        let line = |(step, edit): (&WayStep, Option<Edit>)| {
            let Some(place) = &step.by else { return format!("  {}", step.what) };
            let mark = match edit {
                None => String::new(),
                Some(edit) if edit.kind == EditKind::Removed => format!(" (past what was removed at {})", edit.place),
                Some(edit) if edit.place == *place => " (edited)".to_owned(),
                Some(edit) => format!(" (edited at {})", edit.place),
            };
            format!("  → {}, by {place}{mark}", step.what)
        };
        let lines: Vec<String> =
            self.steps.iter().zip(self.edits(pack, &Edits::between(baseline, pack))).map(line).collect();
        lines.join("\n")
    }
}
