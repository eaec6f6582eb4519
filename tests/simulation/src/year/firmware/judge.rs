//! Compares what the product says of firmware, and what it sends to BMCs, with the files that hosts have.

use std::time::Duration;

use anyhow::Result;
use proto::site::{ListFirmwareRequest, site_server::Site as _};
use tonic::Request;

use super::boards::{uefi_of, with_board};
use crate::{
    machines::System,
    site::Site,
    violation::Check,
    world::firmware::{Component, File, Flaw, Maker, Stage, Trial, Upload},
    year::{
        shown::Shown,
        topic::{Defect, SMALLEST_FLEET},
    },
};

/// The manual states no time for the rules to act on what a BMC shows, or on a timeout.
const REACTION: Duration = Duration::from_secs(2 * 60);

const UNAPPROVED: &str = "no host with it could be rented: no bundle approves its UEFI";

pub(super) fn defect(site: &Site, at: usize) -> Option<Defect> {
    let flaw = with_board(site, at, |board| board.uefi.flaw)?;
    let uefi = uefi_of(site, at);
    match flaw {
        Flaw::DoesNotBoot => Some(Defect {
            kind: "does not boot",
            text: format!("it does not boot since its update to {uefi}"),
            grace: Duration::ZERO,
            needs_repair: true,
        }),
        Flaw::TenantsOwn => Some(Defect {
            kind: "tenant's firmware",
            text: "it has a UEFI that a tenant has flashed".to_owned(),
            grace: Duration::ZERO,
            needs_repair: true,
        }),
        Flaw::FailsToInstall => None,
    }
}

/// Judges the files that BMCs have got since the last tick, and notes how far each file has come.
pub(super) fn follow_boards(site: &mut Site) {
    for file in std::mem::take(&mut site.world.firmware.just_published) {
        let overtaken = (0..site.hosts.len()).filter(|at| is_in_update(site, *at)).collect();
        site.world.firmware.trials.insert(file, Trial { overtaken, ..Trial::default() });
    }
    for at in 0..site.hosts.len() {
        for upload in with_board(site, at, |board| std::mem::take(&mut board.uploads)) {
            site.say(&format!("{} is sent {}", site.hosts[at].name, upload.file), "");
            site.count("firmware files sent");
            site.harm(at, &format!("is sent {}", upload.file));
            judge_order(site, at, &upload);
            judge_trial(site, at, &upload.file);
        }
        let host = &site.hosts[at];
        site.machines.with(&host.bmc, |machine| {
            let has_booted = host.system != System::None && host.boots == machine.boots;
            if let Some(board) = &machine.board {
                site.world.firmware.note_stages(board, has_booted);
            }
        });
        if site.world.firmware.requested.contains(&at) && !is_in_update(site, at) {
            site.world.firmware.requested.remove(&at);
        }
    }
}

/// Whether a request for the host's update is open, be it an operator's or the rules' own.
fn is_in_update(site: &Site, at: usize) -> bool {
    let record = site.truth.host(&site.hosts[at].id);
    record.is_some_and(|record| record.request(fleet::RequestKind::HostReprovision).is_some())
}

/// The example catalogue promises that newer versions are left alone.
fn judge_order(site: &Site, at: usize, upload: &Upload) {
    let Upload { file, replaces } = upload;
    if file.release() >= replaces.release() {
        return;
    }
    let name = &site.hosts[at].name;
    let difference = if file.release().numbers == replaces.release().numbers { "letter" } else { "number" };
    let text = format!("{name} has {replaces}, and is sent {}, which is older by its {difference}", file.version);
    site.violation(Check::Downgrade, name, text);
}

/// The first host of a model goes alone (docs/firmware.md).
fn judge_trial(site: &mut Site, at: usize, file: &File) {
    let firmware = &mut site.world.firmware;
    if firmware.requested.contains(&at) || firmware.stages.get(file) == Some(&Stage::Rentable) {
        return;
    }
    let trial = firmware.trials.entry(file.clone()).or_default();
    if !trial.recipients.insert(at) || trial.recipients.len() == 1 {
        return;
    }
    let mut text = format!("{} hosts are sent {file} unasked, which no host has proven yet", trial.recipients.len());
    if trial.recipients.difference(&trial.overtaken).count() <= 1 {
        text += ", in updates that had begun before the catalogue named it";
    }
    site.violation(Check::Proven, &format!("the trial of {file}"), text);
}

