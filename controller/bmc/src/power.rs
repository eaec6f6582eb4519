//! Redfish power states and reset types.

use serde::{Deserialize, Serialize};

/// Power state of a system, as Redfish spells it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum PowerState {
    /// Running.
    On,
    /// Not running.
    Off,
    /// On its way up.
    PoweringOn,
    /// On its way down.
    PoweringOff,
    /// Suspended.
    Paused,
}

impl PowerState {
    /// Redfish's spelling.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::On => "On",
            Self::Off => "Off",
            Self::PoweringOn => "PoweringOn",
            Self::PoweringOff => "PoweringOff",
            Self::Paused => "Paused",
        }
    }
}

/// `ResetType` of `ComputerSystem.Reset`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum ResetType {
    /// Power on.
    On,
    /// Power off at once.
    ForceOff,
    /// Restart at once.
    ForceRestart,
    /// Ask the operating system to restart.
    GracefulRestart,
    /// Ask the operating system to power off.
    GracefulShutdown,
    /// Power off and on.
    PowerCycle,
}

impl ResetType {
    /// Redfish's spelling.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::On => "On",
            Self::ForceOff => "ForceOff",
            Self::ForceRestart => "ForceRestart",
            Self::GracefulRestart => "GracefulRestart",
            Self::GracefulShutdown => "GracefulShutdown",
            Self::PowerCycle => "PowerCycle",
        }
    }

    /// The reset to request in this power state; `None` if the system is already there. A system that is off cannot be
    /// restarted, so it is powered on.
    #[must_use]
    pub fn from_state(self, power: Option<PowerState>) -> Option<Self> {
        match (self, power) {
            (Self::On, Some(PowerState::On | PowerState::PoweringOn))
            | (Self::ForceOff | Self::GracefulShutdown, Some(PowerState::Off)) => None,
            (Self::ForceRestart | Self::GracefulRestart, Some(PowerState::Off)) => Some(Self::On),
            _ => Some(self),
        }
    }

    /// Whether a system in this power state is where the reset leads, or on its way. No state shows a restart.
    pub(crate) fn is_reached(self, power: Option<PowerState>) -> bool {
        matches!(
            (self, power),
            (Self::On, Some(PowerState::On | PowerState::PoweringOn))
                | (Self::ForceOff | Self::GracefulShutdown, Some(PowerState::Off | PowerState::PoweringOff))
        )
    }

    /// A nearly equivalent type, for BMCs that lack this one. There is none for a power cycle.
    #[must_use]
    pub fn fallback(self) -> Option<Self> {
        match self {
            Self::GracefulRestart => Some(Self::ForceRestart),
            Self::GracefulShutdown => Some(Self::ForceOff),
            Self::On | Self::ForceOff | Self::ForceRestart | Self::PowerCycle => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_changes_something_is_asked_for() {
        let (on, off) = (Some(PowerState::On), Some(PowerState::Off));
        for (wanted, power, asked) in [
            (ResetType::ForceRestart, on, Some(ResetType::ForceRestart)),
            (ResetType::ForceRestart, off, Some(ResetType::On)),
            (ResetType::ForceRestart, None, Some(ResetType::ForceRestart)),
            (ResetType::PowerCycle, off, Some(ResetType::PowerCycle)),
            (ResetType::On, on, None),
            (ResetType::On, Some(PowerState::PoweringOn), None),
            (ResetType::On, Some(PowerState::PoweringOff), Some(ResetType::On)),
            (ResetType::On, None, Some(ResetType::On)),
            (ResetType::ForceOff, off, None),
            (ResetType::ForceOff, Some(PowerState::PoweringOff), Some(ResetType::ForceOff)),
        ] {
            assert_eq!(wanted.from_state(power), asked, "{wanted:?} from {power:?}");
        }
    }
}
