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
