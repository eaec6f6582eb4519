//! Reads a BMC's sensors and logs for an operator. Nothing is stored.

use std::{sync::Arc, time::Duration};

use bmc::{
    Access, BmcError,
    sensors::{Fault, Health, LogEntry, Pace, Part, Reading, Sensors},
};
use fleet::{
    HostRecord,
    hardware::{KnownDetectors, KnownFaults},
};
use proto::site;
use store::Store;
use tokio::sync::{Semaphore, SemaphorePermit};

use super::{
    lost_parts::note_lost_parts,
    watch::{note_missing_detectors, pace},
};
use crate::{
    bmc_identity,
    ops::{Caller, OpError, Permission, cached_host},
    site::Site,
};

/// Requests that are answered at a time, and how long each may take.
const MAX_REQUESTS: usize = 8;
const LIMIT: Duration = Duration::from_secs(50);

/// Asks hosts' BMCs. Clones share their limit.
#[derive(Clone)]
pub struct SensorQuery {
    store: Store,
    bmc: Arc<dyn Sensors>,
    room: Arc<Semaphore>,
    /// The driver runs, so what it has stored is current.
    is_watched: bool,
}

/// A request that may read a host's BMC. It counts against the limit until it is dropped.
struct Admitted<'a> {
    record: HostRecord,
    login: Access,
    pace: Pace,
    _room: SemaphorePermit<'a>,
}

impl SensorQuery {
    /// For the hosts of a site.
    #[must_use]
    pub fn new(site: &Site, bmc: Arc<dyn Sensors>) -> Self {
        Self {
            store: site.store().clone(),
            bmc,
            room: Arc::new(Semaphore::new(MAX_REQUESTS)),
            is_watched: site.switches().sensors,
        }
    }

    /// All parts of a host, and their faults, including stored ones that have yet to end.
    pub async fn sensors(&self, caller: &Caller, host: &str) -> Result<site::HostSensors, OpError> {
        let query = self.begin(caller, host).await?;
        let mut reading = self.bmc.full(&query.login, &query.pace).await.map_err(unavailable)?;
        let known = KnownFaults::of(&query.record);
        if self.is_watched {
            note_lost_parts(&query.record, &mut reading);
        }
        let mut all = reading.faults();
        if self.is_watched {
            note_missing_detectors(&query.record, &KnownDetectors::shown_by(&reading), &mut reading);
            for stored in known.all() {
                if !all.iter().any(|fault| known.same_as(fault) == Some(stored)) {
                    let mut fault = stored.fault.clone();
                    fault.message = former_reason(&reading, &fault).to_owned();
                    all.push(fault);
                }
            }
            all.sort();
        }
        Ok(site::HostSensors {
            faults: all.iter().map(|fault| known.shown(fault)).collect(),
            parts: reading.parts.into_iter().map(shown).collect(),
            unread: reading.unread,
        })
    }

    /// The event logs of a host's BMC.
    pub async fn log(&self, caller: &Caller, host: &str) -> Result<site::BmcLog, OpError> {
        let query = self.begin(caller, host).await?;
        let log = self.bmc.log(&query.login, &query.pace).await.map_err(unavailable)?;
        let shown = |LogEntry { created, log, id, severity, message, .. }| site::BmcLogEntry {
            created,
            log,
            id,
            severity,
            message,
        };
        Ok(site::BmcLog { entries: log.entries.into_iter().map(shown).collect(), unread: log.unread })
    }

    async fn begin(&self, caller: &Caller, host: &str) -> Result<Admitted<'_>, OpError> {
        caller.require(Permission::Read)?;
        let record = cached_host(&*self.store.cached().await?, host)?;
        let in_doubt = |doubt| OpError::FailedPrecondition(format!("the BMC may be another machine's: {doubt}"));
        let login = bmc_identity::login(&record, &record.host.id).map_err(in_doubt)?.clone();
        let busy = |_| OpError::Unavailable(format!("{MAX_REQUESTS} BMCs are being read for others: try again"));
        let pace = pace(&self.store, &record.host.id, LIMIT);
        Ok(Admitted { record, login, pace, _room: self.room.try_acquire().map_err(busy)? })
    }
}

/// Says why a stored fault is listed although the reading does not have it.
fn former_reason(reading: &Reading, fault: &Fault) -> &'static str {
    if reading.shows_end_of(fault) {
        "the BMC no longer reports it"
    } else {
        "the BMC has not called the part well since"
    }
}

fn unavailable(error: BmcError) -> OpError {
    OpError::FailedPrecondition(error.to_string())
}

fn shown(Part { kind, path, name, health, state, reading, unit, .. }: Part) -> site::HardwarePart {
    let kind = kind.name().to_owned();
    let health = health.map(Health::name).unwrap_or_default().to_owned();
    site::HardwarePart { kind, name, path, health, state, reading, unit }
}
