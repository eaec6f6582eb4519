//! What a pack says must never happen. Built by `lang`, decided by `prove`.

use std::sync::Arc;

use crate::ir::{
    diagnostic::Place,
    guard::{Guard, Polarity},
    signature::Impact,
    view::BootTarget,
};

/// One `never` line: none of its events happens to a host for which all its conditions hold.
#[derive(Debug, Clone)]
pub(crate) struct Invariant {
    pub(crate) name: Arc<str>,
    pub(crate) place: Place,
    pub(crate) events: Vec<Event>,
    pub(crate) conditions: Vec<(Guard, Polarity)>,
}

/// Something that rules can make happen to a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Event {
    /// An action, or a task of the discovery image such as `scout.clean`.
    Does(Arc<str>),
    /// Any of those with this impact or a worse one.
    DoesAtLeast(Impact),
    /// A move from outside into a state or a group of states.
    Enters(Arc<str>),
    Boots(BootTarget),
    /// A tenant can get the host.
    Allocates,
}

impl Event {
    /// As it is written.
    pub(crate) fn describe(&self) -> String {
        match self {
            Self::Does(action) => format!("does {action}"),
            Self::DoesAtLeast(impact) => impact.name().to_owned(),
            Self::Enters(state) => format!("enters {state}"),
            Self::Boots(target) => format!("boots {}", target.name()),
            Self::Allocates => "allocates".to_owned(),
        }
    }
}
