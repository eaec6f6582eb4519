//! Changes and releases servers.

use std::collections::BTreeMap;

use proto::{
    forge,
    tenants::{Server, ServerRef, UpdateServerRequest},
};

use super::{
    check_unreserved, flattened,
    list::find,
    new_label,
    request::{group, infiniband},
};
use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    error::OpError,
    fields::check_version,
};

impl Operations {
    /// Changes what a request names of a server.
    pub async fn update_server(&self, caller: &Caller, request: &UpdateServerRequest) -> Result<Server, OpError> {
        caller.require(Permission::ManageInstances)?;
        check_unreserved("labels", request.labels.keys())?;
        check_unreserved("remove_labels", request.remove_labels.iter())?;
        let site = self.store.cached().await?;
        let instance = find(&site, caller, &request.tenant, &request.server)?;
        check_version(&request.version, instance.config_version)?;
        let (mut config, mut metadata) = (instance.config, instance.metadata);
        if let Some(named) = &request.security_group {
            config.network_security_group_id = group(&site, caller, &instance.tenant, named)?;
        }
        if let Some(named) = &request.partition {
            config.infiniband = infiniband(&site, &instance.tenant, named)?;
        }
        metadata
            .labels
            .retain(|one| !request.labels.contains_key(&one.key) && !request.remove_labels.contains(&one.key));
        metadata.labels.extend(BTreeMap::from_iter(&request.labels).iter().map(|(key, value)| new_label(key, value)));
        let update = forge::InstanceConfigUpdateRequest {
            instance_id: Some(instance.id.into()),
            if_version_match: Some(instance.config_version.to_string()),
            config: Some(config),
            metadata: Some(metadata),
        };
        let updated = Box::pin(self.update_instance(caller, update)).await;
        let now = find(&site, caller, "", &instance.id.to_string())?;
        if let Err(refusal) = updated {
            // Another change has come between the reading and this one.
            check_version(&instance.config_version.to_string(), now.config_version)?;
            return Err(flattened(refusal));
        }
        self.server(caller, &ServerRef { server: instance.id.to_string(), tenant: instance.tenant }).await
    }

    /// Releases a server.
    pub async fn delete_server(&self, caller: &Caller, request: &ServerRef) -> Result<(), OpError> {
        caller.require(Permission::ManageInstances)?;
        let id = find(&*self.store.cached().await?, caller, &request.tenant, &request.server)?.id;
        self.release_instance(caller, forge::InstanceReleaseRequest { id: Some(id.into()), ..Default::default() }).await
    }
}
