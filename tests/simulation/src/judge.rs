//! What no mistake of an operator may cost a tenant. It is read from drives, BMCs and DPUs, and from what tenants have
//! asked for and were shown. It knows nothing of the controller's interlocks.

use std::{collections::BTreeMap, time::Duration};

use anyhow::{Result, ensure};
use controller::store::RequestKind;
use proto::{
    common::InstanceId,
    forge::{InstancesByIdsRequest, TenantState, forge_server::Forge as _},
};
use tonic::Request;

use crate::{bmc::Change, carelessness::Rental, site::Site, violation::Check};

/// The longest boot of a DPU.
const DPU_BOOT: Duration = Duration::from_secs(150);

/// Interruptions that can come before a requested restart without counting, as docs/reference/details-operation.md says.
const BEFORE_A_RESTART: u8 = 2;

impl Site {
    /// The tenant that runs on a host.
    fn tenant_on(&self, at: usize) -> Option<&Rental> {
        self.careless.as_ref()?.running().map(|(_, rental)| rental).find(|rental| rental.host == at)
    }

    /// The instance whose network the host is in.
    pub(crate) fn served_instance(&self, at: usize) -> Option<String> {
        let (dpu, config) = self.primary_config(at)?;
        let is_served = !config.use_admin_network && !self.dpus[dpu].has_cut_off;
        config.instance_id.as_ref().filter(|_| is_served).map(|id| id.value.clone())
    }

    /// A fenced DPU gets an operator's quarantine with the network of the backup, and keeps it until it is accepted, or has
    /// applied the configuration of its adoption.
    pub(crate) fn is_quarantined_after_restore(&self, at: usize) -> bool {
        let Some((_, config)) = self.primary_config(at) else { return false };
        let managed = config.managed_host_config.as_ref();
        let is_quarantined = managed.is_some_and(|managed| managed.quarantine_state.is_some());
        let is_asked_for = self.world.tenants.quarantined.contains(&at)
            || !self.fenced_dpus(at).is_empty()
            || self.is_adopted_in_quarantine(at);
        is_quarantined && is_asked_for && self.world.recovery.replacements > 0
    }

    /// Returns true while a host's DPU still runs the quarantine that it had when an operator asked for the adoption.
    pub(crate) fn is_adopted_in_quarantine(&self, at: usize) -> bool {
        let Some((_, config)) = self.primary_config(at) else { return false };
        self.world.recovery.quarantines_at_adoption.contains(&(at, config.managed_host_config_version.clone()))
    }

    /// After each step, before machines follow their power.
    pub(crate) async fn judge(&mut self) -> Result<()> {
        self.machines.take_changes().iter().try_for_each(|change| self.judge_change(change))?;
        self.follow_inherited_dpus();
        self.judge_admin_network();
        let Some(careless) = &self.careless else { return Ok(()) };
        for (id, rental) in careless.running() {
            if self.served_instance(rental.host).as_ref() != Some(id) && !self.is_quarantined_after_restore(rental.host)
            {
                self.harm(rental.host, "is cut off from its network");
            }
        }
        (0..self.hosts.len()).for_each(|at| self.judge_hand_over(at));
        self.ask_tenants().await
    }

    /// Reports what happens to a host, if a tenant runs on it.
    pub(crate) fn harm(&self, at: usize, what: &str) {
        if let Some(rental) = self.tenant_on(at) {
            let text = format!("{} {what}, although {} runs on it", self.hosts[at].name, rental.tenant);
            self.violation_on(at, Check::Harm, &text);
        }
    }

    fn judge_change(&mut self, change: &Change) -> Result<()> {
        let Change { bmc, meant_for, doing, .. } = change;
        ensure!(bmc == meant_for, "{doing} was meant for {meant_for}, and has hit {bmc}");
        let of_dpu = self.dpus.iter().find(|dpu| dpu.bmc == *bmc).map(|dpu| dpu.host);
        let Some(at) = of_dpu.or_else(|| self.hosts.iter().position(|host| host.bmc == *bmc)) else { return Ok(()) };
        if change.erases {
            self.harm(at, &format!("is erased by {doing} at {bmc}"));
        }
        if self.tenant_on(at).is_some_and(|rental| rental.is_forgotten) {
            self.harm(at, &format!("is changed by {doing} at {bmc} while the database lacks its instance"));
        }
        let now = self.clock.elapsed();
        let Some(careless) = &mut self.careless else { return Ok(()) };
        let Some(rental) = careless.rentals.values_mut().find(|rental| rental.host == at && rental.runs()) else {
            return Ok(());
        };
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
        if !careless.spend_interruption(now) {
            self.harm(at, &format!("is interrupted beyond the budget by {doing} at {bmc}"));
        } else if self.forbids_interruptions() {
            self.harm(at, &format!("is interrupted unasked, against a proof, by {doing} at {bmc}"));
        }
        self.say(&format!("a tenant is interrupted by {doing} at {bmc}"), "");
        self.count("tenants interrupted");
        Ok(())
    }

