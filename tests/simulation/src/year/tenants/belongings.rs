//! Tenants label their servers, reuse names by mistake, and read their bills and what operators have done. Each is judged at once.

use anyhow::{Context as _, Result};
use proto::{
    site::{Act, CreateVpcRequest, ListActsRequest, site_server::Site as _},
    tenants::{CreateServersRequest, ListUsageRequest, UpdateServerRequest},
};
use tonic::Request;

use super::calls::{as_tenant, ask, ask_in_vain, current};
use crate::{site::Site, violation::Check, world::tenants::Server};

const LABEL: &str = "job";

fn violation(site: &Site, text: &str) {
    site.violation(Check::Belongings, text, text);
}

pub(super) async fn label(site: &mut Site, server: &Server, job: &str) -> Result<()> {
    let labels = [(LABEL.to_owned(), job.to_owned())].into();
    let request = UpdateServerRequest { server: server.id.clone(), labels, ..Default::default() };
    let operators = site.controller.operators.clone();
    let call = operators.update_server(as_tenant(&server.tenant, request));
    if ask(site, &format!("{} is labelled", server.title()), call).await?.is_some()
        && let Some(shown) = current(site, server).await?
        && shown.labels.get(LABEL).is_none_or(|value| value != job)
    {
        violation(site, &format!("{} is shown without its new label", server.title()));
    }
    Ok(())
}

/// The request for the server has other user data than the first, so it only looks like a repeat.
pub(super) async fn reuse_names(site: &mut Site, server: &Server) -> Result<()> {
    if current(site, server).await?.is_none() {
        return Ok(());
    }
    let Server { tenant, name, vpc, .. } = server;
    let operators = site.controller.operators.clone();
    let request =
        CreateServersRequest { name: name.clone(), vpc: vpc.clone(), user_data: "other".into(), ..Default::default() };
    let what = format!("{tenant} asks for another `{name}`");
    ask_in_vain(site, Check::Belongings, &what, operators.create_servers(as_tenant(tenant, request))).await?;
    let request = CreateVpcRequest { name: vpc.clone(), tenant_organization_id: tenant.clone(), ..Default::default() };
    let what = format!("an operator creates another VPC {vpc} for {tenant}");
    ask_in_vain(site, Check::Belongings, &what, operators.create_vpc(Request::new(request))).await
}

/// Each server is shown with the VPC, the group and the partition that its tenant has asked for.
pub(super) fn judge(site: &Site) {
    for server in site.world.tenants.servers.iter().filter(|server| server.is_listed()) {
        let shown = [&server.shown.vpc, &server.shown.security_group, &server.shown.partition];
        let asked = [Some(&server.vpc), server.group.as_ref(), server.partition.as_ref()];
        let asked = asked.map(|name| name.map_or("", String::as_str));
        if shown != asked {
            violation(site, &format!("{} is shown with {shown:?}, but should have {asked:?}", server.title()));
        }
    }
}

/// A server that was just given back is billed from its creation until now (docs/tenants.md).
pub(super) async fn judge_bill(site: &Site, server: &Server) -> Result<()> {
    let created = server.created;
    // The simulation lacks the driver that notices a step of the clock, and a restore loses records.
    if site.clock.jumps() > created.clock_steps || site.world.recovery.replacements > created.replacements {
        return Ok(());
    }
    let request = as_tenant(&server.tenant, ListUsageRequest::default());
    let listed = site.watch(site.controller.operators.list_usage(request)).await.context("listing a tenant's usage")?;
    let record = listed.into_inner().records.into_iter().find(|record| record.instance_id == server.id);
    let seconds = site.clock.elapsed().saturating_sub(created.elapsed).as_secs();
    match record {
        Some(record) if !record.released_at.is_empty() && record.seconds.abs_diff(seconds) <= 1 => site.count("bills"),
        None if seconds == 0 => {}
        other => {
            violation(site, &format!("{} is given back after {seconds} s, and billed as {other:?}", server.title()))
        }
    }
    Ok(())
}

/// The tenant of a host that was just quarantined finds that in its audit events, without the operators' details.
pub(super) async fn judge_event_of_quarantine(site: &Site, at: usize) -> Result<()> {
    let Some(server) = site.world.tenants.on_host(at) else { return Ok(()) };
    if current(site, server).await?.is_none() {
        return Ok(());
    }
    let request = ListActsRequest { kind: "quarantined instance".to_owned(), ..Default::default() };
    let listed = site.watch(site.controller.operators.list_acts(as_tenant(&server.tenant, request))).await;
    let events = listed.context("listing a tenant's audit events")?.into_inner().acts;
    let tells = |event: &Act| event.what.contains(&server.id) && event.host.is_empty() && event.reason.is_empty();
    if events.iter().any(tells) {
        site.count("quarantines shown to tenants");
    } else {
        violation(site, &format!("the quarantine of {} is not in its tenant's audit events", server.title()));
    }
    Ok(())
}
