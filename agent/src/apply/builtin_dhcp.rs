//! Puts the built-in DHCP server into HBN, and has supervisord run it. The server is a copy of the running agent.

use std::{
    fs::{self, File, Metadata, Permissions},
    io,
    os::unix::fs::{MetadataExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
    time::{Duration, UNIX_EPOCH},
};

use atomic_write_file::AtomicWriteFile;
use types::steady_now;

use super::dhcp_fault::DhcpFault;
use crate::{
    config::{
        HbnSection,
        builtin_dhcp::{DIRECTORY, SERVICE, file, log_file},
        under,
    },
    hbn::{dhcp_server_answers, pause, run, with_dhcp_log},
    state::{remove, write_public},
};

const OWN_PROGRAM: &str = "/proc/self/exe";
/// A server that supervisord has started gets so long to answer.
const START_TIME: Duration = Duration::from_secs(10);

/// NICo's agent leaves its own DHCP server running, which would go on giving the host a former tenant's address.
const NICOS_SERVICE: &str = "forge-dhcp-server-default";
const NICOS_ENTRY: &str = "default-forge-dhcp-server.conf";

/// The server's program and its entry with supervisord.
pub(super) struct BuiltinServer<'a> {
    pub(super) hbn: &'a HbnSection,
}

impl BuiltinServer<'_> {
    /// Returns true if HBN has this agent's program and the entry that runs it, and the server may read its file.
    pub(super) fn is_installed(&self) -> bool {
        let has_entry = types::read_text(&self.entry_file(), crate::MAX_FILE_BYTES).is_ok_and(|text| text == entry());
        let is_readable = fs::metadata(self.answers_file()).map_or(true, |file| file.mode() & 0o004 != 0);
        has_entry && is_readable && is_own_program(&self.program_file()) && !self.nicos_entry_file().exists()
    }

    /// Makes sure that this agent's server runs. One that does is left alone, because it follows its file by itself.
    pub(super) async fn ensure_running(&self) -> Result<(), DhcpFault> {
        if self.is_installed() && dhcp_server_answers(self.hbn).await.is_ok() {
            return Ok(());
        }
        let unwritten = |path: PathBuf| move |source| DhcpFault::File { path, source };
        // A copy that looks right can still be damaged, or be in a directory that the server cannot enter.
        copy_own_program(&self.program_file()).map_err(unwritten(self.program_file()))?;
        write_public(&self.entry_file(), entry().as_bytes()).map_err(unwritten(self.entry_file()))?;
        if self.answers_file().exists() {
            let for_all = Permissions::from_mode(0o644);
            fs::set_permissions(self.answers_file(), for_all).map_err(unwritten(self.answers_file()))?;
        }
        self.supervisorctl(&["update", SERVICE]).await?;
        self.supervisorctl(&["restart", SERVICE]).await?;
        self.await_answer().await.map_err(|reason| DhcpFault::Command { verb: "start", reason })?;
        self.retire_nicos_server().await
    }

    async fn await_answer(&self) -> Result<(), String> {
        let deadline = steady_now() + START_TIME.min(self.hbn.command_timeout);
        loop {
            let answer = dhcp_server_answers(self.hbn).await;
            if answer.is_ok() || steady_now() >= deadline {
                return answer;
            }
            pause(START_TIME / 100).await;
        }
    }

    fn answers_file(&self) -> PathBuf {
        under(&self.hbn.root_dir, &file())
    }

    /// Stops that server, and gives its entry a name that supervisord does not read.
    async fn retire_nicos_server(&self) -> Result<(), DhcpFault> {
        let entry = self.nicos_entry_file();
        if !entry.exists() {
            return Ok(());
        }
        let failed = |reason| DhcpFault::Command { verb: "replace that of NICo", reason };
        let stopped = run(&self.hbn.supervisorctl, &["stop", NICOS_SERVICE], self.hbn.command_timeout).await;
        let stopped = stopped.map_err(|fault| failed(fault.to_string()))?;
        // The entry is empty while NICo's agent wants no server.
        if !stopped.success() && !stopped.both().contains("no such process") {
            return Err(failed(stopped.ending()));
        }
        fs::rename(&entry, entry.with_extension("former")).map_err(|source| DhcpFault::File { path: entry, source })
    }

    fn nicos_entry_file(&self) -> PathBuf {
        self.entry_file().with_file_name(NICOS_ENTRY)
    }

    async fn supervisorctl(&self, arguments: &[&str]) -> Result<(), DhcpFault> {
        let ending = match run(&self.hbn.supervisorctl, arguments, self.hbn.command_timeout).await {
            Ok(output) if output.success() => return Ok(()),
            Ok(output) => output.ending(),
            Err(fault) => fault.to_string(),
        };
        Err(DhcpFault::Command { verb: "start", reason: with_dhcp_log(ending, self.hbn) })
    }

    fn program_file(&self) -> PathBuf {
        under(&self.hbn.root_dir, &program())
    }

    fn entry_file(&self) -> PathBuf {
        self.hbn.dhcp_service_file_here()
    }
}

/// Makes a built-in server answer nobody once the settings name another, because nothing keeps its file current then.
pub(crate) fn silence_builtin_server(hbn: &HbnSection) {
    let path = under(&hbn.root_dir, &file());
    if path.exists()
        && let Err(error) = remove(&path)
    {
        tracing::error!("the built-in DHCP server may still answer the host: {}: {error}", path.display());
    }
}

fn program() -> PathBuf {
    Path::new(DIRECTORY).join("dhcp-server")
}

/// The server starts with HBN, so a host gets its address even while no agent runs.
fn entry() -> String {
    format!(
        "; dpu-agent writes this file, and undoes each change.
[program:{SERVICE}]
command = {} dhcp-server {}
autostart = true
autorestart = true
startsecs = 1
stopwaitsecs = 3
redirect_stderr = true
stdout_logfile = {}
stdout_logfile_maxbytes = 1MB
stdout_logfile_backups = 1
",
        program().display(),
        file().display(),
        log_file().display()
    )
}

/// A copy is dated to when its original came onto this card. So each pass can tell two builds apart without reading them.
fn is_own_program(copy: &Path) -> bool {
    let Ok(own) = fs::metadata(OWN_PROGRAM) else { return false };
    let is_same = |copy: Metadata| copy.len() == own.len() && copy.mtime() == own.ctime() && copy.mode() & 0o100 != 0;
    fs::metadata(copy).is_ok_and(is_same)
}

/// Copies the running program, and lets the server's user into its directory.
pub(crate) fn copy_own_program(path: &Path) -> io::Result<()> {
    let for_all = || Permissions::from_mode(0o755);
    if let Some(directory) = path.parent() {
        fs::create_dir_all(directory)?;
        fs::set_permissions(directory, for_all())?;
    }
    let mut own = File::open(OWN_PROGRAM)?;
    let mut copy = AtomicWriteFile::open(path)?;
    io::copy(&mut own, copy.as_file_mut())?;
    copy.set_permissions(for_all())?;
    copy.set_modified(UNIX_EPOCH + Duration::from_secs(own.metadata()?.ctime().unsigned_abs()))?;
    copy.commit()
}
