//! Firmware updates: the catalogue of versions, the files, and uploads to BMCs.

mod catalogue;
mod files;
mod overview;
pub(crate) mod progress;
mod step;
mod updates;
mod uploads;
mod version_order;
mod versions;

pub use catalogue::Catalogue;
pub(crate) use catalogue::{Component, DpuFirmware, HostFirmware, Image, UpdateMethod};
pub use overview::{overview, overview_with};
pub(crate) use step::{DpuUpdate, UpdateStep};
pub use updates::FirmwareUpdates;
pub(crate) use updates::ImageError;
pub(crate) use uploads::Upload;
pub(crate) use versions::VersionFault;
