//! The table `[rollout]` of the configuration.

use std::time::Duration;

use serde::Deserialize;

/// How a new fleet configuration reaches the DPUs.
#[derive(Debug, Clone, Copy, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct RolloutSettings {
    /// Most hosts of one kind in the first stage that has this kind. Each later stage takes three times as many as have
    /// been reached.
    pub first_hosts: u16,
    /// How long each DPU of a stage has to stay good, in seconds.
    #[serde(deserialize_with = "types::Seconds::number")]
    pub soak_secs: f64,
    /// How long a DPU may be silent, behind or have a new alert before it counts as worse, in seconds.
    #[serde(deserialize_with = "types::Seconds::number")]
    pub patience_secs: f64,
    /// The share of the reached DPUs that may be worse. With more, the rollout goes back.
    pub max_worse_share: f64,
}

impl Default for RolloutSettings {
    fn default() -> Self {
        Self { first_hosts: 2, soak_secs: 60.0, patience_secs: 240.0, max_worse_share: 0.02 }
    }
}

impl RolloutSettings {
    /// How long a DPU has to stay good.
    #[must_use]
    pub fn soak(&self) -> Duration {
        Duration::try_from_secs_f64(self.soak_secs).unwrap_or_default()
    }

    /// How long a DPU may take to be good.
    #[must_use]
    pub fn patience(&self) -> Duration {
        Duration::try_from_secs_f64(self.patience_secs).unwrap_or_default()
    }

    /// The first setting that is out of its range.
    pub(super) fn fault(&self) -> Option<String> {
        let values = [
            ("first_hosts", self.first_hosts.into(), 1.0..=1_000.0),
            ("soak_secs", self.soak_secs, 0.0..=86_400.0),
            ("patience_secs", self.patience_secs, 1.0..=86_400.0),
            ("max_worse_share", self.max_worse_share, 0.0..=0.5),
        ];
        let (name, value, range) = values.into_iter().find(|(_, value, range)| !range.contains(value))?;
        Some(format!("rollout.{name}: {value} is not within {} and {}", range.start(), range.end()))
    }
}
