//! A copy of what a card had before the agent or a check changed it, with which its owner can go back.

use std::{
    io,
    path::{Path, PathBuf},
};

use super::policy::load_policy_files;
use crate::{
    Settings,
    config::HbnSection,
    hbn::applied_configuration,
    render::DhcpServer,
    state::{AppliedDir, Note, remove, write_private, write_public},
};

/// This file has what `nv config show` printed. It is written last, so a copy that has it is complete.
const APPLIED: &str = "applied.yaml";
const STARTUP: &str = "startup.yaml";
const POLICY: &str = "policy.rules";
const DHCP: &str = "dhcp.conf";

/// A directory of files that only root can read, because they have the owner's secrets.
pub(crate) struct FormerCopy {
    directory: PathBuf,
}

/// Keeps what the card has, unless an agent has changed it already. A failure is only logged, because the DPU has to
/// follow its site in any case.
pub(crate) async fn keep_former(settings: &Settings, applied: &AppliedDir, has_marker: bool) {
    let former = FormerCopy { directory: settings.state_dir.join("former") };
    let is_first = !has_marker && !applied.notes(Note::Applying) && !former.exists();
    let of_check = FormerCopy::before_check(&settings.state_dir);
    let kept = if of_check.exists() {
        // A check was killed, so the card may run a sample. No later check may put its copy over a site's configuration.
        let moved = if is_first { of_check.move_to(&former) } else { of_check.discard() };
        moved.map_err(|error| error.to_string())
    } else if is_first {
        former.save(settings).await
    } else {
        return;
    };
    match kept {
        Ok(()) if is_first => tracing::info!("the card's configuration is kept in {}", former.directory.display()),
        Ok(()) => (),
        Err(why) => tracing::warn!("the copy in {} is not complete: {why}", former.directory.display()),
    }
}

impl FormerCopy {
    /// This copy exists only while `check --apply` has not put it back.
    pub(crate) fn before_check(state_dir: &Path) -> Self {
        Self { directory: state_dir.join("before-check") }
    }

    pub(crate) fn directory(&self) -> &Path {
        &self.directory
    }

    pub(crate) fn exists(&self) -> bool {
        self.directory.join(APPLIED).exists()
    }

    /// Copies the card's configuration. A file that an earlier attempt has copied is kept.
    pub(crate) async fn save(&self, settings: &Settings) -> Result<(), String> {
        let mut files = vec![(STARTUP, settings.hbn.startup_file_here())];
        if settings.dhcp.server != DhcpServer::None {
            files.push((DHCP, settings.dhcp.config_file.clone()));
        }
        for (name, path) in files {
            if let Some(bytes) = read(&path)?
                && !self.directory.join(name).exists()
            {
                self.write(name, &bytes)?;
            }
        }
        self.write(APPLIED, applied_configuration(&settings.hbn).await?.as_bytes())
    }

    /// Copies the agent's policy file, which a card has only if an agent has run there.
    pub(crate) fn save_policy(&self, hbn: &HbnSection) -> Result<(), String> {
        read(&hbn.policy_file_here())?.map_or(Ok(()), |bytes| self.write(POLICY, &bytes))
    }

    pub(crate) fn applied(&self) -> Result<String, String> {
        let path = self.directory.join(APPLIED);
        types::read_text(&path, crate::MAX_FILE_BYTES).map_err(|error| failed("read", &path, &error))
    }

    pub(crate) fn startup(&self) -> Option<String> {
        types::read_text(&self.directory.join(STARTUP), crate::MAX_FILE_BYTES).ok()
    }

    /// NVUE may save whatever it applies, so its file may have changed.
    pub(crate) fn put_startup_back(&self, hbn: &HbnSection) -> Result<(), String> {
        self.put_back(STARTUP, &hbn.startup_file_here(), write_private)
    }

    /// Restores the agent's policy file, and installs the rules again if a check has changed them.
    pub(crate) async fn put_policy_back(&self, hbn: &HbnSection) -> Result<(), String> {
        // This note outlasts a failure between the two steps.
        const RULES_DUE: &str = "rules-due";
        if read(&self.directory.join(POLICY))? != read(&hbn.policy_file_here())? {
            self.write(RULES_DUE, b"")?;
        }
        self.put_back(POLICY, &hbn.policy_file_here(), write_public)?;
        if self.directory.join(RULES_DUE).exists() { load_policy_files(hbn).await } else { Ok(()) }
    }

    pub(crate) fn discard(&self) -> io::Result<()> {
        // A copy that is removed only in part must not look complete.
        remove(&self.directory.join(APPLIED))?;
        match std::fs::remove_dir_all(&self.directory) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    fn move_to(&self, other: &Self) -> io::Result<()> {
        other.discard()?;
        std::fs::rename(&self.directory, &other.directory)
    }

    fn put_back(&self, name: &str, path: &Path, write: fn(&Path, &[u8]) -> io::Result<()>) -> Result<(), String> {
        let kept = read(&self.directory.join(name))?;
        if kept == read(path)? {
            return Ok(());
        }
        let written = match kept {
            Some(bytes) => write(path, &bytes),
            None => remove(path),
        };
        written.map_err(|error| failed("restore", path, &error))
    }

    fn write(&self, name: &str, bytes: &[u8]) -> Result<(), String> {
        let path = self.directory.join(name);
        write_private(&path, bytes).map_err(|error| failed("write", &path, &error))
    }
}

/// Returns `None` if there is no such file.
fn read(path: &Path) -> Result<Option<Vec<u8>>, String> {
    match types::read_file(path, crate::MAX_FILE_BYTES) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(failed("read", path, &error)),
    }
}

fn failed(verb: &str, path: &Path, error: &io::Error) -> String {
    format!("cannot {verb} {}: {error}", path.display())
}
