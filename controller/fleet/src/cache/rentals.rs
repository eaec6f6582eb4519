//! Counts what each tenant rents. The counts follow each change of a host, so that reading them visits no host.

use std::collections::BTreeMap;

use ahash::HashMap;

use crate::{
    hardware::HardwareSummary,
    records::{Finding, FindingId, HostRecord, Tenant},
};

/// What one tenant rents, including what it is releasing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Rented {
    /// The number of its hosts, by the type that they had when they were allocated.
    pub hosts: BTreeMap<String, u32>,
    /// So many of those are being released.
    pub releasing: BTreeMap<String, u32>,
    /// The GPUs in the inventories of these hosts.
    pub gpus: u64,
}

#[derive(Debug, Default)]
pub(super) struct Rentals(HashMap<String, Rented>);

/// All of a host that the counts depend on.
#[derive(PartialEq)]
struct Rental<'a> {
    tenant: &'a str,
    instance_type: &'a str,
    is_released: bool,
    hardware: Option<&'a Finding>,
}

impl<'a> Rental<'a> {
    fn of(record: &'a HostRecord) -> Option<Self> {
        let instance = record.instance.as_ref()?;
        Some(Self {
            tenant: &instance.tenant,
            instance_type: instance.instance_type_id.as_deref().unwrap_or(Tenant::UNTYPED),
            is_released: instance.deletion_requested_at.is_some(),
            hardware: record.finding(&record.host.id, FindingId::HARDWARE),
        })
    }
}

impl Rentals {
    pub(super) fn of(&self, tenant: &str) -> Rented {
        self.0.get(tenant).cloned().unwrap_or_default()
    }

    pub(super) fn replace(&mut self, former: Option<&HostRecord>, new: Option<&HostRecord>) {
        if former.and_then(Rental::of) == new.and_then(Rental::of) {
            return;
        }
        if let Some(former) = former {
            self.count(former, -1);
        }
        if let Some(new) = new {
            self.count(new, 1);
        }
    }

    /// Adds a host with `sign` 1, and takes it out again with -1.
    fn count(&mut self, record: &HostRecord, sign: i32) {
        let Some(rental) = Rental::of(record) else { return };
        let rented = self.0.entry(rental.tenant.to_owned()).or_default();
        let gpus = HardwareSummary::gpus_of(record).unwrap_or_default();
        rented.gpus = rented.gpus.saturating_add_signed(i64::from(sign) * i64::from(gpus));
        let add_to = |by_type: &mut BTreeMap<String, u32>| {
            let hosts = by_type.entry(rental.instance_type.to_owned()).or_default();
            *hosts = hosts.saturating_add_signed(sign);
            by_type.retain(|_, hosts| *hosts > 0);
        };
        add_to(&mut rented.hosts);
        if rental.is_released {
            add_to(&mut rented.releasing);
        }
        if rented.hosts.is_empty() {
            self.0.remove(rental.tenant);
        }
    }
}
