//! What came of a year or a script.

use std::{collections::BTreeMap, fmt, time::Duration};

use super::{
    events::Event,
    idleness::{Idleness, hours},
    refusals::Tallies,
};
use crate::{known_faults::KnownFaults, violation::Violation};

/// How often a known fault was met.
#[derive(Debug, Clone)]
struct Met {
    title: String,
    first_episode: u32,
    violations: u32,
}

/// What came of a year or a script. It is displayed as a report for people.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct YearOutcome {
    /// This is the same whenever the same plan is lived through.
    pub hash: u64,
    /// Why the run has failed. It has passed if there is nothing.
    pub failures: Vec<String>,
    /// How often things happened: a year in which nothing does proves nothing.
    pub counts: BTreeMap<&'static str, u64>,
    known: BTreeMap<String, Met>,
    pub(super) idleness: Idleness,
    pub(super) tallies: Tallies,
    pub(super) elapsed: Duration,
    pub(super) lived: Duration,
}

impl YearOutcome {
    /// Counts the violations of an episode that the list explains. Any other makes the episode a failure.
    pub(super) fn add_episode(&mut self, number: u32, events: &[Event], violations: &[Violation], list: &KnownFaults) {
        let mut lines = Vec::new();
        for violation in violations {
            match list.explaining(violation) {
                Some(fault) => {
                    let first = Met { title: fault.title.clone(), first_episode: number, violations: 0 };
                    self.known.entry(fault.id.clone()).or_insert(first).violations += 1;
                }
                None => lines.push(format!("  {violation}")),
            }
        }
        if !lines.is_empty() {
            lines.extend(events.iter().map(|event| format!("    - {event}")));
            self.failures.push(format!("episode {number} shows what no known fault explains:\n{}", lines.join("\n")));
        }
    }
}

impl fmt::Display for YearOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let days = hours(self.elapsed) / 24.0;
        let counts: Vec<String> = self.counts.iter().map(|(what, count)| format!("{count} {what}")).collect();
        writeln!(f, "{days:.1} days, of which {:.1} hours with every poll: {}.", hours(self.lived), counts.join(", "))?;
        write!(f, "{}{}", self.idleness, self.tallies)?;
        for (id, Met { title, first_episode, violations }) in &self.known {
            write!(f, "\nKnown fault {id} ({violations}×, first in episode {first_episode}): {title}")?;
        }
        self.failures.iter().try_for_each(|failure| write!(f, "\nFAILED: {failure}"))
    }
}
