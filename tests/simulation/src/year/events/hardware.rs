//! What happens to the parts of a host, and to its BMC.

use std::{fmt, num::NonZeroU64};

use serde::{Deserialize, Serialize};

use crate::{
    bmc::Mood,
    world::hardware::{Branch, Failure, Part, Startup},
};

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum HardwareEvent {
    /// Coolant leaks. If it drips, the detector is wet and dry in turn, each for so many seconds.
    Leak { host: usize, drip_secs: Option<NonZeroU64> },
    /// A part fails or vanishes.
    Fail { host: usize, part: Part, how: Failure },
    /// A part is replaced, or is well again by itself.
    Replace { host: usize, part: Part },
    /// A technician puts everything right with a host and its BMC.
    Repair { host: usize },
    /// The BMC restarts. It comes back in this way from now on.
    RestartBmc {
        host: usize,
        #[serde(default)]
        startup: Startup,
    },
    /// The BMC treats all requests in this way for a time.
    BmcMood { host: usize, mood: Mood, secs: u64 },
    /// The BMC takes so long for each reading for a time.
    SlowBmc { host: usize, latency_secs: u64, secs: u64 },
    /// The BMC answers with an HTTP status for some of its resources for a time.
    PartialBmc { host: usize, branch: Branch, status: u16, secs: u64 },
    /// The BMC gets another address, which an operator enters in the site file.
    MoveBmc { host: usize },
    /// The host's tenant gives itself an account on the BMC.
    AddAccount { host: usize },
    /// An operator waives the warnings of fans, drives and power supplies, which do no harm.
    Waive { host: usize },
    /// An operator takes the host or its rack out of service.
    Cordon {
        host: usize,
        #[serde(default)]
        whole_rack: bool,
    },
    /// An operator returns the host and its rack to service.
    Uncordon { host: usize },
    /// An operator runs `sitectl host power`.
    Power {
        host: usize,
        operation: Operation,
        #[serde(default)]
        force: bool,
        /// A power-off first asks the system to shut down.
        #[serde(default)]
        graceful: bool,
    },
    /// Somebody turns the host on at its power button.
    PressButton { host: usize },
}

/// The words are those of the API.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Operation {
    PowerOn,
    PowerOff,
    PowerCycle,
    BmcReset,
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl HardwareEvent {
    /// Returns the number of its host.
    pub(crate) fn host(&self) -> usize {
        match *self {
            Self::Leak { host, .. }
            | Self::Fail { host, .. }
            | Self::Replace { host, .. }
            | Self::Repair { host }
            | Self::RestartBmc { host, .. }
            | Self::BmcMood { host, .. }
            | Self::SlowBmc { host, .. }
            | Self::PartialBmc { host, .. }
            | Self::AddAccount { host }
            | Self::Waive { host }
            | Self::Cordon { host, .. }
            | Self::Uncordon { host }
            | Self::Power { host, .. }
            | Self::PressButton { host }
            | Self::MoveBmc { host } => host,
        }
    }
}
