//! What each host is good for, and the counts of that by type and rack. Pure.

use std::collections::BTreeMap;

use fleet::{HostRecord, Tenant, TenantName, hardware::HardwareSummary};
use proto::MachineId;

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

pub(super) fn host_type(record: &HostRecord) -> &str {
    record.host.instance_type.as_deref().unwrap_or(Tenant::UNTYPED)
}

/// Returns the empty name for a host without a rack.
pub(super) fn rack_of(record: &HostRecord) -> &str {
    record.host.rack.as_deref().unwrap_or_default()
}

/// Says which tenants can get a free host.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Pool {
    /// Any tenant can, unless reservations need it.
    Open,
    /// Only the tenant can that its label `reserved` names.
    Labelled(String),
    /// The rules keep it from some tenants, or it has no DPU. It covers no reservation.
    Apart,
}

/// What a host is good for.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum HostUse {
    Rented,
    Free(Pool),
    /// It is being released or wiped. It has a pool unless something is known that will keep it from tenants.
    Releasing(Option<Pool>),
    /// Other work of the site is under way, which ends by itself.
    Busy(Pool),
    OutOfService,
}

/// Says which hosts count as free.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Horizon {
    /// Those that a tenant can get now.
    #[default]
    Now,
    /// Also those that will be free once the site has finished its work on them.
    Soon,
}

impl HostUse {
    /// Returns the pool of a host that counts as free.
    pub(super) fn pool(&self, horizon: Horizon) -> Option<&Pool> {
        match self {
            Self::Free(pool) => Some(pool),
            Self::Releasing(Some(pool)) | Self::Busy(pool) if horizon == Horizon::Soon => Some(pool),
            _ => None,
        }
    }
}

/// The hosts of a site at one time.
#[derive(Debug, Clone, Default)]
pub(super) struct Vacancies {
    pub(super) types: BTreeMap<String, OfType>,
    /// The rules may give these hosts to some tenants only, so each has to ask.
    pub(super) restricted: Vec<MachineId>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct OfType {
    pub(super) gpus: Option<u32>,
    /// The number of hosts, by their rack and their use.
    pub(super) racks: BTreeMap<String, BTreeMap<HostUse, u32>>,
}

impl Vacancies {
    pub(super) fn add(&mut self, record: &HostRecord, host_use: HostUse) {
        let of_type = self.types.entry(host_type(record).to_owned()).or_default();
        of_type.gpus = of_type.gpus.or_else(|| HardwareSummary::gpus_of(record));
        *of_type.racks.entry(rack_of(record).to_owned()).or_default().entry(host_use).or_default() += 1;
    }
}
