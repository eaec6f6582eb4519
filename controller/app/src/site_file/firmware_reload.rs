//! Driver `firmware`, which parses the catalogue again when its file changes.

use std::{
    sync::Arc,
    time::{Duration, SystemTime},
};

use fleet::Firmware;

use super::document::SiteFileError;
use crate::{
    driver::{PassError, Schedule, StaticDriver},
    firmware::{Catalogue, FirmwareUpdates},
};

/// Reads the catalogue that the configuration names.
///
/// # Errors
/// If its file has faults.
pub fn read_catalogue(configured: &Firmware) -> Result<Catalogue, SiteFileError> {
    let catalogue = configured.catalogue.as_deref().map(Catalogue::read).transpose()?;
    Ok(catalogue.unwrap_or_default().with_dpu_bmc(configured.dpu_bmc.as_deref()))
}

/// Reloads the firmware catalogue when its file changes.
pub(crate) struct FirmwareReload {
    configured: Firmware,
    updates: Arc<FirmwareUpdates>,
    /// The file's time when it was last read, if it had one.
    read: Option<Option<SystemTime>>,
    /// Why what was read then is not used.
    refusal: Option<String>,
}

impl FirmwareReload {
    pub(crate) fn new(configured: Firmware, updates: Arc<FirmwareUpdates>) -> Self {
        Self { configured, updates, read: None, refusal: None }
    }
}

impl StaticDriver for FirmwareReload {
    fn name(&self) -> &'static str {
        "firmware"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(Duration::from_secs(1)).with_backoff(Duration::ZERO)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let modified = self.configured.catalogue.as_deref().and_then(|file| file.metadata().ok()?.modified().ok());
        if self.read != Some(modified) {
            // If only a part was written yet, the next change triggers another try.
            let catalogue = read_catalogue(&self.configured);
            (self.read, self.refusal) = (Some(modified), None);
            match catalogue {
                Ok(catalogue) if catalogue == *self.updates.catalogue() => {}
                Ok(catalogue) => {
                    self.updates.use_catalogue(catalogue);
                    tracing::info!("the firmware catalogue has changed and is active");
                }
                Err(fault) => {
                    let refusal =
                        self.refusal.insert(format!("the changed catalogue of firmware is not used: {fault}"));
                    self.updates.refuse_change(refusal.clone());
                }
            }
        }
        self.refusal.as_deref().map_or(Ok(()), |refusal| Err(PassError::other(refusal)))
    }
}
