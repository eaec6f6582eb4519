//! A real PostgreSQL server for one test, or for all tests of a run by the program `with-postgres`.

use std::{
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::atomic::{AtomicU32, Ordering},
    time::Duration,
};

use tempfile::TempDir;

use super::{must_run, parts, started};
use crate::{Process, block_until, check_no_password_in, passwords::must_find_nothing};

/// For `psql`: prints each row of a database after the name of its table.
const ALL_ROWS: &str = "SELECT format('SELECT %L, t FROM %I.%I t', current_database() || '.' || relname, nspname, relname) \
    FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind = 'r' AND nspname = 'public' \\gexec";

/// A PostgreSQL server for one test, on a loopback port, in a temporary directory. When it is dropped, all that it has
/// stored and logged is searched for passwords.
#[derive(Debug)]
pub struct Postgres {
    server: Option<Process>,
    port: u16,
    databases: AtomicU32,
    directory: TempDir,
}

/// Environment variable with the URL of a PostgreSQL server without a database, for example
/// `postgres://postgres@127.0.0.1:5432`: tests that support it create databases there instead of starting a server.
pub const SITE_TEST_POSTGRES: &str = "SITE_TEST_POSTGRES";

/// The URL of the server that tests share.
///
/// # Panics
/// If [`SITE_TEST_POSTGRES`] is not set.
#[must_use]
pub fn shared_postgres() -> String {
    std::env::var(SITE_TEST_POSTGRES)
        .unwrap_or_else(|_| panic!("{SITE_TEST_POSTGRES} names no PostgreSQL server: use `tests/run --all`"))
}

impl Postgres {
    /// Creates a cluster and starts its server, without durability.
    ///
    /// # Panics
    /// If it does not come up.
    #[must_use]
    pub fn start() -> Self {
        Self::start_from("initdb", &["-A", "trust", "--no-sync"])
    }

    /// Starts a second cluster as a synchronous replica: sessions that begin from now on commit only what it has.
    ///
    /// # Panics
    /// If it does not come up.
    #[must_use]
    pub fn start_replica(&self) -> Self {
        let port = self.port.to_string();
        let replica = Self::start_from("pg_basebackup", &["-h", "127.0.0.1", "-p", &port, "-R", "-c", "fast", "-N"]);
        self.sql("postgres", "ALTER ROLE postgres SET synchronous_commit = on");
        self.sql("postgres", "ALTER SYSTEM SET synchronous_standby_names = '*'");
        self.sql("postgres", "SELECT pg_reload_conf()");
        block_until("the replica is synchronous", Duration::from_secs(30), || {
            let state = self.sql("postgres", "SELECT sync_state FROM pg_stat_replication");
            if state.trim() == "sync" { Ok(()) } else { Err(state) }
        });
        replica
    }

    /// Stops this primary in good order, promotes its replica, and starts this server as a replica of that.
    ///
    /// # Panics
    /// If one of them refuses, or does not come up.
    pub fn switch_over_to(&mut self, replica: &Self) {
        let follow =
            format!("ALTER SYSTEM SET primary_conninfo = 'host=127.0.0.1 port={} user=postgres'", replica.port);
        self.sql("postgres", &follow);
        self.pause();
        replica.sql("postgres", "SELECT pg_promote()");
        std::fs::write(self.path().join("data/standby.signal"), "").expect("a file in the data directory");
        self.resume();
    }

    /// Has a program make the cluster, and starts its server.
    fn start_from(maker: &str, arguments: &[&str]) -> Self {
        let directory = tempfile::Builder::new().prefix("real-postgres").tempdir_in(place()).expect("a directory");
        std::fs::set_permissions(directory.path(), std::fs::Permissions::from_mode(0o755)).expect("permissions");
        let data = directory.path().join("data");
        std::fs::create_dir(&data).expect("a directory");
        std::fs::set_permissions(&data, std::fs::Permissions::from_mode(0o700)).expect("permissions");
        if root() {
            run(Command::new("chown").args(["postgres:postgres"]).arg(&data).arg(directory.path()));
        }
        let data_text = data.display().to_string();
        run(as_postgres(&program(maker), &["-D", &data_text, "-U", "postgres"]).args(arguments));
        let free = crate::reserved_address().expect("a free port");
        let mut server = Self { server: None, port: free.port(), databases: AtomicU32::new(0), directory };
        server.resume();
        server
    }

