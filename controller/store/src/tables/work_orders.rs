//! Work orders for services of the site. Each belongs to an action in the journal and ends with it.

use std::{collections::BTreeMap, time::Duration};

use fleet::{
    DpuLifecycleState, StateVisit, WITHDRAWN_LEASE, WorkEnd, WorkLease, WorkOrder, WorkResult, ids::WorkOrderId,
};
use proto::{ConfigVersion, MachineId};
use types::Timestamp;

use super::actions::read_action;
use crate::{
    error::{Result, StoreError, failed},
    sql::{Row, micros},
    writer::{Parts, Tx},
};

/// Orders with their actions.
macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT work_orders.id, work_orders.host_id, dpu_id, stay_since, time_limit, lease, holder, lease_until, \
             progress, ended, ended_at, actions.number, state_version, name, target, arguments, status, intended_at, \
             finished_at, error FROM work_orders JOIN actions ON actions.host_id = work_orders.host_id \
             AND actions.number = work_orders.number ",
            $rest
        )
    };
}

/// Open orders of hosts, whose ids replace `$`; oldest first.
pub(crate) const OPEN_OF_HOSTS: &str =
    select!("WHERE work_orders.host_id IN ($) AND ended IS NULL ORDER BY work_orders.host_id, actions.number");

const READING: &str = "reading work orders";
const WRITING: &str = "writing a work order";

impl Tx {
    /// Offers an action as a work order. The action has to be in the journal already.
    ///
    /// # Errors
    /// If the database fails, or the action has an order already.
    pub async fn offer_work(
        &mut self,
        host: &MachineId,
        number: u32,
        stay: &StateVisit,
        limit: Duration,
    ) -> Result<WorkOrderId> {
        let id = WorkOrderId::random();
        sqlx::query(
            "INSERT INTO work_orders (id, host_id, number, dpu_id, stay_since, time_limit, lease, holder, lease_until, \
             progress) VALUES ($1, $2, $3, $4, $5, $6, 0, '', 0, '')",
        )
        .bind(id.to_string())
        .bind(host.as_str())
        .bind(i64::from(number))
        .bind(stay.dpu.as_ref().map(MachineId::as_str))
        .bind(micros(stay.since))
        .bind(i64::try_from(limit.as_micros()).unwrap_or(i64::MAX))
        .execute(self.changing_only(host, Parts::JOURNAL))
        .await
        .map_err(failed(WRITING))?;
        self.changes_work = true;
        Ok(id)
    }

    /// Stores lease, progress and end of an open order.
    ///
    /// # Errors
    /// [`StoreError::Conflict`] if it has ended.
    pub async fn store_work(&mut self, order: &WorkOrder) -> Result<()> {
        let lease = order.lease.as_ref();
        let done = sqlx::query(
            "UPDATE work_orders SET lease = $1, holder = $2, lease_until = $3, progress = $4, ended = $5, ended_at = $6 \
             WHERE id = $7 AND ended IS NULL",
        )
        .bind(i64::from(lease.map_or(0, |lease| lease.number)))
        .bind(lease.map_or("", |lease| &lease.holder))
        .bind(lease.map_or(0, |lease| micros(lease.until)))
        .bind(&order.progress)
        .bind(order.end.map(|end| end.result.to_string()))
        .bind(order.end.map(|end| micros(end.at)))
        .bind(order.id.to_string())
        .execute(self.changing_only(&order.host, Parts::JOURNAL))
        .await
        .map_err(failed(WRITING))?;
        self.changes_work = true;
        if done.rows_affected() == 0 { Err(StoreError::conflict("work order", order.id)) } else { Ok(()) }
    }

    /// Open orders of a host, oldest first.
    pub async fn open_work_of(&mut self, host: &MachineId) -> Result<Vec<WorkOrder>> {
        if let Some(record) = self.unchanged(host, Parts::JOURNAL) {
            return Ok(record.work.clone());
        }
        let open = select!("WHERE work_orders.host_id = $1 AND ended IS NULL ORDER BY actions.number");
        let rows = sqlx::query(open).bind(host.as_str()).fetch_all(&mut *self.inner).await.map_err(failed(READING))?;
        rows.iter().map(|row| read(&Row(row))).collect()
    }

    /// The order whose id begins with this text, open or not.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if there is none, or more than one.
    pub async fn find_work(&mut self, beginning: &str) -> Result<WorkOrder> {
        let only = <[WorkOrder; 1]>::try_from(self.work_beginning_with(beginning).await?);
        only.map(|[order]| order).map_err(|_| StoreError::missing("work order", beginning.escape_default()))
    }

    /// Up to 25 of the orders whose ids begin with this text, open or not.
    pub async fn work_beginning_with(&mut self, beginning: &str) -> Result<Vec<WorkOrder>> {
        if beginning.is_empty() {
            return Ok(Vec::new());
        }
        // Only a whole id is found by the index.
        let found = match beginning.parse::<WorkOrderId>() {
            Ok(_) => select!("WHERE work_orders.id = $1"),
            Err(_) => select!("WHERE SUBSTR(work_orders.id, 1, LENGTH(CAST($1 AS TEXT))) = $1 LIMIT 25"),
        };
        let rows = sqlx::query(found).bind(beginning).fetch_all(&mut *self.inner).await.map_err(failed(READING))?;
        rows.iter().map(|row| read(&Row(row))).collect()
    }

    /// Keeps the host from tenants until `until`, unless another withdrawn lease does so for longer.
    pub async fn note_withdrawn_lease(&mut self, host: &MachineId, until: Timestamp, now: Timestamp) -> Result<()> {
        let findings = self.findings(host).await?;
        let stored = findings.iter().find(|finding| finding.is(WITHDRAWN_LEASE.id()));
        let stored_end = stored.and_then(|finding| WITHDRAWN_LEASE.decode(finding).ok()).unwrap_or_default();
        self.put_unless_unreadable(host, &WITHDRAWN_LEASE, &stored_end.max(until.micros()), now).await
    }

    /// Withdraws the open orders of a host whose visit has ended with a transition.
    pub(crate) async fn withdraw_work(
        &mut self,
        host: &MachineId,
        version: ConfigVersion,
        dpus: &BTreeMap<String, DpuLifecycleState>,
        now: Timestamp,
    ) -> Result<()> {
        for mut order in self.open_work_of(host).await? {
            if !order.stay.continues(version, dpus) {
                if order.line.name.starts_with(rules::SITE_ORDERS)
                    && let Some(lease) = order.holder(now)
                {
                    self.note_withdrawn_lease(host, lease.until, now).await?;
                }
                order.end = Some(WorkEnd { result: WorkResult::Withdrawn, at: now });
                self.store_work(&order).await?;
            }
        }
        Ok(())
    }
}

pub(crate) fn read(row: &Row<'_>) -> Result<WorkOrder> {
    let lease =
        WorkLease { number: row.number("lease")?, holder: row.text("holder")?, until: row.timestamp("lease_until")? };
    let end = match (row.parsed_if_any("ended")?, row.timestamp_if_any("ended_at")?) {
        (Some(result), Some(at)) => Some(WorkEnd { result, at }),
        _ => None,
    };
    Ok(WorkOrder {
        id: row.parsed("id")?,
        host: row.parsed("host_id")?,
        line: read_action(row)?,
        stay: StateVisit { dpu: row.parsed_if_any("dpu_id")?, since: row.timestamp("stay_since")? },
        limit: Duration::from_micros(row.number("time_limit")?),
        lease: (lease.number > 0).then_some(lease),
        progress: row.text("progress")?,
        end,
    })
}
