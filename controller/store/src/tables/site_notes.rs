//! Small notes about the site as a whole, by name.

use std::collections::BTreeMap;

use crate::{
    error::{Result, failed},
    sql::Row,
    writer::Tx,
};

impl Tx {
    /// The site's note with this name.
    pub async fn site_note(&mut self, name: &str) -> Result<Option<String>> {
        let row = sqlx::query("SELECT value FROM site_notes WHERE name = $1")
            .bind(name)
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("reading a note of the site"))?;
        row.map(|row| Row(&row).text("value")).transpose()
    }

    /// Returns the notes whose names begin with a prefix, by the rest of their names. The prefix has no `%` or `_`.
    pub(crate) async fn site_notes_under(&mut self, prefix: &str) -> Result<BTreeMap<String, String>> {
        let query = sqlx::query("SELECT name, value FROM site_notes WHERE name LIKE $1").bind(format!("{prefix}%"));
        let mut notes = BTreeMap::new();
        for row in query.fetch_all(&mut *self.inner).await.map_err(failed("reading notes of the site"))? {
            if let Some(rest) = Row(&row).text("name")?.strip_prefix(prefix) {
                notes.insert(rest.to_owned(), Row(&row).text("value")?);
            }
        }
        Ok(notes)
    }

    /// Deletes a note of the site, if it exists.
    pub(crate) async fn delete_site_note(&mut self, name: &str) -> Result<()> {
        let query = sqlx::query("DELETE FROM site_notes WHERE name = $1").bind(name);
        query.execute(&mut *self.inner).await.map_err(failed("deleting a note of the site"))?;
        Ok(())
    }

    /// Stores a note of the site.
    pub async fn put_site_note(&mut self, name: &str, value: &str) -> Result<()> {
        sqlx::query(
            "INSERT INTO site_notes (name, value) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = excluded.value",
        )
        .bind(name)
        .bind(value)
        .execute(&mut *self.inner)
        .await
        .map_err(failed("storing a note of the site"))?;
        Ok(())
    }
}
