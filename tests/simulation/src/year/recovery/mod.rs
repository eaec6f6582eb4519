//! The controller restarts, its clock steps, and its database goes back to a backup. What has to hold then is what always
//! has to: see `isolation`, `judge` and `records`.

mod kinds;
mod runbook;

use std::{fs, time::Duration};

use anyhow::{Context as _, Result, ensure};
use async_trait::async_trait;

use crate::{
    backups::WayBack,
    bmc::Machine,
    machines::System,
    site::Site,
    year::{
        events::recovery::RecoveryEvent,
        scene::{Kind, Request, Trouble},
        shown::Shown,
        tenants,
        topic::{Defect, Topic},
    },
};

/// After a restore, only a host's DPU knows of its tenant. docs/recovery.md allows a minute for the DPUs' reports.
const REPORT_TIME: Duration = Duration::from_secs(60);

pub(super) struct Recovery;

#[async_trait(?Send)]
impl Topic for Recovery {
    fn name(&self) -> &'static str {
        "recovery"
    }

    async fn after_restore(&self, site: &mut Site) -> Result<()> {
        site.world.recovery.next_look = site.clock.elapsed() + runbook::DELAY;
        site.world.recovery.used_hosts.clear();
        Ok(())
    }

    fn troubles(&self) -> &'static [Kind<Trouble>] {
        kinds::TROUBLES
    }

    fn requests(&self) -> &'static [Kind<Request>] {
        kinds::REQUESTS
    }

    async fn tick(&self, site: &mut Site) -> Result<()> {
        if site.controller.database.is_killed() { Ok(()) } else { runbook::look_after_site(site).await }
    }

    /// These checks run at each change of a DPU. Repeating them in each round makes what lasts count once.
    async fn judge(&self, site: &mut Site, _shown: &Shown) -> Result<()> {
        if !site.world.recovery.inherited_dpus.is_empty() {
            site.judge_tenant_ports();
            site.judge_dpu_numbers();
        }
        Ok(())
    }

    fn unrest(&self, site: &Site) -> Option<String> {
        if site.controller.store.paused_since().is_some() {
            return Some("the site stays paused after a restore".to_owned());
        }
        if let Some(at) = runbook::held_hand_overs(site).first() {
            return Some(format!("the hand-over of {} stays in doubt", site.hosts[*at].name));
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

/// Carries out an event. If the database goes back, each of `topics` forgets what that has lost.
pub(super) async fn happen(site: &mut Site, event: &RecoveryEvent, topics: &[&dyn Topic]) -> Result<()> {
    match *event {
        RecoveryEvent::AddHostAgain { host } => {
            site.world.recovery.deleted_hosts.remove(&(host - 1));
            site.world.rule_edits.lost_hosts.insert(host - 1);
        }
        RecoveryEvent::Restart => kill_controller(site, Duration::ZERO),
        RecoveryEvent::Outage { seconds } => kill_controller(site, Duration::from_secs(seconds.into())),
        RecoveryEvent::StepClock { seconds } => {
            site.clock.jump(seconds);
            // docs/bmcs.md states that an unanswered restart is misjudged if the time of a BMC's last reset is wrong.
            site.machines.forget_resets();
        }
        _ if site.controller.database.is_killed() => {}
        RecoveryEvent::DeleteHost { host } => delete_host(site, host - 1).await?,
        RecoveryEvent::BackUp => back_up(site).await?,
        RecoveryEvent::Restore => go_back(site, WayBack::Restore, topics).await?,
        RecoveryEvent::CopyBack => go_back(site, WayBack::Copy, topics).await?,
        RecoveryEvent::Resume { force } => site.resume_site(force).await?,
        RecoveryEvent::Adopt { expected } => {
            site.world.recovery.adopts = true;
            let adopted = runbook::adopt_running_instances(site).await?;
            ensure!(expected.is_none_or(|expected| expected == adopted), "{adopted} instances are adopted");
        }
        RecoveryEvent::Recover => runbook::decide_about_all_hosts(site).await?,
        RecoveryEvent::LoseDatabase { ref hosts } => lose_database(site, hosts, topics).await?,
    }
    Ok(())
}

fn kill_controller(site: &mut Site, outage: Duration) {
    site.controller.database.kill();
    site.down_until = site.clock.elapsed() + outage;
}

async fn delete_host(site: &mut Site, at: usize) -> Result<()> {
    if site.hosts[at].disk.is_none() && !site.is_held(at) && Shown::read(site).await?.is_on_offer(at) {
        site.ask_for(at, "force_delete").await?;
        site.world.recovery.deleted_hosts.insert(at);
        site.world.fabric.subnet.forget_inventory(at);
    } else {
        site.say(&format!("{} is not deleted, since it is not on offer", site.hosts[at].name), "");
    }
    Ok(())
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

async fn go_back(site: &mut Site, way: WayBack, topics: &[&dyn Topic]) -> Result<()> {
    let Some(backup) = site.world.recovery.backup.take() else { return Ok(()) };
    site.go_back_to(&backup, way).await?;
    tell_topics(site, topics).await
}

async fn tell_topics(site: &mut Site, topics: &[&dyn Topic]) -> Result<()> {
    for topic in topics {
        topic.after_restore(site).await?;
    }
    Ok(())
}

async fn lose_database(site: &mut Site, hosts: &[usize], topics: &[&dyn Topic]) -> Result<()> {
    site.lose_database().await?;
    // The hosts come back with the passwords of the site file, not with those that the controller had changed.
    for bmc in site.hosts.iter().map(|host| &host.bmc).chain(site.dpus.iter().map(|dpu| &dpu.bmc)) {
        site.machines.with(bmc, Machine::reset_passwords);
    }
    for host in hosts {
        let spec = host.checked_sub(1).and_then(|at| site.specs.get(at)).cloned();
        let spec = spec.with_context(|| format!("there is no host-{host}"))?;
        site.add_sheet(&format!("{} is added again", spec.name), vec![spec]).await?;
    }
    // An image makes itself known to a database only when it boots.
    for host in site.hosts.iter().filter(|host| host.system == System::Discovery) {
        site.machines.with(&host.bmc, Machine::restart_itself);
    }
    tenants::Tenants.found(site).await?;
    tell_topics(site, topics).await
}
