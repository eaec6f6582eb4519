//! Hosts in memory, with the indexes and counts that follow from them. For the site cache alone.

use std::{
    collections::BTreeMap,
    hash::Hash,
    net::IpAddr,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};

use ahash::{HashMap, HashSet};
use proto::MachineId;
use rules::StatePath;
use types::Timestamp;

use super::{
    instance_users::{InstanceUsers, hash_of},
    multiset::Multiset,
    recent_hosts::RecentHosts,
    rentals::Rentals,
    stats::SiteStats,
};
use crate::{
    ids::InstanceId,
    records::{Dpu, Event, EventKind, HostRecord, MachineAddress, UpdateSlot},
    search::SearchKeys,
};

#[derive(Debug, Default)]
pub(super) struct CachedHosts {
    pub records: HashMap<MachineId, Arc<HostRecord>>,
    pub by_name: BTreeMap<String, NamedHost>,
    pub dpus: HashMap<MachineId, CachedDpu>,
    /// When the discovery image of a host last asked for work, in microseconds since the epoch.
    pub polls: HashMap<MachineId, AtomicU64>,
    /// The host of each instance.
    pub instances: HashMap<InstanceId, MachineId>,
    pub users: InstanceUsers,
    pub rentals: Rentals,
    pub recent: RecentHosts,
    /// Hosts with open work orders.
    pub with_work: HashSet<MachineId>,
    /// Hosts with a DPU that runs a version which the site never assigned.
    pub with_fenced_dpu: HashSet<MachineId>,
    /// Hosts that were given back as broken.
    pub with_reported_issue: HashSet<MachineId>,
    /// The number of hosts without an instance, by the tenant that their label `reserved` names.
    pub labelled_vacancies: HashMap<String, u32>,
    /// The state of each host that was granted an update slot.
    pub with_update_slot: HashMap<MachineId, StatePath>,
    /// The state of each host that an operator has turned off. Its work rests, so it takes no update slot.
    turned_off: HashMap<MachineId, StatePath>,
    /// The host of each DPU's name and of each machine's address, by their hash, which takes less memory.
    unique: HashMap<u64, MachineId>,
    /// The IP addresses of all BMCs.
    pub bmcs: Multiset<IpAddr>,
    /// Without pools, and what follows from the next two.
    stats: SiteStats,
    certificate_ends: Multiset<i64>,
    /// The second of each DPU's last report.
    report_seconds: Mutex<Multiset<u64>>,
}

#[derive(Debug)]
pub(super) struct NamedHost {
    pub record: Arc<HostRecord>,
    pub keys: SearchKeys,
}

#[derive(Debug)]
pub(super) struct CachedDpu {
    pub host: Arc<HostRecord>,
    /// The revision of the site in which its host last changed.
    pub revision: u64,
    /// As in its last report.
    certificate_expiry: Option<i64>,
    /// Microseconds since the epoch; 0 if it has never reported.
    reported_at: AtomicU64,
}

