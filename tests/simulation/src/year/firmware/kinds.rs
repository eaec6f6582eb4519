//! What happens to firmware and passwords. An update of a whole model takes long, so new files are rare.

use crate::{
    world::firmware::{Component, File, Flaw, Maker},
    year::{
        events::{
            Event,
            firmware::{FirmwareEvent, Password},
        },
        scene::{Kind, Request, Scene, Trouble, just},
    },
};

pub(super) const TROUBLES: &[Kind<Trouble>] = &[Kind::new(5, new_file), Kind::new(4, bad_file)];

pub(super) const REQUESTS: &[Kind<Request>] = &[
    Kind::new(1, older_file),
    Kind::new(1, update_on_request),
    Kind::new(2, tenants_update),
    Kind::new(1, tenants_firmware),
    Kind::new(1, new_password),
];

/// The catalogue gets a file, and sometimes the next one during its rollout.
fn new_file(scene: &mut Scene<'_>) -> Option<Trouble> {
    let file = next_file(scene);
    let next = file.next(true);
    let mut beginning = publication(scene, file);
    if scene.chance(15) {
        beginning.insert(0, FirmwareEvent::FailOnce { host: scene.host() }.into());
    }
    let sequel = if scene.chance(30) { publication(scene, next) } else { Vec::new() };
    Some(vec![beginning, sequel, vec![Event::Wait(300)]])
}

fn bad_file(scene: &mut Scene<'_>) -> Option<Trouble> {
    let mut file = next_file(scene);
    let hangs = file.component == Component::Uefi && scene.chance(70);
    file.flaw = Some(if hangs { Flaw::DoesNotBoot } else { Flaw::FailsToInstall });
    let wait = Event::Wait(scene.one_of(&[300, 600]));
    Some(vec![publication(scene, file), vec![wait], vec![FirmwareEvent::Repair.into()]])
}

fn publication(scene: &mut Scene<'_>, file: File) -> Vec<Event> {
    let mut events = Vec::new();
    if file.component == Component::Uefi && scene.chance(70) {
        events.push(FirmwareEvent::Approve { maker: file.maker, version: file.version.clone() }.into());
    }
    events.push(FirmwareEvent::Publish(file).into());
    events
}

/// Draws a sound file that follows those of the catalogue.
fn next_file(scene: &mut Scene<'_>) -> File {
    let maker = Maker::of(scene.host() - 1);
    let component = scene.one_of(&[Component::Bmc, Component::Uefi, Component::Uefi]);
    let is_minor = scene.chance(85);
    scene.site.world.firmware.catalogue.newest(maker, component).next(is_minor).sound()
}

/// An operator lowers a least version, as for hosts that are about to be delivered with older firmware.
fn older_file(scene: &mut Scene<'_>) -> Option<Request> {
    let maker = scene.one_of(&Maker::ALL);
    let component = scene.one_of(&Component::ALL);
    let older = scene.site.world.firmware.catalogue.wanted(maker, component).previous();
    if scene.chance(40) { just(FirmwareEvent::Publish(older)) } else { None }
}

fn update_on_request(scene: &mut Scene<'_>) -> Option<Request> {
    just(FirmwareEvent::Request { host: scene.host() })
}

fn tenants_update(scene: &mut Scene<'_>) -> Option<Request> {
    let server = scene.server_where(|server| !server.shown.pending_updates.is_empty())?;
    just(FirmwareEvent::ApplyUpdates { host: server.at + 1 })
}

fn tenants_firmware(scene: &mut Scene<'_>) -> Option<Request> {
    let host = scene.server()?.at + 1;
    if scene.chance(50) { just(FirmwareEvent::Tamper { host }) } else { None }
}

/// Passwords also fall due by their age, which needs no event.
fn new_password(scene: &mut Scene<'_>) -> Option<Request> {
    let password = scene.one_of(&[Password::Bmc, Password::HostUefi, Password::DpuUefi]);
    just(FirmwareEvent::Rotate { host: scene.host(), password })
}
