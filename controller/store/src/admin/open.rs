//! Opens a database, and checks and migrates it.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use sqlx::{AnyConnection, AnyPool, Connection as _};

use super::migrations::migrate;
use crate::{
    error::{Result, StoreError, failed},
    logins::{Credentials, LoginFence},
    sql::{
        DatabaseFile, check_writable, is_file_reusable, keep_private, postgres_pool, primary_pool, set_up_sqlite,
        sqlite_pool,
    },
    writer::{Backend, LeaderLease, Store, Writing, file_of, text, without_password},
};

impl Store {
    /// Opens `sqlite:PATH` (created if missing), `sqlite::memory:` or `postgres://USER@HOST/DATABASE`, and migrates it.
    /// Logins of BMCs are in a file next to an SQLite database.
    ///
    /// # Errors
    /// If the database cannot be opened, is newer than this program, or cannot be migrated.
    pub async fn open(url: &str) -> Result<Self> {
        Self::open_with(url, None).await
    }

    /// [`Store::open`] with another file for the logins of BMCs. PostgreSQL needs one; without it, they are lost when
    /// the process ends.
    ///
    /// # Errors
    /// As for [`Store::open`], and if the file cannot be read.
    pub async fn open_with(url: &str, login_file: Option<PathBuf>) -> Result<Self> {
        let store = Self::open_without_logins(url).await?.with_logins(login_file, None)?;
        store.take_logins_out().await?;
        Ok(store)
    }

    pub(crate) async fn open_without_logins(url: &str) -> Result<Self> {
        sqlx::any::install_default_drivers();
        let opened = match url.split_once(':') {
            Some(("sqlite", ":memory:")) => Self::in_memory(url).await,
            Some(("sqlite", path)) if !path.is_empty() => match keep_private(Path::new(path)) {
                Err(error) => Err(format!("its file cannot be made private: {error}")),
                Ok(()) => Self::sqlite(&format!("sqlite:{path}?mode=rwc")).await,
            },
            Some(("postgres" | "postgresql", _)) => Self::postgres(url).await,
            _ => Err("expected sqlite:PATH, sqlite::memory: or postgres://USER@HOST/DATABASE".to_owned()),
        };
        opened.map_err(|fault| StoreError::Open { url: without_password(url), fault })
    }

    /// A PostgreSQL database that another controller works on, as it is: only for reading.
    pub(crate) fn open_to_follow(url: &str) -> Result<Self> {
        let fault = |error| StoreError::Open { url: without_password(url), fault: text(error) };
        let pool = postgres_pool(1).connect_lazy(url).map_err(fault)?;
        Ok(Self::of([pool.clone(), pool], Backend::Postgres, &without_password(url), false, None))
    }

    pub(crate) fn with_logins(self, file: Option<PathBuf>, fence: Option<LoginFence>) -> Result<Self> {
        let file = file.or_else(|| self.file().map(|file| file.with_added_extension("logins")));
        let shown = file.as_ref().map(|file| file.display().to_string()).unwrap_or_default();
        let fault = |error| StoreError::Open { url: self.url.clone(), fault: format!("{shown}: {error}") };
        Ok(Self { credentials: Arc::new(Credentials::open(file, fence).map_err(fault)?), ..self })
    }

    /// The database exists only as long as its single connection, so that must never be closed.
    async fn in_memory(url: &str) -> std::result::Result<Self, String> {
        Self::of_memory(sqlite_pool(1).connect(url).await.map_err(text)?, url).await
    }

    /// Migrates a database in memory; `url` is its name in messages.
    pub(super) async fn of_memory(writers: AnyPool, url: &str) -> std::result::Result<Self, String> {
        let new = migrate(&writers).await?;
        Ok(Self::of([writers.clone(), writers], Backend::Sqlite, url, new, None))
    }

