//! Starts the log that a configuration describes.

use anyhow::Context as _;
use tracing_subscriber::{Layer as _, filter::Targets, layer::SubscriberExt as _, util::SubscriberInitExt as _};

use super::sections::{LogFormat, LogSection};

impl LogSection {
    /// Starts logging to standard error.
    ///
    /// # Errors
    /// If the filter is invalid.
    pub fn start(&self) -> anyhow::Result<()> {
        let filter: Targets = self.filter.parse().context("`log.filter` of the configuration")?;
        let format = tracing_subscriber::fmt::layer().with_writer(std::io::stderr);
        let format = match self.format {
            LogFormat::Text => format.with_target(false).with_ansi(false).boxed(),
            LogFormat::Json => format.json().boxed(),
        };
        tracing_subscriber::registry().with(filter).with(format).init();
        Ok(())
    }
}
