//! Wipes and installations fail. The checks `offer` and `wipe` judge what becomes of a tenant's data.

use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;
use proto::site::{ForgetDiskRequest, site_server::Site as _};
use tonic::Request;

use super::{
    events::{Event, disks::DiskEvent, tenants::TenantEvent},
    scene::{Kind, Scene, Trouble},
    shown::Shown,
    topic::{Defect, Topic},
};
use crate::{site::Site, world::disks::DiskFault};

const TROUBLES: &[Kind<Trouble>] = &[
    Kind::new(3, |scene| failing_wipe(scene, DiskFault::Broken)),
    Kind::new(3, |scene| failing_wipe(scene, DiskFault::Hidden)),
    Kind::new(3, |scene| failing_wipe(scene, DiskFault::Lying)),
    Kind::new(3, |scene| failing_wipe(scene, DiskFault::Worn)),
    Kind::new(3, |scene| failing_wipe(scene, DiskFault::Small)),
    Kind::new(3, failing_installation),
];

pub(super) struct Disks;

#[async_trait(?Send)]
impl Topic for Disks {
    fn name(&self) -> &'static str {
        "disks"
    }

    fn troubles(&self) -> &'static [Kind<Trouble>] {
        TROUBLES
    }

    fn defects(&self, site: &Site, at: usize) -> Vec<Defect> {
        if !site.world.disks.is_small(at) {
            return Vec::new();
        }
        let text = "a drive has lost most of its capacity".to_owned();
        vec![Defect { kind: "small drive", text, grace: Duration::from_mins(5), needs_repair: true }]
    }

    /// Follows "A cleaning has failed" in docs/wipes.md. The drive that takes a hidden one's place has its serial.
    async fn follow_runbook(&self, site: &mut Site, _shown: &Shown, at: usize, alert: &str) -> Result<bool> {
        if alert != "needs_operator" {
            return Ok(false);
        }
        let Some(fault) = site.world.disks.faults.remove(&at) else { return Ok(false) };
        let host = site.hosts[at].name.clone();
        site.say(&format!("a technician replaces a drive of {host}"), "");
        if fault == DiskFault::Hidden
            && let Some(drive) = site.hosts[at].machine.inventory().inventory.unwrap_or_default().disks.first()
        {
            let request = Request::new(ForgetDiskRequest { host, disk: drive.serial.clone() });
            let operators = site.controller.operators.clone();
            site.request("an operator has the site forget the drive", operators.forget_disk(request)).await?;
        }
        site.ask_for(at, "retry").await?;
        Ok(true)
    }
}

pub(super) fn happen(site: &mut Site, event: &DiskEvent) {
    match *event {
        DiskEvent::Fail { host, how } => site.world.disks.faults.insert(host - 1, how),
        DiskEvent::Repair { host } => site.world.disks.faults.remove(&(host - 1)),
    };
}

/// The fault stays, so that the operator has to deal with it.
fn failing_wipe(scene: &mut Scene<'_>, how: DiskFault) -> Option<Trouble> {
    let host = scene.server()?.at + 1;
    Some(vec![vec![DiskEvent::Fail { host, how }.into(), TenantEvent::Vacate { host }.into()], vec![Event::Wait(240)]])
}

fn failing_installation(scene: &mut Scene<'_>) -> Option<Trouble> {
    let server = scene.server_where(|server| !server.shown.image.is_empty())?;
    let host = server.at + 1;
    let how = scene.one_of(&[DiskFault::Broken, DiskFault::CorruptDownload]);
    let reinstallation = TenantEvent::Reinstall { tenant: server.tenant.clone(), name: server.name.clone() };
    let beginning = vec![DiskEvent::Fail { host, how }.into(), reinstallation.into(), Event::Wait(180)];
    Some(vec![beginning, vec![DiskEvent::Repair { host }.into()]])
}
