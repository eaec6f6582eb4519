//! A host's hardware: its inventory, the disks that a cleaning has to account for, and its SKU.
//!
//! The database has [`StoredHardware`]. The cache has only its [`HardwareSummary`], as a finding.

mod disks;
mod firmware;
mod firmware_trial;
mod gpu_serials;
mod known_parts;
mod leak_detectors;
mod missing_parts;
mod overview;
mod pairing;
mod sensors;
mod stored;
mod summary;
mod verdict;
mod wipe;

pub(crate) use disks::is_smaller;
pub use disks::{
    DiskStatus, KnownDisk, KnownDisks, SmallDisk, disk_name, disk_size, has_smaller_namespaces, inventory_size,
};
pub use firmware::{Installed, Standing};
pub use firmware_trial::{FirmwareStops, FirmwareTarget, Trial, TrialStage};
pub use gpu_serials::GpuSerials;
pub use known_parts::KnownParts;
pub use leak_detectors::KnownDetectors;
pub use missing_parts::MissingParts;
pub use overview::{disk_overview, overview};
pub use sensors::{KnownFault, KnownFaults, Pass};
pub use stored::{StoredHardware, bill_of_materials};
pub use summary::HardwareSummary;
pub use verdict::{SKU_LABEL, SkuVerdict};
pub use wipe::{Cleaning, WipeMethods, WipeOutcome, WipeRecord, WipeResult, wipe_detail, wipe_remarks};
