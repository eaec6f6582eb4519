//! What a host's pending requests wait for, and which of them no rule can read any more. Pure.

use fleet::{HostRecord, Request, RequestKind, UpdateSlot};
use proto::site::PendingRequest;
use rules::{Purpose, Purposes};
use types::Timestamp;

#[allow(deprecated, reason = "released names stay")]
pub use crate::released::{pending_requests, with_pending_macs};
use crate::{facts, power};

/// How the facts begin by which a rotation of credentials is requested.
const CREDENTIALS: &str = "credentials.";

/// A host's requests, and the rotations of credentials that are due, each with what it waits for.
#[must_use]
pub fn pending_requests_with(record: &HostRecord, purposes: &Purposes) -> Vec<PendingRequest> {
    let requests = record.requests.iter().map(|request| PendingRequest {
        kind: request.kind.to_string(),
        author: request.author.clone(),
        since: request.at.to_string(),
        waits_for: waits_for(record, purposes, request),
    });
    let findings = record.findings.get(&record.host.id).into_iter().flatten();
    let due = findings.filter(|found| found.name.starts_with(CREDENTIALS) && found.value == "due");
    let rotations = due.map(|found| PendingRequest {
        kind: found.name.clone(),
        author: String::new(),
        since: found.at.to_string(),
        waits_for: if record.instance.is_some() { RELEASE.to_owned() } else { its_turn(record, purposes, found.at) },
    });
    requests.chain(rotations).collect()
}

const RELEASE: &str = "the release of the host's instance";

fn waits_for(record: &HostRecord, purposes: &Purposes, request: &Request) -> String {
    use RequestKind::{
        BomValidation, BootConfiguration, Decommission, DpuReprovision, HostReprovision, MachineValidation, Maintenance,
    };
    let life = &record.life;
    let is_for = |purpose| purposes.includes(purpose, life.state.as_str());
    match (request.kind, &record.instance) {
        (HostReprovision | DpuReprovision | Maintenance, Some(_)) if !request.is_approved() => {
            format!("{RELEASE}, or the same request with the argument `approved=true`")
        }
        (Decommission | MachineValidation | BomValidation | BootConfiguration, Some(_)) => RELEASE.to_owned(),
        (HostReprovision | DpuReprovision, _) if life.outcome.gate == fleet::Outcome::POWER_GATE => {
            the_host(record, purposes)
        }
        (HostReprovision | DpuReprovision, _) if is_for(Purpose::InUse) && power::is_off(record) => {
            "the start of the host, which is off".to_owned()
        }
        (HostReprovision | DpuReprovision, _) if record.update_slot() == Some(UpdateSlot::Queued) => {
            "an update slot (the limit `max_concurrent_updates`)".to_owned()
        }
        (Maintenance, None) if is_for(Purpose::Failed) && request.at.micros() <= life.version.micros() => {
            "an operator: the host has failed since, so request it again or withdraw it".to_owned()
        }
        // Rules read it in every state, whatever the host waits for.
        (RequestKind::ForceDelete, _) if !is_for(Purpose::Deletion) => next_decision(record),
        _ => its_turn(record, purposes, request.at),
    }
}

/// What a request of this time waits for. The reason for which a host was idle before it is no obstacle.
fn its_turn(record: &HostRecord, purposes: &Purposes, requested: Timestamp) -> String {
    let state = record.life.state.as_str();
    let outcome = &record.life.outcome;
    let is_idle = (purposes.includes(Purpose::Free, state) || purposes.includes(Purpose::InUse, state))
        && outcome.kind != fleet::OutcomeKind::Error
        && outcome.gate.is_empty();
    if is_idle && outcome.at <= requested { next_decision(record) } else { the_host(record, purposes) }
}

fn next_decision(record: &HostRecord) -> String {
    format!("the next evaluation of the rules (the host is in {})", record.life.state)
}

/// The reason for a wait, with the MACs that decommissioning waits for, if any, and how to confirm one.
#[must_use]
pub fn reason_with_macs(record: &HostRecord, purposes: &Purposes, reason: &str) -> String {
    let state = record.life.state.as_str();
    let macs = if purposes.includes(Purpose::OobDhcpWait, state) {
        facts::pending_macs(record).0
    } else if purposes.includes(Purpose::BmcDhcpWait, state) {
        facts::pending_macs(record).1
    } else {
        Vec::new()
    };
    let Some(first) = macs.first() else { return reason.to_owned() };
    format!(
        "{reason}: {}; if one never uses DHCP: `sitectl host event {} dhcp_unused --argument mac={first} --argument \
         reason=TEXT`",
        macs.join(", "),
        record.host.name
    )
}

fn the_host(record: &HostRecord, purposes: &Purposes) -> String {
    match record.life.outcome.kind {
        fleet::OutcomeKind::Wait | fleet::OutcomeKind::Error => {
            let reason = reason_with_macs(record, purposes, &record.life.outcome.reason);
            format!("the host, which is in {}: {reason}", record.life.state)
        }
        fleet::OutcomeKind::None | fleet::OutcomeKind::Go => format!("the host, which is in {}", record.life.state),
    }
}

/// The requests that were for a failure, an instance or a state that has ended, each with that cause.
pub(crate) fn obsolete_requests(record: &HostRecord) -> impl Iterator<Item = (RequestKind, &'static str)> {
    record.requests.iter().filter_map(|request| {
        let cause = match request.kind {
            RequestKind::Retry if !facts::is_current_retry(record, request.at) => "its failure has ended",
            RequestKind::CustomIpxe
                if record.instance.as_ref().is_none_or(|instance| request.at < instance.created_at) =>
            {
                "its instance has ended"
            }
            RequestKind::DpuReprovisionRestart if request.at.micros() <= record.life.version.micros() => {
                "the host has moved on"
            }
            _ => return None,
        };
        Some((request.kind, cause))
    })
}
