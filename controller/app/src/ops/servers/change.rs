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

use fleet::Instance;
use proto::{
    forge,
    tenants::{ReturnBrokenServerRequest, Server, ServerRef, UpdateServerRequest},
};

use super::{
    errors::{with_network_field, with_server_field, within_next_system},
    find::{find_server, no_such_server},
    labels::{PLACEMENT_GROUP_SIZE, PROTECTED, set_label},
    request::{resolve_partition, resolve_security_group},
    system::with_system,
    unchanged::check_unchanged,
};
use crate::ops::{
    bounds::check_key_count,
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::{DetailedError, invalid_field},
    fields::{check_description, check_label_count, check_unreserved, check_version, parse_version, required_text},
    instances::reserved_labels::ImageLabel,
    tenant_name::{TenantFilter, TenantName},
};

impl Operations {
    /// Changes what a request names of a server. The rest stays, and so does its disk.
    pub async fn update_server_detailed(
        &self,
        caller: &Caller,
        request: &UpdateServerRequest,
    ) -> Result<Server, DetailedError> {
        caller.require(Permission::ManageInstances)?;
        check_label_count(request.labels.len())?;
        check_key_count(request.ssh_keys.len())?;
        check_unreserved("labels", request.labels.keys())?;
        check_unreserved("remove_labels", request.remove_labels.iter())?;
        let cache = self.store.cached().await?;
        let instance = find_server(&cache, caller, &TenantFilter::from_request(&request.tenant), &request.server)?;
        let sent_version = parse_version("version", Some(&request.version))?;
        let shown = self.server_view(&cache, caller, &instance.host).ok_or_else(|| no_such_server(&request.server))?;
        check_unchanged(&cache, request, &instance, &shown)?;

        let tenant = TenantName::new(&instance.tenant);
        let Instance { mut config, mut metadata, .. } = match &request.next_system {
            Some(system) => with_system(&cache, &instance, system).map_err(within_next_system)?,
            None => instance.clone(),
        };
        if let Some(os) = &mut config.os {
            // The update of an instance keeps the keys unless it has a list of them.
            os.ssh_keys.get_or_insert_default();
        }
        if request.network.is_some() {
            config.network.clone_from(&request.network);
        }
        if let Some(name) = &request.security_group {
            config.network_security_group_id = resolve_security_group(&cache, caller, &tenant, name)?;
        }
        if let Some(name) = &request.partition
            && (name.is_empty() || *name != shown.partition)
        {
            config.infiniband = resolve_partition(&cache, &tenant, name)?;
        }
        if request.placement_group_size > 0 && shown.placement_group.is_empty() {
            return Err(invalid_field("placement_group_size", "is only for an instance of a placement group"));
        }
        change_labels(&mut metadata.labels, request);

        let read_version = sent_version.unwrap_or(instance.config_version).to_string();
        let update = forge::InstanceConfigUpdateRequest {
            instance_id: Some(instance.id.into()),
            if_version_match: Some(read_version.clone()),
            config: Some(config),
            metadata: Some(metadata),
        };
        let outcome = Box::pin(self.update_instance_as(caller, update, ImageLabel::IsCurrent)).await;
        // The cache is live, so this reads the instance as it is after the update.
        let current = find_server(&cache, caller, &TenantFilter::Only(tenant), &instance.id.to_string())?;
        if let Err(refusal) = outcome {
            check_version(&read_version, current.config_version)?;
            return Err(if request.network.is_some() {
                with_network_field(refusal)
            } else {
                with_server_field(refusal)
            });
        }
        self.server_detailed(caller, &ServerRef { server: instance.id.to_string(), tenant: instance.tenant }).await
    }

    /// Requests the release of a server, which the rules carry out.
    pub async fn delete_server_detailed(&self, caller: &Caller, request: &ServerRef) -> Result<(), DetailedError> {
        caller.require(Permission::ManageInstances)?;
        let cache = self.store.cached().await?;
        let id = find_server(&cache, caller, &TenantFilter::from_request(&request.tenant), &request.server)?.id;
        let release = forge::InstanceReleaseRequest { id: Some(id.into()), ..Default::default() };
        self.release_instance_detailed(caller, release).await
    }

    /// Requests the release of a server, and reports a fault of its host's hardware.
    pub async fn return_broken_server(
        &self,
        caller: &Caller,
        request: &ReturnBrokenServerRequest,
    ) -> Result<(), DetailedError> {
        caller.require(Permission::ManageInstances)?;
        let cache = self.store.cached().await?;
        let id = find_server(&cache, caller, &TenantFilter::from_request(&request.tenant), &request.server)?.id;
        check_description("details", &request.details)?;
        let issue = forge::Issue {
            category: forge::IssueCategory::Hardware.into(),
            summary: required_text("summary", &request.summary)?,
            details: request.details.clone(),
        };
        let release = forge::InstanceReleaseRequest { id: Some(id.into()), issue: Some(issue), ..Default::default() };
        self.release_instance_detailed(caller, release).await
    }
}

/// A label that the request both removes and sets is set.
fn change_labels(labels: &mut Vec<forge::Label>, request: &UpdateServerRequest) {
    labels.retain(|label| request.labels.contains_key(&label.key) || !request.remove_labels.contains(&label.key));
    for (key, value) in BTreeMap::from_iter(&request.labels) {
        set_label(labels, key, value);
    }
    if request.placement_group_size > 0 {
        set_label(labels, PLACEMENT_GROUP_SIZE, &request.placement_group_size.to_string());
    }
    if let Some(protected) = request.protected {
        set_label(labels, PROTECTED, &protected.to_string());
    }
}
