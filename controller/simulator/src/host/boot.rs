//! A booted host: its discovery image gets its task from the controller and reports it as done. The BMC's service
//! starts it.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context as _, Result};
use proto::{
    common::MachineId,
    forge::{
        ForgeAgentControlRequest, MachineCleanupInfo, MachineDiscoveryCompletedRequest, MachineRebootCompletedRequest,
        MachineValidationCompletedRequest, forge_agent_control_response::Action, forge_client::ForgeClient,
    },
    site::{HostRef, site_client::SiteClient},
};
use tokio::time::{sleep, timeout};
use tonic::transport::Channel;
use tracing::{info, warn};

use super::{
    bmc::{Bmc, BootedAs},
    vendor_bmc::VendorBmc,
};

/// Time limit for a call to the controller.
const CALL_TIMEOUT: Duration = Duration::from_secs(5);
/// Number of attempts to reach the controller.
const ATTEMPTS: u32 = 600;

/// Boots the system. After its boot time, a host reports to the controller until the next power change.
pub(super) async fn boot(bmc: Arc<Bmc>, generation: u64) {
    sleep(bmc.boot).await;
    if !bmc.is_up(generation) {
        return;
    }
    let Some(booted) = bmc.host.clone() else { return };
    let mut failures = 0;
    let mut host = BootedHost { booted, announced: false };
    while failures < ATTEMPTS && bmc.with(|state| state.generation) == generation {
        if !bmc.faults().silent {
            match host.look().await {
                Ok(Next::Again) => failures = 0,
                Ok(Next::TenantRuns) => return,
                Err(error) => {
                    failures += 1;
                    warn!("{}: {error:#}", host.booted.host);
                }
            }
        }
        sleep(host.booted.poll).await;
    }
}

impl VendorBmc {
    /// Puts a host behind this BMC. `boot_time` after each restart, it reports as `host`, a name or machine id, to the
    /// controller whose address is in `controller_file`, and asks for its task at the interval `poll`.
    pub fn attach_host(&self, host: String, controller_file: PathBuf, boot_time: Duration, poll: Duration) {
        tokio::spawn(boot_of_vendor(self.clone(), BootedAs { host, controller_file, poll }, boot_time));
    }
}

/// Boots the host of a vendor's BMC whenever the BMC starts it.
pub(super) async fn boot_of_vendor(bmc: VendorBmc, booted: BootedAs, time: Duration) {
    let mut boots = bmc.boots();
    loop {
        if boots == bmc.boots() {
            sleep(booted.poll).await;
            continue;
        }
        boots = bmc.boots();
        sleep(time).await;
        let mut host = BootedHost { booted: booted.clone(), announced: false };
        while boots == bmc.boots() {
            match host.look().await {
                Ok(Next::Again) => {}
                Ok(Next::TenantRuns) => break,
                Err(error) => warn!("{}: {error:#}", booted.host),
            }
            sleep(booted.poll).await;
        }
    }
}

enum Next {
    Again,
    /// The host runs its tenant's system, which does not report.
    TenantRuns,
}

/// A booted host, and whether it has reported that it is up.
struct BootedHost {
    booted: BootedAs,
    announced: bool,
}

impl BootedHost {
    /// One request to the controller: reports that the host is up, then does the image's task.
    async fn look(&mut self) -> Result<Next> {
        let address = controller_address(&self.booted.controller_file)?;
        let channel = timeout(CALL_TIMEOUT, Channel::from_shared(format!("http://{address}"))?.connect()).await??;
        let mut site = SiteClient::new(channel.clone());
        let host =
            timeout(CALL_TIMEOUT, site.get_host(HostRef { host: self.booted.host.clone() })).await??.into_inner();
        let summary = host.summary.unwrap_or_default();
        let machine_id = Some(MachineId { id: summary.machine_id });
        let mut forge = ForgeClient::new(channel);
        if !self.announced {
            let up = MachineRebootCompletedRequest { machine_id: machine_id.clone() };
            timeout(CALL_TIMEOUT, forge.reboot_completed(up)).await??;
            self.says("rebooted");
            self.announced = true;
            if boots_tenant(&summary.state) {
                return Ok(Next::TenantRuns);
            }
            self.discover(&mut forge, machine_id.clone()).await?;
        }
        let asks = ForgeAgentControlRequest { machine_id: machine_id.clone() };
        let told = timeout(CALL_TIMEOUT, forge.forge_agent_control(asks)).await??.into_inner();
        match told.action {
            Some(Action::Discovery(_)) => self.discover(&mut forge, machine_id).await?,
            Some(Action::Reset(_)) => {
                let clean = MachineCleanupInfo { machine_id, ..Default::default() };
                timeout(CALL_TIMEOUT, forge.cleanup_machine_completed(clean)).await??;
                self.says("cleaned");
            }
            Some(Action::MachineValidation(run)) => {
                let validation_id = run.validation_id;
                let passed =
                    MachineValidationCompletedRequest { machine_id, validation_id, machine_validation_error: None };
                timeout(CALL_TIMEOUT, forge.machine_validation_completed(passed)).await??;
                self.says("validated");
            }
            _ => {}
        }
        Ok(Next::Again)
    }

    async fn discover(&self, forge: &mut ForgeClient<Channel>, machine_id: Option<MachineId>) -> Result<()> {
        timeout(CALL_TIMEOUT, forge.discovery_completed(MachineDiscoveryCompletedRequest { machine_id })).await??;
        self.says("discovered");
        Ok(())
    }

    fn says(&self, what: &str) {
        info!("{}: reported {what}", self.booted.host);
    }
}

/// Whether a host in this state boots its tenant's system instead of the discovery image.
fn boots_tenant(state: &str) -> bool {
    matches!(state, "Assigned/Ready" | "Assigned/WaitingForRebootToReady")
}

/// Reads the controller's gRPC address from its address file: the first of its `name=address` lines.
///
/// # Errors
/// If the file cannot be read or is empty.
pub fn controller_address(file: &Path) -> Result<String> {
    let text = fs::read_to_string(file).with_context(|| format!("read {}", file.display()))?;
    let line = text.lines().next().context("the controller has not said its address yet")?;
    Ok(line.rsplit('=').next().unwrap_or(line).trim().to_owned())
}
