//! Allocates named hosts.
//!
//! # Invariant
//!
//! A host gets an instance only in a transaction that has found it without one, and has found that the rules offer it to
//! this tenant. The same transaction takes the addresses, and checks the quota and the owner of all that the config names.
//!
//! # The failure that it prevents
//!
//! Two tenants must not get one host or one address, and none may join another's network. A check against the cache
//! alone would miss a request that is committed at the same moment.
//!
//! # Order of steps
//!
//! 1. Check the request by itself, before the database's writer is taken.
//! 2. Check that the host can be had, that no other tenant's reservation needs it, and that the id and the name are free.
//! 3. Admit the security group, the partitions, the services and the interfaces, and take the addresses.
//! 4. Store the instance with its first installation.
//! 5. Check the quota with the new instances counted, and commit. Any refusal leaves nothing behind.

use std::{net::IpAddr, sync::Arc};

use fleet::{
    HostRecord, Installation, Instance, InstanceId, SiteCache, Used, Vpc,
    network::{SiteNetwork, requested_addresses, requested_prefixes},
};
use proto::{ConfigVersion, MachineId, MachineKind, common, forge};
use rules::Prevented;
use store::{StoreError, Tx};
use types::Timestamp;

use super::{
    config::{check_config, scope_config},
    features::check_interfaces_serve,
    os::normalize_os,
    services::{change_services, wanted_services},
    supposition::{check_addresses_left, stand_in_interface},
    tenant_view::tenant_view,
};
use crate::{
    network::{Wanted, allocate_sparing, choose_prefix_with_room},
    ops::{
        bounds::WantedInstances,
        caller::{Caller, Permission},
        context::{Change, Operations},
        detailed_error::{DetailedError, field_error, invalid_field},
        error::OpError,
        fields::{check_metadata, parse_instance_id, parse_machine_id, short_text},
        free_hosts::{offer::Offer, outlook::Outlook},
        networks::limits::check_size,
        restore::holdings::check_uncontested,
        tenant_name::TenantName,
        vacancies::Horizon,
    },
    rule_packs::{Availability, Blocker},
};

/// Instances that can be allocated together: nobody else can write meanwhile.
pub(in crate::ops) const MAX_BATCH_SIZE: usize = 256;

/// Whether new instances may have the names of others of their tenant.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::ops) enum InstanceNames {
    Any,
    Unique,
}

/// Whether an instance may get another prefix of its VPC than its config names.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::ops) enum Prefixes {
    AsNamed,
    /// Its tenant has named only the VPC.
    AnyWithRoom,
}

/// How several instances are allocated together.
#[derive(Clone, Copy)]
pub(in crate::ops) struct Terms<'a> {
    pub(in crate::ops) names: InstanceNames,
    pub(in crate::ops) prefixes: Prefixes,
    pub(in crate::ops) outlook: &'a Outlook,
}

/// What is known of an allocation's host before its transaction reads it.
enum Foreknowledge {
    Nothing,
    /// The rules have accepted this record, and neither the host nor the rules have changed since.
    Accepted(HostRecord),
    /// A check supposes that the host is free again, and has this record then.
    Supposed(HostRecord),
}

/// A request whose fields are valid by themselves.
#[derive(Clone)]
struct Allocation {
    host: MachineId,
    /// The instance's id, if the caller has chosen one.
    id: Option<InstanceId>,
    /// The type that the host must have, if the caller has named one.
    instance_type: Option<String>,
    tenant: TenantName,
    config: forge::InstanceConfig,
    network: forge::InstanceNetworkConfig,
    metadata: forge::Metadata,
    allow_unhealthy: bool,
    /// Requests of the same batch name these addresses, so this one is not given them by chance.
    spared: Arc<[IpAddr]>,
}

/// A new instance with what its tenant is shown of its host.
struct Allocated {
    instance: Instance,
    record: HostRecord,
    vpcs: Vec<Vpc>,
}

