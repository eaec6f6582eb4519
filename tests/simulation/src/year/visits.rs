//! Draws tenants who come and go while something else happens, and who leave nothing behind.

use fastrand::Rng;

use super::events::{Event, tenants::TenantEvent};
use crate::tenants::TENANTS;

/// A server or a VPC.
struct Owned {
    tenant: String,
    name: String,
}

#[derive(Default)]
pub(super) struct Visits {
    servers: Vec<Owned>,
    vpcs: Vec<Owned>,
}

impl Visits {
    /// A tenant creates a server, mostly in a new VPC.
    pub(super) fn arrival(&mut self, rng: &mut Rng) -> Vec<Event> {
        let tenant = TENANTS[rng.usize(..TENANTS.len())].to_owned();
        let name = format!("visit{}", rng.u16(..));
        let mut events = Vec::new();
        let mut create = TenantEvent::create(&tenant, &name, 1, None);
        if let TenantEvent::CreateServer { vpc, .. } = &mut create
            && rng.u32(..3) > 0
        {
            vpc.clone_from(&name);
            events.push(TenantEvent::CreateVpc {
                tenant: tenant.clone(),
                name: name.clone(),
                routed: rng.u32(..6) == 0,
            });
            self.vpcs.push(Owned { tenant: tenant.clone(), name: name.clone() });
        }
        events.push(create);
        self.servers.push(Owned { tenant, name });
        events.into_iter().map(Event::Tenants).collect()
    }

    /// Another tenant arrives, or one restarts its server or gives it back.
    pub(super) fn any_step(&mut self, rng: &mut Rng) -> Vec<Event> {
        let Some(Owned { tenant, name }) = rng.choice(&self.servers) else { return self.arrival(rng) };
        match rng.u32(..6) {
            0 => vec![Event::Tenants(TenantEvent::Restart { tenant: tenant.clone(), name: name.clone() })],
            1..=3 => vec![Event::Tenants(TenantEvent::give_back(tenant, name))],
            _ => self.arrival(rng),
        }
    }

    /// All servers are given back.
    pub(super) fn departures(&self) -> Vec<Event> {
        self.servers.iter().map(|server| Event::Tenants(TenantEvent::give_back(&server.tenant, &server.name))).collect()
    }

    /// All servers are given back, and their VPCs are deleted once they are empty.
    pub(super) fn end(self) -> Vec<Event> {
        let mut events = self.departures();
        if !self.vpcs.is_empty() {
            events.push(Event::Rest);
        }
        for Owned { tenant, name } in self.vpcs {
            events.push(Event::Tenants(TenantEvent::DeleteVpc { tenant, name }));
        }
        events
    }
}
