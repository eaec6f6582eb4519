//! Changes and releases servers.
//!
//! # Invariant
//!
//! An update changes only the fields that its request names.
//!
//! # The failure that it prevents
//!
//! The update of an instance replaces its whole config. If two clients changed one server at once, the second could
//! write back the security group that the first has just replaced.
//!
//! # Order of steps
//!
//! 1. Find the server among those that the caller sees.
//! 2. Apply the request to a copy of the config and the labels.
//! 3. Update the instance on condition that it has the request's version, or else the one that step 1 has read. An
//!    update that changes nothing passes at any version, so that a client can repeat its request.
//! 4. If that is refused and the version has changed, report a stale version, so that the client reads again.

use std::collections::BTreeMap;

use proto::{
    forge,
    tenants::{Server, ServerRef, UpdateServerRequest},
};

use super::{
    errors::with_server_field,
    find::find_server,
    labels::{check_unreserved, new_label},
    request::{resolve_partition, resolve_security_group},
};
use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::DetailedError,
    fields::{check_version, parse_version},
    tenant_name::{TenantFilter, TenantName},
};

impl Operations {
    /// Changes the security group, the partition or the labels of a server. What the request leaves out stays.
    pub async fn update_server_detailed(
        &self,
        caller: &Caller,
        request: &UpdateServerRequest,
    ) -> Result<Server, DetailedError> {
        caller.require(Permission::ManageInstances)?;
        check_unreserved("labels", request.labels.keys())?;
        check_unreserved("remove_labels", request.remove_labels.iter())?;
        let cache = self.store.cached().await?;
        let instance = find_server(&cache, caller, &TenantFilter::from_request(&request.tenant), &request.server)?;
        let sent_version = parse_version("version", Some(&request.version))?;

        let tenant = TenantName::new(&instance.tenant);
        let mut config = instance.config;
        if let Some(name) = &request.security_group {
            config.network_security_group_id = resolve_security_group(&cache, caller, &tenant, name)?;
        }
        if let Some(name) = &request.partition {
            config.infiniband = resolve_partition(&cache, &tenant, name)?;
        }
        let mut metadata = instance.metadata;
        change_labels(&mut metadata.labels, request);

        let read_version = sent_version.unwrap_or(instance.config_version).to_string();
        let update = forge::InstanceConfigUpdateRequest {
            instance_id: Some(instance.id.into()),
            if_version_match: Some(read_version.clone()),
            config: Some(config),
            metadata: Some(metadata),
        };
        let outcome = Box::pin(self.update_instance_detailed(caller, update)).await;
        // The cache is live, so this reads the instance as it is after the update.
        let current = find_server(&cache, caller, &TenantFilter::Only(tenant), &instance.id.to_string())?;
        if let Err(refusal) = outcome {
            check_version(&read_version, current.config_version)?;
            return Err(with_server_field(refusal));
        }
        self.server_detailed(caller, &ServerRef { server: instance.id.to_string(), tenant: instance.tenant }).await
    }

    /// Requests the release of a server, which the rules carry out.
    pub async fn delete_server_detailed(&self, caller: &Caller, request: &ServerRef) -> Result<(), DetailedError> {
        caller.require(Permission::ManageInstances)?;
        let cache = self.store.cached().await?;
        let id = find_server(&cache, caller, &TenantFilter::from_request(&request.tenant), &request.server)?.id;
        let release = forge::InstanceReleaseRequest { id: Some(id.into()), ..Default::default() };
        Ok(self.release_instance(caller, release).await?)
    }
}

/// Removes the labels that the request removes or sets, and appends those that it sets, sorted by key.
fn change_labels(labels: &mut Vec<forge::Label>, request: &UpdateServerRequest) {
    labels.retain(|label| !request.labels.contains_key(&label.key) && !request.remove_labels.contains(&label.key));
    for (key, value) in BTreeMap::from_iter(&request.labels) {
        labels.push(new_label(key, value));
    }
}
