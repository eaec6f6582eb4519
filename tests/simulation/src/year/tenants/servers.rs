//! A server's life, from its tenant's side. Each request also updates the `Rental`, so that the judge does not take
//! what a tenant has asked for as harm.

use std::time::Duration;

use anyhow::{Context as _, Result};
use app::ops::{Caller, Role};
use proto::{
    common::InstanceId,
    forge::{InstancePowerRequest, forge_server::Forge as _},
    site::{LabelHostRequest, site_server::Site as _},
    tenants::{
        CreateServersRequest, ReinstallServerRequest, ReturnBrokenServerRequest, ServerRef, ShutDownServerRequest,
        UpdateServerRequest,
    },
};
use tonic::{Request, Response, Status};

use super::{
    belongings,
    calls::{as_tenant, ask, ask_in_vain, current, list_servers, rental},
};
use crate::{
    carelessness::Rental,
    machines::System,
    site::Site,
    violation::Check,
    world::{
        orders::PowerOrder,
        tenants::{AcceptedRestart, Moment, Server},
    },
};

/// A request whose `same` is this label gets the only host that has it.
const STEERING_LABEL: &str = "chosen";
/// The shipped rules withhold so many hosts for one tenant (docs/instances.md).
const MAX_WITHHELD: usize = 2;
const CLEAN_UP_PERIOD: Duration = Duration::from_secs(15 * 60);

pub(super) fn unless_empty(name: &str) -> Option<String> {
    if name.is_empty() { None } else { Some(name.to_owned()) }
}

fn reference(id: &str) -> ServerRef {
    ServerRef { server: id.to_owned(), ..Default::default() }
}

pub(super) async fn create(site: &mut Site, tenant: &str, request: CreateServersRequest) -> Result<()> {
    let operators = site.controller.operators.clone();
    let what = format!("{tenant} asks for {} of `{}` in VPC {}", request.count(), request.name, request.vpc);
    let mut promise = super::reservations::promise_against(site, tenant).await?;
    let Some(created) = ask(site, &what, operators.create_servers(as_tenant(tenant, request.clone()))).await? else {
        return Ok(());
    };
    site.read_truth().await?;
    for shown in created.servers {
        // A repeated request returns the same servers.
        if rental(site, &shown.id).is_some() {
            continue;
        }
        let at = granted_host(site, &shown.id).with_context(|| format!("{} has no host", shown.name))?;
        if let Some(promise) = &mut promise {
            promise.judge(site, at);
        }
        let has_image = !request.image.is_empty();
        let granted = Rental { host: at, tenant: tenant.to_owned(), has_image, is_granted: true, ..Rental::default() };
        site.careless.as_mut().context("a year keeps rentals")?.rentals.insert(shown.id.clone(), granted);
        site.count("servers created");
        site.world.tenants.servers.push(Server {
            id: shown.id.clone(),
            tenant: tenant.to_owned(),
            name: shown.name.clone(),
            batch: request.name.clone(),
            at,
            vpc: request.vpc.clone(),
            group: unless_empty(&request.security_group),
            partition: unless_empty(&request.partition),
            is_stopped: false,
            may_be_started: false,
            shown,
            last_restart: None,
            created: Moment {
                elapsed: site.clock.elapsed(),
                clock_steps: site.clock.jumps(),
                replacements: site.world.recovery.replacements,
            },
        });
    }
    Ok(())
}

pub(super) async fn grow(site: &mut Site, server: &Server, count: u32) -> Result<()> {
    let request = CreateServersRequest {
        name: server.batch.clone(),
        count: Some(count),
        grow: true,
        same: "rack".to_owned(),
        beside: server.name.clone(),
        vpc: server.vpc.clone(),
        security_group: server.group.clone().unwrap_or_default(),
        partition: server.partition.clone().unwrap_or_default(),
        image: server.shown.image.clone(),
        ..Default::default()
    };
    create(site, &server.tenant, request).await
}

