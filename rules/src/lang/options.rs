//! Options for loading a pack. For `lang::load` and what it calls.

use std::collections::BTreeMap;

use crate::ir::signature::KnownAction;

/// The site's values for the pack's settings, and the actions that it supports.
#[derive(Debug, Clone, Default)]
pub struct LoadOptions {
    /// Named times in seconds that replace the pack's.
    pub timeouts: BTreeMap<String, i64>,
    /// Named limits that replace the pack's.
    pub limits: BTreeMap<String, i64>,
    /// The actions that the controller can carry out; none to skip that check.
    pub known_actions: Option<Vec<KnownAction>>,
}
