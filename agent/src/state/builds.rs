//! The builds of the agent that the controller has sent, each in a file that is named by its digest.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};

use super::{Digest, write_private};

const FILE: &str = "builds.json";

/// A build, as a fleet configuration names it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Build {
    pub(crate) digest: Digest,
    /// The number of that configuration.
    pub(crate) number: u32,
}

/// A build that is not tried again under the same number.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct FailedBuild {
    pub(crate) build: Build,
    pub(crate) reason: String,
}

/// Which build runs. Replacing its file is the swap.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Builds {
    /// `None` for the installed program.
    pub(crate) current: Option<Build>,
    pub(crate) previous: Option<Build>,
    /// Starts of the current one since it last ended a pass.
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
