//! Looks for the programs, directories and ports that the agent needs in HBN. It changes nothing.

use types::HealthReport;

use super::report::{CardRow, RowOutcome};
use crate::{
    Settings,
    apply::{ACLTOOL, policy_obstacle},
    config::HbnSection,
    hbn::{CommandResult, applied_revision, foreign_files, links, run, sees_generated_files},
    health::{self, Probe},
    parse::SS_ARGUMENTS,
    render::Environment,
};

/// Runs the agent's own probes, as far as they need no site. An alert that would hold the host is an obstacle.
pub(super) async fn probes(settings: &Settings, containers: Option<&CommandResult>) -> Vec<CardRow> {
    let (mut findings, _) = health::check_card(settings, containers).await;
    health::check_once(settings, &mut findings).await;
    let subject = |probe: &str, target: &Option<String>| match target {
        _ if probe == Probe::ContainerExists.id() => "HBN's container".to_owned(),
        Some(target) => format!("probe {probe} {target}"),
        None => format!("probe {probe}"),
    };
    let HealthReport { successes, alerts, .. } = findings.report();
    let mut rows = Vec::new();
    for success in successes.iter() {
        rows.push(CardRow::new(&subject(&success.id, &success.target), RowOutcome::Found, ""));
    }
    for alert in alerts {
        rows.push(CardRow::missing(
            &subject(&alert.id, &alert.target),
            &alert.message,
            !alert.classifications.is_empty(),
        ));
    }
    rows
}

/// Tells the card's owner of settings that the agent's first apply would overwrite, or that the agent cannot look for those.
pub(super) fn own_files(hbn: &HbnSection) -> Option<CardRow> {
    const SUBJECT: &str = "configuration outside NVUE";
    if !sees_generated_files(hbn) {
        let detail = "`hbn.root_dir` does not lead to FRR's files, so the agent can neither copy nor repair them";
        return Some(CardRow::not_checked(SUBJECT, detail));
    }
    let files = foreign_files(hbn)?;
    let detail = format!(
        "NVUE has not written {files}; `--apply` refuses to overwrite that, and the agent copies it before it does"
    );
    Some(CardRow::not_checked(SUBJECT, &detail))
}

pub(super) fn release(environment: &Environment) -> CardRow {
    const SUBJECT: &str = "release of HBN";
    match &environment.hbn_version {
        Some(version) => CardRow::new(SUBJECT, RowOutcome::Found, &version.to_string()),
        None => CardRow::not_checked(SUBJECT, "HBN does not name it, so a current one is assumed"),
    }
}

/// Runs each program with arguments that only read.
pub(super) async fn programs(settings: &Settings) -> Vec<CardRow> {
    let hbn = &settings.hbn;
    let programs: [(&str, &[String], &[&str], bool); 7] = [
        ("nv", &hbn.nv, &["config", "diff"], hbn.rest.is_none()),
        (ACLTOOL, &hbn.command(&hbn.acltool, ACLTOOL), &["-L", "ip"], true),
        ("supervisorctl", &hbn.supervisorctl, &["status"], true),
        ("vtysh", &hbn.vtysh, &["-c", "show bgp summary json"], false),
        ("ip", &hbn.ip, &["-j", "link", "show"], false),
        ("bridge", &hbn.bridge, &["-j", "fdb", "show"], false),
        ("ss", &hbn.command(&[], "ss"), &SS_ARGUMENTS, false),
    ];
    let mut rows = Vec::new();
    for (name, command, arguments, is_needed) in programs {
        if command.is_empty() {
            rows.push(CardRow::not_checked(name, "the settings do not say how to run it"));
            continue;
        }
        rows.push(match run(command, arguments, hbn.command_timeout).await {
            Ok(output) if output.success() => CardRow::new(name, RowOutcome::Found, ""),
            // It exits with 3 if any of its programs is stopped.
            Ok(output) if name == "supervisorctl" && output.status.code() == Some(3) => {
                CardRow::new(name, RowOutcome::Found, "")
            }
            // A card without a configuration has no BGP daemon yet.
            Ok(output) if output.both().contains("bgpd is not running") => {
                CardRow::new(name, RowOutcome::Found, "bgpd is not running")
            }
            Ok(output) => CardRow::missing(name, &output.ending(), is_needed),
            Err(fault) => CardRow::missing(name, &fault.to_string(), is_needed),
        });
    }
    if let Some(obstacle) = policy_obstacle(hbn) {
        rows.push(CardRow::missing("place of the policy file", &obstacle, true));
    }
    rows
}

/// Only the kernel lists the ports that no configuration names yet, so this needs `ip` in HBN.
pub(super) async fn ports(hbn: &HbnSection, environment: &Environment) -> Vec<CardRow> {
    if hbn.ip.is_empty() {
        return vec![CardRow::not_checked("ports", "`hbn.ip` is not set")];
    }
    let present = match links(&hbn.ip, hbn).await {
        Ok(present) => present,
        Err(why) => return vec![CardRow::not_checked("ports", &why)],
    };
    let row = |port: &str, remedy: &str, is_needed: bool| {
        let subject = format!("port {port}");
        if present.iter().any(|link| link.name == port) {
            CardRow::new(&subject, RowOutcome::Found, "")
        } else {
            CardRow::missing(&subject, remedy, is_needed)
        }
    };
    let mut rows = Vec::new();
    for uplink in environment.uplinks() {
        rows.push(row(&uplink, "name the card's uplinks in `hbn.uplinks`", true));
    }
    rows.push(row(&environment.physical_port(), "HBN has no port to the host", true));
    if let Some(port) = environment.metadata_interface() {
        rows.push(row(&port, "the metadata service needs it; see `hbn.metadata_interface`", false));
    }
    rows
}

pub(super) const REVISIONS: &str = "`nv config revision`";

pub(super) async fn revisions(hbn: &HbnSection) -> CardRow {
    if applied_revision(hbn).await.is_ok() {
        CardRow::new(REVISIONS, RowOutcome::Accepted, "")
    } else {
        CardRow::new(REVISIONS, RowOutcome::Fallback, "the agent runs trials itself, and compares configurations")
    }
}
