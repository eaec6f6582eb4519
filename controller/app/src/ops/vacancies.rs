//! Counts of free hosts by type. Pure.

use std::collections::BTreeMap;

use fleet::{HostRecord, Tenant, TenantName, hardware::HardwareSummary};
use proto::{MachineId, tenants::InstanceType};

use crate::rule_packs::{Availability, Blocker, RuleQueries};

/// No rule names this tenant.
const STRANGER: &str = "@";

/// Says which tenants can get a host as a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Vacancy {
    Free,
    /// The rules may give it to some tenants only.
    Restricted,
    Unavailable,
}

impl Vacancy {
    /// The record needs the times of the last reports.
    pub(super) fn of(record: &HostRecord, queries: &RuleQueries) -> Self {
        if !is_vacant(record) {
            return Self::Unavailable;
        }
        match queries.availability_for(record, Some(&TenantName::new(STRANGER)), false) {
            Availability::Free => Self::Free,
            Availability::Unallocatable(Blocker::Rules(_)) => Self::Restricted,
            Availability::Unallocatable(_) | Availability::Busy(_) => Self::Unavailable,
        }
    }
}

/// Returns true if a host has no instance, and has a DPU, without which it cannot be in a VPC.
pub(super) fn is_vacant(record: &HostRecord) -> bool {
    record.instance.is_none() && record.dpu_positions().is_some()
}

#[derive(Debug, Clone, Default)]
pub(super) struct Vacancies {
    types: BTreeMap<String, OfType>,
    /// Hosts that are not counted, since the rules may give them to some tenants only.
    pub(super) restricted: Vec<MachineId>,
}

#[derive(Debug, Clone, Default)]
struct OfType {
    gpus: Option<u32>,
    free: u32,
    racks: BTreeMap<String, u32>,
}

pub(super) fn host_type(record: &HostRecord) -> &str {
    record.host.instance_type.as_deref().unwrap_or(Tenant::UNTYPED)
}

impl Vacancies {
    pub(super) fn add(&mut self, record: &HostRecord, is_free: bool) {
        let of_type = self.types.entry(host_type(record).to_owned()).or_default();
        of_type.gpus = of_type.gpus.or_else(|| HardwareSummary::gpus_of(record));
        if is_free {
            of_type.free += 1;
            record.host.rack.iter().for_each(|rack| *of_type.racks.entry(rack.clone()).or_default() += 1);
        }
    }

    /// By name, without quotas.
    pub(super) fn into_types(self) -> Vec<InstanceType> {
        let view = |(name, OfType { gpus, free, racks })| InstanceType {
            name,
            gpus: gpus.unwrap_or_default(),
            free,
            largest_in_rack: racks.into_values().max().unwrap_or_default(),
            quota_left: None,
        };
        self.types.into_iter().map(view).collect()
    }
}
