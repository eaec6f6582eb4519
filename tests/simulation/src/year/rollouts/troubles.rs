//! Begins and ends the troubles of single DPUs, and names them for the judge.

use std::time::Duration;

use anyhow::{Context as _, Result};

use crate::{machines::Dpu, site::Site, violation::Check, world::rollouts::Trouble};

/// A flapping uplink is down for this long, and then up for as long.
const FLAP: Duration = Duration::from_secs(40);
/// HBN takes this long to start, and so misses a pass of the agent.
const HBN_START: Duration = Duration::from_secs(60);
/// A trouble still explains a DPU's lag this long after its end: that is the agent's longest backoff and two passes.
const AFTERMATH: Duration = Duration::from_secs(180);
/// By the manual, a silent build gives way after three minutes. Each restart begins them anew.
const SILENT_BUILD_GRACE: Duration = Duration::from_secs(15 * 60);

/// Returns the index of the first or the last DPU of the host with this number.
pub(super) fn dpu_of(site: &Site, host: usize, is_last: bool) -> Result<usize> {
    let is_its = |dpu: &Dpu| dpu.host + 1 == host;
    let found = if is_last { site.dpus.iter().rposition(is_its) } else { site.dpus.iter().position(is_its) };
    found.with_context(|| format!("there is no host {host}"))
}

/// Whether a DPU of the host at this index reaches no controller.
pub(super) fn is_cut_off(site: &Site, at: usize) -> bool {
    site.dpus.iter().any(|dpu| dpu.host == at && dpu.is_cut_off(site.clock.elapsed()))
}

/// Whether the world keeps a DPU of the host at this index from following the controller, or from being well.
pub(in crate::year) fn has_obstacle(site: &Site, at: usize) -> bool {
    let lately = site.clock.elapsed().saturating_sub(AFTERMATH);
    site.dpus.iter().enumerate().filter(|(_, dpu)| dpu.host == at).any(|(index, dpu)| {
        let was_away =
            [dpu.booted_at, dpu.hbn.away_until].iter().chain(&dpu.hbn.down_until).any(|until| lately < *until);
        was_away || obstacle(site, index).is_some() || site.world.rollouts.has_harmful_change()
    })
}

/// That the DHCP server gives out nothing until it is reloaded is a guess: it listens on interfaces that are gone.
pub(super) fn restart_hbn(site: &mut Site, at: usize, forgets: bool) {
    let back = site.clock.elapsed() + HBN_START;
    let hbn = &mut site.dpus[at].hbn;
    hbn.restart(forgets);
    hbn.leases.clear();
    hbn.away_until = back;
    hbn.has_forgotten = forgets;
    hbn.has_deaf_dhcp_server = true;
    site.disturb(at, "restarts HBN");
}

pub(super) fn begin(site: &mut Site, at: usize, trouble: Trouble, secs: u32) {
    let until = site.clock.elapsed() + Duration::from_secs(secs.into());
    site.world.rollouts.troubles.insert((at, trouble), until);
    if trouble == Trouble::CutOff {
        site.dpus[at].cut_until = until;
    }
}

pub(super) fn flap_uplinks(site: &mut Site) {
    let now = site.clock.elapsed();
    for (at, dpu) in site.dpus.iter_mut().enumerate() {
        if site.world.rollouts.has_trouble(at, Trouble::Flaps, now) && now >= dpu.hbn.down_until[0] + FLAP {
            dpu.hbn.down_until[0] = now + FLAP;
        }
    }
}

/// Somebody checks the cables of a host's DPUs, logs in, and mends what is wrong there.
pub(super) fn repair(site: &mut Site, at: usize) {
    let now = site.clock.elapsed();
    for ((dpu, _), until) in &mut site.world.rollouts.troubles {
        if site.dpus[*dpu].host == at {
            *until = now.min(*until);
        }
    }
    for dpu in site.dpus.iter_mut().filter(|dpu| dpu.host == at) {
        dpu.cut_until = Duration::ZERO;
    }
}

/// Ends the pause that the agents of a host make after a failed trial, unless the change itself is to blame.
pub(super) fn reload_agents(site: &mut Site, at: usize) {
    if site.world.rollouts.has_harmful_change() {
        return;
    }
    for dpu in site.dpus.iter_mut().filter(|dpu| dpu.host == at) {
        dpu.agent.reload();
    }
}

/// A build that reaches no controller has to give way without anybody's help.
pub(super) fn judge_builds(site: &Site) {
    for dpu in &site.dpus {
        if dpu.agent.is_silent() && site.machines.with(&site.hosts[dpu.host].bmc, |machine| machine.on) {
            let build = format!("the build of {}", dpu.name);
            site.suspect(
                Check::Rollout,
                &build,
                SILENT_BUILD_GRACE,
                format!("{build} reaches no controller, and keeps running"),
            );
        }
    }
}

/// Says what keeps a DPU from following the controller, if the world knows of anything.
pub(super) fn obstacle(site: &Site, at: usize) -> Option<&'static str> {
    let lately = site.clock.elapsed().saturating_sub(AFTERMATH);
    let had = |trouble| site.world.rollouts.has_trouble(at, trouble, lately);
    if site.dpus[at].agent.is_silent() {
        Some("its build has reached no controller since its trial")
    } else if had(Trouble::CutOff) {
        Some("it cannot confirm, as it was cut off")
    } else if had(Trouble::RefusesApplies) {
        Some("it cannot confirm, as NVUE has refused to apply")
    } else if !site.machines.with(&site.hosts[site.dpus[at].host].bmc, |machine| machine.on) {
        Some("it cannot confirm, as its host is off")
    } else {
        None
    }
}