impl Operations {
    /// Creates an instance on the host that the request names.
    ///
    /// # Errors
    /// [`OpError::HostTaken`] or [`OpError::Unallocatable`] if it is the host that prevents it.
    pub async fn allocate_instance_detailed(
        &self,
        caller: &Caller,
        request: forge::InstanceAllocationRequest,
    ) -> Result<forge::Instance, DetailedError> {
        caller.require(Permission::ManageInstances)?;
        caller.leave_to_operators("machine_id", true, "choosing a host")?;
        self.allocate_chosen(caller, request).await
    }

    /// The same for a host that the caller may not have chosen itself.
    pub(super) async fn allocate_chosen(
        &self,
        caller: &Caller,
        request: forge::InstanceAllocationRequest,
    ) -> Result<forge::Instance, DetailedError> {
        let wanted = self.allocation(caller, request)?;
        let site = &*self.active_network()?;
        if caller.tenant().is_some() {
            let new = WantedInstances { config: &wanted.config, metadata: &wanted.metadata, count: 1, former: None };
            self.check_instance_bounds(caller, &*self.store.cached().await?, new)?;
        }
        let outlook = Outlook::default();
        let mut repeated = false;
        loop {
            let rules = self.queries.rules_hash();
            let accepted = self.accepted_host(&wanted);
            let (tx, contested) = self.begin_allocation(caller).await?;
            let mut tx = tx.batched();
            if let Some(cache) = &contested {
                let mut offer = self.offer(cache, wanted.tenant.as_str(), &outlook).await;
                take_from_offer(&mut offer, cache, &wanted)?;
            }
            let known = accepted
                .filter(|(stored, _)| tx.is_current(stored) && self.queries.rules_hash() == rules)
                .map_or(Foreknowledge::Nothing, |(_, record)| Foreknowledge::Accepted(record));
            let allocated = self.allocate_in(&mut tx, caller, site, wanted.clone(), known, &outlook).await?;
            self.check_quotas(&mut tx, caller, std::iter::once(&allocated.instance)).await?;
            tx.describe(format!("allocated instance {}", allocated.instance.id_and_name()));
            match tx.commit().await {
                // Somebody has changed the database directly. What is in memory has been read again since.
                Err(OpError::Store(StoreError::Taken { .. })) if !repeated => repeated = true,
                done => return Ok(done.map(|()| self.view_allocated(allocated))?),
            }
        }
    }

    /// Allocates all instances or none.
    ///
    /// # Errors
    /// [`OpError::InBatch`] with the first request that cannot be fulfilled.
    pub async fn allocate_instances_detailed(
        &self,
        caller: &Caller,
        requests: Vec<forge::InstanceAllocationRequest>,
    ) -> Result<Vec<forge::Instance>, DetailedError> {
        caller.require(Permission::ManageInstances)?;
        caller.leave_to_operators("instance_requests", true, "choosing hosts")?;
        let terms = Terms { names: InstanceNames::Any, prefixes: Prefixes::AsNamed, outlook: &Outlook::default() };
        self.allocate_together(caller, requests, terms).await
    }

