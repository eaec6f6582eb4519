//! Polls a future on the blocking pool, and holds no thread while the future waits.
//!
//! The future still belongs to the one runtime, with its timers, its sockets and the tasks that it spawns. Its time on one
//! thread is a *stint*.

use std::{
    future::pending,
    panic::resume_unwind,
    sync::{
        Arc, Weak,
        mpsc::{Receiver, SyncSender, sync_channel},
    },
    task::{Context, Poll, Wake, Waker},
    time::{Duration, Instant},
};

use futures_util::future::BoxFuture;
use tokio::{
    sync::Notify,
    task::{JoinError, spawn_blocking},
};

/// A stint outlasts waits up to this long, so that a transaction does not change threads for each statement.
const LINGER: Duration = Duration::from_millis(5);

/// Runs background work apart from the runtime's workers. Dropping the result ends it at its next `await`.
pub(crate) fn run_apart<T: Send + 'static>(future: BoxFuture<'static, T>) -> BoxFuture<'static, T> {
    Box::pin(async move {
        let owner = Owner::default();
        let mut work = Work::new(future, &owner);
        loop {
            match joined(spawn_blocking(move || work.stint()).await).await.progress {
                Progress::Done(output) => return output,
                Progress::Waits(waiting) => work = waiting.woken().await,
            }
        }
    })
}

/// Passes a thread's panic on to the task that has waited for it.
pub(super) async fn joined<T>(result: Result<T, JoinError>) -> T {
    match result.map_err(JoinError::try_into_panic) {
        Ok(output) => output,
        Err(Ok(panic)) => resume_unwind(panic),
        // The runtime is shutting down, and drops this task too.
        Err(Err(_)) => pending().await,
    }
}

/// Work is polled only as long as its owner exists.
#[derive(Default)]
pub(super) struct Owner(Arc<()>);

/// A future that has not ended.
pub(super) struct Work<T> {
    future: BoxFuture<'static, T>,
    owner: Weak<()>,
    alarm: Arc<Alarm>,
    wakes: Receiver<()>,
}

/// What a stint has achieved.
pub(super) struct Stint<T> {
    pub(super) progress: Progress<T>,
    /// Its length without its waits.
    pub(super) busy: Duration,
}

pub(super) enum Progress<T> {
    Done(T),
    Waits(Work<T>),
}

/// Wakes the thread during a stint, and the task between two.
struct Alarm {
    thread: SyncSender<()>,
    task: Notify,
}

impl Wake for Alarm {
    fn wake(self: Arc<Self>) {
        // A full channel has a wake already.
        let _ = self.thread.try_send(());
        self.task.notify_one();
    }
}

impl<T> Work<T> {
    pub(super) fn new(future: BoxFuture<'static, T>, owner: &Owner) -> Self {
        let (thread, wakes) = sync_channel(1);
        let alarm = Arc::new(Alarm { thread, task: Notify::new() });
        Self { future, owner: Arc::downgrade(&owner.0), alarm, wakes }
    }

    /// Blocks this thread until the future ends or has to wait.
    pub(super) fn stint(mut self) -> Stint<T> {
        let waker = Waker::from(Arc::clone(&self.alarm));
        let mut busy = Duration::ZERO;
        while self.owner.strong_count() > 0 {
            let began = Instant::now();
            let polled = self.future.as_mut().poll(&mut Context::from_waker(&waker));
            busy += began.elapsed();
            if let Poll::Ready(output) = polled {
                return Stint { progress: Progress::Done(output), busy };
            }
            if self.wakes.recv_timeout(LINGER).is_err() {
                break;
            }
        }
        Stint { progress: Progress::Waits(self), busy }
    }

    /// Waits until the future can go on.
    pub(super) async fn woken(self) -> Self {
        while self.wakes.try_recv().is_err() {
            self.alarm.task.notified().await;
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test]
    async fn work_that_blocks_leaves_the_only_worker_free() {
        let (begin, begun) = oneshot::channel();
        let (release, released) = sync_channel(1);
        let work = tokio::spawn(run_apart(Box::pin(async move {
            tokio::time::sleep(4 * LINGER).await;
            begin.send(()).unwrap();
            released.recv().unwrap()
        })));
        begun.await.unwrap();
        release.send(7).unwrap();
        assert_eq!(work.await.unwrap(), 7);
    }

    #[tokio::test]
    async fn work_that_never_waits_ends_with_its_owner() {
        let (begin, begun) = oneshot::channel();
        let (alive, ended) = oneshot::channel::<()>();
        let work = tokio::spawn(run_apart::<()>(Box::pin(async move {
            let _alive = alive;
            begin.send(()).unwrap();
            loop {
                tokio::task::yield_now().await;
            }
        })));
        begun.await.unwrap();
        work.abort();
        assert!(ended.await.is_err());
    }

    #[tokio::test]
    async fn a_panic_reaches_the_task() {
        let work = tokio::spawn(run_apart::<()>(Box::pin(async { panic!("on the thread") })));
        assert!(work.await.unwrap_err().is_panic());
    }
}
