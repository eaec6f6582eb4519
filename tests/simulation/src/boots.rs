//! What a host's firmware boots: what the controller's boot service says, or, on a site without it, what the rules do.

use std::net::IpAddr;

use anyhow::{Context as _, Result, ensure};
use proto::forge::relayed_boot_request::Resource;
use rules::BootTarget;

use crate::{config::Config, machines::System, site::Site};

/// The kernel argument of an image that has no identity, and the path at which a DPU has the script.
const RELAYED_IMAGE: &str = "rackgate.metadata=";
const ASK_DPU: &str = types::installer::SCRIPT_PATH;

impl Site {
    /// A host asks what to boot. Without an answer, it asks again at its next turn.
    pub(crate) async fn boot(&mut self, at: usize) -> Result<()> {
        if !self.machines.with(&self.hosts[at].bmc, |machine| machine.can_boot()) {
            return Ok(());
        }
        let boots = self.hosts[at].boots;
        let system = if self.has_boot_service { self.ask_boot_service(at).await? } else { self.ask_rules(at).await? };
        if !self.is_same_boot(at, boots) || system == System::None {
            return Ok(());
        }
        (self.hosts[at].system, self.hosts[at].image) = (system, None);
        // The next restart can come before the year's next look at this host.
        if let Some(board) = self.machines.with(&self.hosts[at].bmc, |machine| machine.board.clone()) {
            self.world.firmware.note_stages(&board, true);
        }
        if system == System::Tenant {
            return if self.careless.is_some() { self.boot_disk_as_served(at).await } else { self.boot_disk(at).await };
        }
        self.judge_image_boot(at);
        self.say(&format!("{} boots the site's image", self.hosts[at].name), "");
        self.run_system(at).await
    }

    /// Whether a host was not restarted while others came between.
    pub(crate) fn is_same_boot(&self, at: usize, boots: u32) -> bool {
        let host = &self.hosts[at];
        host.boots == boots && self.machines.with(&host.bmc, |machine| machine.on && machine.boots == boots)
    }

    /// The primary DPU of a host, and the configuration that it has acknowledged or is about to run.
    pub(crate) fn primary_config(&self, at: usize) -> Option<(usize, Config)> {
        let primary = self.specs[at].dpus.first()?.machine_id.as_ref()?;
        let place = self.dpus.iter().position(|dpu| dpu.id.as_str() == primary.id && !dpu.is_plain)?;
        Some((place, self.dpus[place].given.first()?.clone()))
    }

    /// The site's own boot server follows the rules, or the host's state if they do not say what it boots.
    async fn ask_rules(&mut self, at: usize) -> Result<System> {
        self.read_truth().await?;
        let Some(record) = self.truth.host(&self.hosts[at].id) else { return Ok(System::None) };
        if !self.setup.packs[0].declares_boots() {
            let is_kept = record.instance.as_ref().is_some_and(|instance| instance.deletion_requested_at.is_none());
            return Ok(match record.life.state.as_str() {
                "Assigned/WaitingForRebootToReady" if is_kept => System::None,
                "Assigned/Ready" | "Assigned/Failed" if is_kept => System::Tenant,
                state if is_kept && state.starts_with("Assigned/NetworkConfigUpdate") => System::Tenant,
                _ => System::Discovery,
            });
        }
        Ok(match self.controller.site.operations().queries().boots(record).map(|choice| choice.target) {
            None => System::None,
            Some(BootTarget::Discovery) => System::Discovery,
            Some(BootTarget::Installer | BootTarget::Disk) => System::Tenant,
        })
    }

    /// iPXE asks from the address that the primary DPU gives it, and follows the script.
    async fn ask_boot_service(&mut self, at: usize) -> Result<System> {
        let Some((_, config)) = self.primary_config(at) else { return Ok(System::None) };
        let port =
            if config.use_admin_network { config.admin_interface.as_ref() } else { config.tenant_interfaces.first() };
        let Some(port) = port else { return Ok(System::None) };
        let from: IpAddr = port.ip.parse().context("a host's address")?;
        let ops = self.controller.site.operations();
        let Ok(script) = self.call(async move { ops.boot_script_by_address(from).await }).await? else {
            return Ok(System::None);
        };
        let host = &self.hosts[at];
        if let Some((_, identity)) = script.text.split_once("rackgate.machine_id=") {
            ensure!(identity.starts_with(host.id.as_str()), "{} gets the identity of another host", host.name);
            ensure!(config.use_admin_network, "{} gets its identity on a tenant's network", host.name);
            self.keep_token(at, &script.text);
            return Ok(System::Discovery);
        }
        if script.target == Some(BootTarget::Disk) {
            return Ok(System::Tenant);
        }
        let text = if script.text.contains(ASK_DPU) {
            self.relay(at, Resource::Script, Vec::new()).await?.unwrap_or_default()
        } else {
            script.text
        };
        Ok(if text.contains(RELAYED_IMAGE) { System::Relayed } else { System::None })
    }

    /// What is on the disks runs, and has to be that of the tenant who has the host.
    async fn boot_disk(&mut self, at: usize) -> Result<()> {
        self.read_truth().await?;
        let host = &mut self.hosts[at];
        let Some(instance) = self.truth.host(&host.id).and_then(|record| record.instance.clone()) else {
            return Ok(());
        };
        let (id, name) = (instance.id.to_string(), host.name.clone());
        let is_installed = host.installed.as_ref() == Some(&id);
        if instance.image().is_some() && !is_installed {
            return Ok(());
        }
        host.disk = Some(instance.tenant.clone());
        host.has_run = Some(id);
        self.say(&format!("{name} boots for {}", instance.tenant), "");
        if is_installed { self.phone_home(instance.id.into()).await } else { Ok(()) }
    }
}
