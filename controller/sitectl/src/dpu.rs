//! `sitectl dpu`.

use std::time::SystemTime;

use proto::{
    forge::{
        ClearManagedHostQuarantineStateRequest, ManagedHostQuarantineMode, ManagedHostQuarantineState,
        SetManagedHostQuarantineStateRequest,
    },
    site::{AcceptDpuRequest, DpuStatus, ForgetDpuRequest, ForgetDpuResponse, ListDpusResponse},
};
use types::one_line;

use crate::{
    connect::Controller,
    failure::Failure,
    filter::HostFilter,
    infiniband::joined_partitions,
    instance::{Consent, Target},
    output::{Format, Listing, ago, fields, table},
};

/// In a table, this follows the name of a host's primary DPU.
const PRIMARY_MARK: &str = " *";

#[derive(clap::Subcommand)]
pub(crate) enum DpuCommand {
    /// Lists DPUs with their desired and applied versions, their health and their last report
    #[command(alias = "status")]
    #[command(after_help = "Example:\n  sitectl dpu list --rack r1")]
    List {
        #[command(flatten)]
        filter: HostFilter,
        /// The released spelling of --host
        #[arg(hide = true, value_name = "HOST", conflicts_with = "host")]
        positional_host: Option<String>,
    },
    /// Shows one DPU
    #[command(after_help = "Example:\n  sitectl dpu show host-1-dpu0")]
    Show {
        /// Machine id or name
        dpu: String,
    },
    /// Prints an enrolment token, with which DPUs get their first certificate
    #[command(after_help = "Example:\n  sitectl dpu token host-1-dpu0 --for 2h > token")]
    Token(crate::token::TokenArgs),
    /// Removes a DPU from the site; its agent then isolates the host, unless it is NICo's
    #[command(alias = "forget")]
    #[command(after_help = "Example:\n  sitectl dpu delete host-1-dpu0 --reason 'card replaced'")]
    Delete {
        /// Machine id or name
        dpu: String,
        #[command(flatten)]
        consent: Consent,
    },
    /// Overwrites a configuration that this site never assigned to the DPU with this site's; this disconnects its
    /// current tenant
    #[command(after_help = "Example:\n  sitectl dpu accept host-1-dpu0")]
    Accept {
        /// Machine id or name
        dpu: String,
        #[command(flatten)]
        consent: Consent,
    },
    /// Blocks all traffic of a host at its DPUs; a quarantined host cannot be allocated, and shows `--reason`
    #[command(after_help = "Examples:\n  \
        sitectl dpu quarantine host-1 --reason 'port scans'\n  \
        sitectl dpu quarantine host-1 --clear")]
    Quarantine {
        /// Machine id or name of the host
        host: String,
        /// Ends the quarantine
        #[arg(long)]
        clear: bool,
        #[command(flatten)]
        consent: Consent,
    },
}

