//! How quickly the machines of a simulation act.

use std::ops::Range;

#[derive(Debug, Clone)]
pub(crate) struct Pace {
    /// The time between two passes of an agent.
    pub(crate) poll_secs: Range<u64>,
    /// The time that a host takes to boot.
    pub(crate) boot_secs: Range<u64>,
    /// The time by which any actor is late.
    pub(crate) delay_millis: Range<u64>,
}

impl Pace {
    /// A search has few steps to spare for polls.
    pub(crate) const SEARCH: Self = Self { poll_secs: 40..110, boot_secs: 60..240, delay_millis: 1..900 };
    /// A careless run has fewer still.
    pub(crate) const CARELESS: Self = Self { poll_secs: 90..200, boot_secs: 20..60, delay_millis: 1..900 };
    /// A year has the agent's real period, since the judge counts on the times that the manual states.
    pub(crate) const YEAR: Self = Self { poll_secs: 30..31, boot_secs: 60..120, delay_millis: 1..100 };
}
