//! Creates, changes and lists tenants, and keeps them to their quotas and blocks.

use std::collections::{BTreeMap, HashMap};

use fleet::{
    Instance, SiteCache, Tenant, Used,
    network::{Claim, Claims, Holder},
};
use ipnet::IpNet;
use proto::tenants;
use store::Tx;
use types::Timestamp;

use super::capacity::{count_for_quota, hosts_of, type_of};
use crate::{
    first_few::first_few,
    ops::{
        caller::{Caller, Permission},
        claims::OwnClaims,
        context::Operations,
        detailed_error::{DetailedError, field_error, invalid_field},
        error::OpError,
        fields::{check_name, check_version_of_change, required_text},
        paging::Page,
        reason::Reason,
        tenant_name::{ScopedName, TenantName},
    },
};

/// Limit for the blocks of a tenant, and for the types in its quota.
const MAX_ENTRIES: usize = 64;
/// A change of one public address reads all of its tenant's again.
const MAX_PUBLIC_ADDRESSES: u32 = 4_096;

impl Operations {
    /// Creates a tenant.
    pub async fn create_tenant_detailed(
        &self,
        caller: &Caller,
        request: tenants::CreateTenantRequest,
    ) -> Result<tenants::Tenant, DetailedError> {
        caller.require(Permission::Operate)?;
        check_name("name", &request.name)?;
        if request.name.trim() != request.name || request.name.contains(ScopedName::SEPARATOR) {
            return Err(invalid_field("name", "must have no `@`, and no space at an end"));
        }
        let site = self.store.cached().await?;
        let mut tenant = Tenant::new(request.name, Timestamp::now());
        // A paused site needs the tenant of an instance that is to be adopted.
        let mut tx = self.begin_even_if_paused(caller).await?;
        if tx.tenant(&tenant.name).await?.is_some() {
            let error =
                field_error(OpError::AlreadyExists, "name", format!("there is a tenant `{}` already", tenant.name));
            return Err(error.because(Reason::NameTaken));
        }
        set_quota(&mut tenant, request.quota)?;
        tenant.routing_profile = self.known_profile(&request.routing_profile)?;
        set_public_address_quota(&mut tenant, request.public_address_quota)?;
        let of_site = self.own_claims(&mut tx, &site).await?;
        add_blocks(&mut tx, &of_site, &mut tenant, "blocks", &request.blocks).await?;
        tx.put_tenant(&tenant).await?;
        tx.describe(format!("created tenant {}", describe(&tenant)));
        tx.commit().await?;
        Ok(view(&site, &tenant))
    }

    /// Changes what a request names of a tenant. It keeps the hosts and VPCs that it has.
    pub async fn update_tenant_detailed(
        &self,
        caller: &Caller,
        request: tenants::UpdateTenantRequest,
    ) -> Result<tenants::Tenant, DetailedError> {
        caller.require(Permission::Operate)?;
        let site = self.store.cached().await?;
        let mut tx = self.begin(caller).await?;
        let mut tenant = stored_tenant(&mut tx, &request.tenant).await?;
        let before = tenant.clone();
        if let Some(name) = &request.routing_profile {
            tenant.routing_profile = self.known_profile(name)?;
        }
        let of_site = self.own_claims(&mut tx, &site).await?;
        let edited = edit_tenant(&mut tx, &of_site, &mut tenant, &request).await;
        // An outdated version can be why the edit has failed, so it is reported first.
        let is_change = edited.is_err() || tenant != before;
        check_version_of_change(&request.version, tenant.version, is_change)?;
        edited?;
        if is_change {
            tenant.version = tenant.version.next(Timestamp::now().micros());
            tx.put_tenant(&tenant).await?;
        }
        tx.describe_for(&tenant.name, format!("changed tenant {}", describe(&tenant)));
        tx.commit_if_changed().await?;
        Ok(view(&site, &tenant))
    }

    /// Deletes a tenant that has nothing but images, keys, expired tokens and ended reservations.
    pub async fn delete_tenant_detailed(&self, caller: &Caller, name: &str) -> Result<(), DetailedError> {
        caller.require(Permission::Operate)?;
        self.store.check_pause()?;
        let (tx, site) = self.changes(caller)?.begin_alone().await?;
        let mut tx = tx.with_error::<OpError>();
        stored_tenant(&mut tx, name).await?;
        let obstacles = belongings(&site, name);
        if !obstacles.is_empty() {
            let what = obstacles.join(", ");
            return Err(OpError::FailedPrecondition(format!("tenant `{name}` still has {what}"))
                .because(Reason::InUse)
                .into());
        }
        for expired in site.api_tokens.all().iter().filter(|token| token.tenant.as_deref() == Some(name)) {
            tx.delete_api_token(expired).await?;
        }
        for ended in site.reservations.all().iter().filter(|reservation| reservation.tenant == name) {
            self.close_reserved_usage(&mut tx, ended, Timestamp::now()).await?;
            tx.remove_reservation(&ended.name).await?;
        }
        tx.remove_tenant(name).await?;
        tx.describe(format!("deleted tenant {name}"));
        Ok(tx.commit().await?)
    }

