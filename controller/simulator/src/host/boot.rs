//! A booted host: its firmware learns what to boot, and the steps of `host-agent` then run on a fake machine. Its BMC
//! starts and ends it. On a site with the boot service, it boots what the rules say, and reports its hardware and its wipes.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context as _, Result};
use host_agent::{
    Call,
    simulated::{FakeMachine, Fault, Image, Request},
};
use proto::{
    MachineId,
    forge::{AttestBootResponse, forge_client::ForgeClient},
    site::{HostDetail, HostRef, HostSummary, site_client::SiteClient},
};
use tokio::{
    sync::mpsc::UnboundedSender,
    time::{sleep, timeout},
};
use tonic::transport::Channel;
use tracing::warn;

use super::{
    relayed::Relay,
    tpm::{Attestation, attest},
    vendor::Vendor,
    vendor_bmc::VendorBmc,
    vendor_power::Power,
};

/// Directory of the hosts' fake machines, beside the file with the controller's address.
const MACHINES: &str = "fake-machines";
/// These directories are beside it too. While one has a file with a host's name, that host has that fault.
pub const FAULT_DIRECTORIES: [&str; 5] =
    ["failing-validation", "failing-wipe", "small-disk", "small-namespace", "mute-disk"];
/// Time limit for a call to the controller.
const CALL_TIMEOUT: Duration = Duration::from_secs(5);
/// Interval at which a host looks whether its self-test has ended.
const SELF_TEST_POLL: Duration = Duration::from_millis(20);

/// Identity of a booted host, and the controller that it reports to.
struct BootedAs {
    host: String,
    /// File with the address of the controller.
    controller_file: PathBuf,
    /// Interval at which it requests its task.
    poll: Duration,
    /// Whoever stands in for its TPM, if it has one.
    tpm: Option<UnboundedSender<Attestation>>,
}

impl VendorBmc {
    /// Puts a host behind this BMC. `boot_time` after each restart, it reports as `host`, a name or machine id, to the
    /// controller whose address is in `controller_file`, and asks for its task at the interval `poll`.
    pub fn attach_host(&self, host: String, controller_file: PathBuf, boot_time: Duration, poll: Duration) {
        self.attach(BootedAs { host, controller_file, poll, tpm: None }, boot_time);
    }

    /// Does the same as [`Self::attach_host`] for a host whose boots are measured. The receiver of `tpm` gives the evidence.
    pub fn attach_host_with_tpm(
        &self,
        host: String,
        controller_file: PathBuf,
        boot_time: Duration,
        poll: Duration,
        tpm: UnboundedSender<Attestation>,
    ) {
        self.attach(BootedAs { host, controller_file, poll, tpm: Some(tpm) }, boot_time);
    }

    fn attach(&self, booted: BootedAs, boot_time: Duration) {
        let vendor = Arc::clone(&self.vendor);
        let mut power = vendor.power.subscribe();
        tokio::spawn(async move {
            let mut changed = power.changed().await;
            while changed.is_ok() {
                let boots = *power.borrow_and_update();
                changed = tokio::select! {
                    biased;
                    changed = power.changed() => changed,
                    () = boot(&vendor, &booted, boot_time), if boots => power.changed().await,
                };
            }
        });
    }
}

/// Boots a host, which then reports to the controller until its tenant's system runs.
async fn boot(vendor: &Vendor, booted: &BootedAs, time: Duration) {
    sleep(time).await;
    while vendor.power_state() == Power::PoweringOn {
        sleep(SELF_TEST_POLL).await;
    }
    vendor.print("Simulated firmware: the self-test has passed");
    let mut host = BootedHost { vendor, booted, system: System::Firmware, discovered: None };
    loop {
        if !vendor.bmc_faults().silent {
            match host.look().await {
                Ok(Next::Again) => {}
                Ok(Next::TenantRuns) => return vendor.print("The system on the disk is up"),
                Err(error) => warn!("{}: {error:#}", booted.host),
            }
        }
        sleep(booted.poll).await;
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
    /// The discovery image, with the host's identity.
    Discovery(Image, MachineId),
    /// The site's image without an identity, on a host with an instance.
    Relayed { image: Image, has_reported: bool },
}

/// A booted host.
struct BootedHost<'a> {
    vendor: &'a Vendor,
    booted: &'a BootedAs,
    system: System,
    /// The machine on which the discovery image has run last.
    discovered: Option<FakeMachine>,
}

