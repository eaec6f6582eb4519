//! Gives public addresses to tenants, and takes them back.

use std::{
    collections::HashSet,
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
};

use fleet::{Holding, PublicAddress, SiteCache, TenantName, network::PublicPools};
use proto::tenants;
use store::{StoreError, Tx};
use traffic::limits::MAX_LABEL;
use types::Timestamp;

use super::{lookup::find_address, recovery::is_unnamed, view::Viewer};
use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::{DetailedError, field_error, invalid_field},
    error::OpError,
    fields::required_tenant,
    reason::Reason,
    tenants::accounts::check_tenant_exists,
};

impl Operations {
    /// Gives a tenant a public address within its quota. One that it has got back after a restore comes first.
    pub async fn create_public_address(
        &self,
        caller: &Caller,
        request: &tenants::CreatePublicAddressRequest,
    ) -> Result<tenants::PublicAddress, DetailedError> {
        caller.require(Permission::ManageBelongings)?;
        let tenant = required_tenant("tenant", caller.tenant_for("tenant", &request.tenant)?)?;
        let name = &request.name;
        check_address_name(name)?;
        let is_repair = self.repairs_paused_site(caller)?;
        let (mut tx, cache) = self.changes(caller)?.begin_alone().await?;
        check_tenant_exists(&cache, caller, &tenant)?;
        let servers = self.rollouts.servers();
        let pool = chosen_pool(&servers.public_pools, &request.pool)?;
        let owned = cache.public_addresses.get(tenant.as_str());
        check_name_is_free(&owned, name)?;
        let waits_for_name = |public: &&Arc<PublicAddress>| {
            is_unnamed(public)
                && public.instance.is_none()
                && servers.public_pools.pool_of(public.address) == Some(pool)
        };
        if let Some(unnamed) = owned.iter().find(waits_for_name) {
            let mut public = PublicAddress::clone(unnamed);
            public.name.clone_from(name);
            tx.rename_public_address(&public).await?;
            tx.describe_for(tenant.as_str(), format!("named public address {} ({name}) of {tenant}", public.address));
            tx.commit().await?;
            return Ok(Viewer::new(self, &cache, caller).show(&public));
        }
        if is_repair {
            return Err(StoreError::Paused.into());
        }
        check_quota(&cache, &tenant, owned.len())?;
        let freed = tx.freed_public_addresses().await?;
        let Some(address) = self.free_public_address(&tx, &cache, &servers.public_pools, pool, &tenant, &freed) else {
            let why = format!("`{pool}` has no free address: ask an operator");
            return Err(field_error(OpError::Exhausted, "pool", why).because(Reason::LimitReached));
        };
        let public = PublicAddress::new(address, tenant.to_string(), name.clone(), Timestamp::now());
        tx.add_public_address(&public).await?;
        tx.describe_for(tenant.as_str(), format!("created public address {address} ({name}) of {tenant}"));
        tx.commit().await?;
        Ok(Viewer::new(self, &cache, caller).show(&public))
    }

    /// Takes back an address that is not attached. No other tenant gets it while a DPU may still route it.
    pub async fn delete_public_address(
        &self,
        caller: &Caller,
        request: &tenants::PublicAddressRef,
    ) -> Result<(), DetailedError> {
        caller.require(Permission::ManageBelongings)?;
        let is_repair = self.repairs_paused_site(caller)?;
        let (mut tx, cache) = self.changes(caller)?.begin_alone().await?;
        let public = find_address(&cache, caller, &request.tenant, &request.name)?;
        if is_repair && self.other_tenant_of(&public).is_none() {
            return Err(StoreError::Paused.into());
        }
        let PublicAddress { address, name, tenant, .. } = &public;
        if public.instance.is_some() {
            let why = format!("public address `{name}` is attached to an instance: detach it first");
            return Err(OpError::FailedPrecondition(why).because(Reason::InUse).into());
        }
        tx.remove_public_address(&public).await?;
        tx.describe_for(tenant, format!("deleted public address {address} ({name}) of {tenant}"));
        Ok(tx.commit().await?)
    }

