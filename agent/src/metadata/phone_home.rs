//! The host's call home, until the controller has it. A host calls only once, so the call survives a restart.

use std::{
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard, PoisonError},
};

use tokio::sync::Notify;

use crate::state::{remove, write_private};

/// The id of the instance whose call the controller does not have yet, in memory and in a file.
pub(super) struct PhoneHome {
    file: PathBuf,
    pending: Mutex<Option<String>>,
    /// Signals a call to the loop.
    pub(super) call: Notify,
}

impl PhoneHome {
    pub(super) fn open(state_dir: &Path) -> Self {
        let file = state_dir.join("phone-home");
        Self { pending: Mutex::new(types::read_text(&file, crate::MAX_FILE_BYTES).ok()), file, call: Notify::new() }
    }

    /// Records a call. Until it is delivered, further ones write nothing.
    pub(super) fn called(&self, instance: &str) {
        let before = self.pending().replace(instance.to_owned());
        self.call.notify_one();
        if before.as_deref() != Some(instance)
            && let Err(error) = write_private(&self.file, instance.as_bytes())
        {
            tracing::warn!("the host's call home cannot be stored for a restart: {error}");
        }
    }

    pub(super) fn is_pending(&self, instance: &str) -> bool {
        self.pending().as_deref() == Some(instance)
    }

    pub(super) fn delivered(&self) {
        *self.pending() = None;
        if let Err(error) = remove(&self.file) {
            tracing::warn!("{} cannot be removed: {error}", self.file.display());
        }
    }

    fn pending(&self) -> MutexGuard<'_, Option<String>> {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
