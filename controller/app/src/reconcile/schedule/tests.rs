//! The scheduler on a clock that only the test moves.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
    time::{Duration, Instant},
};

use proptest::prelude::*;
use proto::MachineId;
use store::DirtyHosts;

use super::{
    hosts::Hosts,
    move_limit::{MAX_MOVES, WINDOW},
    outcome::{Evaluated, Outcome, Settled},
    scheduler::Scheduler,
    sweep::{BATCH_SIZE, MAX_IDLE_SWEEPS},
};

const SWEEP: u64 = 30;
const WAITS: Evaluated = Evaluated::Stays(None);

fn host(number: usize) -> MachineId {
    format!("fm100hs{number:0>52}").parse().unwrap()
}

fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

#[derive(Default)]
struct FakeSite {
    versions: BTreeMap<MachineId, u32>,
    silence: Option<Duration>,
    unreadable: bool,
}

impl Hosts for Rc<RefCell<FakeSite>> {
    type Version = u32;

    fn version(&self, host: &MachineId) -> Option<u32> {
        self.borrow().versions.get(host).copied()
    }

    fn next_batch(&self, cursor: &mut String, limit: usize) -> Option<Vec<MachineId>> {
        let site = self.borrow();
        let (before, after): (Vec<_>, Vec<_>) = site.versions.keys().partition(|host| host.as_str() <= cursor.as_str());
        let batch: Vec<_> = after.into_iter().chain(before).take(limit).cloned().collect();
        *cursor = batch.last().map(ToString::to_string).unwrap_or_default();
        (!site.unreadable).then_some(batch)
    }

    fn silence(&self, _: &MachineId) -> Option<Duration> {
        self.borrow().silence
    }
}

struct Fixture {
    site: Rc<RefCell<FakeSite>>,
    dirty: DirtyHosts,
    scheduler: Scheduler<Rc<RefCell<FakeSite>>>,
    now: Instant,
}

impl Fixture {
    fn new(hosts: usize) -> Self {
        let versions = (0..hosts).map(|number| (host(number), 0)).collect();
        let site = Rc::new(RefCell::new(FakeSite { versions, ..FakeSite::default() }));
        let (dirty, now) = (DirtyHosts::default(), Instant::now());
        Self { scheduler: Scheduler::new(Rc::clone(&site), dirty.clone(), secs(SWEEP), now), site, dirty, now }
    }

    /// One host, whose first evaluation has just had this outcome.
    fn after(outcome: impl Into<Outcome>) -> Self {
        let mut fixture = Self::new(1);
        fixture.pass(0);
        let job = fixture.scheduler.start().unwrap();
        fixture.scheduler.finish(&job.host, outcome.into(), fixture.now);
        fixture
    }

    /// Moves the clock, and wakes the scheduler only when it has asked for that. Returns how many hosts are queued.
    fn pass(&mut self, seconds: u64) -> usize {
        self.now += secs(seconds);
        while self.scheduler.next_due() <= self.now {
            self.scheduler.advance(self.scheduler.next_due());
        }
        self.scheduler.queued()
    }

    /// Evaluates all queued hosts, which then wait.
    fn drain(&mut self) -> Vec<MachineId> {
        let next = || {
            let host = self.scheduler.start()?.host;
            self.scheduler.finish(&host, WAITS.into(), self.now);
            Some(host)
        };
        std::iter::from_fn(next).collect()
    }

    fn change_without_mark(&self, number: usize) {
        *self.site.borrow_mut().versions.get_mut(&host(number)).unwrap() += 1;
    }
}

fn idle(other_guard: Option<u64>) -> Outcome {
    let settled = Settled::Idle { max_silence: secs(300), other_guard: other_guard.map(secs) };
    Outcome { evaluated: Evaluated::Stays(Some(secs(300))), settled }
}

