//! Hosts and DPUs as operators see them, from rows. Pure.

use app::{
    dpu_health::is_dpu_healthy,
    explanation::alert,
    ops::host_labels,
    pending::{pending_requests_with, reason_with_macs},
};
use fleet::{
    AppliedReport, Dpu, HostRecord, OutcomeKind,
    network::{NetworkVersions, unconverged},
};
use proto::site;
use rules::Purposes;
use types::Timestamp;

pub(super) fn time_text(at: Option<Timestamp>) -> String {
    at.map(|at| at.to_string()).unwrap_or_default()
}

/// Summary of a host from its rows, without its time limit, which the rules define. Reports up to `restored_at` are a backup's.
pub(super) fn host(record: &HostRecord, purposes: &Purposes, restored_at: Option<Timestamp>) -> site::HostSummary {
    let life = &record.life;
    let outcome = match life.outcome.kind {
        OutcomeKind::None => "",
        OutcomeKind::Go => "go",
        OutcomeKind::Wait => "wait",
        OutcomeKind::Error => "error",
    };
    let ready =
        record.dpus.iter().filter(|dpu| is_dpu_healthy(record, dpu) && unconverged(record, dpu).is_none()).count();
    site::HostSummary {
        name: record.host.name.clone(),
        machine_id: record.host.id.to_string(),
        state: life.state.to_string(),
        state_since: Timestamp::from_micros(life.version.micros()).to_string(),
        outcome: outcome.to_owned(),
        // The reason for the last move does not explain the current state.
        reason: if life.outcome.kind == OutcomeKind::Go {
            String::new()
        } else {
            reason_with_macs(record, purposes, &life.outcome.reason)
        },
        instance_id: record.instance.as_ref().map(|instance| instance.id.to_string()).unwrap_or_default(),
        instance_name: record.instance.as_ref().map(|instance| instance.metadata.name.clone()).unwrap_or_default(),
        dpus: u32::try_from(record.dpus.len()).unwrap_or(u32::MAX),
        dpus_ready: u32::try_from(ready).unwrap_or(u32::MAX),
        quarantined: record.shows_quarantine(),
        quarantine_leaves_open: app::infiniband::quarantine_leaves_open(record),
        quarantine_waits_for: quarantine_wait(record, restored_at),
        instance_type: record.host.instance_type.clone().unwrap_or_default(),
        rack: record.host.rack.clone().unwrap_or_default(),
        serial: record.host.serial().unwrap_or_default().to_owned(),
        gpus: fleet::hardware::HardwareSummary::gpus_of(record),
        labels: host_labels(&record.host),
        tenant: record.instance.as_ref().map(|instance| instance.tenant.clone()).unwrap_or_default(),
        requests: pending_requests_with(record, purposes),
        purposes: purposes.of_state(life.state.as_str()).map(|purpose| purpose.name().to_owned()).collect(),
        interlock: life.outcome.interlock().map(|(interlock, _)| interlock.to_owned()).unwrap_or_default(),
        ..site::HostSummary::default()
    }
}

/// Says what keeps a host's quarantine from being in effect. It is empty if nothing does.
fn quarantine_wait(record: &HostRecord, restored_at: Option<Timestamp>) -> String {
    if let Some(dpu) = record.dpu_without_quarantine() {
        return format!(
            "`sitectl dpu quarantine {}` to be repeated if it is still wanted, since {} is fenced without it",
            record.host.name, dpu.name
        );
    }
    let mut waits = Vec::new();
    if let Some(dpu) = record.dpu_yet_to_confirm_quarantine(restored_at) {
        waits.push(format!("{} to confirm its configuration", dpu.name));
    }
    let for_fabric = app::fabric::quarantine_wait(record);
    if !for_fabric.is_empty() {
        waits.push(for_fabric);
    }
    waits.join(", and for ")
}

pub(super) fn dpu(ops: &app::ops::Operations, record: &HostRecord, dpu: &Dpu) -> site::DpuStatus {
    let seen = record.observations.get(&dpu.id);
    let text = |version: Option<proto::ConfigVersion>| version.map(|version| version.to_string()).unwrap_or_default();
    let (desired, observed) = (NetworkVersions::desired(record, dpu), NetworkVersions::observed(record, dpu));
    site::DpuStatus {
        name: dpu.name.clone(),
        machine_id: dpu.id.to_string(),
        host: record.host.name.clone(),
        primary: dpu.primary(),
        loopback_ip: record.numbers_of(&dpu.id).loopback.map(|loopback| loopback.to_string()).unwrap_or_default(),
        agent_version: seen.and_then(|seen| seen.agent_version.clone()).unwrap_or_default(),
        last_report: time_text(seen.map(|seen| seen.observed_at)),
        desired_network_config_version: text(desired.host),
        applied_network_config_version: text(observed.host),
        desired_instance_network_config_version: text(desired.instance),
        applied_instance_network_config_version: text(observed.instance),
        network_config_error: seen.and_then(|seen| seen.network_error.clone()).unwrap_or_default(),
        healthy: is_dpu_healthy(record, dpu),
        fleet_config: ops.fleet_config_of(record),
        running_fleet_config: ops.running_fleet_config_of(record, dpu),
        software: seen.and_then(|seen| seen.details.software.as_deref().cloned()),
        alerts: machine_alerts(record, &dpu.id, &dpu.name),
        accept_effects: Vec::new(),
    }
}

/// Alerts of all reports on the host, its DPUs and its rack.
pub(super) fn alerts(record: &HostRecord) -> Vec<site::Alert> {
    let mut alerts = machine_alerts(record, &record.host.id, "");
    for dpu in &record.dpus {
        alerts.extend(machine_alerts(record, &dpu.id, &dpu.name));
    }
    let rack = record.host.rack.as_deref().unwrap_or_default();
    let of_rack = alerts_of(&record.rack_health, "").into_iter();
    alerts.extend(of_rack.map(|alert| site::Alert { source: format!("{} on rack {rack}", alert.source), ..alert }));
    alerts
}

fn machine_alerts(record: &HostRecord, machine: &proto::MachineId, dpu: &str) -> Vec<site::Alert> {
    alerts_of(record.health.get(machine).map(Vec::as_slice).unwrap_or_default(), dpu)
}

fn alerts_of(reports: &[AppliedReport], dpu: &str) -> Vec<site::Alert> {
    let reports = reports.iter().map(|applied| &applied.report);
    reports.flat_map(|report| report.alerts.iter().map(|one| alert(one, &report.source, dpu))).collect()
}