/// The site has to refuse each mistake.
pub(super) async fn slip_while_protected(site: &mut Site, server: &Server) -> Result<()> {
    let operators = site.controller.operators.clone();
    let protection = |protected| {
        let request =
            UpdateServerRequest { server: server.id.clone(), protected: Some(protected), ..Default::default() };
        operators.update_server(as_tenant(&server.tenant, request))
    };
    let title = server.title();
    if ask(site, &format!("{title} is protected"), protection(true)).await?.is_none() {
        return Ok(());
    }
    let call = operators.delete_server(as_tenant(&server.tenant, reference(&server.id)));
    ask_in_vain(site, Check::Harm, &format!("the protected {title} is deleted"), call).await?;
    let request = ReturnBrokenServerRequest { server: server.id.clone(), summary: "slow".into(), ..Default::default() };
    let call = operators.return_broken_server(as_tenant(&server.tenant, request));
    ask_in_vain(site, Check::Harm, &format!("the protected {title} is given back as broken"), call).await?;
    let call = operators.reinstall_server(reinstallation(site, server));
    ask_in_vain(site, Check::Harm, &format!("the protected {title} is reinstalled"), call).await?;
    ask(site, &format!("the protection of {title} ends"), protection(false)).await.map(drop)
}

/// Without a key of its own, a request during an installation would count as a repeat.
fn reinstallation(site: &Site, server: &Server) -> Request<ReinstallServerRequest> {
    let image = server.shown.image.clone();
    let mut request = Request::new(ReinstallServerRequest { server: server.id.clone(), image, ..Default::default() });
    let caller = Caller::new(Role::OfTenant(server.tenant.as_str().into()), None);
    request.extensions_mut().insert(caller.with_request_key(Some(&site.world.tenants.requests.to_string())));
    request
}

/// Tenants are not told which host the site has chosen, so the world reads that once.
fn granted_host(site: &Site, id: &str) -> Option<usize> {
    site.hosts.iter().position(|host| {
        let instance = site.truth.host(&host.id).and_then(|record| record.instance.as_ref());
        instance.is_some_and(|instance| instance.id.to_string() == id)
    })
}

/// Tenants cannot choose hosts, so an operator labels this one for the time of the request.
pub(super) async fn create_on(site: &mut Site, at: usize, tenant: &str, request: CreateServersRequest) -> Result<()> {
    let operators = site.controller.operators.clone();
    let host = site.hosts[at].name.clone();
    let set = [(STEERING_LABEL.to_owned(), "yes".to_owned())].into();
    let label = LabelHostRequest { host: host.clone(), set, ..Default::default() };
    ask(site, &format!("an operator labels {host}"), operators.label_host(Request::new(label))).await?;
    create(site, tenant, CreateServersRequest { same: STEERING_LABEL.to_owned(), ..request }).await?;
    let removal = LabelHostRequest { host, remove: vec![STEERING_LABEL.to_owned()], ..Default::default() };
    ask(site, "the operator removes the label", operators.label_host(Request::new(removal))).await.map(drop)
}

/// The tenant leaves even if the call fails, and repeats it in [`clean_up`].
pub(super) async fn give_back(site: &mut Site, server: &Server, is_broken: bool) -> Result<()> {
    if let Some(careless) = &mut site.careless {
        careless.give_up(&server.id);
    }
    site.world.tenants.servers.retain(|other| other.id != server.id);
    site.count("servers given back");
    // The site promises nothing beyond its budget, so no further host breaks until one is repaired.
    if !is_broken || site.world.tenants.reported_broken.len() >= MAX_WITHHELD {
        if delete(site, &server.tenant, &server.id, &format!("{} is given back", server.title())).await? {
            belongings::judge_bill(site, server).await?;
        }
        return Ok(());
    }
    let request = ReturnBrokenServerRequest {
        server: server.id.clone(),
        summary: "a GPU hangs".to_owned(),
        ..Default::default()
    };
    let operators = site.controller.operators.clone();
    let what = format!("{} is given back as broken", server.title());
    if ask(site, &what, operators.return_broken_server(as_tenant(&server.tenant, request))).await?.is_some() {
        site.world.tenants.reported_broken.insert(server.at);
    }
    Ok(())
}

/// Returns whether the site has accepted it.
async fn delete(site: &mut Site, tenant: &str, id: &str, what: &str) -> Result<bool> {
    let operators = site.controller.operators.clone();
    Ok(ask(site, what, operators.delete_server(as_tenant(tenant, reference(id)))).await?.is_some())
}

