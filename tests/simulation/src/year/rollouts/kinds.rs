//! What operators roll out and regret, and what goes wrong with single DPUs.

use std::net::Ipv4Addr;

use super::template_edits;
use crate::{
    world::{
        builds::{Build, Flaw},
        fleet_files::{Change, SECOND_ROUTE_SERVER},
    },
    year::{
        events::{Event, rollouts::RolloutsEvent},
        scene::{Kind, Request, Scene, Trouble, from_to, just},
    },
};

pub(super) const TROUBLES: &[Kind<Trouble>] = &[
    Kind::new(4, sound_setting),
    Kind::new(6, |scene| rollout(scene, vec![Change::WrongAsn])),
    Kind::new(4, |scene| rollout(scene, vec![Change::RouteServer { address: MISTYPED_ROUTE_SERVER }])),
    Kind::new(6, new_build),
    Kind::new(4, edited_template),
    Kind::new(6, cut_off),
    Kind::new(4, refusing_nvue),
    Kind::new(2, flapping_uplink),
    Kind::new(1, maintenance),
];

pub(super) const REQUESTS: &[Kind<Request>] = &[Kind::new(2, restart_on_dpu), Kind::new(2, steering)];

/// No route server has this address.
const MISTYPED_ROUTE_SERVER: Ipv4Addr = Ipv4Addr::new(10, 180, 61, 66);

/// The operator tries these changes. Once a rollout has begun, the product refuses the others.
fn rollout(scene: &mut Scene<'_>, changes: Vec<Change>) -> Option<Trouble> {
    let mut stages = vec![changes.into_iter().map(|change| RolloutsEvent::Apply { change }.into()).collect()];
    if scene.chance(80) {
        stages.push(vec![Event::Wait(240)]);
    }
    if scene.chance(45) {
        stages.push(vec![RolloutsEvent::Rollback.into()]);
        if scene.chance(40) {
            stages.push(vec![RolloutsEvent::Rollback.into()]);
        }
    }
    stages.push(vec![RolloutsEvent::TidyUp.into()]);
    Some(stages)
}

fn sound_setting(scene: &mut Scene<'_>) -> Option<Trouble> {
    let change = match scene.rng.u32(..3) {
        0 => Change::DenyPrefix { prefix: format!("198.18.{}.0/24", scene.rng.u8(..)) },
        1 => Change::Override { first: scene.rng.u16(2_000..3_000), last: scene.rng.u16(3_000..4_000) },
        _ => Change::RouteServer { address: SECOND_ROUTE_SERVER },
    };
    rollout(scene, vec![change])
}

fn edited_template(scene: &mut Scene<'_>) -> Option<Trouble> {
    let edits = template_edits::draw(scene.rng);
    rollout(scene, edits.into_iter().map(Change::Template).collect())
}

fn new_build(scene: &mut Scene<'_>) -> Option<Trouble> {
    let mut build = Build { version: scene.rng.u32(1..1_000), flaw: None, only_on: None };
    if scene.chance(65) {
        build.flaw = scene.rng.choice([Flaw::Crashes, Flaw::Hangs, Flaw::CrashesAfterTrial, Flaw::SilentAfterTrial]);
        if scene.chance(30) {
            build.only_on = Some(scene.host());
        }
    }
    rollout(scene, vec![Change::Agent(build)])
}

/// Such a trouble also ends by itself, after these seconds.
fn duration(scene: &mut Scene<'_>) -> u32 {
    scene.rng.u32(120..1_800)
}

fn cut_off(scene: &mut Scene<'_>) -> Option<Trouble> {
    let host = scene.host();
    from_to(
        RolloutsEvent::CutOff { host, secs: duration(scene), last_dpu: scene.chance(50) },
        RolloutsEvent::Repair { host },
    )
}

fn refusing_nvue(scene: &mut Scene<'_>) -> Option<Trouble> {
    let host = scene.host();
    let refusal = RolloutsEvent::RefuseApplies { host, secs: duration(scene), last_dpu: scene.chance(50) };
    from_to(refusal, RolloutsEvent::Repair { host })
}

fn flapping_uplink(scene: &mut Scene<'_>) -> Option<Trouble> {
    let host = scene.host();
    from_to(RolloutsEvent::Flap { host, secs: duration(scene) }, RolloutsEvent::Repair { host })
}

fn maintenance(scene: &mut Scene<'_>) -> Option<Trouble> {
    from_to(RolloutsEvent::Maintenance { secs: duration(scene) }, RolloutsEvent::Maintenance { secs: 0 })
}

fn restart_on_dpu(scene: &mut Scene<'_>) -> Option<Request> {
    let host = scene.host();
    let agent = RolloutsEvent::RestartAgent { host };
    let hbn = RolloutsEvent::RestartHbn { host, forgets: scene.chance(60) };
    match scene.rng.u32(..4) {
        0 => just(agent),
        1 => just(hbn),
        _ => Some(vec![agent.into(), hbn.into(), Event::Wait(120)]),
    }
}

fn steering(scene: &mut Scene<'_>) -> Option<Request> {
    match scene.site.rollout_state() {
        "running" if scene.chance(20) => just(RolloutsEvent::Hurry),
        "running" => just(RolloutsEvent::Pause),
        "paused" => just(RolloutsEvent::Resume),
        _ => None,
    }
}
