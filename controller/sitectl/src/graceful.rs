//! The options that let a system shut down before its power is cut.

use crate::events::seconds;

#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct Graceful {
    /// Asks the system to shut down, and cuts the power only when it has done so or the grace period has ended
    #[arg(long)]
    graceful: bool,
    /// How long the system gets for that, up to `1h`; a bare number means seconds
    #[arg(long, value_name = "TIME", default_value = "5m", value_parser = grace_period, requires = "graceful")]
    grace_period: u32,
}

impl Graceful {
    /// Returns the seconds that the system gets, or `None` if the power is cut at once.
    pub(crate) fn seconds(self) -> Option<u32> {
        self.graceful.then_some(self.grace_period)
    }
}

fn grace_period(text: &str) -> Result<u32, String> {
    let seconds = u32::try_from(seconds(text)?).ok();
    seconds.filter(|seconds| (1..=3600).contains(seconds)).ok_or_else(|| "it must be from 1 to 3600 seconds".to_owned())
}
