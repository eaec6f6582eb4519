//! Keeps rules with a loop of states from occupying a core and the database.

use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

use proto::MachineId;
use tracing::warn;

/// Moves of one host within [`WINDOW`] after which it is paused for that long.
pub(super) const MAX_MOVES: u32 = 100;
pub(super) const WINDOW: Duration = Duration::from_secs(10);

/// The start of each host's current window, and its moves since.
#[derive(Debug, Default)]
pub(super) struct MoveLimit(HashMap<MachineId, (Instant, u32)>);

impl MoveLimit {
    /// Counts a move, and returns the pause that the host has to make, if any.
    pub(super) fn count(&mut self, host: &MachineId, now: Instant) -> Option<Duration> {
        let (since, moves) = self.0.entry(host.clone()).or_insert((now, 0));
        if now.duration_since(*since) > WINDOW {
            (*since, *moves) = (now, 0);
        }
        *moves += 1;
        moves.is_multiple_of(MAX_MOVES).then(|| {
            warn!(%host, moves, "host moves in a loop, pausing it for some seconds");
            WINDOW
        })
    }

    pub(super) fn remove(&mut self, host: &MachineId) {
        self.0.remove(host);
    }
}
