//! Facts about host, DPUs, BMCs, firmware and health. For [`super::snapshot`] alone.

use fleet::{
    AppliedReport, ApplyMode, Dpu, Event, EventKind, FindingId, HostRecord, Request, RequestKind,
    network::{NetworkVersions, unconverged},
};
use types::Timestamp;

use super::{findings::Findings, journal};
use crate::{act, power};

/// How the sources of hardware monitors begin.
const MONITORS: &str = "hardware-health.";

fn micros(at: Option<Timestamp>) -> Option<u64> {
    at.map(Timestamp::micros)
}

pub(super) fn host(record: &HostRecord, found: &Findings<'_>) -> rules::Host {
    let event = |kinds: &[EventKind]| micros(record.event_at(&record.host.id, kinds));
    let events = record.events.get(&record.host.id).into_iter().flatten();
    let cleanup_failed = events.filter(|event| event.kind == EventKind::Cleaned).any(Event::says_failed);
    // A DPU that the instance needs counts even if the site knows none at its position.
    let missing = record.instance.as_ref().map_or(0, |instance| instance.missing_dpus(&record.dpus).len());
    let reports = record.health.get(&record.host.id).into_iter().flatten().map(|applied| &applied.report);
    let monitors = reports.filter(|report| report.source.starts_with(MONITORS));
    let site_orders = || record.work.iter().filter(|order| order.line.name.starts_with(rules::SITE_ORDERS));
    let taken_orders = site_orders().filter(|order| order.lease.is_some());
    rules::Host {
        name: record.host.name.clone(),
        labels: record.host.all_labels().into_iter().map(|(key, value)| format!("{key}={value}")).collect(),
        model: record.host.value_of("model").unwrap_or_default().to_owned(),
        reserved_for: record.host.value_of("reserved").unwrap_or_default().to_owned(),
        rack: record.host.rack.clone().unwrap_or_default(),
        instance_type: record.host.instance_type.clone().unwrap_or_default(),
        paired: true,
        associated_dpus: i64::try_from(record.dpus.len() + missing).unwrap_or(i64::MAX),
        use_admin_network: record.host.use_admin_network,
        quarantined: record.is_quarantined(),
        kept_off: power::Owner::Operator.wants_off(record),
        came_on: power::has_come_on(record),
        went_off: power::is_off_unasked(record),
        never_locked: record.host.bmc.never_lock,
        discovered_at: event(&[EventKind::Discovered]),
        rebooted_at: event(&[EventKind::Rebooted]),
        cleaned_at: event(&[EventKind::Cleaned]),
        scout_seen_at: event(&[
            EventKind::Discovered,
            EventKind::Rebooted,
            EventKind::Cleaned,
            EventKind::Validated,
            EventKind::Seen,
        ]),
        reboot_requested_at: micros(found.at(FindingId::RESTART)),
        boot_requested_at: micros(found.at(FindingId::BOOT_REQUEST)),
        cleanup_failed,
        monitored_at: micros(monitors.filter_map(|report| report.observed_at).min()),
        dpus_forgotten: record.dpus.is_empty() && record.lacks_primary_dpu(),
        dpu_awaits_setup: fleet::DPU_AWAITS_SETUP.is_set(record),
        open_site_orders: site_orders().map(|order| order.line.name.clone()).collect(),
        taken_site_orders: taken_orders.map(|order| order.line.name.clone()).collect(),
        withdrawn_lease_until: fleet::WITHDRAWN_LEASE.of(record).map(|lease| lease.value),
        ..found.area()
    }
}

pub(super) fn bmc(found: &Findings<'_>) -> rules::Bmc {
    rules::Bmc {
        power_requested_at: micros(found.at(rules::Bmc::last_power_request)),
        power_read_at: micros(found.at(rules::Bmc::power)),
        reset_at: micros(found.at(FindingId::COMPONENT_RESET)),
        ..found.area()
    }
}

pub(super) fn credentials(found: &Findings<'_>) -> rules::Credentials {
    rules::Credentials {
        bmc_at: micros(found.at(rules::Credentials::bmc)),
        host_uefi_at: micros(found.at(rules::Credentials::host_uefi)),
        dpu_uefi_at: micros(found.at(rules::Credentials::dpu_uefi)),
        ..found.area()
    }
}

