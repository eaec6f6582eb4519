//! Starts BMCs: one in this process, for tests of the controller's parts, or a rack of them with their hosts, as the
//! program `sim-host`.

use std::{
    collections::BTreeMap,
    fs,
    sync::{Arc, Mutex, atomic::Ordering},
    time::Duration,
};

use anyhow::{Context as _, Result};
use tokio::{net::TcpListener, task::JoinSet};

use super::{
    bmc::{Bmc, BmcFaults, BootedAs, FaultSource, Power, locked},
    boot::{boot, boot_of_vendor},
    config::SimHostConfig,
    redfish::router,
    vendor_bmc::VendorBmc,
};

/// A simulated BMC on a loopback port of this process. Its system boots at once, and no host reports from it. It runs
/// until the runtime that started it ends.
#[derive(Debug, Clone)]
pub struct SimBmc {
    url: String,
    bmc: Arc<Bmc>,
}

impl SimBmc {
    /// Starts a BMC.
    ///
    /// # Errors
    /// If no port is available.
    pub async fn start(faults: BmcFaults) -> Result<Self> {
        let (listener, url) = listen(0).await?;
        let bmc = Arc::new(Bmc::new("simulated", None, Duration::ZERO, FaultSource::Memory(Mutex::new(faults))));
        let service = router(Arc::clone(&bmc));
        tokio::spawn(async move { axum::serve(listener, service).await });
        Ok(Self { url, bmc })
    }

    /// Where clients reach it.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Changes its faults.
    pub fn set_faults(&self, change: impl FnOnce(&mut BmcFaults)) {
        if let FaultSource::Memory(faults) = &self.bmc.faults {
            change(&mut locked(faults));
        }
    }

    /// Executed resets, oldest first.
    #[must_use]
    pub fn resets(&self) -> Vec<String> {
        self.bmc.view().resets
    }

    /// Executes a reset without a request.
    pub fn reset(&self, kind: &str) {
        self.bmc.reset(kind);
    }

    /// Whether the system is off.
    #[must_use]
    pub fn is_off(&self) -> bool {
        self.bmc.view().power == Power::Off
    }

    /// Turns the system off, like its power button.
    pub fn turn_off(&self) {
        self.bmc.turn_off();
    }

    /// Number of received requests.
    #[must_use]
    pub fn requests(&self) -> usize {
        self.bmc.requests.load(Ordering::Relaxed)
    }
}

/// Serves all BMCs until one of them fails.
///
/// # Errors
/// If a port or the address file is unavailable, or a server ends.
pub async fn serve_bmcs(config: &SimHostConfig) -> Result<()> {
    let mut servers = JoinSet::new();
    let mut addresses = BTreeMap::new();
    for (system, settings) in &config.systems {
        let host = settings.host.clone().map(|host| BootedAs {
            host,
            controller_file: config.controller_file.clone(),
            poll: Duration::from_secs_f64(config.poll_secs),
        });
        let boot_time = Duration::from_secs_f64(config.boot_secs);
        if !settings.vendor.is_empty() {
            let bmc = VendorBmc::start_at(&settings.vendor, &settings.mac, settings.port).await;
            let bmc = bmc.with_context(|| format!("BMC of {system}"))?;
            addresses.insert(system.clone(), bmc.url().to_owned());
            if let Some(host) = host {
                tokio::spawn(boot_of_vendor(bmc, host, boot_time));
            }
            continue;
        }
        let (listener, url) = listen(settings.port).await.with_context(|| format!("BMC of {system}"))?;
        addresses.insert(system.clone(), url);
        let faults = FaultSource::File(config.faults.join(format!("{system}.toml")));
        let bmc = Arc::new(Bmc::new(system, host, boot_time, faults));
        if config.boots_at_start {
            tokio::spawn(boot(bmc.clone(), 0));
        }
        servers.spawn(async move { axum::serve(listener, router(bmc)).await });
    }
    let file = &config.address_file;
    let unfinished = file.with_extension("part");
    fs::write(&unfinished, serde_json::to_string_pretty(&addresses)?)?;
    fs::rename(&unfinished, file).with_context(|| format!("write {}", file.display()))?;
    while let Some(ended) = servers.join_next().await {
        ended??;
    }
    Ok(())
}

/// A loopback port and its URL; 0 chooses a free port.
async fn listen(port: u16) -> Result<(TcpListener, String)> {
    let listener = TcpListener::bind(("127.0.0.1", port)).await?;
    let url = format!("http://{}", listener.local_addr()?);
    Ok((listener, url))
}
