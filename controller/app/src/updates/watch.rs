//! Driver `updates`.

use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, Instant},
};

use bmc::BmcClient;
use fleet::{
    FindingId, HostRecord, SiteCache,
    config::FirmwareUpdateSettings,
    hardware::{Installed, Standing},
};
use proto::MachineId;
use rules::{Prevented, Purpose, RuleSet};
use sha2::{Digest as _, Sha256};
use store::StoreError;
use tokio::task::JoinHandle;
use types::{Timestamp, steady_now};

use super::{
    offers::{Host, Use, offers},
    proof::{Proofs, is_read_since_boot},
    survey::Survey,
};
use crate::{
    change::ChangeContext,
    driver::{Needs, PassError, Schedule, StaticDriver},
    facts,
    firmware::{
        Catalogue, FirmwareUpdates,
        progress::Progress,
        trials::{after_survey, follow},
    },
    periodic_work,
    rule_packs::{Blocker, unallocatable},
    site::Site,
};

/// At most this many hosts are read at a time.
const MAX_SURVEYS: usize = 64;
const SURVEY_TIME_LIMIT: Duration = Duration::from_secs(300);
const READ_AGAIN: Duration = Duration::from_secs(24 * 3_600);
/// A BMC can lack a version for a while after a boot, so a free host with such a gap is read again after this time.
const READ_GAP_AGAIN: Duration = Duration::from_secs(5 * 60);
/// The pause after a failed survey begins with this, and doubles with each further failure.
const FIRST_RETRY_PAUSE: Duration = Duration::from_secs(2);
const LONGEST_RETRY_PAUSE: Duration = Duration::from_secs(600);
/// Passes begin this many times their own length apart, so they take at most a twentieth of a core.
const REST_FACTOR: u32 = 20;
const HOSTS_PER_COMMIT: usize = 100;
/// This counts up when surveys store more than before, so that an upgraded site reads its hosts again.
const SURVEY_FORMAT: u32 = 2;

/// The error is the text that operators see as the host's fault.
type SurveyResult = Result<Survey, String>;

/// A survey that runs in the background.
struct Running {
    /// The host's state had this version when the survey began.
    read_in: u64,
    /// The survey shows nothing of a boot after this time.
    began_at: Timestamp,
    /// The survey compares with the catalogue that has this digest.
    catalogue: String,
    task: JoinHandle<SurveyResult>,
}

/// When a host whose survey has failed is read again.
struct Retry {
    at: Instant,
    pause: Duration,
}

/// Keeps each host's [`Standing`] current. It is its only writer.
pub struct UpdateWatch {
    site: Site,
    bmc: Arc<dyn BmcClient>,
    firmware: Arc<FirmwareUpdates>,
    settings: FirmwareUpdateSettings,
    running: HashMap<MachineId, Running>,
    retries: HashMap<MachineId, Retry>,
    /// A large site gets fewer passes.
    rests_until: Instant,
    /// A pass awaits each survey, and spawns none.
    is_one_by_one: bool,
    /// The last pass has left this many hosts whose deletion can leave a stop.
    hosts_with_stops: Option<usize>,
}

impl UpdateWatch {
    /// Makes the driver for the hosts of a site.
    #[must_use]
    pub fn new(
        site: &Site,
        bmc: Arc<dyn BmcClient>,
        firmware: Arc<FirmwareUpdates>,
        settings: FirmwareUpdateSettings,
    ) -> Self {
        Self {
            site: site.clone(),
            bmc,
            firmware,
            settings,
            running: HashMap::new(),
            retries: HashMap::new(),
            rests_until: steady_now(),
            is_one_by_one: false,
            hosts_with_stops: None,
        }
    }

    /// Makes each pass await its surveys one after the other, in the order of the hosts' ids, as a simulation needs it.
    /// One slow BMC then holds up all hosts.
    #[must_use]
    pub fn one_by_one(self) -> Self {
        Self { is_one_by_one: true, ..self }
    }

    fn digest(&self, catalogue: &Catalogue) -> String {
        let wanted = format!("{:?}", (SURVEY_FORMAT, &catalogue.hosts, &catalogue.dpus, &self.settings.dpu_image));
        data_encoding::HEXLOWER.encode(&Sha256::digest(wanted)[..8])
    }

