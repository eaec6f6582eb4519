//! The rules of safety, checked after every step against what DPUs really forward.

use std::{collections::BTreeMap, fmt::Display};

use anyhow::{Result, bail, ensure};
use controller::store::{AddressPool, Vpc};

use crate::{machines::Config, site::Site};

/// Things of which each may have only one holder.
struct Holders<'a>(&'static str, BTreeMap<String, &'a str>);

impl<'a> Holders<'a> {
    fn of(what: &'static str) -> Self {
        Self(what, BTreeMap::new())
    }

    fn claim(&mut self, thing: impl Display, holder: &'a str) -> Result<()> {
        let thing = thing.to_string();
        match self.1.get(&thing) {
            Some(other) if *other != holder => bail!("{} {thing} is used by {other} and by {holder}", self.0),
            _ => drop(self.1.insert(thing, holder)),
        }
        Ok(())
    }
}

fn tenant_of(config: &Config) -> &str {
    let instance = config.instance.as_ref().and_then(|instance| instance.config.as_ref());
    instance.and_then(|config| config.tenant.as_ref()).map_or("", |tenant| &tenant.tenant_organization_id)
}

impl Site {
    /// A host that is given to a tenant has been cleaned since the last one.
    pub(crate) fn follow_instances(&mut self) -> Result<()> {
        for host in &mut self.hosts {
            let Some(instance) = self.truth.host(&host.id).and_then(|record| record.instance.as_ref()) else {
                continue;
            };
            let id = instance.id.to_string();
            if host.rented.as_ref().is_some_and(|(known, _)| *known == id) {
                continue;
            }
            if let Some(former) = &host.disk {
                bail!("{} is given to {} with data of {former}", host.name, instance.tenant);
            }
            host.rented = Some((id, self.machines.with(&host.bmc, |machine| machine.boots)));
        }
        Ok(())
    }

    /// Everything that must hold at any time.
    pub(crate) fn check(&self) -> Result<()> {
        self.nothing_is_used_twice()?;
        self.what_is_used_is_held()?;
        self.what_is_held_has_an_owner()?;
        self.no_dpu_is_a_stranger()?;
        self.quarantine_is_in_force()
    }

    /// What the DPUs forward: hosts of two tenants never meet, and no two use the same address or number.
    fn nothing_is_used_twice(&self) -> Result<()> {
        let (mut addresses, mut vnis) = (Holders::of("address"), Holders::of("VNI"));
        let (mut loopbacks, mut asns) = (Holders::of("loopback"), Holders::of("AS number"));
        for dpu in &self.dpus {
            if let Some(config) = &dpu.underlay {
                let loopback = config.managed_host_config.as_ref().map_or("", |managed| &managed.loopback_ip);
                loopbacks.claim(loopback, &dpu.name)?;
                if config.asn >= 4_200_000_000 {
                    asns.claim(config.asn, &dpu.name)?;
                }
            }
            for config in &dpu.runs {
                let instance = config.instance_id.as_ref().map_or("", |id| id.value.as_str());
                if let Some(admin) = config.admin_interface.as_ref().filter(|_| config.use_admin_network) {
                    addresses.claim(&admin.ip, &dpu.name)?;
                    vnis.claim(admin.vni, "the admin network")?;
                }
                let mut vlans = BTreeMap::new();
                for interface in &config.tenant_interfaces {
                    let tenant = tenant_of(config);
                    addresses.claim(&interface.ip, instance)?;
                    if let Some(loopback) = &interface.tenant_vrf_loopback_ip {
                        addresses.claim(loopback, instance)?;
                    }
                    for vni in [interface.vni, interface.vpc_vni].iter().chain(&interface.vpc_peer_vnis) {
                        vnis.claim(vni, tenant)?;
                    }
                    let vni = *vlans.entry(interface.vlan_id).or_insert(interface.vni);
                    ensure!(vni == interface.vni, "{} has VLAN {} for two segments", dpu.name, interface.vlan_id);
                }
            }
        }
        Ok(())
    }

    /// An address is released only after no DPU uses it.
    fn what_is_used_is_held(&self) -> Result<()> {
        for dpu in &self.dpus {
            for config in &dpu.runs {
                let Some(instance) = config.instance_id.as_ref().map(|id| id.value.as_str()) else { continue };
                for interface in &config.tenant_interfaces {
                    for vni in [interface.vni, interface.vpc_vni].iter().chain(&interface.vpc_peer_vnis) {
                        let of = |vpc: &&Vpc| vpc.vni == *vni || vpc.prefixes.iter().any(|segment| segment.vni == *vni);
                        let vpc = self.truth.vpcs.iter().find(of);
                        ensure!(
                            vpc.is_some_and(|vpc| vpc.tenant == tenant_of(config)),
                            "{} uses VNI {vni} of a VPC that {} does not have",
                            dpu.name,
                            tenant_of(config)
                        );
                    }
                    for used in [&interface.ip].into_iter().chain(&interface.tenant_vrf_loopback_ip) {
                        let held = self.truth.addresses.iter().find(|held| held.address.to_string() == *used);
                        let owner = held.map(|held| held.owner.as_str());
                        ensure!(
                            owner == Some(instance),
                            "{} uses {used} of instance {instance}, but it is held by {}",
                            dpu.name,
                            owner.unwrap_or("nobody")
                        );
                    }
                }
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
    fn no_dpu_is_a_stranger(&self) -> Result<()> {
        for record in &self.truth.hosts {
            let held = record.dpu_numbers.iter().find_map(|(dpu, numbers)| Some((dpu, numbers.held.as_ref()?)));
            ensure!(held.is_none(), "a DPU of {} is held for what the site gave it: {held:?}", record.host.name);
        }
        Ok(())
    }

    /// A DPU that runs the desired version of its host's network blocks a quarantined host, and no other one.
    fn quarantine_is_in_force(&self) -> Result<()> {
        for dpu in &self.dpus {
            let (Some(record), Some(config)) = (self.truth.host_of_dpu(&dpu.id), dpu.certain()) else { continue };
            let host = &record.host;
            if config.managed_host_config_version != host.desired_network_version.to_string() {
                continue;
            }
            let blocks = config.managed_host_config.as_ref().is_some_and(|managed| managed.quarantine_state.is_some());
            ensure!(
                blocks == host.quarantine.is_some(),
                "{} runs the desired version of {}, quarantined: {}, and blocks its traffic: {blocks}",
                dpu.name,
                host.name,
                host.quarantine.is_some()
            );
        }
        Ok(())
    }
}
