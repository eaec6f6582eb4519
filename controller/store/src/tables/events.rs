//! The last event of each kind on a host or DPU.

use fleet::{Event, EventKind, declared::End};
use proto::MachineId;

use crate::{
    error::{Result, failed},
    sql::{Row, micros, to_json},
    writer::{Parts, Tx},
};

impl Tx {
    /// Records an event; the last of each kind is kept.
    pub async fn put_event(&mut self, machine: &MachineId, event: &Event) -> Result<()> {
        self.write_event(machine, event, None).await
    }

    pub(crate) async fn write_event(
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
            self.end_findings(machine, End::Wipe).await?;
        }
        Ok(())
    }

    /// Events of a host or DPU, in the order of their kinds' names.
    pub async fn events(&mut self, machine: &MachineId) -> Result<Vec<Event>> {
        let rows = sqlx::query("SELECT kind, at, arguments FROM events WHERE machine_id = $1 ORDER BY kind")
            .bind(machine.as_str())
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading events"))?;
        rows.iter().filter_map(|row| read_event(&Row(row)).transpose()).collect()
    }
}

/// `None` for a kind from schema 5 that no longer exists.
pub(crate) fn read_event(row: &Row<'_>) -> Result<Option<Event>> {
    let Ok(kind) = row.text("kind")?.parse() else { return Ok(None) };
    Ok(Some(Event { kind, at: row.timestamp("at")?, arguments: row.json("arguments")? }))
}