    /// Starts the server again after [`Postgres::pause`].
    ///
    /// # Panics
    /// If it does not come up.
    pub fn resume(&mut self) {
        let data = self.directory.path().join("data").display().to_string();
        let port = self.port.to_string();
        let mut command = as_postgres(&program("postgres"), &["-D", &data, "-p", &port]);
        for setting in [
            "listen_addresses=127.0.0.1",
            "unix_socket_directories=",
            "fsync=off",
            "synchronous_commit=off",
            "full_page_writes=off",
        ] {
            command.args(["-c", setting]);
        }
        let mut server = started(Process::new("postgres", command, self.directory.path().join("log")));
        let mut is_ready = Command::new(program("pg_isready"));
        is_ready.args(["-q", "-h", "127.0.0.1", "-p", &port]).stdout(Stdio::null());
        block_until("PostgreSQL takes connections", Duration::from_secs(30), || {
            must_run(&mut server);
            let ready = is_ready.status().is_ok_and(|status| status.success());
            if ready { Ok(()) } else { Err(server.log()) }
        });
        self.server = Some(server);
    }

    /// Stops the server and drops its connections; what is committed stays.
    pub fn pause(&mut self) {
        // Fast shutdown: a smart one waits for clients.
        self.end("INT");
    }

    /// Ends all its processes at once: nothing more is written, or sent to replicas.
    pub fn crash(&mut self) {
        // SIGKILL would leave its children and shared memory behind.
        self.end("QUIT");
    }

    fn end(&mut self, signal: &str) {
        if let Some(mut server) = self.server.take() {
            // It may have ended already.
            let _ = server.signal(signal);
            server.block_stop();
        }
    }

    /// URL of the server without a database, as `SITE_TEST_POSTGRES` takes it.
    #[must_use]
    pub fn url(&self) -> String {
        format!("postgres://postgres@127.0.0.1:{}", self.port)
    }

    /// URL of a new, empty database.
    ///
    /// # Panics
    /// If it cannot be created.
    #[must_use]
    pub fn new_database(&self) -> String {
        let name = format!("site_{}", self.databases.fetch_add(1, Ordering::Relaxed));
        self.sql("postgres", &format!("CREATE DATABASE {name}"));
        format!("{}/{name}", self.url())
    }

    /// Runs a statement. Returns its rows, one per line, with columns separated by `|`.
    ///
    /// # Panics
    /// If the server refuses it.
    pub fn sql(&self, database: &str, statement: &str) -> String {
        run(self.psql(database).args(["-c", statement]))
    }

    fn psql(&self, database: &str) -> Command {
        let port = self.port.to_string();
        let mut command = Command::new(program("psql"));
        command.args(["-X", "-q", "-A", "-t", "-h", "127.0.0.1", "-p", &port, "-U", "postgres", "-d", database]);
        command.args(["-v", "ON_ERROR_STOP=1"]);
        command
    }

    /// Stops the server, and searches its files, which also have deleted rows and dropped databases. Long values are
    /// compressed there, so all rows are written out beside them first.
    fn stop_and_search(&mut self) -> anyhow::Result<()> {
        if self.server.is_none() {
            self.resume();
        }
        let databases = self.sql("postgres", "SELECT datname FROM pg_database WHERE NOT datistemplate");
        let lines: Vec<_> = databases.lines().map(|name| format!("\\connect {name}\n{ALL_ROWS}\n")).collect();
        let script = self.path().join("rows.sql");
        std::fs::write(&script, lines.concat())?;
        run(self.psql("postgres").arg("-f").arg(script).arg("-o").arg(self.path().join("rows")));
        // A shutdown in good order would recycle the write-ahead log.
        self.sql("postgres", "SELECT pg_switch_wal() WHERE NOT pg_is_in_recovery()");
        self.crash();
        check_no_password_in(self.path(), "")
    }

    /// The server's data directory.
    #[must_use]
    pub fn path(&self) -> &Path {
        self.directory.path()
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        must_find_nothing(|| self.stop_and_search());
        self.pause();
    }
}

/// Returns the temporary directory, or `/tmp` if the server's user may be unable to enter that.
fn place() -> PathBuf {
    let temporary = std::env::temp_dir();
    let is_open = |path: &Path| path.metadata().is_ok_and(|metadata| metadata.permissions().mode() & 0o001 != 0);
    if temporary.ancestors().all(is_open) { temporary } else { PathBuf::from("/tmp") }
}

fn program(name: &str) -> PathBuf {
    parts::postgres_program(name).unwrap_or_else(|| PathBuf::from(name))
}

fn root() -> bool {
    let id = Command::new("id").arg("-u").output().map(|done| done.stdout).unwrap_or_default();
    id.starts_with(b"0")
}

/// PostgreSQL refuses to run as root.
fn as_postgres(program: &Path, arguments: &[&str]) -> Command {
    let mut command = if root() {
        let mut command = Command::new("setpriv");
        command.args(["--reuid=postgres", "--regid=postgres", "--init-groups", "--"]).arg(program);
        command
    } else {
        Command::new(program)
    };
    command.args(arguments).current_dir("/");
    command
}

fn run(command: &mut Command) -> String {
    let done = command.stdin(Stdio::null()).output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    let said = String::from_utf8_lossy(&done.stderr);
    assert!(done.status.success(), "{command:?}: {}\n{said}", done.status);
    String::from_utf8_lossy(&done.stdout).into_owned()
}
