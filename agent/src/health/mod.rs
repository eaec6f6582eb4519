//! Health probes, one file per family. This file runs commands and reads files; pure code in the others judges the
//! results. `agent` calls it, for the daemon and for the command `check`.

mod bgp;
mod dhcp_ports;
mod disk;
mod files;
mod findings;
mod hbn;
mod nv_sessions;
mod probe;
mod uplinks;

use std::collections::BTreeSet;

use bgp::BgpReading;
pub(crate) use bgp::Peering;
pub(crate) use findings::{Findings, Severity};
pub use findings::{PREVENT_ALLOCATIONS, PREVENT_HOST_STATE_CHANGES};
pub(crate) use nv_sessions::NEIGHBORS;
pub use probe::Probe;

use crate::{
    Settings,
    config::{CommandPrefix, ProbeFamily, under},
    hbn::{CommandFault, CommandResult, ask, dhcp_server_answers, link_states, links, nvue_answers, run},
    parse::{BgpSummary, ParseFault, SS_ARGUMENTS, bgp_json, bgp_text, sockets},
    render::{DhcpServer, Expectations},
};

/// Runs the probes that do not depend on a site's configuration. Also returns whether HBN runs.
///
/// `containers` is what the command that lists them printed, if it is configured. If HBN does not run at all, nothing
/// inside it is probed, so that there is one alert instead of twenty.
pub(crate) async fn check_card(settings: &Settings, containers: Option<&CommandResult>) -> (Findings, bool) {
    let mut findings = Findings::default();
    let runner = ProbeRunner { settings };
    if settings.probes(ProbeFamily::Disk) {
        disk::judge(&runner.run(&settings.health.df, &[]).await, &mut findings);
    }
    if let Some(listing) = containers.filter(|_| settings.probes(ProbeFamily::Container)) {
        hbn::judge_container(listing, &settings.health.container, &mut findings);
        if findings.has_alert(Probe::ContainerExists) {
            return (findings, false);
        }
    }
    if let Some(rest) = settings.hbn.rest.as_ref().filter(|_| settings.probes(ProbeFamily::NvueApi)) {
        hbn::judge_nvue(nvue_answers(rest, settings.hbn.command_timeout).await, &mut findings);
    }
    if settings.probes(ProbeFamily::Services) {
        let status = runner.run(&settings.hbn.supervisorctl, &["status"]).await;
        if !hbn::judge_services(&status, &settings.health.services, &mut findings) {
            return (findings, false);
        }
    }
    if settings.probes(ProbeFamily::Ifreload) {
        let output = runner.run(&settings.health.ifreload, &["--all", "--syntax-check"]).await;
        hbn::judge_ifreload(&output, &mut findings);
    }
    (findings, true)
}

/// Runs all probes that are configured.
pub(crate) async fn check(
    settings: &Settings,
    expected: &Expectations,
    containers: Option<&CommandResult>,
) -> Findings {
    let (mut findings, hbn_runs) = check_card(settings, containers).await;
    if !hbn_runs {
        return findings;
    }
    let runner = ProbeRunner { settings };
    if settings.probes(ProbeFamily::Dhcp) && expected.dhcp_served {
        if settings.dhcp.server == DhcpServer::Builtin {
            hbn::judge_dhcp_answer(dhcp_server_answers(&settings.hbn).await, &mut findings);
        } else {
            hbn::judge_dhcp(&runner.run(&settings.dhcp.status, &[]).await, &mut findings);
        }
    }
    if settings.probes(ProbeFamily::Files) {
        for path in &settings.health.files {
            let path = under(&settings.hbn.root_dir, path);
            let length = std::fs::metadata(&path).map(|metadata| metadata.len());
            files::judge(&path, length, &mut findings);
        }
    }
    let daemons = settings.health.frr_daemons.as_ref().filter(|_| settings.probes(ProbeFamily::Bgp));
    if let Some(path) = daemons {
        let path = under(&settings.hbn.root_dir, path);
        files::judge_daemons(&path, types::read_text(&path, crate::MAX_FILE_BYTES), &mut findings);
    }
    // FRR without its BGP daemon has no sessions, and there is an alert for that already.
    if settings.probes(ProbeFamily::Bgp) && !findings.has_alert(Probe::BgpDaemonEnabled) {
        bgp::judge(&runner.sessions(expected).await, expected, &mut findings);
    }
    if !settings.probes(ProbeFamily::Bgp) && findings.any() {
        bgp::judge(&BgpReading::NotChecked("`health.probes` leaves it out".into()), expected, &mut findings);
    }
    // NVUE is slow, so it is asked only about links that no session proves.
    if settings.probes(ProbeFamily::Links)
        && !findings.is_hbn_unreachable()
        && uplinks::judge_by_sessions(expected, &mut findings)
    {
        match link_states(&settings.hbn).await {
            Ok(links) => uplinks::judge(&links, expected, &mut findings),
            Err(why) => tracing::debug!("the state of the uplinks is not known: {why}"),
        }
    }
    findings
}

