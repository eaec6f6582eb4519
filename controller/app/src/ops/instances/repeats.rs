//! Allocations that are sent twice, or repeat a name.

use std::collections::BTreeSet;

use proto::{common, forge};
use sha2::{Digest as _, Sha256};

use super::placement::{takes_any_host, tenant_of};
use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    error::{OpError, invalid},
    fields::required_text,
    tenant_name::{TenantFilter, TenantName},
    tenants::capacity::rented_hosts,
};

impl Operations {
    /// Allocates the host that a request names, or any. With a `key`, a repeat returns the instance for as long as that
    /// exists: its id is derived from tenant and key, so nothing else has to be stored.
    pub async fn allocate_once(
        &self,
        caller: &Caller,
        key: Option<&str>,
        mut request: forge::InstanceAllocationRequest,
    ) -> Result<forge::Instance, OpError> {
        caller.require(Permission::ManageInstances)?;
        let Some(key) = key.filter(|_| request.instance_id.is_none()) else {
            return match takes_any_host(&request) {
                true => Box::pin(self.allocate_any_host(caller, request)).await,
                false => self.allocate_instance(caller, request).await,
            };
        };
        let key = required_text("Idempotency-Key", key)?;
        let digest = Sha256::digest(serde_json::json!([tenant_of(caller, &request), key]).to_string());
        let id = uuid::Builder::from_custom_bytes(digest.first_chunk().copied().unwrap_or_default()).into_uuid();
        let ids = [common::InstanceId { value: id.to_string() }];
        let name = request.metadata.as_ref().map(|metadata| metadata.name.clone()).unwrap_or_default();
        request.instance_id = ids.first().cloned();
        // A repeat that comes while the first is under way waits for it.
        let _placing = self.placing.lock().await;
        match self.find_instances(caller, &ids).await?.pop() {
            Some(earlier) if earlier.metadata.as_ref().is_some_and(|metadata| metadata.name == name) => Ok(earlier),
            Some(_) => Err(invalid("Idempotency-Key", "was used for another instance")),
            None if takes_any_host(&request) => Box::pin(self.search_host(caller, request)).await,
            None => self.allocate_instance(caller, request).await,
        }
    }

    /// What a caller should know of an allocation that will be accepted all the same.
    #[must_use]
    pub fn allocation_warning(&self, caller: &Caller, request: &forge::InstanceAllocationRequest) -> Option<String> {
        let (tenant, mut keys) = (tenant_of(caller, request), BTreeSet::new());
        let twice =
            request.metadata.iter().flat_map(|metadata| &metadata.labels).find(|label| !keys.insert(&label.key));
        let twice = twice.map(|label| format!("the label `{}` is given twice", label.key.escape_default()));
        let shared = request.config.as_ref().and_then(hostname).and_then(|name| {
            let hosts = rented_hosts(&*self.cached_now()?, caller, &TenantFilter::Only(TenantName::new(tenant)));
            let mut others = hosts.iter().filter_map(|record| record.instance.as_ref());
            let other = others.find(|other| {
                other.deletion_requested_at.is_none()
                    && hostname(&other.config).is_some_and(|it| it.eq_ignore_ascii_case(name))
            })?;
            Some(format!("instance {} has the host name `{}` too", other.id, name.escape_default()))
        });
        [self.new_tenant_warning(caller, tenant), shared, twice]
            .into_iter()
            .flatten()
            .reduce(|all, one| format!("{all}; {one}"))
    }
}

fn hostname(config: &forge::InstanceConfig) -> Option<&str> {
    config.tenant.as_ref()?.hostname.as_deref().filter(|name| !name.is_empty())
}
