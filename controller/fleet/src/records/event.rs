//! Events that are reported about a host or DPU.

use std::{collections::BTreeMap, fmt, str::FromStr};

use serde::{Deserialize, Serialize, de::IntoDeserializer};
use types::Timestamp;

/// The last event of its kind on a host or DPU.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// What happened.
    pub kind: EventKind,
    /// When it was reported.
    pub at: Timestamp,
    /// Details.
    pub arguments: BTreeMap<String, String>,
}

impl Event {
    /// Whether it reports a failure. Unknown arguments, which schema 5 can have, count as failures.
    #[must_use]
    pub fn says_failed(&self) -> bool {
        self.arguments.iter().any(|(name, value)| name != "failed" || value != "false")
    }
}

/// What can be reported of a host or DPU.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EventKind {
    /// The discovery image has reported the hardware.
    Discovered,
    /// The machine has booted.
    Rebooted,
    /// The DPU's operating system is up.
    Booted,
    /// The discovery image has cleaned the disks, or failed to.
    Cleaned,
    /// Machine validation has succeeded or failed.
    Validated,
    /// The discovery image is running.
    Seen,
    /// The BMC has been explored.
    Explored,
    /// A firmware update has failed.
    UpgradeFailed,
    /// A service has completed a work order.
    WorkDone,
    /// A service has failed to do a work order.
    WorkFailed,
    /// The machine with this MAC has been refused an address.
    DhcpSuppressed,
    /// An operator says that the machine with this MAC never requests an address.
    DhcpUnused,
    /// The discovery image reported an error. Only in stored data: the error is shown with its work order.
    ScoutError,
    /// A tenant reported a problem when releasing the host. Only in stored data: it is a health report.
    TenantIssue,
}

/// As it is sent and stored.
impl fmt::Display for EventKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl FromStr for EventKind {
    type Err = serde::de::value::Error;

    fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
        Self::deserialize(text.into_deserializer())
    }
}

#[cfg(test)]
mod tests {
    use super::{Event, EventKind};
    use types::Timestamp;

    #[test]
    fn only_what_is_known_to_be_good_counts_as_good() {
        for (arguments, failed) in [
            (vec![], false),
            (vec![("failed", "false")], false),
            (vec![("failed", "true")], true),
            // Schema 5 can have these.
            (vec![("failed", "True")], true),
            (vec![("error", "disk is dead")], true),
            (vec![("failed", "false"), ("error", "disk is dead")], true),
        ] {
            let owned = arguments.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
            let event = Event { kind: EventKind::Cleaned, at: Timestamp::from_micros(1), arguments: owned.collect() };
            assert_eq!(event.says_failed(), failed, "{arguments:?}");
        }
    }
}
