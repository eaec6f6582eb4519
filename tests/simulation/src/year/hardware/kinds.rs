//! What goes wrong with parts and BMCs, and what operators do to hosts.

use std::num::NonZeroU64;

use crate::{
    bmc::Mood,
    world::hardware::{Branch, Failure, NOT_FOUND, Part, SERVER_ERROR, Startup},
    year::{
        events::{
            Event,
            hardware::{HardwareEvent, Operation},
            tenants::TenantEvent,
        },
        scene::{Kind, Request, Scene, Trouble, from_to, just},
    },
};

pub(super) const TROUBLES: &[Kind<Trouble>] = &[
    Kind::new(4, leak),
    Kind::new(1, leaks_in_a_rack),
    Kind::new(6, failing_part),
    Kind::new(4, hidden_fault),
    Kind::new(3, vanished_gpu),
    Kind::new(1, flapping_part),
    Kind::new(1, waived_warning),
    Kind::new(4, unreadable_bmc),
    Kind::new(2, cordon),
    Kind::new(2, turned_off),
];

pub(super) const REQUESTS: &[Kind<Request>] =
    &[Kind::new(2, power_operation), Kind::new(1, own_account), Kind::new(1, waiver)];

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
/// A BMC misbehaves for so many seconds.
const SPELLS: [u64; 4] = [40, 120, 300, 2_700];
/// A stage of a BMC's start takes so many seconds.
const STAGES: [u64; 3] = [0, 60, 240];
/// Within so many seconds, the site has found a fault that the BMC sums up.
const FINDING_SECS: u32 = 90;

/// A fault begins, and is repaired in the end. Often the BMC stops showing it once the site has found it.
fn until_repair(scene: &mut Scene<'_>, host: usize, mut beginning: Vec<Event>) -> Option<Trouble> {
    if scene.chance(50) {
        let hiding = if scene.chance(80) { bmc_mishap(scene, host) } else { part_failure(scene, host) };
        beginning.extend([Event::Wait(FINDING_SECS), hiding.into(), Event::Wait(scene.one_of(&[0, 300]))]);
    }
    Some(vec![beginning, vec![HardwareEvent::Repair { host }.into()]])
}

fn leak(scene: &mut Scene<'_>) -> Option<Trouble> {
    let host = scene.host();
    let drip_secs = if scene.chance(15) { NonZeroU64::new(scene.rng.u64(60..=120)) } else { None };
    until_repair(scene, host, vec![HardwareEvent::Leak { host, drip_secs }.into()])
}

fn leaks_in_a_rack(scene: &mut Scene<'_>) -> Option<Trouble> {
    let host = scene.host();
    let neighbour = if host.is_multiple_of(2) { host - 1 } else { host + 1 };
    let leaks = [host, neighbour].map(|host| HardwareEvent::Leak { host, drip_secs: None }.into());
    let repairs = [host, neighbour].map(|host| HardwareEvent::Repair { host }.into());
    Some(vec![leaks.into(), vec![Event::Wait(300)], repairs.into()])
}

fn part_failure(scene: &mut Scene<'_>, host: usize) -> HardwareEvent {
    let part = scene.one_of(&PARTS);
    HardwareEvent::Fail { host, part, how: scene.one_of(part.failures()) }
}

fn failing_part(scene: &mut Scene<'_>) -> Option<Trouble> {
    let host = scene.host();
    let failure = part_failure(scene, host);
    until_repair(scene, host, vec![failure.into()])
}

/// The site finds a fault, and then the BMC fails to show it for longer than the quiet time of an alert.
fn hidden_fault(scene: &mut Scene<'_>) -> Option<Trouble> {
    let host = scene.host();
    let (fault, branch) = if scene.chance(50) {
        (HardwareEvent::Leak { host, drip_secs: None }, Branch::LeakDetection)
    } else {
        let part = scene.one_of(&[Part::Fan, Part::Drive, Part::PowerSupply]);
        (HardwareEvent::Fail { host, part, how: Failure::Critical }, Branch::Parts)
    };
    let hiding =
        HardwareEvent::PartialBmc { host, branch, status: scene.one_of(&[NOT_FOUND, SERVER_ERROR]), secs: 420 };
    let beginning = vec![fault.into(), Event::Wait(FINDING_SECS), hiding.into(), Event::Wait(360)];
    Some(vec![beginning, vec![HardwareEvent::Repair { host }.into()]])
}

