//! Limits how many calls each tenant makes in a second.

use std::{
    collections::HashMap,
    num::NonZeroU32,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

/// The calls of this long may come at once.
const BURST: Duration = Duration::from_secs(10);

/// For each tenant, until when its calls so far have used up its rate.
#[derive(Debug, Clone)]
pub(super) struct Rates {
    per_second: NonZeroU32,
    used_until: Arc<Mutex<HashMap<Arc<str>, Instant>>>,
}

impl Rates {
    pub(super) fn new(per_second: NonZeroU32) -> Self {
        Self { per_second, used_until: Arc::default() }
    }

    /// Counts a call.
    ///
    /// # Errors
    /// The rate, if the tenant is above it.
    pub(super) fn take(&self, tenant: &Arc<str>, now: Instant) -> Result<(), NonZeroU32> {
        let mut all = self.used_until.lock().unwrap_or_else(PoisonError::into_inner);
        let until = all.entry(Arc::clone(tenant)).or_insert(now);
        let next = now.max(*until) + Duration::from_secs(1) / self.per_second.get();
        if next > now + BURST {
            return Err(self.per_second);
        }
        *until = next;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenant_has_a_burst_and_then_its_rate_whatever_others_do() {
        let (rates, start) = (Rates::new(NonZeroU32::new(5).unwrap()), Instant::now());
        let admitted = |tenant: &str, second| {
            (0..1_000).filter(|_| rates.take(&tenant.into(), start + Duration::from_secs(second)).is_ok()).count()
        };
        assert_eq!(
            [admitted("acme", 0), admitted("acme", 2), admitted("globex", 2), admitted("acme", 900)],
            [50, 10, 50, 50]
        );
    }
}
