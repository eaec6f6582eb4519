//! Opens the database, checks and migrates it, and begins transactions.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use arc_swap::ArcSwapOption;
use sqlx::{AnyConnection, AnyPool, Connection as _, any::AnyConnectOptions};

use super::{
    Result, StoreError, Tx,
    commit_group::{Seat, TxConnection, WriterQueue},
    connections::{TIMEOUT, is_file_reusable, postgres_pool, set_up_sqlite, sqlite_pool},
    counted::DatabaseLoad,
    credentials::{Credentials, Logins},
    error::failed,
    file::{DatabaseFile, keep_private},
    in_use::{Changes, InUse},
    lead::{BEGIN_ON_SERVER, Lead},
    login_fence::LoginFence,
    migrations::migrate,
    restored::Pause,
    site_cache::SiteCache,
    touched::Touched,
    transaction::SharedTransaction,
    writing::Writing,
};

/// The site's database. Clones share it.
#[derive(Debug, Clone)]
pub struct Store {
    pub(super) writers: AnyPool,
    pub(super) readers: AnyPool,
    /// A copy of the database for lists.
    replica: Option<Replica>,
    backend: Backend,
    /// URL without a password.
    url: String,
    new: bool,
    pub(super) writing: Arc<Writing>,
    pub(super) credentials: Arc<Credentials>,
    /// `None` until it is needed.
    pub(super) cache: Arc<ArcSwapOption<SiteCache>>,
    pub(super) queue: WriterQueue,
    pub(super) in_use: Arc<InUse>,
    pub(super) load: Arc<DatabaseLoad>,
    pub(super) lead: Lead,
    pub(super) pause: Arc<Pause>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Backend {
    Sqlite,
    Postgres,
}

/// Time limit for a connection to the read replica.
const REPLICA_TIMEOUT: Duration = Duration::from_secs(2);

/// A replica of a PostgreSQL database, which need not be running yet.
#[derive(Debug, Clone)]
pub struct Replica(AnyPool);

impl Replica {
    /// # Errors
    /// If one of the two is no URL of PostgreSQL.
    pub fn of(database: &str, url: &str) -> Result<Self> {
        sqlx::any::install_default_drivers();
        let fault =
            |fault| StoreError::Open { url: without_password(url), fault: format!("read_replica_file: {fault}") };
        if !database.starts_with("postgres") || !url.starts_with("postgres") {
            return Err(fault("a replica and its database have to be PostgreSQL".to_owned()));
        }
        postgres_pool(5).acquire_timeout(REPLICA_TIMEOUT).connect_lazy(url).map(Self).map_err(text).map_err(fault)
    }
}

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

    pub(super) async fn open_without_logins(url: &str) -> Result<Self> {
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
    pub(super) fn open_to_follow(url: &str) -> Result<Self> {
        let fault = |error| StoreError::Open { url: without_password(url), fault: text(error) };
        let pool = postgres_pool(1).connect_lazy(url).map_err(fault)?;
        Ok(Self::of([pool.clone(), pool], Backend::Postgres, &without_password(url), false, None))
    }

    pub(super) fn with_logins(self, file: Option<PathBuf>, fence: Option<LoginFence>) -> Result<Self> {
        let file = file.or_else(|| self.file().map(|file| file.with_added_extension("logins")));
        let shown = file.as_ref().map(|file| file.display().to_string()).unwrap_or_default();
        let fault = |error| StoreError::Open { url: self.url.clone(), fault: format!("{shown}: {error}") };
        Ok(Self { credentials: Arc::new(Credentials::open(file, fence).map_err(fault)?), ..self })
    }

    /// The database exists only as long as its single connection, so that must never be closed.
    async fn in_memory(url: &str) -> std::result::Result<Self, String> {
        let writers = sqlite_pool(1).connect(url).await.map_err(text)?;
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
        let probe = AnyConnection::connect(url).await.map_err(text)?;
        probe.close().await.map_err(text)?;
        let writers = postgres_pool(2).connect(url).await.map_err(text)?;
        let new = migrate(&writers).await?;
        let readers = postgres_pool(5).connect(url).await.map_err(text)?;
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
            in_use: Arc::default(),
            load: Arc::default(),
            lead: Lead::default(),
            pause: Arc::default(),
        }
    }

    /// Starts a transaction that may write. Writers of all processes are serialised, on any database, so what one reads
    /// stays true until it commits. Make no remote calls inside.
    ///
    /// What it reads can come from writers whose commit is still under way, together with its own. So answer success only
    /// after [`Tx::commit`], even if nothing had to be changed.
    ///
    /// # Errors
    /// [`StoreError::Unavailable`] if it does not get the lock in time.
    pub async fn write(&self) -> Result<Tx> {
        self.before_transaction().await;
        Ok(self.writer(self.seat(false).await?))
    }

    /// The same for frequent changes, whose rows are written together with those of other callers. So any later call, and
    /// the commit, can return the error of an earlier one.
    ///
    /// # Errors
    /// [`StoreError::Unavailable`] if it does not get the lock in time.
    pub async fn write_batched(&self) -> Result<Tx> {
        let mut tx = self.write().await?;
        tx.batch_rows();
        Ok(tx)
    }

