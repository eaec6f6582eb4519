//! Runs the drivers. It alone knows of leadership, the site's pause, time limits, backoff, waking and panics.

use std::{
    panic::AssertUnwindSafe,
    pin::pin,
    sync::{Arc, OnceLock},
    time::{Duration, Instant},
};

use futures_util::{FutureExt as _, future::BoxFuture};
use store::{Store, StoreError};
use tokio::{task::JoinSet, time::timeout};
use tracing::{error, info};

use super::board::{BoardEntry, DriverBoard, DriverState};
use crate::driver::{Driver, Needs, PassError};

/// A driver that keeps failing is logged once in this time.
const LOG_AGAIN: Duration = Duration::from_secs(60);
/// Pause after a panic while a driver waits to be woken.
const AFTER_PANIC: Duration = Duration::from_secs(1);

/// Runs each driver in a task of its own. Dropping it ends them.
#[derive(Default)]
pub struct Runner {
    tasks: JoinSet<StoreError>,
    board: DriverBoard,
    store: Arc<OnceLock<Store>>,
}

impl Runner {
    /// The status of its drivers.
    #[must_use]
    pub fn board(&self) -> &DriverBoard {
        &self.board
    }

    /// Gives it the site's database. Until then, as on a standby, only drivers that need nothing run.
    pub fn open(&self, store: &Store) {
        self.store.get_or_init(|| store.clone());
    }

    /// Runs a driver from now on.
    pub fn start(&mut self, driver: Box<dyn Driver>) {
        self.start_within(driver, |task| task);
    }

    /// Is like [`Self::start`], but lets `wrap` decide where the driver's task is polled.
    pub fn start_within(
        &mut self,
        driver: Box<dyn Driver>,
        wrap: fn(BoxFuture<'static, StoreError>) -> BoxFuture<'static, StoreError>,
    ) {
        let entry = self.board.entry(driver.name());
        let task = Task { driver, entry, store: Arc::clone(&self.store), failures: 0, logged: None };
        self.tasks.spawn(wrap(Box::pin(task.run())));
    }

    /// Waits for `stop`, and ends the drivers.
    ///
    /// # Errors
    /// [`StoreError::Gone`] as soon as a driver meets it: only a restart helps.
    pub async fn run_until(mut self, stop: impl Future<Output = ()>) -> Result<(), StoreError> {
        let mut stop = pin!(stop);
        loop {
            tokio::select! {
                () = &mut stop => break,
                Some(ended) = self.tasks.join_next() => match ended {
                    Ok(gone) => return Err(gone),
                    Err(error) => error!(%error, "a driver cannot be run"),
                },
            }
        }
        self.tasks.shutdown().await;
        Ok(())
    }
}

/// Why a pass did not succeed.
#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error(transparent)]
    Pass(#[from] PassError),
    #[error("cut off after {0:?}")]
    TimeLimit(Duration),
    #[error("panicked: {0}")]
    Panic(String),
}

struct Task {
    driver: Box<dyn Driver>,
    entry: BoardEntry,
    store: Arc<OnceLock<Store>>,
    /// Failed passes in a row.
    failures: u32,
    /// When one of them was last logged.
    logged: Option<Instant>,
}

impl Task {
    async fn run(mut self) -> StoreError {
        if self.driver.schedule().interval.is_none() {
            self.pause().await;
        }
        loop {
            match catching(self.pass()).await {
                Ok(()) => {}
                Err(Failure::Pass(PassError::Store(gone @ StoreError::Gone { .. }))) => return gone,
                Err(failure) => self.record(&failure),
            }
            self.pause().await;
        }
    }

    async fn pass(&mut self) -> Result<(), Failure> {
        let schedule = self.driver.schedule();
        if let Some(state) = obstacle(schedule.needs, self.store.get()) {
            self.entry.held_back(state);
            self.driver.held_back();
            return Ok(());
        }
        self.entry.began(schedule.time_limit);
        let limit = schedule.time_limit.unwrap_or(Duration::MAX);
        timeout(limit, self.driver.pass()).await.map_err(|_| Failure::TimeLimit(limit))??;
        self.entry.succeeded(self.driver.schedule().interval);
        self.failures = 0;
        if self.logged.take().is_some() {
            info!(driver = self.driver.name(), "a driver works again");
        }
        Ok(())
    }

    async fn pause(&mut self) {
        let pause = self.driver.schedule().pause(self.failures).unwrap_or(Duration::MAX);
        let waiting = async { Ok(timeout(pause, self.driver.woken()).await) };
        if let Err(panic) = catching(waiting).await {
            self.record(&panic);
            tokio::time::sleep(AFTER_PANIC).await;
        }
    }

    fn record(&mut self, failure: &Failure) {
        let is_repeated = self.driver.schedule().interval.is_some();
        self.entry.failed(&failure.to_string(), is_repeated);
        self.failures = self.failures.saturating_add(1);
        if !is_repeated || self.logged.is_none_or(|logged| logged.elapsed() >= LOG_AGAIN) {
            error!(driver = self.driver.name(), error = %failure, failures = self.failures, "a driver has failed");
            self.logged = Some(Instant::now());
        }
    }
}

/// The state of a driver that lacks what it needs.
fn obstacle(needs: Needs, store: Option<&Store>) -> Option<DriverState> {
    match (needs, store.filter(|store| store.lead().is_held())) {
        (Needs::Nothing, _) | (Needs::Lead, Some(_)) => None,
        (Needs::Changes, Some(store)) => (!store.takes_changes()).then_some(DriverState::Paused),
        (_, None) => Some(DriverState::Standby),
    }
}

/// Turns a panic into a failure. Whatever state it leaves, a pass is idempotent, and the next one starts from that.
async fn catching<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    AssertUnwindSafe(work).catch_unwind().await.unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref::<&str>().copied());
        Err(Failure::Panic(text.unwrap_or("without a message").to_owned()))
    })
}
