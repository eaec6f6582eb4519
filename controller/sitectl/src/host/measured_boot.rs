//! `sitectl host attestation` and `sitectl host bundle`.

use std::time::SystemTime;

use proto::site::{HostAttestation, HostRef, MeasuredProgram};
use serde_json::json;

use super::hardware::parse_name;
use crate::{
    connect::Controller,
    failure::Failure,
    output::{Format, ago, fields, table},
    terminal,
};

#[derive(clap::Args)]
pub(crate) struct BundleArgs {
    /// Machine id or name of a host whose firmware is as it should be
    host: String,
    /// Name of the bundle [default: from its PCR 0]
    #[arg(long, value_parser = parse_name)]
    name: Option<String>,
    /// Includes programs that came from a disk or another boot option. A shell or a boot loader among them lets any code pass
    #[arg(long)]
    with_disk_programs: bool,
}

impl BundleArgs {
    pub(super) async fn run(self, mut controller: Controller, format: Format) -> Result<String, Failure> {
        let (failure, host) = (controller.failure(), self.host);
        let boot =
            controller.site.get_host_attestation(HostRef { host: host.clone() }).await.map_err(failure)?.into_inner();
        if matches!(boot.verdict.as_str(), "unmeasured" | "untrusted") {
            let why = if boot.fault.is_empty() { "no boot of it was measured" } else { &boot.fault };
            return Err(Failure::Refused(format!("{host} has no firmware to approve: {why}")));
        }
        let (programs, left_out): (Vec<_>, Vec<_>) =
            boot.programs.iter().partition(|program| self.with_disk_programs || !program.from_disk);
        for program in left_out {
            terminal::warn(&format!("{} came from a disk or another boot option, and is left out", program.origin));
        }
        for program in programs.iter().filter(|program| program.is_new) {
            terminal::warn(&format!("{} is new since the last trusted boot of {host}", program.origin));
        }
        let name = self.name.unwrap_or_else(|| default_name(&boot, &programs));
        let digests: Vec<_> = programs.iter().map(|program| &program.digest).collect();
        let part = json!({"attestation": {"bundles": [{"name": name, "pcr0": boot.pcr0, "programs": digests}]}});
        format.answer(&part, |_| {
            let list = if programs.is_empty() { " []" } else { "" };
            let head = format!(
                "attestation:\n  bundles:\n  - name: \"{name}\"\n    pcr0: \"{}\"\n    programs:{list}",
                boot.pcr0
            );
            // A host has written the origin, and YAML knows more line ends than a terminal.
            let comment = |origin: &str| origin.replace(|letter| !matches!(letter, ' '..='~'), "?");
            let lines =
                programs.iter().map(|program| format!("    - \"{}\"  # {}", program.digest, comment(&program.origin)));
            std::iter::once(head).chain(lines).collect::<Vec<_>>().join("\n")
        })
    }
}

/// Names a bundle after its PCR 0. If the site has one with that already, a program that it lacks tells them apart.
fn default_name(boot: &HostAttestation, programs: &[&MeasuredProgram]) -> String {
    let name = format!("firmware-{:.8}", boot.pcr0);
    match programs.iter().find(|program| !program.approved) {
        Some(added) if !boot.bundle.is_empty() => format!("{name}-{:.8}", added.digest),
        _ => name,
    }
}

pub(super) fn text(host: &str, boot: &HostAttestation) -> String {
    if boot.at.is_empty() {
        return format!("no boot of {host} was measured");
    }
    let ended = if boot.has_ended { "; the host has restarted since" } else { "" };
    let former = |now: &str, then: &str| match then {
        _ if then.is_empty() || then == now => now.to_owned(),
        _ => format!("{}, formerly {then}", if now.is_empty() { "none" } else { now }),
    };
    let head = fields(&[
        ("verdict", boot.verdict.replace('_', " ")),
        ("why", boot.fault.clone()),
        ("measured", format!("{}{ended}", ago(&boot.at, SystemTime::now()))),
        ("bundle", boot.bundle.clone()),
        ("equal hosts", if boot.equal_hosts == 0 { String::new() } else { boot.equal_hosts.to_string() }),
        ("TPM", former(&boot.key, &boot.pinned_key)),
        ("PCR 0", former(&boot.pcr0, &boot.former_pcr0)),
    ]);
    let differing = boot.programs.iter().filter(|program| !program.approved || program.is_new).map(row).collect();
    let programs = table(["PCR", "DIGEST", "ORIGIN", "DIFFERENCE"], differing, "");
    [head, programs].into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("\n\n")
}

fn row(program: &MeasuredProgram) -> [String; 4] {
    let marks =
        [(!program.approved, "not approved"), (program.is_new, "new on this host"), (program.from_disk, "from a disk")];
    let marks: Vec<_> = marks.into_iter().filter_map(|(holds, words)| holds.then_some(words)).collect();
    [program.pcr.to_string(), format!("{:.16}", program.digest), program.origin.clone(), marks.join(", ")]
}
