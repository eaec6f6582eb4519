//! A host's boots into the discovery image: how far the last has come, and the verdict on what it has measured.

mod record;
mod verdict;

pub use record::{BootRecord, EVIDENCE, OFFERED, PINNED, Pinned, RUNNING, Running};
pub use verdict::{Distrust, Verdict};
