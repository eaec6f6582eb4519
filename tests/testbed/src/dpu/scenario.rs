//! Faults of a simulated DPU, from its `scenario.toml`. Tests write it, the simulated commands read it.

use std::{collections::BTreeMap, fs, io::ErrorKind};

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};

use super::{ContainerScenario, DpuDir, Fault, ProgramState, nv_answers::NvAnswers};

/// Faults of a simulated DPU: the content of its `scenario.toml`. By default there are none.
///
/// ```
/// let scenario: testbed::Scenario = toml::from_str(r#"
///     [bgp.peers]
///     p0_if = "Active"
///     [[fault]]
///     on = "apply"
///     says = "Invalid config [rev_id: 7]"
///     times = 1
/// "#)?;
/// assert_eq!(scenario.bgp.peers["p0_if"], "Active");
/// # Ok::<(), toml::de::Error>(())
/// ```
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Scenario {
    /// Behaviour of `nv`.
    pub nv: NvScenario,
    /// Behaviour of `vtysh`.
    pub bgp: BgpScenario,
    /// Behaviour of `crictl`.
    pub container: ContainerScenario,
    /// Programs of the supervisor whose state differs from the requested one.
    pub services: BTreeMap<String, ProgramState>,
    /// Faults of commands; the first that matches a step applies.
    #[serde(rename = "fault")]
    pub faults: Vec<Fault>,
}

/// Behaviour of `nv`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct NvScenario {
    /// Whether applying also saves, as in Cumulus Linux 5.9 and later.
    pub auto_save: bool,
    /// Seconds that a successful apply takes.
    pub apply_secs: f64,
    /// Whether a password is configured outside the file, which every diff shows masked.
    pub masked_secret: bool,
    /// A warning that apply prints; without `-y` it then asks.
    pub warning: Option<String>,
    /// Product and release in `nv show system`.
    pub build: String,
    /// Whether an apply is accepted while another change is on trial.
    pub applies_during_trial: bool,
    /// Duration of trials in seconds, regardless of the command: for tests that end trials themselves.
    pub trial_secs: Option<f64>,
    /// The state of an apply that has outlasted its command.
    pub late_state: String,
    /// Answers that the sources leave open.
    pub answers: NvAnswers,
}

impl Default for NvScenario {
    fn default() -> Self {
        Self {
            auto_save: true,
            apply_secs: 0.0,
            masked_secret: false,
            warning: None,
            build: "HBN 3.2.0".into(),
            applies_during_trial: false,
            trial_secs: None,
            late_state: "reloading".into(),
            answers: NvAnswers::default(),
        }
    }
}

/// Behaviour of `vtysh`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BgpScenario {
    /// State of FRR.
    pub daemon: Daemon,
    /// Seconds from a peer's configuration to an established session.
    pub settle_secs: f64,
    /// State of peers as FRR spells it (`Idle`, `Active`, `Established`, ...), by name. Peers of a host are `Active`
    /// unless named here, all others `Established`.
    pub peers: BTreeMap<String, String>,
    /// Uplinks are down while the running configuration has something at this path: simulates a change that disconnects
    /// the DPU.
    pub cut_while: Option<Vec<String>>,
    /// The uplinks that are down then; empty for all.
    pub cut: Vec<String>,
    /// Uplinks without carrier.
    pub links_down: Vec<String>,
    /// Peers that FRR has but the configuration does not name.
    pub unexpected: Vec<String>,
    /// Number of dynamic peers, from a listen range.
    pub dynamic_peers: u32,
}

impl Default for BgpScenario {
    fn default() -> Self {
        Self {
            daemon: Daemon::Running,
            settle_secs: 0.0,
            peers: BTreeMap::new(),
            cut_while: None,
            cut: Vec::new(),
            links_down: Vec::new(),
            unexpected: Vec::new(),
            dynamic_peers: 0,
        }
    }
}

/// State of FRR.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Daemon {
    /// All daemons run.
    #[default]
    Running,
    /// Only `bgpd` does not run.
    BgpdDown,
    /// No daemon runs.
    AllDown,
}

impl DpuDir {
    /// The faults to simulate, from `scenario.toml`; none if there is no such file.
    ///
    /// # Errors
    /// If the file cannot be read or has an unknown key.
    pub fn scenario(&self) -> Result<Scenario> {
        let path = self.join("scenario.toml");
        match fs::read_to_string(&path) {
            Ok(text) => toml::from_str(&text).with_context(|| format!("read {}", path.display())),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Scenario::default()),
            Err(error) => Err(error).with_context(|| format!("read {}", path.display())),
        }
    }

    /// Changes the faults to simulate.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn set_scenario(&self, scenario: &Scenario) -> Result<()> {
        self.forget_strikes()?;
        self.write("scenario.toml", &toml::to_string(scenario)?)
    }
}
