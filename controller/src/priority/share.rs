//! Seats, which limit how many calls compute at once.
//!
//! A call needs a seat to begin, and gives it up at its first long wait. It goes on without one, because by then it may
//! hold the writer or another lock, for which others wait. A tenant takes its own single seat before one of its lane, so
//! it stands in the lane's queue only once, and tenants take turns.

use std::{
    future::{pending, poll_fn},
    panic::resume_unwind,
    pin::pin,
    sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, atomic::AtomicU64},
    time::{Duration, Instant},
};

use futures_util::future::BoxFuture;
use prometheus_client::metrics::{counter::Counter, histogram::Histogram};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    task::{JoinError, JoinSet, spawn_blocking},
    time::sleep,
};
use tonic::Status;

use super::{apart::apart, budget::Budget, meter::Meter, retry::retry_after};

/// A call keeps its seat during shorter waits, such as those for the statements of a transaction.
const LONG_WAIT: Duration = Duration::from_millis(5);

/// So many responses of a lane can compute their next parts at once.
const RESUMING_THREADS: usize = 32;

/// The threads of one class of callers. tokio's semaphores serve in the order of arrival.
pub(super) struct Lane {
    seats: Arc<Semaphore>,
    resuming: Arc<Semaphore>,
    waits: Histogram,
}

impl Lane {
    pub(super) fn new(seats: usize, waits: Histogram) -> Self {
        Self { seats: Arc::new(Semaphore::new(seats)), resuming: Arc::new(Semaphore::new(RESUMING_THREADS)), waits }
    }
}

/// What all credentials of one tenant share.
pub(super) struct Account {
    pub(super) tenant: Arc<str>,
    pub(super) seat: Arc<Semaphore>,
    pub(super) budget: Mutex<Budget>,
    /// The tenant waits here while it is a heavy user, so that others pass it.
    pub(super) heavy_lane: Arc<Lane>,
    pub(super) cpu_seconds: Counter<f64, AtomicU64>,
    pub(super) refusals: Counter,
}

impl Account {
    fn budget(&self) -> MutexGuard<'_, Budget> {
        self.budget.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn charge(&self, cpu_time: Duration) {
        self.budget().charge(cpu_time, Instant::now());
        self.cpu_seconds.inc_by(cpu_time.as_secs_f64());
    }
}

/// Where a caller's work waits, and who pays for it.
#[derive(Clone)]
pub(crate) struct Share {
    pub(super) lane: Arc<Lane>,
    /// Only tenants have one.
    pub(super) account: Option<Arc<Account>>,
}

/// The right to one thread, until it is dropped.
struct Seat {
    _of_lane: Option<OwnedSemaphorePermit>,
    _of_tenant: Option<OwnedSemaphorePermit>,
}

impl Share {
    /// Refuses a tenant that has used up its CPU time.
    pub(crate) fn check_budget(&self) -> Result<(), Status> {
        let Some(account) = &self.account else { return Ok(()) };
        let Some(wait) = account.budget().wait(Instant::now()) else { return Ok(()) };
        account.refusals.inc();
        let tenant = &account.tenant;
        Err(retry_after(wait, format!("the calls of tenant `{tenant}` have used up their CPU time: try again later")))
    }

