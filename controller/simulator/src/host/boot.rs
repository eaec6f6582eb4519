//! A booted host: its discovery image gets its task from the controller and reports it as done. The BMC's service
//! starts it. On a site with the boot service, it boots what the rules say, and reports its hardware and its wipes.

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
    site::{HostDetail, HostRef, site_client::SiteClient},
};
use tokio::time::{sleep, timeout};
use tonic::transport::Channel;
use tracing::{info, warn};

use super::{
    bmc::{Bmc, BootedAs},
    hardware::{inventory_report, wipe_report},
    relayed::{Relay, RelayedImage},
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
    let mut host = BootedHost { booted, system: System::Firmware };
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
        let mut host = BootedHost { booted: booted.clone(), system: System::Firmware };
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

/// What runs on a host.
enum System {
    /// It has yet to learn what to boot.
    Firmware,
    /// The discovery image, which has reported that it is up.
    Discovery { reports_hardware: bool },
    /// The site's image without an identity, on a host with an instance.
    Relayed(RelayedImage),
}

/// A booted host.
struct BootedHost {
    booted: BootedAs,
    system: System,
}

impl BootedHost {
    /// One turn of whatever runs on the host.
    async fn look(&mut self) -> Result<Next> {
        let address = controller_address(&self.booted.controller_file)?;
        let endpoint = Channel::from_shared(format!("http://{address}"))?.timeout(CALL_TIMEOUT);
        let channel = timeout(CALL_TIMEOUT, endpoint.connect()).await??;
        let name = HostRef { host: self.booted.host.clone() };
        let host = SiteClient::new(channel.clone()).get_host(name.clone()).await?.into_inner();
        if let System::Discovery { reports_hardware } = self.system {
            return self.do_task(&host, channel, reports_hardware).await;
        }
        let choice = SiteClient::new(channel.clone()).explain_host(name).await?.into_inner().boots;
        let (target, relay) = (choice.as_ref().map(|choice| choice.target.as_str()), Relay::of(&host, channel.clone()));
        if let System::Relayed(image) = &mut self.system {
            // A simulated host can boot before the release that restarted it is stored.
            let restarts = match relay {
                Some(mut relay) => image.work(&mut relay, target == Some("discovery")).await?,
                None => true,
            };
            if restarts {
                self.system = System::Firmware;
            }
            return Ok(Next::Again);
        }
        let state = host.summary.as_ref().map_or("", |summary| summary.state.as_str());
        match (target, relay) {
            (Some("disk"), None) => Ok(Next::TenantRuns),
            (Some("disk"), Some(mut relay)) => relay.phone_home().await.map(|()| Next::TenantRuns),
            (Some("discovery" | "installer"), Some(mut relay)) => {
                if relay.boots_image().await? {
                    self.system = System::Relayed(RelayedImage::default());
                }
                Ok(Next::Again)
            }
            (Some("nothing"), Some(_)) if awaits_restart_for_tenant(state) => Ok(Next::Again),
            // Without the boot service, or without `boots` in the rules, the site's own boot server goes by the state.
            _ => {
                let up = MachineRebootCompletedRequest { machine_id: Some(machine_id(&host)) };
                ForgeClient::new(channel.clone()).reboot_completed(up).await?;
                self.says("rebooted");
                if boots_tenant(state) {
                    return Ok(Next::TenantRuns);
                }
                let reports_hardware = target == Some("discovery");
                self.system = System::Discovery { reports_hardware };
                self.discover(&host, channel.clone(), reports_hardware).await?;
                self.do_task(&host, channel, reports_hardware).await
            }
        }
    }

    /// The discovery image asks for its task, and does it.
    async fn do_task(&self, host: &HostDetail, channel: Channel, reports_hardware: bool) -> Result<Next> {
        let (mut forge, id) = (ForgeClient::new(channel.clone()), machine_id(host));
        let machine_id = Some(id.clone());
        let asks = ForgeAgentControlRequest { machine_id: machine_id.clone() };
        match forge.forge_agent_control(asks).await?.into_inner().action {
            Some(Action::Discovery(_)) => self.discover(host, channel, reports_hardware).await?,
            Some(Action::Reset(_)) => {
                // A site that knows the disks accepts no report without them.
                let wipe = (reports_hardware || host.hardware.is_some()).then(|| wipe_report(&id));
                forge.cleanup_machine_completed(MachineCleanupInfo { machine_id, wipe, ..Default::default() }).await?;
                self.says("cleaned");
            }
            Some(Action::MachineValidation(run)) => {
                let validation_id = run.validation_id;
                let passed =
                    MachineValidationCompletedRequest { machine_id, validation_id, machine_validation_error: None };
                forge.machine_validation_completed(passed).await?;
                self.says("validated");
            }
            _ => {}
        }
        Ok(Next::Again)
    }

    async fn discover(&self, host: &HostDetail, channel: Channel, reports_hardware: bool) -> Result<()> {
        let (mut forge, id) = (ForgeClient::new(channel), machine_id(host));
        if reports_hardware {
            let serial = host.summary.as_ref().map_or("", |summary| summary.serial.as_str());
            forge.discover_machine(inventory_report(&id, serial, &host.mac)).await?;
        }
        forge.discovery_completed(MachineDiscoveryCompletedRequest { machine_id: Some(id) }).await?;
        self.says("discovered");
        Ok(())
    }

    fn says(&self, what: &str) {
        info!("{}: reported {what}", self.booted.host);
    }
}

fn machine_id(host: &HostDetail) -> MachineId {
    MachineId { id: host.summary.as_ref().map(|summary| summary.machine_id.clone()).unwrap_or_default() }
}

/// Whether the shipped rules let a host with an instance wait in its firmware in this state.
fn awaits_restart_for_tenant(state: &str) -> bool {
    matches!(state, "Assigned/WaitingForRebootToReady" | "DPUReprovision/RebootHost")
        || state.starts_with("HostReprovision/CheckingFirmware")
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
