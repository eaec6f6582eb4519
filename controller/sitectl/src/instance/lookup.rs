//! Finds instances by id or name.

use proto::{common, forge};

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
    // Requested in batches, so that responses do not grow with the site.
    let mut instances = Vec::with_capacity(ids.len());
    for portion in ids.chunks(100) {
        instances.extend(by_ids(controller, portion.to_vec()).await?);
    }
    Ok(instances)
}

/// An instance by its id, its name, or the name of its host.
pub(super) async fn find(controller: &mut Controller, name: &str) -> Result<forge::Instance, Failure> {
    let missing =
        || Failure::NotFound(format!("no instance has the id or name `{name}`, and no host of that name has one"));
    if uuid::Uuid::try_parse(name).is_ok() {
        return by_id(controller, &common::InstanceId { value: name.to_owned() }).await?.ok_or_else(missing);
    }
    if let Some(host) = controller.host(name).await?.filter(|host| !host.instance_id.is_empty()) {
        return by_id(controller, &common::InstanceId { value: host.instance_id }).await?.ok_or_else(missing);
    }
    let named = |instance: &forge::Instance| instance.metadata.as_ref().is_some_and(|metadata| metadata.name == name);
    let mut found: Vec<_> = all(controller).await?.into_iter().filter(named).collect();
    match (found.pop(), found.len()) {
        (Some(instance), 0) => Ok(instance),
        (Some(_), _) => Err(Failure::Refused(format!("several instances are named `{name}`; use an id"))),
        (None, _) => Err(missing()),
    }
}