    /// The same for hosts that the caller may not have chosen itself.
    pub(in crate::ops) async fn allocate_together(
        &self,
        caller: &Caller,
        requests: Vec<forge::InstanceAllocationRequest>,
        Terms { names, prefixes, outlook }: Terms<'_>,
    ) -> Result<Vec<forge::Instance>, DetailedError> {
        if requests.len() > MAX_BATCH_SIZE {
            return Err(invalid_field("instance_requests", format_args!("more than {MAX_BATCH_SIZE} instances")));
        }
        let wanted = requests.into_iter().enumerate();
        let wanted = wanted.map(|(index, one)| self.allocation(caller, one).map_err(|refusal| refusal.in_batch(index)));
        let wanted = wanted.collect::<Result<Vec<_>, _>>()?;
        let spared: Arc<[IpAddr]> = wanted.iter().flat_map(|one| requested_addresses(&one.network)).collect();
        let site = &*self.active_network()?;
        let mut allocated = Vec::with_capacity(wanted.len());
        let (mut tx, contested) = self.begin_allocation(caller).await?;
        let mut offer = None;
        if let Some(cache) = &contested {
            offer = Some(self.offer(cache, only_tenant(&wanted), outlook).await);
        }
        if outlook.horizon == Horizon::Soon {
            self.suppose_releases(&mut tx, only_tenant(&wanted), outlook).await?;
        }
        for (index, one) in wanted.into_iter().enumerate() {
            let mut one = Allocation { spared: Arc::clone(&spared), ..one };
            if let (Some(offer), Some(cache)) = (&mut offer, &contested) {
                take_from_offer(offer, cache, &one).map_err(|refusal| refusal.in_batch(index))?;
            }
            if prefixes == Prefixes::AnyWithRoom {
                choose_prefix_with_room(&mut tx, &mut one.network).await?;
                one.config.network = Some(one.network.clone());
            }
            let supposed = self.suppose_free(&mut tx, &one.host, &one.tenant, outlook).await?;
            let known = supposed.map_or(Foreknowledge::Nothing, Foreknowledge::Supposed);
            let one = self.allocate_in(&mut tx, caller, site, one, known, outlook).await;
            allocated.push(one.map_err(|refusal| refusal.in_batch(index))?);
        }
        if let Some(vpc) = allocated.first().and_then(|first| first.vpcs.first()) {
            check_addresses_left(&mut tx, vpc, outlook.others_in_vpc).await?;
        }
        let added = Vec::from_iter(allocated.iter().map(|one| &one.instance));
        if names == InstanceNames::Unique {
            check_unique(&mut tx, &added).await?;
        }
        self.check_quotas(&mut tx, caller, added.iter().copied()).await?;
        tx.describe(describe_batch(&added));
        tx.commit().await?;
        Ok(allocated.into_iter().map(|one| self.view_allocated(one)).collect())
    }

    /// Begins the change of an allocation. On a site with reservations, it also returns the site in memory, which then has
    /// all earlier allocations, so that the free hosts can be counted there.
    async fn begin_allocation(&self, caller: &Caller) -> Result<(Change<'_>, Option<Arc<SiteCache>>), OpError> {
        let has_reservations = || {
            let is_open =
                |site: Arc<SiteCache>| site.reservations.all().iter().any(|one| !one.has_ended(Timestamp::now()));
            self.cached_now().is_none_or(is_open)
        };
        if !has_reservations() {
            let tx = self.begin(caller).await?;
            // The first reservation can have come while this waited for its turn.
            if !has_reservations() {
                return Ok((tx, None));
            }
        }
        let (tx, cache) = Box::pin(self.begin_alone(caller)).await?;
        Ok((tx, Some(cache)))
    }

    /// Returns the host that a request names. Only a caller who may read hosts can give a name in place of the id.
    pub(in crate::ops) fn named_host(
        &self,
        caller: &Caller,
        named: Option<&common::MachineId>,
    ) -> Result<MachineId, DetailedError> {
        let parsed = parse_machine_id("machine_id", named);
        if parsed.is_err()
            && caller.role().has(Permission::Read)
            && let Some(name) = named
            && let Some(record) = self.store.cached_now().and_then(|site| site.find(&name.id).ok())
        {
            return Ok(record.host.id);
        }
        let host = parsed?;
        if host.kind() != MachineKind::Host {
            return Err(invalid_field("machine_id", format_args!("`{host}` is not a host")));
        }
        Ok(host)
    }

    /// Checks the config of a new instance by itself, brings it into its stored form, and returns its tenant.
    pub(in crate::ops) fn admit_new_config(
        &self,
        caller: &Caller,
        config: &mut forge::InstanceConfig,
    ) -> Result<TenantName, DetailedError> {
        scope_config(caller, config, None)?;
        let tenant = check_config(config)?;
        normalize_os(config, None)?;
        self.check_fulfilled(config, None)?;
        Ok(tenant)
    }

