//! Limits how many hosts are decided, and how many BMCs are asked, at the same time. For the reconciler alone.

use std::{
    future::Future,
    sync::{Arc, Mutex, PoisonError},
};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Semaphores for deciding hosts and for waiting for BMCs. Both are first come, first served.
#[derive(Debug)]
pub(super) struct Permits {
    deciding: Arc<Semaphore>,
    asking: Semaphore,
}

impl Permits {
    pub(super) fn new(deciding: usize, asking: usize) -> Self {
        Self { deciding: Arc::new(Semaphore::new(deciding.max(1))), asking: Semaphore::new(asking.max(1)) }
    }

    /// The next permit to decide a host. Never `None`, as the semaphore is never closed.
    pub(super) fn next(&self) -> impl Future<Output = Option<OwnedSemaphorePermit>> + use<> {
        let deciding = Arc::clone(&self.deciding);
        async move { deciding.acquire_owned().await.ok() }
    }
}

/// An evaluation's permit to decide its host, which it releases while it waits for a BMC.
#[derive(Debug)]
pub(super) struct Permit {
    permits: Arc<Permits>,
    taken: Mutex<Option<OwnedSemaphorePermit>>,
}

impl Permit {
    pub(super) fn new(permits: Arc<Permits>, taken: OwnedSemaphorePermit) -> Self {
        Self { permits, taken: Mutex::new(Some(taken)) }
    }

    /// Waits for the next free one.
    pub(super) async fn acquire(permits: Arc<Permits>) -> Self {
        Self { taken: Mutex::new(permits.next().await), permits }
    }

    /// Releases the permit, waits for a BMC, and then for a new permit.
    pub(super) async fn release_while<T>(&self, at_bmc: impl Future<Output = T>) -> T {
        self.keep(None);
        let done = {
            let _asking = self.permits.asking.acquire().await;
            at_bmc.await
        };
        self.keep(self.permits.next().await);
        done
    }

    fn keep(&self, taken: Option<OwnedSemaphorePermit>) {
        *self.taken.lock().unwrap_or_else(PoisonError::into_inner) = taken;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_permit_is_given_up_while_a_bmc_is_waited_for() {
        let permits = Arc::new(Permits::new(1, 1));
        let permit = Permit::new(Arc::clone(&permits), permits.next().await.unwrap());
        assert_eq!(permits.deciding.available_permits(), 0);
        let (answer, answered) = tokio::sync::oneshot::channel();
        let waiting = tokio::spawn(async move {
            let answer: &str = permit.release_while(answered).await.unwrap();
            (answer, permit)
        });
        let other = permits.next().await.unwrap();
        answer.send("on").unwrap();
        tokio::task::yield_now().await;
        assert!(!waiting.is_finished(), "the turn is another one's");
        drop(other);
        let (answer, permit) = waiting.await.unwrap();
        assert_eq!((answer, permits.deciding.available_permits(), permits.asking.available_permits()), ("on", 0, 1));
        drop(permit);
        assert_eq!(permits.deciding.available_permits(), 1);
    }
}
