//! How many hosts are in each state, and how many of them are in trouble.

use std::collections::BTreeMap;

use proto::site::HostSummary;
use rules::StatePath;
use serde::Serialize;

use crate::status::trouble::Trouble;

impl Trouble {
    /// What follows a number of hosts.
    #[must_use]
    pub fn words(self) -> &'static str {
        match self {
            Self::NeedsOperator => "needing an operator",
            Self::Error => "with errors",
            Self::AboveLimit => "over time limit",
            Self::Withheld => "unallocatable",
            Self::Quarantined => "set to quarantine",
            Self::Alerting => "alerting",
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
    /// Those in trouble. A host counts under each trouble that it has.
    pub troubles: BTreeMap<Trouble, u64>,
}

impl StateCount {
    /// The class of its colours: that of the worst trouble.
    pub fn tone(&self) -> &'static str {
        self.troubles.keys().next().map_or(if self.hosts == 0 { "empty" } else { "used" }, |worst| worst.tone())
    }

    /// Each trouble with its number, e.g. `2 over time limit`.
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
        self.count(state, trouble.into_iter());
    }

    /// Counts a host with all its troubles.
    pub fn add_host(&mut self, host: &HostSummary) {
        self.count(&host.state, Trouble::all_of(host));
    }

    fn count(&mut self, state: &str, troubles: impl Iterator<Item = Trouble>) {
        let count = self.0.entry(state.to_owned()).or_default();
        count.hosts += 1;
        for trouble in troubles {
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
