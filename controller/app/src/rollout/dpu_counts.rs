//! Keeps the counts of a rollout's DPUs from one status to the next.
//!
//! Each scrape of the metrics asks for the status. Whether a DPU has confirmed its configuration follows from its host's
//! record and the [`Basis`] alone, so only the hosts that have changed are counted again.

use std::collections::{HashMap, HashSet};

use fleet::{HostCursor, SiteCache};
use proto::MachineId;
use types::Timestamp;

/// The DPUs of one host or of all, counted by their reports.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct DpuCount {
    pub(super) dpus: u32,
    /// This many DPUs are served the target.
    pub(super) given: u32,
    pub(super) confirmed: u32,
    pub(super) self_managed: u32,
    pub(super) lagging: u32,
}

/// What the counts of all hosts depend on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Basis {
    pub(super) active: u32,
    pub(super) target: u32,
    pub(super) began_at: Timestamp,
    pub(super) is_open: bool,
    pub(super) restored_at: Option<Timestamp>,
}

#[derive(Default)]
pub(super) struct DpuCounts {
    /// This is `None` until a count of all hosts has ended.
    counted: Option<(Basis, HostCursor)>,
    by_host: HashMap<MachineId, DpuCount>,
    pub(super) total: DpuCount,
    /// These hosts have a DPU that lags.
    pub(super) lagging: HashSet<MachineId>,
}

impl DpuCounts {
    /// Brings the counts up to date. `count` returns `None` for a deleted host. A call that is cancelled loses nothing.
    pub(super) async fn update(
        &mut self,
        cache: &SiteCache,
        basis: Basis,
        count: impl Fn(&MachineId) -> Option<DpuCount>,
    ) {
        let cursor = cache.host_cursor();
        let changed = match self.counted {
            Some((former, since)) if former == basis => cache.hosts_changed_since(since),
            _ => None,
        };
        if changed.is_none() {
            *self = Self::default();
        }
        for host in changed.unwrap_or_else(|| cache.host_ids()) {
            tokio::task::consume_budget().await;
            self.replace(&host, count(&host));
        }
        self.counted = Some((basis, cursor));
    }

    fn replace(&mut self, host: &MachineId, count: Option<DpuCount>) {
        let former = match count {
            Some(count) => self.by_host.insert(host.clone(), count),
            None => self.by_host.remove(host),
        };
        let former = former.unwrap_or_default();
        let count = count.unwrap_or_default();
        self.total = DpuCount {
            dpus: self.total.dpus + count.dpus - former.dpus,
            given: self.total.given + count.given - former.given,
            confirmed: self.total.confirmed + count.confirmed - former.confirmed,
            self_managed: self.total.self_managed + count.self_managed - former.self_managed,
            lagging: self.total.lagging + count.lagging - former.lagging,
        };
        if count.lagging > 0 {
            self.lagging.insert(host.clone());
        } else {
            self.lagging.remove(host);
        }
    }
}

#[cfg(test)]
mod tests {
    use fleet::{CacheWriter, SiteUpdate};

    use super::*;

    fn host_id(number: u8) -> MachineId {
        format!("fm100hs{number:0>52}").parse().unwrap()
    }

    #[tokio::test]
    async fn only_a_host_that_has_changed_is_counted_again() {
        let cache = CacheWriter::default();
        let now = Timestamp::now();
        let change =
            |number| cache.publish(SiteUpdate { hosts: vec![(host_id(number), None)], ..Default::default() }, now);
        let basis = Basis { active: 2, target: 2, began_at: now, is_open: false, restored_at: None };
        let lagging = DpuCount { dpus: 2, lagging: 2, ..Default::default() };
        let mut counts = DpuCounts::default();
        counts.update(&cache, basis, |_| None).await;

        change(1);
        change(2);
        counts.update(&cache, basis, |_| Some(lagging)).await;
        assert_eq!(counts.total.lagging, 4);

        change(2);
        counts.update(&cache, basis, |_| None).await;
        assert_eq!(counts.total, lagging);
        assert_eq!(counts.lagging, HashSet::from([host_id(1)]));

        counts.update(&cache, Basis { target: 3, ..basis }, |_| None).await;
        assert_eq!(counts.total, DpuCount::default());
    }
}
