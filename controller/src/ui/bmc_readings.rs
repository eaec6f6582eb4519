//! Power, model and firmware of the hosts whose pages are open, read from their BMCs in the background.
//!
//! The rules read a BMC only when they need a fact, so the stored power state is often absent. However many viewers
//! there are, a BMC is read at most once per interval.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use app::reconcile::{BmcOverview, BmcQuery};
use fleet::HostRecord;
use proto::MachineId;
use rules::{Purpose, RuleSet};

const INTERVAL: Duration = Duration::from_secs(30);

/// After a failure. It is also how long a reading is kept.
const RETRY_INTERVAL: Duration = Duration::from_secs(300);

/// How long a page waits for a host's first reading.
const PATIENCE: Duration = Duration::from_millis(500);

/// BMCs that are read at the same time.
const MAX_READS: usize = 8;

/// States in which the stored credentials may not be those of the BMC: a refused login can lock its account.
const NOT_READ_IN: [Purpose; 3] = [Purpose::Decommissioning, Purpose::Deletion, Purpose::BmcRotation];

struct Reading {
    began: Instant,
    is_running: bool,
    last: Option<BmcOverview>,
}

impl Reading {
    fn is_due(&self) -> bool {
        let has_failed = self.last.as_ref().is_some_and(|last| last.power.is_empty());
        !self.is_running && self.began.elapsed() >= if has_failed { RETRY_INTERVAL } else { INTERVAL }
    }
}

/// The last reading of each host that was looked at recently.
#[derive(Default, Clone)]
pub(super) struct BmcReadings(Arc<Mutex<BTreeMap<MachineId, Reading>>>);

impl BmcReadings {
    /// The last reading of a host. Starts the next one if that is due.
    pub(super) async fn of(&self, query: &BmcQuery, record: &HostRecord, rules: &RuleSet) -> Option<BmcOverview> {
        let id = &record.host.id;
        if record.host.bmc.url.is_empty()
            || NOT_READ_IN.iter().any(|purpose| rules.is_for(*purpose, &record.life.state))
        {
            return None;
        }
        if self.begin(id) {
            let (readings, query, record) = (self.clone(), query.clone(), record.clone());
            let read = tokio::spawn(async move {
                let overview = query.overview(&record).await;
                if let Some(reading) = readings.lock().get_mut(&record.host.id) {
                    (reading.is_running, reading.last) = (false, Some(overview));
                }
            });
            if self.last(id).is_none() {
                // After the timeout, the task goes on, and the page's next update has its result.
                let _ = tokio::time::timeout(PATIENCE, read).await;
            }
        }
        self.last(id)
    }

    /// Whether the caller is to read the BMC now.
    fn begin(&self, host: &MachineId) -> bool {
        let mut all = self.lock();
        all.retain(|_, reading| reading.began.elapsed() < RETRY_INTERVAL);
        let running = all.values().filter(|reading| reading.is_running).count();
        let is_due = running < MAX_READS && all.get(host).is_none_or(Reading::is_due);
        if is_due {
            let last = all.remove(host).and_then(|reading| reading.last);
            all.insert(host.clone(), Reading { began: Instant::now(), is_running: true, last });
        }
        is_due
    }

    fn last(&self, host: &MachineId) -> Option<BmcOverview> {
        self.lock().get(host)?.last.clone()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<MachineId, Reading>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bmc_is_read_once_per_interval_and_only_a_few_at_a_time() {
        let readings = BmcReadings::default();
        let host = |n: usize| format!("fm100ht{n:051}0").parse::<MachineId>().unwrap();
        assert!((0..MAX_READS).all(|n| readings.begin(&host(n))));
        assert!(!readings.begin(&host(MAX_READS)));
        readings.lock().get_mut(&host(0)).unwrap().is_running = false;
        assert!(!readings.begin(&host(0)));
        assert!(readings.begin(&host(MAX_READS)));
    }
}
