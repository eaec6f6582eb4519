//! An operator edits the rules carelessly, and applies them with their invariants. Tenants come and go under them, until
//! the edits are taken back. An edit that does not fit the pack changes nothing, or is refused.

mod calls_home;
mod kinds;
mod proofs;
mod runbook;

use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;
use fastrand::Rng;
use proto::site::{LabelHostRequest, site_server::Site as _};
use tonic::Request;

use crate::{
    edits::Edited,
    site::Site,
    year::{
        events::rule_edits::RuleEditsEvent,
        scene::{Kind, Trouble},
        shown::Shown,
        topic::Topic,
    },
};

/// The operator takes edits back after this time at the latest, as a site may never come to rest under them.
const UNNOTICED: Duration = Duration::from_secs(25 * 60);
/// The operator notices at once if hosts go round in circles, and have made so many wrong moves.
const UNNOTICED_MOVES: u32 = 100;

pub(super) struct RuleEdits;

#[async_trait(?Send)]
impl Topic for RuleEdits {
    fn name(&self) -> &'static str {
        "rule_edits"
    }

    fn troubles(&self) -> &'static [Kind<Trouble>] {
        kinds::TROUBLES
    }

    async fn tick(&self, site: &mut Site) -> Result<()> {
        if site.controller.database.is_killed() || site.controller.store.paused_since().is_some() {
            return Ok(());
        }
        if !site.has_edited_rules() {
            return runbook::look_after_hosts(site).await;
        }
        let edits = &site.world.rule_edits;
        if site.clock.elapsed() >= edits.noticed_at || edits.wrong_move_count > UNNOTICED_MOVES {
            take_back(site).await?;
        }
        Ok(())
    }

    async fn judge(&self, site: &mut Site, _shown: &Shown) -> Result<()> {
        calls_home::judge(site);
        proofs::judge(site);
        Ok(())
    }

    fn unrest(&self, site: &Site) -> Option<String> {
        let at = site.world.rule_edits.lost_hosts.first()?;
        Some(format!("{} cannot be added again", site.hosts[*at].name))
    }
}

pub(super) async fn happen(site: &mut Site, event: &RuleEditsEvent) -> Result<()> {
    match event {
        RuleEditsEvent::TakeBack => take_back(site).await,
        _ if site.controller.database.is_killed() => Ok(()),
        RuleEditsEvent::AddLine { line, ran_before } => edit(site, *ran_before, |pack| pack.add_line(line)).await,
        RuleEditsEvent::Slip { seed } => edit(site, false, |pack| pack.slip(&mut Rng::with_seed((*seed).into()))).await,
        RuleEditsEvent::Label { key, hosts } => label(site, key, hosts).await,
    }
}

async fn edit(site: &mut Site, ran_before: bool, change: impl FnOnce(&mut Edited)) -> Result<()> {
    let files = site.world.rule_edits.files.as_ref().unwrap_or(&site.setup.packs[0].files).clone();
    let mut edited = Edited { files, mistakes: Vec::new() };
    change(&mut edited);
    let Some(mistake) = edited.mistakes.first() else { return Ok(()) };
    site.say(&format!("an operator writes: {mistake}"), "");
    if ran_before {
        site.world.rule_edits.has_run_unproved_pack = true;
        site.record_as_run_before(&edited.files).await;
    }
    if site.apply_edited(&edited.files).await? {
        site.world.rule_edits.files = Some(edited.files);
        site.world.rule_edits.noticed_at = site.clock.elapsed() + UNNOTICED;
    }
    Ok(())
}

/// If the controller cannot take the rollback now, a later tick repeats it.
async fn take_back(site: &mut Site) -> Result<()> {
    site.world.rule_edits.files = None;
    site.world.rule_edits.wrong_move_count = 0;
    site.world.rule_edits.noticed_at = site.clock.elapsed();
    if site.has_edited_rules() && !site.controller.database.is_killed() {
        site.roll_rules_back().await?;
    }
    Ok(())
}

async fn label(site: &mut Site, key: &str, numbers: &[usize]) -> Result<()> {
    for at in 0..site.hosts.len() {
        let value = if numbers.contains(&(at + 1)) { "yes" } else { "no" };
        let set = [(key.to_owned(), value.to_owned())].into();
        let request = Request::new(LabelHostRequest { host: site.hosts[at].name.clone(), set, remove: Vec::new() });
        let answer = site.watch(site.controller.operators.label_host(request)).await;
        site.answered(&format!("an operator labels {}", site.hosts[at].name), answer)?;
    }
    Ok(())
}
