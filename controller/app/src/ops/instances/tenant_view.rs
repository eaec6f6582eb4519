//! An instance as its tenant sees it, from stored rows and the rules. Pure.

use fleet::{
    HostRecord, ImageUrl, Instance, Request, RequestKind, Vpc,
    network::{awaits_only_public_addresses, desired_services, runs_instance, unconfirmed_network},
};
use proto::forge::{self, instance_operating_system_config::Variant};
use rules::{Prevented, TenantState};
use store::InstanceChange;
use types::Timestamp;

use super::{
    actual_status::{actual_status, terminated_status},
    ended::why_ended,
    install_view::installation_details,
    interface_view::interface_statuses,
};
use crate::{
    findings::INSTANCE_REFUSAL,
    infiniband::quarantine_wait,
    ops::{
        held_release::is_release_held,
        infiniband::{interface_status, link_trouble},
    },
    rule_packs::RuleQueries,
    status::{conditions::Condition, power::is_stopped},
};

/// An instance as tenants see it. Only what the DPUs have confirmed counts as applied, and nothing while it
/// `is_due` for a new version.
pub(super) fn tenant_view(
    instance: Instance,
    record: &HostRecord,
    vpcs: &[Vpc],
    is_due: bool,
    queries: &RuleQueries,
) -> forge::Instance {
    let pending = unsynced(&instance, record, is_due, queries);
    let sync = |is_synced| if is_synced { forge::SyncState::Synced } else { forge::SyncState::Pending } as i32;
    // An instance stays ready while its public addresses change, although its network is not synced.
    let changes_addresses = awaits_only_public_addresses(record);
    let network_sync = sync(pending.is_none() && !changes_addresses);
    let pending = pending.or_else(|| unconfirmed_service(&instance, record));
    let infiniband = interface_status(&instance, record, queries.switches());
    let is_unconfirmed = infiniband.as_ref().is_some_and(|status| status.configs_synced == sync(false));
    let why_unconfirmed = if record.is_cut_off_by_quarantine() && quarantine_wait(record).is_empty() {
        "its InfiniBand ports are kept out of their partitions"
    } else {
        "InfiniBand has not confirmed the configuration yet"
    };
    let pending = pending.or_else(|| is_unconfirmed.then(|| why_unconfirmed.to_owned()));
    let ib_config_version = infiniband.as_ref().map(|_| instance.config_version.to_string()).unwrap_or_default();
    let (interfaces, other_interfaces) = interface_statuses(&instance, record, vpcs, is_due);
    let (state, mut details) = tenant_state(record, queries, pending.as_deref());
    let is_in_use =
        matches!(state, forge::TenantState::Ready | forge::TenantState::Configuring | forge::TenantState::Repairing);
    if is_in_use && let Some(trouble) = infiniband.as_ref().and_then(|status| link_trouble(status, record)) {
        add_detail(&mut details, &trouble);
    }
    if instance.deletion_requested_at.is_none()
        && let Some(why) = why_ended(record, "it")
    {
        details = why;
    }
    let rules = queries.rules().of(record);
    let now = Timestamp::now();
    let mut conditions = Condition::all_of(record, &rules, now);
    if is_release_held(record, queries, now) {
        conditions.push(Condition::ReleaseHeld);
    }
    for condition in &conditions {
        add_detail(&mut details, condition.details());
    }
    let actual = actual_status(&instance, record, &rules, state, &conditions);
    forge::Instance {
        id: Some(instance.id.into()),
        machine_id: Some((&instance.host).into()),
        status: Some(forge::InstanceStatus {
            tenant: Some(forge::InstanceTenantStatus { state: state as i32, state_details: details }),
            network: Some(forge::InstanceNetworkStatus { interfaces, other_interfaces, configs_synced: network_sync }),
            actual: Some(actual),
            infiniband,
            configs_synced: sync(pending.is_none() && !changes_addresses),
            pending_updates: unapproved_updates(record, queries.switches())
                .into_iter()
                .map(|(_, what)| what.to_owned())
                .collect(),
            system_disk: record.system_disk().map(|disk| proto::hardware::Disk {
                serial: disk.serial,
                model: disk.model,
                size_bytes: disk.bytes,
                ..Default::default()
            }),
        }),
        network_config_version: instance.desired_instance_version.to_string(),
        ib_config_version,
        config_version: instance.config_version.to_string(),
        dpu_extension_service_version: instance.extension_service_version().to_string(),
        metadata: Some(instance.metadata),
        instance_type_id: instance.instance_type_id,
        config: Some(without_credentials(instance.config)),
        ..Default::default()
    }
}

/// Appends a detail, unless the rules have said the same.
fn add_detail(details: &mut String, detail: &str) {
    if details.contains(detail) {
        return;
    }
    if !details.is_empty() {
        details.push_str("; ");
    }
    details.push_str(detail);
}

fn without_credentials(mut config: forge::InstanceConfig) -> forge::InstanceConfig {
    if let Some(Variant::Image(image)) = config.os.as_mut().and_then(|os| os.variant.as_mut()) {
        image.url = ImageUrl::masked(&image.url);
    }
    config
}

/// Replaces the user data, the iPXE script and the path of an image's URL with `***`. The URL's credentials are masked
/// for everybody.
pub(super) fn mask_secrets(config: &mut forge::InstanceConfig) {
    // Without `..`, so that a new field is not forgotten.
    let Some(forge::InstanceOperatingSystemConfig {
        variant,
        user_data,
        phone_home_enabled: _,
        run_provisioning_instructions_on_every_boot: _,
        ssh_keys: _,
    }) = &mut config.os
    else {
        return;
    };
    let script = match variant {
        Some(Variant::Ipxe(inline)) => Some(&mut inline.ipxe_script),
        Some(Variant::Image(image)) => {
            image.url = ImageUrl::outline(&image.url);
            None
        }
        Some(Variant::OsImageId(_) | Variant::OperatingSystemId(_)) | None => None,
    };
    for secret in [user_data.as_mut(), script].into_iter().flatten().filter(|secret| !secret.is_empty()) {
        "***".clone_into(secret);
    }
}