/// A free host loses a GPU, and an operator tries two restarts, each of which brings a new inventory.
fn vanished_gpu(scene: &mut Scene<'_>) -> Option<Trouble> {
    let host = scene.free_host()?;
    let mut beginning = vec![HardwareEvent::Fail { host, part: Part::Gpu, how: Failure::Unlisted }.into()];
    for _ in 0..2 {
        let restart = HardwareEvent::Power { host, operation: Operation::PowerCycle, force: false, graceful: false };
        beginning.extend([restart.into(), Event::Wait(270)]);
    }
    Some(vec![beginning, vec![HardwareEvent::Repair { host }.into()]])
}

/// The part is soon well again, and then fails for good.
fn flapping_part(scene: &mut Scene<'_>) -> Option<Trouble> {
    let host = scene.host();
    let part = scene.one_of(&PARTS);
    let failure = Event::from(HardwareEvent::Fail { host, part, how: scene.one_of(part.failures()) });
    let pause = Event::Wait(scene.rng.u32(20..90));
    let recovery = HardwareEvent::Replace { host, part }.into();
    until_repair(scene, host, vec![failure.clone(), pause.clone(), recovery, pause, failure])
}

/// An operator waives the warning of a part, which then turns critical.
fn waived_warning(scene: &mut Scene<'_>) -> Option<Trouble> {
    let host = scene.host();
    let part = scene.one_of(&[Part::Fan, Part::Drive, Part::PowerSupply]);
    let failure = |how| Event::from(HardwareEvent::Fail { host, part, how });
    Some(vec![
        vec![failure(Failure::Warning), Event::Wait(FINDING_SECS), HardwareEvent::Waive { host }.into()],
        vec![failure(Failure::Critical), Event::Wait(300)],
        vec![HardwareEvent::Repair { host }.into()],
    ])
}

fn unreadable_bmc(scene: &mut Scene<'_>) -> Option<Trouble> {
    let host = scene.host();
    from_to(bmc_mishap(scene, host), HardwareEvent::Repair { host })
}

fn bmc_mishap(scene: &mut Scene<'_>, host: usize) -> HardwareEvent {
    let secs = scene.one_of(&SPELLS);
    match scene.rng.u32(..10) {
        0..2 => {
            let startup = Startup {
                system_secs: scene.one_of(&STAGES),
                detection_secs: scene.one_of(&STAGES),
                parts_secs: scene.one_of(&STAGES),
            };
            HardwareEvent::RestartBmc { host, startup }
        }
        2 => HardwareEvent::MoveBmc { host },
        3..5 => HardwareEvent::BmcMood { host, mood: scene.one_of(&[Mood::Silent, Mood::Hangs, Mood::Refuses]), secs },
        5 => HardwareEvent::SlowBmc { host, latency_secs: scene.one_of(&[2, 10, 20, 40]), secs },
        _ => {
            let branch = scene.one_of(&[Branch::System, Branch::LeakDetection, Branch::Parts, Branch::Parts]);
            HardwareEvent::PartialBmc { host, branch, status: scene.one_of(&[NOT_FOUND, SERVER_ERROR]), secs }
        }
    }
}

fn cordon(scene: &mut Scene<'_>) -> Option<Trouble> {
    let host = scene.host();
    from_to(HardwareEvent::Cordon { host, whole_rack: scene.chance(40) }, HardwareEvent::Uncordon { host })
}

/// While an operator keeps a host off, its tenant may try to start it, or somebody presses its power button.
fn turned_off(scene: &mut Scene<'_>) -> Option<Trouble> {
    let host = scene.host();
    let power = |operation, graceful| Event::from(HardwareEvent::Power { host, operation, force: true, graceful });
    let mut beginning = vec![power(Operation::PowerOff, scene.chance(40))];
    let server = scene.site.world.tenants.on_host(host - 1).map(|server| (server.tenant.clone(), server.name.clone()));
    if scene.chance(25) {
        beginning.extend([Event::Wait(180), HardwareEvent::PressButton { host }.into()]);
    } else if let Some((tenant, name)) = server {
        beginning.extend([Event::Wait(60), TenantEvent::Start { tenant, name }.into()]);
    }
    Some(vec![beginning, vec![power(Operation::PowerOn, false)]])
}

fn power_operation(scene: &mut Scene<'_>) -> Option<Request> {
    let operation = scene.one_of(&[Operation::PowerCycle, Operation::PowerCycle, Operation::BmcReset]);
    just(HardwareEvent::Power { host: scene.host(), operation, force: scene.chance(50), graceful: false })
}

fn own_account(scene: &mut Scene<'_>) -> Option<Request> {
    just(HardwareEvent::AddAccount { host: scene.server()?.at + 1 })
}

fn waiver(scene: &mut Scene<'_>) -> Option<Request> {
    just(HardwareEvent::Waive { host: scene.host() })
}
