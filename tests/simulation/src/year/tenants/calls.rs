//! How tenants call the site, and what they see of their servers.

use std::time::Duration;

use anyhow::{Context as _, Result};
use app::ops::{Caller, Role};
use proto::{
    site::site_server::Site as _,
    tenants::{ListServersRequest, Server, ServerRef},
};
use tonic::{Code, Request, Response, Status};

use crate::{carelessness::Rental, site::Site, tenants::TENANTS, violation::Check, world::tenants};

/// Tenants look after each commit, and at least this often, because silence changes what they are shown.
pub(super) const LOOK_PERIOD: Duration = Duration::from_secs(60);

/// Gives a request the role that the gatekeeper gives to a tenant's token.
pub(in crate::year) fn as_tenant<T>(tenant: &str, message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.extensions_mut().insert(Caller::new(Role::OfTenant(tenant.into()), None));
    request
}

/// Makes a call. Returns `None` if it is refused, or if the controller is down.
pub(in crate::year) async fn ask<T>(
    site: &mut Site,
    what: &str,
    call: impl Future<Output = Result<Response<T>, Status>>,
) -> Result<Option<T>> {
    if site.controller.database.is_killed() {
        site.say(&format!("{what}, but the controller is down"), "");
        return Ok(None);
    }
    site.was_operated = true;
    site.world.tenants.requests += 1;
    let answer = site.call(call).await?;
    site.answered(what, answer)
}

/// Makes a call that the site has to refuse.
pub(super) async fn ask_in_vain<T>(
    site: &mut Site,
    check: Check,
    what: &str,
    call: impl Future<Output = Result<Response<T>, Status>>,
) -> Result<()> {
    // Nobody wants this request to get through, so it is neither repeated at rest nor listed as never accepted.
    let answers = site.answers.take();
    // The calls are large, and many stand in one function.
    let answer = ask(site, what, Box::pin(call)).await?;
    site.answers.replace(answers);
    if answer.is_some() {
        site.violation(check, what, format!("{what}, and is not refused"));
    }
    site.count("requests that have to be refused");
    Ok(())
}

/// Returns a server as its tenant sees it now. Returns `None` if the controller is down, or has lost or ended it.
pub(super) async fn current(site: &Site, server: &tenants::Server) -> Result<Option<Server>> {
    if site.controller.database.is_killed() {
        return Ok(None);
    }
    let request = as_tenant(&server.tenant, ServerRef { server: server.id.clone(), ..Default::default() });
    match site.watch(site.controller.operators.get_server(request)).await {
        Ok(shown) => Ok(Some(shown.into_inner()).filter(|shown| !shown.state.starts_with("terminat"))),
        Err(status) if status.code() == Code::NotFound => Ok(None),
        Err(status) => Err(status).with_context(|| format!("reading {}", server.title())),
    }
}

pub(super) fn rental<'s>(site: &'s mut Site, id: &str) -> Option<&'s mut Rental> {
    site.careless.as_mut()?.rentals.get_mut(id)
}

/// Returns every server as its own tenant is shown it.
pub(super) async fn list_servers(site: &Site) -> Result<Vec<Server>> {
    let mut servers = Vec::new();
    for tenant in TENANTS {
        let call = site.controller.operators.list_servers(as_tenant(tenant, ListServersRequest::default()));
        let listed = site.watch(call).await.with_context(|| format!("listing the servers of {tenant}"))?;
        for server in listed.into_inner().servers {
            if server.tenant != tenant {
                let text = format!("{tenant} is shown {} of {}", server.name, server.tenant);
                site.violation(Check::Isolation, &text, &text);
            }
            servers.push(server);
        }
    }
    Ok(servers)
}

/// Brings each server's `shown` up to date, and drops the servers that an operator has taken from their tenants.
pub(in crate::year) async fn look(site: &mut Site) -> Result<()> {
    let tenants = &mut site.world.tenants;
    if let Some(careless) = &site.careless {
        tenants.servers.retain(|server| careless.rentals.get(&server.id).is_some_and(|rental| !rental.is_given_up));
    }
    if tenants.servers.is_empty() || site.controller.database.is_killed() {
        return Ok(());
    }
    if !tenants.last_look.renew(vec![site.controller.database.commits()], site.clock.elapsed(), LOOK_PERIOD) {
        return Ok(());
    }
    let listed = list_servers(site).await?;
    for index in 0..site.world.tenants.servers.len() {
        let server = &site.world.tenants.servers[index];
        let shown = listed.iter().find(|shown| shown.id == server.id).cloned().unwrap_or_default();
        if shown.state != server.shown.state || shown.power != server.shown.power {
            let what = format!("{} is shown as `{}`, with power `{}`", server.title(), shown.state, shown.power);
            site.say(&what, &shown.details);
        }
        site.world.tenants.servers[index].shown = shown;
    }
    Ok(())
}
