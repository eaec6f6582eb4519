//! Reads a BMC's sensors and logs for an operator. Nothing is stored.

use std::{sync::Arc, time::Duration};

use bmc::{
    Access, BmcError,
    sensors::{Fault, FaultClass, Health, LogEntry, Pace, Part, Reading, Sensors},
};
use fleet::{
    HostRecord, RequestKind,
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
    power::Order,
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

    /// Refuses a request that would turn on a host of a paused site, unless its BMC shows that it does not leak. A paused
    /// site reads no sensors, and its backup may lack the power-off for that leak.
    pub async fn check_power_on(&self, caller: &Caller, request: &site::HostRequest) -> Result<(), OpError> {
        let says = |name: &str, value: &str| request.arguments.get(name).is_some_and(|given| given == value);
        let turns_on = request.kind == RequestKind::Maintenance.to_string() && says("operation", "power_on");
        let needs_reading = self.is_watched && self.store.paused_since().is_some();
        if !turns_on || !needs_reading || request.withdraw || says(Order::RISK_DAMAGE, "true") {
            return Ok(());
        }
        caller.require(Permission::Operate)?;
        let doubt = match self.sensors(caller, &request.host).await {
            Ok(sensors) => leak_doubt(&sensors),
            Err(OpError::FailedPrecondition(why)) => {
                Some(format!("could leak, since its sensors cannot be read ({why})"))
            }
            Err(error) => return Err(error),
        };
        let Some(doubt) = doubt else { return Ok(()) };
        let record = cached_host(&*self.store.cached().await?, &request.host)?;
        Err(OpError::FailedPrecondition(format!(
            "{} {doubt}, and may have been turned off for that since the backup. To turn it on anyway, add \
             `--risk-damage` (the argument `{}=true`)",
            record.host.name,
            Order::RISK_DAMAGE
        )))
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

/// Says why a host may leak, in words that follow its name.
fn leak_doubt(sensors: &site::HostSensors) -> Option<String> {
    if let Some(leak) = sensors.faults.iter().find(|fault| fault.class == FaultClass::Leak.name()) {
        return Some(format!("leaks ({})", leak.part));
    }
    sensors.unread.first().map(|why| format!("could leak, since its sensors were not all read ({why})"))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_reading_without_a_leak_clears_a_host() {
        let with = |class: &str, unread: &[&str]| {
            let fault = site::HardwareFault { class: class.to_owned(), part: "plate".to_owned(), ..Default::default() };
            let unread = unread.iter().map(ToString::to_string).collect();
            leak_doubt(&site::HostSensors { faults: vec![fault], unread, ..Default::default() })
        };
        assert_eq!(with("warning", &[]), None);
        assert_eq!(with("leak", &["timeout"]).unwrap(), "leaks (plate)");
        assert!(with("warning", &["timeout"]).unwrap().contains("not all read (timeout)"));
    }
}
