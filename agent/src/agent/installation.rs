//! Looks for what an installer can get wrong, without changing anything. For the command `check`; the site is not told.

use std::path::Path;

use serde::Serialize;
use types::HealthReport;

use crate::{
    Settings,
    apply::{ACLTOOL, policy_obstacle},
    config::ProbeFamily,
    controller::{check_ca, check_certificate, check_controller, check_token, check_vrf},
    hbn::{HbnContainer, applied_revision, ask, links, nvue_answers, run},
    health::Probe,
    parse::{SS_ARGUMENTS, sockets},
    render::DhcpServer,
};

/// What was found of one part of the installation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Inspected {
    /// Its key in the configuration, or the probe that did not run.
    pub part: &'static str,
    /// `ok`, `skipped` or [`Self::FAULT`].
    pub verdict: &'static str,
    /// What is wrong, or why it was skipped.
    pub detail: String,
}

impl Inspected {
    /// The verdict on a part with which the agent cannot work.
    pub const FAULT: &str = "FAULT";
}

/// Why a part was skipped, if it was; or its fault.
type Outcome = Result<Option<&'static str>, String>;

/// Probes that run only if they are configured, and their keys.
const OPTIONAL: [(Probe, &str); 9] = [
    (Probe::BgpStats, "health.probes"),
    (Probe::BgpDaemonEnabled, "health.frr_daemons"),
    (Probe::ContainerExists, "health.crictl"),
    (Probe::DhcpServer, "dhcp.status"),
    (Probe::DpuDiskUtilizationCheck, "health.df"),
    (Probe::FileExists, "health.files"),
    (Probe::Ifreload, "health.ifreload"),
    (Probe::RestrictedMode, "health.mlxprivhost"),
    (Probe::SupervisorctlStatus, "hbn.supervisorctl"),
];

/// Checks files, certificates, the controller, NVUE and the DHCP server, and names the probes that `report` lacks.
pub async fn inspect_installation(mut settings: Settings, report: &HealthReport) -> Vec<Inspected> {
    HbnContainer::new(&settings).look_up(&mut settings).await;
    let (certificate, key, machine_id) = check_certificate(&settings);
    let is_dpu = settings.machine_id.kind() == proto::MachineKind::Dpu;
    let parts = [
        ("state_dir", in_directory(&settings.state_dir)),
        ("tls.ca", check_ca(&settings)),
        ("tls.cert", certificate),
        ("tls.key", key),
        ("tls.token_file", check_token(&settings)),
        ("machine_id", if is_dpu { machine_id } else { Err("is that of a host, not of a DPU".to_owned()) }),
        ("rpc.vrf", check_vrf(&settings)),
        ("controller", check_controller(&settings).await),
        ("hbn.nvue_file", in_directory(&settings.hbn.nvue_file_here())),
        (if settings.hbn.rest.is_some() { "hbn.rest" } else { "hbn.nv" }, nvue(&settings).await),
        ("hbn.confirm_secs", trials(&settings).await),
        ("hbn.acltool", policy(&settings).await),
        ("hbn.vtysh", settings.hbn.vtysh.first().map_or(Ok(Some("is not set")), |program| installed(program))),
        ("dhcp", dhcp(&settings).await),
        ("dhcp_ports", dhcp_ports(&settings).await),
    ];
    let mut found = Vec::new();
    for (part, outcome) in parts {
        let (verdict, detail) = match outcome {
            Ok(None) => ("ok", String::new()),
            Ok(Some(why)) => ("skipped", why.to_owned()),
            Err(fault) => (Inspected::FAULT, fault),
        };
        found.push(Inspected { part, verdict, detail });
    }
    for (probe, key) in OPTIONAL {
        let id = probe.id();
        if !report.successes.iter().any(|it| it.id == id) && !report.alerts.iter().any(|it| it.id == id) {
            let detail = if probe == Probe::DhcpServer && settings.dhcp.server == DhcpServer::Builtin {
                "the built-in server serves nothing yet, or `health.probes` leaves it out".to_owned()
            } else {
                format!("`{key}` is not set, or what it probes does not run")
            };
            found.push(Inspected { part: id, verdict: "skipped", detail });
        }
    }
    found
}

