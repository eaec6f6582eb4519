//! Counts of values, in order. For the hosts in memory alone.

use std::collections::BTreeMap;

/// How often each value occurs.
#[derive(Debug)]
pub(super) struct Multiset<T>(BTreeMap<T, u64>);

impl<T> Default for Multiset<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T: Ord + Copy> Multiset<T> {
    /// Takes one value out and puts one in.
    pub(super) fn exchange(&mut self, former: Option<T>, new: Option<T>) {
        if let Some(new) = new {
            *self.0.entry(new).or_default() += 1;
        }
        if let Some(former) = former
            && let Some(count) = self.0.get_mut(&former)
        {
            *count -= 1;
            if *count == 0 {
                self.0.remove(&former);
            }
        }
    }

    /// Returns each value from `first` to `last` once, in order.
    pub(super) fn between(&self, first: T, last: T) -> Vec<T> {
        self.0.range(first..).map(|(value, _)| *value).take_while(|value| *value <= last).collect()
    }

    pub(super) fn least(&self) -> Option<T> {
        self.0.keys().next().copied()
    }

    /// Whether one is from `first` to `last`.
    pub(super) fn has_between(&self, first: T, last: T) -> bool {
        self.0.range(first..).next().is_some_and(|(value, _)| *value <= last)
    }

    /// How many are at least `value`.
    pub(super) fn count_from(&self, value: T) -> u64 {
        self.0.range(value..).map(|(_, count)| count).sum()
    }
}
