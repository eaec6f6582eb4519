//! `sitectl firmware`.

use proto::site::{FirmwareVersion, FirmwareVersions, ListFirmwareRequest, ResumeFirmwareUpdatesRequest};

use crate::{
    connect::Controller,
    failure::Failure,
    output::{Format, table},
};

#[derive(clap::Subcommand)]
pub(crate) enum FirmwareCommand {
    /// Lists the installed versions by model, compared with the catalogue
    List,
    /// Lets automatic updates go on that a failure has stopped; the hosts that have failed are left out
    Resume {
        /// Only those of this model, as the list names it
        #[arg(long)]
        model: Option<String>,
        /// Only those of this component
        #[arg(long)]
        component: Option<String>,
    },
}

pub(crate) async fn run(
    command: FirmwareCommand,
    mut controller: Controller,
    format: Format,
) -> Result<String, Failure> {
    let failure = controller.failure();
    match command {
        FirmwareCommand::List => format
            .answer(&controller.site.list_firmware(ListFirmwareRequest {}).await.map_err(failure)?.into_inner(), text),
        FirmwareCommand::Resume { model, component } => {
            let request = ResumeFirmwareUpdatesRequest {
                model: model.unwrap_or_default(),
                component: component.unwrap_or_default(),
            };
            let answer = controller.site.resume_firmware_updates(request).await.map_err(failure)?.into_inner();
            format.answer(&answer, |answer| format!("resumed: {}", types::one_line(&answer.updates.join(", "))))
        }
    }
}

fn text(all: &FirmwareVersions) -> String {
    let row = |row: &FirmwareVersion| {
        let FirmwareVersion { model, component, installed, wanted, hosts, state, failed_on } = row.clone();
        let state = match state.as_str() {
            "current" => state,
            "stopped" => format!("stopped by {}", failed_on.join(", ")),
            other => format!("outdated, {}", other.replace('_', " ")),
        };
        [model, component, installed, wanted, hosts.to_string(), state]
    };
    let head = ["MODEL", "COMPONENT", "INSTALLED", "WANTED", "HOSTS", "STATE"];
    let mut lines = vec![table(head, all.versions.iter().map(row).collect(), "no versions are known")];
    lines.extend(all.awaited_proofs.iter().map(|proof| types::one_line(proof)));
    lines.extend((all.unread > 0).then(|| format!("hosts that are not compared: {}", all.unread)));
    lines.extend(all.faults.iter().map(|fault| format!("  {}", types::one_line(fault))));
    lines.join("\n")
}