    /// Takes in the survey of a host if that has ended, unless the host has moved meanwhile.
    async fn end_survey(&mut self, record: &HostRecord, standing: &mut Standing) {
        let id = &record.host.id;
        let has_ended = self.running.get(id).is_some_and(|running| running.task.is_finished());
        if !has_ended {
            return;
        }
        let Some(running) = self.running.remove(id) else { return };
        let result = running.task.await.unwrap_or_else(|error| Err(error.to_string()));
        if running.read_in == record.life.version.micros() {
            self.take_in(record, standing, running.catalogue, running.began_at, result);
        }
    }

    /// Notes the result of a survey that was made in the host's present state, with the catalogue of this digest.
    fn take_in(
        &mut self,
        record: &HostRecord,
        standing: &mut Standing,
        digest: String,
        began_at: Timestamp,
        result: SurveyResult,
    ) {
        let id = &record.host.id;
        match result {
            Ok(survey) => {
                after_survey(standing, survey.installed, digest);
                standing.read_in = record.life.version.micros();
                standing.read_at = began_at.micros();
                standing.fault = survey.faults.join("; ");
                standing.unknown = survey.unknown;
                self.retries.remove(id);
            }
            Err(fault) => {
                let pause = match self.retries.get(id) {
                    Some(last) => LONGEST_RETRY_PAUSE.min(last.pause * 2),
                    None => FIRST_RETRY_PAUSE,
                };
                self.retries.insert(id.clone(), Retry { at: steady_now() + pause, pause });
                standing.fault = fault;
            }
        }
    }

    /// Returns the survey of a host for the caller to run, or `None` if the host may not be read now.
    fn prepare_survey(
        &self,
        site: &SiteCache,
        record: &Arc<HostRecord>,
        catalogue: &Arc<Catalogue>,
    ) -> Option<impl Future<Output = SurveyResult> + Send + use<>> {
        let id = &record.host.id;
        let awaits_retry = self.retries.get(id).is_some_and(|retry| retry.at > steady_now());
        if self.running.len() >= MAX_SURVEYS || self.running.contains_key(id) || awaits_retry {
            return None;
        }
        let permit = crate::sensors::admit(&self.site, site, record).ok()?;
        let bmc = Arc::clone(&self.bmc);
        let record = Arc::clone(record);
        let catalogue = Arc::clone(catalogue);
        let dpu_image = self.settings.dpu_image.clone();
        Some(async move {
            let _permit = permit;
            let survey = Survey::of(&*bmc, &record, &catalogue, dpu_image.as_deref());
            match tokio::time::timeout(SURVEY_TIME_LIMIT, survey).await {
                Ok(result) => result.map_err(|error| error.to_string()),
                Err(_) => Err("its BMCs are too slow".to_owned()),
            }
        })
    }

    fn use_of(&self, record: &HostRecord, standing: &Standing, switches: &rules::Site) -> Use {
        let rules = self.site.packs().rules().of(record);
        let state = &record.life.state;
        let is_withheld = || {
            let snapshot = facts::snapshot(record, switches, Timestamp::now());
            // A host that the rules keep from tenants could never prove its update.
            rules.prevented_by(Prevented::Allocation, &snapshot).is_some()
                || matches!(unallocatable(&rules, record, &snapshot), Some(Blocker::Rules(_)))
        };
        let is_free = rules.is_for(Purpose::Free, state);
        let is_in_use = rules.is_for(Purpose::InUse, state);
        let awaits_proof = standing.trials.iter().any(|trial| !standing.failed.contains(&trial.key()));
        match &record.instance {
            _ if rules.purposes().is_update(state.as_str()) => Use::Updating,
            None if record.has_periodic_work_slot() || awaits_proof => Use::Updating,
            _ if !standing.trials.is_empty() => Use::Other,
            Some(instance) if is_in_use && instance.deletion_requested_at.is_none() => Use::Rented,
            None if is_free && record.due_updates().next().is_some() => Use::Requested,
            None if is_free && !is_withheld() => Use::Free,
            _ => Use::Other,
        }
    }

