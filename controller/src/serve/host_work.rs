//! Runs the reconciler while this controller holds the leader lock. It is listed as the driver `hosts`, with each sweep
//! as a pass, but has an event loop of its own, and a stop lets it finish.

use std::time::Duration;

use app::{
    Reconciler,
    drivers::{BoardEntry, DriverState},
};
use fleet::Timing;
use store::{LeaderLock, Store};
use tracing::{error, info, warn};
use types::Timestamp;

use super::{error::ServeError, stop::Stop};

/// Runs the reconciler until `stop`, and returns the lock; `None` if work was aborted after `drain`.
pub(super) async fn run(
    reconciler: Reconciler,
    lock: LeaderLock,
    store: Store,
    stop: Stop,
    timing: &Timing,
    entry: BoardEntry,
) -> Result<Option<LeaderLock>, ServeError> {
    let (drain, sweep, swept) = (timing.drain(), timing.sweep(), entry.clone());
    let reconciler = reconciler.on_sweep(move || swept.succeeded(Some(sweep)));
    tokio::select! {
        lock = under_lock(reconciler, lock, &store, &stop, &entry, sweep) => lock.map(Some),
        () = stop.drained(drain) => {
            warn!("host work was aborted after {} s: the journal says what was under way", drain.as_secs_f64());
            Ok(None)
        }
    }
}

/// Runs the reconciler whenever the lock is held.
async fn under_lock(
    reconciler: Reconciler,
    mut lock: LeaderLock,
    store: &Store,
    stop: &Stop,
    entry: &BoardEntry,
    sweep: Duration,
) -> Result<LeaderLock, ServeError> {
    loop {
        reconciler.listening_since(Timestamp::now());
        let delay = lock.fencing_delay();
        let may_work = async {
            tokio::time::sleep(delay).await;
            entry.held_back(DriverState::Paused);
            store.until_resumed().await;
            entry.began(Some(sweep));
        };
        let working = async {
            tokio::select! {
                () = may_work => reconciler.clone().run(stop.requested()).await,
                () = stop.requested() => {}
            }
        };
        // A lost lock aborts work immediately. The next controller reads in the journal what was under way.
        let fault = tokio::select! {
            () = working => return Ok(lock),
            fault = lock.lost() => fault,
        };
        entry.held_back(DriverState::Standby);
        error!(%fault, "the lock on the database is lost: work on hosts is paused until it is reacquired");
        tokio::select! {
            () = stop.requested() => return Ok(lock),
            reacquired = lock.reacquired(store) => match reacquired {
                true => info!("the lock on the database is reacquired"),
                false => return Err(ServeError::LockLost(fault)),
            },
        }
    }
}
