//! `AllocateInstance` and `AllocateInstances`: checks that the rules allow them, and allocates the addresses, in one
//! transaction.

use std::sync::Arc;

use prost::Message as _;
use proto::{ConfigVersion, MachineId, MachineKind, forge};
use rules::Prevented;
use tonic::Status;

use super::{
    ForgeService,
    answer::{from_address, from_faults, from_group, from_store},
    extension_services::{change_services, wanted_services},
    fields::{description, instance_id, invalid, machine_id, name, required_name},
    view,
    wishes::{check_interfaces_serve, check_wishes},
};
use crate::{
    InstanceId, Timestamp,
    access::Caller,
    network::{SiteNetwork, allocate_interfaces, check_security_group, desired_interfaces, requested_prefixes},
    store::{HostRecord, Instance, StoreError, Tx, Vpc},
};

/// Labels that an instance may have.
const MAX_LABELS: usize = 64;

/// Limit for a whole config in bytes, as it is stored, and sent with each list of instances.
const LARGEST_CONFIG: usize = 128 << 10;

/// Instances that can be allocated together: nobody else can write meanwhile.
const LARGEST_BATCH: usize = 256;

/// A request whose fields are valid by themselves.
#[derive(Clone)]
struct Allocation {
    host: MachineId,
    /// If the caller has chosen one.
    id: Option<InstanceId>,
    /// If the host has to be of one.
    instance_type: Option<String>,
    tenant: String,
    config: forge::InstanceConfig,
    network: forge::InstanceNetworkConfig,
    metadata: forge::Metadata,
    allow_unhealthy: bool,
}

/// A new instance with what its tenant is shown of its host.
struct Allocated {
    instance: Instance,
    record: HostRecord,
    vpcs: Vec<Vpc>,
}

impl ForgeService {
    pub(super) async fn allocate(
        &self,
        caller: &Caller,
        request: forge::InstanceAllocationRequest,
    ) -> Result<forge::Instance, Status> {
        let (wanted, site) = (self.allocation(request)?, self.site()?);
        let mut repeated = false;
        loop {
            let (wanted, rules, accepted) = (wanted.clone(), self.judge.rules_hash(), self.accepted_host(&wanted));
            let mut tx = self.store.write_batched().await.map_err(from_store)?;
            let accepted = accepted
                .filter(|(stored, _)| tx.is_current(stored) && self.judge.rules_hash() == rules)
                .map(|(_, record)| record);
            let allocated = self.allocate_in(&mut tx, caller, site, wanted, accepted, Timestamp::now()).await?;
            tx.describe(format!("allocated instance {}", allocated.instance.id));
            match tx.commit().await {
                // Somebody has changed the database directly. What is in memory has been read again since.
                Err(StoreError::Taken { .. }) if !repeated => repeated = true,
                done => return done.map(|()| self.shown(allocated)).map_err(from_store),
            }
        }
    }

    /// Allocates all instances or none. A refusal names the first request that cannot be fulfilled.
    pub(super) async fn allocate_all(
        &self,
        caller: &Caller,
        request: forge::BatchInstanceAllocationRequest,
    ) -> Result<forge::BatchInstanceAllocationResponse, Status> {
        if request.instance_requests.len() > LARGEST_BATCH {
            return Err(invalid("instance_requests", format_args!("more than {LARGEST_BATCH} instances")));
        }
        let at = |place: usize, refusal: Status| {
            Status::new(refusal.code(), format!("instance_requests[{place}]: {}", refusal.message()))
        };
        let wanted = request.instance_requests.into_iter().enumerate();
        let wanted = wanted.map(|(place, one)| self.allocation(one).map_err(|refusal| at(place, refusal)));
        let wanted = wanted.collect::<Result<Vec<_>, _>>()?;
        let (site, now) = (self.site()?, Timestamp::now());
        let mut allocated = Vec::with_capacity(wanted.len());
        let mut tx = self.store.write().await.map_err(from_store)?;
        for (place, one) in wanted.into_iter().enumerate() {
            let one = self.allocate_in(&mut tx, caller, site, one, None, now).await;
            allocated.push(one.map_err(|refusal| at(place, refusal))?);
        }
        tx.describe(format!("allocated {} instances", allocated.len()));
        tx.commit().await.map_err(from_store)?;
        let instances = allocated.into_iter().map(|one| self.shown(one)).collect();
        Ok(forge::BatchInstanceAllocationResponse { instances })
    }

    fn allocation(&self, request: forge::InstanceAllocationRequest) -> Result<Allocation, Status> {
        let host = machine_id("machine_id", request.machine_id.as_ref())?;
        if host.kind() != MachineKind::Host {
            return Err(invalid("machine_id", format_args!("`{host}` is not a host")));
        }
        let config = request.config.ok_or_else(|| invalid("config", "is missing"))?;
        let tenant = check_config(&config)?;
        check_wishes(&config, None, &self.others)?;
        let network = config.network.clone().ok_or_else(|| invalid("config.network", "is missing"))?;
        let metadata = check_metadata(request.metadata.unwrap_or_default())?;
        let id = request.instance_id.as_ref().map(|id| instance_id("instance_id", Some(id))).transpose()?;
        let instance_type = request.instance_type_id.filter(|wanted| !wanted.is_empty());
        let instance_type = instance_type.map(|wanted| name("instance_type_id", &wanted)).transpose()?;
        let allow_unhealthy = request.allow_unhealthy_machine;
        Ok(Allocation { host, id, instance_type, tenant, config, network, metadata, allow_unhealthy })
    }

