//! Copies a database of any release into memory and migrates it there, so that a start can be rehearsed without writing.

use std::{path::PathBuf, sync::Arc};

use fleet::config::without_passwords;
use futures_util::TryStreamExt as _;
use serde_json::Value;
use sqlx::{AnyConnection, AnyPool, AssertSqlSafe, Connection as _, Row as _, any::AnyRow};

use crate::{
    error::{Result, StoreError},
    leader::{Unreadable, login_file_of},
    logins::Credentials,
    sql::{MIGRATOR, sqlite_pool},
    writer::Store,
};

/// Tables that a start does not read, and that can be large; and that of migrations, which the copy writes itself.
const SKIPPED: [&str; 11] = [
    "_sqlx_migrations",
    "acts",
    "change_log",
    "console_logs",
    "decision_batches",
    "history",
    "host_hardware",
    "image_logs",
    "instance_history",
    "validation_runs",
    "wipe_records",
];
/// Rows in one statement.
const BATCH_SIZE: usize = 1_000;

impl Store {
    /// The copy of a database that has tables, with the logins of its BMCs. A controller may be working on it.
    ///
    /// # Errors
    /// If it cannot be read, or the copy cannot be migrated.
    pub async fn scratch_copy(url: &str, login_file: Option<PathBuf>) -> Result<Self> {
        sqlx::any::install_default_drivers();
        let opened = async {
            let copy = sqlite_pool(1).connect("sqlite::memory:").await?;
            copy_rows(url, &copy).await?;
            let mut store = Self::of_memory(copy, &without_passwords(url)).await?;
            let logins = Credentials::open(login_file_of(url, login_file.as_deref()), None)?;
            store.credentials = Arc::new(logins.without_file());
            Ok::<_, Unreadable>(store)
        };
        let fault = |error| format!("a trial on a copy in memory has failed: {error}");
        let store =
            opened.await.map_err(|error| StoreError::Open { url: without_passwords(url), fault: fault(error) })?;
        store.take_logins_out().await?;
        Ok(store)
    }
}

/// Gives `copy` the tables of the database's release, and the rows that it has at one moment.
async fn copy_rows(url: &str, copy: &AnyPool) -> std::result::Result<(), Unreadable> {
    let (read_only, begin) = match url.starts_with("sqlite:") {
        true => (format!("{url}?mode=ro"), "BEGIN"),
        false => (url.to_owned(), "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"),
    };
    let mut source = AnyConnection::connect(&read_only).await?;
    let mut snapshot = source.begin_with(begin).await?;
    let schema = sqlx::query_scalar("SELECT MAX(version) FROM _sqlx_migrations").fetch_one(&mut *snapshot).await?;
    MIGRATOR.run_to(schema, copy).await?;
    // So that the order of tables does not matter.
    sqlx::query("PRAGMA foreign_keys = OFF").execute(copy).await?;
    let tables: Vec<String> =
        sqlx::query_scalar("SELECT name FROM sqlite_master WHERE type = 'table'").fetch_all(copy).await?;
    for table in tables.iter().filter(|table| !SKIPPED.contains(&table.as_str())) {
        copy_table(&mut snapshot, copy, table).await?;
    }
    sqlx::query("PRAGMA foreign_keys = ON").execute(copy).await?;
    snapshot.rollback().await?;
    Ok(source.close().await?)
}

/// The names of tables and columns come from this program's migrations, so they are safe in statements.
async fn copy_table(source: &mut AnyConnection, copy: &AnyPool, table: &str) -> std::result::Result<(), Unreadable> {
    let columns: Vec<String> =
        sqlx::query_scalar("SELECT name FROM pragma_table_info($1) ORDER BY cid").bind(table).fetch_all(copy).await?;
    let values: Vec<String> = (0..columns.len()).map(|index| format!("value ->> {index}")).collect();
    let insert = format!("INSERT INTO {table} SELECT {} FROM json_each($1)", values.join(", "));
    let select = format!("SELECT {} FROM {table}", columns.join(", "));
    let mut batches = sqlx::query(AssertSqlSafe(select)).fetch(source).try_chunks(BATCH_SIZE);
    while let Some(rows) = batches.try_next().await.map_err(|error| error.1)? {
        let rows = rows.iter().map(to_json).collect::<sqlx::Result<Value>>()?;
        sqlx::query(AssertSqlSafe(insert.clone())).bind(rows.to_string()).execute(copy).await?;
    }
    Ok(())
}

/// Each column is a number or a text.
fn to_json(row: &AnyRow) -> sqlx::Result<Value> {
    let value = |index| match row.try_get::<Option<String>, _>(index) {
        Ok(text) => Ok(Value::from(text)),
        Err(_) => row.try_get::<Option<i64>, _>(index).map(Value::from),
    };
    (0..row.len()).map(value).collect()
}
