//! How far the decommissioning of a host has come.

use std::collections::BTreeMap;

use fleet::{
    FindingId, HostRecord, TypedFinding,
    declared::{End, Repair, Stored, Times},
};
use proto::MachineId;
use serde::{Deserialize, Serialize};

/// What was reported about the host's MAC addresses.
pub(crate) const DHCP_REPORTS: TypedFinding<DhcpReports> = TypedFinding::declare(
    Stored::plain(FindingId::DHCP_ACKNOWLEDGED),
    Repair::Discard("the refusals of DHCP have to be reported again"),
    Times::Past(DhcpReports::times),
    End::Machine,
);

/// The ids of the machines whose BMCs are at factory settings.
pub(crate) const FACTORY_RESET: TypedFinding<Vec<String>> = TypedFinding::declare(
    Stored::plain(FindingId::FACTORY_RESET),
    Repair::Discard("no BMC counts as reset"),
    Times::None,
    End::Machine,
);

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
    fn times(&mut self) -> Vec<&mut u64> {
        let Self::ByMac(reports) = self else { return Vec::new() };
        let mut times = Vec::new();
        for report in reports.values_mut() {
            if let DhcpReport::Refused(at) = report {
                times.push(at);
            }
        }
        times
    }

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
