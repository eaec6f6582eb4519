//! The task of a discovery image (scout) on the wire.

use app::ops::validation_id;
use fleet::WorkOrder;
use proto::{forge, hardware::WipeOrder};
use rules::ScoutTask;

pub(super) fn task_to_proto(
    work: Option<(WorkOrder, ScoutTask)>,
    wipe: impl FnOnce() -> WipeOrder,
) -> forge::ForgeAgentControlResponse {
    use forge::forge_agent_control_response::{self as control, Action, LegacyAction};
    let (legacy, action) = match work {
        None => (LegacyAction::Noop, Action::Noop(control::Noop {})),
        Some((_, ScoutTask::Discover)) => (LegacyAction::Discovery, Action::Discovery(control::Discovery {})),
        Some((_, ScoutTask::Clean)) => (LegacyAction::Reset, Action::Reset(control::Reset { order: Some(wipe()) })),
        Some((_, ScoutTask::Measure)) => (LegacyAction::Measure, Action::Measure(control::Measure {})),
        Some((_, ScoutTask::Retry)) => (LegacyAction::Retry, Action::Retry(control::Retry {})),
        Some((order, ScoutTask::Validate)) => {
            let run = control::MachineValidation {
                is_enabled: true,
                validation_id: Some(validation_id(&order)),
                ..Default::default()
            };
            (LegacyAction::MachineValidation, Action::MachineValidation(run))
        }
    };
    forge::ForgeAgentControlResponse { legacy_action: legacy.into(), data: None, action: Some(action) }
}
