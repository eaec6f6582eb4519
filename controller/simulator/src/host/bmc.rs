//! State of a simulated BMC and its system, without the Redfish service: power, settings and faults. For the modules
//! next to it.

use std::{
    fs,
    path::PathBuf,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
    time::{Duration, Instant, SystemTime},
};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// A BMC and its system.
#[derive(Debug)]
pub(super) struct Bmc {
    pub(super) system: String,
    /// The host that reports to a controller once it is up; other systems do not report.
    pub(super) host: Option<BootedAs>,
    /// Boot time.
    pub(super) boot: Duration,
    pub(super) faults: FaultSource,
    pub(super) state: Mutex<SystemState>,
    pub(super) requests: AtomicUsize,
}

/// Identity of a booted host, and the controller that it reports to.
#[derive(Debug, Clone)]
pub(super) struct BootedAs {
    pub(super) host: String,
    /// File with the address of the controller.
    pub(super) controller_file: PathBuf,
    /// Interval at which it requests its task.
    pub(super) poll: Duration,
}

/// Source of a BMC's faults.
#[derive(Debug)]
pub(super) enum FaultSource {
    /// A file, possibly missing, that a test in another process writes.
    File(PathBuf),
    /// A value, for tests in this process.
    Memory(Mutex<BmcFaults>),
}

/// Mutable state of a system.
#[derive(Debug)]
pub(super) struct SystemState {
    power: Power,
    /// Counts power changes, so that a boot can tell when a later one has replaced it.
    pub(super) generation: u64,
    resets: Vec<String>,
    last_reset: Option<String>,
    /// Start times of tasks.
    tasks: Vec<Instant>,
    pub(super) boot_override: Value,
    pub(super) secure_boot: bool,
    /// The setting at the last boot.
    pub(super) booted_secure: bool,
    refused: u32,
}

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

/// Faults of a BMC, which may change at any time. In a file, they are TOML.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BmcFaults {
    /// Every request is refused, with 503.
    pub down: bool,
    /// No request gets a response.
    pub hangs: bool,
    /// Delay of every response in seconds.
    pub slow_secs: f64,
    /// Number of resets that are refused, from the start of the simulation.
    pub refuse_resets: u32,
    /// Resets wait while this is set, and are then executed.
    pub holds_resets: bool,
    /// It reports that it has no power cycle, like iLO and XCC.
    pub lacks_power_cycle: bool,
    /// A system that is off is reported as powering off.
    pub never_quite_off: bool,
    /// It reports only the power state: neither the last reset nor the supported reset types.
    pub terse: bool,
    /// The system never comes up.
    pub never_boots: bool,
    /// The host comes up but does not report.
    pub silent: bool,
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

impl Default for SystemState {
    fn default() -> Self {
        Self {
            power: Power::On,
            generation: 0,
            resets: Vec::new(),
            last_reset: None,
            tasks: Vec::new(),
            boot_override: json!({ "BootSourceOverrideEnabled": "Disabled", "BootSourceOverrideTarget": "None" }),
            secure_boot: false,
            booted_secure: false,
            refused: 0,
        }
    }
}

impl SystemState {
    fn come_up(&mut self) {
        self.power = Power::On;
        self.booted_secure = self.secure_boot;
    }
}

/// Result of a reset.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Reset {
    /// The system boots, with this generation.
    Boots(u64),
    /// Nothing boots.
    Done,
    Refused,
    Unknown,
}

/// Reset types that a BMC supports.
const RESETS: [&str; 6] = ["On", "ForceOff", "ForceRestart", "GracefulRestart", "GracefulShutdown", POWER_CYCLE];
const POWER_CYCLE: &str = "PowerCycle";

impl Bmc {
    pub(super) fn new(system: &str, host: Option<BootedAs>, boot: Duration, faults: FaultSource) -> Self {
        Self { system: system.into(), host, boot, faults, state: Mutex::default(), requests: AtomicUsize::new(0) }
    }

    /// Runs `change` on the state.
    pub(super) fn with<T>(&self, change: impl FnOnce(&mut SystemState) -> T) -> T {
        change(&mut locked(&self.state))
    }

    /// The current faults; none if there is no such file.
    pub(super) fn faults(&self) -> BmcFaults {
        let file = match &self.faults {
            FaultSource::Memory(faults) => return locked(faults).clone(),
            FaultSource::File(file) => file,
        };
        let text = fs::read_to_string(file).unwrap_or_default();
        toml::from_str(&text).unwrap_or_else(|error| {
            eprintln!("{}: {error}", file.display());
            BmcFaults::default()
        })
    }

