//! Draws an episode: a few hosts meet a few mishaps each, in any order, and are repaired in the end.

use std::num::NonZeroU64;

use fastrand::Rng;

use crate::{
    bmc::Mood,
    world::hardware::{Branch, NOT_FOUND, Part, SERVER_ERROR, Startup},
    year::events::{Event, hardware::HardwareEvent},
};

/// Each part is listed as often as it fails, against the others.
const PARTS: [Part; 14] = [
    Part::Fan,
    Part::Fan,
    Part::Fan,
    Part::PowerSupply,
    Part::Regulator,
    Part::Regulator,
    Part::Drive,
    Part::Gpu,
    Part::Gpu,
    Part::Adapter,
    Part::Thermometer,
    Part::Detector,
    Part::Detector,
    Part::EmptyBay,
];
/// These are the seconds between two mishaps of a host.
const PAUSES: [u32; 4] = [10, 90, 150, 300];
/// These are the seconds until somebody comes by whom no alert has called.
const NEGLECTS: [u32; 8] = [300, 300, 300, 420, 420, 420, 2_400, 3_900];
/// A BMC misbehaves for so many seconds.
const SPELLS: [u64; 4] = [40, 120, 240, 2_700];
/// A stage of a BMC's start takes so many seconds.
const STAGES: [u64; 3] = [0, 60, 120];

fn one_of<T: Copy>(rng: &mut Rng, choices: &[T]) -> T {
    choices[rng.usize(..choices.len())]
}

pub(super) fn draw(rng: &mut Rng, host_count: usize) -> Vec<Event> {
    let mut hosts: Vec<usize> = (1..=host_count).collect();
    rng.shuffle(&mut hosts);
    hosts.truncate(rng.usize(2..=4));
    let mut events = Vec::new();
    for _ in 0..rng.usize(2..=3) {
        for host in &hosts {
            events.extend(mishap(rng, *host));
        }
        events.push(Event::Wait(one_of(rng, &PAUSES)));
    }
    events.push(Event::Wait(one_of(rng, &NEGLECTS)));
    events.extend(hosts.into_iter().map(|host| Event::Hardware(HardwareEvent::Repair { host })));
    events
}

fn mishap(rng: &mut Rng, host: usize) -> Vec<Event> {
    let part = one_of(rng, &PARTS);
    let failure = HardwareEvent::Fail { host, part, how: one_of(rng, part.failures()) };
    let event = match rng.u32(..100) {
        0..20 => HardwareEvent::Leak { host, drip_secs: None },
        20..24 => HardwareEvent::Leak { host, drip_secs: NonZeroU64::new(rng.u64(60..=120)) },
        24..58 => failure,
        // The part flaps: it is soon well again, and then fails for good.
        58..62 => {
            let failure = Event::Hardware(failure);
            let recovery = Event::Hardware(HardwareEvent::Replace { host, part });
            let pause = Event::Wait(rng.u32(20..90));
            return vec![failure.clone(), pause.clone(), recovery, pause, failure];
        }
        _ => bmc_mishap(rng, host),
    };
    vec![Event::Hardware(event)]
}

fn bmc_mishap(rng: &mut Rng, host: usize) -> HardwareEvent {
    let secs = one_of(rng, &SPELLS);
    match rng.u32(..10) {
        0..4 => {
            let startup = Startup {
                system_secs: one_of(rng, &STAGES),
                detection_secs: one_of(rng, &STAGES),
                parts_secs: one_of(rng, &STAGES),
            };
            HardwareEvent::RestartBmc { host, startup }
        }
        4..6 => HardwareEvent::MoveBmc { host },
        6 => HardwareEvent::BmcMood { host, mood: one_of(rng, &[Mood::Silent, Mood::Hangs, Mood::Refuses]), secs },
        7 => HardwareEvent::SlowBmc { host, latency_secs: one_of(rng, &[2, 10, 20, 40]), secs },
        _ => {
            let branch = one_of(rng, &[Branch::System, Branch::LeakDetection, Branch::Parts]);
            HardwareEvent::PartialBmc { host, branch, status: one_of(rng, &[NOT_FOUND, SERVER_ERROR]), secs }
        }
    }
}
