//! Reads a BMC's sensors and logs for an operator. Nothing is stored.

use std::{sync::Arc, time::Duration};

use bmc::{
    BmcError,
    sensors::{Health, LogEntry, Pace, Part, Sensors, faults},
};
use fleet::{HostRecord, hardware::KnownFaults};
use proto::site;
use store::Store;
use tokio::sync::{Semaphore, SemaphorePermit};

use super::watch::pace;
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
}

/// A request that may read a host's BMC. It counts against the limit until it is dropped.
struct Admitted<'a> {
    record: HostRecord,
    pace: Pace,
    _room: SemaphorePermit<'a>,
}

impl SensorQuery {
    /// For the hosts of a site.
    #[must_use]
    pub fn new(site: &Site, bmc: Arc<dyn Sensors>) -> Self {
        Self { store: site.store().clone(), bmc, room: Arc::new(Semaphore::new(MAX_REQUESTS)) }
    }

    /// All parts of a host, and their faults.
    pub async fn sensors(&self, caller: &Caller, host: &str) -> Result<site::HostSensors, OpError> {
        let query = self.begin(caller, host).await?;
        let reading = self.bmc.full(&query.record.host.bmc, &query.pace).await.map_err(unavailable)?;
        let known = KnownFaults::of(&query.record);
        Ok(site::HostSensors {
            faults: faults(&reading.parts).iter().map(|fault| known.shown(fault)).collect(),
            parts: reading.parts.into_iter().map(shown).collect(),
            unread: reading.unread,
        })
    }

    /// The event logs of a host's BMC.
    pub async fn log(&self, caller: &Caller, host: &str) -> Result<site::BmcLog, OpError> {
        let query = self.begin(caller, host).await?;
        let log = self.bmc.log(&query.record.host.bmc, &query.pace).await.map_err(unavailable)?;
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
        if let Some(doubt) = bmc_identity::doubt(&record, &record.host.id) {
            return Err(OpError::FailedPrecondition(format!("the BMC may be another machine's: {doubt}")));
        }
        let busy = |_| OpError::Unavailable(format!("{MAX_REQUESTS} BMCs are being read for others: try again"));
        let pace = pace(&self.store, &record.host.id, LIMIT);
        Ok(Admitted { record, pace, _room: self.room.try_acquire().map_err(busy)? })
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
