//! What an operator does for tenants and against them: accounts, quarantines, and repairs of what they report.

use anyhow::{Context as _, Result};
use app::ops::{Caller, Role};
use proto::{
    forge::{
        ClearManagedHostQuarantineStateRequest, GetManagedHostQuarantineStateRequest, ManagedHostQuarantineState,
        RemoveMachineHealthReportRequest, SetManagedHostQuarantineStateRequest, forge_server::Forge as _,
    },
    site::site_server::Site as _,
    tenants::{CreateTenantRequest, Image},
};
use store::Author;
use tonic::Request;

use super::{belongings, calls::ask, ready::ORDER_GRACE};
use crate::{logs::SECRET, site::Site, tenants::TENANTS, violation::Check, year::rollouts::has_obstacle};

/// The site offers all tenants an image with this name.
pub(super) const IMAGE: &str = "debian";
/// The address blocks, in the order of the tenants.
pub(super) const BLOCKS: [&str; 3] = ["10.20.0.0/20", "10.20.16.0/20", "10.20.32.0/20"];
const QUARANTINE_REASON: &str = "abuse";

pub(super) async fn admit_tenants(site: &Site) -> Result<()> {
    let operators = &site.controller.operators;
    for (name, block) in TENANTS.into_iter().zip(BLOCKS) {
        let routing_profile = if name == "cyan" { "customers" } else { "" }.to_owned();
        let tenant = CreateTenantRequest {
            routing_profile,
            name: name.into(),
            blocks: vec![block.into()],
            public_address_quota: 2,
            ..Default::default()
        };
        operators.create_tenant(Request::new(tenant)).await.context("creating a tenant")?;
    }
    let url = format!("http://user:{SECRET}@192.0.2.1/disk.qcow2");
    let image = Image { name: IMAGE.to_owned(), url, sha256: "a".repeat(64), ..Default::default() };
    operators.put_image(Request::new(image)).await.context("storing the site's image").map(drop)
}

pub(super) async fn quarantine(site: &mut Site, at: usize) -> Result<()> {
    let state = ManagedHostQuarantineState { reason: Some(QUARANTINE_REASON.to_owned()), ..Default::default() };
    let machine_id = Some((&site.hosts[at].id).into());
    let mut request = Request::new(SetManagedHostQuarantineStateRequest { machine_id, quarantine_state: Some(state) });
    // Only a call with an author leaves audit events.
    let author = Author { name: "ada".to_owned(), reason: "a complaint".to_owned(), ..Author::default() };
    request.extensions_mut().insert(Caller::new(Role::Operator, Some(author)));
    let what = format!("an operator quarantines {}", site.hosts[at].name);
    let forge = site.controller.forge.clone();
    let Some(answer) = ask(site, &what, forge.set_managed_host_quarantine_state(request)).await? else { return Ok(()) };
    site.world.tenants.quarantined.insert(at);
    site.count("hosts quarantined");
    if answer.prior_quarantine_state.is_none() {
        belongings::judge_event_of_quarantine(site, at).await?;
    }
    Ok(())
}

pub(super) async fn end_quarantine(site: &mut Site, at: usize) -> Result<()> {
    site.hosts[at].may_leave_quarantine = true;
    let request = ClearManagedHostQuarantineStateRequest { machine_id: Some((&site.hosts[at].id).into()) };
    let what = format!("an operator ends the quarantine of {}", site.hosts[at].name);
    let forge = site.controller.forge.clone();
    if ask(site, &what, forge.clear_managed_host_quarantine_state(Request::new(request))).await?.is_some() {
        site.world.tenants.quarantined.remove(&at);
    }
    Ok(())
}

/// The DPUs of a quarantined host block it, unless something keeps them from hearing of that.
pub(super) fn judge_quarantines(site: &Site) {
    for at in site.world.tenants.quarantined.iter().filter(|at| !has_obstacle(site, **at) && !site.is_held(**at)) {
        for dpu in site.dpus.iter().filter(|dpu| dpu.host == *at && !dpu.hbn.planes().all(|plane| plane.blocks())) {
            let text = format!("{} lets its quarantined host out", dpu.name);
            site.suspect(Check::Order, &text, ORDER_GRACE, &text);
        }
    }
}

/// The operator reads which hosts are quarantined, and leaves it at that. The site ends its own quarantines by itself.
pub(super) async fn read_quarantines_back(site: &mut Site) {
    site.world.tenants.quarantined.clear();
    for at in 0..site.hosts.len() {
        let request = GetManagedHostQuarantineStateRequest { machine_id: Some((&site.hosts[at].id).into()) };
        let answer = site.watch(site.controller.forge.get_managed_host_quarantine_state(Request::new(request))).await;
        let reason = answer.ok().and_then(|answer| answer.into_inner().quarantine_state?.reason);
        if reason.as_deref() == Some(QUARANTINE_REASON) {
            site.world.tenants.quarantined.insert(at);
        }
    }
}

/// Follows the runbook of `TenantReportedIssue`.
pub(super) async fn repair_reported_fault(site: &mut Site, at: usize) -> Result<()> {
    site.world.tenants.reported_broken.remove(&at);
    let machine_id = Some((&site.hosts[at].id).into());
    let request = RemoveMachineHealthReportRequest { machine_id, source: "tenant-reported-issue".to_owned() };
    let what = format!("an operator has repaired what a tenant reported of {}", site.hosts[at].name);
    let forge = site.controller.forge.clone();
    ask(site, &what, forge.remove_machine_health_report(Request::new(request))).await.map(drop)
}
