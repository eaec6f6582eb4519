//! Operators roll out settings, templates and builds of the agent, and take them back, while DPUs have troubles.

mod evidence;
mod kinds;
mod orders;
mod status;
mod template_edits;
mod troubles;

use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;

pub(super) use self::troubles::has_obstacle;
use crate::{
    site::Site,
    world::rollouts::Trouble as DpuTrouble,
    year::{
        events::rollouts::RolloutsEvent,
        scene::{Kind, Request, Trouble},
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

    fn troubles(&self) -> &'static [Kind<Trouble>] {
        kinds::TROUBLES
    }

    fn requests(&self) -> &'static [Kind<Request>] {
        kinds::REQUESTS
    }

    async fn tick(&self, site: &mut Site) -> Result<()> {
        troubles::flap_uplinks(site);
        orders::resume_if_due(site).await?;
        orders::apply_if_due(site).await
    }

    async fn judge(&self, site: &mut Site, _shown: &Shown) -> Result<()> {
        let status = orders::read_status(site).await?;
        troubles::judge_builds(site);
        status::judge(site, &status)
    }

    fn unrest(&self, site: &Site) -> Option<String> {
        // Nothing is under way while an operator holds the site.
        if site.controller.store.paused_since().is_some() {
            return None;
        }
        if site.world.rollouts.next_apply.is_some() {
            return Some("the operator's files do not become the active configuration".to_owned());
        }
        site.is_rolling().then(|| format!("a rollout is still {}", site.rollout_state()))
    }

    fn defects(&self, site: &Site, at: usize) -> Vec<Defect> {
        if !troubles::is_cut_off(site, at) {
            return Vec::new();
        }
        let text = format!("its DPU reaches no controller{}", site.circumstances(at));
        vec![Defect { kind: "silent DPU", text, grace: SILENCE_GRACE, needs_repair: true }]
    }

    async fn follow_runbook(&self, site: &mut Site, _shown: &Shown, at: usize, alert: &str) -> Result<bool> {
        match alert {
            "HeartbeatTimeout" if troubles::is_cut_off(site, at) => troubles::repair(site, at),
            "BgpPeeringTor" | "NetworkConfig" | "UnexpectedBgpPeer" => {
                troubles::repair(site, at);
                orders::plan_correction(site);
                if alert == "NetworkConfig" {
                    troubles::reload_agents(site, at);
                }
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
        RolloutsEvent::Hurry => orders::hurry(site).await?,
        RolloutsEvent::Rollback => orders::roll_back(site).await?,
        RolloutsEvent::CutOff { host, secs, last_dpu } => {
            troubles::begin(site, troubles::dpu_of(site, host, last_dpu)?, DpuTrouble::CutOff, secs)
        }
        RolloutsEvent::RefuseApplies { host, secs, last_dpu } => {
            troubles::begin(site, troubles::dpu_of(site, host, last_dpu)?, DpuTrouble::RefusesApplies, secs)
        }
        RolloutsEvent::Flap { host, secs } => {
            troubles::begin(site, troubles::dpu_of(site, host, false)?, DpuTrouble::Flaps, secs)
        }
        RolloutsEvent::RestartAgent { host } => site.kill_agent(troubles::dpu_of(site, host, false)?),
        RolloutsEvent::RestartHbn { host, forgets } => {
            troubles::restart_hbn(site, troubles::dpu_of(site, host, false)?, forgets)
        }
        RolloutsEvent::Repair { host } => troubles::repair(site, host - 1),
        RolloutsEvent::Maintenance { secs } => {
            site.world.rollouts.maintenance_until = site.clock.elapsed() + Duration::from_secs(secs.into());
        }
        RolloutsEvent::TidyUp => {
            for at in 0..site.hosts.len() {
                troubles::repair(site, at);
            }
            site.world.rollouts.maintenance_until = Duration::ZERO;
            orders::plan_correction(site);
        }
    }
    Ok(())
}
