//! Finds servers, and shows them.

use std::{sync::Arc, time::Duration};

use fleet::{HostRecord, Instance, InstanceId, InstanceInterface, SiteCache};
use proto::{
    MachineId,
    forge::TenantState,
    tenants::{ListServersRequest, Server, ServerRef, Servers},
};
use tokio::time::{Instant, sleep};
use types::Timestamp;

use super::{IMAGE, ORDER, RESERVED, label};
use crate::{
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::{OpError, invalid},
        instances::named_items::unknown,
        paging::{Page, PageSize},
        tenants::{
            accounts::check_known,
            capacity::{rented_hosts, type_of},
        },
    },
    status::power::Power,
};

const PAGE: PageSize = PageSize { default: 1_000, max: 1_000 };
/// Less than a call may take.
const MAX_WAIT_SECONDS: u32 = 100;
/// The shortest time between two looks of a list that waits. A long list is looked at less often.
const PAUSE: Duration = Duration::from_millis(250);
const STATES: [&str; 10] = [
    "provisioning",
    "ready",
    "configuring",
    "stopped",
    "updating",
    "repairing",
    "terminating",
    "terminated",
    "failed",
    "invalid",
];

impl Operations {
    /// A page of the servers that match a request, once they are in the state that it waits for, or its time is up.
    pub async fn list_servers(&self, caller: &Caller, request: &ListServersRequest) -> Result<Servers, OpError> {
        caller.require(Permission::ReadInstances)?;
        for (field, state) in [("state", &request.state), ("wait_for", &request.wait_for)] {
            if !state.is_empty() && !STATES.contains(&state.as_str()) {
                return Err(unknown(field, "state", state, STATES.into_iter()));
            }
        }
        let seconds = match request.wait_seconds {
            0 => MAX_WAIT_SECONDS,
            seconds @ ..=MAX_WAIT_SECONDS => seconds,
            _ => return Err(invalid("wait_seconds", format_args!("is more than {MAX_WAIT_SECONDS}"))),
        };
        check_known(&*self.store.cached().await?, caller, &request.tenant)?;
        let end = Instant::now() + Duration::from_secs(seconds.into());
        loop {
            let began = Instant::now();
            let page = self.server_page(caller, request).await?;
            if page.servers.is_empty() && !["", "terminated"].contains(&request.wait_for.as_str()) {
                return Err(OpError::NotFound("wait_for: no server matches the request".to_owned()));
            }
            let has_failed = request.wait_for != "terminated" && page.servers.iter().any(|one| one.state == "failed");
            let is_reached = page.servers.iter().all(|one| one.state == request.wait_for);
            if request.wait_for.is_empty() || is_reached || has_failed || Instant::now() >= end {
                return Ok(page);
            }
            sleep(PAUSE.max(began.elapsed() * 50).min(end - Instant::now())).await;
        }
    }

    async fn server_page(&self, caller: &Caller, request: &ListServersRequest) -> Result<Servers, OpError> {
        let (site, page) =
            (self.store.cached().await?, Page::new("servers", &request.page_token, PAGE.of(request.page_size)));
        let after: Option<(String, String, String)> = page.after()?;
        let hosts = rented_hosts(&site, caller, Some(request.tenant.as_str()).filter(|tenant| !tenant.is_empty()));
        let instances = hosts.iter().filter_map(|record| record.instance.as_ref()).filter(|one| matches(request, one));
        let keyed =
            instances.map(|one| ((one.tenant.clone(), one.metadata.name.clone(), one.id.to_string()), &one.host));
        let mut found = Vec::from_iter(keyed.filter(|(key, _)| Some(key) > after.as_ref()));
        found.sort_unstable();
        let mut servers = Vec::new();
        for ((_, _, id), host) in found {
            tokio::task::consume_budget().await;
            // The host can have another instance by now.
            let server = self.server_view(&site, caller, host).filter(|server| server.id == id);
            servers.extend(server.filter(|server| request.state.is_empty() || server.state == request.state));
            if servers.len() == page.rows() as usize {
                break;
            }
        }
        let next_page_token = page.end(&mut servers, |last| (last.tenant.clone(), last.name.clone(), last.id.clone()));
        Ok(Servers { servers, next_page_token })
    }

    /// One server.
    pub async fn server(&self, caller: &Caller, request: &ServerRef) -> Result<Server, OpError> {
        caller.require(Permission::ReadInstances)?;
        let site = self.store.cached().await?;
        let instance = find(&site, caller, &request.tenant, &request.server)?;
        self.server_view(&site, caller, &instance.host).ok_or_else(|| missing(&request.server))
    }