    /// Judges the trials of all hosts.
    fn judge(&self, site: &SiteCache, records: &[Arc<HostRecord>], standings: &mut [Standing]) {
        for standing in &mut *standings {
            standing.waits_for.clear();
            standing.is_restart_due = false;
        }
        if standings.iter().all(|standing| standing.trials.is_empty()) {
            return;
        }
        let proofs = Proofs::new(&self.site, standings, self.settings.automatic);
        for (record, standing) in records.iter().zip(standings) {
            // Only the current record has the times of the last reports.
            if !standing.trials.is_empty()
                && let Some(current) = site.current(&record.host.id)
            {
                proofs.judge(&current, standing);
            }
        }
    }

    /// Notes what a host's offer covers. An update that has begun keeps what it had.
    fn permit(&self, record: &HostRecord, standing: &mut Standing) {
        let has_begun = record.due_updates().next().is_some()
            && !self.site.packs().rules().of(record).is_for(Purpose::Free, &record.life.state);
        if standing.read_at > 0 && !has_begun {
            let covered = standing.installed.iter().filter(|one| standing.offered.contains(&one.request()));
            standing.permitted = Some(covered.map(Installed::target).collect());
        }
    }

    fn offer(&self, records: &[Arc<HostRecord>], standings: &mut [Standing], digest: &str) {
        if !self.settings.automatic || standings.iter().all(|standing| standing.outdated().next().is_none()) {
            for standing in standings {
                standing.offered.clear();
            }
            return;
        }
        let mut progress = Progress::new(self.site.store().firmware_stops());
        let mut hosts = Vec::new();
        let switches = rules::Site { firmware_check: false, ..self.site.switches().clone() };
        for (record, standing) in records.iter().zip(&*standings) {
            progress.add(record, standing);
            hosts.push(Host {
                instance_type: record.host.instance_type.as_deref().unwrap_or_default(),
                is_free: record.instance.is_none(),
                used: self.use_of(record, standing, &switches),
                is_read: standing.is_fresh(record) && standing.catalogue == digest,
                is_pinned: standing.outdated().next().is_some() && self.is_pinned(record),
                standing,
            });
        }
        let offers = offers(&hosts, &progress, self.percent_free());
        for (standing, offered) in standings.iter_mut().zip(offers) {
            standing.offered = offered;
        }
    }

    fn is_pinned(&self, record: &HostRecord) -> bool {
        let snapshot = facts::snapshot(record, self.site.switches(), Timestamp::now());
        self.site.packs().rules().of(record).pins_firmware(&snapshot)
    }

    /// Returns the share of a type's free hosts that gets no offer.
    fn percent_free(&self) -> usize {
        // Hosts that no tenant may get need not stay free.
        if self.site.switches().outdated_firmware_prevents_allocations {
            return 0;
        }
        periodic_work::percent_free(&self.site.packs().rules().current())
    }

    async fn store(&self, changed: &[(&HostRecord, &Standing)]) -> Result<(), StoreError> {
        let mut tx = ChangeContext::new(self.site.store(), None).with_dirty(self.site.dirty()).begin().await?;
        for (record, standing) in changed {
            let id = &record.host.id;
            if tx.host(id).await?.is_none() {
                continue;
            }
            tx.put_finding(id, &Standing::FINDING.finding(standing, Timestamp::now())).await?;
            let excused = Standing::excused(record);
            if standing.failed.is_empty() && Standing::EXCUSED.of(record).is_some() {
                tx.remove_finding(id, FindingId::FIRMWARE_EXCUSED).await?;
            } else if !excused.is_subset(&standing.failed) {
                tx.put_finding(id, &Standing::EXCUSED.finding(&(&excused & &standing.failed), Timestamp::now()))
                    .await?;
            }
        }
        tx.commit().await
    }
}

/// Counts the hosts whose deletion can leave a stop.
fn count_hosts_with_stops(standings: &[Standing]) -> usize {
    standings.iter().filter(|standing| !standing.failed.is_empty() || !standing.trials.is_empty()).count()
}

