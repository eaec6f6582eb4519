//! What makes wipes and installations fail.

use serde::{Deserialize, Serialize};

use crate::world::disks::DiskFault;

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum DiskEvent {
    /// The fault lasts until an operator follows the manual, or until its `repair`.
    Fail {
        host: usize,
        how: DiskFault,
    },
    Repair {
        host: usize,
    },
}
