//! Searches all that the controller and the agents log, at any level, for secrets.

use std::{cell::RefCell, io, sync::Once};

use anyhow::{Result, bail};
use tracing::Level;
use tracing_subscriber::{filter::Targets, layer::SubscriberExt as _};

/// Part of every password and of all user data.
pub(crate) const SECRET: &str = "s3cr3t";

thread_local! {
    /// Each simulation has a thread of its own.
    static LEAK: RefCell<Option<String>> = const { RefCell::new(None) };
}

struct Search;

impl io::Write for Search {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let line = String::from_utf8_lossy(bytes);
        if line.contains(SECRET) {
            LEAK.set(Some(line.trim().to_owned()));
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

pub(crate) fn listen() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let ours = Targets::new().with_targets(
            ["agent", "app", "bmc", "controller", "host_agent", "rules", "store"].map(|name| (name, Level::TRACE)),
        );
        let lines = tracing_subscriber::fmt::layer().without_time().with_writer(|| Search);
        // Nothing else in a simulation's process sets one.
        let _ = tracing::subscriber::set_global_default(tracing_subscriber::registry().with(lines).with(ours));
    });
}

pub(crate) fn check() -> Result<()> {
    match LEAK.take() {
        Some(line) => bail!("a secret is logged: {line}"),
        None => Ok(()),
    }
}
