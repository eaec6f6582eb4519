//! What each DPU last reported.

use proto::{ConfigVersion, MachineId, forge};
use serde::{Deserialize, Serialize};

use super::{
    Parts, Result, Tx,
    batch::BatchStatement,
    error::failed,
    row::{Row, micros, to_json},
};
use crate::{InstanceId, Timestamp};

/// What a DPU last reported about its network.
#[derive(Debug, Clone, PartialEq)]
pub struct Observation {
    /// The DPU that has reported.
    pub dpu: MachineId,
    /// When the report was received.
    pub observed_at: Timestamp,
    /// Version of the agent.
    pub agent_version: Option<String>,
    /// Managed-host network version that it runs; `None` means not acknowledged.
    pub observed_network_version: Option<ConfigVersion>,
    /// Instance network version that it runs; `None` means that it has no instance network.
    pub observed_instance_version: Option<ConfigVersion>,
    /// Instance config version that it knows.
    pub observed_instance_config_version: Option<ConfigVersion>,
    /// Instance that it serves.
    pub instance: Option<InstanceId>,
    /// Why its last configuration attempt failed.
    pub network_error: Option<String>,
    /// Expiry of its client certificate, in seconds since the epoch.
    pub certificate_expiry: Option<i64>,
    /// Interfaces, services and all else that no rule compares.
    pub details: ObservationDetails,
}

impl Observation {
    /// Whether it is from this product's agent; `None` if the agent does not name its version.
    pub fn is_of_own_agent(&self) -> Option<bool> {
        self.agent_version.as_ref().map(|version| version.starts_with(proto::AGENT))
    }

    /// Whether it says the same as an earlier one.
    pub fn repeats(&self, earlier: &Self) -> bool {
        let said = |seen: &Self| {
            let versions =
                (seen.observed_network_version, seen.observed_instance_version, seen.observed_instance_config_version);
            (versions, seen.instance, seen.certificate_expiry)
        };
        said(self) == said(earlier)
            && (&self.agent_version, &self.network_error, &self.details)
                == (&earlier.agent_version, &earlier.network_error, &earlier.details)
    }
}

/// Parts of a report that are not queried.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ObservationDetails {
    /// Interfaces of the instance, if the report names an instance network version.
    pub interfaces: Vec<forge::InstanceInterfaceStatusObservation>,
    /// Last DHCP request of each host interface.
    pub last_dhcp_requests: Vec<forge::LastDhcpRequest>,
    /// Version of the extension services.
    pub extension_service_version: Option<String>,
    /// Extension services on the DPU.
    pub extension_services: Vec<forge::DpuExtensionServiceStatusObservation>,
}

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
    ///
    /// # Errors
    /// If the database fails.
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
    ///
    /// # Errors
    /// If the database fails.
    pub async fn observation(&mut self, dpu: &MachineId) -> Result<Option<Observation>> {
        let row = sqlx::query("SELECT * FROM observations WHERE dpu_id = $1")
            .bind(dpu.as_str())
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("reading a DPU's report"))?;
        row.as_ref().map(|row| read_observation(&Row(row))).transpose()
    }
}

pub(super) fn read_observation(row: &Row<'_>) -> Result<Observation> {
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
