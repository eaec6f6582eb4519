//! Reads the records of hosts: one query for each table, however many hosts there are.

use std::{collections::BTreeMap, sync::Arc};

use ahash::{HashMap, HashSet};
use fleet::{AddressPool, AppliedReport, Dpu, DpuNumbers, Host, HostRecord, Origins};
use proto::{MachineId, MachineKind};
use sqlx::AssertSqlSafe;
use tokio_stream::StreamExt as _;

use super::{
    actions::read_action,
    dpus::read_dpu,
    events::read_event,
    findings::read_finding,
    health::read_report,
    held::read_held,
    hosts::read_host,
    instances::read_instance,
    lifecycle::read_lifecycle,
    observations::read_observation,
    requests::read_request,
    results::{SeenOrigins, read_origin},
    work_orders,
};
use crate::{
    error::{Result, StoreError, failed},
    sql::{Row, placeholders},
    writer::{Parts, Tx},
};

/// The newest actions of each host, and the newest that have not failed, so that repeated failures do not hide them.
const RECENT_ACTIONS: &str = "SELECT * FROM (SELECT actions.*, \
     ROW_NUMBER() OVER (PARTITION BY host_id ORDER BY number DESC) AS place, \
     ROW_NUMBER() OVER (PARTITION BY host_id, CASE WHEN status = 'failed' THEN 1 ELSE 0 END ORDER BY number DESC) \
     AS place_among_like FROM actions WHERE archived = 0 AND host_id IN ($) ) recent \
     WHERE place <= 100 OR (status <> 'failed' AND place_among_like <= 100) ORDER BY host_id, number DESC";

const HOSTS: &str = "SELECT * FROM hosts WHERE id IN ($)";
/// Columns that name a host, and a host or DPU.
const HOST: &str = "host_id";
const MACHINE: &str = "machine_id";

/// Ids in one query at most. Fewer are filled up to a power of two, so that there are few statements to prepare.
const ID_BATCH_SIZE: usize = 64;

impl Tx {
    /// Reads the record of a host, given its id or that of one of its DPUs.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if the machine is not known.
    pub async fn record_of_machine(&mut self, id: &MachineId) -> Result<HostRecord> {
        let host = if id.kind() == MachineKind::Dpu { self.dpu(id).await?.map(|dpu| dpu.host) } else { None };
        self.host_record(host.as_ref().unwrap_or(id)).await
    }

    /// Reads the record of a host.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if the host is not known.
    pub async fn host_record(&mut self, id: &MachineId) -> Result<HostRecord> {
        let record = match self.cached_record(id).filter(|(record, _)| record.host.id == *id) {
            Some((record, changed)) if changed.is_empty() => Some(HostRecord::clone(&record)),
            Some((record, changed)) => self.refreshed(vec![(HostRecord::clone(&record), changed)]).await?.pop(),
            None => self.host_records(std::slice::from_ref(id)).await?.pop(),
        };
        let mut record = record.ok_or_else(|| StoreError::missing("host", id))?;
        if let Some(cache) = &self.cache {
            cache.set_report_times(&mut record);
        }
        Ok(record)
    }

    /// Reads the records of several hosts, without those that are not known. The times of the last reports are those in
    /// the database.
    pub async fn host_records(&mut self, hosts: &[MachineId]) -> Result<Vec<HostRecord>> {
        self.whole_records(Some(hosts)).await
    }

    /// Reads the records of all hosts, with one scan of each table.
    pub(crate) async fn all_records(&mut self) -> Result<Vec<HostRecord>> {
        self.whole_records(None).await
    }

