//! The result of comparing two packs.

use serde::Serialize;

use crate::ir::diagnostic::Place;

/// Whether two packs treat every host alike.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Sameness {
    /// They differ at most in their words, and in the order of what does not depend on it.
    Equivalent,
    /// They differ for a host that the real evaluator has confirmed, or in what they declare of states.
    Different,
    /// They may differ.
    Undecided,
}

/// What an edit changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Comparison {
    /// The answer in one word.
    pub verdict: Sameness,
    /// The gravest first.
    pub consequences: Vec<Consequence>,
    /// The same by the edits that cause them, the gravest first.
    pub causes: Vec<Cause>,
}

/// One edit, and what follows from it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Cause {
    /// The edited line. It is `None` if no single line is the cause, and for what a pack declares of states.
    pub at: Option<Place>,
    /// The line was removed, so that `at` is a place in the old pack.
    pub removed: bool,
    /// What follows, the gravest first. What only the arms in `passed_over` did is left out.
    pub consequences: Vec<Consequence>,
    /// The other arms that some hosts no longer reach, by their places in the old pack.
    pub passed_over: Vec<Place>,
}

/// One thing that the new pack does to a host and the old does not, or the reverse.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Consequence {
    /// E.g. `can now interrupt a host, by redfish.force_restart`.
    pub what: String,
    /// The states in which the solver has not excluded it.
    pub states: Vec<String>,
    /// Whether a host that a tenant uses can be among them.
    pub tenants: bool,
    /// Whether the real evaluator has confirmed it, or it is in what the packs declare.
    pub confirmed: bool,
    /// A file of tests with such a host, which expects what the new pack does; only of the gravest consequences.
    pub test: Option<String>,
}

impl Comparison {
    pub(super) fn empty(verdict: Sameness) -> Self {
        Self { verdict, consequences: Vec::new(), causes: Vec::new() }
    }

    /// Adds a consequence to the list of all, where it joins the same one of another edit, and updates the verdict.
    pub(super) fn add(&mut self, new: &Consequence) {
        if new.confirmed {
            self.verdict = Sameness::Different;
        } else if self.verdict == Sameness::Equivalent {
            self.verdict = Sameness::Undecided;
        }
        let Some(known) = self.consequences.iter_mut().find(|known| known.what == new.what) else {
            self.consequences.push(new.clone());
            return;
        };
        known.tenants |= new.tenants;
        known.confirmed |= new.confirmed;
        for state in &new.states {
            if !known.states.contains(state) {
                known.states.push(state.clone());
            }
        }
    }

    /// Adds a consequence to its cause, and the cause if that is new.
    pub(super) fn add_to_cause(&mut self, cause: Cause, consequence: Consequence) {
        match self.causes.iter_mut().find(|known| known.at == cause.at && known.removed == cause.removed) {
            Some(known) => known.consequences.push(consequence),
            None => self.causes.push(Cause { consequences: vec![consequence], ..cause }),
        }
    }
}