pub(super) fn firmware(record: &HostRecord, found: &Findings<'_>) -> rules::Firmware {
    let event = |kinds: &[EventKind]| micros(record.event_at(&record.host.id, kinds));
    let mut reported: rules::Firmware = found.area();
    // No action begins a rack's update: what was reported before the request is of an earlier one.
    if found.at(rules::Firmware::rack_upgrade) < record.request(RequestKind::HostReprovision).map(|asked| asked.at) {
        reported.rack_upgrade = Default::default();
    }
    rules::Firmware {
        explored_at: event(&[EventKind::Explored]).max(micros(found.at(FindingId::FIRMWARE_READ))),
        failed_at: event(&[EventKind::UpgradeFailed]),
        ..reported
    }
}

pub(super) fn failure(record: &HostRecord) -> rules::Failure {
    let Some(failure) = &record.life.failure else { return rules::Failure::default() };
    rules::Failure {
        cause: failure.cause.clone(),
        source: "rules".to_owned(),
        machine: failure.dpu.clone().unwrap_or_else(|| record.host.id.to_string()),
        on_host: failure.dpu.is_none(),
        at: failure.at.micros(),
    }
}

pub(super) fn dpu(record: &HostRecord, dpu: &Dpu, site: &rules::Site, now: Timestamp) -> rules::Dpu {
    let found = Findings::of(record, &dpu.id);
    let event = |kinds: &[EventKind]| record.event_at(&dpu.id, kinds);
    let own = record.life.dpus.get(dpu.id.as_str());
    let since = record.life.entered_by(&dpu.id);
    let seen = record.observations.get(&dpu.id);
    let restarted = found.at(FindingId::RESTART);
    // A report from after the restart also shows that the operating system is up.
    let running = found.is_true(FindingId::OS_RUNNING).then(|| found.at(FindingId::OS_RUNNING)).flatten();
    let since_restart = |at: &Timestamp| restarted.is_none_or(|restarted| *at > restarted);
    let reported = seen.map(|seen| seen.observed_at).filter(since_restart);
    let up = running.filter(since_restart).max(reported);
    let request = record.request(RequestKind::DpuReprovision);
    let asked = request.is_some_and(|request| match request.argument("dpus") {
        Some(named) => named.split(',').any(|name| dpu.is_named(name)),
        None => true,
    });
    let restart = record.request(RequestKind::DpuReprovisionRestart);
    let installation: Option<String> = found.value(FindingId::DPU_INSTALLATION);
    let actions = journal::of_dpu(record, dpu, since);
    let restart_failed = actions.get(act::RESTART_DPU).is_some_and(|last| last.status == rules::ActionStatus::Failed);
    rules::Dpu {
        id: dpu.id.to_string(),
        name: dpu.name.clone(),
        primary: dpu.primary(),
        desired_network_version: Some(record.host.desired_network_version),
        required_by_instance: record
            .instance
            .as_ref()
            .is_some_and(|instance| instance.required_dpus().contains(&dpu.position)),
        observed_network_version: seen.and_then(|seen| seen.observed_network_version),
        instance_observed: seen.is_some_and(|seen| seen.observed_instance_version.is_some()),
        observed_instance_version: seen.and_then(|seen| seen.observed_instance_version),
        config_error: seen.and_then(|seen| seen.network_error.clone()).unwrap_or_default(),
        config_refused: refuses_config(record, dpu, now),
        agent_version: seen.and_then(|seen| seen.agent_version.clone()),
        agent_superseded_at: seen.and_then(|seen| superseded_at(site, seen.agent_version.as_ref()?)),
        reprovision_requested: asked,
        reprovision_approved: asked && (record.instance.is_none() || request.is_some_and(Request::is_approved)),
        restart_retry_pending: asked && restart_failed,
        installation_pending: record.pending_installation(&dpu.id).is_some(),
        bundle_requested: installation.is_some()
            && found.value::<Option<String>>(FindingId::BUNDLE_REQUEST) == installation,
        state: own.map(|own| own.state.clone()),
        state_since: since.micros(),
        counters: own.map(|own| own.counters.clone()).unwrap_or_default(),
        notes: own.map(|own| own.notes.clone()).unwrap_or_default(),
        actions,
        health: dpu_health(record.health.get(&dpu.id)),
        observed_at: micros(seen.map(|seen| seen.observed_at)),
        // An agent that reports has discovered its hardware.
        discovered_at: micros(event(&[EventKind::Discovered]).max(reported)),
        booted_at: micros(event(&[EventKind::Booted, EventKind::Discovered]).max(up)),
        reboot_requested_at: micros(restarted),
        reprovision_restart_requested_at: micros(restart.map(|request| request.at)),
        ..found.area()
    }
}