    pub(super) fn count_request(&self) {
        self.requests.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn reset(&self, kind: &str) -> Reset {
        let faults = self.faults();
        self.with(|state| {
            if state.refused < faults.refuse_resets {
                state.refused += 1;
                return Reset::Refused;
            }
            let power = match kind {
                // It returns the state that it found.
                POWER_CYCLE if state.power == Power::Off => Power::Off,
                "On" | "ForceOn" | "ForceRestart" | "GracefulRestart" | POWER_CYCLE => Power::PoweringOn,
                "ForceOff" | "GracefulShutdown" => Power::Off,
                _ => return Reset::Unknown,
            };
            state.resets.push(kind.to_owned());
            if matches!(kind, "On" | "ForceOn") && state.power != Power::Off {
                return Reset::Done;
            }
            state.power = power;
            state.generation += 1;
            state.last_reset = Some(prost_types::Timestamp::from(SystemTime::now()).to_string());
            if power == Power::Off || faults.never_boots {
                return Reset::Done;
            }
            if self.boot.is_zero() {
                state.come_up();
            }
            Reset::Boots(state.generation)
        })
    }

    /// Completes the boot of this generation. False if a later power change has replaced it.
    pub(super) fn is_up(&self, generation: u64) -> bool {
        self.with(|state| {
            let same = state.generation == generation;
            if same {
                state.come_up();
            }
            same
        })
    }

    pub(super) fn view(&self) -> BmcView {
        let faults = self.faults();
        self.with(|state| BmcView { power: state.power, resets: state.resets.clone(), faults })
    }

    /// Turns the system off without a reset, like its power button.
    pub(super) fn turn_off(&self) {
        self.with(|state| state.power = Power::Off);
    }

    /// Starts a task and returns its number.
    pub(super) fn start_task(&self) -> usize {
        self.with(|state| {
            state.tasks.push(Instant::now());
            state.tasks.len() - 1
        })
    }

    /// Progress of a task.
    pub(super) fn task_percent(&self, number: usize) -> Option<u8> {
        let began = self.with(|state| state.tasks.get(number).copied())?;
        let share = began.elapsed().as_secs_f64() / self.boot.as_secs_f64().max(0.001);
        Some((share * 100.0).min(100.0) as u8)
    }

    /// The system as a Redfish resource.
    pub(super) fn resource(&self) -> Value {
        let faults = self.faults();
        let resets: Vec<_> =
            RESETS.into_iter().filter(|reset| !faults.lacks_power_cycle || *reset != POWER_CYCLE).collect();
        let mut reset = json!({ "target": "/redfish/v1/Systems/1/Actions/ComputerSystem.Reset" });
        if !faults.terse || faults.lacks_power_cycle {
            reset["ResetType@Redfish.AllowableValues"] = json!(resets);
        }
        let actions = json!({ "#ComputerSystem.Reset": reset });
        self.with(|state| {
            let power = match state.power {
                Power::Off if faults.never_quite_off => "PoweringOff",
                Power::Off => "Off",
                Power::On => "On",
                Power::PoweringOn => "PoweringOn",
            };
            if faults.terse {
                return json!({ "PowerState": power, "Actions": actions });
            }
            let mut resource = json!({
                "@odata.id": "/redfish/v1/Systems/1",
                "@odata.type": "#ComputerSystem.v1_20_0.ComputerSystem",
                "Id": "1",
                "Name": self.system,
                "SystemType": "Physical",
                "Manufacturer": "Simulated",
                "BootProgress": { "LastState": if state.power == Power::On { "OSRunning" } else { "None" } },
                "PowerState": power,
                "Status": { "State": "Enabled", "Health": "OK" },
                "Boot": state.boot_override,
                "Bios": { "@odata.id": "/redfish/v1/Systems/1/Bios" },
                "SecureBoot": { "@odata.id": "/redfish/v1/Systems/1/SecureBoot" },
                "Actions": actions,
            });
            if let Some(last_reset) = &state.last_reset {
                resource["LastResetTime"] = json!(last_reset);
            }
            resource
        })
    }
}

/// Locks a mutex, even after a panic: the failed test reports its own reason.
pub(super) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resets_change_the_power_as_a_bmc_does() {
        use Power::{Off, On, PoweringOn};
        for (reset, from, outcome, to) in [
            ("ForceRestart", On, Reset::Boots(1), PoweringOn),
            ("ForceRestart", Off, Reset::Boots(1), PoweringOn),
            ("PowerCycle", On, Reset::Boots(1), PoweringOn),
            ("PowerCycle", Off, Reset::Done, Off),
            ("On", On, Reset::Done, On),
            ("On", Off, Reset::Boots(1), PoweringOn),
            ("ForceOff", On, Reset::Done, Off),
            ("Nmi", On, Reset::Unknown, On),
        ] {
            let bmc = Bmc::new("x", None, Duration::from_secs(1), FaultSource::Memory(Mutex::default()));
            if from == Off {
                bmc.turn_off();
            }
            assert_eq!((bmc.reset(reset), bmc.view().power), (outcome, to), "{reset} from {from:?}");
        }
    }
}