pub(crate) async fn run(command: DpuCommand, mut controller: Controller, format: Format) -> Result<String, Failure> {
    let failure = controller.failure();
    match command {
        DpuCommand::List { mut filter, positional_host } => {
            let host = filter.host.take().or(positional_host).unwrap_or_default();
            let mut dpus = controller.dpus(&host).await?;
            filter.retain(&mut controller, &mut dpus, |dpu| &dpu.host).await?;
            let mark = if matches!(format, Format::Name | Format::Csv) { "" } else { PRIMARY_MARK };
            let mut listing = list(&dpus, mark, SystemTime::now());
            if dpus.iter().any(|dpu| dpu.software.is_some() || dpu.fleet_config > 1) {
                listing.note(&format!("\n{}", software(&dpus)));
            }
            format.list(&ListDpusResponse { dpus, ..Default::default() }, listing)
        }
        DpuCommand::Show { dpu } => {
            let found = controller.dpu(&dpu).await?.ok_or_else(|| Failure::missing("DPU", &dpu))?;
            format.answer(&found, |dpu| show(dpu, SystemTime::now()))
        }
        DpuCommand::Token(args) => crate::token::run(args, controller, format).await,
        DpuCommand::Delete { dpu, consent } => {
            let effect = format!("forgetting {dpu} disconnects its host, also from a tenant's network");
            let request = ForgetDpuRequest { dpu: confirmed(&mut controller, &dpu, consent, &effect).await? };
            let answer = controller.site.forget_dpu(request).await.map_err(failure)?.into_inner();
            format.answer(&answer, |answer| forgotten(&dpu, answer))
        }
        DpuCommand::Accept { dpu, consent } => {
            let effect = format!(
                "accepting {dpu} replaces what it runs, which disconnects any tenant that the site does not know of"
            );
            let text = format!("{dpu} gets the site's configuration at its next request");
            for effect in controller.dpu(&dpu).await?.unwrap_or_default().accept_effects {
                crate::terminal::warn(&one_line(&effect));
            }
            let dpu = confirmed(&mut controller, &dpu, consent, &effect).await?;
            controller.site.accept_dpu(AcceptDpuRequest { dpu }).await.map_err(failure)?;
            format.answer(&serde_json::json!({}), |_| text)
        }
        DpuCommand::Quarantine { host, clear, consent } => {
            let id = controller.host_id(&host).await?;
            if !clear && consent.is_needed() {
                let target = Target::read(&mut controller, id.as_str()).await?;
                target.confirm(&mut controller, "a quarantine blocks all its traffic", &target.host.name).await?;
            }
            let machine_id = Some((&id).into());
            let text = if clear {
                let request = ClearManagedHostQuarantineStateRequest { machine_id };
                let answer = controller.forge.clear_managed_host_quarantine_state(request).await.map_err(failure)?;
                match answer.into_inner().prior_quarantine_state {
                    Some(_) => match controller.readable_host(id.as_str()).await {
                        Ok(Some(now)) if now.quarantined && has_fenced_dpu(&mut controller, id.as_str()).await => {
                            format!(
                                "{host} has a fenced DPU, which blocks its traffic until you adopt its instance or accept the \
                             DPU. If the adoption keeps the quarantine, clear it again"
                            )
                        }
                        Ok(Some(now)) if now.quarantined => {
                            format!(
                                "{host} may run a tenant's system, so it stays quarantined: `sitectl host show {host}` says until when"
                            )
                        }
                        Ok(_) if has_fenced_dpu(&mut controller, id.as_str()).await => {
                            format!(
                                "the site no longer has a quarantine for {host}, whose fenced DPU keeps what it runs"
                            )
                        }
                        Ok(_) => {
                            let joined = joined_partitions(&mut controller, id.as_str()).await;
                            format!("the DPUs of {host} permit its traffic again once they have applied it{joined}")
                        }
                        Err(error) => {
                            format!("your quarantine of {host} has ended, but the host cannot be read: {error}")
                        }
                    },
                    None if has_fenced_dpu(&mut controller, id.as_str()).await => format!(
                        "the site has no quarantine for {host}, but its fenced DPU keeps any that it runs: see `sitectl dpu show`"
                    ),
                    None => format!("{host} was not in quarantine"),
                }
            } else {
                let mode = ManagedHostQuarantineMode::BlockAllTraffic as i32;
                let quarantine_state = Some(ManagedHostQuarantineState { mode, reason: controller.why.clone() });
                let request = SetManagedHostQuarantineStateRequest { machine_id, quarantine_state };
                controller.forge.set_managed_host_quarantine_state(request).await.map_err(failure)?;
                let blocked = format!("the DPUs of {host} block all its traffic once they have applied it");
                // The quarantine is stored, whatever becomes of this call.
                match controller
                    .readable_host(id.as_str())
                    .await
                    .map(|host| host.unwrap_or_default().quarantine_leaves_open)
                {
                    Ok(open) if open.is_empty() => blocked,
                    Ok(open) => format!("{blocked}; {open} stays open"),
                    Err(error) => format!("{blocked}; whether anything stays open cannot be read: {error}"),
                }
            };
            format.answer(&serde_json::json!({}), |_| text)
        }
    }
}

