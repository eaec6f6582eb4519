//! The part of a host's hardware that rules read, and so the cache has.

use serde::{Deserialize, Serialize};
use types::BillOfMaterials;

use super::{
    disks::DiskStatus,
    stored::{StoredHardware, bill_of_materials, has_only_4k_sectors},
    wipe::WipeMethods,
};
use crate::records::{End, FindingId, HostRecord, Repair, Stored, Times, TypedFinding};

/// What firmware reports where the vendor has entered no serial; in lower case.
const PLACEHOLDERS: [&str; 9] = [
    "",
    "0",
    "0123456789",
    "default string",
    "n/a",
    "none",
    "not specified",
    "system serial number",
    "to be filled by o.e.m.",
];

/// What rules read of a host's hardware. It is cached as JSON text, which is the smallest form of a finding.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct HardwareSummary {
    /// `None` without an inventory.
    pub bill: Option<BillOfMaterials>,
    /// Cores of all processors.
    pub cores: u64,
    /// Serials of system, board and chassis, without placeholders.
    pub serials: Vec<String>,
    /// Disks that are missing.
    pub missing_disks: usize,
    /// Disks that are new.
    pub new_disks: usize,
    /// The SKU that an inventory has matched.
    pub matched_sku: Option<String>,
    /// None of its disks has sectors of 512 bytes.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub only_4k_sectors: bool,
    /// The methods of its last cleaning.
    #[serde(skip_serializing_if = "WipeMethods::is_empty")]
    pub last_wipe: WipeMethods,
}

impl HardwareSummary {
    /// The finding that stores a host's summary.
    pub const FINDING: TypedFinding<Self> =
        TypedFinding::declare(Stored::text(FindingId::HARDWARE), Repair::SummariseHardware, Times::None, End::Machine);

    /// Summarises what is stored.
    #[must_use]
    pub fn of(stored: &StoredHardware) -> Self {
        let system = &stored.system;
        let mut serials = vec![system.serial.clone(), system.board_serial.clone(), system.chassis_serial.clone()];
        serials.retain(|serial| !PLACEHOLDERS.contains(&serial.to_lowercase().as_str()));
        serials.dedup();
        Self {
            bill: stored.inventory.as_ref().map(|inventory| bill_of_materials(system, inventory)),
            cores: stored.inventory.iter().flat_map(|all| &all.processors).map(|one| u64::from(one.cores)).sum(),
            serials,
            missing_disks: stored.disks.with(DiskStatus::Missing).count(),
            new_disks: stored.disks.with(DiskStatus::New).count(),
            matched_sku: stored.matched_sku.clone(),
            only_4k_sectors: stored.inventory.as_ref().is_some_and(has_only_4k_sectors),
            last_wipe: stored.last_wipe.clone(),
        }
    }

    /// That of a host; empty if nothing is stored of its hardware.
    #[must_use]
    pub fn cached(record: &HostRecord) -> Self {
        Self::FINDING.read_or_default(record).unwrap_or_default()
    }

    /// The GPUs in a host's inventory, if it has one.
    #[must_use]
    pub fn gpus_of(record: &HostRecord) -> Option<u32> {
        Self::cached(record).bill?.gpus.iter().map(|gpus| gpus.count).sum::<u64>().try_into().ok()
    }

    /// Whether the host reports serials, and the listed one is none of them. A Dell's board serial contains the
    /// system's, between dots.
    #[must_use]
    pub fn contradicts(&self, listed: &str) -> bool {
        let is_listed = |serial: &str| serial.eq_ignore_ascii_case(listed.trim());
        !listed.trim().is_empty()
            && !self.serials.is_empty()
            && !self.serials.iter().any(|serial| is_listed(serial) || serial.split('.').any(is_listed))
    }
}

#[cfg(test)]
mod tests {
    use proto::site::SystemInfo;

    use super::*;

    #[test]
    fn only_a_real_serial_contradicts_the_listed_one() {
        for (serial, board, listed, contradicts) in [
            ("AB12", "", "ab12", false),
            ("AB12", "", "AB13", true),
            ("AB12", "", "", false),
            ("AB12", ".AB12.CN77.", "CN77", false),
            ("Not Specified", "", "AB13", false),
        ] {
            let system = SystemInfo { serial: serial.into(), board_serial: board.into(), ..Default::default() };
            let summary = HardwareSummary::of(&StoredHardware { system, ..Default::default() });
            assert_eq!(summary.contradicts(listed), contradicts, "{serial} {board} {listed}");
        }
    }
}
