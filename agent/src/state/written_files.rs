//! What the files that NVUE generates held after the agent's own last apply. NVUE's checksum in them cannot tell: an
//! older file, or one of another card, has a valid one too.

use std::{collections::BTreeMap, io, path::PathBuf};

use serde::{Deserialize, Serialize};

use super::{AppliedDir, Digest, Marker, remove, write_private};

const FILE: &str = "written-files.json";

/// Each generated file that the card has, with the digest of its content.
pub(crate) type FileDigests = BTreeMap<PathBuf, Digest>;

/// The generated files as NVUE has written them for one text.
#[derive(Serialize, Deserialize)]
pub(crate) struct WrittenFiles {
    /// The files are for this text. An older agent that has run in between may have applied another one.
    nvue: Digest,
    files: FileDigests,
}

impl WrittenFiles {
    /// Returns the record for the marker's configuration, unless it is missing or damaged.
    pub(crate) fn of(marker: &Marker, applied: &AppliedDir) -> Option<FileDigests> {
        let bytes = types::read_file(&applied.file(FILE), crate::MAX_FILE_BYTES).ok()?;
        let record: Self = serde_json::from_slice(&bytes).ok()?;
        (record.nvue == marker.nvue).then_some(record.files)
    }

    pub(crate) fn record(files: FileDigests, marker: &Marker, applied: &AppliedDir) -> io::Result<()> {
        let record = Self { nvue: marker.nvue.clone(), files };
        write_private(&applied.file(FILE), &serde_json::to_vec_pretty(&record).map_err(io::Error::other)?)
    }

    /// Drops the record, because NVUE has written the files anew.
    pub(crate) fn forget(applied: &AppliedDir) -> io::Result<()> {
        remove(&applied.file(FILE))
    }
}
