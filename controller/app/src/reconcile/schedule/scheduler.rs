//! The scheduler's state machine.

use std::time::{Duration, Instant};

use ahash::HashSet;
use proto::MachineId;
use store::{DirtyHosts, Store};

use super::{
    hosts::Hosts,
    move_limit::MoveLimit,
    outcome::{Evaluated, Outcome},
    queue::Queue,
    settled_hosts::SettledHosts,
    sweep::Sweep,
    timers::Timers,
};

const MIN_SWEEP_INTERVAL: Duration = Duration::from_millis(10);

/// Decides which host is evaluated next.
///
/// Its caller passes on the marks of [`DirtyHosts`], calls [`advance`](Self::advance) at [`next_due`](Self::next_due),
/// and answers each [`start`](Self::start) with one [`finish`](Self::finish) or [`fail`](Self::fail).
pub struct Scheduler<H: Hosts = Store> {
    hosts: H,
    queue: Queue,
    timers: Timers,
    settled: SettledHosts,
    moves: MoveLimit,
    sweep: Sweep<H>,
    sweep_interval: Duration,
    next_sweep: Instant,
    /// Queued hosts that only the sweep has asked for.
    swept_only: HashSet<MachineId>,
}

/// An evaluation to run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Job {
    /// No other job has this host until this one is finished.
    pub host: MachineId,
    /// Neither a mark nor a timer has asked for it, only the sweep.
    pub swept_only: bool,
    /// When the host's timer would have been due. The evaluation sets the next one.
    pub timer: Option<Instant>,
}

impl<H: Hosts> Scheduler<H> {
    /// The first sweep is due at once.
    pub(in crate::reconcile) fn new(hosts: H, dirty: DirtyHosts, sweep_interval: Duration, now: Instant) -> Self {
        Self {
            hosts,
            queue: Queue::default(),
            timers: Timers::default(),
            settled: SettledHosts::new(dirty),
            moves: MoveLimit::default(),
            sweep: Sweep::new(),
            sweep_interval: sweep_interval.max(MIN_SWEEP_INTERVAL),
            next_sweep: now,
            swept_only: HashSet::default(),
        }
    }

    /// Queues hosts that have changed.
    pub fn mark(&mut self, hosts: impl IntoIterator<Item = MachineId>) {
        for host in hosts {
            self.swept_only.remove(&host);
            self.queue.push(host);
        }
    }

    /// Queues hosts that can wait for those.
    pub fn mark_routine(&mut self, hosts: impl IntoIterator<Item = MachineId>) {
        for host in hosts {
            self.swept_only.remove(&host);
            self.queue.push_routine(host);
        }
    }

    /// When the next timer or sweep is due.
    #[must_use]
    pub fn next_due(&self) -> Instant {
        self.timers.next().map_or(self.next_sweep, |timer| timer.min(self.next_sweep))
    }

    /// Whether [`advance`](Self::advance) would sweep.
    #[must_use]
    pub(crate) fn is_sweep_due(&self, now: Instant) -> bool {
        self.next_sweep <= now
    }

    /// Queues the hosts whose timers are due, and sweeps if that is.
    pub fn advance(&mut self, now: Instant) {
        while let Some(host) = self.timers.take_due(now) {
            match self.hosts.silence(&host).and_then(|silence| self.settled.postponement(&host, silence, now)) {
                Some(delay) => self.timers.set(&host, Some(now + delay)),
                None => self.mark_routine([host]),
            }
        }
        if self.is_sweep_due(now) {
            self.next_sweep = now + self.sweep_interval;
            for host in self.sweep.next(&self.hosts) {
                if !self.queue.contains(&host) {
                    self.swept_only.insert(host.clone());
                }
                self.queue.push_routine(host);
            }
        }
    }

    /// Takes the next host from the queue. Call it before the evaluation reads that host.
    pub fn start(&mut self) -> Option<Job> {
        let host = self.queue.start()?;
        // From here on, unchanged reports mark the host again, until it is known that they make no difference.
        self.settled.remove(&host);
        self.sweep.evaluating(&host, &self.hosts);
        Some(Job { swept_only: self.swept_only.remove(&host), timer: self.timers.remove(&host), host })
    }

    /// Ends a job: its host is queued again, gets a timer, or waits for a mark.
    pub fn finish(&mut self, host: &MachineId, outcome: Outcome, now: Instant) {
        let (again, delay) = match outcome.evaluated {
            Evaluated::Stays(delay) => (false, delay),
            Evaluated::Conflict => (true, None),
            Evaluated::Moved => {
                let pause = self.moves.count(host, now);
                (pause.is_none(), pause)
            }
            Evaluated::Gone => {
                self.moves.remove(host);
                self.sweep.remove(host);
                (false, None)
            }
        };
        self.timers.set(host, delay.map(|delay| now + delay));
        self.settled.insert(host, outcome.settled, now);
        self.queue.finish(host, again);
    }

    /// Ends a job that has decided nothing. It is repeated after the time between two sweeps.
    pub fn fail(&mut self, host: &MachineId, now: Instant) {
        self.finish(host, Evaluated::Stays(Some(self.sweep_interval)).into(), now);
    }

    /// How many hosts wait for [`start`](Self::start).
    #[must_use]
    pub fn queued(&self) -> usize {
        self.queue.waiting()
    }

    /// How many jobs have not ended.
    #[must_use]
    pub fn running(&self) -> usize {
        self.queue.running()
    }
}
