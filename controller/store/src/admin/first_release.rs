//! Databases of release 3892588, the first one, whose schema is 5: what SQL migrations cannot do for them.
//!
//! It had the logins of BMCs in its rows, locked a file beside an SQLite database, and kept no list of deleted hosts.

use std::{
    collections::HashMap,
    path::{Path, PathBuf},
};

use bmc::Access as Bmc;
use fleet::NewHost;
use proto::{ConfigVersion, MachineId};
use sqlx::{AnyConnection, AnyPool};

use crate::{
    error::{Result, failed},
    sql::{Row, micros},
    tables::Forgotten,
    writer::{Store, Tx},
};

/// Number of its migrations.
const SCHEMA: usize = 5;
/// Site note of a site that has run it.
const NOTE: &str = "from_first_release";

/// The file that its controller locks.
pub(super) fn lock_file_of(database: &Path) -> PathBuf {
    database.with_added_extension("lock")
}

/// Notes where the site comes from, before migrations make that unknowable. The first release ignores the note.
pub(super) async fn note_origin(pool: &AnyPool, schema: usize) -> sqlx::Result<()> {
    // A new database whose first start was killed at this schema has no rules.
    let note = "INSERT INTO site_notes (name, value) SELECT CAST($1 AS TEXT), '' \
                WHERE EXISTS (SELECT 1 FROM rule_pack_uses) ON CONFLICT (name) DO NOTHING";
    if schema == SCHEMA {
        sqlx::query(note).bind(NOTE).execute(pool).await?;
    }
    Ok(())
}

/// Whether the site in a database with this schema has run the first release.
pub(super) async fn is_origin_of(connection: &mut AnyConnection, schema: usize) -> sqlx::Result<bool> {
    let note = sqlx::query("SELECT name FROM site_notes WHERE name = $1").bind(NOTE).fetch_optional(connection).await?;
    Ok(schema == SCHEMA || note.is_some())
}

/// DPUs that were forgotten without an entry in `forgotten_machines`. What is left of them is their addresses, until an
/// operator releases those, and a note with the last one.
const UNLISTED: &str = "SELECT id, MAX(at) AS at FROM (\
     SELECT owner AS id, forgotten_at AS at FROM addresses WHERE forgotten_at IS NOT NULL \
     UNION ALL SELECT value, CAST(NULL AS BIGINT) FROM site_notes WHERE name = 'forgotten_dpu') traces \
     WHERE NOT EXISTS (SELECT 1 FROM forgotten_machines WHERE forgotten_machines.id = traces.id) \
     AND NOT EXISTS (SELECT 1 FROM dpus WHERE dpus.id = traces.id) GROUP BY id";

impl Tx {
    /// Whether the site has run the first release.
    pub async fn is_from_first_release(&mut self) -> Result<bool> {
        Ok(self.site_note(NOTE).await?.is_some())
    }
}

impl Store {
    /// Records those of the `described` hosts as deleted that the first release has deleted. Only their description
    /// tells to which host a forgotten DPU belonged.
    pub async fn record_unlisted_deletions(&self, described: &[NewHost]) -> Result<()> {
        let doing = failed("looking for hosts that the first release has deleted");
        let rows = sqlx::query(UNLISTED).fetch_all(&mut *self.read().await?.inner).await.map_err(&doing)?;
        let read = |row: Row<'_>| Ok((row.text("id")?, row.timestamp_if_any("at")?));
        let unlisted: HashMap<_, _> = rows.iter().map(|row| read(Row(row))).collect::<Result<_>>()?;
        for host in described {
            let Some(at) = host.dpus.iter().filter_map(|dpu| unlisted.get(dpu.id.as_str())).max() else { continue };
            let mut tx = self.write().await?;
            // An entry that is there is of a host that an operator has restored.
            let listed = sqlx::query("SELECT id FROM forgotten_machines WHERE id = $1").bind(host.id.as_str());
            if listed.fetch_optional(&mut *tx.inner).await.map_err(&doing)?.is_some()
                || tx.host(&host.id).await?.is_some()
            {
                continue;
            }
            // Nobody knows its last version, or whether a tenant had it.
            let desired_network_version = ConfigVersion::first(at.unwrap_or_default().micros());
            let (id, name) = (&host.id, &host.name);
            tx.note_forgotten(Forgotten { id, name, desired_network_version, stays_away: true, cleaning_due: true })
                .await?;
            if let Some(at) = at {
                let dated = sqlx::query("UPDATE forgotten_machines SET forgotten_at = $1 WHERE id = $2");
                dated.bind(micros(*at)).bind(id.as_str()).execute(&mut *tx.inner).await.map_err(&doing)?;
            }
            tx.commit().await?;
        }
        Ok(())
    }
}

/// Reads and rewrites rows that have the login of their BMC.
const WITH_LOGIN: [(&str, &str); 2] = [
    (
        "SELECT id, bmc FROM hosts WHERE bmc NOT LIKE '%\"username\":\"\",\"password\":\"\"%'",
        "UPDATE hosts SET bmc = $1 WHERE id = $2",
    ),
    (
        "SELECT id, bmc FROM dpus WHERE bmc NOT LIKE '%\"username\":\"\",\"password\":\"\"%'",
        "UPDATE dpus SET bmc = $1 WHERE id = $2",
    ),
];

impl Store {
    /// Moves logins that are stored in the database to the file.
    pub(crate) async fn take_logins_out(&self) -> Result<()> {
        let doing = failed("moving the logins of BMCs out of the database");
        let mut found = Vec::new();
        let mut tx = self.read().await?;
        for (read, write) in WITH_LOGIN {
            let rows = sqlx::query(read).fetch_all(&mut *tx.inner).await.map_err(&doing)?;
            for row in rows.iter().map(Row) {
                found.push((row.parsed::<MachineId>("id")?, row.json::<Bmc>("bmc")?, write));
            }
        }
        drop(tx);
        if found.is_empty() {
            return Ok(());
        }
        let mut tx = self.write().await?;
        for (machine, bmc, write) in &found {
            let bare = tx.row_of(machine, bmc)?;
            sqlx::query(*write).bind(bare).bind(machine.as_str()).execute(&mut *tx.inner).await.map_err(&doing)?;
        }
        tx.commit().await?;
        self.overwrite_free_space().await?;
        tracing::warn!(
            machines = found.len(),
            "logins of BMCs have been moved to a separate file; older copies of the database still contain them"
        );
        Ok(())
    }
}
