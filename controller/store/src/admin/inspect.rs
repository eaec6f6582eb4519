//! Looks at a database of any release without creating, migrating or locking it.

use std::{fs, io};

use fleet::config::without_passwords;
use sqlx::{AnyConnection, Connection as _};

use crate::{
    error::{Result, StoreError, failed},
    leader::Unreadable,
    sql::{MIGRATOR, Row, check_one_host, check_writable},
    tables::StoredPack,
    writer::Store,
};

/// What a database has.
#[derive(Debug)]
pub struct Inspected {
    /// How many hosts it has.
    pub hosts: u64,
    /// Migrations that it has.
    pub schema: usize,
    /// Migrations of this release that it lacks.
    pub migrations_due: usize,
    /// Whether the site has run the first release.
    pub is_from_first_release: bool,
    /// The rules that were active last.
    pub active_pack: Option<StoredPack>,
    /// The generation that its login file has to have.
    pub login_generation: u64,
}

impl Store {
    /// What a database has; `None` if it is missing or has no tables.
    ///
    /// # Errors
    /// If it cannot be read, or is of a newer release.
    pub async fn inspect(url: &str) -> Result<Option<Inspected>> {
        sqlx::any::install_default_drivers();
        let refused = |fault: String| StoreError::Open { url: without_passwords(url), fault };
        let read_only = match url.split_once(':') {
            Some(("sqlite", ":memory:")) => return Ok(None),
            Some(("sqlite", path)) if !path.is_empty() => match fs::metadata(path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
                Err(error) => return Err(refused(error.to_string())),
                Ok(_) => format!("{url}?mode=ro"),
            },
            Some(("postgres" | "postgresql", _)) => check_one_host(url).map(|()| url.to_owned())?,
            _ => return Err(refused("expected sqlite:PATH or postgres://USER@HOST/DATABASE".to_owned())),
        };
        let mut connection = AnyConnection::connect(&read_only).await.map_err(|error| refused(error.to_string()))?;
        let found = read(&mut connection).await;
        // Nothing was written.
        let _ = connection.close().await;
        found.map_err(|error| refused(error.to_string()))
    }

    /// Checks that a server's database takes writes.
    ///
    /// # Errors
    /// If it is a replica or read-only, or cannot be reached.
    pub async fn check_primary(url: &str) -> Result<()> {
        if !url.starts_with("postgres") {
            return Ok(());
        }
        sqlx::any::install_default_drivers();
        let checked = async { check_writable(&mut AnyConnection::connect(url).await?).await };
        let refused = |error: StoreError| StoreError::Open { url: without_passwords(url), fault: error.to_string() };
        checked.await.map_err(failed("connecting")).map_err(refused)
    }
}

/// Only from columns that the first release had.
async fn read(connection: &mut AnyConnection) -> std::result::Result<Option<Inspected>, Unreadable> {
    let applied = match sqlx::query("SELECT version FROM _sqlx_migrations").fetch_all(&mut *connection).await {
        Err(error) if lacks_table(&error) => return Ok(None),
        rows => rows?.iter().map(|row| Row(row).int("version")).collect::<Result<Vec<_>>>()?,
    };
    if applied.is_empty() {
        return Ok(None);
    }
    if let Some(unknown) = applied.iter().find(|version| MIGRATOR.iter().all(|known| known.version != **version)) {
        return Err(format!("it is of a newer release: this one does not know its migration {unknown}").into());
    }
    let hosts = sqlx::query("SELECT COUNT(*) AS hosts FROM hosts").fetch_one(&mut *connection).await?;
    let last_used =
        "SELECT * FROM rule_packs WHERE hash = (SELECT hash FROM rule_pack_uses ORDER BY number DESC LIMIT 1)";
    let pack = sqlx::query(last_used).fetch_optional(&mut *connection).await?;
    Ok(Some(Inspected {
        login_generation: crate::leader::noted_in(connection).await?,
        is_from_first_release: super::first_release::is_origin_of(connection, applied.len()).await?,
        hosts: Row(&hosts).number("hosts")?,
        schema: applied.len(),
        migrations_due: MIGRATOR.iter().count().saturating_sub(applied.len()),
        active_pack: pack.map(|row| StoredPack::read(&Row(&row))).transpose()?,
    }))
}

fn lacks_table(error: &sqlx::Error) -> bool {
    let Some(error) = error.as_database_error() else { return false };
    error.code().is_some_and(|code| code == "42P01") || error.message().starts_with("no such table")
}
