//! Names the installed program and the build that runs in its place, for `dpu-agent status`.

use serde::Serialize;

use crate::{Settings, state::Builds};

/// Which program of the agent runs. It is not part of the status file, which an older build may write.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ProgramStatus {
    /// The version and the digest of the installed program, as of its last start.
    pub installed: Option<String>,
    /// The SHA-256 of the rollout's build that runs in its place.
    pub build: Option<String>,
    /// Whether that build is still on probation.
    pub is_on_probation: bool,
}

impl ProgramStatus {
    /// Reads it from the state directory.
    #[must_use]
    pub fn read(settings: &Settings) -> Self {
        let state_dir = &settings.state_dir;
        let builds = if settings.updates.agent { Builds::read(state_dir) } else { Builds::default() };
        Self {
            installed: Builds::installed(state_dir),
            is_on_probation: builds.is_on_probation(state_dir),
            build: builds.current.map(|build| build.digest.as_str().to_owned()),
        }
    }
}
