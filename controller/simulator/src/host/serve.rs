//! Starts BMCs: one in this process, for tests of the controller's parts, or a rack of them with their hosts, as the
//! program `sim-host`.

use std::{collections::BTreeMap, fs, future, time::Duration};

use anyhow::{Context as _, Result};

use super::{
    config::SimHostConfig,
    profile::{PLAIN, Profile},
    vendor_bmc::VendorBmc,
    vendor_faults::BmcFaults,
    vendor_power::Power,
};

/// A BMC with the profile `plain`, on a loopback port of this process. Its system boots at once, and no host reports
/// from it. It runs until the runtime that started it ends.
#[derive(Debug, Clone)]
pub struct SimBmc(VendorBmc);

impl SimBmc {
    /// Starts a BMC.
    ///
    /// # Errors
    /// If no port is available.
    pub async fn start(faults: BmcFaults) -> Result<Self> {
        let bmc = Self(VendorBmc::start(PLAIN).await?);
        bmc.set_faults(|own| *own = faults);
        Ok(bmc)
    }

    /// Where clients reach it.
    #[must_use]
    pub fn url(&self) -> &str {
        self.0.url()
    }

    /// Changes its faults.
    pub fn set_faults(&self, change: impl FnOnce(&mut BmcFaults)) {
        self.0.vendor.with(|state| change(&mut state.bmc_faults));
    }

    /// Executed resets, oldest first.
    #[must_use]
    pub fn resets(&self) -> Vec<String> {
        self.0.vendor.view().resets
    }

    /// Executes a reset without a request.
    pub fn reset(&self, kind: &str) {
        self.0.vendor.reset(kind).ok();
    }

    /// Whether the system is off.
    #[must_use]
    pub fn is_off(&self) -> bool {
        self.0.vendor.view().power == Power::Off
    }

    /// Turns the system off, like its power button.
    pub fn turn_off(&self) {
        self.0.vendor.turn_off();
    }

    /// Number of received requests.
    #[must_use]
    pub fn requests(&self) -> usize {
        self.0.requests()
    }
}

/// Serves all BMCs for ever.
///
/// # Errors
/// If a port or the address file is unavailable, or a vendor is unknown.
pub async fn serve_bmcs(config: &SimHostConfig) -> Result<()> {
    let mut addresses = BTreeMap::new();
    let [boot_time, poll] = [config.boot_secs, config.poll_secs].map(Duration::from_secs_f64);
    for (system, settings) in &config.systems {
        let is_plain = settings.vendor.is_empty();
        let profile = Profile::of(if is_plain { PLAIN } else { &settings.vendor }, &settings.mac);
        let faults = config.faults.join(format!("{system}.toml"));
        let bmc = async { VendorBmc::listen(profile?, ([127, 0, 0, 1], settings.port).into(), Some(faults)).await };
        let bmc = bmc.await.with_context(|| format!("BMC of {system}"))?;
        addresses.insert(system.clone(), bmc.url().to_owned());
        if let Some(host) = &settings.host {
            bmc.attach_host(host.clone(), config.controller_file.clone(), boot_time, poll);
        }
        if is_plain {
            bmc.set_faults(|faults| faults.boot_secs = config.boot_secs);
            if config.boots_at_start {
                // Only its host starts: the BMC has seen no reset.
                bmc.vendor.power.send_replace(true);
            }
        }
    }
    let file = &config.address_file;
    let unfinished = file.with_extension("part");
    fs::write(&unfinished, serde_json::to_string_pretty(&addresses)?)?;
    fs::rename(&unfinished, file).with_context(|| format!("write {}", file.display()))?;
    future::pending().await
}
