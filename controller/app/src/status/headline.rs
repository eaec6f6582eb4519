//! Writes the one line that stands for a host in lists. It begins with the gravest thing that is known. Pure.

use fleet::HostRecord;
use proto::site::HostSummary;
use rules::{AlertSeen, Purpose, RuleSet};

use super::gravity::{Gravity, RankedAlerts};

/// Returns the words for a host that is listed as quarantined.
pub(super) fn quarantine_remark(host: &HostSummary, record: &HostRecord) -> &'static str {
    if record.dpu_without_quarantine().is_some() {
        "the backup's quarantine is not in effect"
    } else if host.quarantine_waits_for.is_empty() {
        "in quarantine"
    } else {
        "quarantine not in effect yet"
    }
}

/// `host` has to have its reason, its requests, and why it is withheld.
pub(super) fn headline(host: &HostSummary, record: &HostRecord, rules: &RuleSet, alerts: &RankedAlerts) -> String {
    let own = own_reason(host);
    let mut parts = Vec::new();
    if host.quarantined {
        parts.push(quarantine_remark(host, record).to_owned());
    }
    parts.push(own.clone());
    if let Some((gravity, seen)) = alerts.gravest() {
        // The reason of a host in use says only that it is, while that of a host at work says how far it has come.
        let is_at_rest = rules.is_for(Purpose::InUse, &record.life.state) && host.outcome != "error";
        let is_named = !seen.alert.message.is_empty() && own.contains(&seen.alert.message);
        match gravity {
            Gravity::Danger if is_named => parts.reverse(),
            _ if is_named => {}
            Gravity::Danger => parts.insert(0, describe(seen)),
            _ if is_at_rest => parts.insert(parts.len() - 1, describe(seen)),
            _ => parts.push(describe(seen)),
        }
    }
    if let Some(work) = planned_work(record, rules).filter(|work| !own.ends_with(work)) {
        // It stands before a reason that says little, because narrow tables cut the end of the line.
        let is_after_reason = !host.withheld.is_empty() || host.outcome == "error";
        let place = parts.iter().position(|part| *part == own).unwrap_or_default() + usize::from(is_after_reason);
        parts.insert(place, format!("out of service: {work}"));
    }
    parts.retain(|part| !part.is_empty());
    parts.join("; ")
}

/// Returns what the rules say of the host.
fn own_reason(host: &HostSummary) -> String {
    if !host.withheld.is_empty() {
        return format!("cannot be allocated: {}", host.withheld);
    }
    // The rules' reason says nothing of requests that they do not read in this state.
    match host.requests.first() {
        Some(request) if !request.waits_for.is_empty() && !request.waits_for.contains(&host.reason) => {
            format!("{}; {} waits for {}", host.reason, request.kind, request.waits_for)
        }
        _ => host.reason.clone(),
    }
}

fn describe(seen: &AlertSeen) -> String {
    let alert = &seen.alert;
    let place = seen.dpu.as_ref().map(|dpu| format!(" on {dpu}")).unwrap_or_default();
    match alert.message.as_str() {
        "" => format!("alert {}{place}", alert.id),
        message => format!("alert {}{place}: {message}", alert.id),
    }
}

/// Returns the reason for which an operator has cordoned the host or its rack.
pub(crate) fn planned_work<'a>(record: &'a HostRecord, rules: &RuleSet) -> Option<&'a str> {
    let probe = rules.purposes().name_to_raise(Purpose::PlannedWork);
    let reports = record.health.get(&record.host.id).into_iter().flatten().chain(&record.rack_health);
    let cordon = reports.flat_map(|applied| &applied.report.alerts).find(|alert| alert.id == probe)?;
    Some(if cordon.message.is_empty() { "no reason was given" } else { &cordon.message })
}
