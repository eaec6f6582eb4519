//! Driver `sensors`.

use std::{
    collections::{BTreeMap, HashMap},
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use async_trait::async_trait;
use bmc::{
    BmcError,
    sensors::{FaultClass, Pace, Reading, Sensors},
};
use fleet::{
    ActionStatus, FindingId, HostRecord, SensorSettings, SiteCache,
    hardware::{KnownFaults, Pass},
};
use proto::MachineId;
use store::{Store, StoreError};
use tokio::task::{Id, JoinSet};
use types::Timestamp;

use super::{storing::FaultWriter, turns::Turns};
use crate::{
    bmc_identity,
    driver::{Driver, Needs, PassError, Schedule},
    management::ManagementNetwork,
    site::Site,
};

/// The limits of one kind of pass.
struct Limits {
    /// So many hosts can be in such a pass at a time.
    hosts: usize,
    /// One pass may take so long.
    time: Duration,
}

const QUICK: Limits = Limits { hosts: 256, time: Duration::from_secs(60) };
const FULL: Limits = Limits { hosts: 32, time: Duration::from_secs(600) };
/// An action that has no result after so long no longer keeps the BMC busy.
const ACTION_LIMIT: Duration = Duration::from_secs(30);

/// What the driver has seen, for metrics.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct SensorFigures {
    /// Hosts by the classes of their faults.
    pub hosts: BTreeMap<&'static str, u64>,
    /// Hosts whose BMCs cannot be read.
    pub unread: u64,
    /// Quick passes that have ended.
    pub quick_passes: u64,
    /// Full passes that have ended.
    pub full_passes: u64,
    /// How long the most overdue quick pass has waited.
    pub delay: Duration,
}

/// One pass over one host, which is due or runs.
struct HostPass {
    host: MachineId,
    pass: Pass,
    due: Instant,
}

/// Reads each host's BMC in turn, and stores the faults that begin and end.
pub struct SensorWatch {
    writer: FaultWriter,
    management: ManagementNetwork,
    bmc: Arc<dyn Sensors>,
    settings: SensorSettings,
    turns: HashMap<MachineId, Turns>,
    /// When the hosts are listed and the racks' leaks are counted again.
    list_at: Instant,
    /// Each reading is awaited where it begins, and gets no task.
    is_one_by_one: bool,
    tasks: JoinSet<Result<Reading, BmcError>>,
    running: HashMap<Id, HostPass>,
    figures: Arc<Mutex<SensorFigures>>,
}

impl SensorWatch {
    /// For the hosts of a site.
    #[must_use]
    pub fn new(site: &Site, bmc: Arc<dyn Sensors>, settings: SensorSettings) -> Self {
        Self {
            writer: FaultWriter { store: site.store().clone(), dirty: site.dirty().clone() },
            management: site.management().clone(),
            bmc,
            settings,
            turns: HashMap::new(),
            list_at: types::steady_now(),
            is_one_by_one: false,
            tasks: JoinSet::new(),
            running: HashMap::new(),
            figures: Arc::default(),
        }
    }

    /// Makes each pass of the driver await its readings one by one and in a fixed order, as a simulation needs it.
    #[must_use]
    pub fn one_by_one(self) -> Self {
        Self { is_one_by_one: true, ..self }
    }

    /// Its figures, which it keeps current.
    #[must_use]
    pub fn figures(&self) -> Arc<Mutex<SensorFigures>> {
        Arc::clone(&self.figures)
    }

    fn count(&self, change: impl FnOnce(&mut SensorFigures)) {
        change(&mut self.figures.lock().unwrap_or_else(PoisonError::into_inner));
    }

    async fn list(&mut self, site: &SiteCache, now: Instant) -> Result<(), StoreError> {
        let mut records = site.all();
        if self.is_one_by_one {
            records.sort_unstable_by(|one, other| one.host.name.cmp(&other.host.name));
        }
        let mut former = std::mem::take(&mut self.turns);
        let mut hosts = BTreeMap::from(FaultClass::ALL.map(|class| (class.name(), 0)));
        let mut unread = 0;
        for record in &records {
            let id = &record.host.id;
            let faults = KnownFaults::of(record);
            let turns = former.remove(id).unwrap_or_else(|| Turns::new(&record.host.name, &self.settings, now));
            self.turns.insert(id.clone(), turns);
            for class in FaultClass::ALL.into_iter().filter(|class| faults.with(*class).next().is_some()) {
                *hosts.entry(class.name()).or_default() += 1;
            }
            unread += u64::from(record.finding(id, FindingId::SENSORS_UNREAD).is_some());
        }
        self.count(|figures| {
            figures.hosts = hosts;
            figures.unread = unread;
        });
        self.writer.rack_leaks(&records).await?;
        self.list_at = now + self.settings.interval() / 2;
        Ok(())
    }

    /// Returns the passes of a kind that are due. Those that have waited longest come first.
    fn due(&self, pass: Pass, now: Instant) -> Vec<HostPass> {
        let mut all = Vec::new();
        for (host, turns) in &self.turns {
            if let Some(due) = turns.due(pass, now) {
                all.push(HostPass { host: host.clone(), pass, due });
            }
        }
        all.sort_unstable_by(|one, other| {
            one.due.cmp(&other.due).then_with(|| one.host.as_str().cmp(other.host.as_str()))
        });
        all
    }

