//! Says whether a DPU comes too late for its host's setup. Pure.

use fleet::{HostRecord, NEVER_OFFERED, NewHost};
use rules::{Purpose, Purposes};

/// True if the description adds a DPU to a host that is past its first setup, and does not say that another system has
/// prepared the host.
pub(super) fn misses_setup(purposes: &Purposes, known: &HostRecord, description: &NewHost) -> bool {
    let state = known.life.state.as_str();
    let adds_dpu = description.dpus.iter().any(|dpu| known.dpu(&dpu.id).is_none());
    let is_in_first_setup =
        state.is_empty() || (NEVER_OFFERED.is_set(known) && purposes.includes(Purpose::PhaseSetup, state));
    let is_prepared = purposes.includes(Purpose::Free, description.state.as_str());
    adds_dpu && !is_in_first_setup && !is_prepared
}
