//! What the manual tells an operator to do about failed updates, hosts that do not boot, and pending bundles.

use anyhow::{Error, Result};
use proto::site::{HostRef, ListFirmwareRequest, ResumeFirmwareUpdatesRequest, site_server::Site as _};
use tonic::Request;
use types::measured_boot::{Bundle, BundleState};

use super::{
    boards::{flash_by_hand, uefi_of, with_board},
    operations::{correct_catalogue, reload_bundles, repair, request_update},
};
use crate::{
    site::Site,
    world::firmware::{Component, Flaw, Maker, pcr0},
    year::shown::Shown,
};

/// These alerts and troubles make an operator read the console (docs/alerts.md, docs/stuck-host.md).
const SIGNS_OF_NO_BOOT: [&str; 4] = ["FirmwareUnproven", "HeartbeatTimeout", "above_limit", "needs_operator"];

/// Returns whether the alert was about firmware.
pub(super) async fn follow(site: &mut Site, shown: &Shown, at: usize, alert: &str) -> Result<bool> {
    let Some(host) = &shown.hosts[at] else { return Ok(false) };
    if SIGNS_OF_NO_BOOT.contains(&alert) && !with_board(site, at, |board| board.boots()) {
        // The runbook ends with a power cycle, which cannot help. The console shows that the firmware hangs.
        repair(site)?;
    } else if alert == "UntrustedBoot" {
        look_at_attestation(site, at).await?;
    } else if ["HostUpdateInProgress", "FirmwareOutdated"].contains(&alert) && host.is_for("failed_update") {
        repeat_failed_update(site, at).await?;
    } else {
        return Ok(false);
    }
    Ok(true)
}

/// Follows "A failure stops its version" in docs/firmware.md.
async fn repeat_failed_update(site: &mut Site, at: usize) -> Result<()> {
    let maker = Maker::of(at);
    if correct_catalogue(site, maker)? {
        // The catalogue is active within a second, and so before the operator's next command.
        site.run_watches().await?;
    } else if has_stopped_version(site, maker).await? {
        for (file, trial) in &mut site.world.firmware.trials {
            if file.maker == maker {
                trial.recipients.clear();
            }
        }
        let request = ResumeFirmwareUpdatesRequest { model: maker.listed_model(), ..Default::default() };
        let operators = site.controller.operators.clone();
        site.request("an operator resumes the updates", operators.resume_firmware_updates(Request::new(request)))
            .await?;
    }
    request_update(site, at).await
}

async fn has_stopped_version(site: &Site, maker: Maker) -> Result<bool> {
    let table = site.watch(site.controller.operators.list_firmware(Request::new(ListFirmwareRequest {}))).await?;
    Ok(table.get_ref().versions.iter().any(|row| row.model == maker.listed_model() && row.state == "stopped"))
}

/// Follows docs/measured-boot.md: the operator approves firmware that the site has installed, and has any other replaced.
async fn look_at_attestation(site: &mut Site, at: usize) -> Result<()> {
    let host = HostRef { host: site.hosts[at].name.clone() };
    let Ok(boot) = site.watch(site.controller.operators.get_host_attestation(Request::new(host))).await else {
        return Ok(());
    };
    let boot = boot.into_inner();
    if boot.verdict != "pending_bundle" {
        return Ok(());
    }
    let uefi = uefi_of(site, at);
    if uefi.flaw == Some(Flaw::TenantsOwn) {
        flash_by_hand(site, at, Component::Uefi);
        return site.ask_for(at, "retry").await;
    }
    let measured = boot.pcr0.parse().map_err(Error::msg)?;
    if measured != pcr0(&uefi) {
        // The boot that is shown is older than the repair, so its bundle would approve the firmware that was replaced.
        return site.ask_for(at, "retry").await;
    }
    let programs: Result<_, _> = boot.programs.iter().map(|program| program.digest.parse()).collect();
    site.world.firmware.bundles.push(Bundle {
        name: format!("firmware-{:.8}", boot.pcr0),
        state: BundleState::Active,
        pcr0: measured,
        programs: programs.map_err(Error::msg)?,
    });
    site.say(&format!("an operator approves the bundle of {}", site.hosts[at].name), "");
    site.count("bundles approved");
    reload_bundles(site).await
}
