//! Allocations that are sent twice, or repeat a name.

use std::collections::BTreeSet;

use fleet::Instance;
use proto::{common, forge};
use sha2::{Digest as _, Sha256};

use super::{
    os::normalize_os,
    placement::{takes_any_host, tenant_of},
};
use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::{DetailedError, field_error, invalid_field},
    error::OpError,
    fields::required_text,
    reason::Reason,
    tenant_name::{ScopedName, TenantName},
};

impl Operations {
    /// Allocates the host that a request names, or any. With a `key`, a repeat returns the instance for as long as that
    /// exists: its id is derived from tenant and key, so nothing else has to be stored.
    pub async fn allocate_once_detailed(
        &self,
        caller: &Caller,
        key: Option<&str>,
        mut request: forge::InstanceAllocationRequest,
    ) -> Result<forge::Instance, DetailedError> {
        caller.require(Permission::ManageInstances)?;
        // A request with an id of its own cannot be carried out twice anyway.
        let key = if request.instance_id.is_none() { key } else { None };
        let Some(key) = key else {
            if takes_any_host(&request) {
                return Box::pin(self.allocate_any_host_detailed(caller, request)).await;
            }
            return self.allocate_instance_detailed(caller, request).await;
        };
        let key = required_text("Idempotency-Key", key)?;
        let ids = [derived_id(&serde_json::json!([tenant_of(caller, &request), key]))];
        request.instance_id = ids.first().cloned();
        // A repeat that comes while the first is under way waits for it.
        let _placing = self.placing.lock().await;
        match self.find_instances_detailed(caller, &ids).await?.pop() {
            Some(earlier) if self.is_repeat(&request, &earlier).await? => Ok(earlier),
            Some(_) => Err(invalid_field("Idempotency-Key", "was used for another instance")),
            None if takes_any_host(&request) => Box::pin(self.search_host(caller, request)).await,
            None => self.allocate_instance_detailed(caller, request).await,
        }
    }

    /// Allocates a batch. With the caller's key, a repeat returns the same instances.
    pub async fn allocate_batch_once_detailed(
        &self,
        caller: &Caller,
        mut requests: Vec<forge::InstanceAllocationRequest>,
    ) -> Result<Vec<forge::Instance>, DetailedError> {
        let Some(key) = caller.request_key() else { return self.allocate_any_hosts_detailed(caller, requests).await };
        let key = required_text("Idempotency-Key", key)?;
        let tenant = requests.first().map(|first| tenant_of(caller, first).to_owned());
        let id_at = |index: usize| derived_id(&serde_json::json!([tenant, key, index]));
        let mut ids = Vec::new();
        for (index, request) in requests.iter_mut().enumerate() {
            ids.push(request.instance_id.get_or_insert_with(|| id_at(index)).clone());
        }
        let earlier = self.find_instances_detailed(caller, &ids).await?;
        if earlier.is_empty() {
            return Box::pin(self.allocate_any_hosts_detailed(caller, requests)).await;
        }
        let was_longer = !self.find_instances_detailed(caller, &[id_at(ids.len())]).await?.is_empty();
        let mut is_repeat = earlier.len() == requests.len() && !was_longer;
        for (request, instance) in requests.iter().zip(&earlier) {
            is_repeat &= self.is_repeat(request, instance).await?;
        }
        if is_repeat { Ok(earlier) } else { Err(invalid_field("Idempotency-Key", "was used for other instances")) }
    }

    /// Returns true if a request asks for the instance that its key has created. Of an instance that has been changed or is
    /// gone, only the name can be compared.
    async fn is_repeat(
        &self,
        request: &forge::InstanceAllocationRequest,
        earlier: &forge::Instance,
    ) -> Result<bool, OpError> {
        let site = self.store.cached().await?;
        let record = earlier.id.as_ref().and_then(|id| site.host(&site.host_of_instance(id.value.parse().ok()?)?));
        if let Some(record) = &record
            && let Some(stored) = &record.instance
            && stored.config_version.number() == 1
        {
            let named_host = request.machine_id.as_ref().and_then(|host| site.find(&host.id).ok());
            let is_same_host = takes_any_host(request) || named_host.is_some_and(|named| named.host.id == stored.host);
            return Ok(is_same_host && asks_for(request, stored));
        }
        let name =
            |metadata: Option<&forge::Metadata>| metadata.map(|metadata| metadata.name.clone()).unwrap_or_default();
        Ok(name(request.metadata.as_ref()) == name(earlier.metadata.as_ref()))
    }

    /// Refuses an instance the name of one of its tenant's servers, which the tenant could then no longer find by it. Other
    /// instances can share a name, as in NICo.
    pub(super) fn check_no_server_has(&self, tenant: &TenantName, name: &str) -> Result<(), DetailedError> {
        if self.cached_now().is_some_and(|site| site.has_server(tenant.as_str(), name)) {
            let why = format!("the tenant has an instance `{name}` already");
            return Err(field_error(OpError::AlreadyExists, "metadata.name", why).because(Reason::NameTaken));
        }
        Ok(())
    }
}

fn derived_id(source: &serde_json::Value) -> common::InstanceId {
    let digest = Sha256::digest(source.to_string());
    let id = uuid::Builder::from_custom_bytes(digest.first_chunk().copied().unwrap_or_default()).into_uuid();
    common::InstanceId { value: id.to_string() }
}

/// Returns true if a request describes this instance, apart from what an allocation fills in.
fn asks_for(request: &forge::InstanceAllocationRequest, stored: &Instance) -> bool {
    let mut config = request.config.clone().unwrap_or_default();
    if normalize_os(&mut config, None).is_err() {
        return false;
    }
    let tenant = TenantName::new(&stored.tenant);
    let group =
        |config: &forge::InstanceConfig| ScopedName::as_known(config.network_security_group_id(), &tenant).to_stored();
    let wanted_type = request.instance_type_id();
    (wanted_type.is_empty() || stored.instance_type_id.as_deref() == Some(wanted_type))
        && request.metadata.clone().unwrap_or_default() == stored.metadata
        && config.os == stored.config.os
        && config.network == stored.config.network
        && config.dpu_extension_services == stored.config.dpu_extension_services
        && hostname(&config) == hostname(&stored.config)
        && group(&config) == group(&stored.config)
        && partitions(&config) == partitions(&stored.config)
}

fn partitions(config: &forge::InstanceConfig) -> BTreeSet<String> {
    let Some(infiniband) = &config.infiniband else { return BTreeSet::new() };
    let of_ports = infiniband.ib_interfaces.iter().filter_map(|interface| interface.ib_partition_id.as_ref());
    of_ports.chain(&infiniband.all_ports_partition_id).map(|id| id.value.to_lowercase()).collect()
}

pub(super) fn hostname(config: &forge::InstanceConfig) -> Option<&str> {
    config.tenant.as_ref()?.hostname.as_deref().filter(|name| !name.is_empty())
}