    /// A single connection for writers, who queue for it instead of competing for SQLite's lock.
    async fn sqlite(url: &str) -> std::result::Result<Self, String> {
        // A pool would keep retrying; this reports the error at once.
        let mut probe = AnyConnection::connect(url).await.map_err(text)?;
        set_up_sqlite(&mut probe).await.map_err(text)?;
        probe.close().await.map_err(text)?;
        let pool = |connections| {
            sqlite_pool(connections).after_release(|connection, _| Box::pin(is_file_reusable(connection)))
        };
        let writers = pool(1).connect(url).await.map_err(text)?;
        let new = migrate(&writers).await?;
        let readers = pool(4).connect(url).await.map_err(text)?;
        let file = file_of(url).map(DatabaseFile::of_open).transpose().map_err(text)?;
        Ok(Self::of([writers, readers], Backend::Sqlite, url, new, file))
    }

    async fn postgres(url: &str) -> std::result::Result<Self, String> {
        let mut probe = AnyConnection::connect(url).await.map_err(text)?;
        check_writable(&mut probe).await.map_err(failed("connecting")).map_err(text)?;
        probe.close().await.map_err(text)?;
        let writers = primary_pool(2).connect(url).await.map_err(not_pooled)?;
        let new = migrate(&writers).await?;
        let readers = primary_pool(5).connect(url).await.map_err(not_pooled)?;
        Ok(Self::of([writers, readers], Backend::Postgres, &without_password(url), new, None))
    }

    fn of(
        [writers, readers]: [AnyPool; 2],
        backend: Backend,
        url: &str,
        new: bool,
        file: Option<DatabaseFile>,
    ) -> Self {
        Self {
            writers,
            readers,
            replica: None,
            backend,
            url: url.to_owned(),
            new,
            writing: Arc::new(Writing::new(file)),
            credentials: Arc::default(),
            cache: Arc::default(),
            queue: Arc::default(),
            places: Arc::default(),
            in_use: Arc::default(),
            load: Arc::default(),
            lead: LeaderLease::default(),
            pause: Arc::default(),
            notes: Arc::default(),
            usage_clock: Arc::default(),
            declared: Default::default(),
        }
    }
}

/// The server has just taken a connection. A pool hides why its own fail, and the usual cause is a pooler.
fn not_pooled(error: sqlx::Error) -> String {
    match error {
        sqlx::Error::PoolTimedOut => {
            format!("{error}: a connection pooler such as PgBouncer has to be in session mode")
        }
        error => text(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use fleet::{Address, AddressPool};
    use types::Timestamp;

    #[tokio::test]
    async fn a_full_disk_refuses_the_write_and_keeps_what_was_committed() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(&format!("sqlite:{}", dir.path().join("site.db").display())).await.unwrap();
        sqlx::query("PRAGMA max_page_count = 60").execute(&store.writers).await.unwrap();
        let mut committed = 0_u32;
        let error = loop {
            let mut tx = store.write().await.unwrap();
            let address = std::net::Ipv4Addr::from(committed).into();
            let owner = "x".repeat(2_000);
            let claim = Address {
                address,
                pool: AddressPool::Instance,
                owner,
                since: Timestamp::default(),
                forgotten_at: None,
            };
            let done = match tx.claim_address(&claim).await {
                Ok(()) => tx.commit().await,
                Err(error) => Err(error),
            };
            match done {
                Ok(()) => committed += 1,
                Err(error) => break error,
            }
        };
        assert!(error.retryable() && error.to_string().contains("database or disk is full"), "{error}");
        assert_eq!(store.read().await.unwrap().addresses().await.unwrap().len(), committed as usize);
    }

    #[test]
    fn passwords_are_cut_out_of_urls() {
        for (url, shown) in [
            ("postgres://site:p@ss@db/site", "postgres://***@db/site"),
            ("postgres://db/site", "postgres://db/site"),
            ("postgres://db/site?password=x&sslmode=require", "postgres://db/site?password=***"),
            ("sqlite:site@home.db", "sqlite:site@home.db"),
        ] {
            assert_eq!(without_password(url), shown);
        }
    }
}
