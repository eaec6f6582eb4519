//! The usage of instances and reservations that are gone. Its rows are never deleted, and their times are by the usage clock.

use fleet::{FindingId, Instance, InstanceId, Usage, hardware::HardwareSummary};
use types::Timestamp;

use crate::{
    error::{Result, failed},
    sql::{Row, micros},
    writer::Tx,
};

impl Tx {
    /// Records the usage of an instance that is being removed.
    pub(super) async fn end_usage(&mut self, instance: &Instance, now: Timestamp) -> Result<()> {
        let host = self.cache.as_ref().and_then(|cache| cache.host(&instance.host));
        let gpus = host.and_then(|host| HardwareSummary::gpus_of(&host)).unwrap_or_default();
        let findings = self.findings(&instance.host).await?;
        let usage = Usage::by_usage_clock(instance, gpus, &findings);
        let now = self.clock_skew().to_usage(now);
        for id in [FindingId::USAGE_START, FindingId::USAGE_END] {
            if findings.iter().any(|finding| finding.is(id)) {
                self.remove_finding(&instance.host, id).await?;
            }
        }
        self.record_usage(usage, now).await
    }

    /// Stores a usage record for good. One without an end gets the time `now` of the usage clock.
    pub async fn record_usage(&mut self, usage: Usage, now: Timestamp) -> Result<()> {
        sqlx::query(
            "INSERT INTO ended_instances \
             (created_at, id, name, tenant, instance_type, gpus, released_at, reserved_hosts, first_ready_at) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9) ON CONFLICT (created_at, id) DO NOTHING",
        )
        .bind(micros(usage.created_at))
        .bind(usage.id.to_string())
        .bind(usage.name)
        .bind(usage.tenant)
        .bind(usage.instance_type)
        .bind(i64::from(usage.gpus))
        .bind(micros(usage.released_at.unwrap_or(now)))
        .bind(i64::from(usage.reserved_hosts))
        .bind(usage.first_ready_at.map(micros))
        .execute(&mut *self.inner)
        .await
        .map_err(failed("recording usage"))?;
        Ok(())
    }

    /// The oldest of the instances that are gone and existed in a period, from after a position on. An empty `tenant`
    /// stands for all.
    pub async fn ended_usage(
        &mut self,
        tenant: &str,
        (from, to): (Timestamp, Timestamp),
        after: Option<(Timestamp, InstanceId)>,
        limit: u32,
    ) -> Result<Vec<Usage>> {
        macro_rules! select {
            ($of_tenant:literal) => {
                concat!(
                    "SELECT * FROM ended_instances WHERE ",
                    $of_tenant,
                    " AND released_at > $2 AND created_at < $3 AND created_at >= $4 AND (created_at > $4 OR id > $5) \
                     ORDER BY created_at, id LIMIT $6"
                )
            };
        }
        let (at, id) = after.map(|(at, id)| (micros(at), id.to_string())).unwrap_or_default();
        let rows = sqlx::query(if tenant.is_empty() { select!("$1 = ''") } else { select!("tenant = $1") })
            .bind(tenant)
            .bind(micros(from))
            .bind(micros(to))
            .bind(at)
            .bind(id)
            .bind(i64::from(limit))
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading usage"))?;
        rows.iter().map(Row).map(read).collect()
    }
}

fn read(row: Row<'_>) -> Result<Usage> {
    let mut usage = Usage::new(row.parsed("id")?, row.timestamp("created_at")?);
    (usage.name, usage.tenant, usage.instance_type) =
        (row.text("name")?, row.text("tenant")?, row.text("instance_type")?);
    (usage.gpus, usage.released_at) = (row.number("gpus")?, Some(row.timestamp("released_at")?));
    usage.reserved_hosts = row.number("reserved_hosts")?;
    usage.first_ready_at = row.timestamp_if_any("first_ready_at")?;
    Ok(usage)
}
