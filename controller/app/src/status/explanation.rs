//! The rules' explanation of a decision, as the API and `sitectl rules explain` give it.

use proto::site;
use rules::{AlertSeen, ArmResult, ArmTrace, BootChoice, Decision, Explanation, FactSeen, RuleSet, Snapshot};
use types::{HealthAlert, Timestamp};

/// An alert that the rules have seen, as operators get it.
#[must_use]
pub fn seen_alert(seen: AlertSeen) -> site::Alert {
    alert(&seen.alert, &seen.source, seen.dpu.as_deref().unwrap_or_default())
}

/// The rules' explanation of a snapshot, as operators get it.
#[must_use]
pub fn explanation(explained: Explanation, snapshot: &Snapshot, pack_hash: &str) -> site::Explanation {
    let mut answer = site::Explanation {
        machine_id: snapshot.id.clone(),
        state: explained.state.to_string(),
        state_since: Timestamp::from_micros(snapshot.state.since).to_string(),
        arms: explained.arms.into_iter().map(arm).collect(),
        facts: explained.facts.into_iter().map(fact).collect(),
        alerts: explained.alerts.into_iter().map(seen_alert).collect(),
        pack_hash: pack_hash.to_owned(),
        sla_seconds: explained.sla_seconds.and_then(|seconds| u64::try_from(seconds).ok()).unwrap_or_default(),
        above_sla: explained.above_sla,
        ..Default::default()
    };
    let (outcome, reason, gate) = match explained.decision {
        Decision::Go(go) => {
            answer.next_state = go.to.to_string();
            ("go", String::new(), String::new())
        }
        Decision::Delete(_) => ("go", "the host's records are deleted".to_owned(), String::new()),
        Decision::Wait(wait) => ("wait", wait.reason.to_string(), text(wait.gate)),
        Decision::Error(fault) => ("error", fault.reason.to_string(), text(fault.gate)),
    };
    answer.outcome = outcome.to_owned();
    answer.reason = reason;
    answer.gate = gate;
    answer
}

/// What the host would boot, as operators get it; `None` at a site without the boot service.
#[must_use]
pub fn boot_choice(rules: &RuleSet, snapshot: &Snapshot) -> Option<site::BootChoice> {
    snapshot.site.boot_service.then(|| match rules.boots(snapshot) {
        Some(BootChoice { target, at }) => {
            site::BootChoice { target: target.name().to_owned(), at: format!("{}:{}", at.file, at.line) }
        }
        None => site::BootChoice { target: "nothing".to_owned(), at: String::new() },
    })
}

/// Returns the lasting counters of an explanation on one line, sorted by name.
#[must_use]
pub fn counters_in_words(explanation: &site::Explanation) -> String {
    let mut counters: Vec<_> =
        explanation.lasting_counters.iter().map(|(name, value)| format!("{name} = {value}")).collect();
    counters.sort();
    counters.join(", ")
}

fn text(gate: Option<std::sync::Arc<str>>) -> String {
    gate.map(|gate| gate.to_string()).unwrap_or_default()
}

fn fact(seen: FactSeen) -> site::FactSeen {
    site::FactSeen { name: seen.name, value: seen.value, dpu: seen.dpu.unwrap_or_default() }
}

fn arm(arm: ArmTrace) -> site::ArmTrace {
    let result = match arm.result {
        ArmResult::Taken => "taken",
        ArmResult::Passed => "passed",
        ArmResult::Blocked => "blocked",
        ArmResult::Skipped => "skipped",
        ArmResult::Unknown => "unknown",
        ArmResult::Failed => "failed",
    };
    let dpu = arm.dpu.map(|dpu| format!(" for DPU {dpu}")).unwrap_or_default();
    let error = arm.error.map(|error| format!(": {error}")).unwrap_or_default();
    site::ArmTrace {
        at: arm.at,
        arm: format!("{}{dpu}{error}", arm.arm),
        result: result.to_owned(),
        facts: arm.facts.into_iter().map(fact).collect(),
    }
}

/// An alert as operators get it; `dpu` is empty for one of the host.
#[must_use]
pub fn alert(alert: &HealthAlert, source: &str, dpu: &str) -> site::Alert {
    site::Alert {
        probe: alert.id.clone(),
        target: alert.target.clone().unwrap_or_default(),
        message: alert.message.clone(),
        classifications: alert.classifications.clone(),
        since: alert.in_alert_since.map(|since| since.to_string()).unwrap_or_default(),
        source: source.to_owned(),
        dpu: dpu.to_owned(),
        undeclared: Vec::new(),
    }
}
