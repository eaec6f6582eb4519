//! Keeps what somebody has written into NVUE's files by hand, before an apply overwrites it.

use super::outcome::NvueFault;
use crate::{
    config::HbnSection,
    hbn::edited_files,
    state::{AppliedDir, WrittenFiles, write_private},
};

/// Copies each edited file to `overwritten/`. Without a marker, `former/` has them already.
pub(super) fn keep_edits(hbn: &HbnSection, applied: &AppliedDir) -> Result<(), NvueFault> {
    let Some(marker) = applied.marker() else { return Ok(()) };
    let written = WrittenFiles::of(&marker.nvue, applied).unwrap_or_default();
    for (name, bytes) in edited_files(hbn, &written) {
        let path = applied.overwritten().join(name);
        if types::read_file(&path, crate::MAX_FILE_BYTES).is_ok_and(|copy| copy == bytes) {
            continue;
        }
        write_private(&path, &bytes).map_err(|source| NvueFault::NoCopy { name, source })?;
        tracing::warn!("NVUE is about to overwrite an edited {name}, whose copy is {}", path.display());
    }
    Ok(())
}