    /// Reads some parts of records again, which must not be [`Parts::MACHINES`].
    pub(crate) async fn refreshed(&mut self, stale: Vec<(HostRecord, Parts)>) -> Result<Vec<HostRecord>> {
        let mut found = Records::default();
        stale.into_iter().for_each(|(record, parts)| found.add(record, parts));
        self.fill(&mut found, Parts::NETWORK | Parts::LIFE, "id", HOSTS, |record, row| {
            // The row lacks the login.
            record.host = Host { bmc: std::mem::take(&mut record.host.bmc), ..read_host(row)? };
            record.life = read_lifecycle(row)?;
            Ok(())
        })
        .await?;
        self.read_parts(found).await
    }

    async fn whole_records(&mut self, hosts: Option<&[MachineId]>) -> Result<Vec<HostRecord>> {
        let mut found = Records { are_all: hosts.is_none(), ..Records::default() };
        self.each_row(HOSTS, hosts, |row| {
            found.add(HostRecord::new(read_host(row)?, read_lifecycle(row)?), Parts::all());
            Ok(())
        })
        .await?;
        let dpus = "SELECT * FROM dpus WHERE host_id IN ($)";
        self.each_row(dpus, hosts, |row| read_dpu(row).map(|dpu| found.add_dpu(dpu))).await?;
        for record in &mut found.records {
            self.add_logins(record);
            record.dpus.sort_by_key(|dpu| dpu.position);
        }
        self.read_numbers(&mut found).await?;
        if found.records.iter().any(|record| record.host.rack.is_some()) {
            let reports =
                "SELECT id, mode, report FROM hosts JOIN rack_reports USING (rack) WHERE id IN ($) ORDER BY source";
            self.fill(&mut found, Parts::MACHINES, "id", reports, |record, row| {
                read_report(row).map(|applied| record.rack_health.push(applied))
            })
            .await?;
        }
        self.read_parts(found).await
    }

    async fn read_parts(&mut self, mut found: Records) -> Result<Vec<HostRecord>> {
        found.records.iter_mut().zip(&found.parts).for_each(|(record, parts)| clear(record, *parts));
        self.read_of_machines(&mut found).await?;
        self.read_of_hosts(&mut found).await?;
        Ok(found.records)
    }

    /// Reports, events and findings, which hosts and DPUs have.
    async fn read_of_machines(&mut self, found: &mut Records) -> Result<()> {
        let observations = "SELECT * FROM observations WHERE dpu_id IN ($)";
        self.fill(found, Parts::OBSERVATIONS, "dpu_id", observations, |record, row| {
            let seen = read_observation(row)?;
            record.observations.insert(seen.dpu.clone(), Box::new(seen));
            Ok(())
        })
        .await?;
        let health = "SELECT machine_id, mode, report FROM health_reports WHERE machine_id IN ($)";
        let mut shared = HashSet::default();
        self.fill(found, Parts::HEALTH, MACHINE, health, |record, row| {
            let mut applied = AppliedReport { mode: row.parsed("mode")?, report: row.json("report")? };
            match shared.get(&applied.report.successes) {
                Some(same) => applied.report.successes = Arc::clone(same),
                None => drop(shared.insert(Arc::clone(&applied.report.successes))),
            }
            insert(&mut record.health, row, applied, |one, other| one.report.source < other.report.source)
        })
        .await?;
        let mut seen = SeenOrigins::default();
        let events = "SELECT machine_id, kind, at, arguments, origin FROM events WHERE machine_id IN ($)";
        self.fill(found, Parts::EVENTS, MACHINE, events, |record, row| {
            let Some(event) = read_event(row)? else { return Ok(()) };
            if let Some((machine, _)) = record.events.get_key_value(row.borrowed(MACHINE)?) {
                read_origin(&mut record.event_origins, machine, row, "kind", &mut seen)?;
            }
            insert(&mut record.events, row, event, |one, other| one.kind.to_string() < other.kind.to_string())
        })
        .await?;
        let findings =
            "SELECT machine_id, name, value, at, origin FROM findings WHERE awaited = 0 AND machine_id IN ($)";
        self.fill(found, Parts::FINDINGS, MACHINE, findings, |record, row| {
            if let Some((machine, _)) = record.findings.get_key_value(row.borrowed(MACHINE)?) {
                read_origin(&mut record.finding_origins, machine, row, "name", &mut seen)?;
            }
            insert(&mut record.findings, row, read_finding(row)?, |one, other| one.name < other.name)
        })
        .await
    }

