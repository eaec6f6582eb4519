//! Shows and changes for how long the site keeps its records.

use proto::site;
use store::{Retention, StoreError};
use types::Timestamp;

use super::{
    caller::{Caller, Permission},
    context::Operations,
    error::{OpError, invalid},
};
use crate::retention::GrowthWatch;

const MAX_DAYS: u32 = 36_500;

impl Operations {
    /// Returns the handle that the driver `retention` shares with these operations.
    #[must_use]
    pub fn growth(&self) -> &GrowthWatch {
        &self.growth
    }

    /// Returns the retention, and the room that the database takes.
    pub async fn retention(&self, caller: &Caller) -> Result<site::Retention, OpError> {
        caller.require(Permission::Read)?;
        let stored = self.store.read().await?.retention().await?;
        let retention = stored.unwrap_or_default();
        Ok(site::Retention {
            is_set: stored.is_some(),
            audit_event_days: retention.audit_event_days,
            work_order_days: retention.work_order_days,
            rule_pack_days: retention.rule_pack_days,
            export_directory: self.store.export_directory().unwrap_or_default().display().to_string(),
            database_bytes: self.store.size().await?,
            free_bytes: self.store.disk().free_bytes(),
        })
    }

    /// Changes the days that a request names. What is older is then exported and removed in the background.
    pub async fn update_retention(
        &self,
        caller: &Caller,
        request: &site::UpdateRetentionRequest,
    ) -> Result<site::Retention, OpError> {
        caller.require(Permission::Operate)?;
        if *request == site::UpdateRetentionRequest::default() {
            return Err(OpError::InvalidArgument(
                "give the days of audit events, work orders or rule packs".to_owned(),
            ));
        }
        let audit_event_days = checked("audit_event_days", request.audit_event_days)?;
        let work_order_days = checked("work_order_days", request.work_order_days)?;
        let rule_pack_days = checked("rule_pack_days", request.rule_pack_days)?;

        let mut tx = self.begin(caller).await?;
        let stored = match tx.retention().await {
            Err(StoreError::Unreadable { .. }) => None,
            stored => stored?,
        };
        let mut retention = stored.unwrap_or_default();
        retention.audit_event_days = audit_event_days.unwrap_or(retention.audit_event_days);
        retention.work_order_days = work_order_days.unwrap_or(retention.work_order_days);
        retention.rule_pack_days = rule_pack_days.unwrap_or(retention.rule_pack_days);
        if stored == Some(retention) {
            tx.confirm().await?;
        } else {
            retention.counted_until = Timestamp::now();
            tx.put_retention(&retention).await?;
            tx.describe(describe(&retention));
            tx.commit().await?;
            self.growth.changed.notify_one();
        }
        self.retention(caller).await
    }
}

fn checked(field: &str, days: Option<u32>) -> Result<Option<u32>, OpError> {
    if days > Some(MAX_DAYS) {
        return Err(invalid(field, format_args!("is above {MAX_DAYS}; 0 keeps the records for ever")));
    }
    Ok(days)
}

fn describe(retention: &Retention) -> String {
    let span = |days| if days == 0 { "for ever".to_owned() } else { format!("{days}d") };
    format!(
        "set the retention: audit events {}, work orders {}, rule packs {}",
        span(retention.audit_event_days),
        span(retention.work_order_days),
        span(retention.rule_pack_days)
    )
}
