//! Which of two packs decides a host.

use std::sync::Arc;

use fleet::HostRecord;
use rules::RuleSet;

use super::running_canary::Canary;

/// The packs that decide hosts at one point in time.
#[derive(Debug)]
pub(super) struct PackChoice {
    pub(super) active: Arc<RuleSet>,
    /// One that runs, or that was taken back while hosts are in states that only its pack has.
    pub(super) canary: Option<Arc<Canary>>,
}

impl PackChoice {
    /// A host of a canary gets the canary's pack while that runs, and the active one afterwards; but the other one of the
    /// two as long as only that has its state.
    pub(super) fn of(&self, record: &HostRecord) -> &Arc<RuleSet> {
        let Some(canary) = self.canary.as_ref().filter(|canary| canary.stored.hosts.contains(&record.host.id)) else {
            return &self.active;
        };
        let (wanted, other) =
            if canary.is_running() { (&canary.rules, &self.active) } else { (&self.active, &canary.rules) };
        if stranded(record, wanted).is_some() && stranded(record, other).is_none() { other } else { wanted }
    }
}

/// The host's name and a state of it, or of one of its DPUs, that the rules lack. A new host has none yet.
pub(super) fn stranded(record: &HostRecord, rules: &RuleSet) -> Option<(String, String)> {
    let mut states = std::iter::once(&record.life.state).chain(record.life.dpus.values().map(|own| &own.state));
    let lost = states.find(|state| !state.as_str().is_empty() && !rules.has_state(state))?;
    Some((record.host.name.clone(), lost.to_string()))
}
