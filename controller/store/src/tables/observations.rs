//! What each DPU last reported.

use fleet::Observation;
use proto::MachineId;

use crate::{
    error::{Result, failed},
    sql::{BatchStatement, Row, micros, to_json},
    writer::{Parts, Tx},
};

static PUT: BatchStatement = BatchStatement {
    text: "INSERT INTO observations (dpu_id, observed_at, agent_version, network_version, instance_network_version, \
           instance_config_version, instance_id, network_error, certificate_expiry, details) \
           SELECT * FROM $rows WHERE TRUE \
           ON CONFLICT (dpu_id) DO UPDATE SET observed_at = excluded.observed_at, \
           agent_version = excluded.agent_version, network_version = excluded.network_version, \
           instance_network_version = excluded.instance_network_version, \
           instance_config_version = excluded.instance_config_version, instance_id = excluded.instance_id, \
           network_error = excluded.network_error, certificate_expiry = excluded.certificate_expiry, \
           details = excluded.details",
    doing: "storing a DPU's report",
    refusal: None,
};

impl Tx {
    /// Stores a DPU's report, which replaces its former one.
    pub async fn put_observation(&mut self, seen: &Observation) -> Result<()> {
        let row = PUT
            .row(&seen.dpu)
            .int(micros(seen.observed_at))
            .text_if_any(seen.agent_version.as_ref())
            .text_if_any(seen.observed_network_version)
            .text_if_any(seen.observed_instance_version)
            .text_if_any(seen.observed_instance_config_version)
            .text_if_any(seen.instance)
            .text_if_any(seen.network_error.as_ref())
            .int(seen.certificate_expiry)
            .text(to_json("details", &seen.details)?);
        self.changing_only(&seen.dpu, Parts::OBSERVATIONS).write(row).await
    }

    /// A DPU's last report.
    pub async fn observation(&mut self, dpu: &MachineId) -> Result<Option<Observation>> {
        let row = sqlx::query("SELECT * FROM observations WHERE dpu_id = $1")
            .bind(dpu.as_str())
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("reading a DPU's report"))?;
        row.as_ref().map(|row| read_observation(&Row(row))).transpose()
    }
}

pub(crate) fn read_observation(row: &Row<'_>) -> Result<Observation> {
    Ok(Observation {
        dpu: row.parsed("dpu_id")?,
        observed_at: row.timestamp("observed_at")?,
        agent_version: row.text_if_any("agent_version")?,
        observed_network_version: row.parsed_if_any("network_version")?,
        observed_instance_version: row.parsed_if_any("instance_network_version")?,
        observed_instance_config_version: row.parsed_if_any("instance_config_version")?,
        instance: row.parsed_if_any("instance_id")?,
        network_error: row.text_if_any("network_error")?,
        certificate_expiry: row.int_if_any("certificate_expiry")?,
        details: row.json("details")?,
    })
}
