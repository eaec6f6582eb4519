//! Finds instances by id or name.

use std::collections::HashMap;

use fleet::AmbiguousName;
use proto::{common, forge, site};

use crate::{connect::Controller, failure::Failure};

async fn by_ids(
    controller: &mut Controller,
    instance_ids: Vec<common::InstanceId>,
) -> Result<Vec<forge::Instance>, Failure> {
    let failure = controller.failure();
    let request = forge::InstancesByIdsRequest { instance_ids };
    Ok(controller.forge.find_instances_by_ids(request).await.map_err(failure)?.into_inner().instances)
}

pub(super) async fn by_id(
    controller: &mut Controller,
    id: &common::InstanceId,
) -> Result<Option<forge::Instance>, Failure> {
    match by_ids(controller, vec![id.clone()]).await {
        Ok(instances) => Ok(instances.into_iter().next()),
        Err(Failure::NotFound(_)) => Ok(None),
        Err(failure) => Err(failure),
    }
}

pub(super) async fn all(controller: &mut Controller) -> Result<Vec<forge::Instance>, Failure> {
    let failure = controller.failure();
    let filter = forge::InstanceSearchFilter::default();
    let ids = controller.forge.find_instance_ids(filter).await.map_err(failure)?.into_inner().instance_ids;
    in_batches(controller, &ids).await
}

/// So that responses do not grow with the site.
pub(super) async fn in_batches(
    controller: &mut Controller,
    ids: &[common::InstanceId],
) -> Result<Vec<forge::Instance>, Failure> {
    let mut instances = Vec::with_capacity(ids.len());
    for portion in ids.chunks(100) {
        instances.extend(by_ids(controller, portion.to_vec()).await?);
    }
    Ok(instances)
}

/// The names of the instances with these ids, by id.
pub(crate) async fn names_of(
    controller: &mut Controller,
    ids: Vec<String>,
) -> Result<HashMap<String, String>, Failure> {
    let ids: Vec<_> = ids.into_iter().map(|value| common::InstanceId { value }).collect();
    let entry = |instance: &forge::Instance| (id_of(instance).to_owned(), name_of(instance).to_owned());
    Ok(in_batches(controller, &ids).await?.iter().map(entry).collect())
}

pub(super) fn id_of(instance: &forge::Instance) -> &str {
    instance.id.as_ref().map_or("", |id| &id.value)
}

pub(super) fn name_of(instance: &forge::Instance) -> &str {
    instance.metadata.as_ref().map_or("", |metadata| &metadata.name)
}

pub(super) fn tenant_of(instance: &forge::Instance) -> &str {
    let tenant = instance.config.as_ref().and_then(|config| config.tenant.as_ref());
    tenant.map_or("", |tenant| &tenant.tenant_organization_id)
}

fn is_released(instance: &forge::Instance) -> bool {
    let status = instance.status.as_ref().and_then(|status| status.tenant.as_ref());
    status.is_some_and(|status| status.state() == forge::TenantState::Terminating)
}

/// Instances with this name in any case: all, or enough for a refusal.
async fn named(controller: &mut Controller, name: &str) -> Result<Vec<forge::Instance>, Failure> {
    let request = site::ListInstancesRequest { name: name.to_owned(), ..Default::default() };
    let mut instances = match controller.site.list_instances(request).await {
        Err(status) if status.code() == tonic::Code::Unimplemented => all(controller).await?,
        answer => answer.map_err(controller.failure())?.into_inner().instances,
    };
    instances.retain(|instance| name_of(instance).to_lowercase() == name.to_lowercase());
    fleet::leave_out_succeeded(&mut instances, |one| (tenant_of(one), is_released(one)));
    Ok(instances)
}

/// An instance by its id, its name, or the name or machine id of its host. An id never stands for anything else, so
/// that no tenant's choice of a name can make another instance unreachable.
pub(super) async fn find(controller: &mut Controller, name: &str) -> Result<forge::Instance, Failure> {
    let missing =
        || Failure::NotFound(format!("no instance has the id or name `{name}`, and no host of that name has one"));
    // As from an unset variable of a script; it must not fit the instances without a name.
    if name.is_empty() {
        return Err(missing());
    }
    if uuid::Uuid::try_parse(name).is_ok() {
        return by_id(controller, &common::InstanceId { value: name.to_owned() }).await?.ok_or_else(missing);
    }
    let on_host = controller.readable_host(name).await?.map(|host| host.instance_id).filter(|id| !id.is_empty());
    let mut fitting = named(controller, name).await?;
    if let Some(id) = &on_host {
        fitting.retain(|instance| id_of(instance) != id);
        let instance = by_id(controller, &common::InstanceId { value: id.clone() }).await?;
        fitting.insert(0, instance.ok_or_else(missing)?);
    }
    // A name in another case is reason enough to refuse, but not to act.
    let found = only(controller, name, fitting).await?;
    found.filter(|instance| on_host.is_some() || name_of(instance) == name).ok_or_else(missing)
}

/// The only instance that fits a name, or the refusal with each one's tenant and host.
async fn only(
    controller: &mut Controller,
    name: &str,
    mut fitting: Vec<forge::Instance>,
) -> Result<Option<forge::Instance>, Failure> {
    if fitting.len() < 2 {
        return Ok(fitting.pop());
    }
    let mut placed = Vec::new();
    for instance in fitting {
        let machine = instance.machine_id.clone().unwrap_or_default().id;
        placed.push((instance, controller.readable_host(&machine).await?.map_or(machine, |host| host.name)));
    }
    let found = AmbiguousName::check(name, "instance", placed, |(instance, host)| {
        (id_of(instance).to_owned(), format!("`{}` of {} on {host}", name_of(instance), tenant_of(instance)))
    });
    Ok(found.map_err(|several| Failure::Refused(several.to_string()))?.map(|(instance, _)| instance))
}
