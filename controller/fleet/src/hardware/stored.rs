//! All that is stored of a host's hardware.

use proto::{
    hardware::{Disk, Inventory},
    site::SystemInfo,
};
use serde::{Deserialize, Serialize};
use types::{BillOfMaterials, Components};

use super::{
    disks::{KnownDisks, is_same},
    wipe::WipeMethods,
};

const GIB: u64 = 1 << 30;
const GB: u64 = 1_000_000_000;

/// All that is stored of a host's hardware.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct StoredHardware {
    /// When the last inventory was reported, in RFC 3339.
    pub reported_at: String,
    /// Vendor, model and serials.
    pub system: SystemInfo,
    /// The last inventory; `None` if there have only been wipe reports.
    pub inventory: Option<Inventory>,
    /// The disks that a cleaning has to account for.
    pub disks: KnownDisks,
    /// The SKU that an inventory has matched. It stays, so that a host that loses a part does not match a smaller one.
    pub matched_sku: Option<String>,
    /// The methods of its last cleaning.
    pub last_wipe: WipeMethods,
}

impl StoredHardware {
    /// Returns the size that a disk is known to have, or has in the inventory, if that is over 1 % more than its own.
    #[must_use]
    pub fn larger_size_of(&self, disk: &Disk) -> Option<u64> {
        let smallest = |all: Vec<&Disk>| all.into_iter().filter(|it| is_same(it, disk)).map(|it| it.size_bytes).min();
        let known = smallest(self.disks.all().iter().map(|known| &known.disk).collect());
        let listed = smallest(self.inventory.iter().flat_map(|inventory| &inventory.disks).collect());
        known.max(listed).filter(|whole| super::is_smaller(disk.size_bytes, *whole))
    }

    /// As [`KnownDisks::forget`]. The disk also leaves the inventory, which may be from before it was taken out.
    pub fn forget_disk(&mut self, name: &str) -> Option<Disk> {
        let disk = self.disks.forget(name)?;
        let remaining = self.disks.all().iter().filter(|known| is_same(&known.disk, &disk)).count();
        if let Some(Inventory { disks, .. }) = &mut self.inventory {
            let surplus = (0..disks.len()).filter(|place| is_same(&disks[*place], &disk)).nth(remaining);
            if let Some(place) = surplus {
                disks.remove(place);
            }
        }
        Some(disk)
    }
}

/// Whether a host has disks, and none that a usual image could boot from.
pub(super) fn has_only_4k_sectors(inventory: &Inventory) -> bool {
    !inventory.disks.is_empty() && inventory.disks.iter().all(|disk| disk.sector_bytes > 512)
}

/// An inventory as SKUs are compared with it.
#[must_use]
pub fn bill_of_materials(system: &SystemInfo, inventory: &Inventory) -> BillOfMaterials {
    let rounded = |bytes: u64, unit: u64| bytes.saturating_add(unit / 2) / unit;
    let disks = inventory.disks.iter().map(|disk| (disk.model.as_str(), Some(rounded(disk.size_bytes, GB))));
    BillOfMaterials {
        model: system.model.clone(),
        memory_gib: rounded(inventory.memory_bytes, GIB),
        processors: Components::group(inventory.processors.iter().map(|one| (one.model.as_str(), None))),
        disks: Components::group(disks),
        nics: Components::group(inventory.nics.iter().map(|one| (one.model.as_str(), None))),
        gpus: Components::group(inventory.gpus.iter().map(|one| (one.model.as_str(), None))),
    }
}
