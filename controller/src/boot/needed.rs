//! The files without which machines cannot boot, be validated or be installed.
//!
//! They are large, and can be made again, so a backup lacks them. A site on a new machine has to manage its tenants
//! meanwhile. So a missing one raises an alert and prevents no start, and it is used as soon as it is there.

use std::sync::Arc;

use app::dpu_install::DpuInstaller;

use super::files::BootFiles;

/// All such files of a site.
#[derive(Clone)]
pub(crate) struct NeededFiles {
    pub(crate) boot: BootFiles,
    /// The site file names these programs of validation.
    pub(crate) programs: Vec<String>,
    pub(crate) installer: Option<Arc<DpuInstaller>>,
}

impl NeededFiles {
    /// Returns a sentence for each file that cannot be used now. It blocks.
    pub(crate) fn missing(&self) -> Vec<String> {
        let mut missing = self.boot.missing();
        missing.extend(self.boot.missing_programs(&self.programs));
        missing.extend(self.installer.iter().flat_map(|installer| installer.missing()));
        missing
    }
}