#[test]
fn a_timer_queues_its_host_when_it_is_due_and_only_once() {
    let mut fixture = Fixture::after(Evaluated::Stays(Some(secs(100))));
    assert_eq!([fixture.pass(99), fixture.pass(1)], [0, 1]);
    assert_eq!(fixture.drain(), [host(0)]);
    assert_eq!(fixture.pass(1_000), 0);
}

#[test]
fn a_host_is_queued_again_at_once_only_after_a_move_or_a_conflict() {
    for (evaluated, queued) in [(Evaluated::Moved, 1), (Evaluated::Conflict, 1), (WAITS, 0), (Evaluated::Gone, 0)] {
        assert_eq!(Fixture::after(evaluated).scheduler.queued(), queued, "{evaluated:?}");
    }
}

#[test]
fn a_failed_evaluation_is_repeated_after_the_sweep_interval() {
    let mut fixture = Fixture::after(Evaluated::Conflict);
    fixture.pass(7);
    let job = fixture.scheduler.start().unwrap();
    fixture.scheduler.fail(&job.host, fixture.now);
    assert_eq!([fixture.pass(SWEEP - 1), fixture.pass(1)], [0, 1]);
}

#[test]
fn a_host_that_moves_in_a_loop_is_paused() {
    let (mut fixture, mut moves) = (Fixture::after(Evaluated::Conflict), 0);
    while let Some(job) = fixture.scheduler.start().filter(|_| moves <= MAX_MOVES) {
        fixture.scheduler.finish(&job.host, Evaluated::Moved.into(), fixture.now);
        moves += 1;
    }
    assert_eq!(moves, MAX_MOVES);
    assert_eq!([fixture.pass(WINDOW.as_secs() - 1), fixture.pass(1)], [0, 1]);
}

#[test]
fn the_timer_of_an_idle_host_is_postponed_until_a_dpu_is_silent() {
    let mut fixture = Fixture::after(idle(None));
    fixture.site.borrow_mut().silence = Some(secs(20));
    assert_eq!(fixture.pass(300), 0);
    fixture.site.borrow_mut().silence = Some(secs(300));
    assert_eq!([fixture.pass(279), fixture.pass(1)], [0, 1]);
}

#[test]
fn no_other_timer_is_postponed() {
    let polling = Outcome { settled: idle(None).settled.with_fixed_timer(), ..idle(None) };
    for (outcome, silence, due) in
        [(idle(Some(1_000)), Some(20), 1_000), (polling, Some(20), 300), (idle(None), None, 300)]
    {
        let mut fixture = Fixture::after(outcome);
        fixture.site.borrow_mut().silence = silence.map(secs);
        assert_eq!([fixture.pass(due - 1), fixture.pass(1)], [0, 1], "{outcome:?}");
    }
}

#[test]
fn reports_are_dropped_only_between_evaluations_of_a_living_scheduler() {
    let mut fixture = Fixture::after(idle(None));
    assert!(fixture.dirty.is_settled(&host(0)));
    fixture.scheduler.mark([host(0)]);
    fixture.scheduler.start().unwrap();
    assert!(!fixture.dirty.is_settled(&host(0)));
    fixture.scheduler.finish(&host(0), idle(None), fixture.now);
    assert!(fixture.dirty.is_settled(&host(0)));
    drop(fixture.scheduler);
    assert!(!fixture.dirty.is_settled(&host(0)));
}

#[test]
fn an_outcome_ages_until_its_timer_is_due() {
    let settled = Settled::Idle { max_silence: secs(300), other_guard: Some(secs(900)) };
    let aged = Outcome { evaluated: Evaluated::Stays(Some(secs(200))), settled };
    assert_eq!([100, 300].map(|seconds| idle(Some(1_000)).aged(secs(seconds))), [Some(aged), None]);
}

#[test]
fn the_sweep_finds_a_change_without_a_mark() {
    for is_marked_later in [false, true] {
        let mut fixture = Fixture::after(WAITS);
        fixture.change_without_mark(0);
        assert_eq!([fixture.pass(SWEEP - 1), fixture.pass(1)], [0, 1]);
        fixture.scheduler.mark(is_marked_later.then(|| host(0)));
        assert_eq!(fixture.scheduler.start().unwrap().swept_only, !is_marked_later);
    }
}

