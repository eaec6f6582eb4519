//! Reaches the firmware of the site's hosts, as somebody at the rack can.

use crate::{
    bmc::Machine,
    machines::System,
    site::Site,
    world::firmware::{Board, Component, File, Maker},
};

/// Gives each host its maker's firmware and a TPM. The hosts then boot, so that they are measured.
pub(super) fn deliver(site: &mut Site) {
    // Nothing listens there: `Site::attest` stands in for the TPM.
    let tpm = site.storage.dir().join("tpm");
    for (at, host) in site.hosts.iter_mut().enumerate() {
        site.machines.with(&host.bmc, |machine| machine.board = Some(Board::delivered(Maker::of(at))));
        host.machine = host.machine.with_tpm(tpm.clone(), Vec::new(), "");
        host.system = System::None;
    }
}

pub(super) fn with_board<T>(site: &Site, at: usize, act: impl FnOnce(&mut Board) -> T) -> T {
    let delivered = || Board::delivered(Maker::of(at));
    site.machines.with(&site.hosts[at].bmc, |machine| act(machine.board.get_or_insert_with(delivered)))
}

pub(super) fn uefi_of(site: &Site, at: usize) -> File {
    with_board(site, at, |board| board.uefi.clone())
}

/// A technician gives a host the catalogue's last sound file for a component. A new UEFI needs a restart.
pub(super) fn flash_by_hand(site: &Site, at: usize, component: Component) {
    let file = site.world.firmware.catalogue.last_sound(Maker::of(at), component);
    site.say(&format!("a technician flashes {} with {file}", site.hosts[at].name), "");
    with_board(site, at, |board| board.flash(file));
    if component == Component::Uefi {
        site.machines.with(&site.hosts[at].bmc, Machine::restart_itself);
    }
}
