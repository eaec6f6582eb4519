//! What a DPU last reported about its network.

use proto::{ConfigVersion, MachineId, forge};
use serde::{Deserialize, Serialize};
use types::Timestamp;

use crate::ids::InstanceId;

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
    /// Id of the installation that the DPU runs, if the controller has installed it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub installation_id: Option<String>,
    /// Its program and templates, if its agent names them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub software: Option<Box<forge::RunningSoftware>>,
}
