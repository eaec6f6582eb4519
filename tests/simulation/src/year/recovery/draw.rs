//! Draws an episode in which something happens to the controller while tenants come and go.

use fastrand::Rng;

use crate::year::{
    events::{Event, recovery::RecoveryEvent, rollouts::RolloutsEvent},
    visits::Visits,
};

/// How far a clock steps, in seconds: by a correction, a wrong time zone or a wrong date.
const CLOCK_STEPS: [i64; 3] = [30, 7_200, 86_400];

pub(super) fn episode(rng: &mut Rng, hosts: usize) -> Vec<Event> {
    let mut episode = Episode { rng, visits: Visits::default(), events: Vec::new() };
    if episode.rng.bool() {
        episode.life_goes_on();
    }
    match episode.rng.u32(..10) {
        0 | 1 => episode.outage(),
        2 | 3 => episode.wrong_clock(),
        _ => episode.restore(hosts),
    }
    episode.events.push(Event::Rest);
    episode.events.extend(episode.visits.end());
    episode.events
}

struct Episode<'a> {
    rng: &'a mut Rng,
    visits: Visits,
    events: Vec<Event>,
}

impl Episode<'_> {
    fn push(&mut self, event: RecoveryEvent) {
        self.events.push(Event::Recovery(event));
    }

    fn life_goes_on(&mut self) {
        self.events.extend(self.visits.arrival(self.rng));
        self.events.push(Event::Wait(self.rng.u32(10..360)));
        if self.rng.bool() {
            self.events.extend(self.visits.any_step(self.rng));
            self.events.push(Event::Wait(self.rng.u32(10..360)));
        }
    }

    fn outage(&mut self) {
        self.life_goes_on();
        if self.rng.bool() {
            self.push(RecoveryEvent::Restart);
        } else {
            let seconds = self.rng.u32(20..900);
            self.push(RecoveryEvent::Outage { seconds });
        }
    }

    fn wrong_clock(&mut self) {
        let step = CLOCK_STEPS[self.rng.usize(..CLOCK_STEPS.len())];
        let seconds = if self.rng.bool() { step } else { -step };
        self.push(RecoveryEvent::StepClock { seconds });
        self.life_goes_on();
        self.push(RecoveryEvent::StepClock { seconds: -seconds });
    }

    fn restore(&mut self, hosts: usize) {
        self.push(RecoveryEvent::BackUp);
        self.life_goes_on();
        if self.rng.u32(..5) == 0 {
            let host = self.rng.usize(1..=hosts);
            self.events.push(Event::Rollouts(RolloutsEvent::CutOff { host, secs: self.rng.u32(60..400) }));
        }
        let is_copied = self.rng.bool();
        self.push(if is_copied { RecoveryEvent::CopyBack } else { RecoveryEvent::Restore });
        self.events.push(Event::Wait(self.rng.u32(30..120)));
        let force = self.rng.u32(..3) > 0;
        self.push(RecoveryEvent::Resume { force });
        self.life_goes_on();
        self.push(RecoveryEvent::Recover);
        self.events.push(Event::Wait(90));
        self.push(RecoveryEvent::Resume { force: false });
    }
}