    /// Chooses an address that no other tenant's DPU may route, and that an open rollout keeps. The `freed` ones
    /// come last, because DNS records and other people's firewalls may still name them.
    fn free_public_address(
        &self,
        tx: &Tx,
        cache: &SiteCache,
        pools: &PublicPools,
        pool: &str,
        tenant: &TenantName,
        freed: &[Ipv4Addr],
    ) -> Option<Ipv4Addr> {
        let mut taken: HashSet<Ipv4Addr> = cache.public_addresses.all().iter().map(|public| public.address).collect();
        let mut held_for_tenant = Vec::new();
        for route in cache.former_routes.all() {
            if tenant.is(&route.tenant) {
                held_for_tenant.push(route.address);
            } else {
                taken.insert(route.address);
            }
        }
        tx.with_holdings(|table| {
            for holding in table.all() {
                let Holding::Address(IpAddr::V4(address)) = holding else { continue };
                let is_tenants =
                    |dpu| table.of(dpu).is_some_and(|holdings| holdings.tenant.as_deref() == Some(tenant.as_str()));
                if table.holders(holding).all(is_tenants) {
                    held_for_tenant.push(address);
                } else {
                    taken.insert(address);
                }
            }
        });
        let target = self.rollouts.fleet.view().and_then(|view| view.target.clone());
        let future_pools = target.as_ref().map_or(pools, |target| &target.servers.public_pools);
        let is_free = |address: &Ipv4Addr| !taken.contains(address) && future_pools.pool_of(*address).is_some();

        // These come first, so that a tenant with a silent DPU cannot use up the pool, and gets back what a restore has lost.
        held_for_tenant.retain(|address| pools.pool_of(*address) == Some(pool));
        if let Some(address) = held_for_tenant.into_iter().find(is_free) {
            return Some(address);
        }
        // The first free addresses are the likeliest to have been given out by a database that is lost.
        let used_before: HashSet<&Ipv4Addr> = freed.iter().collect();
        let mut unused = pools.addresses(pool).filter(|address| is_free(address) && !used_before.contains(address));
        let unused = if tx.may_have_lost_numbers() { unused.next_back() } else { unused.next() };
        unused.or_else(|| pools.addresses_among(pool, freed).find(is_free))
    }
}

fn check_address_name(name: &str) -> Result<(), DetailedError> {
    let is_plain = name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'));
    if name.is_empty() || name.len() > MAX_LABEL || !is_plain {
        return Err(invalid_field(
            "name",
            format_args!("must have 1 to {MAX_LABEL} lower-case letters, digits and `-`"),
        ));
    }
    Ok(())
}

/// Refuses a name that the tenant has used.
fn check_name_is_free(owned: &[Arc<PublicAddress>], name: &str) -> Result<(), DetailedError> {
    if owned.iter().any(|public| public.name == name) {
        let why = format!("there is a public address `{name}` already");
        return Err(field_error(OpError::AlreadyExists, "name", why).because(Reason::NameTaken));
    }
    Ok(())
}

/// Refuses one more address if the tenant has all that its quota allows.
fn check_quota(cache: &SiteCache, tenant: &TenantName, owned: usize) -> Result<(), DetailedError> {
    let quota = cache.tenants.get(tenant.as_str()).pop().map_or(0, |tenant| tenant.public_address_quota);
    if owned >= quota as usize {
        let why = format!(
            "tenant `{tenant}` may have {quota} public addresses, and has {owned}: an operator sets that quota"
        );
        return Err(OpError::Exhausted(why).because(Reason::QuotaExceeded).into());
    }
    Ok(())
}

/// Returns the pool that a request names, or else the site's only one.
fn chosen_pool<'a>(pools: &'a PublicPools, named: &'a str) -> Result<&'a str, DetailedError> {
    let names = pools.names();
    match names.as_slice() {
        [] => Err(OpError::FailedPrecondition("the site has no pool of public addresses".to_owned()).into()),
        [only] if named.is_empty() => Ok(*only),
        _ if names.contains(&named) => Ok(named),
        _ if named.is_empty() => Err(invalid_field("pool", format_args!("name one of {}", names.join(", ")))),
        _ => {
            let why = format!("the site has only {}", names.join(", "));
            Err(invalid_field("pool", why).because(Reason::UnknownName))
        }
    }
}
