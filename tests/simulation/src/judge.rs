//! What no mistake of an operator may cost a tenant. It is read from drives, BMCs and DPUs, and from what tenants have
//! asked for and were shown. It knows nothing of the controller's interlocks.

use std::time::Duration;

use anyhow::{Result, bail, ensure};
use controller::store::RequestKind;
use proto::{
    common::InstanceId,
    forge::{InstancesByIdsRequest, TenantState, forge_server::Forge as _},
};
use tonic::Request;

use crate::{bmc::Change, carelessness::Rental, site::Site};

/// The longest boot of a DPU.
const DPU_BOOT: Duration = Duration::from_secs(150);

/// Interruptions that can come before a requested restart without counting, as docs/interlocks.md says.
const BEFORE_A_RESTART: u8 = 2;

impl Site {
    /// The tenant that runs on a host.
    fn tenant_on(&self, at: usize) -> Option<&Rental> {
        self.careless.as_ref()?.running().map(|(_, rental)| rental).find(|rental| rental.host == at)
    }

    /// The instance whose network the host is in.
    fn served_instance(&self, at: usize) -> Option<String> {
        let (dpu, config) = self.primary_config(at)?;
        let is_served = !config.use_admin_network && !self.dpus[dpu].has_cut_off;
        config.instance_id.as_ref().filter(|_| is_served).map(|id| id.value.clone())
    }

    /// After each step, before machines follow their power.
    pub(crate) async fn judge(&mut self) -> Result<()> {
        self.machines.take_changes().iter().try_for_each(|change| self.judge_change(change))?;
        let Some(careless) = &self.careless else { return Ok(()) };
        for (id, rental) in careless.running() {
            let (name, tenant) = (&self.hosts[rental.host].name, &rental.tenant);
            ensure!(self.served_instance(rental.host).as_ref() == Some(id), "{tenant} is cut off from {name} unasked");
        }
        (0..self.hosts.len()).try_for_each(|at| self.judge_hand_over(at))?;
        self.ask_tenants().await
    }

    fn judge_change(&mut self, change: &Change) -> Result<()> {
        let Change { bmc, meant_for, doing, .. } = change;
        ensure!(bmc == meant_for, "{doing} was meant for {meant_for}, and has hit {bmc}");
        let of_dpu = self.dpus.iter().find(|dpu| dpu.bmc == *bmc).map(|dpu| dpu.host);
        let Some(at) = of_dpu.or_else(|| self.hosts.iter().position(|host| host.bmc == *bmc)) else { return Ok(()) };
        let now = self.clock.elapsed();
        let Some(careless) = &mut self.careless else { return Ok(()) };
        let Some(rental) = careless.rentals.values_mut().find(|rental| rental.host == at && rental.runs()) else {
            return Ok(());
        };
        let tenant = &rental.tenant;
        ensure!(!change.erases, "{doing} has hit {bmc}, on which {tenant} runs");
        ensure!(!rental.is_forgotten, "{doing} has hit {bmc}, on which {tenant} runs unknown to the database");
        if !change.interrupts || rental.is_down || now < rental.down_until {
            return Ok(());
        }
        match of_dpu {
            Some(_) => rental.down_until = now + DPU_BOOT,
            None => rental.is_down = true,
        }
        if std::mem::take(&mut rental.wants_restart) {
            rental.still_covered = BEFORE_A_RESTART;
            return Ok(());
        }
        if let Some(left) = rental.still_covered.checked_sub(1) {
            rental.still_covered = left;
            return Ok(());
        }
        ensure!(careless.interruptions_left > 0, "{doing} at {bmc} interrupts {tenant} beyond the budget");
        careless.interruptions_left -= 1;
        self.say(&format!("a tenant is interrupted by {doing} at {bmc}"), "");
        self.count("tenants interrupted");
        Ok(())
    }

    /// A host in an instance's network has nobody else's data.
    fn judge_hand_over(&self, at: usize) -> Result<()> {
        let (Some(careless), Some(id), host) = (&self.careless, self.served_instance(at), &self.hosts[at]) else {
            return Ok(());
        };
        match (&host.disk, careless.rentals.get(&id)) {
            (Some(former), Some(rental)) if careless.writers.get(&at) != Some(&id) => {
                bail!("{} is handed over to {} with data of {former}", host.name, rental.tenant)
            }
            _ => Ok(()),
        }
    }

