//! Gives tenants the public addresses back that a restored database has lost.
//!
//! **Invariant.** An address that a DPU has reported for a tenant is that tenant's until somebody deletes it. Its DNS names
//! and other people's firewalls still name it after the DPU is accepted.
//!
//! Such an address is an ordinary one without a name: its name is the address itself, which no tenant can choose.

use std::net::Ipv4Addr;

use fleet::{Holding, Instance, PublicAddress, SiteCache, network::public_dpu};
use proto::MachineId;
use store::{Author, StoreError};
use types::Timestamp;

use crate::{
    change::ChangeContext,
    ops::{context::Operations, error::OpError},
};

/// Returns true for an address that a DPU has reported, and that nobody has named since.
pub(super) fn is_unnamed(public: &PublicAddress) -> bool {
    public.name == public.address.to_string()
}

impl Operations {
    /// Stores the public addresses that a fenced or unknown DPU has just reported, unless they have an owner.
    pub(in crate::ops) async fn keep_reported_addresses(&self, dpu: &MachineId) -> Result<(), StoreError> {
        let Some((tenant, addresses)) = self.addresses_to_keep(dpu) else { return Ok(()) };
        let author = Author::controller(format!("DPU {dpu} routes it"));
        let (mut tx, cache) = ChangeContext::new(&self.store, None).begin_alone().await?;
        let Some(mut holdings) = tx.with_holdings(|table| table.of(dpu).cloned()) else { return Ok(()) };
        let known = cache.public_addresses.all();
        let mut added = Vec::new();
        let kept_before = holdings.kept_addresses.len();
        for address in addresses {
            match known.iter().find(|public| public.address == address) {
                // An operator has to take it from the tenant of the backup first.
                Some(public) if !public.tenant.eq_ignore_ascii_case(&tenant) => continue,
                Some(_) => {}
                None => {
                    let public = PublicAddress::new(address, tenant.clone(), address.to_string(), Timestamp::now());
                    tx.add_public_address(&public).await?;
                    added.push(public.name);
                }
            }
            holdings.kept_addresses.insert(address);
        }
        if holdings.kept_addresses.len() == kept_before {
            return Ok(());
        }
        if !added.is_empty() {
            tx.set_author(Some(&author));
            tx.describe_for(&tenant, format!("gave public address {} back to {tenant}", added.join(", ")));
        }
        tx.put_holdings(dpu, Some(&holdings)).await?;
        tx.commit().await?;
        self.store.remember_holdings(dpu, Some(holdings));
        Ok(())
    }

    /// Returns the DPU's tenant, with those of its addresses that the site has yet to keep. A DPU's word makes no address
    /// outside the pools a public one.
    fn addresses_to_keep(&self, dpu: &MachineId) -> Option<(String, Vec<Ipv4Addr>)> {
        let view = self.rollouts.fleet.view()?;
        let is_in_pool = |address: &Ipv4Addr| {
            let mut configs = view.target.iter().chain([&view.active]);
            configs.any(|config| config.servers.public_pools.pool_of(*address).is_some())
        };
        self.store.with_holdings(|table| {
            let holdings = table.of(dpu)?;
            let reported = holdings.enforced.as_ref()?.public_addresses.difference(&holdings.kept_addresses);
            let addresses = Vec::from_iter(reported.copied().filter(is_in_pool).take(PublicAddress::MAX_OF_INSTANCE));
            if addresses.is_empty() { None } else { Some((holdings.tenant.clone()?, addresses)) }
        })
    }

    /// Returns a sentence for each address that an operator has to name, or to take from the tenant of the backup.
    pub(in crate::ops) fn address_steps(&self, cache: &SiteCache) -> Vec<String> {
        let mut steps = Vec::new();
        if !cache.public_addresses.all().is_empty() {
            steps.push(
                "a public address that was taken after the backup and is not attached is known to no DPU, and is free \
                 again: tell your tenants"
                    .to_owned(),
            );
        }
        for public in cache.public_addresses.all() {
            let PublicAddress { address, tenant, .. } = &*public;
            if let Some(user) = self.other_tenant_of(&public) {
                steps.push(format!(
                    "public address {address} belongs to {tenant} in the backup, but a DPU routes it for {user}. Before \
                     you accept either DPU, run `sitectl public-address detach {address}` and `sitectl public-address \
                     delete {address}`, and {user} gets it back"
                ));
            } else if is_unnamed(&public) && public.instance.is_none() {
                // A backup that was made after an earlier restore can have such an address already.
                let is_in_backup = Some(public.created_at) < self.store.last_restored_at();
                let when = if is_in_backup { "before an earlier restore" } else { "after the backup" };
                steps.push(format!(
                    "{tenant} has taken public address {address} {when}, and keeps it. Name it with `sitectl \
                     public-address create NAME --tenant {tenant}`, and attach it again"
                ));
            }
        }
        steps
    }

    /// Refuses, for a paused site, an attachment that the instance's own DPU does not have already.
    pub(super) fn check_routed_today(
        &self,
        cache: &SiteCache,
        public: &PublicAddress,
        server: &Instance,
    ) -> Result<(), OpError> {
        let is_routed = cache.host(&server.host).is_some_and(|record| {
            let Some(dpu) = public_dpu(&record) else { return false };
            let serves_it = record.observations.get(&dpu.id).is_some_and(|seen| seen.instance == Some(server.id));
            let today = self.store.with_holdings(|table| table.of(&dpu.id)?.enforced.clone());
            serves_it && today.is_some_and(|today| today.public_addresses.contains(&public.address))
        });
        if is_routed {
            return Ok(());
        }
        Err(OpError::FailedPrecondition(
            "the site is paused: until `sitectl resume`, an address goes only to the instance whose DPU routes it today"
                .to_owned(),
        ))
    }

    /// Returns the tenant for whom a DPU routes an address that the database has as another's.
    pub(super) fn other_tenant_of(&self, public: &PublicAddress) -> Option<String> {
        self.store.with_holdings(|table| {
            let dpu = table.foreign_holders(Holding::Address(public.address.into()), &public.tenant).next()?;
            table.of(dpu)?.tenant.clone()
        })
    }
}
