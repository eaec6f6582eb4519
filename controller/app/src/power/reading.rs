//! What a host's BMC has shown of its power.
//!
//! The reading is the finding `bmc.power`, which is written only when it changes. So its own time does not say whether it
//! is current. The [`Watch`] says that.

use std::time::Duration;

use fleet::{
    FindingId, HostRecord, TypedFinding,
    declared::{End, Repair, Stored, Times},
};
use rules::{PowerRequest, PowerState};
use serde::{Deserialize, Serialize};
use types::Timestamp;

/// A BMC can show the former state for so long after it has accepted a power command.
pub(crate) const SWITCH_LIMIT: Duration = Duration::from_secs(120);

/// A reading that nothing repeats is old after this time.
const MAX_AGE: Duration = Duration::from_secs(300);

/// How the passes over a host's sensors have found its power.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Watch {
    /// The passes no longer read the power. The finding's time is then that of their last reading.
    pub(crate) is_lost: bool,
    /// Their last reading has shown the host as off.
    pub(crate) was_off: bool,
    /// They have last seen the host come on at this time, in microseconds.
    pub(crate) came_on_at: Option<u64>,
}

impl Watch {
    pub(crate) const FINDING: TypedFinding<Self> = TypedFinding::declare(
        Stored::plain(FindingId::POWER_WATCH),
        Repair::READ_AGAIN,
        Times::Past(|watch| watch.came_on_at.iter_mut().collect()),
        End::Machine,
    );
}

/// Returns a BMC's power state as the rules name it.
pub(crate) fn power_word(state: bmc::PowerState) -> PowerState {
    match state {
        bmc::PowerState::On => PowerState::On,
        bmc::PowerState::Off => PowerState::Off,
        bmc::PowerState::PoweringOn => PowerState::PoweringOn,
        bmc::PowerState::PoweringOff => PowerState::PoweringOff,
        bmc::PowerState::Paused => PowerState::Paused,
    }
}

/// Returns the controller's last power command for a host, and its time.
pub(crate) fn last_command(record: &HostRecord) -> Option<(PowerRequest, Timestamp)> {
    let stored = record.finding(&record.host.id, rules::Bmc::last_power_request)?;
    Some((PowerRequest::deserialize(&stored.value).ok()?, stored.at))
}

pub(super) fn is_turned_off(record: &HostRecord) -> bool {
    matches!(last_command(record), Some((PowerRequest::Off, _)))
}

/// Returns the last reading, and when it was first made. One from before the last power command says nothing.
fn last_reading(record: &HostRecord) -> Option<(PowerState, Timestamp)> {
    let stored = record.finding(&record.host.id, rules::Bmc::power)?;
    if last_command(record).is_some_and(|(_, commanded_at)| commanded_at >= stored.at) {
        return None;
    }
    Some((PowerState::deserialize(&stored.value).ok()?, stored.at))
}

pub(super) fn is_read_as_off(record: &HostRecord) -> bool {
    matches!(last_reading(record), Some((PowerState::Off, _)))
}

pub(super) fn is_read_as_on(record: &HostRecord) -> bool {
    matches!(last_reading(record), Some((PowerState::On | PowerState::PoweringOn, _)))
}

/// True if the host is off although the controller has not turned it off.
pub(super) fn went_off(record: &HostRecord) -> bool {
    is_read_as_off(record) && !is_turned_off(record)
}

/// True if the host has to be taken for off: it was read so, or it was turned off and has not been read as on since.
#[must_use]
pub fn is_off(record: &HostRecord) -> bool {
    is_read_as_off(record) || (is_turned_off(record) && !is_read_as_on(record))
}

/// True if the passes over the host's sensors keep its stored power current.
#[must_use]
pub fn is_watched(record: &HostRecord) -> bool {
    Watch::FINDING.of(record).is_some_and(|watch| !watch.value.is_lost)
}

/// Returns the last reading, unless it is old.
pub(crate) fn current_state(record: &HostRecord, now: Timestamp) -> Option<PowerState> {
    let (state, read_at) = last_reading(record)?;
    let is_recent = now.since(read_at) < MAX_AGE;
    let is_current = match Watch::FINDING.of(record) {
        Some(watch) => !watch.value.is_lost || (read_at > watch.at && is_recent),
        // The reconciler keeps reading a host that is off, and stores it when that fails.
        None => is_recent || state == PowerState::Off,
    };
    if is_current { Some(state) } else { None }
}

/// Returns the last reading and its time, if the passes over the host's sensors have since failed to read the power.
pub(crate) fn old_reading(record: &HostRecord) -> Option<(PowerState, Timestamp)> {
    let watch = Watch::FINDING.of(record).filter(|watch| watch.value.is_lost)?;
    Some((if watch.value.was_off { PowerState::Off } else { PowerState::On }, watch.at))
}

/// Returns when the host has last got power, or was told to restart in any way.
pub(crate) fn started_at(record: &HostRecord) -> Option<Timestamp> {
    let commanded_at = last_command(record).filter(|(command, _)| *command != PowerRequest::Off).map(|(_, at)| at);
    commanded_at.max(powered_on_at(record))
}

/// Returns when the host has last got power, from the controller or by hand.
pub(crate) fn powered_on_at(record: &HostRecord) -> Option<Timestamp> {
    let by_command = match last_command(record) {
        Some((PowerRequest::On | PowerRequest::AcCycle, at)) => Some(at),
        _ => None,
    };
    let seen = Watch::FINDING.of(record).and_then(|watch| watch.value.came_on_at);
    by_command.max(seen.map(Timestamp::from_micros))
}
