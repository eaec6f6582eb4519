//! Step 4: works until the signal to stop, and then ends the daemon in this order:
//!
//! 1. The drivers end at once. Open requests and work on hosts get the time of `Timing::drain` to finish.
//! 2. What is only in memory is written. Aborted work on hosts has given up the leader lock, and then this is left out,
//!    because another controller may have the database already.
//! 3. Consoles and sessions at BMCs are closed, and the login file is repaired.
//! 4. The lock is given up, and the database is closed.
//!
//! A lost lock ends the term at once instead, and nothing more is written.

use std::time::Duration;

use app::{DecisionLog, consoles::Consoles};
use bmc::Redfish;
use store::Store;
use tokio::time::timeout;
use tracing::{error, info, warn};

use super::{prepare::Daemon, start::Started};
use crate::serve::{
    error::ServeError,
    host_work::{self, Interruption},
    loaded_files::LoadedFiles,
};

/// How long a stop waits for the end of sessions at BMCs.
const LOGOUT_LIMIT: Duration = Duration::from_secs(3);

/// Why a term has ended.
pub(in crate::serve) enum End {
    /// The signal to stop has come.
    Stopped,
    /// The next term is to begin with these files.
    LockLost(LoadedFiles),
}

/// Runs a term to its end. If the database's file is lost, it returns that error at once.
pub(in crate::serve) async fn run_until_stopped(started: Started, daemon: &Daemon) -> Result<End, ServeError> {
    let Started {
        server,
        runner,
        reconciler,
        reconciler_entry,
        stop,
        stop_guard,
        timing,
        site,
        lock,
        mut files,
        decisions,
        consoles,
        redfish,
    } = started;
    let store = site.store().clone();
    let drain = timing.drain();
    let serving = async {
        tokio::select! {
            () = server => {}
            () = stop.drained(drain) => warn!("requests were cut off after {} s", drain.as_secs_f64()),
        }
        Ok(())
    };
    // Clients then go to another controller, and the next process can bind the addresses.
    let closing = async {
        stop.requested().await;
        daemon.api_socket.close();
        daemon.metrics_socket.close();
        Ok(())
    };
    let host_work = host_work::run(reconciler.clone(), lock, store.clone(), stop.clone(), &timing, reconciler_entry);
    let drivers = async { runner.run_until(stop.requested()).await.map_err(Interruption::DatabaseGone) };
    let lock = match tokio::try_join!(host_work, serving, drivers, closing) {
        Ok((lock, ..)) => lock,
        Err(Interruption::DatabaseGone(error)) => return Err(error.into()),
        Err(Interruption::LockLost(_)) if daemon.stop.is_requested() => return Ok(End::Stopped),
        Err(Interruption::LockLost(fault)) => {
            error!(%fault, "the lock on the database is lost: this controller starts again, and waits for the lock");
            drop(stop_guard);
            daemon.contender.end_term(&store);
            files.keep_reloaded(&site, &reconciler);
            // The database may not answer, which must not delay the next term.
            tokio::spawn(async move { tokio::join!(store.close(), leave_bmcs(&consoles, &redfish)) });
            return Ok(End::LockLost(files));
        }
    };

    if lock.is_some() {
        flush_memory(&store, decisions.as_deref()).await;
    }

    leave_bmcs(&consoles, &redfish).await;
    if let Err(fault) = store.repair_login_file() {
        error!(%fault, "the login file cannot be rewritten: changed passwords may be lost");
    }

    drop(lock);
    store.close().await;
    info!("stopped");
    Ok(End::Stopped)
}

/// A session that cannot be ended in time expires at its BMC.
async fn leave_bmcs(consoles: &Consoles, redfish: &Redfish) {
    let _ = timeout(LOGOUT_LIMIT, consoles.close_all()).await;
    let _ = timeout(LOGOUT_LIMIT, redfish.end_sessions()).await;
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