    /// Instances, requests, actions and work orders, which only hosts have.
    async fn read_of_hosts(&mut self, found: &mut Records) -> Result<()> {
        self.fill(found, Parts::INSTANCE, HOST, "SELECT * FROM instances WHERE host_id IN ($)", |record, row| {
            read_instance(row).map(|instance| record.instance = Some(instance))
        })
        .await?;
        let requests = "SELECT * FROM requests WHERE host_id IN ($) ORDER BY kind";
        self.fill(found, Parts::REQUESTS, HOST, requests, |record, row| {
            read_request(row).map(|request| record.requests.extend(request))
        })
        .await?;
        self.fill(found, Parts::JOURNAL, HOST, RECENT_ACTIONS, |record, row| {
            read_action(row).map(|line| record.actions.push(line))
        })
        .await?;
        self.fill(found, Parts::JOURNAL, HOST, work_orders::OPEN_OF_HOSTS, |record, row| {
            work_orders::read(row).map(|order| record.work.push(order))
        })
        .await
    }

    /// What the site has given DPUs.
    async fn read_numbers(&mut self, found: &mut Records) -> Result<()> {
        let addresses = "SELECT owner, pool, address FROM addresses WHERE owner IN ($)";
        self.fill(found, Parts::MACHINES, "owner", addresses, |record, row| {
            let Some(numbers) = record.dpu_numbers.get_mut(row.borrowed("owner")?) else { return Ok(()) };
            match row.parsed("pool")? {
                AddressPool::Loopback => numbers.loopback = Some(row.parsed("address")?),
                AddressPool::Admin => numbers.admin_address = Some(row.parsed("address")?),
                AddressPool::InterceptVtep => numbers.intercept_vtep = Some(row.parsed("address")?),
                AddressPool::Instance | AddressPool::VrfLoopback => {}
            }
            Ok(())
        })
        .await?;
        let asns = "SELECT owner, number FROM pool_numbers WHERE pool = 'asn' AND owner IN ($)";
        self.fill(found, Parts::MACHINES, "owner", asns, |record, row| {
            let Some(numbers) = record.dpu_numbers.get_mut(row.borrowed("owner")?) else { return Ok(()) };
            row.number("number").map(|asn| numbers.asn = Some(asn))
        })
        .await?;
        self.fill(found, Parts::MACHINES, "dpu_id", "SELECT * FROM held_dpus WHERE dpu_id IN ($)", |record, row| {
            let Some(numbers) = record.dpu_numbers.get_mut(row.borrowed("dpu_id")?) else { return Ok(()) };
            read_held(row).map(|held| numbers.held = Some(held))
        })
        .await
    }

