//! Holds the status of the last rollout against what the DPUs run.

use std::time::Duration;

use anyhow::Result;
use proto::site::Rollout;

use super::{evidence::runs, troubles::obstacle};
use crate::{
    site::Site,
    violation::Check,
    world::{
        fleet_files::Change,
        rollouts::{Order, Origin, Trouble},
    },
};

/// By the manual, a missing confirmation counts after four minutes.
const CONFIRMATION_GRACE: Duration = Duration::from_secs(4 * 60);
/// The manual gives a stage those four minutes, and one in which to stay good. The judge allows three times that.
const STAGE_GRACE: Duration = Duration::from_secs(15 * 60);

pub(super) fn judge(site: &mut Site, status: &Rollout) -> Result<()> {
    if status.state == "running" && site.controller.store.paused_since().is_none() {
        judge_stage(site, status);
    }
    let Some(order) = &site.world.rollouts.order else { return Ok(()) };
    if !order.is_over || order.followers.len() == site.dpus.len() {
        return Ok(());
    }
    judge_blame(site, order, status);
    judge_safeguard(site, order, status);
    let mut followers = Vec::new();
    let mut deviations = Vec::new();
    for at in (0..site.dpus.len()).filter(|at| !order.followers.contains(at)) {
        // The site neither counts nor names the DPUs of a deleted host.
        if site.world.recovery.deleted_hosts.contains(&site.dpus[at].host) {
            continue;
        }
        match deviation(site, at, order, status)? {
            Some(deviation) => deviations.push((at, deviation)),
            None => followers.push(at),
        }
    }
    let Rollout { state, stage, reached_dpus, dpus, .. } = status;
    let counts_too_many = state == "done" && deviations.len() > usize::try_from(dpus.saturating_sub(*reached_dpus))?;
    let said = format!("the status is {state} in stage {stage}, on {reached_dpus} of {dpus} DPUs");
    for (at, deviation) in deviations {
        let name = &site.dpus[at].name;
        let is_named = status.unconfirmed.iter().any(|line| line.split(' ').next() == Some(name.as_str()));
        if counts_too_many || !is_named {
            let text = format!("{said}, but {name} {deviation}: {}", cause(site, at, order, status));
            site.suspect(Check::Rollout, name, CONFIRMATION_GRACE, text);
        }
    }
    if let Some(order) = &mut site.world.rollouts.order {
        order.followers.extend(followers);
    }
    Ok(())
}

/// A running stage has to end, one way or the other, unless it says that it waits for a DPU that is indeed away.
fn judge_stage(site: &Site, status: &Rollout) {
    let is_any_away = (0..site.dpus.len()).any(|at| obstacle(site, at).is_some() || site.is_inherited(at));
    if is_any_away && status.reason.starts_with("no DPU can try it") {
        return;
    }
    let now = site.clock.elapsed();
    let flaps = (0..site.dpus.len()).any(|at| site.world.rollouts.has_trouble(at, Trouble::Flaps, now));
    let circumstances = if flaps { ", while the uplink of a DPU flaps" } else { "" };
    let stage =
        format!("stage {} of rollout {}", status.stage, status.target.as_ref().map_or(0, |target| target.number));
    site.suspect(Check::Rollout, &stage, STAGE_GRACE, format!("{stage} neither ends nor goes back{circumstances}"));
}

/// By docs/rollouts.md, a DPU that was failing already does not count against a rollout.
fn judge_blame(site: &Site, order: &Order, status: &Rollout) {
    let changes_build = status.changes.iter().any(|change| change.starts_with("agent:"));
    if !changes_build && status.reason.contains("cannot run the agent's build") {
        let text = format!("a rollout that changes no build is rolled back for an earlier one: {}", status.reason);
        site.violation(Check::Rollout, &order.began_at, text);
    }
}

/// By docs/rollouts.md, a change that makes DPUs worse is rolled back.
fn judge_safeguard(site: &Site, order: &Order, status: &Rollout) {
    if status.state == "done"
        && order.rollbacks == 0
        && let Some(change) = order.added.iter().find(|change| change.is_plainly_bad())
    {
        site.violation(
            Check::Rollout,
            &order.began_at,
            format!("the rollout of {change} is done, although DPUs got worse"),
        );
    }
}

/// Says how a DPU differs from what the operator may believe after reading the status.
fn deviation(site: &Site, at: usize, order: &Order, status: &Rollout) -> Result<Option<String>> {
    let is_applied = status.state == "done" && order.rollbacks == 0;
    // The operator does not know which settings a start has found, and so believes nothing of the way back.
    if order.origin == Origin::Start && !is_applied {
        return Ok(None);
    }
    let wanted = if is_applied { &order.added } else { &order.removed };
    let unwanted = if is_applied { &order.removed } else { &order.added };
    for change in unwanted {
        if runs(&site.dpus[at], change)? == Some(true) {
            return Ok(Some(format!("still runs {change}")));
        }
    }
    for change in wanted {
        if runs(&site.dpus[at], change)? == Some(false) {
            return Ok(Some(format!("lacks {change}")));
        }
    }
    Ok(None)
}

/// Says how the world has come to a deviation.
fn cause(site: &Site, at: usize, order: &Order, status: &Rollout) -> String {
    let fails_here =
        |change: &Change| matches!(change, Change::Agent(build) if build.flaw_on(site.dpus[at].host + 1).is_some());
    let cause = if order.rollbacks > 1 {
        "a colleague has repeated the rollback"
    } else if order.rollbacks == 1 && status.reason.contains("got worse") {
        "the operator's rollback was itself rolled back, as a DPU got worse"
    } else if let Some(obstacle) = obstacle(site, at) {
        obstacle
    } else if site.is_inherited(at) {
        "it is fenced since a restore"
    } else if site.world.rollouts.files.changes.iter().any(fails_here) {
        "it cannot confirm, as the build fails on it"
    } else {
        "nothing keeps it from following"
    };
    if order.origin == Origin::Start { format!("{cause}; a start has begun this rollout") } else { cause.to_owned() }
}
