//! What the site knows to be in the way of a tenant's instance. Tenants are told this under every pack of rules. Pure.

use fleet::{FindingId, HostRecord, InstallStage, OutcomeKind, RequestKind};
use rules::{Purpose, RuleSet};
use serde_json::Value;
use types::Timestamp;

use super::{
    dpu_health::{has_faulty_dpu, silent_dpus},
    power::Power,
};
use crate::power::{self, Owner};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Condition {
    Quarantined,
    Fenced,
    Silent,
    Degraded,
    Off,
    TurnedOffByOperator,
    Held,
    InstallationFailed,
    /// [`Self::all_of`] does not find this one, because it takes a decision of the rules.
    ReleaseHeld,
}

impl Condition {
    /// Returns the conditions of the host's instance.
    pub(crate) fn all_of(record: &HostRecord, rules: &RuleSet, now: Timestamp) -> Vec<Self> {
        let mut conditions = Vec::new();
        if record.is_cut_off_by_quarantine() {
            conditions.push(Self::Quarantined);
        }
        if record.fenced_dpu().is_some() {
            conditions.push(Self::Fenced);
        }
        conditions.extend(Self::of_running(record, rules, now));
        if record.life.outcome.interlock().is_some()
            || power::has_come_on(record)
            || waits_for_failing_work(record, rules)
        {
            conditions.push(Self::Held);
        }
        if has_failed_installation(record) {
            conditions.push(Self::InstallationFailed);
        }
        conditions
    }

    /// A host is off, silent or without its links at times while the site works on it, which is no condition.
    fn of_running(record: &HostRecord, rules: &RuleSet, now: Timestamp) -> Option<Self> {
        let state = &record.life.state;
        let should_run = rules.is_for(Purpose::InUse, state) || rules.is_for(Purpose::NetworkUpdate, state);
        if Owner::Operator.wants_off(record) && !power::has_come_on(record) {
            return Some(Self::TurnedOffByOperator);
        }
        if should_run && Power::of(record, rules, now) == Power::Off {
            return Some(Self::Off);
        }
        if should_run && silent_dpus(record, rules, now) > 0 {
            return Some(Self::Silent);
        }
        // A fault makes no difference to the tenant of a host that is cut off anyway.
        if should_run && !record.is_cut_off_by_quarantine() && has_faulty_dpu(record, rules) {
            return Some(Self::Degraded);
        }
        None
    }

    /// Returns the word by which clients decide, which never changes.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Quarantined => "quarantined",
            Self::Fenced => "fenced",
            Self::Silent => "silent",
            Self::Degraded => "degraded",
            Self::Off | Self::TurnedOffByOperator => "off",
            Self::Held => "held",
            Self::InstallationFailed => "installation_failed",
            Self::ReleaseHeld => "release_held",
        }
    }

    /// Describes it for a tenant, who is told neither the names of machines nor an operator's reason.
    pub(crate) fn details(self) -> &'static str {
        match self {
            Self::Quarantined => "the site has quarantined the host, to cut it off from the network",
            Self::Fenced => "the host's network takes no changes until the site's operators have checked it",
            Self::Silent => "the host's network card does not report, so the host may be off or cut off",
            Self::Degraded => "the host's network card reports a fault, such as a link that is down",
            Self::Off => "the host is off",
            Self::TurnedOffByOperator => "the site's operators have turned the host off, and only they can turn it on",
            Self::Held => "the site cannot act on the host now, so requests may have to wait for its operators",
            Self::ReleaseHeld => "the release waits for the site's operators, and is not billed",
            // The details have the installer's own account.
            Self::InstallationFailed => "",
        }
    }

    /// Returns false if the tenant's system and its traffic go on as before.
    pub(crate) fn prevents_readiness(self) -> bool {
        !matches!(self, Self::Held | Self::Degraded)
    }
}

/// Returns true if the site's last try has failed, and the tenant waits for it. A release has a condition of its own.
fn waits_for_failing_work(record: &HostRecord, rules: &RuleSet) -> bool {
    let outcome = &record.life.outcome;
    let is_kept = record.instance.as_ref().is_some_and(|instance| instance.deletion_requested_at.is_none());
    let is_under_way = is_kept && !rules.is_for(Purpose::InUse, &record.life.state);
    // A closed gate is an error too, but the details of the instance already name its cause.
    let has_action_failed = outcome.kind == OutcomeKind::Error && outcome.gate.is_empty();
    let has_request_failed = outcome.kind == OutcomeKind::Error && !record.requests.is_empty();
    has_request_failed || (is_under_way && (has_action_failed || has_reading_failed(record)))
}

/// Returns true if the host's BMC has not answered the last questions. Its fault also lists BIOS settings that differ.
fn has_reading_failed(record: &HostRecord) -> bool {
    let value = |id: FindingId| record.finding(&record.host.id, id).map(|finding| &finding.value);
    let differences = value(FindingId::BIOS_DIFFERENCES).and_then(Value::as_array);
    value(FindingId::BMC_FAULT).is_some_and(Value::is_string) && differences.is_none_or(Vec::is_empty)
}

/// Returns true if only a new request would install the tenant's system.
fn has_failed_installation(record: &HostRecord) -> bool {
    let is_kept = record.instance.as_ref().is_some_and(|instance| instance.deletion_requested_at.is_none());
    let has_failed = record.installation().is_some_and(|last| matches!(last.stage, InstallStage::Failed { .. }));
    is_kept && has_failed && record.request(RequestKind::CustomIpxe).is_none()
}
