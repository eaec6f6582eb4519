//! Counts over the whole site, for metrics. They are kept up to date with each change of the cache.

use std::collections::BTreeMap;

use crate::records::{HostRecord, OutcomeKind, PoolId, PoolUsage, UpdateSlot};

/// Counts of a site.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct SiteStats {
    /// Hosts by state.
    pub hosts_by_state: BTreeMap<String, u64>,
    /// Hosts whose last decision was to wait.
    pub waiting: u64,
    /// Hosts whose last decision was an error.
    pub failing: u64,
    /// Hosts that count against the limit for concurrent updates, under a pack that declares no purposes.
    #[deprecated(note = "it ignores the pack's purposes: use `SiteCache::hosts_updating_in`")]
    pub updating: u64,
    /// Hosts whose update waits because of that limit.
    pub updates_queued: u64,
    /// DPUs.
    pub dpus: u64,
    /// DPUs that have reported since the given time.
    pub dpus_heard: u64,
    /// DPUs with an alert.
    pub dpus_alerting: u64,
    /// DPUs that run a version that the site never assigned.
    pub dpus_held: u64,
    /// When the first of the DPUs' certificates expires, in seconds since the epoch, as they reported it.
    pub first_certificate_end: Option<i64>,
    /// Instances.
    pub instances: u64,
    /// Addresses and numbers in use.
    pub pools: BTreeMap<PoolId, PoolUsage>,
    /// Open work orders, by action.
    pub work_by_action: BTreeMap<String, u64>,
    /// Hosts that an interlock holds, by interlock.
    pub held_by_interlock: BTreeMap<String, u64>,
}

impl SiteStats {
    /// Adds a host with `sign` 1, and takes it out again with -1.
    pub fn count(&mut self, record: &HostRecord, sign: i64) {
        let add = |count: &mut u64, applies: bool| *count = count.saturating_add_signed(sign * i64::from(applies));
        let add_named = |counts: &mut BTreeMap<String, u64>, name: &str| {
            let count = counts.entry(name.to_owned()).or_default();
            add(count, true);
            if *count == 0 {
                counts.remove(name);
            }
        };
        add_named(&mut self.hosts_by_state, record.life.state.as_str());
        add(&mut self.waiting, record.life.outcome.kind == OutcomeKind::Wait);
        add(&mut self.failing, record.life.outcome.kind == OutcomeKind::Error);
        self.count_updating(record, sign);
        add(&mut self.updates_queued, record.update_slot() == Some(UpdateSlot::Queued));
        add(&mut self.instances, record.instance.is_some());
        if let Some((interlock, _)) = record.life.outcome.interlock() {
            add_named(&mut self.held_by_interlock, interlock);
        }
        for order in &record.work {
            add_named(&mut self.work_by_action, &order.line.name);
        }
        for dpu in &record.dpus {
            add(&mut self.dpus, true);
            add(&mut self.dpus_held, record.numbers_of(&dpu.id).held.is_some());
            let mut reports = record.health.get(&dpu.id).into_iter().flatten();
            add(&mut self.dpus_alerting, reports.any(|applied| !applied.report.alerts.is_empty()));
        }
    }
}