impl CachedHosts {
    /// Replaces, adds or removes a host. Another host can have taken over its name or a DPU just before.
    pub(super) fn replace(&mut self, host: &MachineId, record: Option<Arc<HostRecord>>, revision: u64, now: Timestamp) {
        self.recent.add(host);
        let former = self.records.remove(host);
        let mut reported = Vec::new();
        if let Some(former) = &former {
            self.stats.count(former, -1);
            self.with_work.remove(host);
            self.with_update_slot.remove(host);
            self.turned_off.remove(host);
            self.with_fenced_dpu.remove(host);
            self.with_reported_issue.remove(host);
            if let Some(instance) = former.instance.as_ref().filter(|has| self.instances.get(&has.id) == Some(host)) {
                self.instances.remove(&instance.id);
            }
            if self.by_name.get(&former.host.name).is_some_and(|named| named.record.host.id == *host) {
                self.by_name.remove(&former.host.name);
            }
            for dpu in &former.dpus {
                if self.dpus.get(&dpu.id).is_some_and(|known| known.host.host.id == *host) {
                    reported.extend(self.replace_dpu(&dpu.id, None).map(|known| (&dpu.id, known)));
                }
            }
        }
        self.rentals.replace(former.as_deref(), record.as_deref());
        self.replace_labelled_vacancy(former.as_deref(), record.as_deref());
        self.replace_unique(host, former.as_deref(), record.as_deref());
        let [before, after] = [&former, &record].map(|record| record.as_ref()?.instance.as_ref());
        self.users.replace(host, before, after);
        let Some(record) = record else {
            self.polls.remove(host);
            return;
        };
        if let Some(polled) = self.polls.get(host) {
            polled.fetch_min(now.micros(), Ordering::Relaxed);
        }
        for dpu in &record.dpus {
            let seen = record.observations.get(&dpu.id);
            let later = reported.iter().find(|(id, _)| **id == dpu.id).and_then(|(_, known)| known.reported_at());
            // A time in the future is from a clock that was ahead.
            let at = seen.map_or(0, |seen| seen.observed_at.max(later.unwrap_or_default().min(now)).micros());
            let certificate_expiry = seen.and_then(|seen| seen.certificate_expiry);
            let known = CachedDpu { host: Arc::clone(&record), revision, certificate_expiry, reported_at: at.into() };
            self.replace_dpu(&dpu.id, Some(known));
        }
        if let Some(instance) = &record.instance {
            self.instances.insert(instance.id, host.clone());
        }
        if !record.work.is_empty() {
            self.with_work.insert(host.clone());
        }
        if record.reported_issue().is_some() {
            self.with_reported_issue.insert(host.clone());
        }
        if record.fenced_dpu().is_some() {
            self.with_fenced_dpu.insert(host.clone());
        }
        if record.finding(host, crate::FindingId::OFF_BY_OPERATOR).is_some() {
            self.turned_off.insert(host.clone(), record.life.state.clone());
        } else if record.update_slot() == Some(UpdateSlot::Granted) || record.has_periodic_work_slot() {
            self.with_update_slot.insert(host.clone(), record.life.state.clone());
        }
        self.stats.count(&record, 1);
        let named = NamedHost { record: Arc::clone(&record), keys: SearchKeys::of(&record) };
        self.by_name.insert(record.host.name.clone(), named);
        self.records.insert(host.clone(), record);
    }

    fn replace_labelled_vacancy(&mut self, former: Option<&HostRecord>, new: Option<&HostRecord>) {
        fn tenant_of(record: &HostRecord) -> Option<&str> {
            if record.instance.is_none() { record.host.reserved_for() } else { None }
        }
        if let Some(tenant) = former.and_then(tenant_of)
            && let Some(hosts) = self.labelled_vacancies.get_mut(tenant)
        {
            *hosts -= 1;
            if *hosts == 0 {
                self.labelled_vacancies.remove(tenant);
            }
        }
        if let Some(tenant) = new.and_then(tenant_of) {
            *self.labelled_vacancies.entry(tenant.to_owned()).or_default() += 1;
        }
    }

    /// Returns the former one.
    fn replace_dpu(&mut self, id: &MachineId, new: Option<CachedDpu>) -> Option<CachedDpu> {
        let counted = |dpu: &Option<CachedDpu>| {
            dpu.as_ref().map_or((None, None), |dpu| (dpu.certificate_expiry, dpu.reported_at().map(second)))
        };
        let after = counted(&new);
        let former = match new {
            Some(new) => self.dpus.insert(id.clone(), new),
            None => self.dpus.remove(id),
        };
        let before = counted(&former);
        self.certificate_ends.exchange(before.0, after.0);
        self.report_seconds().exchange(before.1, after.1);
        former
    }

    fn report_seconds(&self) -> MutexGuard<'_, Multiset<u64>> {
        self.report_seconds.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A DPU has repeated its last report, if it has one.
    pub(super) fn reported(&self, dpu: &str, at: Timestamp) {
        let Some(known) = self.dpus.get(dpu).filter(|known| known.reported_at().is_some()) else { return };
        let mut seconds = self.report_seconds();
        let former = Timestamp::from_micros(known.reported_at.fetch_max(at.micros(), Ordering::Relaxed));
        seconds.exchange(Some(second(former)), Some(second(former.max(at))));
    }