/// How to name a DPU to the controller: as it was typed, or by the id of the one that the operator has confirmed.
async fn confirmed(
    controller: &mut Controller,
    typed: &str,
    consent: Consent,
    effect: &str,
) -> Result<String, Failure> {
    if !consent.is_needed() {
        return Ok(typed.to_owned());
    }
    let dpu = controller.dpu(typed).await?.ok_or_else(|| Failure::NotFound(format!("there is no DPU `{typed}`")))?;
    Target::read(controller, &dpu.host).await?.confirm(controller, effect, typed).await?;
    Ok(dpu.machine_id)
}

fn forgotten(dpu: &str, answer: &ForgetDpuResponse) -> String {
    match (answer.isolates, answer.agent_version.as_str()) {
        (true, _) => format!("{dpu} is forgotten; its agent isolates the host at its next request"),
        (false, "") => format!("{dpu} is forgotten; if `dpu-agent` runs on it, it isolates the host"),
        (false, version) => format!(
            "{dpu} is forgotten, but its agent ({}) does not isolate the host: disconnect the host yourself",
            one_line(version)
        ),
    }
}

/// DPUs as a table; versions are shown as `applied` or as `applied -> desired` where they differ.
pub(crate) fn status(dpus: &[DpuStatus], now: SystemTime) -> String {
    list(dpus, PRIMARY_MARK, now).table()
}

fn last_report(dpu: &DpuStatus, now: SystemTime) -> String {
    if dpu.last_report.is_empty() { "never".to_owned() } else { ago(&dpu.last_report, now) }
}

fn health(dpu: &DpuStatus) -> String {
    let alerts = dpu.alerts.iter().map(|alert| match alert.target.as_str() {
        "" => alert.probe.clone(),
        target => format!("{} {target}", alert.probe),
    });
    let mut faults: Vec<String> = alerts.collect();
    if !dpu.network_config_error.is_empty() {
        faults.push(format!("configuration not applied: {}", dpu.network_config_error));
    }
    if dpu.healthy { "healthy".to_owned() } else { faults.join(", ") }
}

fn show(dpu: &DpuStatus, now: SystemTime) -> String {
    let instance_config =
        version(&dpu.applied_instance_network_config_version, &dpu.desired_instance_network_config_version);
    let about = fields(&[
        ("DPU", dpu.name.clone()),
        ("id", dpu.machine_id.clone()),
        ("host", dpu.host.clone()),
        ("primary", if dpu.primary { "yes" } else { "no" }.to_owned()),
        ("loopback", dpu.loopback_ip.clone()),
        ("last report", last_report(dpu, now)),
        ("host config", version(&dpu.applied_network_config_version, &dpu.desired_network_config_version)),
        ("instance config", instance_config),
        ("health", health(dpu)),
    ]);
    let mut paragraphs = vec![about, software(std::slice::from_ref(dpu))];
    if !dpu.accept_effects.is_empty() {
        paragraphs.push(dpu.accept_effects.iter().map(|effect| one_line(effect)).collect::<Vec<_>>().join("\n"));
    }
    paragraphs.join("\n\n")
}

fn list(dpus: &[DpuStatus], primary_mark: &str, now: SystemTime) -> Listing {
    let row = |dpu: &DpuStatus| {
        let name = if dpu.primary { format!("{}{primary_mark}", dpu.name) } else { dpu.name.clone() };
        [
            name,
            dpu.host.clone(),
            dpu.loopback_ip.clone(),
            last_report(dpu, now),
            version(&dpu.applied_network_config_version, &dpu.desired_network_config_version),
            version(&dpu.applied_instance_network_config_version, &dpu.desired_instance_network_config_version),
            health(dpu),
        ]
    };
    Listing::new(
        ["DPU", "HOST", "LOOPBACK", "REPORT", "HOST CONFIG", "INSTANCE CONFIG", "HEALTH"],
        dpus.iter().map(row).collect(),
        "no DPUs",
    )
}

