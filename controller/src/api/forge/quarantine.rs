//! A host's quarantine on the wire.

use app::ops::{OpError, invalid, machine_id};
use fleet::Quarantine;
use proto::{MachineId, MachineKind, common, forge};

pub(super) fn parse_host(id: Option<&common::MachineId>) -> Result<MachineId, OpError> {
    let id = machine_id("machine_id", id)?;
    if id.kind() == MachineKind::Dpu {
        return Err(invalid("machine_id", format_args!("`{id}` is not a host")));
    }
    Ok(id)
}

/// The host to quarantine, and the reason.
pub(super) fn parse_quarantine(
    request: &forge::SetManagedHostQuarantineStateRequest,
) -> Result<(MachineId, Option<&str>), OpError> {
    let host = parse_host(request.machine_id.as_ref())?;
    let wanted = request.quarantine_state.as_ref().ok_or_else(|| invalid("quarantine_state", "is missing"))?;
    if forge::ManagedHostQuarantineMode::try_from(wanted.mode).is_err() {
        return Err(invalid("quarantine_state.mode", format_args!("unknown value {}", wanted.mode)));
    }
    Ok((host, wanted.reason.as_deref()))
}

pub(super) fn quarantine_to_proto(quarantine: Option<Quarantine>) -> Option<forge::ManagedHostQuarantineState> {
    let mode = forge::ManagedHostQuarantineMode::BlockAllTraffic as i32;
    quarantine.map(|Quarantine { reason }| forge::ManagedHostQuarantineState { mode, reason })
}
