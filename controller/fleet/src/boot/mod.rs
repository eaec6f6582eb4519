//! A host's boots into the discovery image: how far the last has come, and the verdict on what it has measured.

mod measured_boot;
mod record;

pub use measured_boot::{Distrust, Verdict};
pub(crate) use record::FIRMWARE_RESTART;
pub use record::{BootRecord, EVIDENCE, IMAGE_CERTIFICATE, OFFERED, PINNED, Pinned, RUNNING, Running, TOKEN};
