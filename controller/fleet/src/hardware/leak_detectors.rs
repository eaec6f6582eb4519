//! The leak detectors that a host is known to have. Without this list, one that vanishes would look like none. Pure.

use bmc::sensors::{Part, PartKind, Reading};
use serde::{Deserialize, Serialize};

use crate::records::{End, Repair, Stored, Times, TypedFinding};

/// No more detectors of one host are remembered.
const MAX_DETECTORS: usize = 64;

/// The labels of a host's leak detectors, in order. Two chassis can have detectors with the same label.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownDetectors(Vec<String>);

impl KnownDetectors {
    /// The finding that stores them.
    pub const FINDING: TypedFinding<Self> = TypedFinding::declare(
        Stored::named("hardware_health.detectors"),
        Repair::READ_AGAIN,
        Times::None,
        End::Machine,
    );

    /// Returns those that a reading shows.
    #[must_use]
    pub fn shown_by(reading: &Reading) -> Self {
        let present = reading.parts.iter().filter(|part| part.kind == PartKind::LeakDetector && !part.is_absent());
        let mut labels: Vec<String> = present.map(Part::label).collect();
        labels.sort();
        labels.truncate(MAX_DETECTORS);
        Self(labels)
    }

    /// Returns those that `shown` lacks. None is missing if it has as many, because new firmware can rename them.
    #[must_use]
    pub fn missing_from(&self, shown: &Self) -> Vec<String> {
        if shown.0.len() >= self.0.len() {
            return Vec::new();
        }
        let mut missing = self.clone();
        for label in &shown.0 {
            missing.forget(label);
        }
        missing.0
    }

    /// Removes one detector. Returns false if none has this label.
    pub fn forget(&mut self, label: &str) -> bool {
        let Some(at) = self.0.iter().position(|known| known == label) else { return false };
        self.0.remove(at);
        true
    }
}
