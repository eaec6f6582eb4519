//! What happened, as a story for people, with a hash that is the same whenever the same seed runs again.

use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hash, Hasher as _},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

#[derive(Debug, Default)]
struct Lines {
    lines: Vec<String>,
    hasher: DefaultHasher,
    step: u32,
    live: bool,
    counts: BTreeMap<&'static str, u64>,
}

/// Shared, so that it outlives a simulation that panics.
#[derive(Debug, Clone)]
pub(crate) struct Trace(Arc<Mutex<Lines>>);

impl Trace {
    fn lines(&self) -> MutexGuard<'_, Lines> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Prints each line at once, if wanted.
    pub(crate) fn new(live: bool) -> Self {
        Self(Arc::new(Mutex::new(Lines { live, ..Lines::default() })))
    }

    pub(crate) fn begin_step(&self, step: u32) {
        self.lines().step = step;
    }

    /// The current step, if one has begun.
    pub(crate) fn step(&self) -> Option<u32> {
        Some(self.lines().step).filter(|step| *step > 0)
    }

    /// `detail` is for people alone: it can have ids that differ from run to run.
    pub(crate) fn say(&self, at: Duration, depth: usize, what: &str, detail: &str) {
        let mut lines = self.lines();
        (at, depth, what).hash(&mut lines.hasher);
        let seconds = at.as_secs();
        let (hours, minutes, seconds) = (seconds / 3_600, seconds / 60 % 60, seconds % 60);
        let (step, colon, indent) = (lines.step, if detail.is_empty() { "" } else { ": " }, "  ".repeat(depth));
        let line = format!("{step:>5}  {hours}:{minutes:02}:{seconds:02}  {indent}{what}{colon}{detail}");
        if lines.live {
            println!("{line}");
        }
        lines.lines.push(line);
    }

    pub(crate) fn count(&self, what: &'static str) {
        *self.lines().counts.entry(what).or_default() += 1;
    }

    pub(crate) fn counts(&self) -> BTreeMap<&'static str, u64> {
        self.lines().counts.clone()
    }

    pub(crate) fn hash(&self) -> u64 {
        self.lines().hasher.finish()
    }

    pub(crate) fn story(&self) -> Vec<String> {
        self.lines().lines.clone()
    }
}
