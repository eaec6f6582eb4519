//! A host within one pass of the driver.

use std::sync::Arc;

use fleet::{HostRecord, infiniband::HostPorts};

/// A host with ports, and what a pass has decided for them.
pub(super) struct ExaminedHost {
    pub(super) record: Arc<HostRecord>,
    /// `record` has these ports.
    pub(super) stored: HostPorts,
    /// The pass stores these ports in their place.
    pub(super) next: HostPorts,
    /// The database may be wrong about the host, so the agent must leave its ports as they are.
    pub(super) keeps_keys: bool,
    /// The host's DPU has not shown that the host has the tenant that the database names.
    pub(super) is_in_doubt: bool,
    /// The stored ports cannot be read, so `stored` and `next` are empty.
    pub(super) is_unreadable: bool,
}