    /// Returns the routing profile that a request names, or `None` for the site's default.
    fn known_profile(&self, name: &str) -> Result<Option<String>, DetailedError> {
        if name.is_empty() {
            return Ok(None);
        }
        if !self.active_network()?.routed.as_ref().is_some_and(|routed| routed.profiles.contains_key(name)) {
            return Err(invalid_field("routing_profile", "is not in `network.fnn.routing_profiles` of the site file"));
        }
        Ok(Some(name.to_owned()))
    }

    /// One tenant.
    pub async fn tenant(&self, caller: &Caller, name: &str) -> Result<tenants::Tenant, OpError> {
        caller.require(Permission::ReadBelongings)?;
        let site = self.store.cached().await?;
        let tenant = site.tenants.get(name).pop().filter(|_| caller.sees(name)).ok_or_else(|| missing(name))?;
        Ok(view(&site, &tenant))
    }

    /// A page of the tenants, by name.
    pub async fn tenants_detailed(
        &self,
        caller: &Caller,
        request: &tenants::ListTenantsRequest,
    ) -> Result<tenants::Tenants, DetailedError> {
        caller.require(Permission::ReadBelongings)?;
        let site = self.store.cached().await?;
        let all = caller.tenant().map_or_else(|| site.tenants.all(), |own| site.tenants.get(own));
        let page = Page::new("tenants", &request.page_token, request.page_size);
        let (page, next_page_token) = page.pick(all, |tenant| tenant.name.clone())?;
        let mut tenants = Vec::new();
        for tenant in page {
            tokio::task::consume_budget().await;
            tenants.push(view(&site, &tenant));
        }
        Ok(tenants::Tenants { tenants, next_page_token })
    }

    /// The warning for a request that will create the tenant that it names.
    #[must_use]
    pub fn new_tenant_warning(&self, caller: &Caller, name: &str) -> Option<String> {
        let is_new = !name.is_empty() && caller.tenant().is_none() && self.cached_now()?.tenants.get(name).is_empty();
        is_new.then(|| format!("`{}` is a new tenant, without a quota", name.escape_default()))
    }

    /// The warning for blocks in which the site's usual kind of VPC would be refused.
    #[must_use]
    pub fn block_warning(&self, blocks: &[String]) -> Option<String> {
        let (site, mut blocks) =
            (self.active_network().ok()?, blocks.iter().filter_map(|text| parse_block("", text).ok()));
        let block = blocks.find(|block| site.exposes(site.virtualization, *block))?;
        Some(format!("VPCs in {block} are refused until `network.site_fabric_prefixes` in the site file contains it"))
    }

    /// The tenant that something new is for. An unknown one is created, unless the site forbids that.
    pub(in crate::ops) async fn admit_tenant(
        &self,
        tx: &mut Tx,
        caller: &Caller,
        name: &str,
    ) -> Result<Tenant, OpError> {
        if let Some(known) = tx.tenant(name).await? {
            return Ok(known);
        }
        // A certificate must not bring a deleted tenant back without its quota.
        if self.settings.tenants_must_exist || caller.tenant().is_some() {
            return Err(missing(name).because(Reason::UnknownTenant));
        }
        let tenant = Tenant::new(name, Timestamp::now());
        tx.put_tenant(&tenant).await?;
        Ok(tenant)
    }

    /// Refuses instances that `tx` has added, if their tenant now has more of their type than it may.
    pub(in crate::ops) async fn check_quotas(
        &self,
        tx: &mut Tx,
        caller: &Caller,
        added: impl Iterator<Item = &Instance>,
    ) -> Result<(), DetailedError> {
        let mut counts = BTreeMap::<_, usize>::new();
        added.for_each(|one| *counts.entry((one.tenant.as_str(), type_of(one))).or_default() += 1);
        for ((name, instance_type), count) in counts {
            let tenant = match tx.committed_tenant(name).await? {
                Some(tenant) => tenant,
                None => self.admit_tenant(tx, caller, name).await?,
            };
            if tenant.limit(instance_type).is_some() {
                let all = tx.instances_using(Used::Tenant(name)).await?;
                let has = count_for_quota(all.iter(), instance_type, self.settings.max_unfinished_releases());
                check_quota(&tenant, instance_type, has.saturating_sub(count), count)
                    .map_err(|refusal| refusal.about("instance_type_id"))?;
            }
        }
        Ok(())
    }
}

