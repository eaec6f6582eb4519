//! Drivers `tls` and `ui_tls`.

use std::{sync::Arc, time::Duration};

use app::drivers::{Driver, PassError, Schedule};
use async_trait::async_trait;

use crate::listen::{Modified, TlsFault, TlsFiles};

/// Reloads the TLS files when they change.
pub(in crate::serve) struct TlsReload {
    name: &'static str,
    files: Arc<TlsFiles>,
    /// The files' times when they were last read, and why they are not used.
    read: (Modified, Option<TlsFault>),
}

impl TlsReload {
    pub(in crate::serve) fn new(name: &'static str, files: Arc<TlsFiles>) -> Self {
        Self { name, read: (files.modified(), None), files }
    }
}

#[async_trait]
impl Driver for TlsReload {
    fn name(&self) -> &'static str {
        self.name
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(Duration::from_secs(1)).with_backoff(Duration::ZERO)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let modified = self.files.modified();
        if modified != self.read.0 {
            // If only some of the files were written yet, the next change triggers another try.
            self.read = (modified, self.files.reload().err());
        }
        let Some(fault) = &self.read.1 else { return Ok(()) };
        Err(PassError::other(format!("the TLS files have changed, but are invalid and not used: {fault}")))
    }
}
