//! A DPU's status on the wire: parsed field by field, and listed.

use std::net::IpAddr;

use app::{
    facts::AGENT_SOURCE,
    ops::{Caller, DetailedError, OpError, Page, dpu_id, instance_id, invalid, optional_version},
};
use fleet::{Observation, ObservationDetails};
use ipnet::IpNet;
use proto::{forge, health};
use types::{HealthReport, Timestamp};

use super::service::ForgeService;

/// Limit for interfaces, DHCP requests and services in one report.
const MAX_ENTRIES: usize = 1_000;

impl ForgeService {
    pub(super) async fn statuses(
        &self,
        cache: &fleet::SiteCache,
        request: &forge::ManagedHostNetworkStatusRequest,
    ) -> Result<forge::ManagedHostNetworkStatusResponse, DetailedError> {
        let page = Page::new("dpu-network-statuses", &request.page_token, request.page_size);
        let (dpus, next_page_token) = page.pick(cache.last_reports(), |(dpu, ..)| dpu.to_string())?;
        let mut all = Vec::with_capacity(dpus.len());
        for (dpu, at, record) in dpus {
            tokio::task::consume_budget().await;
            let Some(seen) = record.observations.get(&dpu).cloned() else { continue };
            let mut reports = record.health.get(&dpu).into_iter().flatten().map(|entry| &entry.report);
            let agent = reports.find(|report| report.source == AGENT_SOURCE);
            let agent = agent.map(|report| HealthReport { observed_at: Some(at), ..report.clone() });
            all.push(forge::DpuNetworkStatus {
                dpu_machine_id: Some((&seen.dpu).into()),
                observed_at: Some(at.into()),
                network_config_version: seen.observed_network_version.map(|version| version.to_string()),
                instance_network_config_version: seen.observed_instance_version.map(|version| version.to_string()),
                interfaces: seen.details.interfaces,
                network_config_error: seen.network_error,
                instance_id: seen.instance.map(Into::into),
                dpu_agent_version: seen.agent_version,
                client_certificate_expiry_unix_epoch_secs: seen.certificate_expiry,
                dpu_health: agent.map(Into::into),
                instance_config_version: seen.observed_instance_config_version.map(|version| version.to_string()),
                fabric_interfaces: Vec::new(),
                last_dhcp_requests: seen.details.last_dhcp_requests,
                dpu_extension_service_version: seen.details.extension_service_version,
                dpu_extension_services: seen.details.extension_services,
                installation_id: seen.details.installation_id,
                software: seen.details.software.map(|software| *software),
                holdings: None,
            });
        }
        Ok(forge::ManagedHostNetworkStatusResponse { all, next_page_token })
    }
}

/// What a DPU has observed, and its health.
pub(super) fn parse_status(
    caller: &Caller,
    mut status: forge::DpuNetworkStatus,
) -> Result<(Observation, health::HealthReport), OpError> {
    let dpu = dpu_id("dpu_machine_id", status.dpu_machine_id.as_ref())?;
    // Before the other fields, so that a foreign DPU's report is refused as such.
    caller.authorize_for(&dpu)?;
    let health = status.dpu_health.take().ok_or_else(|| invalid("dpu_health", "is missing"))?;
    Ok((parse_observation(status, dpu, Timestamp::now())?, health))
}

/// Parses a status without its health.
fn parse_observation(
    status: forge::DpuNetworkStatus,
    dpu: proto::MachineId,
    now: Timestamp,
) -> Result<Observation, OpError> {
    // An invalid managed-host version confirms nothing, but the rest of the report counts.
    let observed_network_version = status.network_config_version.as_deref().and_then(|text| text.parse().ok());
    let observed_instance_version =
        optional_version("instance_network_config_version", status.instance_network_config_version.as_deref())?;
    let observed_instance_config_version =
        optional_version("instance_config_version", status.instance_config_version.as_deref())?;
    optional_version("dpu_extension_service_version", status.dpu_extension_service_version.as_deref())?;
    let lists = [
        ("interfaces", status.interfaces.len()),
        ("last_dhcp_requests", status.last_dhcp_requests.len()),
        ("dpu_extension_services", status.dpu_extension_services.len()),
    ];
    if let Some((field, length)) = lists.into_iter().find(|(_, length)| *length > MAX_ENTRIES) {
        return Err(invalid(field, format_args!("{length} entries are more than {MAX_ENTRIES}")));
    }
    let interfaces = if observed_instance_version.is_some() { status.interfaces } else { Vec::new() };
    for (index, interface) in interfaces.iter().enumerate() {
        check_interface(&format!("interfaces[{index}]"), interface)?;
    }
    for (index, request) in status.last_dhcp_requests.iter().enumerate() {
        if request.host_interface_id.as_ref().is_none_or(|id| id.value.is_empty()) {
            return Err(invalid(&format!("last_dhcp_requests[{index}].host_interface_id"), "is missing"));
        }
    }
    let instance = status.instance_id.as_ref().filter(|id| !id.value.is_empty());
    Ok(Observation {
        dpu,
        observed_at: now,
        agent_version: status.dpu_agent_version.map(|text| storable_text(&text)),
        observed_network_version,
        observed_instance_version,
        observed_instance_config_version,
        instance: instance.map(|id| instance_id("instance_id", Some(id))).transpose()?,
        network_error: status.network_config_error.map(|text| storable_text(&text)).filter(|text| !text.is_empty()),
        certificate_expiry: status.client_certificate_expiry_unix_epoch_secs,
        details: ObservationDetails {
            interfaces,
            last_dhcp_requests: status.last_dhcp_requests,
            extension_service_version: status.dpu_extension_service_version,
            extension_services: status.dpu_extension_services,
            installation_id: status.installation_id.map(|text| storable_text(&text)),
            software: status.software.map(storable_software),
        },
    })
}

fn storable_software(mut runs: forge::RunningSoftware) -> Box<forge::RunningSoftware> {
    for text in [&mut runs.agent_sha256, &mut runs.templates_sha256, &mut runs.agent_error, &mut runs.controller_error]
    {
        *text = storable_text(text);
    }
    Box::new(runs)
}

fn check_interface(field: &str, interface: &forge::InstanceInterfaceStatusObservation) -> Result<(), OpError> {
    for (index, address) in interface.addresses.iter().enumerate() {
        if address.parse::<IpAddr>().is_err() {
            let error = format!("`{}` is not an IP address", address.escape_default());
            return Err(invalid(&format!("{field}.addresses[{index}]"), error));
        }
    }
    for (index, gateway) in interface.gateways.iter().enumerate() {
        if gateway.parse::<IpNet>().is_err() && gateway.parse::<IpAddr>().is_err() {
            let error = format!("`{}` is not an IP address, with or without a length", gateway.escape_default());
            return Err(invalid(&format!("{field}.gateways[{index}]"), error));
        }
    }
    let source = interface.network_security_group.as_ref().map(|group| group.source);
    if source == Some(forge::NetworkSecurityGroupSource::NsgSourceInvalid as i32) {
        return Err(invalid(&format!("{field}.network_security_group.source"), "must not be INVALID"));
    }
    Ok(())
}

/// A text of limited length without NUL characters, which PostgreSQL cannot store.
fn storable_text(text: &str) -> String {
    text.chars().filter(|character| *character != '\0').take(4_096).collect()
}
