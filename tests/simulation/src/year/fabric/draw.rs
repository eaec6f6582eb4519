//! Draws an episode of the fabric: tenants use two hosts, one or two things go wrong, life goes on meanwhile, and then
//! people put things right.

use super::partitions::PERMANENT;
use crate::{
    site::Site,
    tenants::TENANTS,
    world::fabric::SLOTS,
    year::events::{Event, fabric::FabricEvent, tenants::TenantEvent},
};

/// A tenant has a partition of this name for one episode.
const TEMPORARY: &str = "trial";

pub(super) fn episode(site: &mut Site) -> Vec<Event> {
    let mut numbers = Vec::from_iter(1..=site.hosts.len());
    site.rng.shuffle(&mut numbers);
    let mut draft =
        Draft { site, hosts: [numbers[0], numbers[1]], events: Vec::new(), repairs: Vec::new(), ending: Vec::new() };
    for host in draft.hosts {
        if draft.site.chance(70) {
            draft.use_partition(host);
        }
    }
    draft.events.push(Event::Rest);
    match draft.site.rng.u32(..100) {
        0..50 => draft.trouble_with_parts(),
        50..85 => draft.trouble_with_managers(),
        _ => {
            draft.trouble_with_managers();
            draft.trouble_with_parts();
        }
    }
    for _ in 0..draft.site.rng.u32(..3) {
        draft.pause();
        draft.routine();
    }
    draft.pause();
    draft.finish()
}

struct Draft<'a> {
    site: &'a mut Site,
    /// The numbers of the hosts that the episode is about.
    hosts: [usize; 2],
    events: Vec<Event>,
    /// These undo the troubles, in any order.
    repairs: Vec<FabricEvent>,
    /// With these, tenants give back what they took for the episode.
    ending: Vec<Event>,
}

impl Draft<'_> {
    fn add(&mut self, event: FabricEvent) {
        self.events.push(Event::Fabric(event));
    }

    fn add_with_repair(&mut self, event: FabricEvent, repair: FabricEvent) {
        self.add(event);
        self.repairs.push(repair);
    }

    fn pause(&mut self) {
        let seconds = if self.site.chance(30) { 10..60 } else { 180..400 };
        self.events.push(Event::Wait(self.site.rng.u32(seconds)));
    }

    /// The host's tenant puts it into a partition. A free host is rented for that.
    fn use_partition(&mut self, host: usize) {
        if let Some(server) = self.site.world.tenants.on_host(host - 1) {
            let partition = Some(PERMANENT.to_owned());
            let joining =
                TenantEvent::SetPartition { tenant: server.tenant.clone(), name: server.name.clone(), partition };
            self.events.push(Event::Tenants(joining));
            return;
        }
        let tenant = TENANTS[self.site.rng.usize(..TENANTS.len())];
        let name = format!("ib{host}");
        self.ending.push(Event::Tenants(TenantEvent::give_back(tenant, &name)));
        let partition = if self.site.chance(30) { self.temporary_partition(tenant) } else { PERMANENT };
        let mut creation = TenantEvent::create(tenant, &name, 1, Some(partition));
        if let TenantEvent::CreateServer { host: place, .. } = &mut creation {
            *place = Some(host);
        }
        self.events.push(Event::Tenants(creation));
    }

    fn temporary_partition(&mut self, tenant: &str) -> &'static str {
        self.add(FabricEvent::CreatePartition { tenant: tenant.to_owned(), name: TEMPORARY.to_owned() });
        let deletion = FabricEvent::DeletePartition { tenant: tenant.to_owned(), name: TEMPORARY.to_owned() };
        self.ending.extend([Event::Rest, Event::Fabric(deletion)]);
        TEMPORARY
    }

    fn trouble_with_parts(&mut self) {
        let [host, other] = self.hosts;
        let slot = self.site.rng.usize(1..=SLOTS);
        match self.site.rng.u32(..100) {
            0..25 => self.flap(host, slot),
            25..35 => self.break_adapter(FabricEvent::AdapterDies { host, slot }, host, slot),
            35..60 => self.break_adapter(FabricEvent::AdapterVanishes { host, slot }, host, slot),
            60..70 => {
                let swap = FabricEvent::SwapCables { host, other, slot };
                self.add_with_repair(swap.clone(), swap);
            }
            _ => {
                let swap = FabricEvent::SwapAdapters { host, other, slot };
                self.add_with_repair(swap.clone(), swap);
                // Nobody notices the mistake before both hosts have booted.
                self.events.push(Event::Wait(self.site.rng.u32(150..300)));
            }
        }
    }

    fn flap(&mut self, host: usize, slot: usize) {
        for _ in 0..self.site.rng.u32(..4) {
            for event in [FabricEvent::LinkDown { host, slot }, FabricEvent::LinkUp { host, slot }] {
                self.add(event);
                self.events.push(Event::Wait(self.site.rng.u32(10..40)));
            }
        }
        self.add_with_repair(FabricEvent::LinkDown { host, slot }, FabricEvent::LinkUp { host, slot });
    }

    fn break_adapter(&mut self, failure: FabricEvent, host: usize, slot: usize) {
        self.add_with_repair(failure, FabricEvent::ReplaceAdapter { host, slot });
        // A technician may try a restart first.
        if self.site.chance(50) {
            self.add(FabricEvent::RestartHost { host });
        }
    }

    fn trouble_with_managers(&mut self) {
        if self.site.chance(70) {
            let agent = self.site.chance(50);
            self.add_with_repair(FabricEvent::AddStandby { agent }, FabricEvent::RemoveStandby);
            // If the site warns of this standby, the operator has time to act.
            self.events.push(Event::Rest);
        }
        if self.site.chance(75) {
            self.add_with_repair(FabricEvent::StopMaster, FabricEvent::StartMaster);
        }
        if self.site.chance(30) {
            self.add_with_repair(FabricEvent::StopAgent, FabricEvent::StartAgent);
        }
    }

    fn routine(&mut self) {
        let host = self.hosts[self.site.rng.usize(..self.hosts.len())];
        match self.site.rng.u32(..100) {
            0..45 => self.events.push(Event::Tenants(TenantEvent::Vacate { host })),
            45..85 => self.use_partition(host),
            _ => self.events.push(Event::Rest),
        }
    }

    fn finish(mut self) -> Vec<Event> {
        self.site.rng.shuffle(&mut self.repairs);
        for repair in std::mem::take(&mut self.repairs) {
            self.add(repair);
            self.events.push(Event::Wait(self.site.rng.u32(10..60)));
        }
        self.pause();
        [self.events, self.ending].concat()
    }
}
