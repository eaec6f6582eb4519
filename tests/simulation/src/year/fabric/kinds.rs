//! What goes wrong on the fabric, and what tenants ask of it.

use super::partitions::PERMANENT;
use crate::{
    world::fabric::SLOTS,
    year::{
        events::{Event, fabric::FabricEvent, tenants::TenantEvent},
        scene::{Kind, Request, Scene, Trouble, from_to, just},
        tenants,
    },
};

pub(super) const TROUBLES: &[Kind<Trouble>] =
    &[Kind::new(3, loose_cable), Kind::new(3, broken_adapter), Kind::new(3, mix_up), Kind::new(4, absent_manager)];

pub(super) const REQUESTS: &[Kind<Request>] = &[Kind::new(5, change_of_partition), Kind::new(2, end_of_partition)];

/// A tenant has a partition of this name now and then.
const TEMPORARY: &str = "trial";

fn loose_cable(scene: &mut Scene<'_>) -> Option<Trouble> {
    let host = scene.host();
    let slot = scene.rng.usize(1..=SLOTS);
    let mut beginning = Vec::new();
    for _ in 0..scene.rng.u32(..3) {
        for event in [FabricEvent::LinkDown { host, slot }, FabricEvent::LinkUp { host, slot }] {
            beginning.extend([event.into(), Event::Wait(scene.rng.u32(10..40))]);
        }
    }
    beginning.push(FabricEvent::LinkDown { host, slot }.into());
    Some(vec![beginning, vec![FabricEvent::LinkUp { host, slot }.into()]])
}

fn broken_adapter(scene: &mut Scene<'_>) -> Option<Trouble> {
    let host = scene.host();
    let slot = scene.rng.usize(1..=SLOTS);
    let failure = if scene.chance(30) {
        FabricEvent::AdapterDies { host, slot }
    } else {
        FabricEvent::AdapterVanishes { host, slot }
    };
    let mut beginning = vec![failure.into()];
    // A technician may try a restart first.
    if scene.chance(50) {
        beginning.push(FabricEvent::RestartHost { host }.into());
    }
    Some(vec![beginning, vec![FabricEvent::ReplaceAdapter { host, slot }.into()]])
}

fn mix_up(scene: &mut Scene<'_>) -> Option<Trouble> {
    let host = scene.host();
    let other = scene.other_host(host);
    let slot = scene.rng.usize(1..=SLOTS);
    if scene.chance(25) {
        let swap = FabricEvent::SwapCables { host, other, slot };
        return from_to(swap.clone(), swap);
    }
    let swap = Event::from(FabricEvent::SwapAdapters { host, other, slot });
    // Nobody notices the mistake before both hosts have booted.
    Some(vec![vec![swap.clone(), Event::Wait(scene.rng.u32(150..300))], vec![swap]])
}

fn absent_manager(scene: &mut Scene<'_>) -> Option<Trouble> {
    let mut stages = Vec::new();
    let mut repairs = Vec::new();
    if scene.chance(70) {
        let agent = scene.chance(50);
        // If the site warns of this standby, the operator has time to act.
        stages.push(vec![FabricEvent::AddStandby { agent }.into(), Event::Wait(if agent { 60 } else { 720 })]);
        repairs.push(FabricEvent::RemoveStandby.into());
    }
    if scene.chance(70) {
        stages.push(vec![FabricEvent::StopMaster.into()]);
        repairs.push(FabricEvent::StartMaster.into());
    } else {
        stages.push(vec![FabricEvent::StopAgent.into()]);
        repairs.push(FabricEvent::StartAgent.into());
    }
    // A tenant arrives before the site can know that no change reaches the fabric.
    if scene.chance(70)
        && let Some(stop) = stages.last_mut()
    {
        stop.extend(tenants::creation(scene, None));
        stop.push(Event::Wait(300));
    }
    scene.rng.shuffle(&mut repairs);
    stages.push(repairs);
    Some(stages)
}

fn change_of_partition(scene: &mut Scene<'_>) -> Option<Request> {
    let server = scene.server()?;
    let partition = scene.one_of(&[Some(PERMANENT), Some(PERMANENT), Some(TEMPORARY), None]);
    let mut events = Vec::new();
    if partition == Some(TEMPORARY) {
        events.push(FabricEvent::CreatePartition { tenant: server.tenant.clone(), name: TEMPORARY.to_owned() }.into());
    }
    let partition = partition.map(str::to_owned);
    events
        .push(TenantEvent::SetPartition { tenant: server.tenant.clone(), name: server.name.clone(), partition }.into());
    Some(events)
}

/// The site has to refuse this while the partition has servers.
fn end_of_partition(scene: &mut Scene<'_>) -> Option<Request> {
    just(FabricEvent::DeletePartition { tenant: scene.tenant(), name: TEMPORARY.to_owned() })
}
