//! Carries out what operators and tenants do about firmware and passwords.

use anyhow::Result;
use proto::{
    common::InstanceId,
    forge::{InstancePowerRequest, forge_server::Forge as _},
    site::{HostEvent, site_server::Site as _},
};
use tonic::Request;

use super::boards::{flash_by_hand, with_board};
use crate::{
    machines::System,
    site::Site,
    world::firmware::{Component, File, Flaw, Maker},
    year::events::firmware::{FirmwareEvent, Password},
};

pub(in crate::year) async fn happen(site: &mut Site, event: &FirmwareEvent) -> Result<()> {
    match event {
        FirmwareEvent::Publish(file) => publish(site, file.clone())?,
        FirmwareEvent::Approve { maker, version } => {
            let uefi = File { version: version.clone(), ..File::delivered(*maker, Component::Uefi) };
            if !site.world.firmware.is_approved(&uefi) {
                site.world.firmware.approve(&uefi);
                reload_bundles(site).await?;
            }
        }
        FirmwareEvent::Request { host } => request_update(site, index(site, *host)?).await?,
        FirmwareEvent::ApplyUpdates { host } => apply_updates(site, index(site, *host)?).await?,
        FirmwareEvent::FailOnce { host } => with_board(site, index(site, *host)?, |board| board.fails_once = true),
        FirmwareEvent::Tamper { host } => tamper(site, index(site, *host)?),
        FirmwareEvent::Rotate { host, password } => rotate(site, index(site, *host)?, *password).await?,
        FirmwareEvent::Repair => repair(site)?,
    }
    Ok(())
}

fn index(site: &Site, number: usize) -> Result<usize> {
    anyhow::ensure!((1..=site.hosts.len()).contains(&number), "there is no host {number}");
    Ok(number - 1)
}

fn publish(site: &mut Site, file: File) -> Result<()> {
    site.world.firmware.just_published.push(file.clone());
    site.world.firmware.catalogue.publish(file, site.storage.dir())
}

/// Has the controller read the site file's bundles. One that is down reads them when it comes back.
pub(super) async fn reload_bundles(site: &mut Site) -> Result<()> {
    if !site.controller.database.is_killed() {
        site.watch(site.controller.site.use_bundles(site.world.firmware.bundles.clone())).await?;
    }
    Ok(())
}

/// Replaces each bad file of a maker with the last sound one. Returns whether the catalogue had a bad one.
pub(super) fn correct_catalogue(site: &mut Site, maker: Maker) -> Result<bool> {
    let mut had_bad_file = false;
    for component in Component::ALL {
        let catalogue = &site.world.firmware.catalogue;
        if catalogue.wanted(maker, component).flaw.is_some() {
            let sound = catalogue.last_sound(maker, component);
            site.say(&format!("an operator takes the catalogue back to {sound}"), "");
            publish(site, sound)?;
            had_bad_file = true;
        }
    }
    Ok(had_bad_file)
}

pub(super) fn repair(site: &mut Site) -> Result<()> {
    for maker in Maker::ALL {
        correct_catalogue(site, maker)?;
    }
    for at in 0..site.hosts.len() {
        if !with_board(site, at, |board| board.boots()) {
            flash_by_hand(site, at, Component::Uefi);
        }
    }
    Ok(())
}

pub(super) async fn request_update(site: &mut Site, at: usize) -> Result<()> {
    site.world.firmware.requested.insert(at);
    site.ask_for(at, "host_reprovision").await
}

/// The tenant gives the machine up until its system has booted again.
async fn apply_updates(site: &mut Site, at: usize) -> Result<()> {
    if site.hosts[at].system != System::Tenant {
        return Ok(());
    }
    let mut rentals = site.careless.iter_mut().flat_map(|careless| &mut careless.rentals);
    let Some((id, _)) = rentals.find(|(_, rental)| rental.host == at && rental.runs()) else { return Ok(()) };
    let id = id.clone();
    let instance_id = Some(InstanceId { value: id.clone() });
    let request = InstancePowerRequest { instance_id, apply_updates_on_reboot: true, ..Default::default() };
    let what = format!("the tenant of {} restarts it with updates", site.hosts[at].name);
    let forge = site.controller.forge.clone();
    let answer = site.call(forge.invoke_instance_power(Request::new(request))).await?;
    if site.answered(&what, answer)?.is_none() {
        return Ok(());
    }
    if let Some(rental) = site.careless.as_mut().and_then(|careless| careless.rentals.get_mut(&id)) {
        rental.has_booted = false;
        rental.is_handed_over = false;
    }
    // Like any restart, this one replaces a stop that is still under way.
    site.world.tenants.change(&id, |server| server.is_stopped = false);
    Ok(())
}

fn tamper(site: &Site, at: usize) {
    if site.hosts[at].system == System::Tenant {
        with_board(site, at, |board| board.uefi.flaw = Some(Flaw::TenantsOwn));
    }
}

/// Does what `sitectl bmc rotate` does.
async fn rotate(site: &mut Site, at: usize, password: Password) -> Result<()> {
    let kind = match password {
        Password::Bmc => "credentials.bmc",
        Password::HostUefi => "credentials.host_uefi",
        Password::DpuUefi => "credentials.dpu_uefi",
    };
    let host = site.hosts[at].name.clone();
    let what = format!("an operator makes {kind} of {host} due");
    let event = HostEvent { host, kind: kind.to_owned(), arguments: [("value".to_owned(), "due".to_owned())].into() };
    let operators = site.controller.operators.clone();
    site.request(&what, operators.report_host_event(Request::new(event))).await
}
