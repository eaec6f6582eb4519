//! Firmware updates: the catalogue of versions, the files, and uploads to BMCs.

mod catalogue;
mod files;
mod step;
mod updates;
mod uploads;
mod versions;

pub use catalogue::Catalogue;
pub use catalogue::{Component, DpuFirmware, HostFirmware, Image, UpdateMethod};
pub use step::{DpuUpdate, UpdateStep};
pub use updates::{FirmwareUpdates, ImageError};
pub use uploads::Upload;
