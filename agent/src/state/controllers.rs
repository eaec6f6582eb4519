//! The addresses of the controller that this DPU has taken from the site. They outlast a restart, as the address in
//! the DPU's own settings may be gone by then.

use std::{io, path::Path};

use serde::{Deserialize, Serialize};

use super::write_private;

const FILE: &str = "controllers.json";

/// An empty list stands for the addresses in the DPU's own settings.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct KnownControllers {
    /// The site has answered at one of these since it has named them.
    pub(crate) current: Vec<String>,
    /// These were current before.
    pub(crate) former: Vec<String>,
}

impl KnownControllers {
    /// Without a usable file, the DPU knows only its own settings.
    pub(crate) fn read(state_dir: &Path) -> Self {
        let json = types::read_file(&state_dir.join(FILE), crate::MAX_FILE_BYTES).unwrap_or_default();
        serde_json::from_slice(&json).unwrap_or_default()
    }

    pub(crate) fn write(&self, state_dir: &Path) -> io::Result<()> {
        write_private(&state_dir.join(FILE), &serde_json::to_vec(self).map_err(io::Error::other)?)
    }
}
