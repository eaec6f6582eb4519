//! Firmware updates: the catalogue of versions, the files, and uploads to BMCs.

mod catalogue;
mod files;
mod overview;
pub(crate) mod progress;
pub(crate) mod reboot;
mod step;
pub(crate) mod target;
pub(crate) mod trials;
mod updates;
mod uploads;
mod version_order;
mod versions;

pub use catalogue::Catalogue;
pub(crate) use catalogue::{Component, DpuFirmware, HostFirmware, Image, UpdateMethod};
pub use overview::{overview, overview_with};
pub(crate) use step::{DpuUpdate, SentFiles, UpdateStep};
pub use updates::FirmwareUpdates;
pub(crate) use updates::ImageError;
pub(crate) use uploads::Upload;
pub(crate) use versions::VersionFault;
