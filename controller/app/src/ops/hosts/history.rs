//! What has happened: audit events, and the journals and transitions of hosts, including deleted ones.

use std::{collections::HashMap, time::Duration};

use fleet::{Action, HostRecord, RequestKind, TransitionRecord};
use proto::site;
use store::{AuditEvent, AuditFilter, DeletedHost, StoreError};
use types::Timestamp;

use crate::{
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        detailed_error::{DetailedError, page_token_error},
        error::OpError,
        names::deleted_host,
        paging::{Page, PageSize, time_and_id},
        tenant_name::TenantFilter,
    },
    status::cycles::{Past, cycles},
};

const AUDIT_PAGE: PageSize = PageSize { default: 50, max: 1_000 };
/// Limit for journal lines and transitions in a response.
const MAX_LINES: u32 = 250;
const HISTORY_PAGE: PageSize = PageSize { default: 50, max: MAX_LINES };

/// Audit events that are listed with a host.
const RECENT_AUDIT_EVENTS: u32 = 5;

/// A host with what was last done to it.
#[derive(Debug, Clone)]
pub struct HostDetails {
    /// The host as it is now.
    pub record: HostRecord,
    /// The last lines of its journal.
    pub actions: Vec<Action>,
    /// Its last audit events.
    pub audit_events: Vec<AuditEvent>,
}

impl Operations {
    /// The audit events that match a filter, newest first, and the token of the next page.
    pub async fn audit_events_detailed(
        &self,
        caller: &Caller,
        request: &site::ListActsRequest,
    ) -> Result<(Vec<AuditEvent>, String), DetailedError> {
        caller.require(Permission::ReadRecords)?;
        caller.leave_to_operators("host", !request.host.is_empty(), "naming a host")?;
        let since = match request.since_seconds {
            0 => Timestamp::default(),
            seconds => Timestamp::now().before(Duration::from_secs(seconds)),
        };
        let size = if request.page_size == 0 { request.limit } else { request.page_size };
        let page = Page::new("audit-events", &request.page_token, AUDIT_PAGE.of(size));
        let before = page.last_key_or_plain(time_and_id::<String>)?;
        let before = before.as_ref().map(|(at, id)| (*at, id.as_str()));
        // PostgreSQL takes no text with a NUL.
        if before.is_some_and(|(_, id)| id.contains('\0')) {
            return Err(page_token_error());
        }
        let Some(tenants) = caller.narrow(&TenantFilter::All) else { return Ok((Vec::new(), String::new())) };
        let site::ListActsRequest { host, author, kind, .. } = request;
        let filter = AuditFilter { host, author, tenant: tenants.as_query(), kind, since, before };
        let mut events = self.store.read_for_list().await?.audit_events(&filter, page.rows()).await?;
        let next = page.end(&mut events, |event| (event.at, event.request_id.clone()));
        if caller.tenant().is_some() {
            for event in &mut events {
                event.host.clear();
                // The count can include the hosts of another tenant's VPC that is a peer.
                event.other_hosts = 0;
                event.what = caller.in_own_names(&event.what);
            }
        }
        Ok((events, next))
    }

    /// A host by id or name. The error for a deleted one says so.
    pub async fn host_details(&self, caller: &Caller, host: &str) -> Result<HostDetails, OpError> {
        caller.require(Permission::Read)?;
        let record = match self.host_record(host).await {
            Ok(record) => record,
            Err(missing) => return Err(self.deleted_host_error(host).await.unwrap_or(missing)),
        };
        let mut tx = self.store.read().await?;
        let actions = tx.actions(&record.host.id, MAX_LINES).await?;
        let audit_events = tx.acts(&record.host.name, "", Timestamp::default(), RECENT_AUDIT_EVENTS).await?;
        Ok(HostDetails { record, actions, audit_events })
    }

    /// The last transitions and audit events of a host, which may be deleted. A `limit` of 0 means the default.
    pub async fn host_history(
        &self,
        caller: &Caller,
        id_or_name: &str,
        limit: u32,
    ) -> Result<(Vec<TransitionRecord>, Vec<AuditEvent>), OpError> {
        caller.require(Permission::Read)?;
        let mut tx = self.store.read_for_list().await?;
        let (id, name) = match tx.find_host(id_or_name).await {
            Ok(host) => (host.id, host.name),
            // The audit events of a deleted host are kept.
            Err(missing @ StoreError::Missing { .. }) => {
                let host = deleted_host(tx.deleted_hosts().await?, id_or_name)?;
                host.map(|host| (host.id, host.name)).ok_or(missing)?
            }
            Err(error) => return Err(OpError::Store(error)),
        };
        let limit = HISTORY_PAGE.of(limit);
        Ok((tx.history(&id, limit).await?, tx.acts(&name, "", Timestamp::default(), limit).await?))
    }

    /// A host's last cycles, newest first; none for a deleted host.
    pub async fn host_cycles(&self, caller: &Caller, id_or_name: &str) -> Result<Vec<site::Cycle>, OpError> {
        caller.require(Permission::Read)?;
        let Ok(record) = self.store.cached().await?.find(id_or_name) else { return Ok(Vec::new()) };
        let (mut tx, id) = (self.store.read_for_list().await?, &record.host.id);
        let mut transitions = tx.history(id, MAX_LINES).await?;
        let (actions, installed_at) = (tx.actions(id, MAX_LINES).await?, tx.installed_at(id).await?);
        let journal_begins = actions.last().filter(|oldest| oldest.number > 1).map(|oldest| oldest.intended_at);
        transitions.retain(|one| Some(one.at) > journal_begins);
        let added_at = transitions.last().filter(|oldest| oldest.version.number() <= 2).map(|_| record.host.added_at);
        let past = Past { added_at, transitions: &transitions, actions: &actions, installed_at: &installed_at };
        Ok(cycles(&past, &self.queries.rules().of(&record), Timestamp::now()))
    }

    /// The deleted hosts, each with the audit event of the request to delete it, if there is one.
    pub async fn deleted_hosts(&self, caller: &Caller) -> Result<Vec<(DeletedHost, Option<AuditEvent>)>, OpError> {
        caller.require(Permission::Read)?;
        let mut tx = self.store.read_for_list().await?;
        let hosts = tx.deleted_hosts().await?;
        let what = format!("requested {}", RequestKind::ForceDelete);
        let mut requests: HashMap<_, Vec<_>> = HashMap::new();
        for event in tx.acts_on_deleted_hosts(&what).await? {
            requests.entry(event.host.clone()).or_default().push(event);
        }
        let with_request = |host: DeletedHost| {
            // Another host can have had the name since.
            let request =
                requests.get(&host.name).and_then(|all| all.iter().rfind(|event| event.at <= host.at)).cloned();
            (host, request)
        };
        Ok(hosts.into_iter().map(with_request).collect())
    }

    /// The error for a host that is not there, if it was deleted. For the views of operators.
    pub async fn deleted_host_error(&self, id_or_name: &str) -> Option<OpError> {
        let deleted = self.store.read_for_list().await.ok()?.deleted_hosts().await.ok()?;
        let message = match deleted_host(deleted, id_or_name).transpose()? {
            Ok(DeletedHost { name, at, .. }) => {
                format!("there is no host `{name}`: it was deleted at {at}; see `sitectl host history {id_or_name}`")
            }
            Err(several) => format!("there is no such host any more. For `sitectl host history`, {several}"),
        };
        Some(OpError::NotFound(message))
    }
}
