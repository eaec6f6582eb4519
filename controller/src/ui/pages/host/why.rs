//! The arms that the rules tried for a host, each with its own text and the values that it read.

use maud::{Markup, html};
use proto::site::{ArmTrace, BootChoice, Explanation};
use rules::RuleSet;

use crate::ui::{
    parts::{badge, clipped},
    route::link,
};

/// Arms that are shown: the last ones, which decide. A state of DPUs has its arms once for each.
const MAX_ARMS: usize = 60;
const MAX_FACTS: usize = 12;
const MAX_LINES: usize = 12;

/// An arm as it is written, followed by its gate if it has one.
pub(super) fn rule_text(rules: &RuleSet, arm: &ArmTrace) -> String {
    let own = arm.at.rsplit_once(':').and_then(|(file, line)| Some((file, line.parse::<usize>().ok()?)));
    let gate = arm.arm.strip_prefix("pass ").and_then(|rest| rules.gate_place(rest.split([' ', ':']).next()?));
    let places = own.into_iter().chain(gate.map(|gate| (&*gate.file, gate.line)));
    let texts = places.filter_map(|(file, line)| Some(excerpt(rules.sources().get(file)?, line)));
    clipped(&texts.collect::<Vec<_>>().join("\n"), 1_000)
}

/// A line, with those after it that are indented further.
fn excerpt(text: &str, line: usize) -> String {
    let indent = |line: &str| line.len() - line.trim_start_matches([' ', '\t']).len();
    let mut lines = text.lines().skip(line.saturating_sub(1));
    let first = lines.next().unwrap_or_default();
    let rest = lines.take_while(|line| indent(line) > indent(first)).take(MAX_LINES);
    let all = std::iter::once(first).chain(rest).map(|line| line[indent(first)..].replace('\t', "    "));
    all.collect::<Vec<_>>().join("\n")
}

pub(super) fn html(seen: &Explanation, texts: &[String]) -> Markup {
    let arms = seen.arms.iter().zip(texts).skip(seen.arms.len().saturating_sub(MAX_ARMS));
    let (before, deciding): (Vec<_>, Vec<_>) =
        arms.partition(|(arm, _)| ["skipped", "passed"].contains(&arm.result.as_str()));
    let list = |arms: &[(&ArmTrace, &String)]| {
        html! { ol.arms { @for (one, text) in arms { (arm(one, text, &seen.pack_hash)) } } }
    };
    html! {
        (list(&deciding))
        @if !before.is_empty() {
            details { summary { "Earlier rules that did not apply: " (before.len()) } (list(&before)) }
        }
    }
}

/// What the host would boot, with a link to the line that chose it.
pub(super) fn boot_choice(choice: &BootChoice, hash: &str) -> Markup {
    html! {
        code { (choice.target) } " "
        @if choice.at.is_empty() { span.muted { "no boots line of the rules applies" } } @else {
            (source_link(&choice.at, hash))
        }
    }
}

/// A link to a place in the pack, `file:line`.
fn source_link(at: &str, hash: &str) -> Markup {
    let (file, line) = at.rsplit_once(':').unwrap_or_default();
    html! { a href={ (link("/rules/source", &[("hash", hash), ("file", file)])) "#L" (line) } { (at) } }
}

fn arm(arm: &ArmTrace, text: &str, hash: &str) -> Markup {
    // A plain `wait` is how every idle host is decided.
    let result = if arm.result == "blocked" && arm.arm.starts_with("wait") { "taken" } else { &arm.result };
    let tone = match result {
        "taken" => "used",
        "passed" => "good",
        "skipped" => "empty",
        "failed" => "bad",
        _ => "late",
    };
    html! {
        li class=(tone) {
            (badge(tone, result)) " " strong { (clipped(&arm.arm, 300)) } " "
            (source_link(&arm.at, hash))
            pre { (text) }
            ul {
                @for fact in arm.facts.iter().take(MAX_FACTS) {
                    li {
                        code { (clipped(&fact.name, 120)) " = " strong { (clipped(&fact.value, 160)) } }
                        @if !fact.dpu.is_empty() { span.muted { " on " (fact.dpu) } }
                    }
                }
            }
        }
    }
}