/// Whether a DPU's error is about its desired versions. A report does not name the version that has failed, so its time
/// decides. A version from the future is from a clock that was ahead, and older than it seems.
fn refuses_config(record: &HostRecord, dpu: &Dpu, now: Timestamp) -> bool {
    let Some(seen) = record.observations.get(&dpu.id).filter(|seen| seen.network_error.is_some()) else { return false };
    let of_instance =
        NetworkVersions::desired(record, dpu).instance.map(|version| Timestamp::from_micros(version.micros()));
    let assigned = of_instance.into_iter().chain([record.network_changed_at()]);
    unconverged(record, dpu).is_some() && assigned.filter(|at| *at <= now).all(|at| seen.observed_at > at)
}

/// When a version of the agent was superseded. The site can name it as it is reported, or by its number alone.
fn superseded_at(site: &rules::Site, reported: &str) -> Option<u64> {
    fn number(version: &str) -> &str {
        version.trim().trim_start_matches(proto::AGENT).trim_start_matches('v')
    }
    let by_number =
        || site.superseded_agents.iter().find(|(named, _)| named.trim().trim_start_matches('v') == number(reported));
    site.superseded_agents.get(reported).or_else(|| by_number().map(|(_, since)| since)).copied()
}

/// Stored health reports of a host and its rack.
pub(super) fn host_health(record: &HostRecord) -> rules::HostHealth {
    let rack = by_mode(Some(&record.rack_health));
    rules::HostHealth {
        rack_replace: rack.replace,
        rack_merges: rack.merges,
        ..by_mode(record.health.get(&record.host.id))
    }
}

fn by_mode(stored: Option<&Vec<AppliedReport>>) -> rules::HostHealth {
    let mut health = rules::HostHealth::default();
    for applied in stored.into_iter().flatten() {
        // No rule can read successes, and each transition would store them.
        let report = rules::HealthReport { successes: Default::default(), ..applied.report.clone() };
        match applied.mode {
            ApplyMode::Replace => health.replace = Some(report),
            ApplyMode::Merge => drop(health.merges.insert(report.source.clone(), report)),
        }
    }
    health
}

fn dpu_health(stored: Option<&Vec<AppliedReport>>) -> rules::DpuHealth {
    let rules::HostHealth { replace, mut merges, .. } = by_mode(stored);
    rules::DpuHealth { agent: merges.remove(AGENT_SOURCE), replace, merges }
}

/// Source under which the report of a DPU's agent is stored.
pub const AGENT_SOURCE: &str = "forge-dpu-agent";

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, sync::Arc};

    use super::superseded_at;

    #[test]
    fn a_superseded_agent_is_named_as_it_reports_itself_or_by_its_number() {
        let named = [("0.1.0", 1), ("dpu-agent/0.2.0", 2), ("v2026.1", 3)];
        let named = BTreeMap::from(named.map(|(version, since)| (version.to_owned(), since)));
        let site = rules::Site { superseded_agents: Arc::new(named), ..Default::default() };
        for (reported, since) in [
            ("dpu-agent/0.1.0", Some(1)),
            ("dpu-agent/0.2.0", Some(2)),
            ("2026.1", Some(3)),
            ("dpu-agent/0.1.01", None),
            ("0.2.0", None),
        ] {
            assert_eq!(superseded_at(&site, reported), since, "{reported}");
        }
    }
}
