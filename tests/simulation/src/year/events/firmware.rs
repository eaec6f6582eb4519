//! What happens to firmware, its approvals, and passwords. Hosts are named by their number.

use serde::{Deserialize, Serialize};

use crate::world::firmware::{File, Maker};

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum FirmwareEvent {
    /// The catalogue names this file from now on.
    Publish(File),
    /// An operator approves the bundle of a UEFI in advance, as taken from an equal machine at another site.
    Approve { maker: Maker, version: String },
    /// An operator asks for the update of a host.
    Request { host: usize },
    /// The tenant of a host restarts it, with the updates that are on offer.
    ApplyUpdates { host: usize },
    /// The next installation on a host fails, whatever its file is.
    FailOnce { host: usize },
    /// The tenant of a host flashes a UEFI of their own.
    Tamper { host: usize },
    /// An operator has a password of a host changed.
    Rotate { host: usize, password: Password },
    /// Operators take bad files out of the catalogue, and flash the hosts that do not boot.
    Repair,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Password {
    Bmc,
    HostUefi,
    DpuUefi,
}
