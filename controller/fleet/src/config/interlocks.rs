//! The table `[interlocks]` of the configuration.

use std::time::Duration;

use serde::Deserialize;

/// Limits of the interlocks. None of them turns one off.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct InterlockSettings {
    /// Interruptions of tenants that rules may cause within `window_secs` without anybody's request. One more stops all
    /// of them until `sitectl interlock resume`.
    pub max_interruptions: u16,
    /// Hosts that rules may decommission, delete or reset within `window_secs` without anybody's request. One more stops
    /// all such retirements until `sitectl interlock resume`.
    pub max_retirements: u16,
    /// How long such an interruption or retirement counts, in seconds.
    #[serde(deserialize_with = "types::Seconds::number")]
    pub window_secs: f64,
    /// Rules whose interruptions do not count, such as one that powers off on a leak: names of rules for any state, or
    /// paths of states.
    pub exempt_rules: Vec<String>,
    /// After a start, a host is changed only once its primary DPU has reported, or after so many seconds. Only the DPUs
    /// can tell that the database is an old copy.
    #[serde(deserialize_with = "types::Seconds::number")]
    pub dpu_wait_secs: f64,
}

impl Default for InterlockSettings {
    fn default() -> Self {
        Self {
            max_interruptions: 3,
            max_retirements: 1,
            window_secs: 86_400.0,
            exempt_rules: Vec::new(),
            dpu_wait_secs: 75.0,
        }
    }
}

impl InterlockSettings {
    /// How long an interruption counts.
    #[must_use]
    pub fn window(&self) -> Duration {
        Duration::try_from_secs_f64(self.window_secs).unwrap_or_default()
    }

    /// How long a host waits for its DPUs after a start.
    #[must_use]
    pub fn dpu_wait(&self) -> Duration {
        Duration::try_from_secs_f64(self.dpu_wait_secs).unwrap_or_default()
    }

    /// The first setting that is out of its range.
    pub(super) fn fault(&self) -> Option<String> {
        let times = [
            ("window_secs", self.window_secs, 60.0..=31_536_000.0),
            ("dpu_wait_secs", self.dpu_wait_secs, 0.0..=3_600.0),
        ];
        let (name, value, range) = times.into_iter().find(|(_, value, range)| !range.contains(value))?;
        Some(format!("interlocks.{name}: {value} is not within {} and {} seconds", range.start(), range.end()))
    }
}
