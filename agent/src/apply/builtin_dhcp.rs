//! Puts the built-in DHCP server into HBN, and has supervisord run it. The server is a copy of the running agent.

use std::{
    fs::{self, File, Metadata, Permissions},
    io,
    os::unix::fs::{MetadataExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
    time::{Duration, UNIX_EPOCH},
};

use atomic_write_file::AtomicWriteFile;

use super::dhcp_fault::DhcpFault;
use crate::{
    config::{
        HbnSection,
        builtin_dhcp::{DIRECTORY, SERVICE, file},
        under,
    },
    hbn::run,
    state::write_public,
};

const OWN_PROGRAM: &str = "/proc/self/exe";

/// The server's program and its entry with supervisord.
pub(super) struct BuiltinServer<'a> {
    pub(super) hbn: &'a HbnSection,
}

impl BuiltinServer<'_> {
    /// Returns true if HBN has this agent's program and the entry that runs it.
    pub(super) fn is_installed(&self) -> bool {
        let has_entry = types::read_text(&self.entry_file(), crate::MAX_FILE_BYTES).is_ok_and(|text| text == entry());
        has_entry && is_own_program(&self.program_file())
    }

    /// Makes sure that this agent's server runs. One that does is left alone, because it follows its file by itself.
    pub(super) async fn ensure_running(&self) -> Result<(), DhcpFault> {
        if self.is_installed() && self.supervisorctl(&["status", SERVICE]).await.is_ok() {
            return Ok(());
        }
        let unwritten = |path: PathBuf| move |source| DhcpFault::File { path, source };
        copy_own_program(&self.program_file()).map_err(unwritten(self.program_file()))?;
        write_public(&self.entry_file(), entry().as_bytes()).map_err(unwritten(self.entry_file()))?;
        self.supervisorctl(&["update", SERVICE]).await?;
        self.supervisorctl(&["restart", SERVICE]).await?;
        // Older releases of supervisorctl succeed even if a program does not start.
        self.supervisorctl(&["status", SERVICE]).await
    }

    async fn supervisorctl(&self, arguments: &[&str]) -> Result<(), DhcpFault> {
        let ending = match run(&self.hbn.supervisorctl, arguments, self.hbn.command_timeout).await {
            Ok(output) if output.success() => return Ok(()),
            Ok(output) => output.ending(),
            Err(fault) => fault.to_string(),
        };
        let log = under(&self.hbn.root_dir, &log_file());
        Err(DhcpFault::Command { verb: "start", reason: format!("{ending}; its log is {}", log.display()) })
    }

    fn program_file(&self) -> PathBuf {
        under(&self.hbn.root_dir, &program())
    }

    fn entry_file(&self) -> PathBuf {
        self.hbn.dhcp_service_file_here()
    }
}

fn program() -> PathBuf {
    Path::new(DIRECTORY).join("dhcp-server")
}

fn log_file() -> PathBuf {
    program().with_extension("log")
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
