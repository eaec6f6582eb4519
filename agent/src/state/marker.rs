//! The marker: a record of what the DPU runs, written only after that was confirmed. `apply` writes it, `agent` reads
//! it when it starts.

use std::{
    collections::BTreeSet,
    io,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

use serde::{Deserialize, Serialize};

use super::{
    digest::Digest,
    private_file::{remove, write_private},
};
use crate::render::{Acknowledgement, Duties, Expectations};

/// What the DPU runs. It is written as a whole, after NVUE and the DHCP server both confirmed it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Marker {
    /// Digest of the NVUE text that runs.
    pub(crate) nvue: Digest,
    /// Stands for that text without public addresses, unless `nvue` does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) private_nvue: Option<Digest>,
    /// Digest of the DHCP server's mode and files; none if no server is managed here.
    pub(crate) dhcp: Option<Digest>,
    /// The versions to report for it; none while isolated.
    pub(crate) versions: Option<Versions>,
    /// What health checks should find while this configuration runs.
    #[serde(default)]
    pub(crate) expected: Option<Expectations>,
    /// What this configuration asks of the agent besides its files.
    #[serde(default)]
    pub(crate) duties: Duties,
    /// Digest of what this configuration's sessions with the site depend on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) underlay: Option<Digest>,
    /// The representors of virtual functions that an earlier configuration used, and this one does not.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) given_up: BTreeSet<String>,
    /// When the last change was confirmed, as RFC 3339.
    pub(crate) since: String,
}

impl Marker {
    /// Returns true if its configuration isolates or quarantines the host.
    pub(crate) fn cuts_off_host(&self) -> bool {
        self.versions.is_none() || self.duties.quarantine
    }

    /// When the last change was confirmed.
    pub(crate) fn changed_at(&self) -> Option<SystemTime> {
        self.since.parse::<prost_types::Timestamp>().ok()?.try_into().ok()
    }
}

/// The versions of a configuration, as the controller wrote them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Versions {
    pub(crate) managed_host: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) instance_network: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) instance_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) instance_config: Option<String>,
}

impl From<&Acknowledgement> for Versions {
    fn from(acknowledge: &Acknowledgement) -> Self {
        Self {
            managed_host: acknowledge.managed_host.to_string(),
            instance_network: acknowledge.instance_network.as_ref().map(ToString::to_string),
            instance_id: acknowledge.instance_id.clone(),
            instance_config: acknowledge.instance_config.clone(),
        }
    }
}

/// The directory of the marker, of the NVUE text that it describes, and of notes about changes.
pub(crate) struct AppliedDir {
    directory: PathBuf,
}

impl AppliedDir {
    pub(crate) fn new(state_dir: &Path) -> Self {
        Self { directory: state_dir.join("applied") }
    }

