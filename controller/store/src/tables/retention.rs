//! The site's retention, and the rows that have outlived it.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use types::Timestamp;

use super::packs::{REMOVED_FILES, StoredPack};
use crate::{
    error::{Result, StoreError, failed},
    sql::{BatchRow, BatchStatement, Row, micros, to_json},
    writer::Tx,
};

/// The site note with the [`Retention`].
const NOTE: &str = "retention";

/// For how many days records are kept. Zero keeps them for ever.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Retention {
    /// The days of an audit event.
    pub audit_event_days: u32,
    /// The days of a work order after its end.
    pub work_order_days: u32,
    /// The days of a pack's files after its last use.
    pub rule_pack_days: u32,
    /// The time from which ages are counted. It follows the clock, but not its jumps.
    pub counted_until: Timestamp,
}

/// A kind of record that has a retention.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Retained {
    /// Audit events.
    AuditEvents,
    /// Ended work orders.
    WorkOrders,
    /// The files of unused rule packs.
    RulePacks,
}

impl Retained {
    /// All kinds.
    pub const ALL: &[Self] = &[Self::AuditEvents, Self::WorkOrders, Self::RulePacks];

    /// Returns its name in exports.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::AuditEvents => "audit-events",
            Self::WorkOrders => "work-orders",
            Self::RulePacks => "rule-packs",
        }
    }

    /// Returns its days in a retention.
    #[must_use]
    pub fn days(self, retention: &Retention) -> u32 {
        match self {
            Self::AuditEvents => retention.audit_event_days,
            Self::WorkOrders => retention.work_order_days,
            Self::RulePacks => retention.rule_pack_days,
        }
    }
}

/// A record that has outlived its retention.
#[derive(Debug)]
pub struct Expired {
    /// When it was made, or has ended.
    pub at: Timestamp,
    /// All of it, for the export.
    pub content: Value,
    removal: BatchRow,
}

/// Requests to delete a host stay, because the list of deleted hosts shows them.
const OLD_AUDIT_EVENTS: &str =
    "SELECT * FROM acts WHERE at < $1 AND what <> 'requested force_delete' ORDER BY at, id, host LIMIT 1000";

const OLD_WORK_ORDERS: &str = "SELECT work_orders.*, name, target, arguments, intended_at, error FROM work_orders \
     JOIN actions ON actions.host_id = work_orders.host_id AND actions.number = work_orders.number \
     WHERE ended IS NOT NULL AND ended_at < $1 LIMIT 1000";

/// The packs of the last eight activations and canaries stay at any age, for rollbacks and replays.
macro_rules! is_not_recent {
    () => {
        " hash NOT IN (SELECT hash FROM rule_pack_uses ORDER BY number DESC LIMIT 8) \
         AND hash NOT IN (SELECT hash FROM canaries ORDER BY number DESC LIMIT 8) "
    };
}

/// A pack is in use until the next activation. A canary has ended when the next one starts, if not before.
const OLD_PACKS: &str = concat!(
    "SELECT * FROM rule_packs WHERE stored_at < $1 AND files <> $2 AND",
    is_not_recent!(),
    "AND hash NOT IN (SELECT hash FROM rule_pack_uses WHERE number + 1 IN (SELECT number FROM rule_pack_uses WHERE at >= $1)) \
     AND hash NOT IN (SELECT hash FROM canaries WHERE number + 1 IN (SELECT number FROM canaries WHERE started_at >= $1)) \
     ORDER BY stored_at LIMIT 1"
);

static REMOVE_AUDIT_EVENT: BatchStatement = BatchStatement {
    text: "DELETE FROM acts WHERE (at, id, host) IN (SELECT column2, column1, column3 FROM $rows)",
    doing: "removing old audit events",
    refusal: None,
};

static REMOVE_WORK_ORDER: BatchStatement = BatchStatement {
    text: "DELETE FROM work_orders WHERE id IN (SELECT column1 FROM $rows)",
    doing: "removing old work orders",
    refusal: None,
};

