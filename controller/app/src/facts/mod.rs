//! Converts the rows of one host into the snapshot that rules read. Pure: one record, read in one transaction, gives
//! one snapshot.
//!
//! Facts come from three places: typed rows (host, DPUs, instance, observations, health, journal), requests and events,
//! and *findings*: facts by their own name, such as `bmc.power`, that an action or an observer of the site supplied.
//! A fact that nobody has supplied is unknown, and so is one that an action has made stale.

mod compact;
mod decommission;
mod evidence;
mod findings;
mod hardware;
mod installation;
mod journal;
mod kinds;
mod machines;
mod requests;
mod sensors;
mod steps;
mod updates;

use std::{sync::Arc, time::Duration};

use fleet::{FindingId, HostRecord, infiniband::Standing};
use types::Timestamp;

use self::findings::Findings;
use crate::{act, findings::RefusedOrder, interlocks::tenancy_facts, supernics::Locks};

pub use compact::compact;
pub(crate) use decommission::{pending_macs, unknown_macs};
pub(crate) use findings::finding_of;
pub(crate) use hardware::{missing_parts, serial_mismatch, with_hardware_faults};
pub(crate) use installation::{agent_relays_boots, awaits_call_home, boots_without_dpus, is_boot_interface};
pub use kinds::Signature;
pub(crate) use kinds::{EVENTS, REQUESTS};
pub use machines::AGENT_SOURCE;
pub(crate) use requests::is_current_retry;

/// A host's reason with the BMCs' messages: their last faults, if the decision depends on BMCs, and why work failed.
pub fn with_bmc_messages(record: &HostRecord, reason: &str, depends_on_bmcs: bool) -> Arc<str> {
    let names = std::iter::once((&record.host.id, &record.host.name));
    let names = names.chain(record.dpus.iter().map(|dpu| (&dpu.id, &dpu.name)));
    let faults = names.filter(|_| depends_on_bmcs).filter_map(|(id, name)| {
        let fault = record.finding(id, FindingId::BMC_FAULT)?.value.as_str()?;
        Some(format!("{name}: {fault}"))
    });
    let faults = Some(faults.collect::<Vec<_>>().join("; ")).filter(|faults| !faults.is_empty());
    let words = faults
        .map(|faults| format!("last try: {faults}"))
        .into_iter()
        .chain(act::failed_work(record))
        .chain(
            RefusedOrder::of_failure(record)
                .map(|(order, refused)| format!("`{order}` was refused: {}", refused.reason)),
        )
        .chain(dpf_errors(record));
    std::iter::once(reason.to_owned()).chain(words).collect::<Vec<_>>().join("; ").into()
}

/// What DPF says of the DPUs that it has given up.
fn dpf_errors(record: &HostRecord) -> impl Iterator<Item = String> {
    record.dpus.iter().filter_map(|dpu| {
        record.finding(&dpu.id, rules::Dpu::dpf_phase).filter(|phase| phase.value == "error")?;
        Some(format!("DPF on {}: {}", dpu.name, record.finding(&dpu.id, rules::Dpu::dpf_detail)?.value.as_str()?))
    })
}

/// Whether the host has exceeded its state's time limit.
pub fn is_overdue(snapshot: &rules::Snapshot, rules: &rules::RuleSet) -> bool {
    until_overdue(snapshot, rules) == Some(Duration::ZERO)
}

/// Time until the host exceeds its state's time limit; `None` if there is none.
pub fn until_overdue(snapshot: &rules::Snapshot, rules: &rules::RuleSet) -> Option<Duration> {
    let elapsed = Timestamp::from_micros(snapshot.now).since(Timestamp::from_micros(snapshot.state.since)).as_secs();
    let limit = u64::try_from(rules.sla(snapshot)?).unwrap_or_default();
    Some(Duration::from_secs(limit.saturating_add(1).saturating_sub(elapsed)))
}

/// What the rules can see of a host at `now`.
pub fn snapshot(record: &HostRecord, site: &rules::Site, now: Timestamp) -> rules::Snapshot {
    let found = Findings::of(record, &record.host.id);
    let dpus = record.dpus.iter().map(|dpu| machines::dpu(record, dpu, site, now)).collect();
    let (mut requests, instance) = (requests::requests(record), requests::instance(record, &found, site));
    // Without a tenant, nobody has to approve.
    requests.host_reprovision_approved |= requests.host_reprovision && !instance.present;
    let mut validation = requests::validation(record, &found);
    evidence::add_run(record, &mut validation);
    let hardware = hardware::hardware(record, site, &mut validation);
    let locks = Locks::of(record);
    let mut snapshot = rules::Snapshot {
        id: record.host.id.to_string(),
        now: now.micros(),
        state: rules::State {
            path: record.life.state.clone(),
            since: record.life.version.micros(),
            counters: record.life.counters.clone(),
            notes: record.life.notes.clone(),
            actions: journal::of_host(record),
        },
        host: rules::Host {
            supernics_locked: locks.all_locked,
            supernics_keyed: !locks.cards.is_empty(),
            supernics_managed: site.supernics.known() == Some(&true),
            cleaning_runs: act::image_order(record, &record.host.id)
                .is_some_and(|(order, task)| task == rules::ScoutTask::Clean && order.holder(now).is_some()),
            ..machines::host(record, &found)
        },
        bmc: machines::bmc(&found),
        dpus,
        instance,
        tenancy: rules::Tenancy::default(),
        requests,
        failure: machines::failure(record),
        validation,
        hardware,
        sensors: sensors::sensors(record, site),
        updates: updates::updates(record, site),
        infiniband: Standing::of(record, site).as_ref().map(Standing::facts).unwrap_or_default(),
        attestation: evidence::attestation(record, site, found.area()),
        firmware: machines::firmware(record, &found),
        decommission: decommission::decommission(record),
        credentials: machines::credentials(&found),
        health: machines::host_health(record),
        site: site.at(now.micros()),
    };
    snapshot.tenancy = tenancy_facts(record, &snapshot);
    steps::add(record, &mut snapshot);
    snapshot
}