#[test]
fn an_unchanged_host_is_evaluated_once_an_hour() {
    let mut fixture = Fixture::after(WAITS);
    assert_eq!([fixture.pass(SWEEP * MAX_IDLE_SWEEPS), fixture.pass(SWEEP)], [0, 1]);
}

#[test]
fn all_hosts_are_evaluated_by_the_second_sweep_that_can_list_them() {
    let mut fixture = Fixture::new(3 * BATCH_SIZE);
    fixture.site.borrow_mut().unreadable = true;
    assert_eq!(fixture.pass(3 * SWEEP), 0);
    fixture.site.borrow_mut().unreadable = false;
    assert_eq!(fixture.pass(SWEEP), BATCH_SIZE);
    fixture.drain();
    assert_eq!(fixture.pass(SWEEP), 2 * BATCH_SIZE);
}

#[derive(Debug, Clone)]
enum Event {
    Mark(usize),
    MarkRoutine(usize),
    LostMark(usize),
    Start,
    Finish(Evaluated),
    Pass(u64),
}

fn events() -> impl Strategy<Value = Vec<Event>> {
    let stays = prop::option::of((1..100_u64).prop_map(secs)).prop_map(Evaluated::Stays);
    let evaluated = prop_oneof![1 => Just(Evaluated::Moved), 1 => Just(Evaluated::Conflict), 4 => stays];
    let event = prop_oneof![
        1 => (0..4_usize).prop_map(Event::Mark),
        1 => (0..4_usize).prop_map(Event::MarkRoutine),
        1 => (0..4_usize).prop_map(Event::LostMark),
        4 => Just(Event::Start),
        4 => evaluated.prop_map(Event::Finish),
        2 => (0..40_u64).prop_map(Event::Pass),
    ];
    prop::collection::vec(event, 0..100)
}

proptest! {
    /// The model has the time by which each host has to be queued.
    #[test]
    fn each_mark_timer_and_change_is_evaluated_in_time_and_never_twice_at_once(events in events()) {
        let mut fixture = Fixture::new(4);
        let (mut deadlines, mut running) = (BTreeMap::<MachineId, Instant>::new(), BTreeSet::new());
        for event in events {
            let now = fixture.now;
            let owed = match event {
                Event::Mark(number) => {
                    fixture.scheduler.mark([host(number)]);
                    Some((host(number), now))
                }
                Event::MarkRoutine(number) => {
                    fixture.scheduler.mark_routine([host(number)]);
                    Some((host(number), now))
                }
                Event::LostMark(number) => {
                    fixture.change_without_mark(number);
                    Some((host(number), now + secs(SWEEP)))
                }
                Event::Start => {
                    if let Some(job) = fixture.scheduler.start() {
                        deadlines.remove(&job.host);
                        prop_assert!(running.insert(job.host));
                    }
                    None
                }
                Event::Finish(evaluated) => running.pop_first().and_then(|host| {
                    fixture.scheduler.finish(&host, evaluated.into(), now);
                    match evaluated {
                        Evaluated::Stays(delay) => Some((host, now + delay?)),
                        _ => Some((host, now)),
                    }
                }),
                Event::Pass(seconds) => {
                    fixture.pass(seconds);
                    None
                }
            };
            if let Some((host, at)) = owed {
                deadlines.entry(host).and_modify(|first| *first = at.min(*first)).or_insert(at);
            }
            prop_assert_eq!(fixture.scheduler.running(), running.len());
        }
        for host in running {
            fixture.scheduler.finish(&host, WAITS.into(), fixture.now);
        }
        let queued = fixture.drain();
        for (host, deadline) in deadlines {
            prop_assert!(deadline > fixture.now || queued.contains(&host), "{host} is overdue");
        }
    }
}