    /// The instance on a host, if the caller sees it.
    pub(super) fn server_view(&self, site: &SiteCache, caller: &Caller, host: &MachineId) -> Option<Server> {
        let record = site.current(host)?;
        let instance = record.instance.as_ref().filter(|instance| caller.sees(&instance.tenant))?;
        let status = self.instance_on(site, host).filter(|view| view.id == Some(instance.id.into()))?.status?;
        let state = status.tenant.unwrap_or_default();
        let power = Power::of(&record, &self.queries.rules().of(&record), Timestamp::now());
        let is_at_rest = record.life.state.as_str() == "Assigned/Ready" && state.state() != TenantState::Terminating;
        let shown = match power {
            Power::Off if is_at_rest => "stopped",
            Power::Starting | Power::Stopping if state.state() == TenantState::Ready => "configuring",
            _ => state.state().as_str_name(),
        };
        let vpc = instance.interfaces.first().and_then(|one| Some(site.networks().vpc(one.vpc)?.name.clone()));
        let first_port = instance.config.infiniband.iter().flat_map(|all| &all.ib_interfaces).next();
        let partition = first_port.and_then(|port| site.partitions.get(&port.ib_partition_id.as_ref()?.value).pop());
        let labels = instance.metadata.labels.iter().filter(|label| !label.key.starts_with(RESERVED));
        Some(Server {
            id: instance.id.to_string(),
            name: instance.metadata.name.clone(),
            tenant: instance.tenant.clone(),
            state: shown.to_lowercase(),
            power: power.name().to_owned(),
            details: state.state_details,
            r#type: type_of(instance).to_owned(),
            rack: record.host.rack.clone().unwrap_or_default(),
            addresses: instance
                .interfaces
                .iter()
                .flat_map(InstanceInterface::addresses)
                .map(|one| one.to_string())
                .collect(),
            vpc: caller.shown(&vpc.unwrap_or_default()).to_owned(),
            security_group: caller.shown(instance.own_group().unwrap_or_default()).to_owned(),
            partition: partition.map(|one| one.metadata.name.clone()).unwrap_or_default(),
            image: label(instance, IMAGE).unwrap_or_default().to_owned(),
            labels: labels.map(|label| (label.key.clone(), label.value.clone().unwrap_or_default())).collect(),
            pending_updates: status.pending_updates,
            version: instance.config_version.to_string(),
            created_at: instance.created_at.to_string(),
        })
    }
}

fn matches(request: &ListServersRequest, instance: &Instance) -> bool {
    let name = request.name.as_str();
    let has_label = match request.label.split_once('=') {
        Some((key, value)) => label(instance, key) == Some(value),
        None => request.label.is_empty() || label(instance, &request.label).is_some(),
    };
    has_label && (name.is_empty() || instance.metadata.name == name || label(instance, ORDER) == Some(name))
}

/// The instance with an id, or else the only one with a name. One that is being released counts only if no other fits.
pub(super) fn find(site: &SiteCache, caller: &Caller, tenant: &str, id_or_name: &str) -> Result<Instance, OpError> {
    let (tenant, id) = (Some(tenant).filter(|tenant| !tenant.is_empty()), id_or_name.parse::<InstanceId>().ok());
    let hosts: Vec<Arc<HostRecord>> = rented_hosts(site, caller, tenant);
    let is_meant =
        |one: &&Instance| id.map_or(!id_or_name.is_empty() && one.metadata.name == id_or_name, |id| id == one.id);
    let mut fitting = Vec::from_iter(hosts.iter().filter_map(|record| record.instance.as_ref()).filter(is_meant));
    // A list takes the name with which several were created too, so it must not stand for another tenant's server here.
    let is_ordered = |one: &&Instance| id.is_none() && label(one, ORDER) == Some(id_or_name) && !is_meant(one);
    let ordered = Vec::from_iter(hosts.iter().filter_map(|record| record.instance.as_ref()).filter(is_ordered));
    if let Some(one) = ordered.iter().find(|one| fitting.iter().all(|named| named.tenant != one.tenant)) {
        let why =
            format!("{} has several servers `{id_or_name}`: name one, such as `{}`", one.tenant, one.metadata.name);
        return Err(invalid("server", why));
    }
    let is_of_one_tenant = fitting.iter().all(|one| fitting.first().is_some_and(|first| first.tenant == one.tenant));
    if is_of_one_tenant && fitting.iter().any(|one| one.deletion_requested_at.is_none()) {
        fitting.retain(|one| one.deletion_requested_at.is_none());
    }
    let describe = |one: &&Instance| (one.id.to_string(), format!("of {}", one.tenant));
    fleet::AmbiguousName::check(id_or_name, "server", fitting, describe)?.cloned().ok_or_else(|| missing(id_or_name))
}

fn missing(id_or_name: &str) -> OpError {
    OpError::NotFound(format!("there is no server `{}`", id_or_name.escape_default()))
}
