//! What the check of a card has found, and the verdict that follows from it. Pure.

use std::fmt;

use serde::Serialize;
use types::one_line;

use crate::hbn::Call;

/// What the check of a card has found.
#[derive(Clone, Serialize)]
#[non_exhaustive]
pub struct CardReport {
    /// These rows are about HBN's release, its programs and its ports.
    pub parts: Vec<CardRow>,
    /// Each built-in sample has a row, and so have the DHCP server's files.
    pub samples: Vec<CardRow>,
    /// Each assumption about HBN has a row.
    pub assumptions: Vec<CardRow>,
    /// This is the median time of the calls of `nv` that apply nothing, if any was made.
    pub nv_call_millis: Option<u64>,
    /// The verdict follows from the rows.
    pub verdict: CardVerdict,
    #[serde(skip)]
    pub(super) exchanges: Vec<Exchange>,
    /// A capture must not contain these texts.
    #[serde(skip)]
    pub(super) secrets: Vec<String>,
}

/// One line of a report.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct CardRow {
    /// It names a part, a sample or an assumption.
    pub subject: String,
    /// It says what came of the check.
    pub outcome: RowOutcome,
    /// It gives the reason, the fallback or the remedy, and may be empty.
    pub detail: String,
    /// If this is true, the agent would not work because of this row.
    pub is_obstacle: bool,
}

/// What came of one check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum RowOutcome {
    /// The part is there.
    Found,
    /// The part is not there, or does not work.
    Missing,
    /// HBN has taken it.
    Accepted,
    /// HBN has refused it, and the agent has another way.
    Fallback,
    /// HBN has refused it, and the agent has no other way.
    Refused,
    /// Nothing is known about it.
    NotChecked,
}

/// Whether the agent would work on a card.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum CardVerdict {
    /// NVUE has applied every sample.
    WouldWork,
    /// NVUE has read every sample, but was not asked to apply any.
    NoObstacle,
    /// At least one row is an obstacle.
    WouldNotWork,
    /// No obstacle was found, but a sample was not checked.
    NotKnown,
}

/// The commands that were run for one file, with their answers.
#[derive(Clone, Serialize)]
pub(super) struct Exchange {
    pub(super) subject: &'static str,
    pub(super) file: String,
    pub(super) calls: Vec<Call>,
}

impl CardRow {
    /// A row that is refused is an obstacle, and no other is.
    pub(super) fn new(subject: &str, outcome: RowOutcome, detail: &str) -> Self {
        let is_obstacle = outcome == RowOutcome::Refused;
        Self { subject: subject.to_owned(), outcome, detail: detail.to_owned(), is_obstacle }
    }

    pub(super) fn not_checked(subject: &str, why: &str) -> Self {
        Self::new(subject, RowOutcome::NotChecked, why)
    }

    pub(super) fn missing(subject: &str, detail: &str, is_obstacle: bool) -> Self {
        Self { is_obstacle, ..Self::new(subject, RowOutcome::Missing, detail) }
    }
}

impl CardVerdict {
    pub(super) fn of(parts: &[CardRow], samples: &[CardRow], assumptions: &[CardRow], were_applied: bool) -> Self {
        if parts.iter().chain(samples).chain(assumptions).any(|row| row.is_obstacle) {
            Self::WouldNotWork
        } else if samples.iter().any(|row| row.outcome == RowOutcome::NotChecked) {
            Self::NotKnown
        } else if were_applied {
            Self::WouldWork
        } else {
            Self::NoObstacle
        }
    }
}

impl fmt::Display for CardRow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let outcome = match self.outcome {
            RowOutcome::Found => "found",
            RowOutcome::Missing => "missing",
            RowOutcome::Accepted => "accepted",
            RowOutcome::Fallback => "fallback",
            RowOutcome::Refused => "refused",
            RowOutcome::NotChecked => "not checked",
        };
        let colon = if self.detail.is_empty() { "" } else { ": " };
        write!(f, "{outcome:13}{}{colon}{}", one_line(&self.subject), one_line(&self.detail))
    }
}

impl fmt::Display for CardReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut obstacles = Vec::new();
        for (title, rows) in [("CARD", &self.parts), ("SAMPLES", &self.samples), ("ASSUMPTIONS", &self.assumptions)] {
            writeln!(f, "{title}")?;
            for row in rows {
                writeln!(f, "{row}")?;
                if row.is_obstacle {
                    obstacles.push(one_line(&row.subject));
                }
            }
            writeln!(f)?;
        }
        if let Some(millis) = self.nv_call_millis {
            writeln!(f, "One call of `nv` takes {millis} ms.")?;
        }
        match self.verdict {
            CardVerdict::WouldWork => writeln!(f, "Verdict: would work, as far as that shows without traffic"),
            CardVerdict::NoObstacle => {
                writeln!(f, "Verdict: no obstacle so far; NVUE refuses some files only with `--apply`")
            }
            CardVerdict::WouldNotWork => writeln!(f, "Verdict: would not work, because of: {}", obstacles.join("; ")),
            CardVerdict::NotKnown => writeln!(f, "Verdict: not known, because samples were not checked"),
        }
    }
}
