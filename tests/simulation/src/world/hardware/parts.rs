//! The parts of a host, and the ways in which they fail. One part of each kind stands for all of that kind.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Maker {
    Dell,
    Supermicro,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Part {
    Fan,
    PowerSupply,
    /// The BMC shows a voltage regulator by its power-good signal.
    Regulator,
    Drive,
    Gpu,
    Adapter,
    Thermometer,
    Detector,
    /// This drive bay is meant to be empty, so whatever the BMC holds against it is a false alarm.
    EmptyBay,
}

/// How a BMC words what is wrong with a part.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Failure {
    /// The part is worn, and still works.
    Warning,
    Critical,
    /// The part is critical, and its reading is null.
    NoReading,
    /// A drive has `FailurePredicted`.
    Predicted,
    /// The part is critical, and its state is `UnavailableOffline`.
    Offline,
    /// The part is gone, and its state is `Absent`.
    Absent,
    /// The part is gone, and so is its resource.
    Unlisted,
}

impl Failure {
    pub(crate) fn is_missing(self) -> bool {
        matches!(self, Self::Absent | Self::Unlisted)
    }
}

impl Part {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Fan => "fan",
            Self::PowerSupply => "power supply",
            Self::Regulator => "voltage regulator",
            Self::Drive => "drive",
            Self::Gpu => "GPU",
            Self::Adapter => "network adapter",
            Self::Thermometer => "thermometer",
            Self::Detector => "leak detector",
            Self::EmptyBay => "empty drive bay",
        }
    }

    /// Lists the ways in which it can fail.
    pub(crate) fn failures(self) -> &'static [Failure] {
        use Failure::{Absent, Critical, NoReading, Offline, Predicted, Unlisted, Warning};
        match self {
            Self::Fan => &[Warning, Critical, NoReading, Absent],
            Self::PowerSupply => &[Warning, Critical, Offline, Absent],
            Self::Regulator => &[Critical, NoReading],
            Self::Drive => &[Warning, Critical, Predicted, Offline],
            Self::Gpu => &[Warning, Critical, Absent, Unlisted],
            Self::Adapter => &[Critical],
            Self::Thermometer => &[Warning, NoReading],
            Self::Detector => &[Offline, Absent, Unlisted],
            Self::EmptyBay => &[Predicted],
        }
    }

    /// Whether a tenant needs it. A host works without its instruments.
    pub(crate) fn is_needed(self) -> bool {
        !matches!(self, Self::Thermometer | Self::Detector | Self::EmptyBay)
    }
}

impl Maker {
    /// Whether the system's `HealthRollup` shows a failure. A recorded iLO sums its drives up, and a recorded GB200 leaves
    /// out detectors and absent parts. That only one of the two makers includes adapters is a guess.
    pub(super) fn rolls_up(self, part: Part, failure: Failure) -> bool {
        if part == Part::Adapter {
            return self == Self::Dell;
        }
        part.is_needed() && !failure.is_missing()
    }
}
