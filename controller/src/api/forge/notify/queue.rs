//! The DPUs whose configurations have yet to be compared, by priority, and the rate limit of notifications. Pure.

use std::{
    collections::{HashSet, VecDeque},
    num::NonZeroU32,
    time::Duration,
};

use proto::MachineId;

/// The rate limit saves up for this long, so that a late turn catches up but a quiet hour allows no burst.
const MAX_CREDIT: Duration = Duration::from_millis(200);

/// A DPU of a wide change goes next after so many of narrow ones, so that it does not starve.
const MAX_NARROW_IN_ROW: usize = 7;

/// Limit for the comparisons of one turn, during which no further narrow change is queued.
const MAX_COMPARISONS: usize = 1_000;

/// With more writers in its queue, the database is behind.
const MAX_QUEUED_WRITERS: usize = 30;
/// The rate is then divided by this.
const SLOWDOWN: u32 = 50;

/// Returns how much of `elapsed` counts for the rate limit. Each notified DPU reports, and does not hear of a quarantine
/// while its report waits. So DPUs are notified only as fast as their reports are stored.
pub(super) fn earned_time(elapsed: Duration, queued_writers: usize) -> Duration {
    if queued_writers > MAX_QUEUED_WRITERS { elapsed / SLOWDOWN } else { elapsed }
}

/// DPUs in the order of their arrival, each once.
#[derive(Debug, Default)]
struct Fifo {
    order: VecDeque<MachineId>,
    known: HashSet<MachineId>,
}

impl Fifo {
    fn extend(&mut self, dpus: Vec<MachineId>) {
        self.order.extend(dpus.into_iter().filter(|dpu| self.known.insert(dpu.clone())));
    }

    fn pop(&mut self) -> Option<MachineId> {
        self.order.pop_front().inspect(|dpu| {
            self.known.remove(dpu);
        })
    }
}

/// The DPUs of narrow changes go before those of wide ones. Both share the rate limit.
#[derive(Debug)]
pub(super) struct Queue {
    narrow: Fifo,
    wide: Fifo,
    narrow_in_row: usize,
    /// The credit that one notification uses.
    cost: Duration,
    credit: Duration,
}

impl Queue {
    pub(super) fn new(per_second: NonZeroU32) -> Self {
        let cost = Duration::from_secs(1) / per_second.get();
        Self { narrow: Fifo::default(), wide: Fifo::default(), narrow_in_row: 0, cost, credit: Duration::ZERO }
    }

    pub(super) fn add(&mut self, narrow: Vec<MachineId>, wide: Vec<MachineId>) {
        self.narrow.extend(narrow);
        self.wide.extend(wide);
    }

    pub(super) fn waiting(&self) -> usize {
        self.narrow.order.len() + self.wide.order.len()
    }

    fn next(&mut self) -> Option<MachineId> {
        if self.narrow_in_row < MAX_NARROW_IN_ROW
            && let Some(dpu) = self.narrow.pop()
        {
            self.narrow_in_row += 1;
            return Some(dpu);
        }
        self.narrow_in_row = 0;
        self.wide.pop().or_else(|| self.narrow.pop())
    }

    /// Hands DPUs to `notify` as far as the time since the last turn allows. Only those count for which it returns true.
    pub(super) fn turn(&mut self, elapsed: Duration, mut notify: impl FnMut(&MachineId) -> bool) {
        self.credit = self.credit.saturating_add(elapsed).min(MAX_CREDIT + self.cost);
        for _ in 0..MAX_COMPARISONS {
            let Some(left) = self.credit.checked_sub(self.cost) else { return };
            let Some(dpu) = self.next() else { return };
            if notify(&dpu) {
                self.credit = left;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;

    fn dpus(hosts: Range<usize>) -> Vec<MachineId> {
        hosts.map(|host| testbed::dpu_id(host, 0)).collect()
    }

    fn notified(queue: &mut Queue, millis: u64) -> Vec<MachineId> {
        let mut all = Vec::new();
        queue.turn(Duration::from_millis(millis), |dpu| {
            all.push(dpu.clone());
            true
        });
        all
    }

    #[test]
    fn notifications_keep_their_rate_and_narrow_changes_go_first() {
        let mut queue = Queue::new(NonZeroU32::new(100).unwrap());
        queue.add(Vec::new(), dpus(1..101));
        queue.add(Vec::new(), dpus(1..101));
        assert_eq!(queue.waiting(), 100);
        assert_eq!(notified(&mut queue, 50), dpus(1..6));
        queue.add(dpus(200..202), Vec::new());
        assert_eq!(notified(&mut queue, 50), [dpus(200..202), dpus(6..9)].concat());
        assert_eq!(notified(&mut queue, 3_600_000).len(), 21, "a long pause allows no large burst");
    }

    #[test]
    fn narrow_changes_do_not_starve_a_wide_one() {
        let mut queue = Queue::new(NonZeroU32::new(100).unwrap());
        queue.add(dpus(1..100), dpus(200..202));
        assert_eq!(notified(&mut queue, 100), [dpus(1..8), dpus(200..201), dpus(8..10)].concat());
    }

    #[test]
    fn a_database_that_is_behind_slows_notifications_down_but_does_not_stop_them() {
        for (queued_writers, sent) in [(0, 100), (1_000, 2)] {
            let mut queue = Queue::new(NonZeroU32::new(2_000).unwrap());
            queue.add(Vec::new(), dpus(1..201));
            queue.turn(earned_time(Duration::from_millis(50), queued_writers), |_| true);
            assert_eq!(queue.waiting(), 200 - sent);
        }
    }

    #[test]
    fn a_rate_below_one_notification_a_turn_is_kept() {
        let mut queue = Queue::new(NonZeroU32::MIN);
        queue.add(dpus(1..10), Vec::new());
        assert_eq!((0..60).flat_map(|_| notified(&mut queue, 50)).count(), 3);
    }

    #[test]
    fn dpus_that_need_no_notification_use_no_credit() {
        let mut queue = Queue::new(NonZeroU32::MIN);
        queue.add(dpus(1..50), Vec::new());
        queue.turn(Duration::from_secs(1), |_| false);
        assert_eq!(queue.waiting(), 0);
    }
}
