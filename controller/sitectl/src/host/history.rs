//! Formats `sitectl host history` and `sitectl host image-log`.

use std::time::Duration;

use proto::site::{Cycle, HostHistory, ImageLog};

use crate::output::{clock, instant, span, table};

pub(super) fn text(answer: &HostHistory) -> String {
    let cycles = table(["CYCLE", "BEGAN", "RESTARTS", "TIME BY PHASE"], answer.cycles.iter().map(cycle).collect(), "");
    [transitions(answer), cycles].into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("\n\n")
}

fn cycle(cycle: &Cycle) -> [String; 4] {
    let phases: Vec<_> = cycle
        .phases
        .iter()
        .map(|phase| format!("{} {}", phase.name, span(Duration::from_secs(phase.seconds))))
        .collect();
    let so_far = if cycle.ended_at.is_empty() { " so far" } else { "" };
    [cycle.kind.clone(), clock(&cycle.started_at), format!("{}{so_far}", cycle.restarts), phases.join(", ")]
}

fn transitions(answer: &HostHistory) -> String {
    let steps = answer.transitions.iter().map(|step| {
        let pack = step.pack_hash.get(..12).unwrap_or(&step.pack_hash).to_owned();
        [step.at.clone(), step.from.clone(), step.to.clone(), step.reason.clone(), pack]
    });
    let acts = answer.acts.iter().map(|act| {
        let reason = if act.reason.is_empty() { String::new() } else { format!(": {}", act.reason) };
        [act.at.clone(), String::new(), String::new(), format!("{} {}{reason}", act.author, act.what), String::new()]
    });
    let mut rows: Vec<_> = steps.chain(acts).collect();
    // Newest first; of one moment, what followed a change stands above it.
    rows.sort_by_cached_key(|[at, ..]| std::cmp::Reverse(instant(at)));
    rows.iter_mut().for_each(|[at, ..]| *at = clock(at));
    table(["AT", "FROM", "TO", "REASON", "RULES"], rows, "no transitions yet")
}

pub(super) fn image_log(log: &ImageLog) -> String {
    let lines = log.lines.iter().map(|line| format!("{}  {}  {}", clock(&line.at), line.source, line.text));
    if log.lines.is_empty() { "its image has sent no log".to_owned() } else { lines.collect::<Vec<_>>().join("\n") }
}

#[cfg(test)]
mod tests {
    use proto::site::{Act, Transition};

    use super::*;

    #[test]
    fn entries_of_one_second_are_in_the_order_in_which_they_happened() {
        let step = |at: &str, to: &str| Transition {
            at: format!("2026-01-01T10:00:{at}Z"),
            to: to.into(),
            ..Default::default()
        };
        let act = Act { at: "2026-01-01T10:00:00.5Z".into(), what: "allocated".into(), ..Default::default() };
        let steps = vec![step("00.75", "Assigned"), step("00.123456", "Ready"), step("00", "Validation")];
        let text = transitions(&HostHistory { transitions: steps, acts: vec![act], ..Default::default() });
        let places = ["Assigned", "allocated", "Ready", "Validation"].map(|word| text.find(word).unwrap());
        assert!(places.is_sorted(), "{text}");
    }
}
