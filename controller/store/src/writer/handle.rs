//! The handle of an open database, with all that its transactions share.

use std::{
    path::PathBuf,
    sync::{Arc, OnceLock},
    time::Duration,
};

use arc_swap::ArcSwapOption;
use fleet::{CacheWriter, declared::Declaration};
use sqlx::{AnyPool, any::AnyConnectOptions};

use super::{
    commit_group::WriterQueue, in_use::InUse, lease::LeaderLease, pause::Pause, priority::Places,
    site_notes::SiteNotes, writing::Writing,
};
use crate::{
    error::{Result, StoreError, failed},
    logins::Credentials,
    sql::{DatabaseLoad, TIMEOUT, postgres_pool},
};

/// The site's database. Clones share it.
#[derive(Debug, Clone)]
pub struct Store {
    pub(crate) writers: AnyPool,
    pub(crate) readers: AnyPool,
    /// A copy of the database for lists.
    pub(crate) replica: Option<Replica>,
    pub(crate) backend: Backend,
    /// URL without a password.
    pub(crate) url: String,
    pub(crate) new: bool,
    pub(crate) writing: Arc<Writing>,
    pub(crate) credentials: Arc<Credentials>,
    /// `None` until it is needed.
    pub(crate) cache: Arc<ArcSwapOption<CacheWriter>>,
    pub(crate) queue: WriterQueue,
    pub(crate) places: Arc<Places>,
    pub(crate) in_use: Arc<InUse>,
    pub(crate) load: Arc<DatabaseLoad>,
    pub(crate) lead: LeaderLease,
    pub(crate) pause: Arc<Pause>,
    pub(crate) notes: Arc<std::sync::Mutex<SiteNotes>>,
    /// `None` unless a controller has started it.
    pub(crate) usage_clock: Arc<std::sync::Mutex<Option<fleet::UsageClock>>>,
    pub(crate) declared: DeclaredFindings,
}

/// The declarations of all findings: those of `fleet`, and those that the crate above the store has given it.
#[derive(Debug, Clone, Default)]
pub(crate) struct DeclaredFindings(Arc<OnceLock<&'static [Declaration]>>);

impl DeclaredFindings {
    pub(crate) fn all(&self) -> Vec<Declaration> {
        [fleet::declared::ALL, self.0.get().copied().unwrap_or_default()].concat()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Backend {
    Sqlite,
    Postgres,
}

/// Time limit for a connection to the read replica.
const REPLICA_TIMEOUT: Duration = Duration::from_secs(2);

/// A replica of a PostgreSQL database, which need not be running yet.
#[derive(Debug, Clone)]
pub struct Replica(pub(super) AnyPool);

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
    /// Removes the remains of deleted rows from the database's files.
    pub(crate) async fn overwrite_free_space(&self) -> Result<()> {
        let statements: &[&str] = match self.backend {
            Backend::Sqlite => &["VACUUM", "PRAGMA wal_checkpoint(TRUNCATE)"],
            Backend::Postgres => &["VACUUM FULL hosts", "VACUUM FULL dpus"],
        };
        for &statement in statements {
            sqlx::query(statement).execute(&self.writers).await.map_err(failed("overwriting free space"))?;
        }
        Ok(())
    }

    /// Adds the findings whose types the store cannot know, so that it ends them and corrects their times like those of
    /// [`fleet::declared::ALL`]. Only the first call counts.
    pub fn declare_findings(&self, more: &'static [Declaration]) {
        self.declared.0.get_or_init(|| more);
    }

    /// Returns the declarations of all findings that it knows.
    #[must_use]
    pub fn declared_findings(&self) -> Vec<Declaration> {
        self.declared.all()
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

    /// Returns how many writers have a place in the queue, and wait for their turns.
    #[must_use]
    pub fn queued_writers(&self) -> usize {
        self.places.queued()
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
    pub(crate) fn server(&self) -> Option<Arc<AnyConnectOptions>> {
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

pub(crate) fn file_of(url: &str) -> Option<PathBuf> {
    Some(url.strip_prefix("sqlite:")?.strip_suffix("?mode=rwc")?.into())
}

pub(crate) fn text(error: impl std::fmt::Display) -> String {
    error.to_string()
}

/// A URL without its password.
pub(crate) fn without_password(url: &str) -> String {
    fleet::config::without_passwords(url)
}
