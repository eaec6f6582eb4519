//! Configuration of the program `sim-host`.

use std::{collections::BTreeMap, fs, path::PathBuf};

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};

/// Configuration of `sim-host`, a TOML file.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SimHostConfig {
    /// File with the address of the controller that booted hosts report to. Read again for each report.
    pub controller_file: PathBuf,
    /// File to which the addresses of the BMCs are written: a JSON map from system to URL.
    pub address_file: PathBuf,
    /// Directory with the faults of each BMC, in `SYSTEM.toml`: see [`BmcFaults`](super::BmcFaults).
    pub faults: PathBuf,
    /// Boot time in seconds.
    pub boot_secs: f64,
    /// The hosts boot when the simulation starts, like new hosts in a rack.
    pub boots_at_start: bool,
    /// Interval in seconds at which a booted discovery image requests its task.
    pub poll_secs: f64,
    /// The systems, by name.
    #[serde(rename = "system")]
    pub systems: BTreeMap<String, SystemConfig>,
}

/// A system behind a BMC.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SystemConfig {
    /// The host in the controller, by name. Absent for the system of a DPU, which boots but reports by its agent.
    pub host: Option<String>,
    /// Vendor of its BMC; empty for none in particular.
    pub vendor: String,
    /// MAC address, with colons, of the NIC that a vendor's machine boots from.
    pub mac: String,
    /// Port of the BMC; 0 chooses a free one.
    pub port: u16,
}

impl SimHostConfig {
    /// Reads the file.
    ///
    /// # Errors
    /// If the file cannot be read or is invalid.
    pub fn load(path: &PathBuf) -> Result<Self> {
        let text = fs::read_to_string(path).with_context(|| format!("read {}", path.display()))?;
        toml::from_str(&text).with_context(|| format!("read {}", path.display()))
    }
}
