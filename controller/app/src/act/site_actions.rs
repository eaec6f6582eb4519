//! The actions whose names a site's rules choose: its own work orders, and the journal lines of its steps.
//!
//! Specs, scopes and holds name actions by `&'static str`, so each such name is kept until the process ends. Only an
//! operator's rules, settings and tokens bring new names.

use std::{
    collections::BTreeSet,
    sync::{Mutex, PoisonError},
};

use rules::{SITE_ORDERS, STEP_RECORDS};

/// True if this is the name of a site's own work order.
pub(crate) fn is_site_order(name: &str) -> bool {
    name.starts_with(SITE_ORDERS)
}

/// True if a site's rules have chosen this name.
pub(crate) fn is_named_by_site(name: &str) -> bool {
    is_site_order(name) || name.starts_with(STEP_RECORDS)
}

/// The name of the journal line with which an operator passes a step ends with this.
const PASS: &str = ".pass";

/// Returns the name of the journal line with which an operator passes this step.
pub(crate) fn pass_line(step: &str) -> String {
    format!("{STEP_RECORDS}{step}{PASS}")
}

/// Returns the step that a journal line of this name passes, if it does.
pub(crate) fn passed_step(line: &str) -> Option<&str> {
    line.strip_prefix(STEP_RECORDS)?.strip_suffix(PASS)
}

/// Returns the same text, which lives as long as the process.
pub(crate) fn lasting(name: &str) -> &'static str {
    static NAMES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = names.get(name) {
        return known;
    }
    let name = name.to_owned().leak();
    names.insert(name);
    name
}
