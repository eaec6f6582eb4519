//! What operators roll out, and what gets in its way.

use serde::{Deserialize, Serialize};

use crate::world::fleet_files::Change;

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum RolloutsEvent {
    /// An operator makes a change in the files, and applies them. If that is refused, the files stay as they were.
    Apply {
        change: Change,
    },
    Pause,
    Resume,
    /// An operator sends a change that is known to be sound to all DPUs at once.
    Hurry,
    /// An operator wants the last applied change taken back, whether or not a colleague has asked for that already.
    Rollback,
    /// The host's DPU reaches no controller.
    CutOff {
        host: usize,
        secs: u32,
        /// It is the host's second DPU, if it has two.
        #[serde(default)]
        last_dpu: bool,
    },
    /// NVUE on the host's DPU refuses every new configuration.
    RefuseApplies {
        host: usize,
        secs: u32,
        #[serde(default)]
        last_dpu: bool,
    },
    /// The first uplink of the host's DPU keeps going down and up.
    Flap {
        host: usize,
        secs: u32,
    },
    /// The service manager restarts the agent of the host's DPU.
    RestartAgent {
        host: usize,
    },
    /// HBN on the host's DPU restarts. It comes back with new interfaces, and perhaps without its configuration.
    RestartHbn {
        host: usize,
        #[serde(default)]
        forgets: bool,
    },
    /// Somebody mends what is wrong with the host's DPUs.
    Repair {
        host: usize,
    },
    /// The second route server is down.
    Maintenance {
        secs: u32,
    },
    /// People repair the DPUs, take mistakes and edited templates out of the files, and apply them.
    TidyUp,
}
