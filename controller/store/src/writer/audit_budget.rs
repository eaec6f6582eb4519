//! Counts the bytes of audit events that each tenant causes. Unlike its things, these are not bounded by a count.

use std::{
    collections::HashMap,
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

const SECONDS_PER_DAY: f64 = 86_400.0;

/// A leaky bucket for each tenant, which holds the bytes of one day. A restart empties them.
#[derive(Debug, Default)]
pub struct AuditBudgets(Mutex<HashMap<String, Bucket>>);

#[derive(Debug)]
struct Bucket {
    bytes: f64,
    drained_at: Instant,
}

impl AuditBudgets {
    pub(crate) fn charge(&self, tenant: &str, bytes: usize, now: Instant) {
        self.buckets().entry(tenant.to_owned()).or_insert(Bucket { bytes: 0.0, drained_at: now }).bytes += bytes as f64;
    }

    /// Returns how long a tenant has to wait with its next change, or `None` if it is within its budget.
    #[must_use]
    pub fn wait_of(&self, tenant: &str, bytes_per_day: u64, now: Instant) -> Option<Duration> {
        let mut buckets = self.buckets();
        let bucket = buckets.get_mut(tenant)?;
        let per_second = bytes_per_day as f64 / SECONDS_PER_DAY;
        let drained = per_second * now.saturating_duration_since(bucket.drained_at).as_secs_f64();
        *bucket = Bucket { bytes: (bucket.bytes - drained).max(0.0), drained_at: now };
        let excess = bucket.bytes - bytes_per_day as f64;
        if excess <= 0.0 {
            return None;
        }
        Some(Duration::from_secs((excess / per_second).ceil() as u64))
    }

    fn buckets(&self) -> MutexGuard<'_, HashMap<String, Bucket>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenant_gets_a_day_at_once_and_then_its_rate_whatever_others_do() {
        const TEN_A_SECOND: u64 = 864_000;
        let budgets = AuditBudgets::default();
        let start = Instant::now();
        let wait = |tenant, second| budgets.wait_of(tenant, TEN_A_SECOND, start + Duration::from_secs(second));
        budgets.charge("acme", 864_000, start);
        assert_eq!(wait("acme", 0), None);
        budgets.charge("acme", 500, start);
        assert_eq!(wait("acme", 20), Some(Duration::from_secs(30)));
        assert_eq!(wait("globex", 20), None);
        assert_eq!(wait("acme", 50), None);

        assert_eq!(wait("acme", 9_000_000), None);
        budgets.charge("acme", 864_010, start);
        assert_eq!(wait("acme", 9_000_000), Some(Duration::from_secs(1)), "idle days are not saved up");
    }
}