/// Now and then, tenants delete the servers that they have given back and are still shown, as after a restore.
pub(super) async fn clean_up(site: &mut Site) -> Result<()> {
    let now = site.clock.elapsed();
    if now < site.world.tenants.next_clean_up || site.controller.database.is_killed() {
        return Ok(());
    }
    site.world.tenants.next_clean_up = now + CLEAN_UP_PERIOD;
    for shown in list_servers(site).await? {
        if shown.state != "terminating" && rental(site, &shown.id).is_some_and(|rental| rental.is_given_up) {
            delete(site, &shown.tenant, &shown.id, &format!("{} gives {} back again", shown.tenant, shown.name))
                .await?;
        }
    }
    Ok(())
}

/// Notes that the tenant expects its server to go down, unless that is off already.
fn expect_interruption(site: &mut Site, server: &Server) {
    let is_on = site.machines.with(&site.hosts[server.at].bmc, |machine| machine.on);
    if let Some(rental) = rental(site, &server.id) {
        rental.wants_restart |= is_on;
    }
}

/// Notes what a stop or an operator's power operation does to the host's server, if it has one.
pub(in crate::year) fn expect_power(site: &mut Site, at: usize, ends_on: bool, interrupts: bool) {
    let Some(server) = site.world.tenants.on_host(at).cloned() else { return };
    if interrupts {
        expect_interruption(site, &server);
    }
    let has_open_work = rental(site, &server.id).is_some_and(|rental| !rental.is_handed_over);
    site.world.tenants.change(&server.id, |server| {
        server.is_stopped = !ends_on;
        server.may_be_started = has_open_work;
        if !ends_on {
            server.last_restart = None;
        }
    });
}

/// Expects of a host's server only the power that it has now.
pub(in crate::year) fn forget_power_orders(site: &mut Site, at: usize) {
    site.world.orders.power.remove(&at);
    let is_on = site.machines.with(&site.hosts[at].bmc, |machine| machine.on);
    expect_power(site, at, is_on, false);
}

/// A system gets so long to shut down.
pub(in crate::year) const GRACE_PERIOD_SECONDS: u32 = 90;

pub(super) async fn stop(site: &mut Site, server: &Server, is_graceful: bool) -> Result<()> {
    let operators = site.controller.operators.clone();
    let call = if is_graceful {
        let grace_period_seconds = Some(GRACE_PERIOD_SECONDS);
        let request = ShutDownServerRequest { server: server.id.clone(), grace_period_seconds, ..Default::default() };
        operators.shut_down_server(as_tenant(&server.tenant, request))
    } else {
        operators.stop_server(as_tenant(&server.tenant, reference(&server.id)))
    };
    if ask(site, &format!("{} is stopped", server.title()), call).await?.is_some() {
        site.world.orders.power.retain(|at, order| *at != server.at || *order == PowerOrder::Off);
        expect_power(site, server.at, false, true);
        site.count("servers stopped");
    }
    Ok(())
}

/// The tenant's system turns its own machine off.
pub(super) fn shut_down(site: &mut Site, server: &Server) {
    if site.hosts[server.at].system != System::Tenant {
        return;
    }
    let Some(rental) = rental(site, &server.id).filter(|rental| rental.runs()) else { return };
    rental.is_down = true;
    let boots = site.machines.with(&site.hosts[server.at].bmc, |machine| {
        machine.on = false;
        machine.power_losses += 1;
        machine.boots
    });
    site.world.tenants.change(&server.id, |server| {
        server.is_stopped = true;
        // Unlike a stop, this does not end a restart that the tenant has asked for.
        server.may_be_started |= server.last_restart.is_some_and(|restart| restart.boots == boots);
    });
}

pub(super) async fn start(site: &mut Site, server: &Server) -> Result<()> {
    let operators = site.controller.operators.clone();
    let call = operators.start_server(as_tenant(&server.tenant, reference(&server.id)));
    if ask(site, &format!("{} is started", server.title()), call).await?.is_some() {
        site.world.orders.power.remove(&server.at);
        site.world.tenants.change(&server.id, |server| server.is_stopped = false);
    }
    Ok(())
}

