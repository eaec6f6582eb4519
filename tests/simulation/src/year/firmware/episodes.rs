//! Draws what happens to firmware and passwords. An update of a whole model takes long, so about half of the episodes
//! have none.

use crate::{
    machines::System,
    site::Site,
    world::firmware::{Component, File, Flaw, Maker},
    year::events::{
        Event,
        firmware::{FirmwareEvent, Password},
        tenants::TenantEvent,
    },
};

pub(super) fn draw(site: &mut Site) -> Vec<Event> {
    match site.rng.u32(..100) {
        0..55 => newer_firmware(site),
        55..78 => older_firmware(site),
        78..90 => tenants_firmware(site),
        _ => new_password(site),
    }
}

/// The catalogue gets one to three new files, at once or within minutes.
fn newer_firmware(site: &mut Site) -> Vec<Event> {
    let mut events = Vec::new();
    if site.chance(15) {
        events.push(Event::Firmware(FirmwareEvent::FailOnce { host: any_host(site) }));
    }
    let mut published: Vec<File> = Vec::new();
    for _ in 0..one_of(site, &[1, 1, 2, 2, 3]) {
        let file = next_file(site, &published);
        if file.component == Component::Uefi && site.chance(40) {
            events.push(Event::Firmware(FirmwareEvent::Approve { maker: file.maker, version: file.version.clone() }));
        }
        events.push(Event::Firmware(FirmwareEvent::Publish(file.clone())));
        published.push(file);
        if site.chance(60) {
            events.push(Event::Wait(site.rng.u32(10..240)));
        }
    }
    if site.chance(15) {
        events.push(Event::Firmware(FirmwareEvent::Request { host: any_host(site) }));
    }
    if published.iter().any(|file| file.flaw.is_some()) {
        events.push(Event::Rest);
        events.push(Event::Firmware(FirmwareEvent::Repair));
    }
    events
}

/// Draws a file that follows those of the catalogue, and those that this episode has `published` before it.
fn next_file(site: &mut Site, published: &[File]) -> File {
    let maker = one_of(site, &Maker::ALL);
    let component = one_of(site, &[Component::Bmc, Component::Uefi, Component::Uefi]);
    let last = published.iter().rfind(|file| file.is_for(maker, component)).cloned();
    let last = last.unwrap_or_else(|| site.world.firmware.catalogue.newest(maker, component));
    let mut file = last.next(site.chance(85));
    file.flaw = match site.rng.u32(..100) {
        0..15 => Some(Flaw::FailsToInstall),
        15..50 if component == Component::Uefi => Some(Flaw::DoesNotBoot),
        _ => None,
    };
    file
}

/// An operator lowers some of the least versions, as for hosts that are about to be delivered with older firmware.
fn older_firmware(site: &mut Site) -> Vec<Event> {
    let mut events = Vec::new();
    for maker in Maker::ALL {
        for component in Component::ALL {
            if site.chance(50) {
                let older = site.world.firmware.catalogue.wanted(maker, component).previous();
                events.push(Event::Firmware(FirmwareEvent::Publish(older)));
            }
        }
    }
    events
}

/// A tenant takes the updates on offer, or leaves a UEFI of their own behind.
fn tenants_firmware(site: &mut Site) -> Vec<Event> {
    let rented: Vec<usize> = (0..site.hosts.len()).filter(|at| site.hosts[*at].system == System::Tenant).collect();
    if rented.is_empty() {
        return new_password(site);
    }
    let host = one_of(site, &rented) + 1;
    if site.chance(60) {
        vec![Event::Firmware(FirmwareEvent::ApplyUpdates { host })]
    } else {
        vec![Event::Firmware(FirmwareEvent::Tamper { host }), Event::Tenants(TenantEvent::Vacate { host })]
    }
}

/// Passwords also fall due by their age, which needs no event.
fn new_password(site: &mut Site) -> Vec<Event> {
    let password = one_of(site, &[Password::Bmc, Password::HostUefi, Password::DpuUefi]);
    vec![Event::Firmware(FirmwareEvent::Rotate { host: any_host(site), password })]
}

fn any_host(site: &mut Site) -> usize {
    site.rng.usize(1..=site.hosts.len())
}

fn one_of<T: Copy>(site: &mut Site, choices: &[T]) -> T {
    choices[site.rng.usize(..choices.len())]
}
