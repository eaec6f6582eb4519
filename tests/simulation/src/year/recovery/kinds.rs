//! What happens to the controller, its clock and its records.

use crate::year::{
    events::{Event, recovery::RecoveryEvent, tenants::TenantEvent},
    scene::{Kind, Request, Scene, Trouble, from_to, just},
    tenants,
};

pub(super) const TROUBLES: &[Kind<Trouble>] =
    &[Kind::new(2, outage), Kind::new(3, wrong_clock), Kind::new(10, restore), Kind::new(1, deleted_host)];

pub(super) const REQUESTS: &[Kind<Request>] = &[Kind::new(2, restart)];

/// How far a clock steps, in seconds: by a correction, a wrong time zone or a wrong date.
const CLOCK_STEPS: [i64; 6] = [30, 7_200, 86_400, -30, -7_200, -86_400];

fn restart(_: &mut Scene<'_>) -> Option<Request> {
    just(RecoveryEvent::Restart)
}

/// The first stage is empty, so that people make requests just before the controller goes away.
fn outage(scene: &mut Scene<'_>) -> Option<Trouble> {
    from_to(Event::Wait(0), RecoveryEvent::Outage { seconds: scene.rng.u32(20..900) })
}

fn wrong_clock(scene: &mut Scene<'_>) -> Option<Trouble> {
    let seconds = scene.one_of(&CLOCK_STEPS);
    from_to(RecoveryEvent::StepClock { seconds }, RecoveryEvent::StepClock { seconds: -seconds })
}

fn restore(scene: &mut Scene<'_>) -> Option<Trouble> {
    let way_back = if scene.chance(50) { RecoveryEvent::CopyBack } else { RecoveryEvent::Restore };
    let resumption = RecoveryEvent::Resume { force: scene.chance(65) };
    let tenant = scene.tenant();
    let mut backup = vec![TenantEvent::RenewToken { tenant: tenant.clone() }.into()];
    // The backup often has a hand-over under way.
    if scene.chance(50) {
        backup.extend(tenants::creation(scene, None));
        backup.push(Event::Wait(scene.one_of(&[10, 20, 30])));
    }
    backup.push(RecoveryEvent::BackUp.into());
    backup.push(TenantEvent::RevokeToken { tenant, generations: 0 }.into());
    // The backup often lacks a whole tenancy, which has had the time to begin.
    if scene.chance(70) {
        backup.extend(tenants::creation(scene, None));
        backup.push(Event::Wait(240));
    }
    Some(vec![
        // People make requests before the backup, so that it has work under way.
        vec![Event::Wait(0)],
        backup,
        vec![way_back.into(), Event::Wait(scene.rng.u32(30..120)), RecoveryEvent::Adopt { expected: None }.into()],
        vec![resumption.into()],
        vec![RecoveryEvent::Recover.into(), Event::Wait(90), RecoveryEvent::Resume { force: false }.into()],
    ])
}

fn deleted_host(scene: &mut Scene<'_>) -> Option<Trouble> {
    let host = scene.free_host()?;
    from_to(RecoveryEvent::DeleteHost { host }, RecoveryEvent::AddHostAgain { host })
}
