//! The builds of the agent that the controller has sent, each in a file that is named by its digest.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};

use super::{Digest, write_private};

const FILE: &str = "builds.json";
// These have files of their own, since an agent of 0.4.0 drops what it does not know when it rewrites `FILE`.
const PROVEN_FILE: &str = "proven-build";
const INSTALLED_FILE: &str = "installed-build";

/// A build, as a fleet configuration names it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Build {
    pub(crate) digest: Digest,
    /// The number of that configuration.
    pub(crate) number: u32,
}

impl Build {
    /// Whether its file is there, and has its digest.
    pub(crate) fn is_intact(&self, state_dir: &Path) -> bool {
        Digest::of_file(&Builds::program(state_dir, &self.digest)).is_ok_and(|found| found == self.digest)
    }

    /// Whether this is the last build that has passed its probation.
    pub(crate) fn is_proven(&self, state_dir: &Path) -> bool {
        read_line(&state_dir.join(PROVEN_FILE)) == Some(self.line())
    }

    pub(crate) fn record_as_proven(&self, state_dir: &Path) -> io::Result<()> {
        write_private(&state_dir.join(PROVEN_FILE), self.line().as_bytes())
    }

    fn line(&self) -> String {
        format!("{} {}", self.digest.as_str(), self.number)
    }
}

fn read_line(path: &Path) -> Option<String> {
    types::read_text(path, crate::MAX_FILE_BYTES).ok()
}

/// A build that is not tried again under the same number.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct FailedBuild {
    pub(crate) build: Build,
    pub(crate) reason: String,
    /// It has only reached no controller, and its predecessor has yet to show that one can be reached.
    #[serde(default)]
    pub(crate) is_in_doubt: bool,
}

/// Which build runs. Replacing its file is the swap.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Builds {
    /// `None` for the installed program.
    pub(crate) current: Option<Build>,
    pub(crate) previous: Option<Build>,
    /// These starts count against the current one: those on probation, and later those since it last ended a pass.
    pub(crate) starts: u32,
    pub(crate) failed: Option<FailedBuild>,
}

impl Builds {
    pub(crate) fn directory(state_dir: &Path) -> PathBuf {
        state_dir.join("builds")
    }

    pub(crate) fn program(state_dir: &Path, digest: &Digest) -> PathBuf {
        Self::directory(state_dir).join(digest.as_str())
    }

    /// Returns the name of the installed program, as its last start has recorded it.
    pub(crate) fn installed(state_dir: &Path) -> Option<String> {
        read_line(&state_dir.join(INSTALLED_FILE))
    }

    pub(crate) fn record_installed(state_dir: &Path, name: &str) -> io::Result<()> {
        if Self::installed(state_dir).as_deref() == Some(name) {
            return Ok(());
        }
        write_private(&state_dir.join(INSTALLED_FILE), name.as_bytes())
    }

    /// Whether the current build is on probation. One of 0.4.0 has none, and clears its starts after its first pass.
    pub(crate) fn is_on_probation(&self, state_dir: &Path) -> bool {
        self.starts > 0 && self.current.as_ref().is_some_and(|build| !build.is_proven(state_dir))
    }

    /// Without a usable file, the installed program runs.
    pub(crate) fn read(state_dir: &Path) -> Self {
        let json = types::read_file(&state_dir.join(FILE), 1 << 20).unwrap_or_default();
        serde_json::from_slice(&json).unwrap_or_default()
    }

    /// Stores it, and removes the programs that it does not name.
    pub(crate) fn write(&self, state_dir: &Path) -> io::Result<()> {
        write_private(&state_dir.join(FILE), &serde_json::to_vec(self).map_err(io::Error::other)?)?;
        let kept = || self.current.iter().chain(&self.previous).map(|build| build.digest.as_str());
        for file in fs::read_dir(Self::directory(state_dir)).into_iter().flatten().flatten() {
            if kept().all(|name| file.file_name() != name)
                && let Err(error) = fs::remove_file(file.path())
            {
                tracing::warn!("{} cannot be removed: {error}", file.path().display());
            }
        }
        Ok(())
    }
}
