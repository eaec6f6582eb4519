//! Driver `rules`.

use std::{io, sync::Arc, time::Duration};

use app::{
    RulePacks,
    drivers::{PassError, Schedule, StaticDriver},
};
use tokio::{
    signal::unix::{Signal, SignalKind, signal},
    time::{Instant, timeout},
};
use tracing::{info, warn};

/// Several signals in quick succession count as one: rules are reloaded once there was none for this long.
const QUIET: Duration = Duration::from_millis(200);
/// Longest wait for that.
const MAX_WAIT: Duration = Duration::from_secs(2);

/// Reloads the rules directory on SIGHUP.
pub(in crate::serve) struct RulesReload {
    packs: Arc<RulePacks>,
    sighups: Signal,
}

impl RulesReload {
    /// Installs the signal's handler.
    pub(in crate::serve) fn new(packs: Arc<RulePacks>) -> io::Result<Self> {
        Ok(Self { packs, sighups: signal(SignalKind::hangup())? })
    }
}

impl StaticDriver for RulesReload {
    fn name(&self) -> &'static str {
        "rules"
    }

    fn schedule(&self) -> Schedule {
        // The dry run over a large site yields to all other work.
        Schedule::WHEN_WOKEN.with_time_limit(Duration::from_secs(3600))
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let verdict = self.packs.reload().await?;
        if verdict.applied {
            info!(hash = verdict.hash, "rules were reloaded");
            return Ok(());
        }
        if verdict.refusal.is_none() {
            let hash = verdict.hash;
            info!(
                hash,
                "the directory's rules are not new, so the active ones stay; `sitectl rules rollback` goes back"
            );
            return Ok(());
        }
        let (refusal, faults) = (verdict.refusal.unwrap_or_default(), verdict.faults.join("\n\n"));
        warn!(refusal, "the rules were not changed\n{faults}");
        Err(PassError::other(format!("the rules were not changed: {refusal}")))
    }

    async fn woken(&mut self) {
        self.sighups.recv().await;
        let latest = Instant::now() + MAX_WAIT;
        while timeout(QUIET, self.sighups.recv()).await.is_ok() && Instant::now() < latest {}
    }
}
