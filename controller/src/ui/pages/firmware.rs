//! The installed firmware by model and version.

use maud::{Markup, html};
use proto::site::{FirmwareVersion, FirmwareVersions};
use rules::{Purpose, Purposes};
use types::Timestamp;

use crate::{
    api::as_viewer,
    ui::{
        parts::{badge, clipped, table},
        runbooks::runbook,
        sources::PageSources,
        view::View,
    },
};

pub(super) async fn load(sources: &PageSources) -> Result<FirmwareVersions, tonic::Status> {
    use proto::site::site_server::Site as _;
    if !sources.packs.switches().firmware_check {
        return Ok(FirmwareVersions::default());
    }
    Ok(sources.site.list_firmware(as_viewer(Default::default())).await?.into_inner())
}

impl View for FirmwareVersions {
    fn title(&self) -> String {
        "Firmware".to_owned()
    }

    fn html(&self, _: Timestamp) -> Markup {
        let row = |row: &FirmwareVersion| {
            html! {
                td { (row.model) }
                td { (row.component) }
                td { (row.installed) }
                td { (row.wanted) }
                td.number { (row.hosts) }
                td {
                    @match row.state.as_str() {
                        "current" => { "current" }
                        "stopped" => { (badge("bad", "stopped")) " by " (row.failed_on.join(", ")) " " (runbook("FirmwareUpdatesStopped")) }
                        state => { (badge("late", "outdated")) " " (state.replace('_', " ")) }
                    }
                }
            }
        };
        // Runbooks have the shipped names, whatever the site's rules call an alert.
        let proof_runbook = runbook(Purposes::default().name_to_raise(Purpose::UnprovenFirmware));
        let heads = ["Model", "Component", "Installed", "Wanted", "Hosts", "State"];
        html! {
            section {
                (table(&heads, self.versions.iter().map(row), "No versions are known. They need a catalogue and [firmware_updates]."))
                @for proof in &self.awaited_proofs { p { (clipped(proof, 400)) " " (proof_runbook) } }
                @if self.unread > 0 { p { "Hosts that are not compared: " (self.unread) } }
                @for fault in &self.faults { p.muted { (clipped(fault, 400)) } }
            }
        }
    }
}