    /// Runs a call once it has a seat.
    ///
    /// # Errors
    /// If the tenant's earlier calls have used up its CPU time by then. The call has not begun.
    pub(super) async fn begin<T: Send + 'static>(&self, call: BoxFuture<'static, T>) -> Result<T, Status> {
        let seat = self.seat().await;
        self.check_budget()?;
        Ok(self.run(seat, call).await)
    }

    /// Runs a later part of a call.
    pub(super) async fn resume<T: Send + 'static>(self, part: BoxFuture<'static, T>) -> T {
        in_task(Box::pin(async move { self.run(self.resuming_thread().await, part).await })).await
    }

    /// Polls a future apart from other tasks, and gives the seat up at its first long wait.
    async fn run<T>(&self, seat: Seat, mut future: BoxFuture<'static, T>) -> T {
        let mut seat = Some(seat);
        let mut long_wait = pin!(sleep(LONG_WAIT));
        poll_fn(|context| {
            if long_wait.is_elapsed() {
                seat = None;
            }
            let polled = apart(|| self.charged(|| future.as_mut().poll(context)));
            if polled.is_pending() && seat.is_some() {
                long_wait.set(sleep(LONG_WAIT));
                if long_wait.as_mut().poll(context).is_ready() {
                    seat = None;
                }
            }
            polled
        })
        .await
    }

    /// Does work on this thread, and charges the tenant for it.
    fn charged<T>(&self, work: impl FnOnce() -> T) -> T {
        let Some(account) = &self.account else { return work() };
        let meter = Meter::start();
        let began = Instant::now();
        let output = work();
        account.charge(meter.cpu_time(began.elapsed()));
        output
    }

    async fn seat(&self) -> Seat {
        let arrived = Instant::now();
        let of_tenant = match &self.account {
            Some(account) => acquire(&account.seat).await,
            None => None,
        };
        let lane = self.current_lane();
        let of_lane = acquire(&lane.seats).await;
        lane.waits.observe(arrived.elapsed().as_secs_f64());
        Seat { _of_lane: of_lane, _of_tenant: of_tenant }
    }

    async fn resuming_thread(&self) -> Seat {
        Seat { _of_lane: acquire(&self.current_lane().resuming).await, _of_tenant: None }
    }

    fn current_lane(&self) -> &Lane {
        match &self.account {
            Some(account) if account.budget().is_heavy(Instant::now()) => &account.heavy_lane,
            _ => &self.lane,
        }
    }
}

/// Runs work in a task that ends with its caller. A body is not polled while its client does not read, and must not keep
/// a seat that it is given meanwhile.
async fn in_task<T: Send + 'static>(work: BoxFuture<'static, T>) -> T {
    let mut task = JoinSet::new();
    task.spawn(work);
    match task.join_next().await {
        Some(Ok(output)) => output,
        Some(Err(error)) if error.is_panic() => resume_unwind(error.into_panic()),
        // The runtime is shutting down, and drops this task too.
        Some(Err(_)) | None => pending().await,
    }
}

/// Never returns `None`, because nobody closes these semaphores.
async fn acquire(semaphore: &Arc<Semaphore>) -> Option<OwnedSemaphorePermit> {
    Arc::clone(semaphore).acquire_owned().await.ok()
}

tokio::task_local! {
    static CURRENT: CurrentShare;
}

/// The share of the request that this task serves, for the work around its call, such as transcoding. It is empty until
/// the caller is known, and stays so for machines and cut-offs.
#[derive(Clone, Default)]
pub(crate) struct CurrentShare(Arc<OnceLock<Share>>);

impl CurrentShare {
    /// Returns that of this task, or a new one outside of [`Self::scope`].
    pub(crate) fn get() -> Self {
        CURRENT.try_with(Self::clone).unwrap_or_default()
    }

    pub(crate) fn set(&self, share: &Share) {
        self.0.get_or_init(|| share.clone());
    }

    pub(crate) fn scope<F: Future>(self, future: F) -> impl Future<Output = F::Output> {
        CURRENT.scope(self, future)
    }

    /// Is like [`spawn_blocking`], but takes a seat, and charges the tenant.
    pub(crate) async fn compute<T: Send + 'static>(
        self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, JoinError> {
        let Some(share) = self.0.get().cloned() else { return spawn_blocking(work).await };
        in_task(Box::pin(async move {
            let seat = share.seat().await;
            // The thread holds the seat, so a client that hangs up saves nothing.
            let thread = spawn_blocking(move || {
                let _seat = seat;
                share.charged(work)
            });
            thread.await
        }))
        .await
    }
}
