//! The file that `nv config replace` reads.

use std::path::PathBuf;

use super::outcome::NvueFault;
use crate::state::{remove, write_private};

/// The file that `nv` reads. Until NVUE has accepted it, the previous text can be restored.
pub(super) struct StagedFile {
    path: PathBuf,
    former: Option<Vec<u8>>,
}

impl StagedFile {
    pub(super) fn write(path: PathBuf, text: &str) -> Result<Self, NvueFault> {
        let former = types::read_file(&path, crate::MAX_FILE_BYTES).ok();
        if former.as_deref() != Some(text.as_bytes())
            && let Err(source) = write_private(&path, text.as_bytes())
        {
            return Err(NvueFault::File { path, source });
        }
        Ok(Self { path, former })
    }

    /// Keeps the rejected text as `….error`, and restores the previous one.
    pub(super) fn reject(self) {
        let mut aside = self.path.clone().into_os_string();
        aside.push(".error");
        let moved = std::fs::rename(&self.path, &aside);
        let back = match &self.former {
            Some(former) => write_private(&self.path, former),
            None => remove(&self.path),
        };
        if let Err(error) = moved.and(back) {
            tracing::warn!("cannot restore {}: {error}", self.path.display());
        }
    }
}
