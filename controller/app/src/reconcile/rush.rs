//! Hosts that were allocated faster than they can be decided. They enter the queue a few at a time, so that neither the
//! callers who still allocate nor the changes of other hosts wait behind them. For the reconciler alone.

use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

use proto::MachineId;

use super::queue::Queue;

/// Whatever else is going on, one host enters the queue in this time.
const PACE: Duration = Duration::from_millis(25);

/// After the rush, hosts enter while fewer changed ones than this wait: enough to keep all permits busy.
const SHORT_QUEUE: usize = 16;

/// Those hosts, in the order of their allocations.
#[derive(Debug, Default)]
pub(super) struct RushBacklog {
    hosts: VecDeque<MachineId>,
    next_turn: Option<Instant>,
}

impl RushBacklog {
    pub(super) fn add(&mut self, hosts: Vec<MachineId>) {
        self.hosts.extend(hosts);
    }

    pub(super) fn waiting(&self) -> usize {
        self.hosts.len()
    }

    /// When [`Self::feed`] has to be called at the latest.
    pub(super) fn next_turn(&self) -> Option<Instant> {
        self.next_turn.filter(|_| !self.hosts.is_empty())
    }

    /// Moves the hosts whose turn it is to the queue.
    pub(super) fn feed(&mut self, queue: &mut Queue, is_rush: bool, now: Instant) {
        let mut turns = if is_rush { 0 } else { SHORT_QUEUE.saturating_sub(queue.changed()) };
        if self.next_turn.is_none_or(|turn| turn <= now) {
            (turns, self.next_turn) = (turns.max(1), Some(now + PACE));
        }
        self.hosts.drain(..turns.min(self.hosts.len())).for_each(|host| queue.push(host));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn host(number: u32) -> MachineId {
        format!("fm100hs{number:0>52}").parse().unwrap()
    }

    #[test]
    fn hosts_trickle_in_a_rush_and_never_fill_the_queue() {
        let (mut backlog, mut queue, start) = (RushBacklog::default(), Queue::default(), Instant::now());
        backlog.add((1..=1_000).map(host).collect());
        // Milliseconds, whether the rush goes on, and the hosts in the queue then.
        let steps = [(0, true, 1), (24, true, 1), (25, true, 2), (26, false, 16), (27, false, 16), (50, false, 17)];
        for (millis, is_rush, queued) in steps {
            backlog.feed(&mut queue, is_rush, start + Duration::from_millis(millis));
            assert_eq!((queue.waiting(), backlog.waiting()), (queued, 1_000 - queued), "{millis} ms");
        }
        assert_eq!(backlog.next_turn(), Some(start + Duration::from_millis(75)));
        queue.push(host(5_000));
        let started: Vec<_> = std::iter::from_fn(|| queue.start()).collect();
        assert_eq!(started, (1..=17).chain([5_000]).map(host).collect::<Vec<_>>());
    }
}