/// Whether the DHCP server listens on these interfaces of HBN. Nothing is said if there is an alert that explains it,
/// or if HBN's links or sockets cannot be listed.
pub(crate) async fn check_dhcp_ports(settings: &Settings, interfaces: &BTreeSet<String>, findings: &mut Findings) {
    let is_explained = findings.is_hbn_unreachable() || findings.has_alert(Probe::DhcpServer);
    if interfaces.is_empty() || is_explained || !settings.probes(ProbeFamily::DhcpPorts) {
        return;
    }
    let hbn = &settings.hbn;
    let judged = async {
        let links = links(&hbn.command(&hbn.ip, "ip"), hbn).await?;
        let ports = dhcp_ports::with_carrier(&links, interfaces);
        if !ports.is_empty() {
            let sockets = ask(&hbn.command(&[], "ss"), &SS_ARGUMENTS, hbn.command_timeout, sockets).await?;
            dhcp_ports::judge(&ports, &sockets, settings.dhcp.server, findings);
        }
        Ok::<(), String>(())
    };
    if let Err(why) = judged.await {
        tracing::debug!("the DHCP server's sockets are not checked: {why}");
    }
}

/// Probes that only the command `check` runs: they do not need to run every 30 s.
pub(crate) async fn check_once(settings: &Settings, findings: &mut Findings) {
    if !settings.health.mlxprivhost.is_empty() {
        let output = ProbeRunner { settings }.run(&settings.health.mlxprivhost, &[]).await;
        hbn::judge_privilege(&output, findings);
    }
}

/// Returns the sessions that are up now, or `None` if HBN does not answer.
pub(crate) async fn peering(settings: &Settings) -> Option<Peering> {
    let uplinks = settings.environment().uplinks_of_any_version();
    match (ProbeRunner { settings }).sessions(&Expectations::default()).await {
        BgpReading::Unreadable(_) => None,
        reading => Some(Peering::of(&reading, &uplinks)),
    }
}

/// Returns false if this card has no command that shows its sessions.
pub(crate) async fn are_sessions_checked(settings: &Settings) -> bool {
    !matches!(ProbeRunner { settings }.sessions(&Expectations::default()).await, BgpReading::NotChecked(_))
}

/// Runs the commands of probes.
struct ProbeRunner<'a> {
    settings: &'a Settings,
}

impl ProbeRunner<'_> {
    async fn run(&self, command: &CommandPrefix, arguments: &[&str]) -> CommandResult {
        run(command, arguments, self.settings.hbn.command_timeout).await
    }

    /// Reads FRR's sessions as JSON, and as text if FRR prints no JSON or its JSON does not name the sessions that it
    /// counts as failed. Without `vtysh`, NVUE is asked.
    async fn sessions(&self, expected: &Expectations) -> BgpReading {
        let vtysh = &self.settings.hbn.vtysh;
        let text = async || reading(self.run(vtysh, &["-c", "show bgp summary"]).await, bgp_text);
        let json = self.run(vtysh, &["-c", "show bgp summary json"]).await;
        if let Err(CommandFault::Start { .. }) = json {
            return nv_sessions::reading(&self.run(&self.settings.hbn.nv, &NEIGHBORS).await, expected);
        }
        if json.as_ref().is_ok_and(|output| output.stdout.contains('%') && !output.stdout.contains('{')) {
            return text().await;
        }
        match reading(json, bgp_json) {
            BgpReading::Summary(summary) if summary.tables.iter().any(|table| table.unnamed_failures() > 0) => {
                bgp::named(summary, text().await)
            }
            reading => reading,
        }
    }
}

/// Parses the sessions that a command printed.
fn reading(result: CommandResult, parse: fn(&str) -> Result<BgpSummary, ParseFault>) -> BgpReading {
    match result {
        Err(fault) => BgpReading::Unreadable(fault.to_string()),
        // If the daemon is not running, vtysh of FRR 7 prints an error on standard error and exits with 0.
        Ok(output) if !output.success() || (output.stdout.trim().is_empty() && !output.stderr.trim().is_empty()) => {
            BgpReading::Unreadable(output.ending())
        }
        Ok(output) => match parse(&output.stdout) {
            Ok(summary) => BgpReading::Summary(summary),
            Err(fault) => BgpReading::Unreadable(fault.to_string()),
        },
    }
}
