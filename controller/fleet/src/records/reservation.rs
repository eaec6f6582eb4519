//! Hosts that a tenant is promised by their number.

use types::Timestamp;

use super::Usage;
use crate::ids::InstanceId;

/// A promise of so many hosts of one type. It names no host, so any that fits can stand in for one that breaks.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Reservation {
    /// The name is unique in the site.
    pub name: String,
    /// The hosts are kept for this tenant.
    pub tenant: String,
    /// The hosts have this type.
    pub instance_type: String,
    /// This number includes the hosts that the tenant rents already.
    pub hosts: u32,
    /// The site has once been able to cover so many of them. They come before what any reservation is still waiting for.
    pub secured: u32,
    /// The hosts are in this rack, or anywhere.
    pub rack: Option<String>,
    /// From this time on, it keeps no host.
    pub ends_at: Option<Timestamp>,
    /// Among equal claims to a host, that of the older reservation wins.
    pub created_at: Timestamp,
    /// The id of its open usage record. A change of `hosts` begins a new record.
    pub usage_id: InstanceId,
    /// When that record began, by the usage clock.
    pub usage_start: Timestamp,
}

impl Reservation {
    /// Returns a reservation in any rack and without an end.
    #[must_use]
    pub fn new(name: String, tenant: String, instance_type: String, hosts: u32, now: Timestamp) -> Self {
        let usage_id = InstanceId::at(now);
        Self {
            name,
            tenant,
            instance_type,
            hosts,
            secured: 0,
            rack: None,
            ends_at: None,
            created_at: now,
            usage_id,
            usage_start: now,
        }
    }

    /// Returns true if its end has come.
    #[must_use]
    pub fn has_ended(&self, now: Timestamp) -> bool {
        self.ends_at.is_some_and(|end| end <= now)
    }

    /// Returns its open usage record, with this end by the usage clock.
    #[must_use]
    pub fn usage(&self, end: Option<Timestamp>) -> Usage {
        Usage {
            name: self.name.clone(),
            tenant: self.tenant.clone(),
            instance_type: self.instance_type.clone(),
            reserved_hosts: self.hosts,
            released_at: end,
            ..Usage::new(self.usage_id, self.usage_start)
        }
    }
}
