//! Driver `updates`.

use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, Instant},
};

use async_trait::async_trait;
use bmc::BmcClient;
use fleet::{FindingId, HostRecord, SiteCache, config::FirmwareUpdateSettings, hardware::Standing};
use proto::MachineId;
use rules::{Prevented, Purpose, RuleSet};
use sha2::{Digest as _, Sha256};
use store::StoreError;
use tokio::task::JoinHandle;
use types::Timestamp;

use super::{
    offers::{Host, Use, offers},
    survey::Survey,
};
use crate::{
    bmc_identity,
    change::ChangeContext,
    driver::{Driver, Needs, PassError, Schedule},
    facts,
    firmware::{
        Catalogue, FirmwareUpdates,
        progress::{Progress, after_survey, follow},
    },
    site::Site,
};

/// The rules' limit for the share of a type's free hosts that gets no offer.
const PERCENT_FREE: &str = "percent_free_during_updates";
/// Hosts that are read at a time, and how long each may take.
const SURVEYS: (usize, Duration) = (64, Duration::from_secs(300));
const READ_AGAIN: Duration = Duration::from_secs(24 * 3_600);
/// The pause after a survey has failed doubles from the first to the second.
const RETRY: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(600));

struct Running {
    read_in: u64,
    catalogue: String,
    task: JoinHandle<Result<Survey, String>>,
}

/// Keeps each host's [`Standing`] current. It is its only writer.
pub struct UpdateWatch {
    site: Site,
    bmc: Arc<dyn BmcClient>,
    firmware: Arc<FirmwareUpdates>,
    settings: FirmwareUpdateSettings,
    running: HashMap<MachineId, Running>,
    /// When a host whose survey has failed is read again, and the pause until then.
    retries: HashMap<MachineId, (Instant, Duration)>,
    /// A large site gets fewer passes.
    rests_until: Instant,
}

impl UpdateWatch {
    /// For the hosts of a site.
    #[must_use]
    pub fn new(
        site: &Site,
        bmc: Arc<dyn BmcClient>,
        firmware: Arc<FirmwareUpdates>,
        settings: FirmwareUpdateSettings,
    ) -> Self {
        let (running, retries) = Default::default();
        Self { site: site.clone(), bmc, firmware, settings, running, retries, rests_until: Instant::now() }
    }

    fn digest(&self, catalogue: &Catalogue) -> String {
        let wanted = format!("{:?}", (&catalogue.hosts, &catalogue.dpus, &self.settings.dpu_image));
        data_encoding::HEXLOWER.encode(&Sha256::digest(wanted)[..8])
    }

    /// Takes in the survey of a host if that has ended, unless the host has moved meanwhile.
    async fn end_survey(&mut self, record: &HostRecord, standing: &mut Standing) {
        let id = &record.host.id;
        let has_ended = self.running.get(id).is_some_and(|running| running.task.is_finished());
        let Some(Running { read_in, catalogue, task }) = has_ended.then(|| self.running.remove(id)).flatten() else {
            return;
        };
        match task.await.unwrap_or_else(|error| Err(error.to_string())) {
            _ if read_in != record.life.version.micros() => {}
            Ok(survey) => {
                after_survey(standing, survey.installed);
                (standing.read_in, standing.read_at) = (read_in, Timestamp::now().micros());
                (standing.catalogue, standing.fault) = (catalogue, survey.faults.join("; "));
                self.retries.remove(id);
            }
            Err(fault) => {
                let pause = self.retries.get(id).map_or(RETRY.0, |(_, pause)| RETRY.1.min(*pause * 2));
                self.retries.insert(id.clone(), (Instant::now() + pause, pause));
                standing.fault = fault;
            }
        }
    }

    fn begin_survey(&mut self, site: &SiteCache, record: &Arc<HostRecord>, catalogue: &Arc<Catalogue>, digest: &str) {
        let id = &record.host.id;
        if self.running.len() >= SURVEYS.0
            || self.running.contains_key(id)
            || self.retries.get(id).is_some_and(|(at, _)| *at > Instant::now())
        {
            return;
        }
        let Ok(permit) = self.site.management().explore(site, &record.host.bmc) else { return };
        let (bmc, host, wanted) = (Arc::clone(&self.bmc), Arc::clone(record), Arc::clone(catalogue));
        let image = self.settings.dpu_image.clone();
        let task = tokio::spawn(async move {
            let _permit = permit;
            let mut machines = std::iter::once(&host.host.id).chain(host.dpus.iter().map(|dpu| &dpu.id));
            if let Some(doubt) =
                machines.find_map(|machine| bmc_identity::doubt(&host, machine).map(|why| why.to_string()))
            {
                return Err(format!("a BMC may be another machine's: {doubt}"));
            }
            let survey = tokio::time::timeout(SURVEYS.1, Survey::of(&*bmc, &host, &wanted, image.as_deref())).await;
            survey.map_err(|_| "its BMCs are too slow".to_owned())?.map_err(|error| error.to_string())
        });
        let running = Running { read_in: record.life.version.micros(), catalogue: digest.to_owned(), task };
        self.running.insert(id.clone(), running);
    }

