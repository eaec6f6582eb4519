//! NVUE's saved configuration, which HBN applies at each start. Unless NVUE saves by itself, it may be a former tenant's.

use std::time::SystemTime;

use crate::{
    config::HbnSection,
    state::{modified, remove},
};

/// Removes the saved configuration if it is from before the running one was `applied`.
pub(crate) fn drop_stale_startup(hbn: &HbnSection, applied: SystemTime) {
    let file = hbn.startup_file_here();
    if modified(&file).is_some_and(|saved| saved < applied) {
        match remove(&file) {
            Ok(()) => tracing::info!("{} had an earlier configuration, and is removed", file.display()),
            Err(error) => tracing::error!("HBN will start with an earlier configuration: {}: {error}", file.display()),
        }
    }
}
