//! Says what a quick pass has to store of a host's power. Nothing is stored while that stays the same. Pure.

use std::time::Duration;

use fleet::{Finding, HostRecord};
use rules::{PowerRequest, PowerState};
use types::Timestamp;

use crate::power::{Watch, last_command};

/// The power is unknown once so many passes in a row have not read it.
const MAX_MISSES: u32 = 3;

/// A BMC can still show a host as off for so long after it has accepted the command that starts it.
const START_LAG: Duration = Duration::from_secs(60);

/// What the last passes have read of one host's power.
#[derive(Debug, Default)]
pub(super) struct PowerPasses {
    read_at: Option<Timestamp>,
    misses: u32,
}

impl PowerPasses {
    /// Notes a pass that began at `began_at`, and returns the findings that it changes.
    pub(super) fn note(&mut self, record: &HostRecord, read: Option<PowerState>, began_at: Timestamp) -> Vec<Finding> {
        let Ok(stored) = Watch::FINDING.read(record) else { return Vec::new() };
        let before = stored.map(|stored| stored.value);
        let Some(state) = read else {
            self.misses = self.misses.saturating_add(1);
            let lost = before.filter(|watch| !watch.is_lost && self.misses >= MAX_MISSES);
            let at = *self.read_at.get_or_insert(began_at);
            return Vec::from_iter(lost.map(|watch| Watch::FINDING.finding(&Watch { is_lost: true, ..watch }, at)));
        };
        *self = Self { read_at: Some(began_at), misses: 0 };
        if !is_credible(record, state, began_at) {
            return Vec::new();
        }
        let mut changed = Vec::new();
        if reading_since_command(record).is_none_or(|stored| stored.value != state.as_str()) {
            changed.push(Finding::new(rules::Bmc::power, state.as_str(), began_at));
        }
        let after = watch_after(before.clone().unwrap_or_default(), state, began_at);
        if before.as_ref() != Some(&after) {
            changed.push(Watch::FINDING.finding(&after, began_at));
        }
        changed
    }
}

fn reading_since_command(record: &HostRecord) -> Option<&Finding> {
    let commanded_at = last_command(record).map(|(_, at)| at);
    record.finding(&record.host.id, rules::Bmc::power).filter(|stored| Some(stored.at) > commanded_at)
}

/// False if a command or another reading has overtaken the pass, or if the BMC may not show a start yet.
fn is_credible(record: &HostRecord, state: PowerState, began_at: Timestamp) -> bool {
    let stored = reading_since_command(record);
    if stored.is_some_and(|stored| stored.at > began_at) {
        return false;
    }
    let Some((command, commanded_at)) = last_command(record) else { return true };
    let was_seen_on = stored.is_some_and(|stored| stored.value == PowerState::On.as_str());
    let may_be_starting = command != PowerRequest::Off && !was_seen_on && began_at.since(commanded_at) < START_LAG;
    commanded_at < began_at && !(state == PowerState::Off && may_be_starting)
}

fn watch_after(before: Watch, state: PowerState, at: Timestamp) -> Watch {
    let is_off = state == PowerState::Off;
    let came_on_at = if before.was_off && !is_off { Some(at.micros()) } else { before.came_on_at };
    Watch { is_lost: false, was_off: is_off, came_on_at }
}
