//! Which action of which visit of a state a finding or an event belongs to.
//!
//! An action takes over the facts that it makes stale when it begins: their values are gone, and what is learned next
//! belongs to it. So every stored value counts, and origins in memory are only for people to see.

use std::{collections::hash_map::Entry, sync::Arc};

use ahash::HashMap;
use fleet::{ActionResult, Event, Finding, FindingId, NamedOrigin, Origin, Origins};
use proto::MachineId;
use types::Timestamp;

use super::events::read_event;
use crate::{
    error::{Result, failed},
    sql::{Row, micros, to_json},
    writer::{Parts, Tx},
};

/// Origins that were read, by name and stored text. Hosts that went the same way share theirs.
pub(crate) type SeenOrigins = HashMap<(String, String), NamedOrigin>;

/// Adds the origin in a row, if it has one. The column `name` names the fact or event.
pub(crate) fn read_origin(
    origins: &mut Origins,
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
    origins.insert(machine, named);
    Ok(())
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
                value: super::findings::read_finding(&row)?.value,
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
