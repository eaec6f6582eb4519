//! Tells a resource that a BMC has never let be read from one that it has stopped showing. Pure.

use super::reading::{Reading, digest};

/// No more resources of one BMC are remembered. The entries of a list of faults get new paths all the time.
const MAX_RESOURCES: usize = 10_000;

/// The resources that passes over one BMC have read, as sorted digests of their paths.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct EverRead(Vec<u32>);

impl EverRead {
    /// Fills in [`Reading::lost`], and remembers what this pass has read.
    pub fn review(&mut self, reading: &mut Reading) {
        let was_read = |path: &&String| self.0.binary_search(&digest(path)).is_ok();
        reading.lost = reading.refused.iter().filter(was_read).cloned().collect();
        if self.0.len() < MAX_RESOURCES {
            self.0.extend(&reading.read);
            self.0.sort_unstable();
            self.0.dedup();
            self.0.shrink_to_fit();
        }
    }
}
