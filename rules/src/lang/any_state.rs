//! Rules for any state: made by `lang::resolve`, read by `lang::check`.

use std::sync::Arc;

use crate::ir::{diagnostic::Place, state_path::StatePath};

/// A rule for any state with its arms resolved.
pub(crate) struct AnyRule {
    pub(crate) place: Place,
    pub(crate) within: Vec<Arc<str>>,
    pub(crate) except: Vec<Arc<str>>,
    pub(crate) arms: Vec<usize>,
    /// It marks a place for steps, so it has no arms as long as the site has none there.
    pub(crate) marks_place: bool,
}

impl AnyRule {
    pub(crate) fn applies(&self, path: &StatePath) -> bool {
        (self.within.is_empty() || self.within.iter().any(|prefix| path.is_within(prefix)))
            && !self.except.iter().any(|prefix| path.is_within(prefix))
    }
}
