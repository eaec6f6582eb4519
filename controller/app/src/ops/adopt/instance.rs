//! Stores a reported instance with its addresses.

use std::{collections::BTreeSet, net::Ipv4Addr};

use fleet::{
    Address, AddressPool, Holding, Instance, InstanceInterface, PublicAddress, Vpc, network::desired_interfaces,
};
use proto::forge;

use super::adoption::{Adoption, refusal};
use crate::ops::{caller::Caller, error::OpError, fields::check_metadata, instances::config::check_config};

impl Adoption<'_> {
    /// `vpcs` are those of the reported ports. Both versions are new, so the DPUs have to confirm the instance.
    pub(super) async fn store_instance(
        &mut self,
        caller: &Caller,
        vpcs: &[Vpc],
        own_group: Option<String>,
    ) -> Result<Instance, OpError> {
        let reported = self.reported;
        if let Some(other) = self.tx.instance(reported.id).await? {
            let host = self.tx.host_record(&other.host).await?.host.name;
            return Err(refusal(format!("{host} has an instance with the same id")));
        }
        check_config(&reported.config)?;
        let mut config = forge::InstanceConfig { network_security_group_id: own_group, ..reported.config.clone() };
        if reported.lacks_image {
            self.lost
                .push("its image or iPXE script and its system disk, which a reinstallation has to name".to_owned());
            self.tx.put_finding(&reported.host, &fleet::SYSTEM_DISK_LOST.finding(&true, self.now)).await?;
            if let Some(os) = &mut config.os
                && std::mem::take(&mut os.run_provisioning_instructions_on_every_boot)
            {
                self.lost.push("its installation at every boot".to_owned());
            }
        }
        let instance = Instance {
            id: reported.id,
            host: reported.host.clone(),
            tenant: reported.tenant.clone(),
            instance_type_id: reported.instance_type_id.clone(),
            config,
            metadata: check_metadata(reported.metadata.clone())?,
            config_version: reported.config_version.next(self.now.micros()),
            desired_instance_version: reported.network_version.next(self.now.micros()),
            interfaces: self.interfaces(vpcs).await?,
            network_update: None,
            services: None,
            created_at: reported.created_at,
            deletion_requested_at: None,
            // A system calls home only once, and that call is lost.
            phone_home_at: Some(self.now),
        };
        self.claim_addresses().await?;
        self.tx.add_instance(&instance).await?;
        self.tx.store_instance(&instance, instance.config_version, instance.desired_instance_version).await?;
        self.attach_public_addresses(caller).await?;
        Ok(self.tx.instance(instance.id).await?.unwrap_or(instance))
    }

    /// The config passes the admission of any other instance. The DPUs say what was allocated for it.
    async fn interfaces(&mut self, vpcs: &[Vpc]) -> Result<Vec<InstanceInterface>, OpError> {
        let reported = self.reported;
        let record = self.tx.host_record(&reported.host).await?;
        let wishes = reported.config.network.clone().unwrap_or_default();
        let admitted = desired_interfaces(self.network, &wishes, vpcs, &reported.tenant, &record)
            .map_err(|faults| refusal(Vec::from_iter(faults.iter().map(ToString::to_string)).join("; ")))?;
        let mut interfaces = Vec::new();
        for ((wish, port), vpc) in admitted.into_iter().zip(&reported.ports).zip(vpcs) {
            let uuid = port.wire.internal_uuid.as_ref().and_then(|uuid| uuid.value.parse().ok());
            interfaces.push(InstanceInterface {
                dpu_position: port.dpu_position,
                function: port.function,
                vpc: vpc.id,
                prefix: port.prefix_id,
                address: port.address,
                ipv6: port.ipv6,
                vrf_loopback: port.vrf_loopback,
                in_added_segment: vpc.prefixes.iter().any(|it| it.id == port.prefix_id && it.name.is_some()),
                vlan: u16::try_from(port.wire.vlan_id).ok(),
                anycast_prefixes: wish.anycast_prefixes,
                internal_uuid: uuid.ok_or_else(|| refusal("an interface has no id"))?,
                device: wish.device,
                device_instance: wish.device_instance,
            });
        }
        Ok(interfaces)
    }

    async fn claim_addresses(&mut self) -> Result<(), OpError> {
        let reported = self.reported;
        for address in BTreeSet::from_iter(reported.addresses()) {
            if let Some(dpu) = self.other_holder(Holding::Address(address)).await? {
                return Err(refusal(format!("DPU {dpu} uses its address {address} too")));
            }
            if let Some(held) = self.tx.address(address).await? {
                let owner = match held.owner.parse() {
                    Ok(id) => self.tx.instance(id).await?,
                    Err(_) => None,
                };
                let host = owner.and_then(|instance| self.cache.host(&instance.host));
                return Err(refusal(format!(
                    "the backup has its address {address} for {}. If that instance has ended, delete it, quarantine {}, accept \
                     the DPUs there, resume with `--force`, and adopt once it is gone. Then clear that quarantine",
                    held.owner,
                    host.as_ref().map_or("its host", |record| &record.host.name)
                )));
            }
            let is_loopback = reported.ports.iter().any(|port| port.vrf_loopback == Some(address));
            let pool = if is_loopback { AddressPool::VrfLoopback } else { AddressPool::Instance };
            let owner = reported.id.to_string();
            self.tx.claim_address(&Address { address, pool, owner, since: self.now, forgotten_at: None }).await?;
        }
        let own = reported.ports.iter().flat_map(|port| [Some(port.address), port.ipv6]).flatten();
        self.steps.push(format!("keeps {}", Vec::from_iter(own.map(|address| address.to_string())).join(", ")));
        Ok(())
    }

    /// The site has already given each reported address back to its tenant, unless the backup has another owner for it.
    async fn attach_public_addresses(&mut self, caller: &Caller) -> Result<(), OpError> {
        let reported = self.reported;
        let known = self.cache.public_addresses.all();
        for text in reported.ports.iter().flat_map(|port| &port.wire.public_addresses) {
            let address: Ipv4Addr = text.parse().map_err(|_| refusal("a public address cannot be read"))?;
            let Some(public) = known.iter().find(|public| public.address == address) else {
                return Err(refusal(format!("its public address {address} is in no pool: repeat that rollout")));
            };
            if public.tenant != reported.tenant {
                return Err(refusal(format!(
                    "the backup has its public address {address} for {}: detach and delete it, and wait a minute",
                    public.tenant
                )));
            }
            if let Some(dpu) = self.other_holder(Holding::Address(address.into())).await? {
                return Err(refusal(format!("DPU {dpu} routes its public address {address} too")));
            }
            let mut public = PublicAddress::clone(public);
            // This transaction may have ended the instance that had it.
            if let Some(former) = public.instance
                && self.tx.instance(former).await?.is_none()
            {
                public.instance = None;
            }
            self.tx.move_public_address(&public, Some(reported.id), &caller.to_string(), self.now).await?;
            self.steps.push(format!("attaches the public address {address}"));
            if public.name == address.to_string() {
                self.lost.push(format!("the name of the public address {address}"));
            }
        }
        self.name_addresses_behind_quarantine();
        Ok(())
    }

    /// A quarantine routes no public address, so the DPUs know only those from before it. The tenant may have moved them since.
    fn name_addresses_behind_quarantine(&mut self) {
        let reported = self.reported;
        let routed = BTreeSet::from_iter(reported.ports.iter().flat_map(|port| &port.wire.public_addresses));
        for (dpu, _) in &reported.dpus {
            let known =
                self.tx.with_holdings(|table| Some(table.of(&dpu.id)?.enforced.as_ref()?.public_addresses.clone()));
            for address in known.into_iter().flatten().filter(|address| !routed.contains(&address.to_string())) {
                self.lost.push(format!("whether the public address {address} was attached, so attach it again if so"));
            }
        }
    }
}