/// The updates that wait for the tenant's consent, each with its name for the tenant.
pub(super) fn unapproved_updates(record: &HostRecord, site: &rules::Site) -> Vec<(Request, &'static str)> {
    let standing = site.firmware_check.then(|| fleet::hardware::Standing::of(record)).flatten().unwrap_or_default();
    let offer =
        |kind| Request { kind, at: types::Timestamp::now(), author: "the site".to_owned(), arguments: [].into() };
    let pending = |kind| record.request(kind).cloned().or_else(|| standing.offers(record, kind).then(|| offer(kind)));
    let updates = [(RequestKind::HostReprovision, "host firmware"), (RequestKind::DpuReprovision, "DPU software")];
    let updates = updates.into_iter().filter_map(|(kind, what)| Some((pending(kind)?, what)));
    updates.filter(|(request, _)| !request.is_approved()).collect()
}

/// An instance's history has the reason of its refusal after these words.
pub(super) const REFUSED: &str = "the site has refused the instance: ";

/// Shows a released instance, from the last entry of its history. Its details say if the site has refused it. `history`
/// has all entries of its id, the newest first.
pub(in crate::ops) fn ended(last: InstanceChange, history: &[InstanceChange]) -> forge::Instance {
    // A tenant can use an id again.
    let mut own = history.iter().skip(1).take_while(|entry| entry.cause != store::RELEASED);
    let state_details = own.find(|entry| entry.cause.starts_with(REFUSED)).map(|entry| entry.cause.clone());
    let tenant = forge::InstanceTenantStatus {
        state: forge::TenantState::Terminated.into(),
        state_details: state_details.unwrap_or_default(),
    };
    forge::Instance {
        id: Some(last.instance.into()),
        machine_id: Some((&last.host).into()),
        status: Some(forge::InstanceStatus {
            tenant: Some(tenant),
            actual: Some(terminated_status()),
            ..Default::default()
        }),
        network_config_version: last.desired_instance_version.to_string(),
        config_version: last.config_version.to_string(),
        config: Some(last.config),
        ..Default::default()
    }
}

/// State of an instance as its tenant sees it, with details if needed. It is never ready while a config is pending,
/// whatever the rules say.
fn tenant_state(record: &HostRecord, queries: &RuleQueries, pending: Option<&str>) -> (forge::TenantState, String) {
    if let Some(refusal) = INSTANCE_REFUSAL.of(record) {
        return (forge::TenantState::Failed, format!("{REFUSED}{}", refusal.value));
    }
    let (state, mut detail) = queries.tenant_sees(record);
    if record.installation().is_some() {
        let facts = queries.snapshot(record, Timestamp::now()).instance;
        let is_its_cause = match state {
            TenantState::Provisioning => facts.installing,
            TenantState::Failed => facts.install_failed && record.life.failure.is_none(),
            _ => false,
        };
        if is_its_cause && let Some(of_installation) = installation_details(record) {
            detail = of_installation;
        }
    }
    // The rules' detail must not hide why an instance that they call ready is not. A stopped one needs no further cause.
    if let (TenantState::Ready, Some(pending)) = (state, pending)
        && !is_stopped(record, &queries.rules().of(record))
    {
        add_detail(&mut detail, pending);
    }
    let state = match state {
        TenantState::Ready | TenantState::Repairing if pending.is_some() => forge::TenantState::Configuring,
        TenantState::Ready => forge::TenantState::Ready,
        TenantState::Provisioning => forge::TenantState::Provisioning,
        TenantState::Configuring => forge::TenantState::Configuring,
        TenantState::Terminating => forge::TenantState::Terminating,
        TenantState::Terminated => forge::TenantState::Terminated,
        TenantState::Failed => forge::TenantState::Failed,
        TenantState::Updating => forge::TenantState::Updating,
        TenantState::Repairing => forge::TenantState::Repairing,
        TenantState::Invalid => {
            return (forge::TenantState::Invalid, "the site's operators have to look at the host".to_owned());
        }
    };
    (state, if detail.is_empty() { pending.unwrap_or_default().to_owned() } else { detail })
}

/// Why the instance's network does not count as applied, in words for its tenant: names of DPUs and the text of alerts
/// are the operators'.
fn unsynced(instance: &Instance, record: &HostRecord, is_due: bool, queries: &RuleQueries) -> Option<String> {
    if instance.network_update.is_some() {
        return Some("the network is being changed".to_owned());
    }
    if record.host.use_admin_network && queries.waits_at_step(record) {
        return Some("waiting for a step of the site, such as an approval".to_owned());
    }
    let is_behind = unconfirmed_network(record).is_some() || !runs_instance(record, instance);
    let unconfirmed = is_due || record.host.use_admin_network || (is_behind && !awaits_only_public_addresses(record));
    if unconfirmed {
        return Some("the network has not confirmed the configuration yet".to_owned());
    }
    let message = queries.tenant_message(Prevented::Readiness, record)?;
    Some(if message.is_empty() { "the host is not healthy".to_owned() } else { message })
}

/// The first extension service that does not run or has not ended on all DPUs, in words for its tenant.
fn unconfirmed_service(instance: &Instance, record: &HostRecord) -> Option<String> {
    desired_services(&record.host, Some(instance)).into_iter().find_map(|desired| {
        let (_, wait) = desired.unconfirmed(record)?;
        Some(format!("extension service `{}` {wait}", desired.service.name))
    })
}