    /// The marker; none if nothing was ever applied or the file is damaged.
    pub(crate) fn marker(&self) -> Option<Marker> {
        let path = self.directory.join("marker.json");
        let unusable = |reason: String| {
            tracing::warn!("{} is not usable ({reason}); what runs is determined again", path.display());
        };
        match types::read_file(&path, crate::MAX_FILE_BYTES) {
            Ok(bytes) => serde_json::from_slice(&bytes).inspect_err(|error| unusable(error.to_string())).ok(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => {
                unusable(error.to_string());
                None
            }
        }
    }

    /// Returns true if the marker and its text are both there.
    pub(crate) fn has_marker_and_text(&self) -> bool {
        self.file("marker.json").exists() && self.file("nvue.yaml").exists()
    }

    /// The NVUE text of the marker, to restore it, if it is still there.
    pub(crate) fn nvue(&self) -> Option<String> {
        types::read_text(&self.directory.join("nvue.yaml"), crate::MAX_FILE_BYTES).ok()
    }

    /// Removes that text, which also works on a full disk.
    pub(crate) fn forget_nvue(&self) -> io::Result<()> {
        remove(&self.directory.join("nvue.yaml"))
    }

    /// Whether a note exists.
    pub(crate) fn notes(&self, note: Note) -> bool {
        self.directory.join(note.file()).exists()
    }

    /// Writes or removes a note.
    pub(crate) fn set(&self, note: Note, there: bool) -> io::Result<()> {
        let path = self.directory.join(note.file());
        match (there, path.exists()) {
            (true, false) => write_private(&path, b""),
            (false, true) => remove(&path),
            _ => Ok(()),
        }
    }

    /// A file of the directory.
    pub(crate) fn file(&self, name: &str) -> PathBuf {
        self.directory.join(name)
    }

    /// Returns another directory of the state directory.
    pub(crate) fn beside(&self, name: &str) -> PathBuf {
        self.directory.with_file_name(name)
    }

    /// The age of a note; none if it does not exist, or if the clock was set back.
    pub(crate) fn age(&self, note: Note) -> Option<Duration> {
        self.file(note.file()).metadata().ok()?.modified().ok()?.elapsed().ok()
    }

    /// Removes the record of HBN's restarts that releases up to 0.6.0 keep. It would be outdated after a rollback to one.
    pub(crate) fn remove_boot_record(&self) -> io::Result<()> {
        remove(&self.directory.join("boot"))
    }

    /// Records what runs: the text first, then the marker, which refers to it.
    pub(crate) fn write(&self, marker: &Marker, nvue: &str) -> io::Result<()> {
        let text = self.directory.join("nvue.yaml");
        if types::read_file(&text, crate::MAX_FILE_BYTES).is_ok_and(|old| old == nvue.as_bytes()) {
            tracing::debug!("the text that runs is recorded already");
        } else {
            write_private(&text, nvue.as_bytes())?;
        }
        let json = serde_json::to_vec_pretty(marker).map_err(io::Error::other)?;
        write_private(&self.directory.join("marker.json"), &json)
    }
}

/// A fact about a change that must survive a restart of the agent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Note {
    /// An apply failed half-way and none has succeeded since.
    HalfApplied,
    /// A change may be on trial: NVUE rolls it back unless it is confirmed.
    OnTrial,
    /// NVUE was told to apply something, and the operator's command after a change has not run yet.
    Applying,
    /// The last trial failed for a reason of NVUE's, not of the configuration.
    TrialFailed,
    /// So did the one before it.
    TrialsFail,
}

impl Note {
    fn file(self) -> &'static str {
        match self {
            Self::HalfApplied => "half-applied",
            Self::OnTrial => "on-trial",
            Self::Applying => "applying",
            Self::TrialFailed => "trial-failed",
            Self::TrialsFail => "trials-fail",
        }
    }
}

/// A time as RFC 3339, in UTC; a clock before 1970 reads as 1970.
pub(crate) fn timestamp(time: SystemTime) -> String {
    prost_types::Timestamp::from(time.max(SystemTime::UNIX_EPOCH)).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn marker(nvue: &str) -> Marker {
        Marker {
            nvue: Digest::of(&[nvue.as_bytes()]),
            dhcp: None,
            versions: Some(Versions { managed_host: "V1-T1".into(), ..Versions::default() }),
            expected: None,
            duties: Duties::default(),
            underlay: None,
            private_nvue: None,
            given_up: BTreeSet::new(),
            since: timestamp(SystemTime::UNIX_EPOCH),
        }
    }

    #[test]
    fn what_was_written_is_read_back_and_a_damaged_marker_is_none() {
        let directory = tempfile::tempdir().unwrap();
        let applied = AppliedDir::new(directory.path());
        assert_eq!(applied.marker(), None);
        applied.write(&marker("a"), "a").unwrap();
        assert_eq!(applied.marker(), Some(marker("a")));
        assert_eq!(applied.nvue().as_deref(), Some("a"));
        std::fs::write(directory.path().join("applied/marker.json"), "{\"nvue\": ").unwrap();
        assert_eq!(applied.marker(), None);
        applied.write(&marker("b"), "b").unwrap();
        assert_eq!(applied.marker(), Some(marker("b")));
    }

    #[test]
    fn a_clock_before_1970_is_no_fault() {
        let before = SystemTime::UNIX_EPOCH - std::time::Duration::from_secs(86_400);
        assert_eq!(timestamp(before), "1970-01-01T00:00:00Z");
    }
}
