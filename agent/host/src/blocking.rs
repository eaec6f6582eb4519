//! Runs the image's loops on a real host. They are `async` so that a simulation can hold them at each call and pause.

use std::{
    pin::pin,
    task::{Context, Poll, Waker},
};

/// The result of work that blocks its thread wherever it has to wait.
pub(crate) fn finish<T>(work: impl Future<Output = T>) -> T {
    let mut work = pin!(work);
    loop {
        if let Poll::Ready(result) = work.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            return result;
        }
    }
}