impl BootedHost<'_> {
    /// One turn of whatever runs on the host.
    async fn look(&mut self) -> Result<Next> {
        let address = controller_address(&self.booted.controller_file)?;
        let endpoint = Channel::from_shared(format!("http://{address}"))?.timeout(CALL_TIMEOUT);
        let channel = timeout(CALL_TIMEOUT, endpoint.connect()).await??;
        let name = HostRef { host: self.booted.host.clone() };
        let host = SiteClient::new(channel.clone()).get_host(name.clone()).await?.into_inner();
        let choice = match self.system {
            System::Discovery(..) => None,
            _ => SiteClient::new(channel.clone()).explain_host(name).await?.into_inner().boots,
        };
        let (target, mut relay) =
            (choice.as_ref().map(|choice| choice.target.as_str()), Relay::of(&host, channel.clone()));
        let forge = ForgeClient::new(channel);
        if matches!(self.system, System::Firmware) {
            let summary = host.summary.clone().unwrap_or_default();
            let id: MachineId = summary.machine_id.parse()?;
            match (target, &mut relay) {
                (Some("disk"), None) => return Ok(Next::TenantRuns),
                (Some("disk"), Some(relay)) => return relay.phone_home().await.map(|()| Next::TenantRuns),
                (Some("discovery" | "installer"), Some(relay)) => {
                    if relay.boots_image().await? {
                        let image = Image::installer(&self.machine(&host))?;
                        self.vendor.print("The site's image is up on the tenant's network");
                        self.system = System::Relayed { image, has_reported: false };
                    }
                    return Ok(Next::Again);
                }
                (Some("nothing"), Some(_)) if awaits_restart_for_tenant(&summary) => return Ok(Next::Again),
                // Without the boot service, or without `boots` in the rules, the site's own boot server goes by the state.
                _ if boots_tenant(&summary) => {
                    Call::Booted.send(forge, &id).await?;
                    return Ok(Next::TenantRuns);
                }
                _ => {
                    // A site that knows the disks accepts no report without them.
                    let reports_hardware = target == Some("discovery") || host.hardware.is_some();
                    let machine = self.machine(&host);
                    machine.set_fault(self.fault(&summary));
                    let image = Image::discovery(&machine, id.clone(), reports_hardware)?;
                    self.discovered = Some(machine);
                    self.vendor.print("The discovery image is up");
                    self.system = System::Discovery(image, id);
                }
            }
        }
        if let Some(machine) = &self.discovered {
            machine.set_fault(host.summary.as_ref().and_then(|summary| self.fault(summary)));
        }
        if self.system.work(&forge, relay, self.booted.tpm.as_ref(), target == Some("discovery")).await? {
            self.system = System::Firmware;
        }
        Ok(Next::Again)
    }

    /// Returns the fault that a file asks for. A failure lasts only for its own work, so that the host comes as far as that.
    fn fault(&self, host: &HostSummary) -> Option<Fault> {
        let [validation, wipe, small_disk, small_namespace, mute_disk] = FAULT_DIRECTORIES;
        let is_validated = host.purposes.iter().any(|purpose| purpose == "machine_validation");
        let failure = if is_validated { (validation, Fault::BrokenDrive) } else { (wipe, Fault::WornDrive) };
        let faults = [
            failure,
            (small_disk, Fault::SmallDrive),
            (small_namespace, Fault::SmallNamespace),
            (mute_disk, Fault::MuteDrive),
        ];
        let has_file = |directory| self.booted.controller_file.with_file_name(directory).join(&host.name).exists();
        faults.into_iter().find(|(directory, _)| has_file(*directory)).map(|(_, fault)| fault)
    }

    fn machine(&self, host: &HostDetail) -> FakeMachine {
        let (id, serial) = host.summary.as_ref().map_or(("", ""), |summary| (&summary.machine_id, &summary.serial));
        let directory = self.booted.controller_file.with_file_name(MACHINES).join(id);
        let machine = FakeMachine::new(directory, id, serial, &host.mac);
        if self.booted.tpm.is_none() {
            return machine;
        }
        // That TPM quotes no boot. The image's report of this is replaced with the stand-in's evidence.
        machine.with_fake_tpm()
    }
}

impl System {
    /// Carries out the requests of an image until it pauses or begins a step. Tells whether the host restarts.
    async fn work(
        &mut self,
        forge: &ForgeClient<Channel>,
        mut relay: Option<Relay>,
        tpm: Option<&UnboundedSender<Attestation>>,
        is_discovery: bool,
    ) -> Result<bool> {
        loop {
            match (&mut *self, &mut relay) {
                (Self::Discovery(image, id), _) => match image.go_on() {
                    Request::Controller(call, answer) => answer.send(call.send(forge.clone(), id).await)?,
                    Request::Attest(request, answer) => {
                        let response = match tpm {
                            Some(tpm) if request.step.is_some() => {
                                attest(tpm, id).await.map(|()| AttestBootResponse::default())
                            }
                            _ => forge.clone().attest_boot(request).await.map(tonic::Response::into_inner),
                        };
                        answer.send(response)?;
                    }
                    Request::Wipe => {}
                    other => return Ok(matches!(other, Request::Restart)),
                },
                (Self::Relayed { image, has_reported }, Some(relay)) => match image.go_on() {
                    Request::Relayed(report, answer) => {
                        *has_reported |= report.is_some();
                        answer.send(relay.send(report.map(|_| image.last_reported())).await)?;
                    }
                    // A simulated host can boot before the controller has recorded its restart, and then has to ask again.
                    Request::Pause if is_discovery && !*has_reported => {
                        return relay.boots_image().await.map(|_| false);
                    }
                    other => return Ok(matches!(other, Request::Restart)),
                },
                // A simulated host can boot before the release that restarted it is stored.
                _ => return Ok(true),
            }
        }
    }
}

/// True if a host with an instance waits in its firmware while the rules choose nothing for it to boot.
fn awaits_restart_for_tenant(host: &HostSummary) -> bool {
    host.purposes.iter().any(|purpose| matches!(purpose.as_str(), "handing_over" | "host_update" | "dpu_update"))
}

/// True if the host's state has it boot its tenant's system instead of the discovery image.
fn boots_tenant(host: &HostSummary) -> bool {
    host.purposes.iter().any(|purpose| matches!(purpose.as_str(), "handing_over" | "in_use"))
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
