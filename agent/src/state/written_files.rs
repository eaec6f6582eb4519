//! What the files that NVUE generates held right after the agent's own applies. NVUE's checksum in them cannot tell: an
//! older file, or one of another card, has a valid one too.

use std::{
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
};

use super::{AppliedDir, Digest, write_private};

const FILE: &str = "written-files.json";

/// Each generated file that the card has, with the digest of its content.
pub(crate) type FileDigests = BTreeMap<PathBuf, Digest>;

/// The generated files for the text that was applied last, and for the marker's text, to which a rollback returns.
#[derive(Default, serde::Serialize, serde::Deserialize)]
#[serde(transparent)]
pub(crate) struct WrittenFiles(BTreeMap<String, FileDigests>);

impl WrittenFiles {
    /// Returns the files for the text with this digest, unless they are not known.
    pub(crate) fn of(text: &Digest, applied: &AppliedDir) -> Option<FileDigests> {
        Self::read(applied).0.remove(text.as_str())
    }

    /// Returns true if a file has this digest for one of the texts.
    pub(crate) fn has(&self, path: &Path, digest: &Digest) -> bool {
        self.0.values().any(|files| files.get(path) == Some(digest))
    }

    /// Records the files that NVUE has just written for the text with this digest. `written` returns them, and is given
    /// those of the marker's text. A failure is only logged, since the next pass finds the record missing.
    pub(crate) fn record(text: &Digest, applied: &AppliedDir, written: impl FnOnce(&FileDigests) -> FileDigests) {
        let marker = applied.marker();
        let mut record = Self::read(applied);
        record.0.retain(|known, _| marker.as_ref().is_some_and(|marker| marker.nvue.as_str() == known));
        let files = written(record.0.values().next().unwrap_or(&FileDigests::new()));
        record.0.insert(text.as_str().to_owned(), files);
        if let Err(error) = record.write(applied) {
            tracing::warn!("what NVUE has written cannot be recorded in the state directory: {error}");
        }
    }

    /// Returns true if the record can be written. It tries that.
    pub(crate) fn can_be_stored(applied: &AppliedDir) -> bool {
        Self::read(applied).write(applied).is_ok()
    }

    fn write(&self, applied: &AppliedDir) -> io::Result<()> {
        write_private(&applied.file(FILE), &serde_json::to_vec_pretty(self).map_err(io::Error::other)?)
    }

    /// A record that is missing or damaged knows nothing.
    pub(crate) fn read(applied: &AppliedDir) -> Self {
        let bytes = types::read_file(&applied.file(FILE), crate::MAX_FILE_BYTES).unwrap_or_default();
        serde_json::from_slice(&bytes).unwrap_or_default()
    }
}
