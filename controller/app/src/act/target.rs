//! Which machines an action is for, its arguments, and its findings about them. For the other modules of `act`.

use bmc::{Access as Bmc, BmcError};
use fleet::{Dpu, Finding, FindingId, HostRecord};
use proto::MachineId;
use rules::{Action, Area, Argument, FactId};
use serde_json::Value;
use types::Timestamp;

use super::ActionError;
use crate::bmc_identity;

/// One machine that an action is for.
pub(super) struct Target<'a> {
    pub(super) id: &'a MachineId,
    pub(super) name: &'a str,
    pub(super) bmc: &'a Bmc,
    pub(super) of_host: bool,
}

impl<'a> Target<'a> {
    /// Describes a DPU of the host, or else the host. Fails if its BMC is in doubt, which the interlocks have ruled out
    /// unless the doubt has just arisen.
    pub(super) fn of(record: &'a HostRecord, machine: &MachineId) -> Result<Self, ActionError> {
        let dpu = record.dpu(machine);
        let (id, name) = match dpu {
            Some(dpu) => (&dpu.id, &dpu.name),
            None => (&record.host.id, &record.host.name),
        };
        match bmc_identity::login(record, id) {
            Ok(bmc) => Ok(Self { id, name, bmc, of_host: dpu.is_none() }),
            Err(doubt) => Err(ActionError::NotSent(BmcError::Unexpected {
                bmc: format!("of {name}"),
                doing: "showing which machine it has",
                why: doubt.to_string(),
            })),
        }
    }
}

/// A finding of an action, for later decisions.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct NewFinding {
    pub(super) machine: MachineId,
    id: FindingId,
    value: Value,
    /// When the BMC answered, which can be long before the finding is stored.
    pub(super) answered: Option<Timestamp>,
}

impl NewFinding {
    pub(super) fn new(machine: &MachineId, id: impl Into<FindingId>, value: impl Into<Value>) -> Self {
        Self { machine: machine.clone(), id: id.into(), value: value.into(), answered: None }
    }

    pub(super) fn at(&self, at: Timestamp) -> Finding {
        Finding::new(self.id, self.value.clone(), self.answered.unwrap_or(at))
    }
}

/// The DPU of a host by the id that a decision names.
pub(super) fn dpu_of<'a>(record: &'a HostRecord, id: &str) -> Option<&'a Dpu> {
    record.dpus.iter().find(|dpu| dpu.id.as_str() == id)
}

/// Ids of the machines that an action is for: the host, or the DPUs that it names.
pub(crate) fn machines(record: &HostRecord, action: &Action) -> Vec<MachineId> {
    if action.dpus.is_empty() {
        return vec![record.host.id.clone()];
    }
    action.dpus.iter().filter_map(|id| dpu_of(record, id)).map(|dpu| dpu.id.clone()).collect()
}

/// Whether a fact is about DPUs, not about the host.
pub(crate) fn is_of_dpu(name: &str) -> bool {
    name.split('.').next() == Some(<rules::Dpu as Area>::NAME)
}

/// The machine that a fact belongs to if an action was for `machine`: `machine` for facts of DPUs, else the host.
pub(crate) fn machine_of<'a>(fact: FactId, record: &'a HostRecord, machine: &'a MachineId) -> &'a MachineId {
    if is_of_dpu(fact.name()) { machine } else { &record.host.id }
}

/// A text argument.
pub(super) fn text<'a>(action: &'a Action, argument: &'static str) -> Result<&'a str, ActionError> {
    match action.args.get(argument) {
        Some(Argument::Text(text)) => Ok(text),
        _ => Err(ActionError::Argument { action: action.name.to_string(), argument, what: "a text" }),
    }
}

/// An argument that is a list of texts; a single text counts as a list of one.
pub(super) fn texts(action: &Action, argument: &str) -> Vec<String> {
    match action.args.get(argument) {
        Some(Argument::Texts(texts)) => texts.iter().map(ToString::to_string).collect(),
        Some(Argument::Text(text)) if !text.is_empty() => vec![text.to_string()],
        _ => Vec::new(),
    }
}
