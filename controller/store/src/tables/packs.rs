//! Rule packs by content hash, and when each was active.

use serde::{Deserialize, Serialize};
use types::Timestamp;

use crate::{
    error::{Result, failed},
    sql::{Row, micros, to_json},
    writer::Tx,
};

/// What a pack has in place of its files once the retention has removed them.
pub(super) const REMOVED_FILES: &str = "null";

/// One file of a rule pack.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PackFile {
    /// Relative path.
    pub path: String,
    /// Content.
    pub text: String,
}

/// A rule pack with its content hash.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredPack {
    /// Content hash.
    pub hash: String,
    /// Rules and their tests.
    pub files: Vec<PackFile>,
    /// When it was first stored.
    pub stored_at: Timestamp,
}

impl StoredPack {
    pub(crate) fn read(row: &Row<'_>) -> Result<Self> {
        Ok(Self { hash: row.text("hash")?, files: row.json("files")?, stored_at: row.timestamp("stored_at")? })
    }
}

/// When a pack was activated.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PackUse {
    /// Its content hash.
    pub hash: String,
    /// When.
    pub at: Timestamp,
    /// Who activated it; empty if it was read from the configured directory.
    pub author: String,
    /// Their reason; may be empty.
    pub message: String,
}

impl Tx {
    /// Stores a pack. One with the same hash has the same rules, but may have other tests.
    pub async fn put_pack(&mut self, pack: &StoredPack) -> Result<()> {
        sqlx::query(
            "INSERT INTO rule_packs (hash, files, stored_at) VALUES ($1, $2, $3)
             ON CONFLICT (hash) DO UPDATE SET files = excluded.files",
        )
        .bind(&pack.hash)
        .bind(to_json("files", &pack.files)?)
        .bind(micros(pack.stored_at))
        .execute(&mut *self.inner)
        .await
        .map_err(failed("storing a rule pack"))?;
        Ok(())
    }

    /// A pack by its content hash, unless the retention has removed its files.
    pub async fn pack(&mut self, hash: &str) -> Result<Option<StoredPack>> {
        let row = sqlx::query("SELECT * FROM rule_packs WHERE hash = $1 AND files <> $2")
            .bind(hash)
            .bind(REMOVED_FILES)
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("reading a rule pack"))?;
        row.map(|row| StoredPack::read(&Row(&row))).transpose()
    }

    /// Hashes of all stored packs.
    pub async fn pack_hashes(&mut self) -> Result<Vec<String>> {
        let rows = sqlx::query("SELECT hash FROM rule_packs").fetch_all(&mut *self.inner).await;
        rows.map_err(failed("listing rule packs"))?.iter().map(|row| Row(row).text("hash")).collect()
    }

    /// Activates a stored pack, on behalf of the transaction's author.
    ///
    /// # Errors
    /// If the pack is not stored.
    pub async fn use_pack(&mut self, hash: &str, now: Timestamp) -> Result<()> {
        let reason = self.author().map(|author| author.reason.clone()).unwrap_or_default();
        self.use_pack_because(hash, &reason, now).await
    }

    /// Works like [`Self::use_pack`], with another message than the author's reason.
    pub async fn use_pack_because(&mut self, hash: &str, message: &str, now: Timestamp) -> Result<()> {
        let author = self.author().cloned().unwrap_or_default();
        sqlx::query(
            "INSERT INTO rule_pack_uses (number, hash, at, author, message) \
             SELECT COALESCE(MAX(number), 0) + 1, CAST($1 AS TEXT), CAST($2 AS BIGINT), CAST($3 AS TEXT), \
             CAST($4 AS TEXT) FROM rule_pack_uses",
        )
        .bind(hash)
        .bind(micros(now))
        .bind(author.name)
        .bind(message)
        .execute(&mut *self.inner)
        .await
        .map_err(failed("activating a rule pack"))?;
        Ok(())
    }

    /// Which packs were activated when, newest first; the first is active.
    pub async fn pack_uses(&mut self, limit: u32) -> Result<Vec<PackUse>> {
        Ok(self.pack_uses_before(None, limit).await?.into_iter().map(|(_, used)| used).collect())
    }

    /// The last activations before the one with this number, if one is given, each with its own number; newest first.
    pub async fn pack_uses_before(&mut self, number: Option<i64>, limit: u32) -> Result<Vec<(i64, PackUse)>> {
        let rows = sqlx::query("SELECT * FROM rule_pack_uses WHERE number < $1 ORDER BY number DESC LIMIT $2")
            .bind(number.unwrap_or(i64::MAX))
            .bind(i64::from(limit))
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading rule pack uses"))?;
        let read = |row| {
            let row = Row(row);
            let (hash, author, message) = (row.text("hash")?, row.text("author")?, row.text("message")?);
            Ok((row.int("number")?, PackUse { hash, at: row.timestamp("at")?, author, message }))
        };
        rows.iter().map(read).collect()
    }
}
