//! The interfaces of an instance as its tenant sees them, each with its own state. Pure.

use fleet::{
    HostRecord, Instance, InstanceInterface, Observation, UpdateStage, Vpc,
    network::{host_sides, runs_instance_network},
};
use proto::forge::{InstanceInterfaceStatus, InterfaceState};

/// The interfaces in the DPUs' configuration, and the others that a network update is about to add or has taken from
/// those.
pub(super) fn interface_statuses(
    instance: &Instance,
    record: &HostRecord,
    vpcs: &[Vpc],
    is_due: bool,
) -> (Vec<InstanceInterfaceStatus>, Vec<InstanceInterfaceStatus>) {
    let is_released = instance.deletion_requested_at.is_some();
    let desired = instance.interfaces.iter().map(|interface| {
        let dpu = record.dpus.iter().find(|dpu| dpu.position == interface.dpu_position);
        let seen = dpu.and_then(|dpu| record.observations.get(&dpu.id));
        let seen = seen.filter(|seen| !is_due && runs_instance_network(seen, instance));
        let state = if is_released { InterfaceState::Removing } else { state(instance, interface, seen.is_some()) };
        seen.map_or_else(|| unconfirmed(interface, state), |seen| confirmed(interface, state, seen, vpcs))
    });
    let others = instance.network_update.iter().flat_map(|update| {
        let is_coming = update.stage == UpdateStage::Requested && !is_released;
        let state = if is_coming { InterfaceState::Pending } else { InterfaceState::Removing };
        let others = update.interfaces.iter().filter(|other| at_port_of(other, &instance.interfaces).is_none());
        others.map(move |other| unconfirmed(other, state))
    });
    (desired.collect(), others.collect())
}

/// State of an interface in its DPU's configuration, in an instance that stays.
fn state(instance: &Instance, interface: &InstanceInterface, is_confirmed: bool) -> InterfaceState {
    let update = instance.network_update.as_ref();
    // Its successor while the update is requested, its predecessor once that is promoted.
    match update.map(|update| (update.stage, at_port_of(interface, &update.interfaces))) {
        Some((UpdateStage::Requested, None)) => InterfaceState::Removing,
        Some((UpdateStage::Requested, Some(next))) if next != interface => InterfaceState::Changing,
        _ if is_confirmed => InterfaceState::Applied,
        Some((UpdateStage::Promoted, Some(former))) if former != interface => InterfaceState::Changing,
        _ => InterfaceState::Pending,
    }
}

fn at_port_of<'a>(interface: &InstanceInterface, all: &'a [InstanceInterface]) -> Option<&'a InstanceInterface> {
    all.iter().find(|other| (other.dpu_position, other.function) == (interface.dpu_position, interface.function))
}

/// Only what tells the tenant which interface it is.
fn unconfirmed(interface: &InstanceInterface, state: InterfaceState) -> InstanceInterfaceStatus {
    InstanceInterfaceStatus {
        virtual_function_id: interface.function.virtual_function(),
        device: interface.device.clone(),
        device_instance: interface.device_instance,
        state: Some(state.into()),
        ..Default::default()
    }
}

/// Addresses are shown once the interface's DPU has confirmed the current version.
fn confirmed(
    interface: &InstanceInterface,
    state: InterfaceState,
    seen: &Observation,
    vpcs: &[Vpc],
) -> InstanceInterfaceStatus {
    let uuid = interface.internal_uuid.to_string();
    let mut reported = seen.details.interfaces.iter();
    let observed = reported.find(|observed| observed.internal_uuid.as_ref().is_some_and(|id| id.value == uuid));
    let sides: Vec<_> = vpcs.iter().flat_map(|vpc| host_sides(vpc, interface)).collect();
    InstanceInterfaceStatus {
        mac_address: observed.and_then(|observed| observed.mac_address.clone()),
        addresses: sides.iter().map(|side| side.address.to_string()).collect(),
        gateways: sides.iter().map(|side| side.gateway.to_string()).collect(),
        prefixes: sides.iter().map(|side| side.prefix.to_string()).collect(),
        ..unconfirmed(interface, state)
    }
}