    /// The host if the rules accept it now, as it is stored and with its last reports. They are asked before the
    /// transaction, in which all writers would wait for them.
    fn accepted_host(&self, wanted: &Allocation) -> Option<(Arc<HostRecord>, HostRecord)> {
        let site = self.store.known_site()?;
        let (stored, record) = (site.host(&wanted.host)?, site.current(&wanted.host)?);
        self.judge.allocation_refusal(&record, wanted.allow_unhealthy).is_none().then_some((stored, record))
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
    ) -> Result<Allocated, Status> {
        let Allocation { host, id, instance_type, tenant, config, network, metadata, allow_unhealthy } = wanted;
        let is_accepted = accepted.is_some();
        let record = match accepted {
            Some(record) => record,
            None => tx.host_record(&host).await.map_err(|error| match error {
                StoreError::Missing { .. } => Status::not_found(format!("the site does not know host {host}")),
                error => from_store(error),
            })?,
        };
        let of_host = &record.host.instance_type;
        if let Some(wanted) = instance_type.filter(|wanted| Some(wanted) != of_host.as_ref()) {
            let has = of_host.as_ref().map_or_else(|| "no type".to_owned(), |has| format!("type `{has}`"));
            return Err(invalid("instance_type_id", format_args!("the host has {has}, not `{wanted}`")));
        }
        if let Some(instance) = &record.instance {
            return Err(Status::failed_precondition(format!("host {host} has instance {}", instance.id)));
        }
        if !is_accepted && let Some(refusal) = self.judge.allocation_refusal(&record, allow_unhealthy) {
            let refusal = self.refusal_for(caller, &record, Prevented::Allocation, refusal);
            return Err(Status::failed_precondition(format!("host {host} cannot be allocated: {refusal}")));
        }
        if let Some(id) = id
            && let Some(held) = tx.addresses_of(&id.to_string()).await.map_err(from_store)?.first()
        {
            // The id of an existing instance, or of a deleted one that DPUs may still run.
            return Err(Status::already_exists(format!("instance_id: {id} holds address {} already", held.address)));
        }
        let id = id.unwrap_or_else(|| InstanceId::at(now));
        let group = config.network_security_group_id.as_deref();
        check_security_group(tx, group, &tenant).await.map_err(from_group)?;
        let services = wanted_services(tx, &config, &tenant, &record).await?;
        let vpcs = tx.vpcs_of_prefixes(&requested_prefixes(&network)).await.map_err(from_store)?;
        let interfaces =
            desired_interfaces(site, &network, &vpcs, &tenant, &record).map_err(|all| from_faults(&all))?;
        let interfaces = allocate_interfaces(tx, site, &vpcs, id, &interfaces, &[], now).await.map_err(from_address)?;
        let mut instance = Instance {
            id,
            host,
            tenant,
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
        check_interfaces_serve(&instance.config, &instance, None)?;
        change_services(&mut instance, services, now);
        tx.add_instance(&instance).await.map_err(from_store)?;
        tx.note_instance(&instance, "created", &caller.to_string(), now).await.map_err(from_store)?;
        let record = HostRecord { instance: Some(instance.clone()), ..record };
        Ok(Allocated { instance, record, vpcs })
    }

    /// What the tenant sees of an instance that is stored now. Its host is looked at again.
    fn shown(&self, allocated: Allocated) -> forge::Instance {
        let Allocated { instance, record, vpcs } = allocated;
        self.dirty.mark(record.host.id.clone());
        view::instance(instance, &record, &vpcs, false, &self.judge)
    }
}

/// Checks the tenant part of a config, and returns the tenant.
pub(super) fn check_config(config: &forge::InstanceConfig) -> Result<String, Status> {
    let size = config.encoded_len();
    if size > LARGEST_CONFIG {
        return Err(invalid("config", format_args!("{size} bytes are more than {LARGEST_CONFIG}")));
    }
    let tenant = config.tenant.as_ref().ok_or_else(|| invalid("config.tenant", "is missing"))?;
    let organization = required_name("config.tenant.tenant_organization_id", &tenant.tenant_organization_id)?;
    if let Some(hostname) = tenant.hostname.as_deref().filter(|hostname| !hostname.is_empty()) {
        let letters = |letter| matches!(letter, b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-');
        if hostname.len() > 63 || !hostname.bytes().all(letters) || hostname.starts_with('-') || hostname.ends_with('-')
        {
            let fault = format!("`{}` is no host name", hostname.chars().take(80).collect::<String>().escape_default());
            return Err(invalid("config.tenant.hostname", fault));
        }
    }
    Ok(organization)
}

pub(super) fn check_metadata(metadata: forge::Metadata) -> Result<forge::Metadata, Status> {
    name("metadata.name", &metadata.name)?;
    if metadata.labels.len() > MAX_LABELS {
        return Err(invalid("metadata.labels", format_args!("more than {MAX_LABELS} labels")));
    }
    description("metadata.description", &metadata.description)?;
    for (place, label) in metadata.labels.iter().enumerate() {
        required_name(&format!("metadata.labels[{place}].key"), &label.key)?;
        name(&format!("metadata.labels[{place}].value"), label.value.as_deref().unwrap_or_default())?;
    }
    Ok(metadata)
}
