//! The task of a discovery image (scout) on the wire.

use app::ops::{OpError, Operations};
use fleet::WorkOrder;
use proto::forge;
use rules::ScoutTask;

pub(super) async fn task_to_proto(
    ops: &Operations,
    work: Option<(WorkOrder, ScoutTask)>,
) -> Result<forge::ForgeAgentControlResponse, OpError> {
    use forge::forge_agent_control_response::{self as control, Action, LegacyAction};
    let (legacy, action) = match work {
        None => (LegacyAction::Noop, Action::Noop(control::Noop {})),
        Some((_, ScoutTask::Discover)) => return Ok(inventory_task()),
        Some((_, ScoutTask::Clean)) => {
            (LegacyAction::Reset, Action::Reset(control::Reset { order: Some(ops.wipe_order()) }))
        }
        Some((_, ScoutTask::Measure)) => (LegacyAction::Measure, Action::Measure(control::Measure {})),
        Some((_, ScoutTask::Retry)) => (LegacyAction::Retry, Action::Retry(control::Retry {})),
        Some((order, ScoutTask::Validate)) => {
            (LegacyAction::MachineValidation, Action::MachineValidation(ops.validation_task(&order).await?))
        }
    };
    Ok(forge::ForgeAgentControlResponse { legacy_action: legacy.into(), data: None, action: Some(action) })
}

pub(super) fn inventory_task() -> forge::ForgeAgentControlResponse {
    use forge::forge_agent_control_response::{Action, Discovery, LegacyAction};
    let action = Some(Action::Discovery(Discovery {}));
    forge::ForgeAgentControlResponse { legacy_action: LegacyAction::Discovery.into(), data: None, action }
}

/// NICo's image takes it for nothing to do.
pub(super) fn supernic_task(id: String) -> forge::ForgeAgentControlResponse {
    let order = proto::hardware::SuperNicOrder { id, cards: Vec::new() };
    let action = Some(forge::forge_agent_control_response::Action::SuperNics(order));
    forge::ForgeAgentControlResponse { action, ..Default::default() }
}