/// Refuses `more` hosts of a type for a tenant that `has` some.
pub(in crate::ops) fn check_quota(
    tenant: &Tenant,
    instance_type: &str,
    has: usize,
    more: usize,
) -> Result<(), OpError> {
    let Some(limit) = tenant.limit(instance_type).filter(|limit| has + more > *limit as usize) else { return Ok(()) };
    let name = &tenant.name;
    let why =
        format!("tenant `{name}` may have {limit} hosts of type `{instance_type}`, has {has}, and asks for {more}");
    Err(OpError::Exhausted(why).because(Reason::QuotaExceeded))
}

/// Refuses prefixes of a tenant's VPC in another's block and, if the caller is bound to the tenant, outside its own.
pub(in crate::ops) async fn check_blocks(
    tx: &mut Tx,
    caller: &Caller,
    tenant: &TenantName,
    vpc: &Holder,
    prefixes: &[IpNet],
) -> Result<(), DetailedError> {
    if caller.tenant().is_some() {
        let blocks = stored_tenant(tx, tenant.as_str()).await?.blocks;
        let outside = prefixes.iter().find(|prefix| !blocks.iter().any(|block| block.contains(*prefix)));
        return outside
            .map_or(Ok(()), |it| Err(invalid_field("prefixes", format!("{it} is outside the tenant's blocks"))));
    }
    let blocks: Claims = tx.tenants().await?.iter().flat_map(Tenant::claims).collect();
    for prefix in prefixes {
        if let Some(rival) = blocks.rival_of(&Claim::new(*prefix, vpc.clone())) {
            return Err(taken("prefixes", *prefix, rival));
        }
    }
    Ok(())
}

/// Returns the error for a prefix that has another holder.
fn taken(field: &str, prefix: IpNet, rival: &Claim) -> DetailedError {
    let with = match &rival.holder {
        Holder::Vpc { name, tenant, .. } => format!("VPC `{name}` of tenant `{tenant}`"),
        _ => rival.as_obstacle(),
    };
    field_error(OpError::AlreadyExists, field, format!("{prefix} overlaps with {with}"))
}

/// A tenant that has to exist.
pub(in crate::ops) async fn stored_tenant(tx: &mut Tx, name: &str) -> Result<Tenant, DetailedError> {
    required_text("tenant", name)?;
    let Some(tenant) = tx.tenant(name).await? else { return Err(missing(name).into()) };
    Ok(tenant)
}

/// Refuses a name in a request that is no tenant's. For a caller that is bound to a tenant, others have nothing anyway.
pub(in crate::ops) fn check_tenant_exists(site: &SiteCache, caller: &Caller, name: &TenantName) -> Result<(), OpError> {
    let is_unknown = caller.tenant().is_none() && site.tenants.get(name.as_str()).is_empty();
    if is_unknown { Err(missing(name.as_str()).because(Reason::UnknownTenant)) } else { Ok(()) }
}

fn missing(name: &str) -> OpError {
    OpError::NotFound(format!("there is no tenant `{}`", name.escape_default()))
}

fn set_quota(tenant: &mut Tenant, quota: HashMap<String, u32>) -> Result<(), DetailedError> {
    quota.keys().try_for_each(|instance_type| required_text("quota", instance_type).map(drop))?;
    tenant.quota.extend(quota);
    if tenant.quota.len() > MAX_ENTRIES {
        return Err(invalid_field("quota", format_args!("more than {MAX_ENTRIES} types")));
    }
    Ok(())
}

fn set_public_address_quota(tenant: &mut Tenant, quota: u32) -> Result<(), DetailedError> {
    if quota > MAX_PUBLIC_ADDRESSES {
        return Err(invalid_field("public_address_quota", format_args!("more than {MAX_PUBLIC_ADDRESSES}")));
    }
    tenant.public_address_quota = quota;
    Ok(())
}

fn parse_block(field: &str, text: &str) -> Result<IpNet, DetailedError> {
    let block = types::Prefix::with_host_bits(text).map_err(|error| invalid_field(field, error.about(text)))?;
    if block.trunc() == block {
        Ok(block)
    } else {
        Err(invalid_field(field, format!("{block} has bits beyond its length")))
    }
}

async fn add_blocks(
    tx: &mut Tx,
    of_site: &OwnClaims<'_>,
    tenant: &mut Tenant,
    field: &str,
    texts: &[String],
) -> Result<(), DetailedError> {
    if texts.is_empty() {
        return Ok(());
    }
    if tenant.blocks.len() + texts.len() > MAX_ENTRIES {
        return Err(invalid_field(field, format_args!("more than {MAX_ENTRIES} blocks")));
    }
    let mut others = tx.tenants().await?;
    others.retain(|other| other.name != tenant.name);
    let mut blocks: Claims = others.iter().flat_map(Tenant::claims).chain(tenant.claims()).collect();
    let vpcs: Claims = tx.vpcs().await?.iter().flat_map(|vpc| vpc.claims(0)).collect();
    for text in texts {
        let block = parse_block(field, text)?;
        if tenant.blocks.contains(&block) {
            continue;
        }
        let wanted = Claim::new(block, Holder::Block { tenant: tenant.name.clone() });
        let of_tenants = blocks.rival_of(&wanted).or_else(|| vpcs.rival_of(&wanted));
        if let Some(rival) = of_tenants.cloned().or_else(|| of_site.rival_of(&wanted)) {
            return Err(taken(field, block, &rival));
        }
        blocks.insert(wanted);
        tenant.blocks.push(block);
    }
    Ok(())
}

