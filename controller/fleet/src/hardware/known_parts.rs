//! The fans, power supplies, processors and network adapters that a host's BMC has shown. Without this list, the place
//! of a lost part would look like one that has always been empty. Pure.

use bmc::sensors::{Part, PartKind, Reading};
use serde::{Deserialize, Serialize};

use super::pairing::{Likeness, unpaired};
use crate::records::{End, Repair, Stored, Times, TypedFinding};

/// No more parts of one host are remembered.
const MAX_PARTS: usize = 128;
/// New firmware can rename parts, so any other part of its kind can stand for one.
const LIKENESSES: &[Likeness<String>] = &[|one, other| one == other, |one, other| is_same_kind(one, other)];

/// The labels of the parts that a host is expected to have, in order. Two parts can have the same label.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownParts(Vec<String>);

impl KnownParts {
    /// The finding that stores them.
    pub const FINDING: TypedFinding<Self> =
        TypedFinding::declare(Stored::named("hardware_health.parts"), Repair::READ_AGAIN, Times::None, End::Machine);

    /// Returns those that a full pass shows to be gone. An incomplete pass shows that by calling a part absent. If it
    /// lacks only what was never readable, other parts of that kind show it too.
    #[must_use]
    pub fn missing_from(&self, reading: &Reading) -> Vec<String> {
        if reading.is_off {
            return Vec::new();
        }
        let present = present_in(reading);
        let is_called_absent =
            |label: &String| reading.parts.iter().any(|part| part.is_absent() && part.label() == *label);
        let is_kind_shown =
            |label: &String| reading.shows_all_parts() && present.iter().any(|other| is_same_kind(label, other));
        let mut missing = unpaired(self.0.clone(), present.clone(), LIKENESSES);
        missing.retain(|label| reading.is_complete() || is_called_absent(label) || is_kind_shown(label));
        missing
    }

    /// Returns those that are expected after a full pass: the present ones, and the known ones that it does not show.
    #[must_use]
    pub fn after(&self, reading: &Reading) -> Self {
        if !reading.shows_all_parts() {
            return self.clone();
        }
        let mut labels = present_in(reading);
        labels.extend(unpaired(self.0.clone(), labels.clone(), LIKENESSES));
        labels.sort();
        labels.truncate(MAX_PARTS);
        Self(labels)
    }

    /// No longer expects parts with this label. If one is still there, the next pass remembers it again.
    pub fn forget(&mut self, label: &str) {
        self.0.retain(|known| known != label);
    }
}

/// A label begins with its part's kind.
fn is_same_kind(one: &str, other: &str) -> bool {
    one.split(' ').next() == other.split(' ').next()
}

fn present_in(reading: &Reading) -> Vec<String> {
    reading.parts.iter().filter(|part| is_remembered(part) && !part.is_absent()).map(Part::label).collect()
}

/// Drives and memory are left to the host's inventory, and other sensors come and go with the host's load.
fn is_remembered(part: &Part) -> bool {
    match part.kind {
        PartKind::PowerSupply | PartKind::Processor | PartKind::NetworkAdapter => true,
        PartKind::Sensor => part.path.contains("/Fans/") || part.name.to_ascii_lowercase().contains("fan"),
        _ => false,
    }
}
