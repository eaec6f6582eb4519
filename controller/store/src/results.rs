//! Which action of which stay a finding or an event belongs to.
//!
//! An action takes over the facts that it makes stale when it begins: their values are gone, and what is learned next
//! belongs to it. So every stored value counts, and origins in memory are only for people to see.

use std::{collections::hash_map::Entry, fmt, sync::Arc};

use ahash::HashMap;
use proto::MachineId;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{
    Event, Finding, FindingId, HostRecord, Life, Parts, Result, Shared, Tx,
    error::failed,
    events::read_event,
    row::{Row, micros, to_json},
};
use crate::Timestamp;

/// One run of an action.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    pub action: String,
    /// Its line in the host's journal; actions that only change rows have none.
    pub number: Option<u32>,
    state: String,
    /// Number of the host's state version.
    version: u64,
}

impl Origin {
    /// A run in the present stay of a host, or of one of its DPUs.
    pub fn new(action: &str, number: Option<u32>, life: &Life, machine: &MachineId) -> Self {
        let state = life.dpus.get(machine.as_str()).map_or(&life.state, |own| &own.state);
        Self { action: action.to_owned(), number, state: state.to_string(), version: life.version.number() }
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let number = self.number.map(|number| format!(" #{number}")).unwrap_or_default();
        write!(f, "{}{number} in {} (V{})", self.action, self.state, self.version)
    }
}

/// A fact or an event that belongs to an action.
#[derive(Debug, Clone, PartialEq)]
pub struct ActionResult {
    pub name: String,
    /// Null while it is unknown.
    pub value: Value,
    pub at: Timestamp,
    pub origin: Origin,
    /// When an action last made it stale.
    pub asked_at: Option<Timestamp>,
}

/// The origins of the findings, or the events, of a host and its DPUs, by machine and name.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Origins(Shared<Vec<(MachineId, NamedOrigin)>>);

type NamedOrigin = Arc<(String, Origin)>;

/// Origins that were read, by name and stored text. Hosts that went the same way share theirs.
pub(super) type SeenOrigins = HashMap<(String, String), NamedOrigin>;

impl Origins {
    /// Adds that of a row, if it has one. The column `name` names the fact or event.
    pub(super) fn read(
        &mut self,
        machine: &MachineId,
        row: &Row<'_>,
        name: &'static str,
        seen: &mut SeenOrigins,
    ) -> Result<()> {
        let Some(text) = row.text_if_any("origin")? else { return Ok(()) };
        let named = match seen.entry((row.text(name)?, text)) {
            Entry::Occupied(known) => Arc::clone(known.get()),
            Entry::Vacant(new) => Arc::clone(new.insert(Arc::new((row.text(name)?, row.json("origin")?)))),
        };
        let place = self.place(machine, &named.0).unwrap_or_else(|place| place);
        self.0.insert(place, (machine.clone(), named));
        Ok(())
    }

    fn place(&self, machine: &MachineId, name: &str) -> std::result::Result<usize, usize> {
        self.0.binary_search_by(|(own, named)| (own, named.0.as_str()).cmp(&(machine, name)))
    }

    fn of(&self, machine: &MachineId, name: &str) -> Option<&Origin> {
        Some(&self.0.get(self.place(machine, name).ok()?)?.1.1)
    }
}

impl HostRecord {
    /// The known results about the host or one of its DPUs, by name, without `asked_at`.
    pub fn results(&self, machine: &MachineId) -> Vec<ActionResult> {
        let findings = self.findings.get(machine).into_iter().flatten().filter_map(|Finding { name, value, at }| {
            let origin = self.finding_origins.of(machine, name)?.clone();
            Some(ActionResult { name: name.clone(), value: value.clone(), at: *at, origin, asked_at: None })
        });
        let events = self.events.get(machine).into_iter().flatten().filter_map(|event| {
            Some(ActionResult::of_event(event, self.event_origins.of(machine, &event.kind.to_string())?.clone()))
        });
        let mut results: Vec<_> = findings.chain(events).collect();
        results.sort_by(|one, other| one.name.cmp(&other.name));
        results
    }
}

impl ActionResult {
    fn of_event(event: &Event, origin: Origin) -> Self {
        let value = if event.says_failed() { "failed" } else { "done" }.into();
        Self { name: event.kind.to_string(), value, at: event.at, origin, asked_at: None }
    }
}

const WRITING: &str = "recording the result of an action";

impl Tx {
    /// Makes a fact unknown; its next values belong to this action.
    pub async fn await_result(
        &mut self,
        machine: &MachineId,
        id: FindingId,
        origin: &Origin,
        now: Timestamp,
    ) -> Result<()> {
        sqlx::query(
            "INSERT INTO findings (machine_id, name, value, at, origin, asked_at, awaited) \
             VALUES ($1, $2, 'null', $3, $4, $3, 1) ON CONFLICT (machine_id, name) DO UPDATE \
             SET value = 'null', at = excluded.at, origin = excluded.origin, asked_at = excluded.at, awaited = 1",
        )
        .bind(machine.as_str())
        .bind(id.name())
        .bind(micros(now))
        .bind(to_json("origin", origin)?)
        .execute(self.changing_only(machine, Parts::FINDINGS))
        .await
        .map_err(failed(WRITING))?;
        Ok(())
    }

    /// Records what an action has found.
    pub async fn put_result(&mut self, machine: &MachineId, finding: &Finding, origin: &Origin) -> Result<()> {
        self.write_finding(machine, finding, Some(to_json("origin", origin)?)).await
    }

    /// Records the event with which an action has ended.
    pub async fn put_result_event(&mut self, machine: &MachineId, event: &Event, origin: &Origin) -> Result<()> {
        self.write_event(machine, event, Some(to_json("origin", origin)?)).await
    }

    /// The results about a host or DPU, by name, also those that are still awaited.
    pub async fn results(&mut self, machine: &MachineId) -> Result<Vec<ActionResult>> {
        let reading = failed("reading the results of actions");
        let mut results = Vec::new();
        let findings = sqlx::query("SELECT * FROM findings WHERE machine_id = $1 AND origin IS NOT NULL");
        let findings = findings.bind(machine.as_str()).fetch_all(&mut *self.inner).await.map_err(&reading)?;
        for row in findings.iter().map(Row) {
            results.push(ActionResult {
                name: row.text("name")?,
                value: row.json("value")?,
                at: row.timestamp("at")?,
                origin: row.json("origin")?,
                asked_at: row.timestamp_if_any("asked_at")?,
            });
        }
        let events = sqlx::query("SELECT * FROM events WHERE machine_id = $1 AND origin IS NOT NULL");
        let events = events.bind(machine.as_str()).fetch_all(&mut *self.inner).await.map_err(&reading)?;
        for row in events.iter().map(Row) {
            let Some(event) = read_event(&row)? else { continue };
            results.push(ActionResult::of_event(&event, row.json("origin")?));
        }
        results.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(results)
    }
}