    /// Gives the records that need one of `parts` their rows of a query. The column `key` names the machine.
    async fn fill(
        &mut self,
        found: &mut Records,
        parts: Parts,
        key: &'static str,
        query: &str,
        mut read: impl FnMut(&mut HostRecord, &Row<'_>) -> Result<()>,
    ) -> Result<()> {
        let ids = found.in_need(parts, matches!(key, HOST | "id"));
        self.each_row(query, ids.as_deref(), |row| {
            found.of(row.borrowed(key)?).map_or(Ok(()), |record| read(record, row))
        })
        .await
    }

    /// Reads the rows of these machines, or of all; `IN ($)` in the query selects them.
    async fn each_row(
        &mut self,
        query: &str,
        ids: Option<&[MachineId]>,
        mut read: impl FnMut(&Row<'_>) -> Result<()>,
    ) -> Result<()> {
        let of_some = |some: &[MachineId]| {
            let count = some.len().next_power_of_two();
            let query = sqlx::query(AssertSqlSafe(query.replace('$', &placeholders(1, count))));
            some.iter().cycle().take(count).fold(query, |query, id| query.bind(id.as_str()))
        };
        let queries: Vec<_> = match ids {
            Some(ids) => ids.chunks(ID_BATCH_SIZE).map(of_some).collect(),
            None => vec![sqlx::query(AssertSqlSafe(query.replace("IN ($)", "IS NOT NULL")))],
        };
        for query in queries {
            let mut rows = query.fetch(&mut *self.inner);
            while let Some(row) = rows.next().await {
                read(&Row(&row.map_err(failed("reading hosts"))?))?;
            }
        }
        Ok(())
    }
}

/// Adds something to the ordered list of a row's machine. Most lists are short and stay so, so they get no spare room.
fn insert<T>(
    lists: &mut BTreeMap<MachineId, Vec<T>>,
    row: &Row<'_>,
    new: T,
    is_before: fn(&T, &T) -> bool,
) -> Result<()> {
    if let Some(list) = lists.get_mut(row.borrowed(MACHINE)?) {
        list.reserve_exact(1);
        list.insert(list.partition_point(|known| is_before(known, &new)), new);
    }
    Ok(())
}

/// Empties parts that are about to be read.
fn clear(record: &mut HostRecord, parts: Parts) {
    fn for_each<T>(record: &HostRecord) -> BTreeMap<MachineId, Vec<T>> {
        record.machines().map(|machine| (machine.clone(), Vec::new())).collect()
    }
    for part in parts {
        match part {
            Parts::OBSERVATIONS => record.observations.clear(),
            Parts::HEALTH => record.health = for_each(record),
            Parts::EVENTS => (record.events, record.event_origins) = (for_each(record).into(), Origins::default()),
            Parts::FINDINGS => {
                (record.findings, record.finding_origins) = (for_each(record).into(), Origins::default())
            }
            Parts::INSTANCE => record.instance = None,
            Parts::REQUESTS => record.requests.clear(),
            Parts::JOURNAL => (record.actions, record.work) = Default::default(),
            // The others are replaced as a whole.
            _ => {}
        }
    }
}

/// Records while they are being read.
#[derive(Default)]
struct Records {
    records: Vec<HostRecord>,
    /// What has to be read of each.
    parts: Vec<Parts>,
    /// The place of the record of each host and DPU.
    placeholders: HashMap<MachineId, usize>,
    /// Whether everything of the whole site is read.
    are_all: bool,
}

impl Records {
    fn add(&mut self, record: HostRecord, parts: Parts) {
        self.placeholders.extend(record.machines().map(|machine| (machine.clone(), self.records.len())));
        self.records.push(record);
        self.parts.push(parts);
    }

    fn add_dpu(&mut self, dpu: Dpu) {
        let Some(&place) = self.placeholders.get(&dpu.host) else { return };
        self.placeholders.insert(dpu.id.clone(), place);
        let record = &mut self.records[place];
        record.dpu_numbers.insert(dpu.id.clone(), DpuNumbers::default());
        record.dpus.reserve_exact(1);
        record.dpus.push(Dpu { host: record.host.id.clone(), ..dpu });
    }

    /// The record of a host, or of a DPU's host.
    fn of(&mut self, machine: &str) -> Option<&mut HostRecord> {
        self.records.get_mut(*self.placeholders.get(machine)?)
    }

    /// The machines whose records need one of these parts; `None` for all of the site.
    fn in_need(&self, parts: Parts, only_hosts: bool) -> Option<Vec<MachineId>> {
        let records = self.records.iter().zip(&self.parts).filter(|(_, needed)| needed.intersects(parts));
        let most = if only_hosts { 1 } else { usize::MAX };
        (!self.are_all).then(|| records.flat_map(|(record, _)| record.machines().take(most)).cloned().collect())
    }
}
