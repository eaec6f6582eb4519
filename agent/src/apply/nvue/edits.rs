//! Keeps what somebody has written into NVUE's files by hand, before an apply overwrites it.

use std::path::Path;

use super::outcome::NvueFault;
use crate::{
    apply::former::FORMER,
    config::HbnSection,
    hbn::edited_files,
    state::{AppliedDir, WrittenFiles, write_private},
};

/// Copies each edited file to `overwritten/`, unless the state directory has that content already.
pub(super) fn keep_edits(hbn: &HbnSection, applied: &AppliedDir) -> Result<(), NvueFault> {
    let written = WrittenFiles::read(applied);
    for (name, bytes) in edited_files(hbn, &written) {
        let path = applied.beside("overwritten").join(name);
        let is_copy = |path: &Path| types::read_file(path, crate::MAX_FILE_BYTES).is_ok_and(|copy| copy == bytes);
        if is_copy(&path) || is_copy(&applied.beside(FORMER).join(name)) {
            continue;
        }
        write_private(&path, &bytes).map_err(|source| NvueFault::NoCopy { name, source })?;
        tracing::warn!("NVUE is about to overwrite an edited {name}, whose copy is {}", path.display());
    }
    Ok(())
}
