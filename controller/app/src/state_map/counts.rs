//! How many hosts are in each state, and how many of them are in trouble.

use std::collections::BTreeMap;

use rules::StatePath;
use serde::Serialize;

use crate::trouble::Trouble;

impl Trouble {
    /// What follows a number of hosts.
    #[must_use]
    pub fn words(self) -> &'static str {
        match self {
            Self::NeedsOperator => "for an operator",
            Self::Error => "with errors",
            Self::AboveLimit => "over limit",
            Self::Withheld => "withheld",
            Self::Quarantined => "quarantined",
            Self::Alerting => "with alerts",
        }
    }

    /// The class of its colours in `colours.css`.
    pub fn tone(self) -> &'static str {
        match self {
            Self::NeedsOperator | Self::Error => "bad",
            Self::AboveLimit => "late",
            Self::Withheld | Self::Quarantined | Self::Alerting => "held",
        }
    }
}

/// The hosts in a state.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct StateCount {
    /// All of them.
    pub hosts: u64,
    /// Those in trouble.
    pub troubles: BTreeMap<Trouble, u64>,
}

impl StateCount {
    /// The class of its colours: that of the worst trouble.
    pub fn tone(&self) -> &'static str {
        self.troubles.keys().next().map_or(if self.hosts == 0 { "empty" } else { "used" }, |worst| worst.tone())
    }

    /// Each trouble with its number, e.g. `2 over limit`.
    pub(super) fn trouble_words(&self) -> impl Iterator<Item = String> {
        self.troubles.iter().map(|(trouble, hosts)| format!("{hosts} {}", trouble.words()))
    }
}

/// The hosts of a site by the path of their state.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct StateCounts(BTreeMap<String, StateCount>);

impl StateCounts {
    /// Counts a host.
    pub fn add(&mut self, state: &str, trouble: Option<Trouble>) {
        let count = self.0.entry(state.to_owned()).or_default();
        count.hosts += 1;
        if let Some(trouble) = trouble {
            *count.troubles.entry(trouble).or_default() += 1;
        }
    }

    /// The states that have hosts.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &StateCount)> {
        self.0.iter().map(|(state, count)| (state.as_str(), count))
    }

    pub(super) fn of(&self, state: &str) -> StateCount {
        self.0.get(state).cloned().unwrap_or_default()
    }

    /// The sum of a state and those within it; of all states if it is empty.
    pub fn within(&self, top: &str) -> StateCount {
        let mut sum = StateCount::default();
        for (_, count) in self.iter().filter(|(state, _)| top.is_empty() || StatePath::from(*state).is_within(top)) {
            sum.hosts += count.hosts;
            for (trouble, hosts) in &count.troubles {
                *sum.troubles.entry(*trouble).or_default() += hosts;
            }
        }
        sum
    }
}
