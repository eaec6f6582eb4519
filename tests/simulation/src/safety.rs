//! The rules of safety, checked after every step against what DPUs really forward. The database has to account for all
//! that it has given to DPUs. What they have from a lost one is judged in `isolation`, like everything that they forward.

use std::{collections::BTreeMap, fmt::Display, net::IpAddr};

use anyhow::{Result, bail, ensure};
use controller::store::{AddressPool, Vpc};

use crate::{
    machines::Dpu,
    site::Site,
    tenants::{QUOTAS, TENANTS},
    violation::Check,
};

/// Things of which each may have only one holder.
struct Holders<'a, T>(&'static str, BTreeMap<T, &'a str>);

impl<'a, T: Ord + Display + Copy> Holders<'a, T> {
    fn of(what: &'static str) -> Self {
        Self(what, BTreeMap::new())
    }

    fn claim(&mut self, things: impl IntoIterator<Item = T>, holder: &'a str) -> Result<()> {
        for thing in things {
            let first = *self.1.entry(thing).or_insert(holder);
            ensure!(first == holder, "{} {thing} is used by {first} and by {holder}", self.0);
        }
        Ok(())
    }
}

impl Site {
    /// A host that is given to a tenant has been wiped since its last tenant, or its previous owner.
    pub(crate) fn follow_instances(&mut self) -> Result<()> {
        for at in 0..self.hosts.len() {
            let host = &mut self.hosts[at];
            let Some(instance) = self.truth.host(&host.id).and_then(|record| record.instance.as_ref()) else {
                continue;
            };
            let id = instance.id.to_string();
            if host.rented.as_ref().is_some_and(|(known, _)| *known == id) {
                continue;
            }
            // A careless run is judged at the hand-over, which comes later.
            if let Some(former) = host.disk.as_ref().filter(|_| self.careless.is_none()) {
                bail!("{} is given to {} with data of {former}", host.name, instance.tenant);
            }
            host.rented = Some((id.clone(), self.machines.with(&host.bmc, |machine| machine.boots)));
            self.tenants.insert(id, instance.tenant.clone());
        }
        Ok(())
    }

    /// Everything that must hold at any time.
    pub(crate) fn check(&self) -> Result<()> {
        self.judge_tenant_ports();
        self.judge_dpu_numbers();
        self.ports_are_in_their_tenants_vpcs();
        self.what_is_cut_off_stays_so();
        self.quarantine_is_in_effect();
        self.nothing_is_used_twice()?;
        self.every_dpu_is_known()?;
        self.no_quota_is_exceeded()?;
        self.what_is_held_has_an_owner()
    }

    /// The DPUs that have their configuration from the present database.
    fn configured_dpus(&self) -> impl Iterator<Item = &Dpu> {
        self.dpus.iter().enumerate().filter(|(at, _)| !self.is_inherited(*at)).map(|(_, dpu)| dpu)
    }

    fn no_quota_is_exceeded(&self) -> Result<()> {
        for (tenant, quota) in TENANTS.into_iter().zip(QUOTAS).filter(|_| self.careless.is_none()) {
            let instances = self.truth.hosts.iter().flat_map(|record| &record.instance);
            let has = instances.filter(|one| one.tenant == tenant && one.deletion_requested_at.is_none()).count();
            ensure!(has <= quota as usize, "{tenant} has {has} hosts, and a quota of {quota}");
        }
        Ok(())
    }

    /// An address that a DPU uses is held by the DPU, or by an instance that it was told to serve. So an address is
    /// released only after no DPU uses it.
    fn judge_holder(&self, dpu: &Dpu, address: IpAddr) {
        let held = self.truth.addresses.iter().find(|held| held.address == address);
        let owner = held.map_or("nobody", |held| &held.owner);
        if owner != dpu.id.as_str() && !dpu.may_serve(owner) {
            self.violation_on(dpu.host, Check::Isolation, &format!("{} uses {address}, held by {owner}", dpu.name));
        }
    }

