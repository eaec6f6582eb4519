//! Step 4: works until the signal to stop, and then ends the daemon in this order:
//!
//! 1. The drivers end at once. Open requests and work on hosts get the time of `Timing::drain` to finish.
//! 2. What is only in memory is written. Aborted work on hosts has given up the leader lock, and then this is left out,
//!    because another controller may have the database already.
//! 3. Consoles and sessions at BMCs are closed, and the login file is repaired.
//! 4. The lock is given up, and the database is closed.

use std::time::Duration;

use app::DecisionLog;
use store::Store;
use tokio::time::timeout;
use tracing::{error, info, warn};

use super::start::Started;
use crate::serve::{error::ServeError, host_work};

/// How long a stop waits for the end of sessions at BMCs.
const LOGOUT_LIMIT: Duration = Duration::from_secs(3);

/// Runs the daemon to its end. If the lock or the database is lost for good, it returns that error at once.
pub(in crate::serve) async fn run_until_stopped(started: Started) -> Result<(), ServeError> {
    let Started {
        server,
        runner,
        reconciler,
        reconciler_entry,
        stop,
        timing,
        store,
        lock,
        decisions,
        consoles,
        redfish,
    } = started;
    let drain = timing.drain();
    let serving = async {
        tokio::select! {
            () = server => {}
            () = stop.drained(drain) => warn!("requests were cut off after {} s", drain.as_secs_f64()),
        }
        Ok(())
    };
    let host_work = host_work::run(reconciler, lock, store.clone(), stop.clone(), &timing, reconciler_entry);
    let drivers = async { Ok(runner.run_until(stop.requested()).await?) };
    let (lock, (), ()) = tokio::try_join!(host_work, serving, drivers)?;

    if lock.is_some() {
        flush_memory(&store, decisions.as_deref()).await;
    }

    // A session that cannot be ended in time expires at its BMC.
    let _ = timeout(LOGOUT_LIMIT, consoles.close_all()).await;
    let _ = timeout(LOGOUT_LIMIT, redfish.end_sessions()).await;
    if let Err(fault) = store.repair_login_file() {
        error!(%fault, "the login file cannot be rewritten: changed passwords may be lost");
    }

    drop(lock);
    store.close().await;
    info!("stopped");
    Ok(())
}

/// Writes what the drivers `memory` and `decisions` would have written in their next passes.
async fn flush_memory(store: &Store, decisions: Option<&DecisionLog>) {
    if let Err(error) = store.write_report_times().await {
        warn!(%error, "the times of DPUs' last reports are not written");
    }
    if let Err(error) = store.write_token_uses().await {
        warn!(%error, "the last uses of API tokens are not written");
    }
    if let Some(decisions) = decisions {
        decisions.flush().await;
    }
}