    /// Checks all of a request that does not depend on the state of its host.
    fn allocation(
        &self,
        caller: &Caller,
        request: forge::InstanceAllocationRequest,
    ) -> Result<Allocation, DetailedError> {
        let host = self.named_host(caller, request.machine_id.as_ref())?;
        let mut config = request.config.ok_or_else(|| invalid_field("config", "is missing"))?;
        let tenant = self.admit_new_config(caller, &mut config)?;
        let network = config.network.clone().ok_or_else(|| invalid_field("config.network", "is missing"))?;
        let metadata = check_metadata(request.metadata.unwrap_or_default())?;
        let id = request.instance_id.as_ref().map(|id| parse_instance_id("instance_id", Some(id))).transpose()?;
        let instance_type = request.instance_type_id.filter(|wanted| !wanted.is_empty());
        let instance_type = instance_type.map(|wanted| short_text("instance_type_id", &wanted)).transpose()?;
        let allow_unhealthy = request.allow_unhealthy_machine;
        Ok(Allocation {
            host,
            id,
            instance_type,
            tenant,
            config,
            network,
            metadata,
            allow_unhealthy,
            spared: Arc::default(),
        })
    }

    /// The host if the rules accept it now, as it is stored and with its last reports. They are asked before the
    /// transaction, in which all writers would wait for them.
    fn accepted_host(&self, wanted: &Allocation) -> Option<(Arc<HostRecord>, HostRecord)> {
        let site = self.store.cached_now()?;
        let stored = site.host(&wanted.host)?;
        let record = site.current(&wanted.host)?;
        self.allocation_refusal(&record, &wanted.tenant, wanted.allow_unhealthy).is_none().then_some((stored, record))
    }

    async fn allocate_in(
        &self,
        tx: &mut Tx,
        caller: &Caller,
        site: &SiteNetwork,
        wanted: Allocation,
        known: Foreknowledge,
        outlook: &Outlook,
    ) -> Result<Allocated, DetailedError> {
        let now = Timestamp::now();
        let is_supposed = matches!(known, Foreknowledge::Supposed(_));
        let accepted = match known {
            Foreknowledge::Nothing => None,
            Foreknowledge::Accepted(record) | Foreknowledge::Supposed(record) => Some(record),
        };
        let record = self.available_host(tx, caller, &wanted, accepted).await?;
        let Allocation { host, id, tenant, mut config, network, metadata, spared, .. } = wanted;
        if let Some(id) = id {
            check_id_is_free(tx, id).await?;
        }
        // The site in memory does not know of the releases that a check supposes. Its transaction compares the names too.
        if outlook.released.is_empty() {
            self.check_no_server_has(&tenant, &metadata.name)?;
        }
        let id = id.unwrap_or_else(|| InstanceId::at(now));

        self.check_group(tx, &mut config, &tenant, None).await?;
        let unusable_port = self.admit_partitions(tx, &mut config, &tenant, &record).await?;
        // The ports of a host that is being released go down with each restart.
        if let Some(refusal) = unusable_port.filter(|_| !is_supposed) {
            return Err(refusal);
        }
        let services = wanted_services(tx, &config, &tenant, &record).await?;
        let mut vpcs = tx.vpcs_of_prefixes(&requested_prefixes(&network)).await?;
        vpcs.retain(|vpc| caller.sees(&vpc.tenant));
        let interfaces = if outlook.has_new_vpc {
            vec![stand_in_interface()]
        } else {
            let interfaces = self.admitted_interfaces(&network, &vpcs, &tenant, &record, &[])?;
            check_uncontested(tx, &vpcs, &[]).await?;
            let wanted = Wanted { interfaces: &interfaces, present: &[], spared: &spared };
            let interfaces = allocate_sparing(tx, site, &vpcs, id, wanted, now).await;
            interfaces.map_err(|error| OpError::from(error).about("config.network.interfaces"))?
        };

        let mut instance = Instance {
            id,
            host,
            tenant: tenant.to_string(),
            instance_type_id: record.host.instance_type.clone(),
            config,
            metadata,
            config_version: ConfigVersion::first(now.micros()),
            desired_instance_version: ConfigVersion::first(now.micros()),
            interfaces,
            network_update: None,
            services: None,
            created_at: now,
            deletion_requested_at: None,
            phone_home_at: None,
        };
        check_interfaces_serve(&instance.config, &instance, None, self.queries.switches())?;
        let installation = self.first_installation(tx, &record, &instance).await?;
        if !outlook.has_new_vpc {
            check_size(tx, site, &instance, None).await?;
        }
        change_services(&mut instance, services, now);
        store_new_instance(tx, caller, &record, &instance, installation).await?;
        let record = HostRecord { instance: Some(instance.clone()), ..record };
        Ok(Allocated { instance, record, vpcs })
    }

