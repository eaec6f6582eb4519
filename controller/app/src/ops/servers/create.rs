//! Creates servers, all or none, or finds that the request has been fulfilled before.

use std::collections::BTreeSet;

use fleet::{Instance, InstanceId, SiteCache};
use proto::{
    MachineId, forge,
    tenants::{CreateServersRequest, Server},
};
use store::Author;

use super::{
    ORDER, REQUEST, flattened, label,
    placement::Demand,
    request::{digest, instance_type, names, template},
};
use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    error::OpError,
    fields::{required_text, short_text},
    instances::allocate::InstanceNames,
    tenants::{
        accounts::{check_known, check_quota},
        capacity::{count_of, hosts_of},
    },
};

/// Hosts that look free and may refuse a request before it fails: each try takes the writer.
const MAX_TRIES: usize = 20;

impl Operations {
    /// Chooses hosts and allocates them in one transaction. The same request again returns the same servers.
    pub async fn create_servers(
        &self,
        caller: &Caller,
        request: &CreateServersRequest,
    ) -> Result<Vec<Server>, OpError> {
        caller.require(Permission::ManageInstances)?;
        let (tenant, names) =
            (required_text("tenant", &caller.tenant_for("tenant", &request.tenant)?)?, names(request)?);
        short_text("same", &request.same)?;
        let placing = self.placing.lock().await;
        let site = self.store.cached().await?;
        check_known(&site, caller, &tenant)?;
        let ids = match earlier(&site, &tenant, &names, request)? {
            Some(ids) => ids,
            None => Box::pin(self.allocate_servers(&site, caller, &tenant, &names, request)).await?,
        };
        drop(placing);
        let site = self.store.cached().await?;
        Ok(ids.into_iter().filter_map(|id| self.server_view(&site, caller, &site.host_of_instance(id)?)).collect())
    }

    async fn allocate_servers(
        &self,
        site: &SiteCache,
        caller: &Caller,
        tenant: &str,
        names: &[String],
        request: &CreateServersRequest,
    ) -> Result<Vec<InstanceId>, OpError> {
        // These would be the refusals of each host.
        self.store.check_pause()?;
        caller.author().into_iter().try_for_each(Author::check_reason)?;
        let instance_type = &instance_type(site, &request.r#type)?;
        let template = template(site, caller, tenant, instance_type, request)?;
        if let Some(record) = site.tenants.get(tenant).pop() {
            check_quota(&record, instance_type, count_of(site, tenant, instance_type), names.len())?;
        }
        let (count, config) = (names.len(), template.config.as_ref());
        let mut demand = Demand { tenant, count, instance_type, same: &request.same, config, refused: BTreeSet::new() };
        // It says more than that no further host is free.
        let mut last_refusal = None;
        for _ in 0..MAX_TRIES {
            let hosts = match self.place(site, &demand).await {
                Ok(hosts) => hosts,
                Err(unmet) => return Err(last_refusal.unwrap_or(unmet)),
            };
            let requests = hosts.iter().zip(names).map(|(host, name)| allocation(&template, host, name)).collect();
            let (index, error) = match self.allocate_together(caller, requests, InstanceNames::Unique).await {
                Ok(instances) => {
                    return instances.iter().map(|one| crate::ops::instance_id("id", one.id.as_ref())).collect();
                }
                Err(OpError::InBatch { index, error }) => (index, *error),
                Err(error) => return Err(flattened(error)),
            };
            match error {
                OpError::HostTaken { .. } | OpError::Unallocatable { .. } => {}
                OpError::FailedPrecondition(_) => last_refusal = Some(flattened(error)),
                error => return Err(flattened(error)),
            }
            demand.refused.extend(hosts.get(index).cloned());
        }
        Err(last_refusal.unwrap_or_else(|| demand.unmet()))
    }
}

/// The servers that this request has created before, if it has. Those that are being released hold no name.
fn earlier(
    site: &SiteCache,
    tenant: &str,
    names: &[String],
    request: &CreateServersRequest,
) -> Result<Option<Vec<InstanceId>>, OpError> {
    let (hosts, digest) = (hosts_of(site, tenant), digest(request));
    let is_asked = |name: &str| name == request.name || names.iter().any(|one| one.eq_ignore_ascii_case(name));
    let is_in_the_way = |one: &&Instance| {
        one.deletion_requested_at.is_none() && (is_asked(&one.metadata.name) || label(one, ORDER).is_some_and(is_asked))
    };
    let present = Vec::from_iter(hosts.iter().filter_map(|record| record.instance.as_ref()).filter(is_in_the_way));
    let Some(first) = present.first() else { return Ok(None) };
    let is_of_request = |one: &Instance| {
        let user_data = one.config.os.as_ref().and_then(|os| os.user_data.as_deref());
        label(one, REQUEST) == Some(&digest)
            && user_data.unwrap_or_default() == crate::input::user_data::cleaned(&request.user_data)
    };
    let id_of =
        |name: &String| present.iter().find(|one| one.metadata.name == *name && is_of_request(one)).map(|one| one.id);
    names.iter().map(id_of).collect::<Option<Vec<_>>>().map(Some).ok_or_else(|| {
        let why = match is_of_request(first) {
            true => format!("name: {} of the {} servers `{}` are left", present.len(), names.len(), request.name),
            false => format!("name: `{}` is taken by a different request", request.name),
        };
        OpError::AlreadyExists(why).because("name_taken")
    })
}

fn allocation(
    template: &forge::InstanceAllocationRequest,
    host: &MachineId,
    name: &str,
) -> forge::InstanceAllocationRequest {
    let mut request = forge::InstanceAllocationRequest { machine_id: Some(host.into()), ..template.clone() };
    name.clone_into(&mut request.metadata.get_or_insert_default().name);
    request.config.get_or_insert_default().tenant.get_or_insert_default().hostname = Some(name.to_owned());
    request
}
