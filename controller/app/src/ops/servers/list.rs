//! Lists servers, and waits for them to reach a state.
//!
//! # Invariant
//!
//! A list has only servers that the caller sees. A wait is limited in its length and in its share of a core.
//!
//! # The failure that it prevents
//!
//! No filter or page token reveals another tenant's server. A client that waits for a long list does not slow down the
//! site, and one that waits for a misspelt name is not told that all its servers are ready.
//!
//! # Order of steps
//!
//! 1. Check the request.
//! 2. Take the instances that the caller sees, then apply the filters and the page token, and build one page.
//! 3. Return the page unless the request waits for a state. A wait ends when all servers of this page have the state,
//!    when one has failed, or when the time is up. None of these is an error: the client reads the states.
//! 4. Otherwise pause, and repeat from step 2.

use std::time::Duration;

use fleet::Instance;
use proto::tenants::{ListServersRequest, Server, ServerRef, Servers};
use tokio::time::{Instant, sleep};

use super::{
    find::{find_server, no_such_server},
    labels::{REQUEST_NAME, label},
};
use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::{DetailedError, field_error, invalid_field},
    error::OpError,
    instances::{actual_status::STATES, named_items::unknown},
    paging::{Page, PageSize},
    tenant_name::{TenantFilter, TenantName},
    tenants::{accounts::check_tenant_exists, capacity::rented_hosts},
};

const PAGE: PageSize = PageSize { default: 1_000, max: 1_000 };
/// The longest wait, which is also the default. It ends before the call would time out.
const MAX_WAIT_SECONDS: u32 = 100;
/// A waiting request pauses at least this long before it builds its page again.
const MIN_PAUSE: Duration = Duration::from_millis(250);
/// A waiting request pauses this many times as long as its page took to build, so it uses about 2 % of a core at most.
const PAUSE_FACTOR: u32 = 50;

/// A list is sorted by tenant, name and id. This is a tuple because page tokens hold it as a JSON array.
type SortKey = (String, String, String);

impl Operations {
    /// Returns a page of the servers that match a request. With `wait_for`, it first waits for them to have that state.
    pub async fn list_servers_detailed(
        &self,
        caller: &Caller,
        request: &ListServersRequest,
    ) -> Result<Servers, DetailedError> {
        caller.require(Permission::ReadInstances)?;
        check_state("state", &request.state)?;
        check_state("wait_for", &request.wait_for)?;
        let wait_seconds = match request.wait_seconds {
            0 => MAX_WAIT_SECONDS,
            seconds @ ..=MAX_WAIT_SECONDS => seconds,
            _ => return Err(invalid_field("wait_seconds", format_args!("is more than {MAX_WAIT_SECONDS}"))),
        };
        if let Some(tenant) = TenantName::from_optional(&request.tenant) {
            check_tenant_exists(&*self.store.cached().await?, caller, &tenant)?;
        }

        let deadline = Instant::now() + Duration::from_secs(wait_seconds.into());
        loop {
            let began = Instant::now();
            let page = self.server_page(caller, request).await?;
            if is_wait_over(&request.wait_for, &page.servers)? || Instant::now() >= deadline {
                return Ok(page);
            }
            let pause = MIN_PAUSE.max(began.elapsed() * PAUSE_FACTOR);
            sleep(pause.min(deadline - Instant::now())).await;
        }
    }

    async fn server_page(&self, caller: &Caller, request: &ListServersRequest) -> Result<Servers, DetailedError> {
        let cache = self.store.cached().await?;
        let mut page = Page::new("servers", &request.page_token, PAGE.of(request.page_size));
        let after: Option<SortKey> = page.last_key()?;
        let hosts = rented_hosts(&cache, caller, &TenantFilter::from_request(&request.tenant));

        let mut instances: Vec<&Instance> = hosts.iter().filter_map(|record| record.instance.as_ref()).collect();
        instances.retain(|instance| matches_name(instance, &request.name) && matches_label(instance, &request.label));
        if let Some(after) = after {
            instances.retain(|instance| sort_key(instance) > after);
        }
        instances.sort_by_cached_key(|instance| sort_key(instance));

        let mut servers = Vec::new();
        for instance in instances {
            tokio::task::consume_budget().await;
            let Some(server) = self.server_view(&cache, caller, &instance.host) else { continue };
            // The host can have another instance by now.
            if server.id != instance.id.to_string() {
                continue;
            }
            if request.state.is_empty() || server.state == request.state {
                servers.push(server);
            }
            if servers.len() == page.rows() as usize {
                break;
            }
        }
        if request.page_size > 0 {
            page = page.fitting(servers.iter().map(prost::Message::encoded_len));
        }
        let next_page_token = page.end(&mut servers, |last| (last.tenant.clone(), last.name.clone(), last.id.clone()));
        Ok(Servers { servers, next_page_token })
    }

    /// Returns one server by id or name.
    pub async fn server_detailed(&self, caller: &Caller, request: &ServerRef) -> Result<Server, DetailedError> {
        caller.require(Permission::ReadInstances)?;
        let cache = self.store.cached().await?;
        let instance = find_server(&cache, caller, &TenantFilter::from_request(&request.tenant), &request.server)?;
        self.server_view(&cache, caller, &instance.host).ok_or_else(|| no_such_server(&request.server))
    }
}

/// Refuses a state that no server can show. The field may be empty.
fn check_state(field: &str, state: &str) -> Result<(), DetailedError> {
    if !state.is_empty() && !STATES.contains(&state) {
        return Err(unknown(field, "state", state, STATES.into_iter()));
    }
    Ok(())
}

/// Returns true if there is no reason to wait any longer for these servers.
fn is_wait_over(wait_for: &str, servers: &[Server]) -> Result<bool, DetailedError> {
    if wait_for.is_empty() {
        return Ok(true);
    }
    // Released servers leave the list, also those that have failed. So an empty list is what this wait is for.
    if wait_for == "terminated" {
        return Ok(servers.iter().all(|server| server.state == wait_for));
    }
    if servers.is_empty() {
        return Err(field_error(OpError::NotFound, "wait_for", "no instance matches the request"));
    }
    // A released server never reaches another state, so it must not hold up the wait for its successor.
    let is_settled = |server: &Server| server.state == wait_for || server.state == "terminating";
    let is_reached = servers.iter().all(is_settled) && servers.iter().any(|server| server.state == wait_for);
    Ok(is_reached || servers.iter().any(|server| server.state == "failed"))
}

fn sort_key(instance: &Instance) -> SortKey {
    (instance.tenant.clone(), instance.metadata.name.clone(), instance.id.to_string())
}

/// Returns true if the filter is empty, or is the instance's id, its name, or that of the request that created it.
fn matches_name(instance: &Instance, filter: &str) -> bool {
    filter.is_empty()
        || instance.metadata.name == filter
        || label(instance, REQUEST_NAME) == Some(filter)
        || filter.parse::<fleet::InstanceId>().is_ok_and(|id| id == instance.id)
}

/// Returns true if the filter is empty, or names a label of the instance as `KEY` or `KEY=VALUE`.
fn matches_label(instance: &Instance, filter: &str) -> bool {
    match filter.split_once('=') {
        Some((key, value)) => label(instance, key) == Some(value),
        None => filter.is_empty() || label(instance, filter).is_some(),
    }
}
