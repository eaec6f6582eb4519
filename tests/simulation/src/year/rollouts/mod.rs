//! Operators roll out settings, templates and builds of the agent, and take them back, while DPUs have troubles.

mod episodes;
mod evidence;
mod orders;
mod status;
mod template_edits;
mod troubles;

use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;

use crate::{
    site::Site,
    world::rollouts::Trouble,
    year::{
        events::{Event, rollouts::RolloutsEvent},
        shown::Shown,
        topic::{Defect, Topic},
    },
};

/// By docs/alerts.md, a DPU is silent after five minutes, and that is not recorded for two minutes after a start.
const SILENCE_GRACE: Duration = Duration::from_secs(7 * 60);

pub(super) struct Rollouts;

#[async_trait(?Send)]
impl Topic for Rollouts {
    fn name(&self) -> &'static str {
        "rollouts"
    }

    fn draw(&self, site: &mut Site) -> Vec<Event> {
        episodes::draw(site)
    }

    async fn tick(&self, site: &mut Site) -> Result<()> {
        troubles::flap_uplinks(site);
        orders::apply_if_due(site).await
    }

    async fn judge(&self, site: &mut Site, _shown: &Shown) -> Result<()> {
        let status = orders::read_status(site).await?;
        troubles::judge_builds(site);
        status::judge(site, &status)
    }

    fn unrest(&self, site: &Site) -> Option<String> {
        // Nothing is under way while an operator holds the site or the rollout.
        if site.controller.store.paused_since().is_some() {
            return None;
        }
        if site.world.rollouts.next_apply.is_some() {
            return Some("the operator's files do not become the active configuration".to_owned());
        }
        let is_moving = site.is_rolling() && site.rollout_state() != "paused";
        is_moving.then(|| format!("a rollout is still {}", site.rollout_state()))
    }

    fn defects(&self, site: &Site, at: usize) -> Vec<Defect> {
        if !site.dpus[at].is_cut_off(site.clock.elapsed()) {
            return Vec::new();
        }
        let text = format!("its DPU reaches no controller{}", site.circumstances(at));
        vec![Defect { kind: "silent DPU", text, grace: SILENCE_GRACE, needs_repair: true }]
    }

    async fn follow_runbook(&self, site: &mut Site, _shown: &Shown, at: usize, alert: &str) -> Result<bool> {
        match alert {
            "HeartbeatTimeout" if site.dpus[at].is_cut_off(site.clock.elapsed()) => troubles::repair(site, at),
            "BgpPeeringTor" => troubles::repair(site, at),
            "NetworkConfig" | "UnexpectedBgpPeer" => {
                troubles::repair(site, at);
                orders::plan_correction(site);
            }
            "BgpPeeringRouteServer" => {
                site.world.rollouts.maintenance_until = Duration::ZERO;
                orders::plan_correction(site);
            }
            "ReleaseHeldUp" => {
                troubles::repair(site, at);
                site.ask_for(at, "retry").await?;
            }
            _ => return Ok(false),
        }
        Ok(true)
    }
}

pub(super) async fn happen(site: &mut Site, event: &RolloutsEvent) -> Result<()> {
    match *event {
        RolloutsEvent::Apply { ref change } => orders::apply_change(site, change).await?,
        RolloutsEvent::Pause => site.pause_rollout().await?,
        RolloutsEvent::Resume => site.resume_rollout().await?,
        RolloutsEvent::Rollback => orders::roll_back(site).await?,
        RolloutsEvent::CutOff { host, secs } => troubles::begin(site, host, Trouble::CutOff, secs)?,
        RolloutsEvent::RefuseApplies { host, secs } => troubles::begin(site, host, Trouble::RefusesApplies, secs)?,
        RolloutsEvent::Flap { host, secs } => troubles::begin(site, host, Trouble::Flaps, secs)?,
        RolloutsEvent::RestartAgent { host } => site.kill_agent(troubles::dpu_of(site, host)?),
        RolloutsEvent::Maintenance { secs } => {
            site.world.rollouts.maintenance_until = site.clock.elapsed() + Duration::from_secs(secs.into());
        }
        RolloutsEvent::TidyUp => {
            for at in 0..site.dpus.len() {
                troubles::repair(site, at);
            }
            site.world.rollouts.maintenance_until = Duration::ZERO;
            orders::plan_correction(site);
        }
    }
    Ok(())
}