/// Returns a table of the builds and templates that the DPUs run.
fn software(dpus: &[DpuStatus]) -> String {
    let row = |dpu: &DpuStatus| {
        let runs = dpu.software.clone().unwrap_or_default();
        let build = format!("{:.12}{}", runs.agent_sha256, if runs.is_installed { ", installed" } else { "" });
        let templates = match runs.templates_sha256.as_str() {
            _ if dpu.software.is_none() => String::new(),
            "" => "built in".to_owned(),
            digest => format!("{digest:.12}{}", if runs.takes_templates { "" } else { ", its own" }),
        };
        [dpu.name.clone(), fleet_config(dpu), dpu.agent_version.clone(), build, templates, runs.agent_error]
    };
    table(["DPU", "FLEET CONFIG", "AGENT", "BUILD", "TEMPLATES", "ERROR"], dpus.iter().map(row).collect(), "")
}

/// Returns the configuration that a DPU has confirmed, followed by the one that it is to run if they differ.
fn fleet_config(dpu: &DpuStatus) -> String {
    let wanted = dpu.fleet_config;
    match dpu.running_fleet_config {
        Some(running) if running == wanted => running.to_string(),
        Some(running) => format!("{running} -> {wanted}"),
        None => format!("? -> {wanted}"),
    }
}

fn version(applied: &str, desired: &str) -> String {
    let number = |version: &str| version.split('-').next().unwrap_or_default().to_owned();
    let or_none = |version: &str| if version.is_empty() { "-".to_owned() } else { number(version) };
    // Versions with the same number can differ in their time: then both are shown in full.
    match (applied, desired) {
        _ if applied == desired => or_none(applied),
        _ if number(applied) == number(desired) => format!("{applied} -> {desired}"),
        _ => format!("{} -> {}", or_none(applied), or_none(desired)),
    }
}

/// Only a fenced DPU has effects of its acceptance.
async fn has_fenced_dpu(controller: &mut Controller, host: &str) -> bool {
    let request = proto::site::ListDpusRequest { host: host.to_owned(), ..Default::default() };
    let listed = controller.site.list_dpus(request).await;
    listed.is_ok_and(|listed| listed.get_ref().dpus.iter().any(|dpu| !dpu.accept_effects.is_empty()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agent_that_does_not_isolate_the_host_is_named() {
        for (isolates, agent_version, text) in [
            (true, "dpu-agent/0.1.0", "d0 is forgotten; its agent isolates the host at its next request"),
            (false, "", "d0 is forgotten; if `dpu-agent` runs on it, it isolates the host"),
            (
                false,
                "v2026.04.1",
                "d0 is forgotten, but its agent (v2026.04.1) does not isolate the host: disconnect the host yourself",
            ),
        ] {
            let answer = ForgetDpuResponse { isolates, agent_version: agent_version.into() };
            assert_eq!(forgotten("d0", &answer), text);
        }
    }

    #[test]
    fn a_dpu_with_an_apply_error_is_not_shown_as_healthy() {
        let dpu = DpuStatus {
            name: "d0".into(),
            network_config_error: "network update failed (update)".into(),
            ..DpuStatus::default()
        };
        let shown = status(&[dpu], SystemTime::UNIX_EPOCH);
        assert!(shown.contains("configuration not applied: network update failed (update)"), "{shown}");
        assert!(!shown.contains("healthy"), "{shown}");
    }

    #[test]
    fn versions_show_what_is_still_to_come() {
        for (applied, desired, text) in [
            ("V3-T5", "V3-T5", "V3"),
            ("", "", "-"),
            ("", "V1-T5", "- -> V1"),
            ("V2-T4", "V3-T5", "V2 -> V3"),
            ("V3-T4", "V3-T5", "V3-T4 -> V3-T5"),
            ("V1-T1", "", "V1 -> -"),
        ] {
            assert_eq!(version(applied, desired), text);
        }
    }
}