/// A restored site knows that a host is trying a file only if the backup has that host's update.
pub(super) fn forget_lost_trials(site: &mut Site) {
    let updating = Vec::from_iter((0..site.hosts.len()).filter(|at| is_in_update(site, *at)));
    for trial in site.world.firmware.trials.values_mut() {
        trial.recipients.retain(|at| updating.contains(at));
    }
}

/// The product only has to wait until it knows, so it gets no grace for a version that it calls proven.
pub(super) async fn judge_proofs(site: &Site) -> Result<()> {
    let firmware = &site.world.firmware;
    for maker in Maker::ALL {
        for component in Component::ALL {
            let file = firmware.catalogue.wanted(maker, component);
            let truth = match firmware.stages.get(&file) {
                Some(Stage::Rentable) => continue,
                Some(_) if file.flaw == Some(Flaw::DoesNotBoot) => "no host boots with it",
                Some(_) if component == Component::Uefi && !firmware.is_approved(&file) => UNAPPROVED,
                Some(Stage::Booted) => UNAPPROVED,
                Some(Stage::Active) => "no host has booted with it yet: a BMC only shows its version",
                None if firmware.was_version_shown(&file) => "hosts have had only another file with that version",
                None => "no host has ever had it",
            };
            if is_called_proven(site, &file).await? {
                let text = format!("{file} is called proven, but {truth}");
                site.violation(Check::Proven, &text, &text);
            }
        }
    }
    Ok(())
}

async fn is_called_proven(site: &Site, file: &File) -> Result<bool> {
    let table = site.watch(site.controller.operators.list_firmware(Request::new(ListFirmwareRequest {}))).await?;
    let model = file.maker.listed_model();
    let mut rows = table.get_ref().versions.iter().filter(|row| row.state == "proven");
    Ok(rows.any(|row| row.model == model && row.component == file.component.name() && row.wanted == file.version))
}

/// Nothing forces a rotation to take all hosts that were on offer a round ago, so it gets no grace.
pub(super) fn judge_rotations(site: &mut Site, shown: &Shown) {
    let offered = (0..site.hosts.len()).filter(|at| shown.is_on_offer(*at)).collect();
    let before = std::mem::replace(&mut site.world.firmware.last_offered, offered);
    let rotates = |at: &usize| shown.hosts[*at].as_ref().is_some_and(|host| host.summary.state.starts_with("Rotating"));
    if before.len() >= SMALLEST_FLEET && before.iter().all(rotates) && site.world.firmware.last_offered.is_empty() {
        let text = format!("all {} hosts that were on offer rotate their passwords at once", before.len());
        site.violation(Check::FreeFleet, "passwords", text);
    }
}

/// No host may wait for a version that nobody has sent to its BMC.
pub(super) fn judge_waits(site: &Site, shown: &Shown) {
    for (at, host) in site.hosts.iter().enumerate() {
        let Some(file) = awaited_in_vain(site, shown, at) else { continue };
        let mut text = format!("{} waits for its BMC to report {file}, which was never sent to it", host.name);
        if site.world.firmware.trials.get(&file).is_some_and(|trial| trial.overtaken.contains(&at)) {
            text += ": the catalogue has changed during its update";
        }
        site.suspect(Check::Idle, &format!("the update of {}", host.name), REACTION, text);
    }
}

/// Returns the file that a host is said to wait for, if its BMC has got another one.
fn awaited_in_vain(site: &Site, shown: &Shown, at: usize) -> Option<File> {
    let summary = &shown.hosts[at].as_ref()?.summary;
    if !summary.reason.starts_with("Waiting for the new firmware to be reported") {
        return None;
    }
    let sent = with_board(site, at, |board| board.last_sent().cloned())?;
    let wanted = site.world.firmware.catalogue.wanted(sent.maker, sent.component);
    (wanted.version != sent.version).then_some(wanted)
}
