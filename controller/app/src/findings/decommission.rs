//! How far the decommissioning of a host has come.

use std::collections::BTreeMap;

use fleet::{FindingId, HostRecord, TypedFinding};
use proto::MachineId;
use serde::{Deserialize, Serialize};

/// What was reported about the host's MAC addresses.
pub(crate) const DHCP_REPORTS: TypedFinding<DhcpReports> = TypedFinding::plain(FindingId::DHCP_ACKNOWLEDGED);

/// The ids of the machines whose BMCs are at factory settings.
pub(crate) const FACTORY_RESET: TypedFinding<Vec<String>> = TypedFinding::plain(FindingId::FACTORY_RESET);

/// What was reported about a MAC address since its host's decommissioning began.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum DhcpReport {
    /// A DHCP server refused it an address, at this time in microseconds.
    Refused(u64),
    /// It never uses DHCP.
    Unused {
        /// Why.
        reason: String,
        /// Who reported it.
        by: String,
    },
}

/// The stored forms of a host's reports.
#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum DhcpReports {
    ByMac(BTreeMap<String, DhcpReport>),
    /// The first release stored only the addresses.
    Undated(Vec<String>),
}

impl DhcpReports {
    /// Returns the reports that count. A refusal without a time may be older than the decommissioning, and does not.
    pub(crate) fn by_mac(self) -> BTreeMap<String, DhcpReport> {
        match self {
            Self::ByMac(reports) => reports,
            Self::Undated(_) => BTreeMap::new(),
        }
    }
}

/// True if the BMC of this host or DPU is known to be at factory settings.
pub(crate) fn is_factory_reset(record: &HostRecord, machine: &MachineId) -> bool {
    FACTORY_RESET.of(record).is_some_and(|reset| reset.value.iter().any(|id| id == machine.as_str()))
}
