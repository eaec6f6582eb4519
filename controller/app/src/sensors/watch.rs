//! Driver `sensors`.

use std::{
    collections::{BTreeMap, HashMap},
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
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
use tokio::{
    task::{Id, JoinSet},
    time::Instant,
};
use types::Timestamp;

use super::{storing::FaultWriter, turns::Turns};
use crate::{
    bmc_identity,
    driver::{Driver, Needs, PassError, Schedule},
    management::ManagementNetwork,
    site::Site,
};

/// Hosts that are in a pass of each kind at a time, and how long one may take.
const QUICK: (usize, Duration) = (256, Duration::from_secs(60));
const FULL: (usize, Duration) = (32, Duration::from_secs(600));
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

struct Running {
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
    tasks: JoinSet<Result<Reading, BmcError>>,
    running: HashMap<Id, Running>,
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
            list_at: Instant::now(),
            tasks: JoinSet::new(),
            running: HashMap::new(),
            figures: Arc::default(),
        }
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
        let (records, mut former) = (site.all(), std::mem::take(&mut self.turns));
        let (mut hosts, mut unread) = (BTreeMap::from(FaultClass::ALL.map(|class| (class.name(), 0))), 0);
        for record in &records {
            let (id, faults) = (&record.host.id, KnownFaults::of(record));
            let turns = former.remove(id).unwrap_or_else(|| Turns::new(&record.host.name, &self.settings, now));
            self.turns.insert(id.clone(), turns);
            for class in FaultClass::ALL.into_iter().filter(|class| faults.with(*class).next().is_some()) {
                *hosts.entry(class.name()).or_default() += 1;
            }
            unread += u64::from(record.finding(id, FindingId::SENSORS_UNREAD).is_some());
        }
        self.count(|figures| (figures.hosts, figures.unread) = (hosts, unread));
        self.writer.rack_leaks(&records).await?;
        self.list_at = now + self.settings.interval() / 2;
        Ok(())
    }

    /// Begins the passes that have waited longest, as far as there is room.
    fn begin(&mut self, site: &SiteCache, pass: Pass, now: Instant) {
        let (room, limit) = if pass == Pass::Quick { QUICK } else { FULL };
        let mut room = room.saturating_sub(self.running.values().filter(|one| one.pass == pass).count());
        let mut due: Vec<_> =
            self.turns.iter().filter_map(|(id, turns)| Some((turns.due(pass, now)?, id.clone()))).collect();
        due.sort_unstable_by_key(|(at, _)| *at);
        if pass == Pass::Quick {
            self.count(|figures| figures.delay = due.first().map(|(at, _)| now - *at).unwrap_or_default());
        }
        for (due, host) in due {
            let Some(turns) = self.turns.get_mut(&host).filter(|_| room > 0) else { break };
            let record = site.host(&host).filter(|record| may_be_read(record));
            let permit = record.as_ref().and_then(|record| self.management.explore(site, &record.host.bmc).ok());
            let Some((record, permit)) = record.zip(permit) else {
                turns.skip(&self.settings, now);
                continue;
            };
            turns.begin(pass);
            let (bmc, layout, pace) =
                (Arc::clone(&self.bmc), turns.layout.clone(), pace(&self.writer.store, &host, limit));
            let task = self.tasks.spawn(async move {
                let (access, _permit) = (&record.host.bmc, permit);
                if pass == Pass::Quick { bmc.quick(access, layout, &pace).await } else { bmc.full(access, &pace).await }
            });
            self.running.insert(task.id(), Running { host, pass, due });
            room -= 1;
        }
    }

    async fn end(
        &mut self,
        Running { host, pass, due }: Running,
        read: Result<Reading, String>,
    ) -> Result<(), StoreError> {
        let (now, record) = (Instant::now(), self.writer.store.cached_now().and_then(|site| site.host(&host)));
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
        let (is_read, unread_since) = (turns.is_read(), turns.unread_since());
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
    let (store, host) = (store.clone(), host.clone());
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
            let (task, read) = match ended {
                Ok((task, read)) => (task, read.map_err(|error| error.to_string())),
                Err(error) => (error.id(), Err(error.to_string())),
            };
            if let Some(running) = self.running.remove(&task) {
                self.end(running, read).await?;
            }
        }
        let (site, now) = (self.writer.store.cached().await?, Instant::now());
        if now >= self.list_at {
            self.list(&site, now).await?;
        }
        self.begin(&site, Pass::Quick, now);
        self.begin(&site, Pass::Full, now);
        Ok(())
    }
}
