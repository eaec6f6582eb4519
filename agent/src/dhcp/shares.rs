//! Gives each interface a share of the server's time, so that a flood on one port leaves the others their answers.

use std::collections::BTreeMap;

/// An interface may bring so many requests in one of the server's ticks. An honest host needs four for two leases.
const REQUESTS_A_TICK: u32 = 100;

/// Counts the requests of this tick, by the index of their interface.
#[derive(Default)]
pub(super) struct Shares(BTreeMap<usize, u32>);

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
        let requests = self.0.entry(interface).or_default();
        let before = *requests;
        *requests = before.saturating_add(1);
        match before {
            ..REQUESTS_A_TICK => Share::Left,
            REQUESTS_A_TICK => Share::JustUsedUp,
            _ => Share::UsedUp,
        }
    }

    /// Returns the interfaces that have asked for more than their share.
    pub(super) fn flooded(&self) -> Vec<usize> {
        self.0.iter().filter(|(_, requests)| **requests > REQUESTS_A_TICK).map(|(interface, _)| *interface).collect()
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
}