/// The row stays for the history of the rules. The pack may have been activated again since it was read.
static REMOVE_PACK_FILES: BatchStatement = BatchStatement {
    text: concat!("UPDATE rule_packs SET files = column2 FROM $rows WHERE hash = column1 AND", is_not_recent!()),
    doing: "removing an unused rule pack",
    refusal: None,
};

impl Tx {
    /// Returns the site's retention, or `None` if it has never had one.
    pub async fn retention(&mut self) -> Result<Option<Retention>> {
        let Some(note) = self.site_note(NOTE).await? else { return Ok(None) };
        serde_json::from_str(&note).map_err(|error| StoreError::Unreadable { column: NOTE, fault: error.to_string() })
    }

    /// Stores the site's retention.
    pub async fn put_retention(&mut self, retention: &Retention) -> Result<()> {
        self.put_site_note(NOTE, &to_json(NOTE, retention)?).await
    }

    /// Returns records from before a time that nothing needs, but no more than one short transaction can remove.
    pub async fn expired(&mut self, kind: Retained, before: Timestamp) -> Result<Vec<Expired>> {
        let query = match kind {
            Retained::AuditEvents => sqlx::query(OLD_AUDIT_EVENTS).bind(micros(before)),
            Retained::WorkOrders => sqlx::query(OLD_WORK_ORDERS).bind(micros(before)),
            Retained::RulePacks => sqlx::query(OLD_PACKS).bind(micros(before)).bind(REMOVED_FILES),
        };
        let read = match kind {
            Retained::AuditEvents => audit_event,
            Retained::WorkOrders => work_order,
            Retained::RulePacks => rule_pack,
        };
        let rows = query.fetch_all(&mut *self.inner).await.map_err(failed("reading old records"))?;
        rows.iter().map(|row| read(&Row(row))).collect()
    }

    /// Removes exactly these records. Export them first.
    pub async fn remove_expired(&mut self, records: Vec<Expired>) -> Result<()> {
        let removals: Vec<_> = records.into_iter().map(|record| record.removal).collect();
        self.inner.write_all(&removals).await
    }
}

fn audit_event(row: &Row<'_>) -> Result<Expired> {
    let at = row.timestamp("at")?;
    let content = json!({
        "at": at.to_string(),
        "request_id": row.text("id")?,
        "author": row.text("author")?,
        "tenant": row.text("tenant")?,
        "host": row.text("host")?,
        "call": row.text("method")?,
        "what": row.text("what")?,
        "reason": row.text("reason")?,
    });
    let removal = REMOVE_AUDIT_EVENT.row(row.text("id")?).int(row.int("at")?).text(row.text("host")?);
    Ok(Expired { at, content, removal })
}

fn work_order(row: &Row<'_>) -> Result<Expired> {
    let at = row.timestamp("ended_at")?;
    let content = json!({
        "id": row.text("id")?,
        "host_id": row.text("host_id")?,
        "dpu_id": row.text_if_any("dpu_id")?,
        "action": row.text("name")?,
        "target": row.text("target")?,
        "arguments": row.text("arguments")?,
        "offered_at": row.timestamp("intended_at")?.to_string(),
        "holder": row.text("holder")?,
        "progress": row.text("progress")?,
        "result": row.text("ended")?,
        "error": row.text("error")?,
        "ended_at": at.to_string(),
    });
    Ok(Expired { at, content, removal: REMOVE_WORK_ORDER.row(row.text("id")?) })
}

fn rule_pack(row: &Row<'_>) -> Result<Expired> {
    let pack = StoredPack::read(row)?;
    let content = json!({ "hash": pack.hash, "stored_at": pack.stored_at.to_string(), "files": pack.files });
    Ok(Expired { at: pack.stored_at, content, removal: REMOVE_PACK_FILES.row(&pack.hash).text(REMOVED_FILES) })
}
