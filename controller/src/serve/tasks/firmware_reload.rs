//! Task `firmware`: reloads the firmware catalogue when its file changes.

use std::{path::Path, sync::Arc, time::Duration};

use app::{Catalogue, SiteFileError, firmware::FirmwareUpdates};
use fleet::Firmware;
use tracing::{info, warn};

use crate::{metrics::Heartbeat, serve::error::ServeError};

const INTERVAL: Duration = Duration::from_secs(1);

/// Reads the catalogue that the configuration names.
pub(in crate::serve) fn read(configured: &Firmware) -> Result<Catalogue, SiteFileError> {
    let catalogue = configured.catalogue.as_deref().map(Catalogue::read).transpose()?;
    Ok(catalogue.unwrap_or_default().with_dpu_bmc(configured.dpu_bmc.as_deref()))
}

/// Checks the file every second, forever.
pub(in crate::serve) async fn run(
    configured: Firmware,
    updates: Arc<FirmwareUpdates>,
    heartbeat: Heartbeat,
) -> Result<(), ServeError> {
    let changed = |file: &Path| std::fs::metadata(file).and_then(|metadata| metadata.modified()).ok();
    let mut known = None;
    loop {
        let now = configured.catalogue.as_deref().map(changed);
        if now != std::mem::replace(&mut known, now) {
            // If only a part was written yet, the next change triggers another try.
            match read(&configured) {
                Ok(catalogue) if catalogue == *updates.catalogue() => {}
                Ok(catalogue) => {
                    updates.use_catalogue(catalogue);
                    info!("the firmware catalogue has changed and is active");
                }
                Err(fault) => {
                    warn!(%fault, "the firmware catalogue has changed, but is invalid and not used");
                    updates.refuse_change(format!("the changed catalogue of firmware is not used: {fault}"));
                }
            }
        }
        heartbeat.beat();
        tokio::time::sleep(INTERVAL).await;
    }
}
