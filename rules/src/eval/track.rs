//! Change tracking: which changes of a host can change its decision. The controller does not evaluate hosts without
//! such changes.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use crate::{
    eval::RuleSet,
    ir::{
        health::Source,
        read_set::ReadSet,
        snapshot::{Area, Dpu, Fact, FactType, NO_DPU, Snapshot, State, Value},
    },
};

/// What the rules of a host's state can read, in a few bytes.
#[derive(Debug, Clone)]
pub struct Seen {
    /// Of the rules, and of everything that they can read except ages.
    hash: u64,
    /// When ages began, in seconds since the epoch. Up to one more, as ages are whole seconds.
    since: Box<[i64]>,
}

impl Seen {
    /// Whether the rules can read the same of both. Then the decision is the same, as long as no guard changes by time
    /// alone.
    #[must_use]
    pub fn is_like(&self, other: &Self) -> bool {
        let same = |(one, other): (&i64, &i64)| one.abs_diff(*other) <= 1;
        self.hash == other.hash
            && self.since.len() == other.since.len()
            && self.since.iter().zip(&other.since).all(same)
    }
}

impl RuleSet {
    /// The read set of a state, by names of facts and reports; rules for any state included.
    #[must_use]
    pub fn reads(&self, state: &crate::ir::state_path::StatePath) -> Vec<String> {
        let Some(state) = self.state(state) else { return Vec::new() };
        let mut names = Vec::new();
        for fact in &state.reads.facts {
            names.push(format!("{}.{}", fact.area, fact.name));
        }
        names.extend(state.reads.reports.iter().filter_map(|n| self.reports.reports.get(*n)).map(|r| r.name.clone()));
        names.sort_unstable();
        names
    }

    /// Whether the rules of a state can read a fact whose name starts with `prefix`, such as `requests.maintenance`.
    #[must_use]
    pub fn state_reads(&self, state: &crate::ir::state_path::StatePath, prefix: &str) -> bool {
        self.state(state).is_some_and(|state| state.reads.facts.iter().any(|fact| fact.id.name().starts_with(prefix)))
    }

    /// What the rules of the host's state can read of it; `None` if they lack the state.
    #[must_use]
    pub fn seen(&self, host: &Snapshot) -> Option<Seen> {
        let mut reader = Reader { rules: self, host, hasher: DefaultHasher::new(), since: Vec::new() };
        self.hash().hash(&mut reader.hasher);
        let State { path, since, counters, notes, actions } = &host.state;
        (path, since, counters, notes, actions).hash(&mut reader.hasher);
        host.dpus.len().hash(&mut reader.hasher);
        reader.read(&self.state(path)?.reads);
        for dpu in &host.dpus {
            dpu.state.hash(&mut reader.hasher);
            if let Some(path) = &dpu.state {
                reader.read(&self.state(path)?.reads);
            }
        }
        if let Some(guard) = &self.no_sla_while {
            reader.read(&guard.reads);
        }
        Some(Seen { hash: reader.hasher.finish(), since: reader.since.into() })
    }
}

struct Reader<'a> {
    rules: &'a RuleSet,
    host: &'a Snapshot,
    hasher: DefaultHasher,
    since: Vec<i64>,
}

impl Reader<'_> {
    fn read(&mut self, reads: &ReadSet) {
        for fact in &reads.facts {
            match fact.area {
                Dpu::NAME => self.host.dpus.iter().for_each(|dpu| self.fact(fact, dpu)),
                _ => self.fact(fact, &NO_DPU),
            }
        }
        if !reads.records.is_empty() {
            for dpu in &self.host.dpus {
                (&dpu.counters, &dpu.notes, &dpu.actions).hash(&mut self.hasher);
            }
        }
        let reports = reads.reports.iter().filter_map(|number| self.rules.reports.reports.get(*number));
        for part in reports.flat_map(|report| &report.parts) {
            match &part.source {
                Source::Stored(stored) if stored.is_of_dpu() => {
                    self.host.dpus.iter().for_each(|dpu| dpu.health.hash(&mut self.hasher));
                }
                Source::Stored(_) => self.host.health.hash(&mut self.hasher),
                Source::Dpus(_) | Source::Alert(_) => {}
            }
        }
    }

    /// An age is the same as long as it began at the same time.
    fn fact(&mut self, fact: &Fact, dpu: &Dpu) {
        match (fact.kind, (fact.get)(self.host, dpu)) {
            (FactType::Age, Value::Int(age)) => {
                let now = i64::try_from(self.host.now / 1_000_000).unwrap_or(i64::MAX);
                self.since.push(now.saturating_sub(age));
            }
            (_, value) => value.hash(&mut self.hasher),
        }
    }
}
