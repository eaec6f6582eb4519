//! Runs a simulation in a thread of its own, which has its own clock.

use std::thread;

use anyhow::{Context as _, Result, anyhow};

/// Steps run within steps, and without optimisation their frames exceed a thread's usual 2 MiB.
const STACK_BYTES: usize = 32 << 20;

/// Returns what the simulation returns, or an error if it panics.
pub(crate) fn in_own_thread<T: Send>(simulation: impl FnOnce() -> T + Send) -> Result<T> {
    thread::scope(|scope| {
        let running = thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, simulation);
        running.context("no thread")?.join().map_err(|panic| {
            let text = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref::<&str>().copied());
            anyhow!("a panic: {}", text.unwrap_or_default())
        })
    })
}
