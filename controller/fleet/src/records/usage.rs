//! For how long a tenant has had a host.

use std::time::Duration;

use types::Timestamp;

use super::{
    Finding, FindingId, Instance, Tenant,
    declaration::{End, Repair, Stored, Times},
    typed_finding::TypedFinding,
};
use crate::ids::InstanceId;

/// This is false from the hand-over on, and becomes true when the instance is first ready. The finding has that time.
pub const WAS_READY: TypedFinding<bool> = TypedFinding::declare(
    Stored::named("usage.was_ready"),
    Repair::Discard("the usage record does not say when the instance was first ready"),
    Times::None,
    End::Instance,
);

/// An instance's time, or a reservation's.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Usage {
    /// The instance. A later one can have the same id.
    pub id: InstanceId,
    /// Its last name.
    pub name: String,
    /// Its tenant.
    pub tenant: String,
    /// The type of its host.
    pub instance_type: String,
    /// The GPUs in its host's inventory.
    pub gpus: u32,
    /// When it was allocated.
    pub created_at: Timestamp,
    /// When its release was requested. What the site takes to end it does not count.
    pub released_at: Option<Timestamp>,
    /// When the instance was first ready, by the wall clock, if that is known.
    pub first_ready_at: Option<Timestamp>,
    /// The size of the reservation. It is 0 for an instance.
    pub reserved_hosts: u32,
}

impl Usage {
    /// That of an instance of which nothing else is known yet.
    #[must_use]
    pub fn new(id: InstanceId, created_at: Timestamp) -> Self {
        let (name, tenant, instance_type) = Default::default();
        Self {
            id,
            name,
            tenant,
            instance_type,
            gpus: 0,
            created_at,
            released_at: None,
            first_ready_at: None,
            reserved_hosts: 0,
        }
    }

    /// That of an instance so far.
    #[must_use]
    pub fn of(instance: &Instance, gpus: u32) -> Self {
        Self {
            id: instance.id,
            name: instance.metadata.name.clone(),
            tenant: instance.tenant.clone(),
            instance_type: instance.instance_type_id.as_deref().unwrap_or(Tenant::UNTYPED).to_owned(),
            gpus,
            created_at: instance.created_at,
            released_at: instance.deletion_requested_at,
            first_ready_at: None,
            reserved_hosts: 0,
        }
    }

    /// Returns that of an instance by the usage clock. The findings of its host have the times that differ.
    #[must_use]
    pub fn by_usage_clock(instance: &Instance, gpus: u32, findings: &[Finding]) -> Self {
        let noted = |id| findings.iter().find(|finding| finding.is(id))?.value.as_u64().map(Timestamp::from_micros);
        let ready = findings.iter().find(|finding| finding.is(WAS_READY.id()) && WAS_READY.decode(finding) == Ok(true));
        Self {
            first_ready_at: ready.map(|finding| finding.at),
            created_at: noted(FindingId::USAGE_START).unwrap_or(instance.created_at),
            released_at: instance.deletion_requested_at.map(|at| noted(FindingId::USAGE_END).unwrap_or(at)),
            ..Self::of(instance, gpus)
        }
    }

    /// Its part between two times.
    #[must_use]
    pub fn between(&self, from: Timestamp, to: Timestamp) -> Duration {
        let end = self.released_at.map_or(to, |released| released.min(to));
        Duration::from_micros(end.micros().saturating_sub(self.created_at.max(from).micros()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_time_within_the_period_counts() {
        let at = |second: u64| Timestamp::from_micros(second * 1_000_000);
        for (released, from, to, seconds) in
            [(None, 0, 50, 40), (Some(30), 0, 50, 20), (Some(30), 20, 25, 5), (Some(30), 40, 50, 0), (None, 0, 5, 0)]
        {
            let usage = Usage { released_at: released.map(at), ..Usage::new(InstanceId::at(at(10)), at(10)) };
            assert_eq!(usage.between(at(from), at(to)).as_secs(), seconds, "{released:?} {from} {to}");
        }
    }
}