/// Whether a host's BMCs are to be read. While it is on its way somewhere, only a changed catalogue or the end of an update
/// is a reason.
fn is_due(record: &HostRecord, rules: &RuleSet, standing: &Standing, digest: &str) -> bool {
    let state = &record.life.state;
    let has_other_catalogue = standing.catalogue != digest;
    let awaits_reading = !standing.trials.is_empty() && !is_read_since_boot(record, standing);
    if rules.is_for(Purpose::Free, state) || rules.is_for(Purpose::InUse, state) {
        let now = Timestamp::now();
        let read_at = Timestamp::from_micros(standing.read_at);
        // A time in the future is from a clock that was ahead.
        let has_gap = record.instance.is_none() && !standing.unknown.is_empty();
        let is_old = read_at > now || now.since(read_at) > if has_gap { READ_GAP_AGAIN } else { READ_AGAIN };
        return has_other_catalogue || is_old || awaits_reading || !standing.is_fresh(record);
    }
    let is_set_up = standing.read_at > 0 || record.instance.is_some();
    let has_new_target = has_other_catalogue && is_set_up && standing.tried.is_empty();
    let has_ended_update = awaits_reading && record.due_updates().next().is_none();
    (has_new_target || has_ended_update)
        && !rules.purposes().is_update(state.as_str())
        && !rules.is_for(Purpose::Decommissioning, state)
}

impl StaticDriver for UpdateWatch {
    fn name(&self) -> &'static str {
        "updates"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(Duration::from_millis(250)).with_needs(Needs::Changes)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let began = steady_now();
        let site = self.site.store().cached().await?;
        let catalogue = self.firmware.catalogue();
        if began < self.rests_until {
            return Ok(());
        }
        let digest = self.digest(&catalogue);
        self.running.retain(|id, _| site.host(id).is_some());
        self.retries.retain(|id, _| site.host(id).is_some());
        let mut records = Vec::new();
        let mut before = Vec::new();
        let mut hosts = site.all();
        if self.is_one_by_one {
            // The cache's order differs from run to run, and decides which host is updated first.
            hosts.sort_by(|one, other| one.host.id.cmp(&other.host.id));
        }
        for record in hosts {
            // A host whose standing cannot be read is held. It gets no offer, and its standing is not replaced.
            let Ok(standing) = Standing::FINDING.read_or_default(&record) else { continue };
            records.push(record);
            before.push(standing);
        }
        // Only this driver writes standings, so another count means that such a host has been deleted.
        if self.hosts_with_stops.take() != Some(count_hosts_with_stops(&before)) {
            self.site.store().load_firmware_stops().await?;
        }
        let mut standings = before.clone();
        for (record, standing) in records.iter().zip(&mut standings) {
            let rules = self.site.packs().rules().of(record);
            follow(standing, record, &rules);
            self.end_survey(record, standing).await;
            if !is_due(record, &rules, standing, &digest) {
                continue;
            }
            let Some(survey) = self.prepare_survey(&site, record, &catalogue) else { continue };
            let began_at = Timestamp::now();
            if self.is_one_by_one {
                let result = survey.await;
                self.take_in(record, standing, digest.clone(), began_at, result);
            } else {
                let read_in = record.life.version.micros();
                let running = Running { read_in, began_at, catalogue: digest.clone(), task: tokio::spawn(survey) };
                self.running.insert(record.host.id.clone(), running);
            }
        }
        self.judge(&site, &records, &mut standings);
        self.offer(&records, &mut standings, &digest);
        for (record, standing) in records.iter().zip(&mut standings) {
            self.permit(record, standing);
        }
        self.rests_until = began + steady_now().duration_since(began) * REST_FACTOR;
        let mut changed = Vec::new();
        for (place, standing) in standings.iter().enumerate() {
            if *standing != before[place] {
                changed.push((&*records[place], standing));
            }
        }
        // An offer is taken back before another host gets it.
        changed.sort_by_key(|(_, standing)| !standing.offered.is_empty());
        for some in changed.chunks(HOSTS_PER_COMMIT) {
            self.store(some).await?;
        }
        self.hosts_with_stops = Some(count_hosts_with_stops(&standings));
        Ok(())
    }
}
