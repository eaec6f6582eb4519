//! The results of a pack's tests for people, and as JUnit XML.

use std::{cmp::Reverse, collections::BTreeMap};

use rules::{CaseResult, SuiteResult};
use types::one_line;

/// Cases that are shown of those which fail for one reason.
const SHOWN: usize = 5;

/// Failures are grouped by the arm that decided, as one edit breaks many cases. With a filter, coverage says nothing.
pub(super) fn text(result: &SuiteResult, is_filtered: bool) -> String {
    let mut groups: BTreeMap<(Option<&str>, Option<&str>), Vec<&CaseResult>> = BTreeMap::new();
    for case in result.cases.iter().filter(|case| case.failure.is_some()) {
        let fault = if case.decided_by.is_none() { case.failure.as_deref() } else { None };
        groups.entry((case.decided_by.as_deref(), fault)).or_default().push(case);
    }
    let mut groups = Vec::from_iter(groups);
    // Cases that cannot be run at all come first.
    groups.sort_by_key(|((arm, _), cases)| (arm.is_some(), Reverse(cases.len())));
    let mut lines = Vec::new();
    for ((arm, fault), cases) in &groups {
        let count = if cases.len() == 1 { "1 case".to_owned() } else { format!("{} cases", cases.len()) };
        lines.push(match arm {
            Some(arm) => format!("FAILED {count}, decided by {arm}"),
            None => format!("FAILED {count}: {}", one_line(fault.unwrap_or_default())),
        });
        let shown = if is_filtered { cases.len() } else { SHOWN };
        for case in cases.iter().take(shown) {
            lines.push(format!("  {}: {}", case.file, one_line(&case.name)));
            lines.extend(arm.and(case.failure.as_deref()).map(|failure| format!("    {}", one_line(failure))));
        }
        if cases.len() > shown {
            lines.push(format!("  and {} more; with --filter, all are listed", cases.len() - shown));
        }
        lines.push(String::new());
    }
    let (cases, failed) = (result.cases.len(), groups.iter().map(|(_, cases)| cases.len()).sum::<usize>());
    // Failed cases no longer reach their arms, which is no news.
    if failed == 0 {
        for arm in &result.untested {
            lines.push(format!("no test reaches {}: {} in {}", arm.at, arm.arm, arm.state));
        }
    }
    let reached = format!("; {} of {} arms reached", result.arms - result.untested.len(), result.arms);
    lines.push(format!("{cases} tests, {failed} failed{}", if is_filtered { "" } else { &reached }));
    lines.join("\n")
}

/// Says how many shipped cases each arm now decides otherwise, with one of them as an example.
pub(super) fn notes(cases: &[CaseResult]) -> Option<String> {
    let mut by_arm: BTreeMap<&str, Vec<&CaseResult>> = BTreeMap::new();
    for case in cases {
        by_arm.entry(case.decided_by.as_deref().unwrap_or("your rules")).or_default().push(case);
    }
    let line = |(arm, cases): (&str, Vec<&CaseResult>)| {
        let count = if cases.len() == 1 {
            "1 shipped case is".to_owned()
        } else {
            format!("{} shipped cases are", cases.len())
        };
        Some(format!("note: {count} now decided otherwise, by {arm}, such as \"{}\"", one_line(&cases.first()?.name)))
    };
    let lines: Vec<String> = by_arm.into_iter().filter_map(line).collect();
    if lines.is_empty() { None } else { Some(lines.join("\n")) }
}

/// One suite for each file.
pub(super) fn junit(cases: &[CaseResult]) -> String {
    let counts = |cases: &[CaseResult]| {
        format!(r#"tests="{}" failures="{}""#, cases.len(), cases.iter().filter(|case| case.failure.is_some()).count())
    };
    let mut xml = format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites {}>\n", counts(cases));
    for suite in cases.chunk_by(|one, other| one.file == other.file) {
        let file = escaped(suite.first().map_or("", |case| &case.file));
        xml += &format!("  <testsuite name=\"{file}\" {}>\n", counts(suite));
        for case in suite {
            let start = format!("    <testcase classname=\"{file}\" name=\"{}\"", escaped(&case.name));
            let arm = case.decided_by.as_deref().map(|arm| format!("decided by {}", escaped(arm))).unwrap_or_default();
            xml += &match &case.failure {
                Some(failure) => {
                    format!("{start}><failure message=\"{}\">{arm}</failure></testcase>\n", escaped(failure))
                }
                None => format!("{start}/>\n"),
            };
        }
        xml += "  </testsuite>\n";
    }
    xml + "</testsuites>"
}

fn escaped(text: &str) -> String {
    let text = one_line(text).replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}");
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
