//! A [`Trail`] has the positions that one host has lately moved from, and tells when they only repeat. Pure.

use std::time::Duration;

use types::Timestamp;

/// A host is in a circle once it has come back this often without getting anywhere new.
const TURNS: u32 = 5;
/// A trail keeps this many positions, so a longer circle goes unnoticed.
const MAX_POSITIONS: usize = 128;

/// This is a hash of all that tells progress from repetition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Position(pub(super) u64);

#[derive(Debug)]
struct Visited {
    position: Position,
    /// The host has come back this often since its last new position.
    returns: u32,
}

#[derive(Debug, Default)]
pub(super) struct Trail {
    /// The latest comes last.
    visited: Vec<Visited>,
    /// The host left its last new position at this time.
    progressed_at: Timestamp,
}

/// A host goes round this circle.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Circle {
    pub(super) since: Timestamp,
    pub(super) moves_per_turn: usize,
    pub(super) time_per_turn: Duration,
}

impl Trail {
    /// Notes that the host has left a position, and returns its circle if it is in one.
    pub(super) fn leave(&mut self, position: Position, now: Timestamp) -> Option<Circle> {
        let Some(index) = self.visited.iter().position(|visited| visited.position == position) else {
            self.progress_to(position, now);
            return None;
        };
        let moves_per_turn = self.visited.len() - index;
        let returns = self.visited.remove(index).returns.saturating_add(1);
        self.visited.push(Visited { position, returns });
        if returns < TURNS {
            return None;
        }
        let since = self.progressed_at.min(now);
        Some(Circle { since, moves_per_turn, time_per_turn: now.since(since) / returns })
    }

    fn progress_to(&mut self, position: Position, now: Timestamp) {
        if self.visited.len() >= MAX_POSITIONS {
            self.visited.remove(0);
        }
        for visited in &mut self.visited {
            visited.returns = 0;
        }
        self.visited.push(Visited { position, returns: 0 });
        self.progressed_at = now;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the circles that are reported of a host which leaves one position a second.
    fn circles(positions: impl IntoIterator<Item = u64>) -> Vec<Circle> {
        let mut trail = Trail::default();
        let times = (0..).map(|second| Timestamp::from_micros(second * 1_000_000));
        positions.into_iter().zip(times).filter_map(|(position, now)| trail.leave(Position(position), now)).collect()
    }

    #[test]
    fn the_fifth_return_is_a_circle_whatever_its_length() {
        for length in [1, 2, 60] {
            let round = || (0..).take(length).cycle();
            assert_eq!(circles(round().take(5 * length)), []);
            let found = circles(round().take(6 * length));
            assert_eq!(found.len(), length);
            assert!(found.iter().all(|circle| circle.moves_per_turn == length));
            assert_eq!(found.last().unwrap().time_per_turn, Duration::from_secs(length as u64));
        }
    }

    #[test]
    fn one_new_position_in_each_turn_is_progress() {
        assert_eq!(circles((10..500).flat_map(|new| [1, 2, new, 3])), []);
    }

    #[test]
    fn turns_by_alternate_ways_are_a_circle() {
        assert_ne!(circles([1, 2, 1, 3].repeat(4)), []);
    }
}
