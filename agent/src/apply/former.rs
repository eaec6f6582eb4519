//! A copy of what a card had before the agent or a check changed it, with which its owner can go back.

use std::{
    io,
    path::{Path, PathBuf},
};

use super::policy::load_policy_files;
use crate::{
    Settings,
    config::HbnSection,
    hbn::{applied_configuration, foreign_files, generated_files},
    parse::nv_document,
    render::DhcpServer,
    state::{AppliedDir, Note, remove, write_private, write_public},
};

/// This directory of the state directory has what the card had before the agent.
pub(super) const FORMER: &str = "former";
/// This file has what `nv config show` printed. It is written last, so a copy that has it is complete.
const APPLIED: &str = "applied.yaml";
const STARTUP: &str = "startup.yaml";
const POLICY: &str = "policy.rules";
const DHCP: &str = "dhcp.conf";
const DHCP_SERVICE: &str = "dhcp-service.conf";
/// This file has what `nv config show` printed after a check's last sample. It is not there while one is being applied.
const SAMPLE: &str = "sample.yaml";

/// All samples of a check have this loopback address, which is reserved for documentation.
pub(crate) const SAMPLE_LOOPBACK: &str = "192.0.2.1";

/// A directory of files that only root can read, because they have the owner's secrets.
pub(crate) struct FormerCopy {
    directory: PathBuf,
}

/// Keeps what the card has, unless an agent has changed it already. Fails if a file cannot be copied, or if NVUE cannot
/// tell whether a check's copy is still the card's. If NVUE only does not show the configuration to be copied, that is
/// logged: its files have the same, and the DPU has to follow its site.
pub(crate) async fn keep_former(settings: &Settings, applied: &AppliedDir, has_marker: bool) -> Result<(), String> {
    let former = FormerCopy { directory: settings.state_dir.join(FORMER) };
    let is_first = !has_marker && !applied.notes(Note::Applying) && !former.exists();
    let of_check = FormerCopy::before_check(&settings.state_dir);
    let as_text = |error: io::Error| format!("cannot move {}: {error}", of_check.directory.display());
    if of_check.exists() {
        // A check was killed, so the card may run a sample. No later check may put its copy over a site's configuration.
        if is_first && !of_check.is_outdated(&settings.hbn).await? {
            return of_check.move_to(&former).map_err(as_text);
        }
        of_check.set_aside().map_err(as_text)?;
    }
    if is_first {
        former.save_files(settings)?;
        match former.save_shown(&settings.hbn).await {
            Ok(()) => tracing::info!("the card's configuration is kept in {}", former.directory.display()),
            Err(why) => tracing::warn!("the copy in {} is not complete: {why}", former.directory.display()),
        }
    }
    Ok(())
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

    /// Copies the card's configuration.
    pub(crate) async fn save(&self, settings: &Settings) -> Result<(), String> {
        self.save_files(settings)?;
        self.save_shown(&settings.hbn).await
    }

    /// Copies each file that an apply overwrites. One that an earlier attempt has copied is kept.
    fn save_files(&self, settings: &Settings) -> Result<(), String> {
        let mut files = generated_files(&settings.hbn);
        files.push((STARTUP, settings.hbn.startup_file_here()));
        if settings.dhcp.server == DhcpServer::Builtin {
            files.push((DHCP_SERVICE, settings.hbn.dhcp_service_file_here()));
        }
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
        Ok(())
    }

    async fn save_shown(&self, hbn: &HbnSection) -> Result<(), String> {
        self.write(APPLIED, applied_configuration(hbn).await?.as_bytes())
    }

    /// Records that a check is about to apply something.
    pub(crate) fn forget_sample(&self) {
        // If the record stays, the copy counts as outdated, and is kept.
        let _ = remove(&self.directory.join(SAMPLE));
    }

    /// Records the sample that runs. Without the record, any sample is taken for the check's own.
    pub(crate) async fn note_sample(&self, hbn: &HbnSection) {
        if let Ok(shown) = applied_configuration(hbn).await
            && looks_like_sample(&shown)
        {
            let _ = self.write(SAMPLE, shown.as_bytes());
        }
    }

    /// Returns true if somebody else has configured the card since a check has made this copy.
    pub(crate) async fn is_outdated(&self, hbn: &HbnSection) -> Result<bool, String> {
        if foreign_files(hbn).is_some() {
            return Ok(true);
        }
        let shown = applied_configuration(hbn).await?;
        let is_sample = match types::read_text(&self.directory.join(SAMPLE), crate::MAX_FILE_BYTES) {
            Ok(sample) => is_same_configuration(&shown, &sample),
            Err(_) => looks_like_sample(&shown),
        };
        Ok(!is_sample && !is_same_configuration(&shown, &self.applied()?))
    }

    /// Returns true if NVUE shows the configuration of this copy.
    pub(crate) async fn runs(&self, hbn: &HbnSection) -> Result<bool, String> {
        Ok(is_same_configuration(&applied_configuration(hbn).await?, &self.applied()?))
    }

    /// Moves the copy to where nothing puts it back from, and returns that directory.
    pub(crate) fn set_aside(&self) -> io::Result<PathBuf> {
        let aside = Self { directory: self.directory.with_extension("outdated") };
        self.move_to(&aside)?;
        Ok(aside.directory)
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

    /// Restores the files that NVUE writes. It may save whatever it applies, so `startup.yaml` is one of them.
    pub(crate) fn put_files_back(&self, hbn: &HbnSection) -> Result<(), String> {
        for (name, path) in generated_files(hbn) {
            // FRR needs one that NVUE has added.
            if self.directory.join(name).exists() {
                self.put_back(name, &path, write_public)?;
            }
        }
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
        let written = match &kept {
            Some(bytes) => write(path, bytes),
            None => remove(path),
        };
        written.map_err(|error| failed("restore", path, &error))?;
        if kept == read(path)? { Ok(()) } else { Err(format!("{} differs from its copy", path.display())) }
    }

    fn write(&self, name: &str, bytes: &[u8]) -> Result<(), String> {
        let path = self.directory.join(name);
        write_private(&path, bytes).map_err(|error| failed("write", &path, &error))
    }
}

fn looks_like_sample(shown: &str) -> bool {
    shown.contains(&format!("{SAMPLE_LOOPBACK}/32"))
}

fn is_same_configuration(one: &str, other: &str) -> bool {
    nv_document(one).is_ok_and(|one| nv_document(other).is_ok_and(|other| one.entries == other.entries))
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
