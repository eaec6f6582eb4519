//! Begins and ends the troubles of single DPUs, and names them for the judge.

use std::time::Duration;

use anyhow::{Result, ensure};

use crate::{site::Site, violation::Check, world::rollouts::Trouble};

/// A flapping uplink is down for this long, and then up for as long.
const FLAP: Duration = Duration::from_secs(40);
/// A trouble still explains a DPU's lag this long after its end: that is the agent's longest backoff and two passes.
const AFTERMATH: Duration = Duration::from_secs(180);
/// By docs/rollouts.md, a silent build gives way after three minutes. Each restart begins them anew.
const SILENT_BUILD_GRACE: Duration = Duration::from_secs(15 * 60);

/// Returns the index of the DPU of the host with this number.
pub(super) fn dpu_of(site: &Site, host: usize) -> Result<usize> {
    ensure!((1..=site.dpus.len()).contains(&host), "there is no host {host}");
    Ok(host - 1)
}

pub(super) fn begin(site: &mut Site, host: usize, trouble: Trouble, secs: u32) -> Result<()> {
    let at = dpu_of(site, host)?;
    let until = site.clock.elapsed() + Duration::from_secs(secs.into());
    site.world.rollouts.troubles.insert((at, trouble), until);
    if trouble == Trouble::CutOff {
        site.dpus[at].cut_until = until;
    }
    Ok(())
}

pub(super) fn flap_uplinks(site: &mut Site) {
    let now = site.clock.elapsed();
    for (at, dpu) in site.dpus.iter_mut().enumerate() {
        if site.world.rollouts.has_trouble(at, Trouble::Flaps, now) && now >= dpu.hbn.down_until[0] + FLAP {
            dpu.hbn.down_until[0] = now + FLAP;
        }
    }
}

/// Somebody checks a DPU's cables, logs in, and mends what is wrong there.
pub(super) fn repair(site: &mut Site, at: usize) {
    let now = site.clock.elapsed();
    for ((dpu, _), until) in &mut site.world.rollouts.troubles {
        if *dpu == at {
            *until = now.min(*until);
        }
    }
    site.dpus[at].cut_until = Duration::ZERO;
}

/// A build that reaches no controller has to give way without anybody's help.
pub(super) fn judge_builds(site: &Site) {
    for (at, dpu) in site.dpus.iter().enumerate() {
        if dpu.agent.is_silent() && site.machines.with(&site.hosts[at].bmc, |machine| machine.on) {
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
    } else if !site.machines.with(&site.hosts[at].bmc, |machine| machine.on) {
        Some("it cannot confirm, as its host is off")
    } else {
        None
    }
}
