//! The extension services in an instance's config: checks them, and keeps removed ones until they have ended.

use fleet::{
    Dpu, ExtensionService, ExtensionServiceId, HostRecord, Instance, InstanceServices, network::DesiredService,
};
use proto::{MachineId, forge};
use store::{StoreError, Tx};
use types::Timestamp;

use crate::ops::{
    detailed_error::{DetailedError, field_error, invalid_field},
    error::OpError,
    tenant_name::TenantName,
};

const FIELD: &str = "config.dpu_extension_services.service_configs";

/// Services of an instance: each is in every configuration of its DPUs.
const MAX_SERVICES: usize = 8;

/// The services that a config names, if the tenant has them and the host can run those that are new to it.
pub(super) async fn wanted_services(
    tx: &mut Tx,
    config: &forge::InstanceConfig,
    tenant: &TenantName,
    record: &HostRecord,
) -> Result<Vec<ExtensionService>, DetailedError> {
    let named = config.dpu_extension_services.as_ref().map_or(&[][..], |all| &all.service_configs);
    if named.len() > MAX_SERVICES {
        return Err(invalid_field(FIELD, format_args!("more than {MAX_SERVICES} services")));
    }
    let mut wanted: Vec<ExtensionService> = Vec::new();
    for (index, one) in named.iter().enumerate() {
        let field = format!("{FIELD}[{index}].service_id");
        let id: ExtensionServiceId = one.service_id.parse().map_err(|error| invalid_field(&field, error))?;
        if wanted.iter().any(|other| other.id == id) {
            return Err(invalid_field(&field, "is named twice"));
        }
        let versions = tx.extension_service(&id.to_string()).await?;
        let Some(newest) = versions.last().filter(|newest| tenant.is(&newest.tenant)).map(|newest| newest.version)
        else {
            return Err(invalid_field(&field, "the tenant has no such service"));
        };
        let unknown =
            || invalid_field(&format!("{FIELD}[{index}].version"), format_args!("is unknown: the newest is {newest}"));
        wanted.push(versions.into_iter().find(|known| known.version.to_string() == one.version).ok_or_else(unknown)?);
    }
    check_host(record, &wanted).map_err(|error| field_error(OpError::FailedPrecondition, FIELD, error))?;
    Ok(wanted)
}

fn check_host(record: &HostRecord, wanted: &[ExtensionService]) -> Result<(), &'static str> {
    let has = record.instance.as_ref().and_then(|instance| instance.services.as_ref());
    if wanted.iter().all(|one| has.is_some_and(|has| has.wanted.contains(one))) {
        return Ok(());
    }
    let can_run = |dpu: &Dpu| record.observations.get(&dpu.id).and_then(|seen| seen.is_of_own_agent()) == Some(false);
    if record.dpus.is_empty() || !record.dpus.iter().all(can_run) {
        return Err("this host does not support extension services");
    }
    // A report from before its removal would pass for one of the new start.
    let ending = has.map_or(&[][..], |has| &has.removed);
    if ending.len() >= MAX_SERVICES || ending.iter().any(|(service, _)| wanted.contains(service)) {
        return Err("removed services have to end first");
    }
    Ok(())
}

/// Gives an instance other services, with a new version for its DPUs to confirm.
pub(super) fn change_services(instance: &mut Instance, wanted: Vec<ExtensionService>, now: Timestamp) {
    if instance.services.as_ref().map_or(&[][..], |has| &has.wanted) == wanted {
        return;
    }
    let version = instance.extension_service_version().next(now.micros());
    let (before, mut removed) = instance.services.take().map(|has| (has.wanted, has.removed)).unwrap_or_default();
    removed.extend(before.into_iter().filter(|one| !wanted.contains(one)).map(|one| (one, now)));
    instance.services = Some(Box::new(InstanceServices { version, wanted, removed }));
}

/// Drops the removed services that have ended on all DPUs of a host.
pub(in crate::ops) async fn drop_ended_services(tx: &mut Tx, host: &MachineId) -> Result<(), StoreError> {
    let record = tx.host_record(host).await?;
    let Some(mut instance) = record.instance.clone() else { return Ok(()) };
    if let Some(services) = &mut instance.services {
        services
            .removed
            .retain(|(service, at)| DesiredService { service, removed: Some(*at) }.unconfirmed(&record).is_some());
    }
    if record.instance.as_ref() == Some(&instance) {
        return Ok(());
    }
    tx.store_instance(&instance, instance.config_version, instance.desired_instance_version).await
}
