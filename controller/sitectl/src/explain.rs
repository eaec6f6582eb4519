//! `sitectl host explain`: formats the explanation of a decision.

use std::time::{Duration, SystemTime};

use proto::site::{ActionResult, Alert, ArmTrace, BootChoice, Explanation, FactSeen};
use types::one_line;

use crate::{
    output::{ago, clock, fields, span, table},
    work,
};

/// Is like [`text`], but only counts the arms that were skipped.
pub(crate) fn brief(answer: &Explanation, now: SystemTime) -> String {
    let mut shortened = answer.clone();
    shortened.arms.retain(|arm| arm.result != "skipped");
    match answer.arms.len() - shortened.arms.len() {
        0 => text(answer, now),
        skipped => format!("{}\n\nskipped rules: {skipped}, which `--all-rules` lists", text(&shortened, now)),
    }
}

/// The decision first, then its reasons, then every arm that was evaluated.
pub(crate) fn text(answer: &Explanation, now: SystemTime) -> String {
    let since = since(&answer.state_since, answer.sla_seconds, answer.above_sla, now);
    let canary = if answer.canary { " (canary)" } else { "" };
    let mut parts = vec![fields(&[
        ("host", format!("{}  {}", answer.host, answer.machine_id)),
        ("trouble", answer.headline.clone()),
        ("state", answer.state.clone()),
        ("since", since),
        ("verdict", verdict(answer)),
        ("gate", answer.gate.clone()),
        ("unallocatable", answer.withheld.clone()),
        ("action", answer.action_error.clone()),
        ("boots", answer.boots.as_ref().map(boot_choice).unwrap_or_default()),
        ("counters", app::explanation::counters_in_words(answer)),
        ("rules", format!("{:.12}{canary}", answer.pack_hash)),
    ])];
    if !answer.work.is_empty() {
        parts.push(work::waited_for(&answer.work, now));
    }
    if !answer.facts.is_empty() {
        parts.push(format!("because\n{}", facts(&answer.facts)));
    }
    if !answer.results.is_empty() {
        parts.push(results(&answer.results, now));
    }
    if !answer.alerts.is_empty() {
        parts.push(alerts(&answer.alerts, now));
    }
    if !answer.config_errors.is_empty() {
        parts.push(lines("configuration not applied", &answer.config_errors));
    }
    if !answer.undeclared.is_empty() {
        parts.push(undeclared(&answer.undeclared));
    }
    if !answer.arms.is_empty() {
        parts.push(arms(&answer.arms));
    }
    parts.join("\n\n")
}

/// Since when a host is in its state, and the state's time limit if it has one.
pub(crate) fn since(at: &str, limit_seconds: u64, exceeded: bool, now: SystemTime) -> String {
    let limit = match limit_seconds {
        _ if exceeded && limit_seconds == 0 => ", no time is allowed here".to_owned(),
        0 => String::new(),
        seconds => format!(", limit {}", span(Duration::from_secs(seconds))),
    };
    let late = if exceeded { ", over time limit" } else { "" };
    format!("{}  ({}{limit}{late})", clock(at), ago(at, now))
}

/// Results with their actions.
pub(crate) fn results(results: &[ActionResult], now: SystemTime) -> String {
    let row = |it: &ActionResult| {
        [it.name.clone(), it.machine.clone(), one_line(&it.value), ago(&it.learned_at, now), it.belongs_to.clone()]
    };
    table(["RESULT", "OF", "VALUE", "LEARNED", "BELONGS TO"], results.iter().map(row).collect(), "")
}

/// Names that are ignored, one per line.
pub(crate) fn undeclared(names: &[String]) -> String {
    lines("not declared by the rules", names)
}

fn lines(title: &str, texts: &[String]) -> String {
    let lines: Vec<String> = texts.iter().map(|text| one_line(text)).collect();
    format!("{title}\n  {}", lines.join("\n  "))
}

fn boot_choice(choice: &BootChoice) -> String {
    let at = if choice.at.is_empty() { "no `boots` line of the rules applies" } else { &choice.at };
    format!("{} ({at})", choice.target)
}

fn verdict(answer: &Explanation) -> String {
    match answer.outcome.as_str() {
        // The transition follows when the last work order is reported.
        "go" if !answer.work.is_empty() => format!("goes to {} once services have done their work", answer.next_state),
        "go" => format!("goes to {}", answer.next_state),
        "wait" => format!("waits: {}", answer.reason),
        "error" => format!("stays with an error: {}", answer.reason),
        other => other.to_owned(),
    }
}

