//! Machine validation: the tests that a site lists, and what can come of one.

use std::{fmt, str::FromStr};

use serde::{Deserialize, Serialize};

use crate::measured_boot::Digest;

/// The share of a drive's rated life that is used, in a result's numbers.
pub const WEAR_PERCENT: &str = "wear_percent";
/// Memory errors that were corrected during a test.
pub const CORRECTED_ERRORS: &str = "corrected_errors";
/// Links between a device and the processor that have fewer lanes than both their ends.
pub const NARROW_LINKS: &str = "narrow_links";

/// Why a host is validated.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Context {
    /// It is new.
    Ingestion,
    /// It was wiped.
    Cleanup,
    /// An operator has asked.
    #[default]
    Request,
}

impl FromStr for Context {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "ingestion" => Ok(Self::Ingestion),
            "cleanup" => Ok(Self::Cleanup),
            "request" => Ok(Self::Request),
            _ => Err("expected ingestion, cleanup or request"),
        }
    }
}

impl fmt::Display for Context {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// What a test runs.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum TestKind {
    /// SMART, wear, and reads of samples.
    Disks,
    /// The widths of PCIe links.
    Pcie,
    /// stressapptest for so many seconds.
    Memory(u32),
    /// A file below `boot.directory`, with its SHA-256.
    Program(String, Digest),
}

impl TestKind {
    /// As the protocol names it, and the site file a built-in test.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Disks => "disks",
            Self::Pcie => "pcie",
            Self::Memory(_) => "memory",
            Self::Program(..) => "program",
        }
    }
}

/// An entry of `validation` in the site file.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Test {
    /// Unique among the tests of a run.
    pub name: String,
    /// What it runs.
    pub kind: TestKind,
    /// For its program.
    pub arguments: Vec<String>,
    /// When it runs; empty for always.
    pub contexts: Vec<Context>,
    /// Where it runs; empty for everywhere.
    pub skus: Vec<String>,
    /// After so long it has not done its work.
    pub timeout_secs: u32,
}

impl Test {
    /// A test that always runs, under the name of its kind.
    #[must_use]
    pub fn of(kind: TestKind) -> Self {
        let (arguments, contexts, skus) = Default::default();
        // stressapptest first fills the memory, and checks all of it at its end.
        let timeout_secs = if let TestKind::Memory(seconds) = kind { seconds.saturating_add(1_800) } else { 1_800 };
        Self { name: kind.name().to_owned(), kind, arguments, contexts, skus, timeout_secs }
    }

    /// Whether it runs in a context.
    #[must_use]
    pub fn runs_in(&self, context: Context) -> bool {
        self.contexts.is_empty() || self.contexts.contains(&context)
    }

    /// Whether it is for the hosts of a SKU.
    #[must_use]
    pub fn is_for(&self, sku: &str) -> bool {
        self.skus.is_empty() || self.skus.iter().any(|name| name == sku)
    }
}

/// What has come of a test of one part. The worse is the greater.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Outcome {
    /// The host has no such part, or an operator has waived the test.
    Skipped,
    /// It has done its work and found nothing.
    Passed,
    /// It has not done its work.
    Error,
    /// It has found a fault in the hardware.
    Failed,
}

impl Outcome {
    /// The outcome with this name. An unknown one is an error.
    #[must_use]
    pub fn named(name: &str) -> Self {
        match name {
            "skipped" => Self::Skipped,
            "passed" => Self::Passed,
            "failed" => Self::Failed,
            _ => Self::Error,
        }
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}
