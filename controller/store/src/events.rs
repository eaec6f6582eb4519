//! The last event of each kind on a host or DPU.

use std::{collections::BTreeMap, fmt, str::FromStr};

use proto::MachineId;
use serde::{Deserialize, Serialize, de::IntoDeserializer};

use super::{
    Parts, Result, Tx,
    error::failed,
    row::{Row, micros, to_json},
};
use crate::Timestamp;

/// The last event of its kind on a host or DPU.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// What happened.
    pub kind: EventKind,
    /// When it was reported.
    pub at: Timestamp,
    /// Details.
    pub arguments: BTreeMap<String, String>,
}

impl Event {
    /// Whether it reports a failure. Unknown arguments, which older releases accepted, count as failures.
    #[must_use]
    pub fn says_failed(&self) -> bool {
        self.arguments.iter().any(|(name, value)| name != "failed" || value != "false")
    }
}

/// What can be reported of a host or DPU.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EventKind {
    /// The discovery image has reported the hardware.
    Discovered,
    /// The machine has booted.
    Rebooted,
    /// The DPU's operating system is up.
    Booted,
    /// The discovery image has cleaned the disks, or failed to.
    Cleaned,
    /// Machine validation has succeeded or failed.
    Validated,
    /// The discovery image is running.
    Seen,
    /// The BMC has been explored.
    Explored,
    /// A firmware update has failed.
    UpgradeFailed,
    /// A service has completed a work order.
    WorkDone,
    /// A service has failed to do a work order.
    WorkFailed,
    /// The machine with this MAC has been refused an address.
    DhcpSuppressed,
    /// An operator says that the machine with this MAC never requests an address.
    DhcpUnused,
    /// The discovery image reported an error.
    ScoutError,
    /// A tenant reported a problem when releasing the host.
    TenantIssue,
}

/// As it is sent and stored.
impl fmt::Display for EventKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl FromStr for EventKind {
    type Err = serde::de::value::Error;

    fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
        Self::deserialize(text.into_deserializer())
    }
}

impl Tx {
    /// Records an event; the last of each kind is kept.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn put_event(&mut self, machine: &MachineId, event: &Event) -> Result<()> {
        self.write_event(machine, event, None).await
    }

    pub(super) async fn write_event(
        &mut self,
        machine: &MachineId,
        event: &Event,
        origin: Option<String>,
    ) -> Result<()> {
        sqlx::query(
            "INSERT INTO events (machine_id, kind, at, arguments, origin) VALUES ($1, $2, $3, $4, $5) \
             ON CONFLICT (machine_id, kind) DO UPDATE SET at = excluded.at, arguments = excluded.arguments, \
             origin = excluded.origin",
        )
        .bind(machine.as_str())
        .bind(event.kind.to_string())
        .bind(micros(event.at))
        .bind(to_json("arguments", &event.arguments)?)
        .bind(origin)
        .execute(self.changing_only(machine, Parts::EVENTS))
        .await
        .map_err(failed("recording an event"))?;
        if event.kind == EventKind::Cleaned && !event.says_failed() {
            self.remove_finding(machine, rules::Host::cleaning_due).await?;
        }
        Ok(())
    }

    /// Events of a host or DPU, in the order of their kinds' names.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn events(&mut self, machine: &MachineId) -> Result<Vec<Event>> {
        let rows = sqlx::query("SELECT kind, at, arguments FROM events WHERE machine_id = $1 ORDER BY kind")
            .bind(machine.as_str())
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading events"))?;
        rows.iter().filter_map(|row| read_event(&Row(row)).transpose()).collect()
    }
}

/// `None` for a kind that an earlier release stored and that no longer exists.
pub(super) fn read_event(row: &Row<'_>) -> Result<Option<Event>> {
    let Ok(kind) = row.text("kind")?.parse() else { return Ok(None) };
    Ok(Some(Event { kind, at: row.timestamp("at")?, arguments: row.json("arguments")? }))
}

#[cfg(test)]
mod tests {
    use super::{Event, EventKind};
    use crate::Timestamp;

    #[test]
    fn only_what_is_known_to_be_good_counts_as_good() {
        for (arguments, failed) in [
            (vec![], false),
            (vec![("failed", "false")], false),
            (vec![("failed", "true")], true),
            // An older release took these and kept them.
            (vec![("failed", "True")], true),
            (vec![("error", "disk is dead")], true),
            (vec![("failed", "false"), ("error", "disk is dead")], true),
        ] {
            let owned = arguments.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
            let event = Event { kind: EventKind::Cleaned, at: Timestamp::from_micros(1), arguments: owned.collect() };
            assert_eq!(event.says_failed(), failed, "{arguments:?}");
        }
    }
}