    /// Returns the record of the wanted host, or refuses a host that this tenant cannot have now.
    async fn available_host(
        &self,
        tx: &mut Tx,
        caller: &Caller,
        wanted: &Allocation,
        accepted: Option<HostRecord>,
    ) -> Result<HostRecord, DetailedError> {
        let host = &wanted.host;
        let is_accepted = accepted.is_some();
        let record = match accepted {
            Some(record) => record,
            None => tx.host_record(host).await.map_err(|error| match error {
                StoreError::Missing { .. } => OpError::NotFound(format!("the site does not know host {host}")),
                error => OpError::Store(error),
            })?,
        };
        let of_host = record.host.instance_type.as_ref();
        if let Some(wanted_type) = &wanted.instance_type
            && Some(wanted_type) != of_host
        {
            let has = of_host.map_or_else(|| "no type".to_owned(), |has| format!("type `{has}`"));
            return Err(invalid_field("instance_type_id", format_args!("the host has {has}, not `{wanted_type}`")));
        }
        if let Some(instance) = &record.instance {
            return Err(OpError::HostTaken { host: host.clone(), instance: instance.id }.into());
        }
        if !is_accepted && let Some(refusal) = self.allocation_refusal(&record, &wanted.tenant, wanted.allow_unhealthy)
        {
            let reason = self.refusal_for(caller, &record, Prevented::Allocation, refusal);
            return Err(OpError::Unallocatable { host: host.clone(), reason }.into());
        }
        Ok(record)
    }

    /// What the tenant sees of an instance that is stored now.
    fn view_allocated(&self, Allocated { instance, record, vpcs }: Allocated) -> forge::Instance {
        tenant_view(instance, &record, &vpcs, false, &self.queries)
    }

    /// Why the host cannot be allocated now. A missing primary DPU is left to the admission of the network, whose error
    /// names the field.
    fn allocation_refusal(&self, record: &HostRecord, tenant: &TenantName, allow_unhealthy: bool) -> Option<String> {
        match self.queries.availability_for(record, Some(tenant), allow_unhealthy) {
            Availability::Free | Availability::Unallocatable(Blocker::NoPrimaryDpu) => {
                if crate::rule_packs::is_reserved_against(record, tenant) {
                    let host = &record.host.name;
                    tracing::warn!(%host, "the label `reserved` names another tenant, but the rules lack `enforces_reservations()`");
                }
                None
            }
            Availability::Unallocatable(blocker) => Some(blocker.describe(record)),
            Availability::Busy(reason) => Some(reason),
        }
    }

    /// Why a host is refused, in words for the caller: a tenants' service does not read the operators'.
    pub(super) fn refusal_for(&self, caller: &Caller, record: &HostRecord, what: Prevented, refusal: String) -> String {
        if !caller.role().is_for_tenants() {
            return refusal;
        }
        let message = self.queries.tenant_message(what, record).filter(|message| !message.is_empty());
        message.unwrap_or_else(|| "its state or its health prevents that now".to_owned())
    }
}

