//! The BMCs of a year's hosts, as the controller's real reader of sensors reaches them.

use std::{sync::Arc, time::Duration};

use anyhow::Result;
use bmc::{Access, InProcessBmcs, InProcessReply, Redfish, RedfishSettings};

use crate::{
    bmc::{Machine, Machines, Mood, machine_key},
    world::hardware::{Hardware, HostHardware},
};

const UNAUTHORIZED: u16 = 401;
const SERVICE_UNAVAILABLE: u16 = 503;

#[derive(Debug)]
struct SensorBmcs {
    machines: Machines,
    hardware: Hardware,
}

/// Returns a Redfish client that reads the world's hardware.
pub(crate) fn reader(machines: &Machines, hardware: &Hardware) -> Result<Arc<Redfish>> {
    let bmcs = SensorBmcs { machines: machines.clone(), hardware: hardware.clone() };
    Ok(Arc::new(Redfish::new(&RedfishSettings::default())?.in_process(Arc::new(bmcs))))
}

/// Returns the index of the host whose BMC has or had this address.
fn host_at(access: &Access) -> Option<usize> {
    let number: usize = machine_key(&access.url).strip_prefix("http://host-")?.parse().ok()?;
    number.checked_sub(1)
}

/// Returns the reply to a request that does not get as far as the BMC's resources.
fn rejection(machine: &Machine, access: &Access) -> Option<InProcessReply> {
    if !machine.listens_at(&access.url) {
        return Some(InProcessReply::Unreachable);
    }
    match machine.mood() {
        Mood::Silent => Some(InProcessReply::Unreachable),
        Mood::Late | Mood::Hangs => Some(InProcessReply::Late),
        Mood::Refuses => Some(InProcessReply::Status(SERVICE_UNAVAILABLE)),
        Mood::Fine | Mood::Forgetful if machine.accepts(access) => None,
        Mood::Fine | Mood::Forgetful => Some(InProcessReply::Status(UNAUTHORIZED)),
    }
}

fn reply(machine: &Machine, hardware: &mut HostHardware, access: &Access, path: &str) -> InProcessReply {
    hardware.service.note_request(&access.url);
    if let Some(rejection) = rejection(machine, access) {
        hardware.service.obstructed_at = types::steady_now();
        return rejection;
    }
    hardware.answer(path, machine.on)
}

impl InProcessBmcs for SensorBmcs {
    fn latency(&self, access: &Access) -> Duration {
        host_at(access).map(|at| self.hardware.with(at, |hardware| hardware.service.latency())).unwrap_or_default()
    }

    fn get(&self, access: &Access, path: &str) -> InProcessReply {
        let Some(at) = host_at(access) else { return InProcessReply::Unreachable };
        self.machines
            .with(&access.url, |machine| self.hardware.with(at, |hardware| reply(machine, hardware, access, path)))
    }
}
