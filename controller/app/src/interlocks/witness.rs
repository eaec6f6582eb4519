//! Keeps what a fenced DPU has served, for the time after an operator's quarantine has replaced that on the DPU.
//!
//! **Invariant.** A fenced DPU gets no quarantine before it has reported, and before its instance is on record.
//!
//! **The failure that this prevents.** The quarantine is made from the restored database. A DPU that runs it reports that
//! database's instance, or none. An instance that has ended would thus come back, on a later tenant's disks, and the later
//! instance could not be adopted.
//!
//! An agent of 0.7.0 keeps its former configuration too, and reports it. That outlasts a second restore.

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

use super::{is_instance_gone, is_quarantine_for_fenced, lost_hand_over};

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

/// Returns true if the host's DPUs contradict the network that the database has for it, which a quarantine must not pass on.
pub(crate) fn is_contradicted(record: &HostRecord) -> bool {
    (is_instance_gone(record) && !record.host.use_admin_network) || lost_hand_over::is_shown_by_dpus(record)
}

/// Returns true if a DPU's polls are refused because it is fenced.
pub(crate) fn is_refused_as_fenced(record: &HostRecord, dpu: &MachineId) -> bool {
    record.numbers_of(dpu).held.is_some() && !(is_quarantine_for_fenced(record) && has_reported_as_fenced(record, dpu))
}

/// An agent adds its configuration to a report only after a refusal, and an adoption needs that.
fn has_reported_as_fenced(record: &HostRecord, dpu: &MachineId) -> bool {
    let Some((held, seen)) = record.numbers_of(dpu).held.zip(record.observations.get(dpu)) else { return false };
    let shows = |fenced: Option<ConfigVersion>, reported| fenced.is_some() && fenced == reported;
    seen.observed_at >= held.since
        || shows(held.observed_network_version, seen.observed_network_version)
        || shows(held.observed_instance_version, seen.observed_instance_version)
        || Served::before_quarantine(record, dpu).is_some()
}
