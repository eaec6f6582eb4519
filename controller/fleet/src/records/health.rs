//! Stored health reports, and how each is combined with the others.

use std::{fmt, str::FromStr};

use types::HealthReport;

/// How a report is combined with the others of its machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ApplyMode {
    /// Together with the others.
    Merge,
    /// Instead of the others. A machine has at most one.
    Replace,
}

impl fmt::Display for ApplyMode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Merge => "merge",
            Self::Replace => "replace",
        })
    }
}

impl FromStr for ApplyMode {
    type Err = String;

    fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
        match text {
            "merge" => Ok(Self::Merge),
            "replace" => Ok(Self::Replace),
            _ => Err(format!("unknown apply mode `{text}`")),
        }
    }
}

/// A stored report and how it applies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AppliedReport {
    /// How it is combined with others.
    pub mode: ApplyMode,
    /// What its source last reported.
    pub report: HealthReport,
}
