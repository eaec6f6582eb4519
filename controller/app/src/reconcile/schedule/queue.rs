//! The queue of hosts to evaluate.

use std::collections::VecDeque;

use ahash::{HashMap, HashSet};
use proto::MachineId;

/// While both lanes have hosts, one start in so many is a routine one.
const ROUTINE_EVERY: usize = 4;

/// Hosts to evaluate: each at most once, and none while it is already being evaluated. Hosts that have changed pass
/// routine ones, which can be all of a large site; within a lane it is first in, first out.
#[derive(Debug, Default)]
pub(super) struct Queue {
    changed: VecDeque<MachineId>,
    /// Also has hosts that have moved to the other lane since.
    routine: VecDeque<MachineId>,
    queued: HashMap<MachineId, Lane>,
    running: HashSet<MachineId>,
    /// Marked while being evaluated: what the evaluation has read may be out of date.
    again: HashSet<MachineId>,
    starts: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Lane {
    Changed,
    Routine,
}

impl Queue {
    /// Marks a host that has changed. If it is queued as such, it keeps its position; if it is being evaluated, it is queued
    /// again afterwards.
    pub(super) fn push(&mut self, host: MachineId) {
        if self.running.contains(&host) {
            self.again.insert(host);
        } else if self.queued.insert(host.clone(), Lane::Changed) != Some(Lane::Changed) {
            self.changed.push_back(host);
        }
    }

    /// Marks a host that can wait for those.
    pub(super) fn push_routine(&mut self, host: MachineId) {
        if self.running.contains(&host) {
            self.again.insert(host);
        } else if !self.queued.contains_key(&host) {
            self.queued.insert(host.clone(), Lane::Routine);
            self.routine.push_back(host);
        }
    }

    /// Takes the next host. It counts as running until [`Queue::finish`].
    pub(super) fn start(&mut self) -> Option<MachineId> {
        while self.routine.front().is_some_and(|host| self.queued.get(host) != Some(&Lane::Routine)) {
            self.routine.pop_front();
        }
        self.starts += 1;
        let is_routine =
            self.changed.is_empty() || (self.starts.is_multiple_of(ROUTINE_EVERY) && !self.routine.is_empty());
        let host = if is_routine { self.routine.pop_front() } else { self.changed.pop_front() }?;
        self.queued.remove(&host);
        self.running.insert(host.clone());
        Some(host)
    }

    /// Ends the evaluation of a host. It is queued again if `again`, or if it was marked meanwhile.
    pub(super) fn finish(&mut self, host: &MachineId, again: bool) {
        self.running.remove(host);
        if self.again.remove(host) || again {
            self.push(host.clone());
        }
    }

    /// How many hosts are being evaluated.
    pub(super) fn running(&self) -> usize {
        self.running.len()
    }

    /// Whether a host is queued or being evaluated.
    pub(super) fn contains(&self, host: &MachineId) -> bool {
        self.queued.contains_key(host) || self.running.contains(host)
    }

    /// How many hosts wait for a permit.
    pub(super) fn waiting(&self) -> usize {
        self.queued.len()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    fn host(n: u8) -> MachineId {
        format!("fm100hs{:0>52}", n).parse().unwrap()
    }

    #[test]
    fn hosts_come_out_once_and_in_order() {
        let mut queue = Queue::default();
        for n in [2, 1, 2, 3, 1] {
            queue.push(host(n));
        }
        assert_eq!(queue.waiting(), 3);
        assert_eq!(
            [queue.start(), queue.start(), queue.start(), queue.start()],
            [Some(host(2)), Some(host(1)), Some(host(3)), None]
        );
    }

    #[test]
    fn changed_hosts_pass_routine_ones_but_do_not_starve_them() {
        let mut queue = Queue::default();
        (1..=4).for_each(|n| queue.push_routine(host(n)));
        [7, 1, 8, 9].into_iter().for_each(|n| queue.push(host(n)));
        assert_eq!(std::iter::from_fn(|| queue.start()).collect::<Vec<_>>(), [7, 1, 8, 2, 9, 3, 4].map(host));
    }

    #[test]
    fn a_host_marked_while_worked_on_comes_again_afterwards() {
        let mut queue = Queue::default();
        queue.push(host(1));
        assert_eq!(queue.start(), Some(host(1)));
        queue.push(host(1));
        assert_eq!((queue.start(), queue.running()), (None, 1));
        queue.finish(&host(1), false);
        assert_eq!(queue.start(), Some(host(1)));
        queue.finish(&host(1), false);
        assert_eq!((queue.start(), queue.running()), (None, 0));
    }

    #[derive(Debug, Clone)]
    enum Operation {
        Push(u8),
        PushRoutine(u8),
        Start,
        Finish(bool),
    }

    proptest! {
        #[test]
        fn no_mark_is_lost_and_no_host_is_worked_on_twice_at_once(steps in prop::collection::vec(
            prop_oneof![(0u8..5).prop_map(Operation::Push), (0u8..5).prop_map(Operation::PushRoutine),
                Just(Operation::Start), any::<bool>().prop_map(Operation::Finish)], 0..200)
        ) {
            let (mut queue, mut running, mut owed) = (Queue::default(), VecDeque::new(), BTreeSet::new());
            for step in steps {
                match step {
                    Operation::Push(n) => { queue.push(host(n)); owed.insert(host(n)); }
                    Operation::PushRoutine(n) => { queue.push_routine(host(n)); owed.insert(host(n)); }
                    Operation::Start => if let Some(next) = queue.start() {
                        prop_assert!(!running.contains(&next));
                        prop_assert!(owed.remove(&next));
                        running.push_back(next);
                    },
                    Operation::Finish(again) => if let Some(done) = running.pop_front() {
                        queue.finish(&done, again);
                        if again { owed.insert(done); }
                    },
                }
            }
            while let Some(done) = running.pop_front() { queue.finish(&done, false); }
            let mut rest = BTreeSet::new();
            while let Some(next) = queue.start() { prop_assert!(rest.insert(next)); }
            prop_assert_eq!(rest, owed);
        }
    }
}