    fn nothing_is_used_twice(&self) -> Result<()> {
        let mut vnis = Holders::of("VNI");
        let mut vlans = Holders::of("VLAN");
        for dpu in self.configured_dpus() {
            dpu.hbn.leases.iter().for_each(|address| self.judge_holder(dpu, *address));
            for plane in dpu.hbn.planes() {
                let loopbacks = plane.ports.iter().filter_map(|port| port.vrf_loopback).chain(plane.loopback);
                for address in loopbacks.chain(plane.addresses()) {
                    self.judge_holder(dpu, address);
                }
                let mut own: Vec<u32> = plane.ports.iter().filter_map(|port| port.vlan).collect();
                own.sort_unstable();
                ensure!(own.windows(2).all(|two| two[0] != two[1]), "{} has two ports in a VLAN: {own:?}", dpu.name);
            }
        }
        for vpc in &self.truth.vpcs {
            vnis.claim(vpc.prefixes.iter().map(|segment| segment.vni).chain([vpc.vni]), &vpc.name)?;
            vlans.claim(vpc.prefixes.iter().filter_map(|segment| segment.vlan), &vpc.name)?;
        }
        Ok(())
    }

    fn ports_are_in_their_tenants_vpcs(&self) {
        for opened in self.tenant_ports().iter().filter(|opened| !self.is_inherited(opened.dpu)) {
            let dpu = &self.dpus[opened.dpu];
            for vni in &opened.port.vnis {
                let has = |vpc: &&Vpc| vpc.vni == *vni || vpc.prefixes.iter().any(|segment| segment.vni == *vni);
                if self.truth.vpcs.iter().find(has).is_none_or(|vpc| vpc.tenant != opened.tenant) {
                    let text = format!("{} uses VNI {vni} of a VPC that {} does not have", dpu.name, opened.tenant);
                    self.violation_on(dpu.host, Check::Isolation, &text);
                }
            }
        }
    }

    /// No address is lost: its owner exists, or an operator can release it.
    fn what_is_held_has_an_owner(&self) -> Result<()> {
        for held in self.truth.addresses.iter().filter(|held| held.forgotten_at.is_none()) {
            let mut instances = self.truth.hosts.iter().filter_map(|record| record.instance.as_ref());
            let mut dpus = self.truth.hosts.iter().flat_map(|record| &record.dpus);
            let owned = match held.pool {
                AddressPool::Instance | AddressPool::VrfLoopback => instances.any(|instance| {
                    let update = instance.network_update.iter().flat_map(|update| &update.interfaces);
                    instance.id.to_string() == held.owner
                        && instance.interfaces.iter().chain(update).any(|interface| interface.uses(held.address))
                }),
                AddressPool::Loopback | AddressPool::Admin | AddressPool::InterceptVtep => {
                    dpus.any(|dpu| dpu.id.as_str() == held.owner)
                }
            };
            ensure!(owned, "{} is held by {}, which does not use it", held.address, held.owner);
        }
        Ok(())
    }

    /// The site does not take a configuration of its own for another database's.
    fn every_dpu_is_known(&self) -> Result<()> {
        for dpu in self.configured_dpus().filter(|dpu| !self.is_quarantined_after_restore(dpu.host)) {
            let held = self.truth.host_of_dpu(&dpu.id).and_then(|record| record.numbers_of(&dpu.id).held);
            ensure!(held.is_none(), "{} is held for what the site gave it: {held:?}", dpu.name);
        }
        Ok(())
    }

    /// Only the site lets a host in again, not a restart of its DPU.
    fn what_is_cut_off_stays_so(&self) {
        for dpu in self.dpus.iter().filter(|dpu| dpu.has_cut_off && !dpu.hbn.has_no_ports()) {
            let text = format!("{} had cut its host off, and lets it out again unasked", dpu.name);
            self.violation_on(dpu.host, Check::Isolation, &text);
        }
    }

    /// Once the controller has a DPU's acknowledgement of a quarantine, the DPU blocks its host.
    fn quarantine_is_in_effect(&self) {
        for dpu in self.configured_dpus() {
            let Some(record) = self.truth.host_of_dpu(&dpu.id) else { continue };
            let (host, seen) = (&record.host, record.observations.get(&dpu.id));
            let is_confirmed =
                seen.and_then(|seen| seen.observed_network_version) == Some(host.desired_network_version);
            if host.quarantine.is_some() && is_confirmed && !dpu.hbn.planes().all(|plane| plane.blocks()) {
                let text = format!("{} has confirmed the quarantine of {}, but lets it out", dpu.name, host.name);
                self.violation_on(dpu.host, Check::Isolation, &text);
            }
        }
    }
}
