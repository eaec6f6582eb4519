//! What a host's state is for, as its controller tells.

use proto::site::HostSummary;
use rules::Purpose;

/// True if the host's state has this purpose. A controller before 0.5.0 tells no purposes, and goes by the defaults.
pub(crate) fn is_in_state_for(host: &HostSummary, purpose: Purpose) -> bool {
    if host.purposes.is_empty() {
        return purpose.is_default_of(&host.state);
    }
    host.purposes.iter().any(|name| name == purpose.name())
}