/// Returns the tenant of all requests, or the empty name if they have several.
fn only_tenant(wanted: &[Allocation]) -> &str {
    let first = wanted.first().map_or("", |first| first.tenant.as_str());
    if wanted.iter().all(|one| one.tenant.is(first)) { first } else { "" }
}

/// Counts a host as taken, unless another tenant's reservation needs it.
fn take_from_offer(offer: &mut Offer<'_>, site: &SiteCache, wanted: &Allocation) -> Result<(), DetailedError> {
    let Some(record) = site.host(&wanted.host) else { return Ok(()) };
    if offer.is_needed_by_others(wanted.tenant.as_str(), &record) {
        let reason = "another tenant's reservation needs it".to_owned();
        return Err(OpError::Unallocatable { host: wanted.host.clone(), reason }.into());
    }
    offer.note_taken(wanted.tenant.as_str(), &record);
    Ok(())
}

/// Returns the audit log's words for a batch, with the first few of its instances.
fn describe_batch(added: &[&Instance]) -> String {
    const MAX_NAMED: usize = 4;
    let named = Vec::from_iter(added.iter().take(MAX_NAMED).map(|instance| instance.id_and_name())).join(", ");
    match added.len() {
        1 => format!("allocated instance {named}"),
        count if count <= MAX_NAMED => format!("allocated {count} instances: {named}"),
        count => format!("allocated {count} instances: {named}, …"),
    }
}

/// Refuses the id of an existing instance, or of a deleted one that DPUs may still run.
async fn check_id_is_free(tx: &mut Tx, id: InstanceId) -> Result<(), DetailedError> {
    let addresses = tx.addresses_of(&id.to_string()).await?;
    let Some(held) = addresses.first() else { return Ok(()) };
    Err(field_error(OpError::AlreadyExists, "instance_id", format!("{id} holds address {} already", held.address)))
}

/// Stores an admitted instance, and what its host has to do for it.
async fn store_new_instance(
    tx: &mut Tx,
    caller: &Caller,
    record: &HostRecord,
    instance: &Instance,
    installation: Option<Installation>,
) -> Result<(), StoreError> {
    let now = instance.created_at;
    tx.add_instance(instance).await?;
    // An update that was approved before this tenant came has to wait for a new approval.
    for update in record.due_updates().filter(|update| update.is_approved()) {
        tx.put_request(&instance.host, &update.without_approval()).await?;
    }
    if let Some(installation) = installation {
        tx.put_finding(&instance.host, &installation.finding(now)).await?;
        tx.put_finding(&instance.host, &fleet::NO_SYSTEM_YET.finding(&instance.id, now)).await?;
    }
    tx.tell_tenant(&instance.tenant, format!("allocated instance {}", instance.id_and_name()));
    tx.note_instance(instance, "created", &caller.to_string(), now).await
}

/// Refuses instances of one tenant that `tx` has added, if another that is not being released has one of their names.
async fn check_unique(tx: &mut Tx, added: &[&Instance]) -> Result<(), DetailedError> {
    let Some(first) = added.first() else { return Ok(()) };
    let mut others = tx.instances_using(Used::Tenant(&first.tenant)).await?;
    others.retain(|other| other.deletion_requested_at.is_none() && added.iter().all(|one| one.id != other.id));
    others.retain(|other| !other.metadata.name.is_empty());
    let is_taken =
        |one: &&&Instance| others.iter().any(|other| other.metadata.name.eq_ignore_ascii_case(&one.metadata.name));
    let Some(one) = added.iter().find(is_taken) else { return Ok(()) };
    Err(field_error(
        OpError::Conflict,
        "name",
        format!("`{}` was taken meanwhile: repeat the request", one.metadata.name),
    ))
}
