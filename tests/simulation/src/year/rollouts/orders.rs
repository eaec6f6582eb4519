//! The operator applies the files, takes changes back, and keeps the files current by what the status says.

use std::{sync::Arc, time::Duration};

use anyhow::{Context as _, Result};
use controller::SiteFile;
use data_encoding::HEXLOWER;
use proto::{
    forge::TemplateSet,
    site::{
        AgentBuildPart, GetRolloutRequest, RevertRolloutRequest, Rollout, RolloutRequest, SteerRolloutRequest,
        site_server::Site as _,
    },
};
use sha2::{Digest as _, Sha256};
use tonic::Request;

use crate::{
    logs::SECRET,
    site::Site,
    world::{
        builds::Build,
        fleet_files::{Change, FleetFiles},
        rollouts::{Order, Origin},
    },
    year_files::SITE,
};

/// The operator tries a refused apply again after this time.
const RETRY: Duration = Duration::from_secs(5 * 60);

/// What has come of `sitectl rollout apply`.
enum Applied {
    Refused,
    Unchanged,
    Begun,
}

/// Reads the status, and takes note of a rollout that has ended, or that nobody has ordered.
pub(super) async fn read_status(site: &mut Site) -> Result<Rollout> {
    let request = Request::new(GetRolloutRequest::default());
    let status = site.watch(site.controller.operators.get_rollout(request)).await?.into_inner();
    let is_rolling = site.is_rolling();
    let world = &mut site.world.rollouts;
    if world.order.as_ref().is_some_and(|order| order.began_at != status.began_at) {
        // Another database has come, so the operator makes sure that it gets the files.
        world.order = None;
        world.next_apply = Some(site.clock.elapsed() + RETRY);
    }
    if !status.began_at.is_empty() && world.seen.insert(status.began_at.clone()) {
        world.order = Some(Order {
            began_at: status.began_at.clone(),
            former: world.files.clone(),
            added: world.files.changes.iter().filter(|change| change.is_setting()).cloned().collect(),
            origin: Origin::Start,
            ..Order::default()
        });
    }
    if let Some(order) = &mut world.order
        && !is_rolling
        && !order.is_over
    {
        order.is_over = true;
        if status.state == "rolled_back" {
            let former = order.former.clone();
            keep_files(site, former)?;
        }
    }
    Ok(status)
}

fn site_file(files: &FleetFiles) -> String {
    files.site_file(SITE).replace("SECRET", &testbed::marked_password(SECRET))
}

/// Makes these the operator's files. The controller reads the site file at its next start.
fn keep_files(site: &mut Site, files: FleetFiles) -> Result<()> {
    let (network, _) = SiteFile::parse_network_and_servers("site.yaml", &site_file(&files))?;
    site.network = Arc::new(network.context("the site file has no network")?);
    site.world.rollouts.files = files;
    Ok(())
}

pub(super) async fn apply_change(site: &mut Site, change: &Change) -> Result<()> {
    if site.controller.database.is_killed() {
        return Ok(());
    }
    read_status(site).await?;
    let files = site.world.rollouts.files.with(change);
    apply(site, files, Origin::Change).await.map(drop)
}

async fn apply(site: &mut Site, files: FleetFiles, origin: Origin) -> Result<Applied> {
    let request = Request::new(request_for(site, &files).await?);
    let operators = site.controller.operators.clone();
    let answer = site.call(operators.start_rollout(request)).await?;
    let Some(status) = site.answered("an operator applies the files", answer)? else {
        site.count("rollouts refused");
        return Ok(Applied::Refused);
    };
    let world = &mut site.world.rollouts;
    if status.began_at.is_empty() || !world.seen.insert(status.began_at.clone()) {
        keep_files(site, files)?;
        return Ok(Applied::Unchanged);
    }
    world.order = Some(Order {
        began_at: status.began_at,
        origin,
        added: files.beyond(&world.files),
        removed: world.files.beyond(&files),
        former: world.files.clone(),
        ..Order::default()
    });
    site.say("a rollout begins", &status.changes.join("; "));
    keep_files(site, files)?;
    Ok(Applied::Begun)
}

