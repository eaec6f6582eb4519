//! Drivers `tls` and `ui_tls`.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use app::drivers::{PassError, Schedule, StaticDriver};
use types::Timestamp;

use crate::listen::{Modified, TlsFault, TlsFiles};

/// How often a warning about the end of a certificate is repeated.
const WARNING_INTERVAL: Duration = Duration::from_secs(3600);

/// Reloads the TLS files when they change, and warns of certificates that end.
pub(in crate::serve) struct TlsReload {
    name: &'static str,
    files: Arc<TlsFiles>,
    /// The files' times when they were last read, and why they are not used.
    read: (Modified, Option<TlsFault>),
    /// The last warnings, and when they were logged; `None` if that is left to another driver.
    warned: Option<(Vec<String>, Instant)>,
}

impl TlsReload {
    pub(in crate::serve) fn new(name: &'static str, files: Arc<TlsFiles>) -> Self {
        Self { name, read: (files.modified(), None), files, warned: None }
    }

    /// Makes it the driver that warns.
    pub(in crate::serve) fn warning(self) -> Self {
        Self { warned: Some((Vec::new(), Instant::now())), ..self }
    }

    fn warn(&mut self) {
        let Some((last, at)) = &mut self.warned else { return };
        let warnings = self.files.warnings(Timestamp::now());
        if warnings != *last || at.elapsed() >= WARNING_INTERVAL {
            for warning in &warnings {
                tracing::warn!("{warning}");
            }
            (*last, *at) = (warnings, Instant::now());
        }
    }
}

impl StaticDriver for TlsReload {
    fn name(&self) -> &'static str {
        self.name
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(Duration::from_secs(1)).with_backoff(Duration::ZERO)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let modified = self.files.modified();
        // A fault can end without a change: the certificate becomes valid, or the clock is corrected.
        if modified != self.read.0 || self.read.1.is_some() {
            self.read = (modified, self.files.reload().err());
        }
        self.warn();
        let Some(fault) = &self.read.1 else { return Ok(()) };
        Err(PassError::other(format!("the TLS files have changed, but are invalid and not used: {fault}")))
    }
}
