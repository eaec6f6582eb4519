//! Driver `sensors`.

use std::{
    collections::{BTreeMap, HashMap},
    fmt::Display,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use bmc::sensors::{Fault, FaultClass, Pace, Reading, Sensors};
use fleet::{
    ActionStatus, FindingId, HostRecord, SensorSettings, SiteCache,
    hardware::{KnownDetectors, KnownFaults, Pass},
    infiniband::HostPorts,
};
use proto::MachineId;
use store::{Store, StoreError};
use tokio::task::{Id, JoinSet};
use types::Timestamp;

use super::{
    account::Coverage,
    admission::{admit, check_bmc, is_leaving},
    false_alarms::is_ignored,
    lost_parts::{needs_second_look, note_lost_parts},
    storing::FaultWriter,
    turns::{Outlook, Turns},
};
use crate::{
    driver::{Needs, PassError, Schedule, StaticDriver},
    facts,
    findings::{self, BootReading},
    power::power_word,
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
/// The rules' name for how long a part has to be well before its fault ends.
const QUIET_TIME: &str = "fault_quiet_time";
/// Under rules without that time, it is as long as so many quick passes.
const QUIET_PASSES: u32 = 3;

/// What the driver has seen, for metrics.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct SensorFigures {
    /// Hosts by the classes of their faults.
    pub hosts: BTreeMap<&'static str, u64>,
    /// Hosts whose BMCs are not read completely.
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
    /// It is a full pass that follows a change.
    is_urgent: bool,
    /// The host had last booted at this time when the pass began.
    boot: Timestamp,
    began_at: Timestamp,
}

/// Reads each host's BMC in turn, and stores the faults that begin and end.
pub struct SensorWatch {
    writer: FaultWriter,
    site: Site,
    bmc: Arc<dyn Sensors>,
    settings: SensorSettings,
    turns: HashMap<MachineId, Turns>,
    /// When the hosts are listed and the racks' leaks are counted again.
    list_at: Instant,
    /// Each reading is awaited where it begins, and gets no task.
    is_one_by_one: bool,
    tasks: JoinSet<Reading>,
    running: HashMap<Id, HostPass>,
    figures: Arc<Mutex<SensorFigures>>,
}

impl SensorWatch {
    /// For the hosts of a site.
    #[must_use]
    pub fn new(site: &Site, bmc: Arc<dyn Sensors>, settings: SensorSettings) -> Self {
        Self {
            writer: FaultWriter { store: site.store().clone(), dirty: site.dirty().clone() },
            site: site.clone(),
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

    fn count_pass(&self, pass: Pass) {
        self.count(|figures| {
            if pass == Pass::Quick {
                figures.quick_passes += 1;
            } else {
                figures.full_passes += 1;
            }
        });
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
            let mut turns = former.remove(id).unwrap_or_else(|| Turns::new(&record.host.name, &self.settings, now));
            turns.follow_retry(record.finding(id, FindingId::BMC_RETRY).map(|retry| retry.at), now);
            turns.follow_boot(BootReading::unread_boot(record), now);
            let ports = HostPorts::of(record);
            turns.follow_serials(ports.has_serials(), now);
            if ports.has_any_serial()
                && let Some(started_at) = crate::power::started_at(record)
            {
                turns.follow_start(Timestamp::now().since(started_at), now);
            }
            self.turns.insert(id.clone(), turns);
            for class in FaultClass::ALL.into_iter().filter(|class| faults.has_counting(*class)) {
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

    /// Returns the passes of a kind that are due. Urgent ones come first, and then those that have waited longest.
    fn due(&self, pass: Pass, now: Instant) -> Vec<HostPass> {
        let mut all = Vec::new();
        for (host, turns) in &self.turns {
            if let Some(due) = turns.due(pass, now) {
                all.push(HostPass {
                    host: host.clone(),
                    pass,
                    due,
                    is_urgent: pass == Pass::Full && turns.is_outdated,
                    boot: Timestamp::default(),
                    began_at: Timestamp::default(),
                });
            }
        }
        all.sort_unstable_by(|one, other| {
            let by_need = other.is_urgent.cmp(&one.is_urgent).then(one.due.cmp(&other.due));
            by_need.then_with(|| one.host.as_str().cmp(other.host.as_str()))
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
        for mut next in waiting {
            if room == 0 {
                break;
            }
            let Some(turns) = self.turns.get_mut(&next.host) else { continue };
            let Some(record) = site.host(&next.host) else { continue };
            turns.begin(pass);
            next.boot = BootReading::last_boot(&record).unwrap_or_default();
            next.began_at = Timestamp::now();
            let layout = turns.layout.clone();
            let admitted = check_bmc(&record).and_then(|login| Ok((login.clone(), admit(&self.site, site, &record)?)));
            let (login, permit) = match admitted {
                Ok(admitted) => admitted,
                Err(obstacle) => {
                    self.end(next, nothing_read(&obstacle)).await?;
                    continue;
                }
            };
            let bmc = Arc::clone(&self.bmc);
            let pace = pace(&self.writer.store, &next.host, limits.time);
            let reading = async move {
                let _permit = permit;
                let read = if pass == Pass::Quick {
                    bmc.quick(&login, layout, &pace).await
                } else {
                    bmc.full(&login, &pace).await
                };
                read.unwrap_or_else(|error| nothing_read(&error))
            };
            if self.is_one_by_one {
                self.count_pass(pass);
                self.end(next, reading.await).await?;
            } else {
                let task = self.tasks.spawn(reading);
                self.running.insert(task.id(), next);
            }
            room -= 1;
        }
        Ok(())
    }

    /// Ends the pass that a task has run.
    async fn end_task(&mut self, task: Id, reading: Reading) -> Result<(), StoreError> {
        let Some(ended) = self.running.remove(&task) else { return Ok(()) };
        self.count_pass(ended.pass);
        self.end(ended, reading).await
    }

    /// Sets the host's next turn before anything is stored, so that a failure of the database does not end its watch.
    async fn end(&mut self, ended: HostPass, mut reading: Reading) -> Result<(), StoreError> {
        let HostPass { host, pass, due, boot, began_at, .. } = ended;
        let now = types::steady_now();
        let Some(record) = self.writer.store.cached_now().and_then(|site| site.host(&host)) else {
            // If the host still exists, the next list gives it new turns.
            self.turns.remove(&host);
            return Ok(());
        };
        // The pass itself may have met a new key.
        if let Err(obstacle) = check_bmc(&record) {
            reading = nothing_read(&obstacle);
        }
        let Some(mut turns) = self.turns.remove(&host) else { return Ok(()) };
        let detectors = KnownDetectors::shown_by(&reading);
        let lacks_detectors = pass == Pass::Quick && note_missing_detectors(&record, &detectors, &mut reading);
        let mut ever_read = None;
        if pass == Pass::Full {
            ever_read.insert(findings::ever_read(&record)).review(&mut reading);
            reading.is_gap_lasting = turns.account.has_gap_in_full_passes();
            note_lost_parts(&record, &mut reading);
            turns.suspects_loss = !turns.suspects_loss && needs_second_look(&record, &reading);
            if turns.suspects_loss {
                reading.missing.clear();
            }
        } else if turns.suspects_loss && record.instance.is_none() {
            turns.hasten_full(now);
        }
        let before = KnownFaults::of(&record);
        let after = self.faults_after(&record, &before, pass, &reading);
        let mut power = Vec::new();
        if pass == Pass::Quick {
            power = turns.power.note(&record, reading.power.map(power_word), began_at);
            turns.end_quick(&reading, due, &self.settings, now);
        } else {
            turns.end_full(&reading, self.outlook(&record, &reading, &before, &after), &self.settings, now);
        }
        if lacks_detectors {
            turns.search_again();
        }
        let mut boot_reading = None;
        if pass == Pass::Full {
            if !turns.suspects_loss && missing_detectors(&record, &detectors).is_empty() {
                boot_reading = BootReading::after(&record, boot, &reading);
            }
            // A BMC needs a while after a boot, so the pauses begin short, and double.
            if boot_reading.is_none()
                && let Some(unread_boot) = BootReading::unread_boot(&record)
            {
                turns.repeat_full_within(Timestamp::now().since(unread_boot).max(self.settings.interval()), now);
            }
        }
        let coverage = if is_leaving(&self.site, &record) { Coverage::Read } else { turns.account.coverage() };
        self.turns.insert(host.clone(), turns);

        // Faults that cannot be read are not replaced: a pass reads only some parts, and would clear the others.
        if after != before && KnownFaults::FINDING.read(&record).is_ok() {
            let is_stored = self.writer.faults(&record, &before, &after).await?;
            if !is_stored && let Some(turns) = self.turns.get_mut(&host) {
                turns.hasten_full(now);
                boot_reading = None;
            }
            self.list_at = now;
        }
        if let Some(ever_read) = &ever_read {
            self.writer.ever_read(&record, ever_read).await?;
            self.writer.parts(&record, &reading).await?;
            self.writer.gpu_serials(&record, &reading).await?;
            // A pass that began before the last boot can have read adapters that were replaced since.
            if boot >= BootReading::last_boot(&record).unwrap_or_default() {
                self.writer.adapter_serials(&record, &reading).await?;
            }
        }
        self.writer.power(&record, &power).await?;
        self.writer.detectors(&record, &detectors).await?;
        // This lets the host go to a tenant, so it follows the faults.
        if let Some(boot_reading) = boot_reading {
            self.writer.boot_reading(&record, &boot_reading).await?;
        }
        self.writer.coverage(&record, coverage).await
    }

    fn quiet_time(&self, record: &HostRecord) -> Duration {
        match self.site.packs().rules().of(record).timeout(QUIET_TIME) {
            Some(seconds) => Duration::from_secs(u64::try_from(seconds).unwrap_or_default()),
            None => self.settings.interval() * QUIET_PASSES,
        }
    }

    fn faults_after(&self, record: &HostRecord, before: &KnownFaults, pass: Pass, reading: &Reading) -> KnownFaults {
        let now = Timestamp::now();
        let rules = self.site.packs().rules().of(record);
        let is_false_alarm =
            |fault: &Fault| is_ignored(&rules, facts::snapshot(record, self.site.switches(), now), fault);
        before.after_under_rules(pass, reading, self.quiet_time(record), &is_false_alarm, now)
    }

    fn outlook(&self, record: &HostRecord, reading: &Reading, before: &KnownFaults, after: &KnownFaults) -> Outlook {
        let of_parts = after.all().iter().filter(|known| !known.fault.is_of_leak_detector());
        if let Some(since) = of_parts.filter_map(|known| known.quiet_since).min() {
            let elapsed = Timestamp::now().since(Timestamp::from_micros(since));
            return Outlook::Quiet(self.quiet_time(record).saturating_sub(elapsed));
        }
        // A change counts as settled only once it is known to be stored.
        let is_well = after.all().is_empty() && before.all().is_empty();
        if is_well && reading.is_complete() { Outlook::Settled } else { Outlook::Unsettled }
    }
}

fn nothing_read(why: &dyn Display) -> Reading {
    let mut reading = Reading::default();
    reading.unread.push(why.to_string());
    reading
}

/// Returns what a full pass has to store as the reading after a boot. A stored value that cannot be read is not replaced.
fn missing_detectors(record: &HostRecord, shown: &KnownDetectors) -> Vec<String> {
    KnownDetectors::FINDING.read_or_default(record).unwrap_or_default().missing_from(shown)
}

/// Makes a reading incomplete that lacks leak detectors which the host has had. Returns whether it has done so.
pub(super) fn note_missing_detectors(record: &HostRecord, shown: &KnownDetectors, reading: &mut Reading) -> bool {
    let missing = missing_detectors(record, shown);
    if missing.is_empty() || reading.parts.is_empty() {
        return false;
    }
    reading.unread.push(format!("the BMC has not shown {}", missing.join(", ")));
    true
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

impl StaticDriver for SensorWatch {
    fn name(&self) -> &'static str {
        "sensors"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every((self.settings.interval() / 4).min(Duration::from_secs(1))).with_needs(Needs::Changes)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        while let Some(ended) = self.tasks.try_join_next_with_id() {
            match ended {
                Ok((task, reading)) => self.end_task(task, reading).await?,
                Err(error) => self.end_task(error.id(), nothing_read(&error)).await?,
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