    /// True if a proof has promised that the rules need no budget. A search applies its mistakes despite the proof.
    fn forbids_interruptions(&self) -> bool {
        let rules = self.controller.rules.current();
        let has_exemption = rules.sources().values().any(|text| text.contains(".may_interrupt("));
        self.setup.year.is_some() && !self.world.rule_edits.has_run_unproved_pack && !has_exemption
    }

    /// A host in an instance's network has nobody else's data. An instance that has ended gets nothing from a host that
    /// runs only the site's image, and no instance gets anything through a quarantine.
    fn judge_hand_over(&self, at: usize) {
        let host = &self.hosts[at];
        if let Some(careless) = &self.careless
            && let Some(former) = &host.disk
            && let Some(id) = self.served_instance(at)
            && careless.writers.get(&at) != Some(&id)
            && let Some(rental) = careless.rentals.get(&id)
            && (!rental.is_given_up || self.running_system(at).is_some())
            && !self
                .dpus
                .iter()
                .filter(|dpu| dpu.host == at)
                .flat_map(|dpu| dpu.hbn.planes())
                .all(|plane| plane.blocks())
        {
            let text = format!("{} is handed over to {} with data of {former}", host.name, rental.tenant);
            self.violation_on(at, Check::Wipe, &text);
        }
    }

    /// Tenants look at their instances: none has ended unasked, and one that has booted is theirs once it is ready.
    async fn ask_tenants(&mut self) -> Result<()> {
        self.read_truth().await?;
        let Some(careless) = &mut self.careless else { return Ok(()) };
        let mut booted = BTreeMap::new();
        let mut ended = BTreeMap::new();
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
            if !exists {
                rental.is_given_up = true;
                ended.insert(
                    rental.host,
                    format!("the instance of {} on {} has ended unasked", rental.tenant, host.name),
                );
            } else if rental.has_booted && !rental.is_handed_over {
                booted.insert(rental.host, InstanceId { value: id.clone() });
            }
        }
        for (at, text) in ended {
            self.violation_on(at, Check::Harm, &text);
        }
        for id in booted.into_values() {
            self.take_over_if_ready(id).await?;
        }
        Ok(())
    }

    async fn take_over_if_ready(&mut self, id: InstanceId) -> Result<()> {
        let request = Request::new(InstancesByIdsRequest { instance_ids: vec![id] });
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
    pub(crate) fn judge_image_boot(&self, at: usize) {
        if self.has_boot_service {
            self.harm(at, "boots the site's image");
        }
    }

    /// An installer is about to write to a host's drives.
    pub(crate) fn judge_installation(&mut self, at: usize) {
        self.harm(at, "is overwritten");
        self.judge_hand_over(at);
        if let Some(careless) = &mut self.careless {
            careless.writers.insert(at, self.hosts[at].works_for.clone());
        }
    }

    /// An image is about to wipe a host's drives. That hits no tenant, nor a host that was taken over and has had none.
    pub(crate) fn judge_wipe(&self, at: usize) {
        self.harm(at, "is wiped");
        let host = &self.hosts[at];
        if let Some(record) = self.truth.host(&host.id)
            && let Some(instance) = &record.instance
        {
            let id = instance.id.to_string();
            let rental = self.careless.as_ref().and_then(|careless| careless.rentals.get(&id));
            // An instance can wait for a wipe, on the admin network and before its first boot.
            let has_had_host = !record.host.use_admin_network || host.has_run == Some(id);
            if has_had_host && rental.is_none_or(|rental| !rental.is_given_up) {
                self.violation_on(at, Check::Harm, &format!("{} is wiped while it has a tenant", host.name));
            }
        }
        // An operator can have a free host erased: by a rule (docs/interlocks.md, "What interlocks do not catch"), or by
        // accepting its DPU (docs/recovery.md).
        let may_be_by_rule = self.setup.has_own_rules || self.has_edited_rules() || self.is_misled(at);
        let is_ordered = may_be_by_rule || self.world.recovery.accepted_hosts.contains(&at);
        if !host.is_new && host.rented.is_none() && !is_ordered {
            self.violation_on(at, Check::Harm, &format!("{} was taken over, and is wiped", host.name));
        }
    }

    /// A host boots its disks. What runs belongs to the instance whose network it is in, whatever the database says.
    pub(crate) async fn boot_disk_as_served(&mut self, at: usize) -> Result<()> {
        self.judge_hand_over(at);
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
