//! Task `tls`: reloads the TLS files when they change.

use std::{sync::Arc, time::Duration};

use crate::{listen::TlsFiles, metrics::Heartbeat, serve::error::ServeError};

const INTERVAL: Duration = Duration::from_secs(1);

/// Checks the files every second, forever.
pub(in crate::serve) async fn run(tls: Arc<TlsFiles>, heartbeat: Heartbeat) -> Result<(), ServeError> {
    let mut known = tls.modified();
    loop {
        tokio::time::sleep(INTERVAL).await;
        known = tls.reload_if_changed(known);
        heartbeat.beat();
    }
}
