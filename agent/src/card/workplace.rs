//! Keeps an agent away from NVUE while the samples are there, and leaves no file behind.

use std::{
    io,
    path::{Path, PathBuf},
};

use crate::{
    Settings,
    config::HbnSection,
    state::{StateDirLock, remove},
};

/// Why NVUE gets no sample.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CardError {
    /// An agent or another check holds the state directory.
    #[error("another dpu-agent runs on this card")]
    AgentRuns,
    /// NICo's agent runs, and could apply a sample that is pending.
    #[error("NICo's agent runs on this card; stop it first")]
    NicoRuns,
    /// The kernel's list of processes cannot be read, so NICo's agent may run.
    #[error("cannot tell whether NICo's agent runs, because the processes cannot be listed: {0}")]
    NoProcessList(io::Error),
    /// An apply would overwrite these files, whose settings NVUE could not bring back.
    #[error("nothing is applied, because NVUE would overwrite what it has not written: {0}")]
    OutsideNvue(String),
    /// The card has a newer configuration than a check's copy, which is now in this directory.
    #[error("somebody has configured the card since a check has saved it, so that stays; the older copy is in {0}")]
    Outdated(PathBuf),
    /// The agent reaches NVUE by its REST interface.
    #[error("samples go through `nv`, but `hbn.rest` is set")]
    Rest,
    /// A directory that the check needs is not there.
    #[error("there is no directory {0}")]
    NoDirectory(PathBuf),
    /// The state directory cannot be locked.
    #[error("cannot use the state directory {0}: {1}")]
    StateDir(PathBuf, io::Error),
    /// HBN or NVUE does not answer.
    #[error("NVUE does not answer: {0}")]
    NoAnswer(String),
    /// Somebody's change is pending or on trial.
    #[error("a change is pending in NVUE")]
    Pending,
    /// The samples cannot be rendered for this card.
    #[error("the samples cannot be rendered: {0}")]
    Render(String),
    /// Samples of an earlier check may still be applied.
    #[error("an earlier check has not put back the configuration in {0}; `--apply` does that")]
    Unfinished(PathBuf),
    /// There would be no way to put the card's configuration back after the samples.
    #[error("nothing is applied, because there would be no way back to the card's configuration: {0}")]
    NoWayBack(String),
    /// The configuration from before the check does not run again.
    #[error("the card's configuration is NOT back: {why}; its copy is in {copy}, and `--apply` tries again")]
    NotPutBack {
        /// This is what has failed.
        why: String,
        /// This directory has the card's configuration.
        copy: PathBuf,
    },
}

/// The sole use of NVUE, for as long as this value lives.
pub(super) struct Workplace {
    /// These settings give NVUE a file of the check's own, so that the agent's file stays as it is.
    pub(super) hbn: HbnSection,
    /// The state directory is named here if the check has made it.
    made: Option<PathBuf>,
    _lock: StateDirLock,
}

impl Workplace {
    pub(super) fn take(settings: &Settings) -> Result<Self, CardError> {
        let state_dir = &settings.state_dir;
        let unusable = |error| CardError::StateDir(state_dir.clone(), error);
        if StateDirLock::is_taken(state_dir).map_err(unusable)? {
            return Err(CardError::AgentRuns);
        }
        check_no_nicos_agent(Path::new("/proc"))?;
        if settings.hbn.rest.is_some() {
            return Err(CardError::Rest);
        }
        let mut hbn = settings.hbn.clone();
        hbn.nvue_file.set_file_name("dpu-agent-check.yaml");
        has_directory(&hbn.nvue_file_here())?;
        has_directory(state_dir)?;
        let is_new = !state_dir.exists();
        let lock = StateDirLock::take(state_dir).map_err(unusable)?.ok_or(CardError::AgentRuns)?;
        Ok(Self { hbn, made: is_new.then(|| state_dir.clone()), _lock: lock })
    }
}

impl Drop for Workplace {
    fn drop(&mut self) {
        // Nothing reads a file that stays, and a directory that is not empty has a copy that is still needed.
        let file = self.hbn.nvue_file_here();
        let _ = remove(&file);
        let _ = remove(&file.with_extension("yaml.error"));
        if let Some(directory) = &self.made {
            let _ = std::fs::remove_dir(directory);
        }
    }
}

pub(super) fn has_directory(path: &Path) -> Result<(), CardError> {
    match path.parent().filter(|parent| !parent.as_os_str().is_empty() && !parent.is_dir()) {
        Some(missing) => Err(CardError::NoDirectory(missing.to_owned())),
        None => Ok(()),
    }
}

/// Looks through the kernel's list of processes, which also has those in containers.
pub(super) fn check_no_nicos_agent(processes: &Path) -> Result<(), CardError> {
    let name_of = |process: std::fs::DirEntry| std::fs::read_to_string(process.path().join("comm")).ok();
    let mut names = std::fs::read_dir(processes).map_err(CardError::NoProcessList)?.flatten().filter_map(name_of);
    if names.any(|name| name.trim_end() == "forge-dpu-agent") { Err(CardError::NicoRuns) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nicos_agent_is_found_by_the_name_of_its_process() {
        let processes = tempfile::tempdir().unwrap();
        for (id, name, is_found) in
            [("1", "systemd\n", false), ("2", "dpu-agent\n", false), ("3", "forge-dpu-agent\n", true)]
        {
            std::fs::create_dir(processes.path().join(id)).unwrap();
            std::fs::write(processes.path().join(id).join("comm"), name).unwrap();
            assert_eq!(matches!(check_no_nicos_agent(processes.path()), Err(CardError::NicoRuns)), is_found, "{name}");
        }
        assert!(matches!(check_no_nicos_agent(&processes.path().join("missing")), Err(CardError::NoProcessList(_))));
    }
}
