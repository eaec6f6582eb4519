//! The power of a BMC's system: resets, and what the BMC shows of them. For [`super::vendor`].

use std::time::SystemTime;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{
    described::merge,
    vendor::Vendor,
    vendor_faults::{BmcFaults, VendorFaults},
};

const POWER_CYCLE: &str = "PowerCycle";
const RESET_TYPES: &str = "/Actions/#ComputerSystem.Reset/ResetType@Redfish.AllowableValues";

/// Power state of a simulated system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Power {
    /// It runs.
    On,
    /// It is off.
    Off,
    /// It is booting.
    PoweringOn,
}

/// A system as `GET /sim` shows it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct BmcView {
    /// Whether the machine is on.
    pub power: Power,
    /// Executed resets, oldest first.
    pub resets: Vec<String>,
    /// How the BMC misbehaves now.
    pub faults: BmcFaults,
}

/// Why a reset is not executed.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum ResetError {
    Refused,
    Unknown,
}

impl Vendor {
    pub(super) fn power_state(&self) -> Power {
        self.end_boot_if_due();
        self.with(|state| match state.resources.get(&self.profile.system) {
            _ if state.boot_began.is_some() => Power::PoweringOn,
            Some(system) if system["PowerState"] == "Off" => Power::Off,
            _ => Power::On,
        })
    }

    pub(super) fn view(&self) -> BmcView {
        BmcView {
            power: self.power_state(),
            resets: self.with(|state| state.resets.clone()),
            faults: self.bmc_faults(),
        }
    }

    /// Executes a reset of this type.
    pub(super) fn reset(&self, kind: &str) -> Result<(), ResetError> {
        let (refusals, was_off) = (self.bmc_faults().refuse_resets, self.power_state() == Power::Off);
        let skips = self.profile.skips_idle_resets;
        let is_executed = self.with(|state| {
            if state.refused_resets < refusals {
                state.refused_resets += 1;
                return Err(ResetError::Refused);
            }
            if !self.profile.resets.iter().any(|known| known == kind) {
                return Err(ResetError::Unknown);
            }
            if VendorFaults::next(&mut state.faults.ignored_resets) {
                return Ok(false);
            }
            state.resets.push(kind.to_owned());
            let is_idle = skips && !was_off && matches!(kind, "On" | "ForceOn");
            if let Some(system) =
                state.resources.get_mut(&self.profile.system).filter(|_| self.profile.shows_last_reset && !is_idle)
            {
                system["LastResetTime"] = prost_types::Timestamp::from(SystemTime::now()).to_string().into();
            }
            Ok(!is_idle)
        })?;
        match kind {
            _ if !is_executed => {}
            POWER_CYCLE if skips && was_off => {}
            "ForceOff" | "GracefulShutdown" => self.turn_off(),
            // This is a guess: the system follows a short press of the button at once.
            "PushPowerButton" if !was_off => self.turn_off(),
            _ => self.begin_boot(),
        }
        Ok(())
    }

    pub(super) fn turn_off(&self) {
        self.with(|state| {
            state.boot_began = None;
            if let Some(system) = state.resources.get_mut(&self.profile.system) {
                system["PowerState"] = "Off".into();
            }
        });
        self.power.send_replace(false);
    }

    /// The system's resource as its power and the faults let the BMC show it.
    pub(super) fn shown_system(&self, mut system: Value, faults: &BmcFaults) -> Value {
        if system["PowerState"] == "Off" {
            self.profile.shows_when_off.iter().for_each(|shows| merge(&mut system, shows));
            if faults.never_quite_off {
                system["PowerState"] = "PoweringOff".into();
            }
        }
        if faults.lacks_power_cycle {
            let types = system.pointer_mut(RESET_TYPES).and_then(Value::as_array_mut);
            types.into_iter().for_each(|types| types.retain(|kind| kind != POWER_CYCLE));
        } else if faults.terse {
            system["Actions"] = json!({ "#ComputerSystem.Reset": { "target": self.profile.reset } });
        }
        if faults.terse { json!({ "PowerState": system["PowerState"], "Actions": system["Actions"] }) } else { system }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::profile::{PLAIN, PROFILE_MAC, Profile};

    #[test]
    fn resets_change_the_power_as_a_bmc_does() {
        use Power::{Off, On, PoweringOn};
        for (reset, from, outcome, to) in [
            ("ForceRestart", On, Ok(()), PoweringOn),
            ("ForceRestart", Off, Ok(()), PoweringOn),
            ("PowerCycle", On, Ok(()), PoweringOn),
            ("PowerCycle", Off, Ok(()), Off),
            ("On", On, Ok(()), On),
            ("On", Off, Ok(()), PoweringOn),
            ("ForceOff", On, Ok(()), Off),
            ("Nmi", On, Err(ResetError::Unknown), On),
        ] {
            let bmc = Vendor::new(Profile::of(PLAIN, PROFILE_MAC).unwrap(), None);
            bmc.with(|state| state.bmc_faults.never_boots = true);
            if from == Off {
                bmc.turn_off();
            }
            let power = bmc.power.subscribe();
            assert_eq!((bmc.reset(reset), bmc.view().power), (outcome, to), "{reset} from {from:?}");
            assert_eq!(power.has_changed().unwrap() && *power.borrow(), to == PoweringOn, "{reset} from {from:?}");
        }
    }
}