    fn use_of(&self, record: &HostRecord, switches: &rules::Site) -> Use {
        let rules = self.site.packs().rules().of(record);
        let state = &record.life.state;
        let is_withheld = || {
            let snapshot = facts::snapshot(record, switches, Timestamp::now());
            rules.prevented_by(Prevented::Allocation, &snapshot).is_some()
        };
        let is_free = rules.is_for(Purpose::Free, state);
        let is_in_use = rules.is_for(Purpose::InUse, state);
        match &record.instance {
            _ if rules.purposes().is_update(state.as_str()) => Use::Updating,
            Some(instance) if is_in_use && instance.deletion_requested_at.is_none() => Use::Rented,
            None if is_free && record.due_updates().next().is_some() => Use::Requested,
            None if is_free && !is_withheld() => Use::Free,
            _ => Use::Other,
        }
    }

    fn offer(&self, records: &[Arc<HostRecord>], standings: &mut [Standing], digest: &str) {
        if !self.settings.automatic || standings.iter().all(|standing| standing.outdated().next().is_none()) {
            return standings.iter_mut().for_each(|standing| standing.offered.clear());
        }
        let (mut progress, mut hosts) = (Progress::default(), Vec::new());
        let switches = rules::Site { firmware_check: false, ..self.site.switches().clone() };
        for (record, standing) in records.iter().zip(&*standings) {
            progress.add(record, standing);
            hosts.push(Host {
                instance_type: record.host.instance_type.as_deref().unwrap_or_default(),
                is_free: record.instance.is_none(),
                used: self.use_of(record, &switches),
                is_read: standing.is_fresh(record) && standing.catalogue == digest,
                standing,
            });
        }
        let rules = self.site.packs().rules().current();
        let percent = rules.limits().find(|(name, _)| *name == PERCENT_FREE).map(|(_, percent)| percent);
        // Hosts that no tenant may get need not stay free.
        let percent = percent.filter(|_| !switches.outdated_firmware_prevents_allocations).unwrap_or_default();
        let offers = offers(&hosts, &progress, usize::try_from(percent).unwrap_or_default());
        standings.iter_mut().zip(offers).for_each(|(standing, offered)| standing.offered = offered);
    }

    async fn store(&self, changed: &[(&HostRecord, &Standing)]) -> Result<(), StoreError> {
        let mut tx = ChangeContext::new(self.site.store(), None).with_dirty(self.site.dirty()).begin().await?;
        for (record, standing) in changed {
            let id = &record.host.id;
            if tx.host(id).await?.is_none() {
                continue;
            }
            tx.put_finding(id, &Standing::FINDING.finding(standing, Timestamp::now())).await?;
            if standing.failed.is_empty() && Standing::EXCUSED.of(record).is_some() {
                tx.remove_finding(id, FindingId::FIRMWARE_EXCUSED).await?;
            }
        }
        tx.commit().await
    }
}

/// Whether a host's BMCs are to be read. While it is on its way somewhere, only a changed catalogue is a reason.
fn is_due(record: &HostRecord, rules: &RuleSet, standing: &Standing, digest: &str) -> bool {
    let (state, is_other) = (&record.life.state, standing.catalogue != digest);
    if rules.is_for(Purpose::Free, state) || rules.is_for(Purpose::InUse, state) {
        let is_old = Timestamp::now().since(Timestamp::from_micros(standing.read_at)) > READ_AGAIN;
        return is_other || is_old || !standing.is_fresh(record);
    }
    let is_set_up = standing.read_at > 0 || record.instance.is_some();
    is_other
        && is_set_up
        && standing.tried.is_empty()
        && !rules.purposes().is_update(state.as_str())
        && !rules.is_for(Purpose::Decommissioning, state)
}

#[async_trait]
impl Driver for UpdateWatch {
    fn name(&self) -> &'static str {
        "updates"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(Duration::from_millis(250)).with_needs(Needs::Changes)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let (began, site, catalogue) = (Instant::now(), self.site.store().cached().await?, self.firmware.catalogue());
        if began < self.rests_until {
            return Ok(());
        }
        let digest = self.digest(&catalogue);
        self.running.retain(|id, _| site.host(id).is_some());
        self.retries.retain(|id, _| site.host(id).is_some());
        let mut records = Vec::new();
        let mut before = Vec::new();
        for record in site.all() {
            // A host whose standing cannot be read is held. It gets no offer, and its standing is not replaced.
            let Ok(standing) = Standing::FINDING.read_or_default(&record) else { continue };
            records.push(record);
            before.push(standing);
        }
        let mut standings = before.clone();
        for (record, standing) in records.iter().zip(&mut standings) {
            let rules = self.site.packs().rules().of(record);
            follow(standing, record, &rules);
            self.end_survey(record, standing).await;
            if is_due(record, &rules, standing, &digest) {
                self.begin_survey(&site, record, &catalogue, &digest);
            }
        }
        self.offer(&records, &mut standings, &digest);
        // At most a twentieth of a core.
        self.rests_until = began + began.elapsed() * 20;
        let changed = records.iter().zip(&standings).zip(&before).filter(|((_, now), before)| now != before);
        let mut changed: Vec<_> = changed.map(|((record, standing), _)| (&**record, standing)).collect();
        // An offer is taken back before another host gets it.
        changed.sort_by_key(|(_, standing)| !standing.offered.is_empty());
        for some in changed.chunks(100) {
            self.store(some).await?;
        }
        Ok(())
    }
}
