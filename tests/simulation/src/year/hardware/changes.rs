//! Changes the hardware of the world, for an event or for a repair.

use std::time::Duration;

use anyhow::Result;
use types::steady_now;

use super::{accounts, orders, power};
use crate::{
    bmc::{Machine, Mood},
    machines::System,
    site::Site,
    world::hardware::{AlertHistory, Failure, Leak, Part, PartFault},
    year::events::hardware::HardwareEvent,
};

/// A BMC that restarts answers nothing for this long, which is a guess.
const RESTART_SILENCE: Duration = Duration::from_secs(60);
/// A BMC's new addresses differ in their ports, which count up from this one.
const FIRST_PORT: u32 = 8_000;

pub(in crate::year) async fn happen(site: &mut Site, event: &HardwareEvent) -> Result<()> {
    if !(1..=site.hosts.len()).contains(&event.host()) {
        return Ok(());
    }
    let at = event.host() - 1;
    let world = site.world.hardware.clone();
    match *event {
        HardwareEvent::Leak { drip_secs, .. } => world.with(at, |hardware| {
            hardware.leak.get_or_insert(Leak { since: steady_now(), drip_secs, alert: AlertHistory::default() });
        }),
        HardwareEvent::Fail { part, how, .. } => fail(site, at, part, how),
        HardwareEvent::Replace { part, .. } => replace(site, at, part),
        HardwareEvent::Repair { .. } => {
            replace(site, at, Part::EmptyBay);
            repair_host(site, at).await?;
        }
        HardwareEvent::RestartBmc { startup, .. } => {
            world.with(at, |hardware| hardware.service.startup = startup);
            site.machines.with(&site.hosts[at].bmc, Machine::restart_bmc);
            set_mood(site, at, Mood::Silent, RESTART_SILENCE);
        }
        HardwareEvent::BmcMood { mood, secs, .. } => set_mood(site, at, mood, Duration::from_secs(secs)),
        HardwareEvent::SlowBmc { latency_secs, secs, .. } => {
            world.with(at, |hardware| hardware.service.slow_down(Duration::from_secs(latency_secs), secs));
        }
        HardwareEvent::PartialBmc { branch, status, secs, .. } => {
            world.with(at, |hardware| hardware.service.fail(branch, status, secs));
        }
        HardwareEvent::AddAccount { .. } => accounts::add(site, at),
        HardwareEvent::Waive { .. } => orders::waive(site, at).await?,
        HardwareEvent::Cordon { whole_rack, .. } => orders::cordon(site, at, whole_rack).await?,
        HardwareEvent::Uncordon { .. } => orders::uncordon(site, at).await?,
        HardwareEvent::Power { operation, force, graceful, .. } => {
            power::switch(site, at, operation, power::Options { force, graceful }).await?;
        }
        HardwareEvent::PressButton { .. } => power::press_button(site, at),
        HardwareEvent::MoveBmc { .. } => {
            let moves = world.with(at, |hardware| {
                hardware.service.moves += 1;
                hardware.service.moves
            });
            let address = format!("{}:{}", site.hosts[at].bmc, FIRST_PORT + moves);
            set_address(site, at, address).await?;
        }
    }
    Ok(())
}

fn fail(site: &Site, at: usize, part: Part, failure: Failure) {
    if !part.failures().contains(&failure) {
        return;
    }
    let host = &site.hosts[at];
    let fault =
        PartFault { failure, since: steady_now(), boots: host.boots, told_at: None, alert: AlertHistory::default() };
    site.world.hardware.with(at, |hardware| hardware.faults.insert(part, fault));
    if part == Part::Gpu {
        host.machine.set_lacks_gpu(failure.is_missing());
    }
}

fn replace(site: &Site, at: usize, part: Part) {
    site.world.hardware.with(at, |hardware| hardware.faults.remove(&part));
    if part == Part::Gpu {
        site.hosts[at].machine.set_lacks_gpu(false);
    }
}

fn set_mood(site: &Site, at: usize, mood: Mood, time: Duration) {
    site.machines.with(&site.hosts[at].bmc, |machine| machine.set_mood(mood, time));
}

async fn set_address(site: &mut Site, at: usize, address: String) -> Result<()> {
    let what = format!("the site file has the BMC of {} at {address}", site.hosts[at].name);
    site.machines.with(&site.hosts[at].bmc, |machine| machine.new_address = Some(address.clone()));
    site.specs[at].bmc.get_or_insert_default().url = address;
    // An entry for a host that the site has forgotten would add that host.
    if site.truth.host(&site.hosts[at].id).is_none() {
        return Ok(());
    }
    let sheet = vec![site.specs[at].clone()];
    site.add_sheet(&what, sheet).await
}

/// A technician mends all that is really wrong with a host, which takes no time. An empty bay has nothing to mend.
pub(super) async fn repair_host(site: &mut Site, at: usize) -> Result<()> {
    site.say(&format!("a technician repairs {}", site.hosts[at].name), "");
    site.world.hardware.with(at, |hardware| {
        hardware.leak = None;
        hardware.faults.retain(|part, _| *part == Part::EmptyBay);
    });
    site.hosts[at].machine.set_lacks_gpu(false);
    repair_bmc(site, at).await
}

/// A technician restarts a host that runs the discovery image, which then takes a new inventory.
pub(super) fn restart_for_inventory(site: &Site, at: usize) {
    let host = &site.hosts[at];
    if host.system == System::Discovery {
        site.machines.with(&host.bmc, |machine| machine.restart_itself());
    }
}

/// A technician makes a BMC answer. If it is not read at a new address, it gets back the one at which it was last asked.
pub(super) async fn repair_bmc(site: &mut Site, at: usize) -> Result<()> {
    set_mood(site, at, Mood::Fine, Duration::ZERO);
    site.world.hardware.with(at, |hardware| hardware.service.recover());
    let asked_address = site.world.hardware.with(at, |hardware| hardware.service.asked_address.clone());
    let Some(address) = asked_address else { return Ok(()) };
    let is_there = site.machines.with(&site.hosts[at].bmc, |machine| machine.listens_at(&address));
    let is_unasked = site.world.hardware.with(at, |hardware| hardware.service.is_unasked_after_move());
    if is_there && !is_unasked { Ok(()) } else { set_address(site, at, address).await }
}

pub(super) fn lacks_detector(site: &Site, at: usize) -> bool {
    site.world.hardware.with(at, |hardware| hardware.failure_of(Part::Detector).is_some_and(Failure::is_missing))
}
