//! The table `[sensors]` of the configuration.

use std::time::Duration;

use serde::Deserialize;

/// How the health of hosts' parts is read from their BMCs.
#[derive(Debug, Clone, Copy, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct SensorSettings {
    /// Reads it, and gives the faults to the rules. `sitectl host sensors` works without this.
    pub enabled: bool,
    /// Seconds between two quick passes over a host, which read systems, chassis and leak detectors.
    #[serde(deserialize_with = "types::Seconds::number")]
    pub interval_secs: f64,
    /// Seconds between two full passes. One also follows each change that a quick pass sees, and every tenth quick pass
    /// while a host has a fault.
    #[serde(deserialize_with = "types::Seconds::number")]
    pub full_interval_secs: f64,
    /// The web UI reads the power of the hosts that an open list shows, every two minutes. It does not depend on `enabled`.
    pub power_in_host_list: bool,
}

impl Default for SensorSettings {
    fn default() -> Self {
        Self { enabled: false, interval_secs: 60.0, full_interval_secs: 3_600.0, power_in_host_list: false }
    }
}

impl SensorSettings {
    /// The time between two quick passes.
    #[must_use]
    pub fn interval(&self) -> Duration {
        Duration::try_from_secs_f64(self.interval_secs).unwrap_or_default()
    }

    /// The time between two full passes.
    #[must_use]
    pub fn full_interval(&self) -> Duration {
        Duration::try_from_secs_f64(self.full_interval_secs).unwrap_or_default()
    }

    /// The first setting that is out of its range.
    pub(super) fn fault(&self) -> Option<String> {
        let values = [("interval_secs", self.interval_secs), ("full_interval_secs", self.full_interval_secs)];
        let (name, value) = values.into_iter().find(|(_, value)| !(0.01..=604_800.0).contains(value))?;
        Some(format!("sensors.{name}: {value} is not within 0.01 and 604800 seconds"))
    }
}
