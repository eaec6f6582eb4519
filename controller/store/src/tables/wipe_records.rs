//! What became of each disk in each cleaning. The records are never deleted.

use fleet::{
    Host,
    hardware::{Cleaning, WipeOutcome, WipeRecord},
};
use proto::{MachineId, forge};
use sqlx::AssertSqlSafe;
use types::Timestamp;

use super::instance_history::{DELETED, RELEASED};
use crate::{
    error::{Result, failed},
    sql::{Row, micros, to_json},
    writer::Tx,
};

/// Which wipe records to read. What is `None` selects all.
#[derive(Debug, Clone, Default)]
pub struct WipeFilter {
    /// Those of this host.
    pub host: Option<MachineId>,
    /// Those of the hosts that had this name.
    pub host_name: Option<String>,
    /// Those of the disks with this serial, in any case.
    pub serial: Option<String>,
    /// Those that followed this instance.
    pub instance: Option<String>,
    /// Those that followed an instance of this tenant.
    pub tenant: Option<String>,
    /// Those with a lower number.
    pub before: Option<u64>,
}

impl Tx {
    /// Records what became of a host's disks, with the last instance that the host had.
    pub async fn add_wipe_records(&mut self, host: &Host, outcomes: &[WipeOutcome], now: Timestamp) -> Result<()> {
        self.add_cleaning(host, outcomes, &Cleaning::default(), now).await
    }

    /// [`Self::add_wipe_records`] with what else is known of the cleaning.
    pub async fn add_cleaning(
        &mut self,
        host: &Host,
        outcomes: &[WipeOutcome],
        cleaning: &Cleaning,
        now: Timestamp,
    ) -> Result<()> {
        let (instance, tenant) = self.last_tenancy(&host.id).await?.unwrap_or_default();
        // Lists begin with the newest, and then have the report's order.
        for outcome in outcomes.iter().rev() {
            sqlx::query(
                "INSERT INTO wipe_records (number, at, host_id, host_name, instance_id, tenant, serial, disk, result, \
                 method, verified_samples, detail, refused, boot, tpm) \
                 VALUES ((SELECT COALESCE(MAX(number), 0) + 1 FROM wipe_records), \
                 $1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14)",
            )
            .bind(micros(now))
            .bind(host.id.as_str())
            .bind(&host.name)
            .bind(&instance)
            .bind(&tenant)
            .bind(outcome.disk.serial.to_uppercase())
            .bind(to_json("disk", &outcome.disk)?)
            .bind(outcome.result.to_string())
            .bind(&outcome.method)
            .bind(i64::from(outcome.verified_samples))
            .bind(&outcome.detail)
            .bind(to_json("refused", &outcome.refused)?)
            .bind(&cleaning.boot)
            .bind(&cleaning.tpm)
            .execute(&mut *self.inner)
            .await
            .map_err(failed("recording a wipe"))?;
        }
        Ok(())
    }

    /// Wipe records, newest first.
    pub async fn wipe_records(&mut self, filter: &WipeFilter, limit: u32) -> Result<Vec<WipeRecord>> {
        let given = [
            ("host_id", filter.host.as_ref().map(ToString::to_string)),
            ("host_name", filter.host_name.clone()),
            ("serial", filter.serial.as_deref().map(str::to_uppercase)),
            ("instance_id", filter.instance.clone()),
            ("tenant", filter.tenant.clone()),
        ];
        let given: Vec<_> = given.into_iter().filter_map(|(column, value)| Some((column, value?))).collect();
        let conditions: Vec<_> =
            given.iter().zip(3..).map(|((column, _), place)| format!("AND {column} = ${place}")).collect();
        let text = format!(
            "SELECT * FROM wipe_records WHERE number < $1 {} ORDER BY number DESC LIMIT $2",
            conditions.join(" ")
        );
        let before = filter.before.and_then(|before| i64::try_from(before).ok()).unwrap_or(i64::MAX);
        let query = sqlx::query(AssertSqlSafe(text)).bind(before).bind(i64::from(limit));
        let query = given.into_iter().fold(query, |query, (_, value)| query.bind(value));
        let rows = query.fetch_all(&mut *self.inner).await.map_err(failed("reading wipe records"))?;
        rows.iter().map(Row).map(read).collect()
    }

    /// Id and tenant of the instance that has left a host last.
    async fn last_tenancy(&mut self, host: &MachineId) -> Result<Option<(String, String)>> {
        let row = sqlx::query(
            "SELECT instance_id, config FROM instance_history WHERE host_id = $1 AND cause IN ($2, $3) \
             ORDER BY number DESC LIMIT 1",
        )
        .bind(host.as_str())
        .bind(RELEASED)
        .bind(DELETED)
        .fetch_optional(&mut *self.inner)
        .await
        .map_err(failed("reading a host's last instance"))?;
        let Some(row) = row.as_ref().map(Row) else { return Ok(None) };
        let tenant = row.json::<forge::InstanceConfig>("config")?.tenant.unwrap_or_default().tenant_organization_id;
        Ok(Some((row.text("instance_id")?, tenant)))
    }
}

fn read(row: Row<'_>) -> Result<WipeRecord> {
    let mut cleaning = Cleaning::default();
    (cleaning.boot, cleaning.tpm) = (row.text("boot")?, row.text("tpm")?);
    Ok(WipeRecord {
        cleaning,
        number: row.number("number")?,
        at: row.timestamp("at")?,
        host: row.parsed("host_id")?,
        host_name: row.text("host_name")?,
        instance: row.text("instance_id")?,
        tenant: row.text("tenant")?,
        outcome: WipeOutcome {
            disk: row.json("disk")?,
            result: row.parsed("result")?,
            method: row.text("method")?,
            verified_samples: row.number("verified_samples")?,
            detail: row.text("detail")?,
            refused: row.json("refused")?,
        },
    })
}