fn fact(fact: &FactSeen) -> String {
    let dpu = if fact.dpu.is_empty() { String::new() } else { format!("  [{}]", fact.dpu) };
    let time = fact.value.parse::<u32>().ok().filter(|_| fact.name == "site.local_time");
    let time = time.map(|seconds| format!(" ({:02}:{:02})", seconds / 3_600, seconds / 60 % 60)).unwrap_or_default();
    format!("{} = {}{time}{dpu}", fact.name, fact.value)
}

fn facts(seen: &[FactSeen]) -> String {
    seen.iter().map(|seen| format!("  {}", one_line(&fact(seen)))).collect::<Vec<_>>().join("\n")
}

/// One alert in two lines: its probe and place, then its message and effect.
pub(crate) fn alerts(alerts: &[Alert], now: SystemTime) -> String {
    let line = |alert: &Alert| {
        let target = if alert.target.is_empty() { String::new() } else { format!(" {}", alert.target) };
        let place = if alert.dpu.is_empty() { "the host".to_owned() } else { format!("DPU {}", alert.dpu) };
        let since = match alert.since.as_str() {
            "" => String::new(),
            since => format!(" since {} ({})", clock(since), ago(since, now)),
        };
        let head = format!("  {}{target} on {place}{since}, reported by {}", alert.probe, alert.source);
        let lines = [&head, &alert.message, &alert.classifications.join(", ")].map(|line| one_line(line));
        Vec::from_iter(lines.into_iter().filter(|line| !line.is_empty())).join("\n    ")
    };
    format!("alerts\n{}", alerts.iter().map(line).collect::<Vec<_>>().join("\n"))
}

fn arms(arms: &[ArmTrace]) -> String {
    let width = arms.iter().map(|arm| arm.at.len()).max().unwrap_or_default();
    let line = |arm: &ArmTrace| {
        let read = arm.facts.iter().map(fact).collect::<Vec<_>>().join(", ");
        let read = if read.is_empty() { read } else { format!("  ({read})") };
        format!("  {:width$}  {:8}{}{read}", arm.at, arm.result, arm.arm)
    };
    format!("rules tried\n{}", arms.iter().map(line).collect::<Vec<_>>().join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_whose_p0_is_down_is_explained() {
        let fact =
            |name: &str, value: &str, dpu: &str| FactSeen { name: name.into(), value: value.into(), dpu: dpu.into() };
        let answer = Explanation {
            host: "host-1".into(),
            machine_id: "fm100ht".into(),
            state: "Assigned/WaitingForNetworkConfig".into(),
            state_since: "2024-12-11T20:55:00Z".into(),
            outcome: "wait".into(),
            reason: "Waiting for the primary DPU p0 BGP session to be established".into(),
            gate: "primary_p0_ready".into(),
            arms: vec![ArmTrace {
                at: "assigned.rhai:7".into(),
                arm: "go Assigned/WaitingForRebootToReady".into(),
                result: "skipped".into(),
                facts: vec![fact("instance.deletion_requested", "false", "")],
            }],
            facts: vec![fact("pxe_report.has_alert(\"BgpPeeringTor\", \"PreventAllocations\")", "true", "host-1-dpu0")],
            alerts: vec![Alert {
                probe: "BgpPeeringTor".into(),
                target: "p0_if".into(),
                message: "session is Idle".into(),
                classifications: vec!["PreventAllocations".into()],
                since: "2024-12-11T20:56:23.707475Z".into(),
                source: "forge-dpu-agent".into(),
                dpu: "host-1-dpu0".into(),
                ..Alert::default()
            }],
            pack_hash: "0123456789abcdef".into(),
            sla_seconds: 1800,
            ..Explanation::default()
        };
        let now = SystemTime::UNIX_EPOCH + Duration::from_secs(1_733_950_583 + 61);
        assert_eq!(
            text(&answer, now),
            "\
host     host-1  fm100ht
state    Assigned/WaitingForNetworkConfig
since    2024-12-11 20:55:00Z  (2 min 24 s ago, limit 30 min 0 s)
verdict  waits: Waiting for the primary DPU p0 BGP session to be established
gate     primary_p0_ready
rules    0123456789ab

because
  pxe_report.has_alert(\"BgpPeeringTor\", \"PreventAllocations\") = true  [host-1-dpu0]

alerts
  BgpPeeringTor p0_if on DPU host-1-dpu0 since 2024-12-11 20:56:23Z (1 min 0 s ago), reported by forge-dpu-agent
    session is Idle
    PreventAllocations

rules tried
  assigned.rhai:7  skipped go Assigned/WaitingForRebootToReady  (instance.deletion_requested = false)"
        );
    }
}
