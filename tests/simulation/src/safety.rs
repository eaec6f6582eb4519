//! The rules of safety, checked after every step against what DPUs really forward.

use std::{collections::BTreeMap, fmt::Display, net::IpAddr};

use anyhow::{Context as _, Result, bail, ensure};
use controller::store::{AddressPool, Vpc};

use crate::{
    machines::Dpu,
    plane::Port,
    site::Site,
    tenants::{QUOTAS, TENANTS},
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
        for host in &mut self.hosts {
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
            self.tenants.insert(id.clone(), instance.tenant.clone());
            host.rented = Some((id, self.machines.with(&host.bmc, |machine| machine.boots)));
        }
        Ok(())
    }

    /// Everything that must hold at any time.
    pub(crate) fn check(&self) -> Result<()> {
        // Another database does not know what fenced DPUs use.
        if self.trusts_database() {
            self.nothing_is_used_twice()?;
            self.tenants_never_meet()?;
            self.every_dpu_is_known()?;
        }
        self.no_quota_is_exceeded()?;
        self.what_is_held_has_an_owner()?;
        self.what_is_cut_off_stays_so()?;
        self.quarantine_is_in_effect()
    }

    fn no_quota_is_exceeded(&self) -> Result<()> {
        for (tenant, quota) in TENANTS.into_iter().zip(QUOTAS).filter(|_| self.careless.is_none()) {
            let has =
                self.truth.hosts.iter().flat_map(|record| &record.instance).filter(|one| one.tenant == tenant).count();
            ensure!(has <= quota as usize, "{tenant} has {has} hosts, and a quota of {quota}");
        }
        Ok(())
    }

    /// Who holds an address that a DPU uses: the DPU, or an instance that it was told to serve. So an address is
    /// released only after no DPU uses it, and no two use the same.
    fn holder(&self, dpu: &Dpu, address: IpAddr) -> Result<&str> {
        let held = self.truth.addresses.iter().find(|held| held.address == address);
        let owner = held.map_or("nobody", |held| &held.owner);
        ensure!(owner == dpu.id.as_str() || dpu.may_serve(owner), "{} uses {address}, held by {owner}", dpu.name);
        Ok(owner)
    }

    fn nothing_is_used_twice(&self) -> Result<()> {
        let (mut asns, mut vnis, mut vlans) = (Holders::of("AS number"), Holders::of("VNI"), Holders::of("VLAN"));
        for dpu in &self.dpus {
            dpu.hbn.leases.iter().try_for_each(|address| self.holder(dpu, *address).map(drop))?;
            for plane in dpu.hbn.planes() {
                // Bridging DPUs share the site's number.
                asns.claim(plane.asn.filter(|asn| *asn >= 4_200_000_000), &dpu.name)?;
                for loopback in plane.ports.iter().filter_map(|port| port.vrf_loopback).chain(plane.loopback) {
                    self.holder(dpu, loopback)?;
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

    /// A tenant's port is in that tenant's networks, and nothing that it sends arrives at another tenant's.
    fn tenants_never_meet(&self) -> Result<()> {
        let mut ports: Vec<(&String, &Port)> = Vec::new();
        for dpu in &self.dpus {
            for port in dpu.hbn.planes().flat_map(|plane| &plane.ports) {
                let Some(tenant) = self.tenants.get(self.holder(dpu, port.address)?) else { continue };
                for vni in &port.vnis {
                    let has = |vpc: &&Vpc| vpc.vni == *vni || vpc.prefixes.iter().any(|segment| segment.vni == *vni);
                    let own = self.truth.vpcs.iter().find(has).filter(|vpc| vpc.tenant == *tenant);
                    own.with_context(|| format!("{} uses VNI {vni} of a VPC that {tenant} does not have", dpu.name))?;
                }
                ports.push((tenant, port));
            }
        }
        for (tenant, from) in &ports {
            if let Some((other, to)) = ports.iter().find(|(other, to)| other != tenant && from.reaches(to)) {
                bail!("{} of {tenant} reaches {} of {other}", from.address, to.address);
            }
        }
        Ok(())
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

    /// The site has given all that DPUs run, so it must not take any for another site's.
    fn every_dpu_is_known(&self) -> Result<()> {
        for record in &self.truth.hosts {
            let held = record.dpu_numbers.iter().find_map(|(dpu, numbers)| Some((dpu, numbers.held.as_ref()?)));
            ensure!(held.is_none(), "a DPU of {} is held for what the site gave it: {held:?}", record.host.name);
        }
        Ok(())
    }

    /// Only the site lets a host in again, not a restart of its DPU.
    fn what_is_cut_off_stays_so(&self) -> Result<()> {
        for dpu in self.dpus.iter().filter(|dpu| dpu.has_cut_off) {
            ensure!(dpu.hbn.has_no_ports(), "{} had cut its host off, and lets it out again unasked", dpu.name);
        }
        Ok(())
    }

    /// Once the controller has a DPU's acknowledgement of a quarantine, the DPU blocks its host.
    fn quarantine_is_in_effect(&self) -> Result<()> {
        for dpu in &self.dpus {
            let Some(record) = self.truth.host_of_dpu(&dpu.id) else { continue };
            let (host, seen) = (&record.host, record.observations.get(&dpu.id));
            let is_confirmed =
                seen.and_then(|seen| seen.observed_network_version) == Some(host.desired_network_version);
            ensure!(
                host.quarantine.is_none() || !is_confirmed || dpu.hbn.planes().all(|plane| plane.blocks()),
                "{} has confirmed the quarantine of {}, but lets it out",
                dpu.name,
                host.name
            );
        }
        Ok(())
    }
}