    /// The same in a transaction of its own, with the site in memory as this transaction finds it.
    ///
    /// # Errors
    /// [`StoreError::Unavailable`] if it does not get the lock in time.
    pub async fn write_alone(&self) -> Result<(Tx, Arc<SiteCache>)> {
        self.before_transaction().await;
        let seat = self.seat(true).await?;
        let site = Arc::clone(seat.cache());
        Ok((self.writer(seat), site))
    }

    /// How a transaction begins that may write: with the savepoint of its first writer, to save a round trip.
    pub(super) fn beginning(&self) -> &'static str {
        match self.backend {
            // A transaction that reads first and writes later could not wait for the lock.
            Backend::Sqlite => "BEGIN IMMEDIATE; SAVEPOINT writer",
            Backend::Postgres => BEGIN_ON_SERVER,
        }
    }

    fn writer(&self, seat: Seat) -> Tx {
        Tx {
            in_use: Changes::of(&self.in_use),
            cache: Some(Arc::clone(seat.cache())),
            inner: TxConnection::Shared(seat),
            changes_work: false,
            credentials: Arc::clone(&self.credentials),
            logins: Logins::new(),
            touched: Touched::default(),
            what: String::new(),
            author: None,
        }
    }

    /// Starts a read-only transaction with a consistent snapshot of the database.
    ///
    /// # Errors
    /// [`StoreError::Unavailable`] if no connection becomes free in time.
    pub async fn read(&self) -> Result<Tx> {
        self.read_from(&self.readers).await
    }

    /// Has lists read from a replica.
    pub fn with_replica(self, replica: Option<Replica>) -> Self {
        Self { replica, ..self }
    }

    /// [`Store::read`] for what is only shown: from the replica if there is one that responds, so it can be a little
    /// behind.
    ///
    /// # Errors
    /// As for [`Store::read`].
    pub async fn read_for_list(&self) -> Result<Tx> {
        if let Some(Replica(replica)) = &self.replica {
            match self.read_from(replica).await {
                Ok(tx) => return Ok(tx),
                Err(error) => tracing::warn!(%error, "the read replica is unavailable: the primary is asked"),
            }
        }
        self.read().await
    }

    async fn read_from(&self, pool: &AnyPool) -> Result<Tx> {
        self.before_transaction().await;
        let begin = match self.backend {
            Backend::Sqlite => "BEGIN",
            Backend::Postgres => "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY",
        };
        let inner = pool.begin_with(begin).await.map_err(failed("starting a read transaction"))?;
        Ok(Tx {
            in_use: Changes::of(&self.in_use),
            inner: TxConnection::Own(SharedTransaction::new(inner, &self.load)),
            changes_work: false,
            credentials: Arc::clone(&self.credentials),
            logins: Logins::new(),
            touched: Touched::default(),
            what: String::new(),
            author: None,
            cache: self.cache.load_full(),
        })
    }

    /// Removes the remains of deleted rows from the database's files.
    pub(super) async fn overwrite_free_space(&self) -> Result<()> {
        let statements: &[&str] = match self.backend {
            Backend::Sqlite => &["VACUUM", "PRAGMA wal_checkpoint(TRUNCATE)"],
            Backend::Postgres => &["VACUUM FULL hosts", "VACUUM FULL dpus"],
        };
        for &statement in statements {
            sqlx::query(statement).execute(&self.writers).await.map_err(failed("overwriting free space"))?;
        }
        Ok(())
    }

    /// Whether the database was missing or empty when it was opened.
    #[must_use]
    pub fn is_new(&self) -> bool {
        self.new
    }

    /// URL of the database, without a password.
    pub fn shown(&self) -> &str {
        &self.url
    }

    /// What this program has asked of the database since it opened it.
    #[must_use]
    pub fn load(&self) -> &DatabaseLoad {
        &self.load
    }

    /// Whether writes succeed.
    pub fn writing(&self) -> &Writing {
        &self.writing
    }

    /// The database's file, if it is one.
    pub fn file(&self) -> Option<PathBuf> {
        file_of(&self.url)
    }

    /// How to connect to its server; `None` if the database has no sessions.
    pub(super) fn server(&self) -> Option<Arc<AnyConnectOptions>> {
        (self.backend == Backend::Postgres).then(|| self.readers.connect_options())
    }

    /// Closes all connections once their work is done, or after a time limit.
    pub async fn close(&self) {
        for pool in [&self.readers, &self.writers] {
            if tokio::time::timeout(TIMEOUT, pool.close()).await.is_err() {
                tracing::warn!("a connection to the database is still busy and is closed");
            }
        }
    }
}

fn file_of(url: &str) -> Option<PathBuf> {
    Some(url.strip_prefix("sqlite:")?.strip_suffix("?mode=rwc")?.into())
}

fn text(error: impl std::fmt::Display) -> String {
    error.to_string()
}

/// A URL without its password.
fn without_password(url: &str) -> String {
    crate::config::without_passwords(url)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Address, AddressPool, Timestamp};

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
