//! The two findings about a machine's identity. They are JSON text, which is the smallest form in the cache.

use bmc::Access;
use fleet::{
    FindingId, HostRecord, TypedFinding,
    declared::{End, Repair, Stored, Times},
};
use proto::MachineId;
use serde::{Deserialize, Serialize};

use super::marks::Marks;

/// What a BMC is called at: its origin, and the system in it if one is named. Empty without an address.
pub(super) fn address_of(bmc: &Access) -> String {
    match (bmc.origin(), bmc.system_id.as_str()) {
        (Some(origin), system) if !system.is_empty() => format!("{origin} (system {system})"),
        (origin, _) => origin.unwrap_or_default(),
    }
}

pub(super) fn has_tls(bmc: &Access) -> bool {
    bmc.origin().is_some_and(|origin| origin.starts_with("https:"))
}

/// Name and BMC of a host or of one of its DPUs.
pub(super) fn machine_in<'a>(record: &'a HostRecord, machine: &MachineId) -> Option<(&'a str, &'a Access)> {
    if *machine == record.host.id {
        return Some((record.host.name.as_str(), &record.host.bmc));
    }
    record.dpu(machine).map(|dpu| (dpu.name.as_str(), &dpu.bmc))
}

/// Where the marks of a machine are from.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Source {
    /// From its description, since its BMC has not been read.
    #[default]
    Unread,
    /// From its description, since its BMC shows none.
    Blank,
    /// From its BMC.
    Bmc,
}

/// A machine as the site knows it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Known {
    /// Where its BMC is trusted to be; empty after a change of its key.
    pub(super) address: String,
    pub(super) marks: Marks,
    pub(super) source: Source,
    /// Readings at that address that have failed.
    pub(super) tries: u32,
    /// The address at which the controller's own reset or update has changed the key.
    pub(super) reset_at: Option<String>,
    /// Its BMC has moved to an address at which it can show no known key, and no operator has agreed to that.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) awaits_consent: bool,
}

impl Known {
    /// A machine whose BMC has not been read, at its present address.
    pub(super) fn described(record: &HostRecord, machine: &MachineId, bmc: &Access) -> Self {
        Self { address: address_of(bmc), marks: Marks::described(record, machine), ..Self::default() }
    }

    /// A machine whose BMC has shown this. What it has not shown is taken from `former`.
    pub(super) fn shown(address: String, shown: &Marks, former: Marks) -> Self {
        let source = if shown.is_empty() { Source::Blank } else { Source::Bmc };
        Self { address, marks: shown.kept(former), source, ..Self::default() }
    }
}

/// The readings of a BMC in doubt.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Reading {
    pub(super) address: String,
    /// Its last answer.
    pub(super) shown: Option<Marks>,
    /// Why the last reading has failed; empty if it has not.
    pub(super) fault: String,
    pub(super) tries: u32,
}

/// The finding that stores which machine a BMC is known to have.
pub(crate) const IDENTITY: TypedFinding<Known> = TypedFinding::declare(
    Stored::text(FindingId::BMC_IDENTITY),
    Repair::Discard("the BMC is trusted as at first contact: check its address before"),
    Times::None,
    End::Machine,
);

/// The finding that stores the readings of a BMC in doubt.
pub(crate) const DOUBT: TypedFinding<Reading> =
    TypedFinding::declare(Stored::text(FindingId::BMC_DOUBT), Repair::READ_AGAIN, Times::None, End::Machine);
