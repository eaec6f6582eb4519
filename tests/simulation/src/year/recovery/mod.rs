//! The controller restarts, its clock steps, and its database goes back to a backup. What has to hold then is what always
//! has to: see `isolation`, `judge` and `records`.

mod draw;
mod runbook;

use std::{fs, time::Duration};

use anyhow::{Context as _, Result};
use async_trait::async_trait;

use crate::{
    backups::WayBack,
    site::Site,
    year::{
        events::{Event, recovery::RecoveryEvent},
        shown::Shown,
        tenants,
        topic::{Defect, Topic},
    },
};

/// After a restore, only a host's DPU knows of its tenant. docs/backup.md allows a minute for the DPUs' reports.
const REPORT_TIME: Duration = Duration::from_secs(60);

pub(super) struct Recovery;

#[async_trait(?Send)]
impl Topic for Recovery {
    fn name(&self) -> &'static str {
        "recovery"
    }

    fn draw(&self, site: &mut Site) -> Vec<Event> {
        draw::episode(&mut site.rng, site.hosts.len())
    }

    async fn tick(&self, site: &mut Site) -> Result<()> {
        if site.controller.database.is_killed() { Ok(()) } else { runbook::look_after_site(site).await }
    }

    fn unrest(&self, site: &Site) -> Option<String> {
        if site.controller.store.paused_since().is_some() {
            return Some("the site stays paused after a restore".to_owned());
        }
        let dpu = site.world.recovery.inherited_dpus.iter().find(|dpu| runbook::should_report(site, **dpu))?;
        Some(format!("{} still runs what a lost database gave it", site.dpus[*dpu].name))
    }

    fn defects(&self, site: &Site, at: usize) -> Vec<Defect> {
        let Some(owner) = &site.hosts[at].disk else { return Vec::new() };
        vec![Defect {
            kind: "is not wiped",
            text: format!("it is not wiped, and has data of {owner}{}", site.circumstances(at)),
            grace: if site.has_inherited_dpu(at) { REPORT_TIME } else { Duration::ZERO },
            needs_repair: false,
        }]
    }

    async fn follow_runbook(&self, site: &mut Site, _shown: &Shown, at: usize, alert: &str) -> Result<bool> {
        if alert != "NeverGivenVersion" {
            return Ok(false);
        }
        runbook::decide_about_host(site, at).await?;
        Ok(true)
    }
}

pub(super) async fn happen(site: &mut Site, event: &RecoveryEvent) -> Result<()> {
    match *event {
        RecoveryEvent::Restart => kill_controller(site, Duration::ZERO),
        RecoveryEvent::Outage { seconds } => kill_controller(site, Duration::from_secs(seconds.into())),
        RecoveryEvent::StepClock { seconds } => {
            site.clock.jump(seconds);
            // docs/bmcs.md states that an unanswered restart is misjudged if the time of a BMC's last reset is wrong.
            site.machines.forget_resets();
        }
        _ if site.controller.database.is_killed() => {}
        RecoveryEvent::BackUp => back_up(site).await?,
        RecoveryEvent::Restore => go_back(site, WayBack::Restore).await?,
        RecoveryEvent::CopyBack => go_back(site, WayBack::Copy).await?,
        RecoveryEvent::Resume { force } => site.resume_site(force).await?,
        RecoveryEvent::Recover => runbook::decide_about_all_hosts(site).await?,
        RecoveryEvent::DeleteHost { host } => {
            let at = index_of(site, host)?;
            if site.truth.host(&site.hosts[at].id).is_some_and(|record| record.instance.is_none()) {
                site.ask_for(at, "force_delete").await?;
            }
        }
        RecoveryEvent::AddHost { host } => site.add_again(index_of(site, host)?).await?,
    }
    Ok(())
}

fn index_of(site: &Site, host: usize) -> Result<usize> {
    host.checked_sub(1).filter(|at| *at < site.hosts.len()).with_context(|| format!("there is no host-{host}"))
}

fn kill_controller(site: &mut Site, outage: Duration) {
    site.controller.database.kill();
    site.down_until = site.clock.elapsed() + outage;
}

async fn back_up(site: &mut Site) -> Result<()> {
    let dir = site.storage.dir().join("backup");
    if dir.exists() {
        fs::remove_dir_all(&dir)?;
    }
    controller::store::back_up(&site.storage.config()?, &dir).await.context("making a backup")?;
    site.world.recovery.backup = Some(dir);
    Ok(())
}

async fn go_back(site: &mut Site, way: WayBack) -> Result<()> {
    let Some(backup) = site.world.recovery.backup.take() else { return Ok(()) };
    site.go_back_to(&backup, way).await?;
    site.world.recovery.next_look = site.clock.elapsed() + runbook::DELAY;
    tenants::after_restore(site).await
}
