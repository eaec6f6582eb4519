//! Allocates named hosts: checks that the rules allow it, and allocates the addresses, in one transaction.

use std::{net::IpAddr, sync::Arc};

use fleet::{
    Finding, FindingId, HostRecord, Instance, InstanceId, Used, Vpc,
    network::{SiteNetwork, requested_addresses, requested_prefixes},
};
use proto::{ConfigVersion, MachineId, MachineKind, forge};
use rules::Prevented;
use store::{StoreError, Tx};
use types::Timestamp;

use super::{
    config::{check_config, check_group, scope_config},
    features::check_interfaces_serve,
    os::normalize_os,
    services::{change_services, wanted_services},
    tenant_view::tenant_view,
};
use crate::{
    network::{Wanted, allocate_sparing, choose_prefix_with_room},
    ops::{
        bounds::WantedInstances,
        caller::{Caller, Permission},
        context::Operations,
        detailed_error::{DetailedError, field_error, invalid_field},
        error::OpError,
        fields::{check_metadata, instance_id, machine_id, short_text},
        networks::limits::check_size,
        restore::holdings::check_uncontested,
        tenant_name::TenantName,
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

/// A request whose fields are valid by themselves.
#[derive(Clone)]
struct Allocation {
    host: MachineId,
    /// If the caller has chosen one.
    id: Option<InstanceId>,
    /// If the host has to be of one.
    instance_type: Option<String>,
    tenant: TenantName,
    config: forge::InstanceConfig,
    network: forge::InstanceNetworkConfig,
    metadata: forge::Metadata,
    allow_unhealthy: bool,
    /// Addresses that requests of its batch name.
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
    pub async fn allocate_instance(
        &self,
        caller: &Caller,
        request: forge::InstanceAllocationRequest,
    ) -> Result<forge::Instance, OpError> {
        caller.require(Permission::ManageInstances)?;
        caller.leave_to_operators("machine_id", true, "choosing a host")?;
        self.allocate_chosen(caller, request).await
    }

    /// The same for a host that the caller may not have chosen itself.
    pub(super) async fn allocate_chosen(
        &self,
        caller: &Caller,
        request: forge::InstanceAllocationRequest,
    ) -> Result<forge::Instance, OpError> {
        let (wanted, site) = (self.allocation(caller, request)?, &*self.active_network()?);
        if caller.tenant().is_some() {
            let new = WantedInstances { config: &wanted.config, metadata: &wanted.metadata, count: 1, former: None };
            self.check_instance_bounds(caller, &*self.store.cached().await?, new)?;
        }
        let mut repeated = false;
        loop {
            let (wanted, rules, accepted) = (wanted.clone(), self.queries.rules_hash(), self.accepted_host(&wanted));
            let mut tx = self.begin(caller).await?.batched();
            let accepted = accepted
                .filter(|(stored, _)| tx.is_current(stored) && self.queries.rules_hash() == rules)
                .map(|(_, record)| record);
            let allocated = self.allocate_in(&mut tx, caller, site, wanted, accepted, Timestamp::now()).await?;
            self.check_quotas(&mut tx, caller, std::iter::once(&allocated.instance)).await?;
            tx.describe(format!("allocated instance {}", allocated.instance.id_and_name()));
            match tx.commit().await {
                // Somebody has changed the database directly. What is in memory has been read again since.
                Err(OpError::Store(StoreError::Taken { .. })) if !repeated => repeated = true,
                done => return done.map(|()| self.view_allocated(allocated)),
            }
        }
    }

    /// Allocates all instances or none.
    ///
    /// # Errors
    /// [`OpError::InBatch`] with the first request that cannot be fulfilled.
    pub async fn allocate_instances(
        &self,
        caller: &Caller,
        requests: Vec<forge::InstanceAllocationRequest>,
    ) -> Result<Vec<forge::Instance>, OpError> {
        caller.require(Permission::ManageInstances)?;
        caller.leave_to_operators("instance_requests", true, "choosing hosts")?;
        Ok(self.allocate_together(caller, requests, InstanceNames::Any).await?)
    }

    /// The same for hosts that the caller may not have chosen itself.
    pub(in crate::ops) async fn allocate_together(
        &self,
        caller: &Caller,
        requests: Vec<forge::InstanceAllocationRequest>,
        names: InstanceNames,
    ) -> Result<Vec<forge::Instance>, DetailedError> {
        if requests.len() > MAX_BATCH_SIZE {
            return Err(invalid_field("instance_requests", format_args!("more than {MAX_BATCH_SIZE} instances")));
        }
        let wanted = requests.into_iter().enumerate();
        let wanted = wanted.map(|(index, one)| self.allocation(caller, one).map_err(|refusal| refusal.in_batch(index)));
        let wanted = wanted.collect::<Result<Vec<_>, _>>()?;
        let spared: Arc<[IpAddr]> = wanted.iter().flat_map(|one| requested_addresses(&one.network)).collect();
        let (site, now) = (&*self.active_network()?, Timestamp::now());
        let mut allocated = Vec::with_capacity(wanted.len());
        let mut tx = self.begin(caller).await?;
        for (index, one) in wanted.into_iter().enumerate() {
            let mut one = Allocation { spared: Arc::clone(&spared), ..one };
            // Only servers have unique names, and their tenants have not chosen a prefix.
            if names == InstanceNames::Unique {
                choose_prefix_with_room(&mut tx, &mut one.network).await?;
                one.config.network = Some(one.network.clone());
            }
            let one = self.allocate_in(&mut tx, caller, site, one, None, now).await;
            allocated.push(one.map_err(|refusal| refusal.in_batch(index))?);
        }
        let added = Vec::from_iter(allocated.iter().map(|one| &one.instance));
        if names == InstanceNames::Unique {
            check_unique(&mut tx, &added).await?;
        }
        self.check_quotas(&mut tx, caller, added.into_iter()).await?;
        tx.describe(format!("allocated {} instances", allocated.len()));
        tx.commit().await?;
        Ok(allocated.into_iter().map(|one| self.view_allocated(one)).collect())
    }

    fn allocation(
        &self,
        caller: &Caller,
        request: forge::InstanceAllocationRequest,
    ) -> Result<Allocation, DetailedError> {
        let by_name = |refusal| {
            let name = &request.machine_id.as_ref().filter(|_| caller.role().has(Permission::Read)).map(|id| &id.id);
            name.and_then(|name| Some(self.store.cached_now()?.find(name).ok()?.host.id)).ok_or(refusal)
        };
        let host = machine_id("machine_id", request.machine_id.as_ref()).or_else(by_name)?;
        if host.kind() != MachineKind::Host {
            return Err(invalid_field("machine_id", format_args!("`{host}` is not a host")));
        }
        let mut config = request.config.ok_or_else(|| invalid_field("config", "is missing"))?;
        scope_config(caller, &mut config, None)?;
        let tenant = check_config(&config)?;
        normalize_os(&mut config, None)?;
        self.check_fulfilled(&config, None)?;
        let network = config.network.clone().ok_or_else(|| invalid_field("config.network", "is missing"))?;
        let metadata = check_metadata(request.metadata.unwrap_or_default())?;
        let id = request.instance_id.as_ref().map(|id| instance_id("instance_id", Some(id))).transpose()?;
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
        let (stored, record) = (site.host(&wanted.host)?, site.current(&wanted.host)?);
        self.allocation_refusal(&record, &wanted.tenant, wanted.allow_unhealthy).is_none().then_some((stored, record))
    }

    /// `accepted` is from [`Self::accepted_host`], if neither the host nor the rules have changed since.
    async fn allocate_in(
        &self,
        tx: &mut Tx,
        caller: &Caller,
        site: &SiteNetwork,
        wanted: Allocation,
        accepted: Option<HostRecord>,
        now: Timestamp,
    ) -> Result<Allocated, DetailedError> {
        let Allocation { host, id, instance_type, tenant, mut config, network, metadata, allow_unhealthy, spared } =
            wanted;
        let is_accepted = accepted.is_some();
        let record = match accepted {
            Some(record) => record,
            None => tx.host_record(&host).await.map_err(|error| match error {
                StoreError::Missing { .. } => OpError::NotFound(format!("the site does not know host {host}")),
                error => OpError::Store(error),
            })?,
        };
        let of_host = &record.host.instance_type;
        if let Some(wanted) = instance_type.filter(|wanted| Some(wanted) != of_host.as_ref()) {
            let has = of_host.as_ref().map_or_else(|| "no type".to_owned(), |has| format!("type `{has}`"));
            return Err(invalid_field("instance_type_id", format_args!("the host has {has}, not `{wanted}`")));
        }
        if let Some(instance) = &record.instance {
            return Err(OpError::HostTaken { host, instance: instance.id }.into());
        }
        if !is_accepted && let Some(refusal) = self.allocation_refusal(&record, &tenant, allow_unhealthy) {
            let reason = self.refusal_for(caller, &record, Prevented::Allocation, refusal);
            return Err(OpError::Unallocatable { host, reason }.into());
        }
        if let Some(id) = id
            && let Some(held) = tx.addresses_of(&id.to_string()).await?.first()
        {
            // The id of an existing instance, or of a deleted one that DPUs may still run.
            return Err(field_error(
                OpError::AlreadyExists,
                "instance_id",
                format!("{id} holds address {} already", held.address),
            ));
        }
        self.check_no_server_has(&tenant, &metadata.name)?;
        let id = id.unwrap_or_else(|| InstanceId::at(now));
        check_group(tx, &mut config, &tenant).await?;
        self.admit_infiniband(tx, &mut config, &tenant, &record).await?;
        let services = wanted_services(tx, &config, &tenant, &record).await?;
        let mut vpcs = tx.vpcs_of_prefixes(&requested_prefixes(&network)).await?;
        vpcs.retain(|vpc| caller.sees(&vpc.tenant));
        let interfaces = self.admitted_interfaces(&network, &vpcs, &tenant, &record, &[])?;
        check_uncontested(tx, &vpcs, &[]).await?;
        let wanted = Wanted { interfaces: &interfaces, present: &[], spared: &spared };
        let interfaces = allocate_sparing(tx, site, &vpcs, id, wanted, now).await.map_err(OpError::from)?;
        let mut instance = Instance {
            id,
            host,
            tenant: tenant.to_string(),
            instance_type_id: of_host.clone(),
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
        check_size(tx, site, &instance, None).await?;
        change_services(&mut instance, services, now);
        tx.add_instance(&instance).await?;
        // An update that was approved before this tenant came has to wait for a new approval.
        for update in record.due_updates().filter(|update| update.is_approved()) {
            let mut unapproved = update.clone();
            unapproved.arguments.remove("approved");
            tx.put_request(&instance.host, &unapproved).await?;
        }
        if let Some(installation) = installation {
            tx.put_finding(&instance.host, &installation.finding(now)).await?;
            tx.put_finding(&instance.host, &Finding::new(FindingId::NO_SYSTEM_YET, id.to_string(), now)).await?;
        }
        tx.tell_tenant(&instance.tenant, format!("allocated instance {}", instance.id_and_name()));
        tx.note_instance(&instance, "created", &caller.to_string(), now).await?;
        let record = HostRecord { instance: Some(instance.clone()), ..record };
        Ok(Allocated { instance, record, vpcs })
    }

    /// What the tenant sees of an instance that is stored now.
    fn view_allocated(&self, Allocated { instance, record, vpcs }: Allocated) -> forge::Instance {
        tenant_view(instance, &record, &vpcs, false, &self.queries)
    }

    /// Why the host cannot be allocated now. A missing primary DPU is left to the admission of the network, whose error
    /// names the field.
    fn allocation_refusal(&self, record: &HostRecord, tenant: &TenantName, allow_unhealthy: bool) -> Option<String> {
        match self.queries.availability_for(record, tenant.as_str(), allow_unhealthy) {
            Availability::Free | Availability::Unallocatable(Blocker::NoPrimaryDpu) => {
                if crate::rule_packs::is_reserved_against(record, tenant.as_str()) {
                    let host = &record.host.name;
                    tracing::warn!(%host, "the label `reserved` names another tenant, but the rules predate it: upgrade them");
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

/// Refuses instances of one tenant that `tx` has added, if another that is not being released has one of their names.
async fn check_unique(tx: &mut Tx, added: &[&Instance]) -> Result<(), DetailedError> {
    let Some(first) = added.first() else { return Ok(()) };
    let mut others = tx.instances_using(Used::Tenant(&first.tenant)).await?;
    others.retain(|other| other.deletion_requested_at.is_none() && added.iter().all(|one| one.id != other.id));
    let is_taken =
        |one: &&&Instance| others.iter().any(|other| other.metadata.name.eq_ignore_ascii_case(&one.metadata.name));
    let Some(one) = added.iter().find(is_taken) else { return Ok(()) };
    Err(field_error(
        OpError::Conflict,
        "name",
        format!("`{}` was taken meanwhile: repeat the request", one.metadata.name),
    ))
}