    /// Begins the passes that are due, as far as there is room.
    async fn begin(&mut self, site: &SiteCache, pass: Pass, now: Instant) -> Result<(), StoreError> {
        let limits = if pass == Pass::Quick { QUICK } else { FULL };
        let mut room = limits.hosts.saturating_sub(self.running.values().filter(|one| one.pass == pass).count());
        let waiting = self.due(pass, now);
        if pass == Pass::Quick {
            let delay = waiting.first().map(|first| now - first.due).unwrap_or_default();
            self.count(|figures| figures.delay = delay);
        }
        for next in waiting {
            if room == 0 {
                break;
            }
            let Some(turns) = self.turns.get_mut(&next.host) else { continue };
            let Some(record) = site.host(&next.host).filter(|record| may_be_read(record)) else {
                turns.skip(&self.settings, now);
                continue;
            };
            let Ok(permit) = self.management.explore(site, &record.host.bmc) else {
                turns.skip(&self.settings, now);
                continue;
            };
            turns.begin(pass);
            let bmc = Arc::clone(&self.bmc);
            let layout = turns.layout.clone();
            let pace = pace(&self.writer.store, &next.host, limits.time);
            let reading = async move {
                let _permit = permit;
                let access = &record.host.bmc;
                if pass == Pass::Quick { bmc.quick(access, layout, &pace).await } else { bmc.full(access, &pace).await }
            };
            if self.is_one_by_one {
                let read = reading.await.map_err(|error| error.to_string());
                self.end(next, read).await?;
            } else {
                let task = self.tasks.spawn(reading);
                self.running.insert(task.id(), next);
            }
            room -= 1;
        }
        Ok(())
    }

    /// Ends the pass that a task has run.
    async fn end_task(&mut self, task: Id, read: Result<Reading, String>) -> Result<(), StoreError> {
        let Some(ended) = self.running.remove(&task) else { return Ok(()) };
        self.end(ended, read).await
    }

    async fn end(
        &mut self,
        HostPass { host, pass, due }: HostPass,
        read: Result<Reading, String>,
    ) -> Result<(), StoreError> {
        let now = types::steady_now();
        let record = self.writer.store.cached_now().and_then(|site| site.host(&host));
        let before = record.as_deref().map(KnownFaults::of).unwrap_or_default();
        let after =
            read.as_ref().map_or_else(|_| before.clone(), |reading| before.after(pass, reading, Timestamp::now()));
        self.count(|figures| {
            if pass == Pass::Quick {
                figures.quick_passes += 1;
            } else {
                figures.full_passes += 1;
            }
        });
        let Some(turns) = self.turns.get_mut(&host) else { return Ok(()) };
        if pass == Pass::Quick {
            turns.end_quick(read.as_ref().ok(), due, &self.settings, now);
        } else {
            // A change counts as settled only once it is known to be stored.
            let is_complete = read.as_ref().is_ok_and(|reading| reading.unread.is_empty());
            turns.end_full(is_complete && after.all().is_empty() && before.all().is_empty(), &self.settings, now);
        }
        let is_read = turns.is_read();
        let unread_since = turns.unread_since();
        let Some(record) = record else { return Ok(()) };
        // Faults that cannot be read are not replaced: a pass reads only some parts, and would clear the others.
        if after != before && KnownFaults::FINDING.read(&record).is_ok() {
            self.writer.faults(&record, &before, &after).await?;
            self.list_at = now;
        }
        if pass == Pass::Quick && (is_read || unread_since.is_some()) {
            let why = read.map_or_else(|error| error, |reading| reading.unread.join("; "));
            self.writer.unread(&record, unread_since.map(|since| (since, why))).await?;
        }
        Ok(())
    }
}

/// A BMC that may be another machine's would give this host that one's faults.
fn may_be_read(record: &HostRecord) -> bool {
    !record.host.bmc.url.is_empty()
        && record.finding(&record.host.id, FindingId::LOGINS_DELETED).is_none()
        && bmc_identity::doubt(record, &record.host.id).is_none()
}

/// Has a pass wait while an action of the lifecycle runs on the host's BMC.
pub(super) fn pace(store: &Store, host: &MachineId, limit: Duration) -> Pace {
    let store = store.clone();
    let host = host.clone();
    Pace::new(limit, move || {
        let record = store.cached_now().and_then(|site| site.host(&host));
        record.as_ref().and_then(|record| record.actions.first()).is_some_and(|last| {
            last.status == ActionStatus::Intended
                && last.name.starts_with("redfish.")
                && Timestamp::now().since(last.intended_at) < ACTION_LIMIT
        })
    })
}

#[async_trait]
impl Driver for SensorWatch {
    fn name(&self) -> &'static str {
        "sensors"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every((self.settings.interval() / 4).min(Duration::from_secs(1))).with_needs(Needs::Changes)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        while let Some(ended) = self.tasks.try_join_next_with_id() {
            match ended {
                Ok((task, read)) => self.end_task(task, read.map_err(|error| error.to_string())).await?,
                Err(error) => self.end_task(error.id(), Err(error.to_string())).await?,
            }
        }
        let site = self.writer.store.cached().await?;
        let now = types::steady_now();
        if now >= self.list_at {
            self.list(&site, now).await?;
        }
        self.begin(&site, Pass::Quick, now).await?;
        self.begin(&site, Pass::Full, now).await?;
        Ok(())
    }
}
