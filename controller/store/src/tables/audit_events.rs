//! Who changed what, and why. A transaction on behalf of a person or a tenants' service records it with its changes, so
//! that there is no change without its author. Calls of machines, and what the rules decide, have none.
//!
//! A tenant reads its own events. Of a change that somebody else makes to its things, it reads a *notice*: a row of its
//! own, which has neither the author's name and reason, nor the id of the request.

use std::collections::BTreeSet;

use proto::MachineId;
use types::Timestamp;
use uuid::Uuid;

use crate::{
    error::{Result, failed},
    sql::{BatchStatement, Row, micros},
    writer::{Author, Tx},
};

/// A recorded change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AuditEvent {
    /// When.
    pub at: Timestamp,
    /// Who.
    pub author: String,
    /// Name of the affected host at that time; empty for changes of networks or rules.
    pub host: String,
    /// What, in a few words.
    pub what: String,
    /// The author's reason; may be empty.
    pub reason: String,
    /// The id of the call.
    pub request_id: String,
    /// Its method; may be empty.
    pub call: String,
    /// How many hosts it affected besides `host`, in a list that is not one host's.
    pub other_hosts: u32,
}

/// Which audit events are listed. An empty text matches all.
#[derive(Debug, Clone, Copy, Default)]
pub struct AuditFilter<'a> {
    /// Name of an affected host.
    pub host: &'a str,
    /// Their author.
    pub author: &'a str,
    /// The tenant that their author is bound to.
    pub tenant: &'a str,
    /// A part of their description, in any case.
    pub kind: &'a str,
    /// The earliest time.
    pub since: Timestamp,
    /// Only those before the one with this time and request id.
    pub before: Option<(Timestamp, &'a str)>,
}

/// Machines for whose hosts a change is recorded. A larger one would hold other writers up, and is recorded once.
const MAX_MACHINES: usize = 3_000;

/// The `host` of a notice. No host can have this name, and the statement for the operators' list repeats it.
const NOTICE: &str = "(tenant)";
/// The author of every notice.
const NOTICE_AUTHOR: &str = "the site";

/// What a row and its three index entries take beside the author, the description and the reason.
const ROW_BYTES: usize = 300;

static ADD: BatchStatement = BatchStatement {
    text: "INSERT INTO acts (id, at, host, author, what, reason, method, tenant) SELECT * FROM $rows",
    doing: "recording who changed something",
    refusal: None,
};

impl Tx {
    /// Sets on whose behalf it changes the site. Its commit then records an audit event.
    pub fn set_author(&mut self, author: Option<&Author>) {
        self.author = author.cloned().map(Box::new);
    }

    /// On whose behalf it changes the site.
    #[must_use]
    pub fn author(&self) -> Option<&Author> {
        self.author.as_deref()
    }

    /// Describes the change for [`AuditEvent::what`].
    pub fn describe(&mut self, what: impl Into<String>) {
        self.what = what.into();
    }

    /// Tells a tenant of the change, unless that tenant makes it. The text must name no host and no other tenant. A second
    /// text for a tenant is appended.
    pub fn tell_tenant(&mut self, tenant: &str, what: impl AsRef<str>) {
        if tenant.is_empty() || self.author().is_none_or(|author| author.tenant == tenant) {
            return;
        }
        let notice = self.tenant_notices.entry(tenant.to_owned()).or_default();
        if !notice.is_empty() {
            notice.push_str("; ");
        }
        notice.push_str(what.as_ref());
    }

    /// Describes a change of a tenant's resource, in the same words for operators and for that tenant.
    pub fn describe_for(&mut self, tenant: &str, what: impl Into<String>) {
        let what = what.into();
        self.tell_tenant(tenant, &what);
        self.describe(what);
    }

    /// Records the change if it has an author, and returns its description then.
    pub(crate) async fn record_audit_event(&mut self) -> Result<Option<String>> {
        let Some(author) = self.author.take() else { return Ok(None) };
        author.check_reason()?;
        let what = if self.what.is_empty() { author.call.clone() } else { std::mem::take(&mut self.what) };
        let mut hosts = BTreeSet::new();
        if self.touched.machines.len() <= MAX_MACHINES {
            let later = std::mem::take(&mut self.hosts_changed_later);
            for machine in self.changed_machines().into_iter().chain(later) {
                hosts.extend(self.host_name(&machine).await?);
            }
        }
        if hosts.is_empty() {
            hosts.insert(String::new());
        }
        if let Some(store) = self.store()
            && !author.tenant.is_empty()
        {
            let bytes = hosts.len() * (ROW_BYTES + author.name.len() + what.len() + author.reason.len());
            store.writing.audit_budgets.charge(&author.tenant, bytes, types::steady_now());
        }
        let id = if author.request.is_empty() { Uuid::new_v4().to_string() } else { author.request };
        let at = micros(Timestamp::now());
        let row = |host| {
            let row = ADD.row(&id).int(at).text(host).text(&author.name).text(&what);
            row.text(&author.reason).text(&author.call).text(&author.tenant)
        };
        match <[_; 1]>::try_from(Vec::from_iter(hosts.into_iter().map(row))) {
            // It can wait for the rows of other writers.
            Ok([only]) => self.inner.write(only).await,
            Err(several) => self.inner.write_all(&several).await,
        }?;
        for (tenant, notice) in std::mem::take(&mut self.tenant_notices) {
            let row = ADD.row(Uuid::new_v4().to_string()).int(at).text(NOTICE).text(NOTICE_AUTHOR).text(&notice);
            self.inner.write(row.text("").text(&author.call).text(&tenant)).await?;
        }
        Ok(Some(what))
    }

