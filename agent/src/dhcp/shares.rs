//! Gives each interface a share of the server's time, so that floods on some ports leave the others their answers.

use std::collections::{BTreeMap, VecDeque};

/// An interface may bring so many requests in one of the server's ticks. An honest host needs four for two leases.
const REQUESTS_A_TICK: u32 = 100;

/// Knows the interfaces by their indexes.
#[derive(Default)]
pub(super) struct Shares {
    /// Each interface has brought so many requests in this tick.
    requests: BTreeMap<usize, u32>,
    /// These have asked for more than their share, and wait for their turn.
    flooded: VecDeque<usize>,
    /// So many of those got their turn in this tick, unless a flood has been seen since.
    calm_turns: usize,
}

/// What becomes of a request.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Share {
    Left,
    /// This request is the interface's first one too many.
    JustUsedUp,
    UsedUp,
}

impl Shares {
    pub(super) fn take(&mut self, interface: usize) -> Share {
        if self.flooded.contains(&interface) {
            return Share::UsedUp;
        }
        let requests = self.requests.entry(interface).or_default();
        if *requests == REQUESTS_A_TICK {
            self.flooded.push_back(interface);
            self.calm_turns = 0;
            return Share::JustUsedUp;
        }
        *requests += 1;
        Share::Left
    }

    /// Begins a tick, in which one flooded interface is heard again: several floods at once would keep the socket's queue
    /// full. After a tick without a flood, twice as many are heard as in that one. Returns true if any was waiting.
    pub(super) fn next_tick(&mut self) -> bool {
        self.requests.clear();
        self.calm_turns = (2 * self.calm_turns).max(1).min(self.flooded.len());
        self.flooded.drain(..self.calm_turns);
        self.calm_turns > 0
    }

    /// Returns the interfaces that are not heard.
    pub(super) fn flooded(&self) -> Vec<usize> {
        self.flooded.iter().copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_uses_up_only_its_own_share() {
        let mut shares = Shares::default();
        assert!((0..REQUESTS_A_TICK).all(|_| shares.take(7) == Share::Left));
        assert!(shares.flooded().is_empty());
        assert_eq!([7, 7, 8].map(|interface| shares.take(interface)), [Share::JustUsedUp, Share::UsedUp, Share::Left]);
        assert_eq!(shares.flooded(), [7]);
    }

    #[test]
    fn all_interfaces_are_heard_soon_after_their_floods() {
        let mut shares = Shares::default();
        for interface in 0..31 {
            while shares.take(interface) == Share::Left {}
        }
        let waiting = [(); 5].map(|()| {
            shares.next_tick();
            shares.flooded().len()
        });
        assert_eq!(waiting, [30, 28, 24, 16, 0]);
    }

    #[test]
    fn flooded_interfaces_are_heard_in_turns() {
        let mut shares = Shares::default();
        let mut heard_in_a_tick = || {
            shares.next_tick();
            let mut answers = |interface| (0..1_000).filter(|_| shares.take(interface) == Share::Left).count();
            [1, 2, 3].map(&mut answers)
        };
        let ticks = [(); 5].map(|()| heard_in_a_tick());
        assert_eq!(ticks, [[100, 100, 100], [100, 0, 0], [0, 100, 0], [0, 0, 100], [100, 0, 0]]);
    }
}
