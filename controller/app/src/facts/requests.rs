//! Facts about a host's requests, its instance and its validation. For [`super::snapshot`] alone.

use fleet::{
    Event, EventKind, HostRecord, RequestKind, UpdateSlot,
    network::{changing_links, desired_services},
};
use types::Timestamp;

use super::{
    findings::Findings,
    installation::{asks_for_call_home, with_installation},
    journal,
};
use crate::{act, power::Order};

pub(super) fn requests(record: &HostRecord) -> rules::Requests {
    let stands = |kind| record.request(kind).is_some();
    let says = |kind, argument| {
        record.request(kind).and_then(|request| request.argument(argument)).is_some_and(|text| text == "true")
    };
    let asked_at = |kind| record.request(kind).map(|request| request.at.micros());
    let operation = record.request(RequestKind::Maintenance).and_then(|request| request.argument("operation"));
    // An approval from before the instance was not its tenant's.
    let maintenance_approved = record.request(RequestKind::Maintenance).is_some_and(|request| {
        request.is_approved() && record.instance.as_ref().is_none_or(|instance| request.at >= instance.created_at)
    });
    rules::Requests {
        force_delete: stands(RequestKind::ForceDelete),
        decommission: stands(RequestKind::Decommission),
        host_reprovision: stands(RequestKind::HostReprovision),
        host_reprovision_approved: says(RequestKind::HostReprovision, "approved"),
        host_reprovision_by_rack: says(RequestKind::HostReprovision, "rack"),
        update_queued: record.update_slot() == Some(UpdateSlot::Queued),
        machine_validation: stands(RequestKind::MachineValidation),
        bom_validation: stands(RequestKind::BomValidation),
        maintenance: stands(RequestKind::Maintenance),
        maintenance_approved,
        maintenance_immediate: says(RequestKind::Maintenance, "immediate")
            && (record.instance.is_none() || maintenance_approved),
        maintenance_risks_damage: says(RequestKind::Maintenance, Order::RISK_DAMAGE),
        maintenance_operation: serde_json::from_value(operation.into()).unwrap_or_default(),
        reset: stands(RequestKind::Reset),
        retry: record.request(RequestKind::Retry).is_some_and(|request| is_current_retry(record, request.at)),
        boot_configuration: stands(RequestKind::BootConfiguration),
        manual_upgrade_done: stands(RequestKind::ManualUpgradeDone),
        maintenance_requested_at: asked_at(RequestKind::Maintenance),
        host_reprovision_requested_at: asked_at(RequestKind::HostReprovision),
    }
}

/// A request to retry is for the failure that it was made after, not for a later one. Without a failure, it is for the
/// state in which the host waits.
pub(crate) fn is_current_retry(record: &HostRecord, asked_at: Timestamp) -> bool {
    match &record.life.failure {
        Some(failure) => asked_at > failure.at,
        None => asked_at.micros() > record.life.version.micros(),
    }
}

pub(super) fn instance(record: &HostRecord, found: &Findings<'_>, site: &rules::Site) -> rules::Instance {
    let facts = rules::Instance { segments_ready: true, phone_home_seen: true, ..found.area() };
    let Some(instance) = &record.instance else { return facts };
    let services = desired_services(&record.host, Some(instance));
    let confirmed = |removed: bool| {
        services.iter().filter(|one| one.removed.is_some() == removed).all(|one| one.unconfirmed(record).is_none())
    };
    let waits_for_home = asks_for_call_home(instance);
    // A request from before the instance was a former tenant's.
    let is_requested = |kind| record.request(kind).is_some_and(|request| request.at >= instance.created_at);
    let custom_ipxe_requested = is_requested(RequestKind::CustomIpxe);
    let open = [RequestKind::InstanceReboot, RequestKind::CustomIpxe].into_iter().filter(|kind| is_requested(*kind));
    let requested_at =
        open.filter_map(|kind| Some(record.request(kind)?.at)).chain(instance.deletion_requested_at).min();
    let facts = rules::Instance {
        requested_at: requested_at.map(Timestamp::micros),
        reboot_requested: is_requested(RequestKind::InstanceReboot),
        present: true,
        tenant: instance.tenant.clone(),
        deletion_requested: instance.deletion_requested_at.is_some(),
        custom_ipxe_requested,
        network_update_pending: instance.network_update.is_some(),
        phone_home_seen: !waits_for_home || (instance.phone_home_at.is_some() && !custom_ipxe_requested),
        network_version: Some(instance.desired_instance_version),
        generated_segments: i64::try_from(changing_links(&record.host, instance).len()).unwrap_or(i64::MAX),
        // The controller itself generates segments without delay.
        segments_ready: !site.segment_service
            || journal::of_host(record)
                .get(act::PREPARE_SEGMENTS)
                .is_some_and(|last| last.status == rules::ActionStatus::Done),
        extension_services: i64::try_from(services.len()).unwrap_or(i64::MAX),
        extension_services_ready: confirmed(false).into(),
        extension_services_terminated: confirmed(true).into(),
        ..facts
    };
    if site.boot_service { with_installation(facts, record, instance, site) } else { facts }
}

pub(super) fn validation(record: &HostRecord, found: &Findings<'_>) -> rules::Validation {
    let entered = record.life.version.micros();
    let events = record.events.get(&record.host.id);
    let run =
        events.into_iter().flatten().find(|event| event.kind == EventKind::Validated && event.at.micros() > entered);
    let mut reported: rules::Validation = found.area();
    // They were those of an earlier inventory.
    if found.at(rules::Validation::sku_differences) < record.event_at(&record.host.id, &[EventKind::Discovered]) {
        reported.sku_differences = Default::default();
    }
    rules::Validation {
        completed: run.is_some(),
        failed: run.is_some_and(Event::says_failed),
        verify_requested_at: record.request(RequestKind::BomValidation).map(|request| request.at.micros()),
        match_attempted_at: journal::last_begun(record, act::FIND_SKU_MATCH).map(Timestamp::micros),
        ..reported
    }
}
