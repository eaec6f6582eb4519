//! Conditions on a host's facts as constant data. The interlocks evaluate them here, and the prover encodes them.

use crate::ir::{
    purpose::Purpose,
    purposes::Purposes,
    snapshot::{ActionStatus, Dpu, FactId, Snapshot, Value, fact_by_id},
};

/// A condition that is always true or false. A fact that is unknown is neither true nor any word.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Condition {
    /// This fact of the host is true.
    True(FactId),
    /// This fact of the host is this text.
    Is(FactId, &'static str),
    /// The host has a DPU for which all of these facts are true.
    AnyDpu(&'static [FactId]),
    /// This action was done since the host entered its state.
    Done(&'static str),
    /// The host's state has this purpose, by the pack or by default.
    StateFor(Purpose),
    Not(&'static Self),
    All(&'static [Self]),
    Any(&'static [Self]),
}

impl Condition {
    pub(crate) fn holds(self, purposes: &Purposes, host: &Snapshot) -> bool {
        match self {
            Self::True(fact) => has_value(fact, host, None, Value::Bool(true)),
            Self::Is(fact, text) => has_value(fact, host, None, Value::Text(text)),
            Self::AnyDpu(facts) => host
                .dpus
                .iter()
                .any(|dpu| facts.iter().all(|fact| has_value(*fact, host, Some(dpu), Value::Bool(true)))),
            Self::Done(action) => host.state.actions.get(action).is_some_and(|last| last.status == ActionStatus::Done),
            Self::StateFor(purpose) => purposes.includes_with_defaults(purpose, host.state.path.as_str()),
            Self::Not(condition) => !condition.holds(purposes, host),
            Self::All(conditions) => conditions.iter().all(|condition| condition.holds(purposes, host)),
            Self::Any(conditions) => conditions.iter().any(|condition| condition.holds(purposes, host)),
        }
    }
}

fn has_value(fact: FactId, host: &Snapshot, dpu: Option<&Dpu>, value: Value<'_>) -> bool {
    fact_by_id(fact).is_some_and(|fact| fact.value(host, dpu) == value)
}