    pub(super) fn updating(&self, is_update: &dyn Fn(&str) -> bool) -> u64 {
        let update_states = self.stats.hosts_by_state.iter().filter(|(state, _)| is_update(state));
        let in_update_states: u64 = update_states.map(|(_, hosts)| hosts).sum();
        let granted_elsewhere = self.with_update_slot.values().filter(|state| !is_update(state.as_str())).count();
        let resting = self.turned_off.values().filter(|state| is_update(state.as_str())).count();
        in_update_states - resting as u64 + granted_elsewhere as u64
    }

    /// The counts of the site, with the DPUs that have reported in that second or later.
    pub(super) fn stats(&self, since: Timestamp) -> SiteStats {
        SiteStats {
            dpus_heard: self.report_seconds().count_from(second(since)),
            first_certificate_end: self.certificate_ends.least(),
            ..self.stats.clone()
        }
    }

    fn replace_unique(&mut self, host: &MachineId, former: Option<&HostRecord>, new: Option<&HostRecord>) {
        fn source(HostRecord { host, dpus, .. }: &HostRecord) -> impl PartialEq {
            (&host.name, &host.mac, &host.oob_macs, &host.bmc, dpus)
        }
        if former.map(source) == new.map(source) {
            return;
        }
        let (before, after) = (former.map(addresses).unwrap_or_default(), new.map(addresses).unwrap_or_default());
        for address in &before {
            self.bmcs.exchange(address.ip(), None);
        }
        for address in &after {
            self.bmcs.exchange(None, address.ip());
        }
        for hash in former.into_iter().flat_map(|record| unique_of(record, &before)) {
            if self.unique.get(&hash) == Some(host) {
                self.unique.remove(&hash);
            }
        }
        let hashes = new.into_iter().flat_map(|record| unique_of(record, &after));
        self.unique.extend(hashes.map(|hash| (hash, host.clone())));
    }

    /// The record of the host that is probably the one with a unique name or address.
    pub(super) fn with(&self, unique: impl Hash) -> Option<&Arc<HostRecord>> {
        self.records.get(self.unique.get(&hash_of(unique))?)
    }

    /// The DPU with this name, which a host can have too, and the record of its host.
    pub(super) fn dpu_named(&self, name: &str) -> Option<(&Arc<HostRecord>, &Dpu)> {
        let record = self.with(name)?;
        Some((record, record.dpus.iter().find(|dpu| dpu.name == name)?))
    }

    pub(super) fn set_report_times(&self, record: &mut HostRecord) {
        if let Some(polled) = self.polls.get(&record.host.id)
            && let Some(events) = record.events.get_mut(&record.host.id)
        {
            let at = Timestamp::from_micros(polled.load(Ordering::Relaxed));
            match events.iter_mut().find(|event| event.kind == EventKind::Seen) {
                Some(seen) => seen.at = seen.at.max(at),
                None => events.push(Event { kind: EventKind::Seen, at, arguments: BTreeMap::new() }),
            }
        }
        for (dpu, seen) in &mut record.observations {
            let Some(at) = self.dpus.get(dpu).and_then(CachedDpu::reported_at) else { continue };
            let stored = std::mem::replace(&mut seen.observed_at, at);
            // The health that came with the report.
            for applied in record.health.get_mut(dpu).into_iter().flatten() {
                if applied.report.observed_at == Some(stored) {
                    applied.report.observed_at = Some(at);
                }
            }
        }
    }
}

fn second(at: Timestamp) -> u64 {
    at.since_epoch().as_secs()
}

/// The addresses of a host and its DPUs.
fn addresses(record: &HostRecord) -> Vec<MachineAddress> {
    record.dpus.iter().flat_map(Dpu::addresses).chain(record.host.addresses()).map(|(_, address)| address).collect()
}

/// Hashes of what only one machine may have.
fn unique_of(record: &HostRecord, addresses: &[MachineAddress]) -> Vec<u64> {
    addresses.iter().map(hash_of).chain(record.dpus.iter().map(|dpu| hash_of(dpu.name.as_str()))).collect()
}

impl CachedDpu {
    pub(super) fn reported_at(&self) -> Option<Timestamp> {
        Some(self.reported_at.load(Ordering::Relaxed)).filter(|at| *at > 0).map(Timestamp::from_micros)
    }
}
