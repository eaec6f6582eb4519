//! The migrations, which are built into the program. `sqlx::migrate!` would build SQLite and TLS a second time, for the
//! macro.

use std::sync::LazyLock;

use include_dir::{Dir, File, include_dir};
use sqlx::{
    SqlSafeStr as _,
    migrate::{Migration, MigrationType, Migrator},
};

static FILES: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../migrations");

pub(crate) static MIGRATOR: LazyLock<Migrator> =
    LazyLock::new(|| Migrator::with_migrations(FILES.files().filter_map(migration).collect()));

/// The migration of a file named `VERSION_DESCRIPTION.sql`.
fn migration(file: &'static File<'static>) -> Option<Migration> {
    let (version, description) = file.path().to_str()?.strip_suffix(".sql")?.split_once('_')?;
    let (description, sql) = (description.replace('_', " ").into(), file.contents_utf8()?.into_sql_str());
    Some(Migration::new(version.parse().ok()?, description, MigrationType::Simple, sql, false))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_file_is_a_migration_and_no_version_is_left_out() {
        let versions: Vec<i64> = MIGRATOR.iter().map(|migration| migration.version).collect();
        assert_eq!(versions, (1..).take(FILES.files().count()).collect::<Vec<i64>>());
    }
}