    /// Name of the host with this id, or of this DPU's host. A deleted one is still known in memory.
    async fn host_name(&mut self, machine: &MachineId) -> Result<Option<String>> {
        let known = self.cache.as_ref().and_then(|cache| cache.host_of(machine));
        if let Some(record) = known {
            return Ok(Some(record.host.name.clone()));
        }
        let host = match self.dpu(machine).await? {
            Some(dpu) => dpu.host,
            None => machine.clone(),
        };
        Ok(self.host(&host).await?.map(|host| host.name))
    }

    /// Recorded changes, newest first: those of a host if `host` is not empty, and those of an author in the same way.
    pub async fn acts(&mut self, host: &str, author: &str, since: Timestamp, limit: u32) -> Result<Vec<AuditEvent>> {
        self.acts_of_kind(host, author, "", since, limit).await
    }

    /// Those of them whose description contains a text, in any case.
    pub async fn acts_of_kind(
        &mut self,
        host: &str,
        author: &str,
        kind: &str,
        since: Timestamp,
        limit: u32,
    ) -> Result<Vec<AuditEvent>> {
        self.audit_events(&AuditFilter { host, author, kind, since, ..AuditFilter::default() }, limit).await
    }

    /// The recorded changes that match a filter, newest first.
    pub async fn audit_events(&mut self, filter: &AuditFilter<'_>, limit: u32) -> Result<Vec<AuditEvent>> {
        let AuditFilter { host, author, tenant, kind, since, before } = *filter;
        let (end, id_at_end) = before.map_or((i64::MAX, ""), |(at, id)| (micros(at), id));
        macro_rules! select {
            ($of_host:literal) => {
                concat!(
                    "SELECT at, id, MIN(host) AS host, COUNT(*) AS hosts, MIN(author) AS author, MIN(what) AS what, \
                     MIN(reason) AS reason, MIN(method) AS method FROM acts WHERE ",
                    $of_host,
                    " AND ($2 = '' OR author = $2) AND at >= $3 AND ($5 = '' OR REPLACE(LOWER(what), $5, '') <> LOWER(what)) \
                     AND at <= $6 AND (at < $6 OR id < $7) GROUP BY at, id ORDER BY at DESC, id DESC LIMIT $4"
                )
            };
        }
        // One statement for each index.
        let text = match (host, tenant) {
            ("", "") => select!("$1 = '' AND $8 = '' AND host <> '(tenant)'"),
            ("", _) => select!("$1 = '' AND tenant = $8"),
            _ => select!("host = $1 AND ($8 = '' OR tenant = $8)"),
        };
        let rows = sqlx::query(text)
            .bind(host)
            .bind(author)
            .bind(micros(since))
            .bind(i64::from(limit))
            .bind(kind.to_ascii_lowercase())
            .bind(end)
            .bind(id_at_end)
            .bind(tenant)
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading who changed something"))?;
        rows.iter().map(|row| read_audit_event(&Row(row))).collect()
    }

    /// The changes with this description that affected hosts which are deleted now, oldest first.
    pub async fn acts_on_deleted_hosts(&mut self, what: &str) -> Result<Vec<AuditEvent>> {
        let rows = sqlx::query(
            "SELECT acts.*, CAST(1 AS BIGINT) AS hosts FROM acts WHERE what = $1 \
             AND host IN (SELECT name FROM forgotten_machines WHERE stays_away = 1) ORDER BY at",
        )
        .bind(what)
        .fetch_all(&mut *self.inner)
        .await
        .map_err(failed("reading who deleted hosts"))?;
        rows.iter().map(|row| read_audit_event(&Row(row))).collect()
    }
}

fn read_audit_event(row: &Row<'_>) -> Result<AuditEvent> {
    let text = |column| row.text(column);
    let (author, host, what, reason) = (text("author")?, text("host")?, text("what")?, text("reason")?);
    let (request_id, call, other_hosts) = (text("id")?, text("method")?, row.number::<u32>("hosts")?.saturating_sub(1));
    Ok(AuditEvent { at: row.timestamp("at")?, author, host, what, reason, request_id, call, other_hosts })
}
