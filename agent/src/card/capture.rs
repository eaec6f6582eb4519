//! Saves what the DPU's commands print, for `dpu-agent check --capture`. It runs only commands that change nothing.

use std::{fmt::Write as _, io, path::Path};

use super::{
    masking::{masked, secrets, without},
    report::CardReport,
};
use crate::{
    Settings,
    apply::ACLTOOL,
    hbn::{HbnContainer, run},
    health::NEIGHBORS,
    parse::SS_ARGUMENTS,
    state::write_private,
};

/// The table of a capture's files.
const INDEX: &str = "CAPTURES.tsv";
/// This file has each sample, with the commands that were run for it and their answers.
const EXCHANGES: &str = "EXCHANGES.json";

/// Writes the output of each command into `directory`, and lists file, parser, command and exit status in
/// `CAPTURES.tsv`. Secrets are masked.
///
/// # Errors
/// If a file cannot be written. A command that fails is recorded like any other.
pub async fn capture(mut settings: Settings, directory: &Path) -> io::Result<()> {
    HbnContainer::new(&settings).look_up(&mut settings).await;
    let Settings { hbn, health, .. } = &settings;
    let (ip, ss, acltool) = (hbn.command(&hbn.ip, "ip"), hbn.command(&[], "ss"), hbn.command(&hbn.acltool, ACLTOOL));
    let (bridge, supervisorctl) =
        (hbn.command(&hbn.bridge, "bridge"), hbn.command(&hbn.supervisorctl, "supervisorctl"));
    // Each with the name of its parser in `dpu-agent parse`, if it has one.
    let commands: [(&str, &[String], &[&str]); 19] = [
        ("nv-system", &hbn.nv, &["show", "system", "-o", "json"]),
        ("nv-interface", &hbn.nv, &["show", "interface", "-o", "json"]),
        ("nv-bgp", &hbn.nv, &NEIGHBORS),
        ("nv-revision", &hbn.nv, &["config", "revision", "-o", "json"]),
        ("nv-diff", &hbn.nv, &["config", "diff"]),
        ("nv-config", &hbn.nv, &["config", "diff", "empty", "applied"]),
        ("nv-config", &hbn.nv, &["config", "show"]),
        ("-", &hbn.nv, &["config", "apply", "--help"]),
        ("bgp-json", &hbn.vtysh, &["-c", "show bgp summary json"]),
        ("bgp-text", &hbn.vtysh, &["-c", "show bgp summary"]),
        ("supervisorctl", &supervisorctl, &["status"]),
        ("ip-link", &ip, &["-j", "link", "show"]),
        ("bridge-fdb", &bridge, &["-j", "fdb", "show"]),
        ("ss", &ss, &SS_ARGUMENTS),
        ("-", &acltool, &["-L", "all"]),
        ("crictl-ps", &health.crictl, &["ps", "-o", "json"]),
        ("crictl-images", &health.crictl, &["images", "-o", "json"]),
        ("df", &health.df, &[]),
        ("mlxprivhost", &health.mlxprivhost, &[]),
    ];
    let secrets = secrets(&settings);
    let mut index = "file\tparser\tcommand\texit\n".to_owned();
    for (number, (parser, prefix, arguments)) in (1..).zip(commands) {
        let Some(program) = prefix.last() else { continue };
        let (status, stdout, stderr) = match run(prefix, arguments, hbn.command_timeout).await {
            Ok(output) => (output.status.code(), output.stdout, output.stderr),
            // Its message has the whole command, and the way to HBN may include a login.
            Err(_) => (None, String::new(), String::new()),
        };
        let file = format!("{number:03}_{}.txt", if parser == "-" { "other" } else { parser });
        write_private(&directory.join(&file), masked(&stdout, &secrets).as_bytes())?;
        if !stderr.is_empty() {
            write_private(&directory.join(format!("{file}.stderr")), masked(&stderr, &secrets).as_bytes())?;
        }
        let (program, status) = (program.rsplit('/').next().unwrap_or(program), status.unwrap_or(-1));
        // Writing to a string cannot fail.
        let _ = writeln!(index, "{file}\t{parser}\t{program} {}\t{status}", arguments.join(" "));
    }
    write_private(&directory.join(INDEX), index.as_bytes())
}

/// Adds a card's report to a capture, as text and as JSON, and the answers to each sample. Secrets are masked.
///
/// # Errors
/// Fails if a file cannot be written.
pub fn capture_card(report: &CardReport, directory: &Path) -> io::Result<()> {
    let secrets = &report.secrets;
    let mut public = report.clone();
    for row in public.parts.iter_mut().chain(&mut public.samples).chain(&mut public.assumptions) {
        row.detail = without(&row.detail, secrets);
    }
    for call in public.exchanges.iter_mut().flat_map(|exchange| &mut exchange.calls) {
        call.stdout = masked(&call.stdout, secrets);
        call.stderr = masked(&call.stderr, secrets);
    }
    write_private(&directory.join("REPORT.txt"), public.to_string().as_bytes())?;
    write_private(&directory.join("REPORT.json"), serde_json::to_string_pretty(&public)?.as_bytes())?;
    write_private(&directory.join(EXCHANGES), serde_json::to_string_pretty(&public.exchanges)?.as_bytes())
}
