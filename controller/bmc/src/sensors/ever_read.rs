//! Tells a resource that a BMC has never let be read from one that it has stopped showing. Pure.

use data_encoding::BASE64_NOPAD;
use serde::{Deserialize, Serialize};

use super::reading::{Reading, digest};

/// No more resources of one BMC are remembered. The entries of a list of faults get new paths all the time.
const MAX_RESOURCES: usize = 10_000;

/// The resources that passes over one BMC have read, as sorted digests of their paths.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
#[non_exhaustive]
pub struct EverRead(Vec<u32>);

impl EverRead {
    /// Fills in [`Reading::lost`], and remembers what this pass has read. A dead link to a resource that has been read
    /// before makes the reading incomplete, as while a BMC starts.
    pub fn review(&mut self, reading: &mut Reading) {
        let was_read = |path: &&String| self.0.binary_search(&digest(path)).is_ok();
        reading.lost = reading.refused.iter().filter(was_read).cloned().collect();
        let not_found = Vec::from_iter(reading.dead_links.iter().filter(was_read).map(String::as_str));
        if !not_found.is_empty() && !reading.is_off {
            reading.unread.push(format!("the BMC does not find {}", not_found.join(", ")));
        }
        if self.0.len() < MAX_RESOURCES {
            self.0.extend(&reading.read);
            self.0.sort_unstable();
            self.0.dedup();
            self.0.shrink_to_fit();
        }
    }
}

/// The cache has this text for each host, so it is short.
impl From<EverRead> for String {
    fn from(ever_read: EverRead) -> Self {
        BASE64_NOPAD.encode(&Vec::from_iter(ever_read.0.into_iter().flat_map(u32::to_be_bytes)))
    }
}

impl TryFrom<String> for EverRead {
    type Error = data_encoding::DecodeError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let bytes = BASE64_NOPAD.decode(text.as_bytes())?;
        Ok(Self(bytes.as_chunks().0.iter().copied().map(u32::from_be_bytes).collect()))
    }
}
