//! Draws an episode: a change is applied, perhaps paused, and perhaps regretted. A DPU's trouble can begin at any step.
//! Now and then, the database goes back to a backup from before the change.

use std::net::Ipv4Addr;

use super::template_edits;
use crate::{
    site::Site,
    world::{
        builds::{Build, Flaw},
        fleet_files::Change,
        rollouts::SECOND_ROUTE_SERVER,
    },
    year::events::{Event, recovery::RecoveryEvent, rollouts::RolloutsEvent, tenants::TenantEvent},
};

/// No route server has this address.
const MISTYPED_ROUTE_SERVER: Ipv4Addr = Ipv4Addr::new(10, 180, 61, 66);
const TENANT: &str = "cyan";
const SERVERS: &str = "batch";

pub(super) fn draw(site: &mut Site) -> Vec<Event> {
    let changes = changes(site).into_iter();
    let mut events = Vec::from_iter(changes.map(|change| Event::Rollouts(RolloutsEvent::Apply { change })));
    let tries = events.len();
    events.extend(later_orders(site));
    if site.chance(50) {
        let place = if site.chance(40) { 0 } else { site.rng.usize(tries..events.len()) };
        let trouble = [Event::Rollouts(trouble(site)), Event::Wait(site.rng.u32(..420))];
        events.splice(place..place, trouble);
    }
    if site.chance(8) {
        events.insert(0, Event::Recovery(RecoveryEvent::BackUp));
        events.extend([Event::Recovery(RecoveryEvent::Restore), short_wait(site)]);
        events.extend([Event::Recovery(RecoveryEvent::Resume { force: true }), Event::Wait(site.rng.u32(..600))]);
        events.push(Event::Recovery(RecoveryEvent::Recover));
    }
    events.push(Event::Rollouts(RolloutsEvent::TidyUp));
    // Most changes concern only tenants' traffic.
    if site.world.tenants.servers.is_empty() {
        events.splice(..0, [Event::Tenants(TenantEvent::create(TENANT, SERVERS, 2, None)), Event::Rest]);
        if site.chance(50) {
            events.push(Event::Tenants(TenantEvent::give_back(TENANT, SERVERS)));
        }
    }
    events
}

fn later_orders(site: &mut Site) -> Vec<Event> {
    let mut events = Vec::new();
    if site.chance(20) {
        events.extend([short_wait(site), Event::Rollouts(RolloutsEvent::Pause)]);
        events.extend([short_wait(site), Event::Rollouts(RolloutsEvent::Resume)]);
    }
    if site.chance(45) {
        events.push(if site.chance(75) { Event::Rest } else { short_wait(site) });
        events.push(Event::Rollouts(RolloutsEvent::Rollback));
        if site.chance(50) {
            events.extend([short_wait(site), Event::Rollouts(RolloutsEvent::Rollback)]);
        }
    }
    events.push(Event::Rest);
    events
}

fn short_wait(site: &mut Site) -> Event {
    Event::Wait(site.rng.u32(..180))
}

/// Returns the changes that the operator tries. Once a rollout has begun, the product refuses the others.
fn changes(site: &mut Site) -> Vec<Change> {
    let change = match site.rng.u32(..10) {
        0 => Change::DenyPrefix { prefix: format!("198.18.{}.0/24", site.rng.u8(..)) },
        1 => Change::Override { first: site.rng.u16(2_000..3_000), last: site.rng.u16(3_000..4_000) },
        2 => Change::RouteServer { address: if site.chance(70) { SECOND_ROUTE_SERVER } else { MISTYPED_ROUTE_SERVER } },
        3..6 => Change::Agent(build(site)),
        _ => return template_edits::draw(&mut site.rng).into_iter().map(Change::Template).collect(),
    };
    vec![change]
}

fn build(site: &mut Site) -> Build {
    let mut build = Build { version: site.rng.u32(1..1_000), flaw: None, only_on: None };
    if site.chance(55) {
        build.flaw = site.rng.choice([Flaw::Crashes, Flaw::Hangs, Flaw::CrashesAfterTrial, Flaw::SilentAfterTrial]);
        if site.chance(30) {
            build.only_on = Some(site.rng.usize(1..=site.hosts.len()));
        }
    }
    build
}

fn trouble(site: &mut Site) -> RolloutsEvent {
    let host = site.rng.usize(1..=site.hosts.len());
    let secs = site.rng.u32(60..1_800);
    match site.rng.u32(..10) {
        0..3 => RolloutsEvent::CutOff { host, secs },
        3..5 => RolloutsEvent::RefuseApplies { host, secs },
        5..7 => RolloutsEvent::Flap { host, secs },
        7..9 => RolloutsEvent::Maintenance { secs },
        _ => RolloutsEvent::RestartAgent { host },
    }
}