/// Whether the directory exists in which the agent creates something.
fn in_directory(path: &Path) -> Outcome {
    match path.parent().filter(|parent| !parent.as_os_str().is_empty() && !parent.is_dir()) {
        Some(missing) => Err(format!("there is no directory {}", missing.display())),
        None => Ok(None),
    }
}

async fn nvue(settings: &Settings) -> Outcome {
    let hbn = &settings.hbn;
    if let Some(rest) = &hbn.rest {
        return nvue_answers(rest, hbn.command_timeout).await.map(|()| None);
    }
    match run(&hbn.nv, &["config", "diff"], hbn.command_timeout).await {
        Ok(output) if output.success() => Ok(None),
        Ok(output) => Err(output.ending()),
        Err(fault) => Err(fault.to_string()),
    }
}

/// Whether the policy file can be installed: its directory is there, and `cl-acltool` lists its rules.
async fn policy(settings: &Settings) -> Outcome {
    let hbn = &settings.hbn;
    if let Some(obstacle) = policy_obstacle(hbn) {
        return Err(obstacle);
    }
    match run(&hbn.command(&hbn.acltool, ACLTOOL), &["-L", "ip"], hbn.command_timeout).await {
        Ok(output) if output.success() => Ok(None),
        Ok(output) => Err(output.ending()),
        Err(fault) => Err(fault.to_string()),
    }
}

/// NVUE's own trials need its list of revisions, which no source shows on HBN.
async fn trials(settings: &Settings) -> Outcome {
    Ok(match applied_revision(&settings.hbn).await {
        _ if settings.hbn.confirm.is_zero() => Some("is 0, so no change is on trial"),
        Err(_) if settings.hbn.rest.is_none() => {
            Some("NVUE lists no revisions, so the agent rolls a bad change back itself, as long as it runs")
        }
        _ => None,
    })
}

/// Most of its commands change something, so they are only looked for.
async fn dhcp(settings: &Settings) -> Outcome {
    let dhcp = &settings.dhcp;
    if dhcp.server == DhcpServer::None {
        return Ok(Some("`dhcp.server` is none"));
    }
    // The check of the card starts this server in HBN.
    if dhcp.server == DhcpServer::Builtin {
        return in_directory(&settings.hbn.dhcp_service_file_here());
    }
    for program in [&dhcp.check, &dhcp.reload, &dhcp.stop, &dhcp.status].into_iter().filter_map(|it| it.first()) {
        installed(program)?;
    }
    // An empty file is valid for dhcpd, so this shows whether it is installed where it runs.
    if dhcp.server == DhcpServer::Dhcpd && !dhcp.check.is_empty() {
        let output = run(&dhcp.check, &["/dev/null"], settings.hbn.command_timeout).await;
        let output = output.map_err(|fault| fault.to_string())?;
        if !output.success() {
            return Err(format!("`dhcp.check` fails for an empty file: {}", output.ending()));
        }
    }
    in_directory(&dhcp.config_file)
}

/// Whether the probe of the DHCP server's sockets can run.
async fn dhcp_ports(settings: &Settings) -> Outcome {
    let hbn = &settings.hbn;
    let listed = async || {
        links(&hbn.command(&hbn.ip, "ip"), hbn).await?;
        ask(&hbn.command(&[], "ss"), &SS_ARGUMENTS, hbn.command_timeout, sockets).await
    };
    Ok(match settings.probes(ProbeFamily::DhcpPorts) {
        true => listed().await.err().map(|_| "`ip` and `ss` cannot be run as `nv` is, so sockets are not checked"),
        false if settings.dhcp.server == DhcpServer::Builtin => {
            Some("the built-in server has one socket for all ports")
        }
        false => Some("is turned off"),
    })
}

fn installed(program: &str) -> Outcome {
    let directories = std::env::var("PATH").unwrap_or_default();
    let is_there = directories.split(':').any(|directory| Path::new(directory).join(program).is_file());
    if is_there { Ok(None) } else { Err(format!("there is no program {program}")) }
}