/// Applies a request to `tenant`, and stores nothing.
async fn edit_tenant(
    tx: &mut Tx,
    of_site: &OwnClaims<'_>,
    tenant: &mut Tenant,
    request: &tenants::UpdateTenantRequest,
) -> Result<(), DetailedError> {
    if request.clear_quota {
        tenant.quota.clear();
    }
    set_quota(tenant, request.quota.clone())?;
    if let Some(quota) = request.public_address_quota {
        set_public_address_quota(tenant, quota)?;
    }
    for text in &request.remove_blocks {
        let block = parse_block("remove_blocks", text)?;
        let place = tenant.blocks.iter().position(|own| *own == block);
        tenant
            .blocks
            .remove(place.ok_or_else(|| invalid_field("remove_blocks", format!("the tenant has no {block}")))?);
    }
    add_blocks(tx, of_site, tenant, "add_blocks", &request.add_blocks).await
}

/// Names what keeps a tenant from being deleted, with one entry for each kind that it has.
fn belongings(site: &SiteCache, name: &str) -> Vec<String> {
    const MAX_NAMED: usize = 3;
    let hosts = hosts_of(site, &TenantName::new(name));
    let mut tokens = site.api_tokens.all();
    tokens.retain(|token| !token.has_expired(Timestamp::now()));
    let partitions = site.partitions.all();
    let services = site.services.all();
    let networks = site.networks();
    let instances = hosts.iter().filter_map(|host| host.instance.as_ref()).map(|one| format!("instance {}", one.id));
    let vpcs = networks.vpcs().filter(|one| one.tenant == name).map(|one| format!("VPC `{}`", one.name));
    let groups = networks.groups().filter(|one| one.tenant == name).map(|one| format!("security group `{}`", one.name));
    let partitions = partitions.iter().filter(|one| one.tenant == name).map(|one| format!("partition {}", one.id));
    let services = services.iter().filter(|one| one.tenant == name).map(|one| format!("service `{}`", one.name));
    let tokens =
        tokens.iter().filter(|one| one.tenant.as_deref() == Some(name)).map(|one| format!("token `{}`", one.name));
    let addresses = site.public_addresses.get(name).into_iter().map(|one| format!("public address `{}`", one.name));
    let mut reservations = site.reservations.all();
    reservations.retain(|one| one.tenant == name && !one.has_ended(Timestamp::now()));
    let reservations = reservations.iter().map(|one| format!("reservation `{}`", one.name));
    let kinds = [
        first_few(instances, MAX_NAMED),
        first_few(addresses, MAX_NAMED),
        first_few(vpcs, MAX_NAMED),
        first_few(groups, MAX_NAMED),
        first_few(partitions, MAX_NAMED),
        first_few(services, MAX_NAMED),
        first_few(tokens, MAX_NAMED),
        first_few(reservations, MAX_NAMED),
    ];
    kinds.into_iter().flatten().collect()
}

fn describe(tenant: &Tenant) -> String {
    let quota = tenant.quota.iter().map(|(instance_type, count)| format!(", {count} × {instance_type}"));
    let blocks = tenant.blocks.iter().map(|block| format!(", {block}"));
    let addresses = match tenant.public_address_quota {
        0 => None,
        count => Some(format!(", {count} × public address")),
    };
    let profile = tenant.routing_profile.iter().map(|name| format!(", routing profile {name}"));
    format!("{}{}", tenant.name, String::from_iter(quota.chain(blocks).chain(profile).chain(addresses)))
}

fn view(site: &SiteCache, tenant: &Tenant) -> tenants::Tenant {
    let rented = site.rented_by(&tenant.name);
    tenants::Tenant {
        name: tenant.name.clone(),
        quota: tenant.quota.clone().into_iter().collect(),
        blocks: tenant.blocks.iter().map(ToString::to_string).collect(),
        public_address_quota: tenant.public_address_quota,
        routing_profile: tenant.routing_profile.clone().unwrap_or_default(),
        version: tenant.version.to_string(),
        created_at: tenant.created_at.to_string(),
        hosts: rented.hosts.into_iter().collect(),
        releasing: rented.releasing.into_iter().collect(),
        gpus: u32::try_from(rented.gpus).unwrap_or(u32::MAX),
    }
}
