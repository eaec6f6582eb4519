//! Where one simulation keeps its files and its database.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use controller::Config;
use sqlx::{AssertSqlSafe, Connection as _, PgConnection};
use tempfile::TempDir;
use testbed::real::SITE_TEST_POSTGRES;

pub(crate) struct Storage {
    dir: TempDir,
    /// A PostgreSQL server, and the name of the database there.
    postgres: Option<(String, String)>,
}

impl Storage {
    /// In memory, where there is such a directory. Unlike `sqlite::memory:`, a file there outlives a controller.
    pub(crate) async fn new(on_postgres: bool) -> Result<Self> {
        let memory = Some(PathBuf::from("/dev/shm")).filter(|memory| memory.is_dir());
        let dir =
            tempfile::Builder::new().prefix("simulation").tempdir_in(memory.unwrap_or_else(std::env::temp_dir))?;
        let server = on_postgres.then(|| std::env::var(SITE_TEST_POSTGRES)).transpose();
        let server = server.with_context(|| format!("{SITE_TEST_POSTGRES} names no server: use `with-postgres`"))?;
        let postgres = server.map(|server| (server, format!("simulation_{}", uuid::Uuid::new_v4().simple())));
        let storage = Self { dir, postgres };
        storage.on_server("CREATE", "").await?;
        Ok(storage)
    }

    pub(crate) fn dir(&self) -> &Path {
        self.dir.path()
    }

    pub(crate) fn url(&self) -> String {
        match &self.postgres {
            Some((server, name)) => format!("{server}/{name}"),
            None => format!("sqlite:{}", self.file().display()),
        }
    }

    /// SQLite's file.
    pub(crate) fn file(&self) -> PathBuf {
        self.dir().join("site.db")
    }

    /// Removes it with its log.
    pub(crate) fn remove_file(&self) -> std::io::Result<()> {
        let files = ["site.db", "site.db-wal", "site.db-shm"].map(|name| self.dir().join(name));
        files.iter().filter(|file| file.exists()).try_for_each(std::fs::remove_file)
    }

    pub(crate) fn login_file(&self) -> PathBuf {
        self.dir().join("logins")
    }

    /// The configuration by which `sitectl` finds the site's files.
    pub(crate) fn config(&self) -> Result<Config> {
        let text = format!("database = '{}'\nbmc.login_file = '{}'", self.url(), self.login_file().display());
        Ok(Config::parse("site-controller.toml", &text)?)
    }

    /// Fails if SQLite's files have a password. A PostgreSQL server searches its own when it ends.
    pub(crate) async fn remove(&self) -> Result<()> {
        self.on_server("DROP", "WITH (FORCE)").await?;
        testbed::check_no_password_in(self.dir(), "site.db")
    }

    async fn on_server(&self, verb: &str, options: &str) -> Result<()> {
        let Some((server, name)) = &self.postgres else { return Ok(()) };
        let mut connection = PgConnection::connect(&format!("{server}/postgres")).await?;
        sqlx::query(AssertSqlSafe(format!("{verb} DATABASE {name} {options}"))).execute(&mut connection).await?;
        Ok(())
    }
}