async fn request_for(site: &mut Site, files: &FleetFiles) -> Result<RolloutRequest> {
    let mut templates = TemplateSet::default();
    let mut agent_sha256 = String::new();
    for change in &files.changes {
        match change {
            Change::Template(edit) => templates.files.push(edit.edited_file()?),
            Change::Agent(build) => agent_sha256 = upload(site, build).await?,
            Change::DenyPrefix { .. } | Change::Override { .. } | Change::RouteServer { .. } | Change::WrongAsn => {}
        }
    }
    Ok(RolloutRequest {
        site_file: Some(site_file(files)),
        templates: Some(templates),
        agent_sha256: Some(agent_sha256),
        // These changes open only what an earlier one has closed.
        allow_openings: true,
        ..RolloutRequest::default()
    })
}

/// Uploads a build, and returns its digest.
async fn upload(site: &mut Site, build: &Build) -> Result<String> {
    let content = build.content()?;
    let sha256 = HEXLOWER.encode(&Sha256::digest(&content));
    let part = AgentBuildPart { sha256: sha256.clone(), part: 0, parts: 1, content };
    let operators = site.controller.operators.clone();
    site.request("the upload of a build", operators.upload_agent_build(Request::new(part))).await?;
    Ok(sha256)
}

pub(super) async fn roll_back(site: &mut Site) -> Result<()> {
    if site.controller.database.is_killed() {
        return Ok(());
    }
    read_status(site).await?;
    let Some(mut order) = site.world.rollouts.order.clone().filter(|order| order.origin == Origin::Change) else {
        return Ok(());
    };
    let request = Request::new(RevertRolloutRequest { allow_openings: true, ..RevertRolloutRequest::default() });
    let operators = site.controller.operators.clone();
    let answer = site.call(operators.revert_rollout(request)).await?;
    let Some(status) = site.answered("an operator asks for a rollback", answer)? else { return Ok(()) };
    site.say(&format!("the rollback is accepted, and the status is {}", status.state), "");
    site.world.rollouts.seen.insert(status.began_at.clone());
    order.began_at = status.began_at;
    order.rollbacks += 1;
    order.is_over = false;
    order.followers.clear();
    keep_files(site, order.former.clone())?;
    site.world.rollouts.order = Some(order);
    Ok(())
}

/// The operator sets out to roll out the files without their mistakes.
pub(super) fn plan_correction(site: &mut Site) {
    site.world.rollouts.next_apply = Some(site.clock.elapsed());
}

/// Applies the corrected files, once the site takes a rollout.
pub(super) async fn apply_if_due(site: &mut Site) -> Result<()> {
    let now = site.clock.elapsed();
    if site.world.rollouts.next_apply.is_none_or(|due| now < due) || site.controller.database.is_killed() {
        return Ok(());
    }
    if site.controller.store.paused_since().is_some() {
        site.world.rollouts.next_apply = Some(now + RETRY);
        return Ok(());
    }
    if site.is_rolling() {
        return site.resume_rollout().await;
    }
    read_status(site).await?;
    let mut files = site.world.rollouts.files.clone();
    files.changes.retain(Change::is_sound);
    site.world.rollouts.next_apply = match apply(site, files, Origin::Correction).await? {
        Applied::Unchanged => None,
        Applied::Begun | Applied::Refused => Some(now + RETRY),
    };
    Ok(())
}

/// Nobody leaves a rollout paused for long.
pub(super) async fn resume_if_due(site: &mut Site) -> Result<()> {
    if site.controller.database.is_killed() || site.rollout_state() != "paused" {
        site.world.rollouts.paused_since = None;
        return Ok(());
    }
    let now = site.clock.elapsed();
    if now < *site.world.rollouts.paused_since.get_or_insert(now) + RETRY {
        return Ok(());
    }
    site.world.rollouts.paused_since = None;
    site.resume_rollout().await
}

pub(super) async fn hurry(site: &mut Site) -> Result<()> {
    if site.controller.database.is_killed() || site.world.rollouts.has_harmful_change() {
        return Ok(());
    }
    let request = Request::new(SteerRolloutRequest { racks: Vec::new(), at_once: true });
    let operators = site.controller.operators.clone();
    site.request("the rollout goes to all DPUs at once", operators.steer_rollout(request)).await
}
