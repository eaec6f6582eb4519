//! A simulated InfiniBand fabric: the real agent, on a subnet manager in memory.

use std::path::PathBuf;

/// Runs the agent on this thread until `stop` is ready. `controller` is a URL. A port is down while the directory `down`
/// has a file with its GUID as the name. The thread must not be a worker of a runtime.
///
/// # Errors
/// If the agent cannot start.
pub fn run_fabric(controller: &str, down: PathBuf, stop: impl Future<Output = ()>) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(agent::fabric::simulate(controller, down, stop))
}
