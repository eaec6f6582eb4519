//! Runs the reconciler while this controller holds the leader lock. It is listed as the driver `hosts`, with each sweep
//! as a pass, but has an event loop of its own, and a stop lets it finish.

use std::time::Duration;

use app::{
    Reconciler,
    drivers::{BoardEntry, DriverState},
};
use fleet::Timing;
use store::{LeaderLock, Store, StoreError};
use tracing::warn;
use types::Timestamp;

use super::stop::Stop;

/// What ends a term before the signal to stop.
pub(super) enum Interruption {
    LockLost(StoreError),
    /// The database's file was removed or replaced.
    DatabaseGone(StoreError),
}

/// Runs the reconciler until `stop`, and returns the lock; `None` if work was aborted after `drain`.
pub(super) async fn run(
    reconciler: Reconciler,
    lock: LeaderLock,
    store: Store,
    stop: Stop,
    timing: &Timing,
    entry: BoardEntry,
) -> Result<Option<LeaderLock>, Interruption> {
    let drain = timing.drain();
    let sweep = timing.sweep();
    let swept = entry.clone();
    let reconciler = reconciler.on_sweep(move || swept.succeeded(Some(sweep)));
    tokio::select! {
        lock = under_lock(reconciler, lock, &store, &stop, &entry, sweep) => lock.map(Some),
        () = stop.drained(drain) => {
            warn!("host work was aborted after {} s: the journal says what was under way", drain.as_secs_f64());
            Ok(None)
        }
    }
}

/// A paused site looks for operators' power-ons this often.
const PAUSED_PASS: Duration = Duration::from_secs(1);

/// Runs the reconciler for as long as the lock is held.
async fn under_lock(
    reconciler: Reconciler,
    mut lock: LeaderLock,
    store: &Store,
    stop: &Stop,
    entry: &BoardEntry,
    sweep: Duration,
) -> Result<LeaderLock, Interruption> {
    reconciler.listening_since(Timestamp::now());
    let delay = lock.fencing_delay();
    let paused = reconciler.clone();
    let may_work = async {
        tokio::time::sleep(delay).await;
        entry.held_back(DriverState::Paused);
        while tokio::time::timeout(PAUSED_PASS, store.until_resumed()).await.is_err() {
            if let Err(error) = paused.carry_out_power_orders().await {
                warn!(%error, "the paused site cannot switch the power of hosts");
            }
        }
        entry.began(Some(sweep));
    };
    let working = async {
        tokio::select! {
            () = may_work => reconciler.run(stop.requested()).await,
            () = stop.requested() => {}
        }
    };
    // A lost lock aborts work immediately. The next leader reads in the journal what was under way.
    tokio::select! {
        () = working => Ok(lock),
        fault = lock.lost() => Err(Interruption::LockLost(fault)),
    }
}