pub(super) async fn restart(site: &mut Site, server: &Server, as_in_nico: bool) -> Result<()> {
    let is_accepted = if as_in_nico {
        let forge = site.controller.forge.clone();
        let instance_id = Some(InstanceId { value: server.id.clone() });
        let request = as_tenant(&server.tenant, InstancePowerRequest { instance_id, ..Default::default() });
        reset(site, server, "restarted", forge.invoke_instance_power(request)).await?
    } else {
        let operators = site.controller.operators.clone();
        let request = as_tenant(&server.tenant, reference(&server.id));
        reset(site, server, "restarted", operators.restart_server(request)).await?
    };
    if is_accepted {
        expect_interruption(site, server);
        let restart = AcceptedRestart {
            boots: site.machines.with(&site.hosts[server.at].bmc, |machine| machine.boots),
            replacements: site.world.recovery.replacements,
        };
        site.world.tenants.change(&server.id, |server| server.last_restart = Some(restart));
    }
    Ok(())
}

/// The tenant gives its system up. The machine is its own again once a new one has booted.
pub(super) async fn reinstall(site: &mut Site, server: &Server) -> Result<()> {
    if !rental(site, &server.id).is_some_and(|rental| rental.has_image) {
        return Ok(());
    }
    let request = reinstallation(site, server);
    let operators = site.controller.operators.clone();
    if !reset(site, server, "reinstalled", operators.reinstall_server(request)).await? {
        // After a restore, the tenant may have to name the disk, and these machines do not model where a system is.
        site.expect_refusal("has lost which disk");
        site.expect_refusal("has not confirmed what this instance's host runs");
        // The site hears nothing of a host whose stop a restore has lost, so its tenant has to start it first.
        let was_restored = site.world.recovery.replacements > server.created.replacements;
        if was_restored && !site.machines.with(&site.hosts[server.at].bmc, |machine| machine.on) {
            site.expect_refusal("does not relay boot requests while it is not reporting");
        }
        return Ok(());
    }
    if let Some(rental) = rental(site, &server.id) {
        rental.has_booted = false;
        rental.is_handed_over = false;
    }
    let host = &mut site.hosts[server.at];
    host.former_system = host.installed.take().or(host.former_system.take());
    host.has_run = None;
    if current(site, server).await?.is_some_and(|shown| shown.state == "ready") {
        let text = format!("{} is ready, although its reinstallation has yet to begin", server.title());
        site.violation(Check::Ready, &text, &text);
    }
    site.count("servers reinstalled");
    Ok(())
}

/// A restore drops open requests for power and reinstallations, so those servers stay as they are (docs/recovery.md).
pub(super) fn forget_open_requests(site: &mut Site) {
    for server in site.world.tenants.servers.clone() {
        forget_power_orders(site, server.at);
        let host = &mut site.hosts[server.at];
        if host.system == System::Relayed && !server.shown.image.is_empty() {
            site.world.recovery.lost_installations.insert(server.at);
        }
        let Some(id) = host.former_system.take() else { continue };
        host.installed = Some(id.clone());
        // An installer that has its task goes on.
        host.has_run = (host.system != System::Relayed).then_some(id);
        let is_running = host.system == System::Tenant;
        if let Some(rental) = rental(site, &server.id) {
            rental.has_booted = is_running;
        }
    }
}

/// Asks for a reset, which also powers a server on. Returns whether the site has accepted that.
async fn reset<T>(
    site: &mut Site,
    server: &Server,
    verb: &str,
    call: impl Future<Output = Result<Response<T>, Status>>,
) -> Result<bool> {
    let is_accepted = ask(site, &format!("{} is {verb}", server.title()), call).await?.is_some();
    if is_accepted {
        site.world.tenants.change(&server.id, |server| server.is_stopped = false);
    }
    Ok(is_accepted)
}

/// Changes the security group or the partition, whichever the request has.
pub(super) async fn update(site: &mut Site, server: &Server, request: UpdateServerRequest) -> Result<()> {
    let operators = site.controller.operators.clone();
    let request = UpdateServerRequest { server: server.id.clone(), ..request };
    let call = operators.update_server(as_tenant(&server.tenant, request.clone()));
    if ask(site, &format!("{} is changed", server.title()), call).await?.is_none() {
        return Ok(());
    }
    site.world.tenants.change(&server.id, |server| {
        if let Some(group) = &request.security_group {
            server.group = unless_empty(group);
        }
        if let Some(partition) = &request.partition {
            server.partition = unless_empty(partition);
        }
    });
    Ok(())
}
