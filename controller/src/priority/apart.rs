//! Polls a future while another thread takes over the runtime's worker, so that a long poll delays no other task.

use std::future::poll_fn;

use futures_util::future::BoxFuture;
use tokio::{
    runtime::{Handle, RuntimeFlavor},
    task::block_in_place,
};

/// Runs background work apart from the runtime's other tasks.
pub(crate) fn run_apart<T: Send + 'static>(mut future: BoxFuture<'static, T>) -> BoxFuture<'static, T> {
    Box::pin(poll_fn(move |context| apart(|| future.as_mut().poll(context))))
}

/// Does work that may take long. A runtime with a single thread cannot hand that over, so its other tasks wait.
pub(super) fn apart<T>(work: impl FnOnce() -> T) -> T {
    if Handle::current().runtime_flavor() == RuntimeFlavor::CurrentThread { work() } else { block_in_place(work) }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn work_that_blocks_leaves_the_only_worker_free() {
        let (begin, begun) = oneshot::channel();
        let (release, released) = channel();
        let work = tokio::spawn(run_apart(Box::pin(async move {
            begin.send(()).unwrap();
            released.recv().unwrap()
        })));
        begun.await.unwrap();
        tokio::spawn(async move { release.send(7).unwrap() });
        assert_eq!(work.await.unwrap(), 7);
    }
}