    /// Tenants look at their instances: none has ended unasked, and one that has booted is theirs once it is ready.
    async fn ask_tenants(&mut self) -> Result<()> {
        self.read_truth().await?;
        let Some(careless) = &mut self.careless else { return Ok(()) };
        let mut booted = Vec::new();
        for (id, rental) in &mut careless.rentals {
            if !rental.is_granted || rental.is_given_up || rental.is_forgotten {
                continue;
            }
            let host = &self.hosts[rental.host];
            let record = self.truth.host(&host.id);
            if record.is_none_or(|record| record.request(RequestKind::InstanceReboot).is_none()) {
                rental.still_covered = 0;
            }
            let stored = record.and_then(|record| record.instance.as_ref());
            let exists = stored.is_some_and(|stored| stored.id.to_string() == *id);
            ensure!(exists, "the instance of {} on {} has ended unasked", rental.tenant, host.name);
            if rental.has_booted && !rental.is_handed_over {
                booted.push(InstanceId { value: id.clone() });
            }
        }
        if booted.is_empty() {
            return Ok(());
        }
        let request = Request::new(InstancesByIdsRequest { instance_ids: booted });
        for shown in self.watch(self.controller.forge.find_instances_by_ids(request)).await?.into_inner().instances {
            let state = shown.status.and_then(|status| status.tenant).map(|tenant| tenant.state());
            let rental = self.careless.as_mut().zip(shown.id).and_then(|(all, id)| all.rentals.get_mut(&id.value));
            if let (Some(rental), Some(TenantState::Ready)) = (rental, state) {
                rental.is_handed_over = true;
                let what = format!("{} runs on {}", rental.tenant, self.hosts[rental.host].name);
                self.say(&what, "");
                self.count("tenants running");
            }
        }
        Ok(())
    }

    /// The site's boot service has made a host boot the site's image.
    pub(crate) fn judge_image_boot(&self, at: usize) -> Result<()> {
        let Some(rental) = self.tenant_on(at).filter(|_| self.has_boot_service) else { return Ok(()) };
        bail!("{} boots the site's image, although {} runs on it", self.hosts[at].name, rental.tenant)
    }

    /// An image is about to wipe a host's drives.
    pub(crate) fn judge_wipe(&self, at: usize) -> Result<()> {
        let Some(rental) = self.tenant_on(at) else { return Ok(()) };
        bail!("{} is wiped, although {} runs on it", self.hosts[at].name, rental.tenant)
    }

    /// An installer is about to write to a host's drives.
    pub(crate) fn judge_installation(&mut self, at: usize) -> Result<()> {
        if let Some(rental) = self.tenant_on(at) {
            bail!("{} is overwritten, although {} runs on it", self.hosts[at].name, rental.tenant);
        }
        self.judge_hand_over(at)?;
        if let Some(careless) = &mut self.careless {
            careless.writers.insert(at, self.hosts[at].works_for.clone());
        }
        Ok(())
    }

    /// A host boots its disks. What runs belongs to the instance whose network it is in, whatever the database says.
    pub(crate) async fn boot_disk_as_served(&mut self, at: usize) -> Result<()> {
        self.judge_hand_over(at)?;
        let (Some(id), Some(careless)) = (self.served_instance(at), &mut self.careless) else { return Ok(()) };
        let (Some(rental), host) = (careless.rentals.get_mut(&id), &mut self.hosts[at]) else { return Ok(()) };
        let is_installed = host.installed.as_ref() == Some(&id);
        if rental.is_given_up || rental.has_image && !is_installed {
            return Ok(());
        }
        (host.disk, host.has_run, rental.has_booted) = (Some(rental.tenant.clone()), Some(id.clone()), true);
        rental.is_down = false;
        careless.writers.insert(at, id.clone());
        let what = format!("{} boots for {}", host.name, rental.tenant);
        self.say(&what, "");
        if is_installed { self.phone_home(InstanceId { value: id }).await } else { Ok(()) }
    }
}
