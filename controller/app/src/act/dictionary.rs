//! The table of actions as the authors of rules read it.

use serde::Serialize;

use super::registry::{Kind, known_actions, spec};

/// An action that arms can name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ActionEntry {
    /// As rules name it.
    pub name: &'static str,
    /// Who carries it out.
    pub done_by: &'static str,
    /// Each argument with its type; `None` if a service gets whichever the pack declares.
    pub arguments: Option<Vec<String>>,
    /// After this time it has failed.
    pub limit_seconds: u64,
    /// Facts that are unknown after it, until they are reported again.
    pub makes_stale: Vec<&'static str>,
    /// What it does to a tenant: `harmless`, `interrupts` or `destroys`.
    pub impact: &'static str,
}

/// All actions that arms can name, in alphabetical order.
#[must_use]
pub fn action_dictionary() -> Vec<ActionEntry> {
    let argument = |argument: &rules::KnownArgument| {
        format!("{}{}: {}", argument.name, if argument.needed { "" } else { "?" }, argument.kind.describe())
    };
    let entries = known_actions().into_iter().filter_map(|known| {
        let spec = spec(known.name)?;
        let done_by = match spec.kind {
            Kind::Rows(_) => "the controller",
            Kind::Bmc(_) => "a BMC",
            Kind::BmcThenRows(..) => "a BMC and the controller",
            Kind::Service => "a service",
            Kind::Nothing => "nobody",
        };
        Some(ActionEntry {
            name: known.name,
            done_by,
            arguments: known.arguments.map(|arguments| arguments.iter().map(argument).collect()),
            limit_seconds: spec.limit.as_secs(),
            makes_stale: spec.stales.iter().map(|fact| fact.name()).collect(),
            impact: spec.impact.name(),
        })
    });
    let mut entries: Vec<_> = entries.collect();
    entries.sort_by_key(|entry| entry.name);
    entries
}
