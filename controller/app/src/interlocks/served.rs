//! Says which instance a DPU serves. For a fenced DPU, that outlasts a quarantine, as `witness` explains.

use fleet::{
    HostRecord, InstanceId, TypedFinding,
    declared::{End, Repair, Stored, Times},
};
use prost::Message as _;
use proto::{
    ConfigVersion, MachineId,
    forge::{DpuHoldings, ManagedHostNetworkConfigResponse},
};
use serde::{Deserialize, Serialize};

/// What a DPU says of its instance.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Served {
    pub(crate) instance: Option<InstanceId>,
    /// The instance's network runs in this version.
    pub(crate) instance_version: Option<ConfigVersion>,
    /// The host's network runs in this version. An agent that cannot verify its DPU names none, and no instance either.
    pub(crate) network_version: Option<ConfigVersion>,
    /// The quarantine is from a database that is lost too, so an adoption has to set it again.
    pub(crate) has_lost_quarantine: bool,
}

impl Served {
    /// A fenced DPU has this finding from its first quarantine until the end of its fencing.
    pub(crate) const BEFORE_QUARANTINE: TypedFinding<Self> = TypedFinding::declare(
        Stored::named("interlock.served_before_quarantine"),
        Repair::Discard("the DPU's last report counts instead: check who has the host before you accept the DPU"),
        Times::None,
        End::Machine,
    );

    /// Returns what a DPU has served before it got a quarantine while fenced, or else what it has reported last.
    pub(crate) fn by(record: &HostRecord, dpu: &MachineId) -> Self {
        Self::before_quarantine(record, dpu).unwrap_or_else(|| Self::reported_by(record, dpu))
    }

    /// Returns the instance in the configuration that a quarantined DPU reports, if there is one.
    pub(crate) fn behind_quarantine(holdings: &DpuHoldings) -> Option<Self> {
        if !holdings.filters.as_ref()?.is_quarantined {
            return None;
        }
        let config = ManagedHostNetworkConfigResponse::decode(holdings.config.as_slice()).ok()?;
        if config.use_admin_network {
            return None;
        }
        Some(Self {
            instance: Some(config.instance_id?.value.parse().ok()?),
            instance_version: config.instance_network_config_version.parse().ok(),
            network_version: config.managed_host_config_version.parse().ok(),
            has_lost_quarantine: true,
        })
    }

    pub(crate) fn before_quarantine(record: &HostRecord, dpu: &MachineId) -> Option<Self> {
        record.numbers_of(dpu).held?;
        Some(Self::BEFORE_QUARANTINE.read_for(record, dpu).ok()??.value)
    }

    fn reported_by(record: &HostRecord, dpu: &MachineId) -> Self {
        let Some(seen) = record.observations.get(dpu) else { return Self::default() };
        Self {
            instance: seen.instance,
            instance_version: seen.observed_instance_version,
            network_version: seen.observed_network_version,
            has_lost_quarantine: false,
        }
    }
}
