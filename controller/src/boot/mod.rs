//! The HTTP side of the boot service: scripts, the CA and files, for firmware and iPXE.
//!
//! ```text
//! routes     what each path answers
//! dpu        the paths from which DPUs are installed
//! files      the files of `boot.directory`
//! needed     which of those, and of the files for DPUs, are missing
//! server     connections with their limits, on threads of their own
//! ```

mod dpu;
mod files;
mod needed;
mod routes;
mod server;
mod slots;
mod stream;
mod without_dpus;

pub(crate) use dpu::dpu_router;
pub(crate) use files::BootFiles;
pub(crate) use needed::NeededFiles;
pub(crate) use routes::{BootState, router};
pub(crate) use server::serve_boot;
pub(crate) use without_dpus::installer_router;
