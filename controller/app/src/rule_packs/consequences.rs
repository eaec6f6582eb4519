//! What an edit changes for any host, in words.

use rules::{Cause, ChangeKind, Comparison, Consequence, RuleSet, Sameness};

/// How many states, and how many consequences, the line of an edit names.
const NAMED: usize = 3;
/// How many edits get a line.
const TOLD: usize = 20;

/// Returns a comparison in paragraphs: the invariants that are removed or changed, a line for each edit with the gravest
/// first, one for the arms that are passed over, and an example of the gravest consequence.
#[must_use]
pub fn consequences_in_words(old: &RuleSet, new: &RuleSet, comparison: &Comparison) -> Vec<String> {
    let example = comparison.causes.first().and_then(|cause| cause.consequences.first()?.test.as_deref());
    consequences_with_example(old, new, comparison, example)
}

/// Returns a line for each change that a site's directory makes, and for each alert that it takes away. Returns `None`
/// if the packs differ in more than a site's own lines.
#[must_use]
pub fn site_changes_in_words(old: &RuleSet, new: &RuleSet) -> Option<Vec<String>> {
    let changes = rules::site_diff(old, new)?;
    Some(rules::lost_alerts(old, new).into_iter().chain(changes.iter().map(ToString::to_string)).collect())
}

/// Returns the [`consequences_in_words`] with this test as their example. Without one, each paragraph is a single line.
pub(super) fn consequences_with_example(
    old: &RuleSet,
    new: &RuleSet,
    comparison: &Comparison,
    example: Option<&str>,
) -> Vec<String> {
    let weakened = rules::invariant_changes(old, new).into_iter().filter(|change| change.kind != ChangeKind::Added);
    let mut lines: Vec<_> = weakened.map(|change| change.to_string()).collect();
    let causes = &comparison.causes;
    lines.extend(causes.iter().take(TOLD).filter_map(line_of));
    if causes.len() > TOLD {
        lines.push(format!("and {} more", causes.len() - TOLD));
    }
    lines.extend(passed_over(causes));
    if let Some(test) = example {
        lines.push(format!("such a host, as a test:\n    {}", test.replace('\n', "\n    ")));
    }
    match comparison.verdict {
        Sameness::Equivalent => lines.push("equivalent: every host is treated as before".to_owned()),
        Sameness::Undecided => {
            lines.push("undecided: no host was found that is treated otherwise, but there may be one".to_owned());
        }
        _ => {}
    }
    lines
}

/// Returns the line of an edit: its place, its gravest consequence with the hosts' states, and the next ones in short.
fn line_of(cause: &Cause) -> Option<String> {
    let (gravest, others) = cause.consequences.split_first()?;
    let mut line = match &cause.at {
        Some(at) if cause.removed => format!("{}:{} (removed): ", at.file, at.line),
        Some(at) => format!("{}:{}: ", at.file, at.line),
        None => String::new(),
    };
    line += &claim(gravest);
    if !gravest.states.is_empty() {
        line += &format!(": {}", some_of(&gravest.states, NAMED, ", "));
    }
    if gravest.tenants {
        line += "; tenants' hosts are among them";
    }
    let in_short = |other: &Consequence| {
        let whom = if other.tenants && !gravest.tenants { " (tenants' hosts too)" } else { "" };
        claim(other) + whom
    };
    if !others.is_empty() {
        let others: Vec<_> = others.iter().map(in_short).collect();
        line += &format!(". Also: {}", some_of(&others, NAMED - 1, "; "));
    }
    Some(line)
}

fn claim(consequence: &Consequence) -> String {
    let doubt = if consequence.confirmed { "" } else { "perhaps " };
    format!("{doubt}{}", consequence.what)
}

fn passed_over(causes: &[Cause]) -> Option<String> {
    let mut arms: Vec<_> = causes.iter().flat_map(|cause| &cause.passed_over).collect();
    arms.sort();
    arms.dedup();
    let mut files: Vec<_> = arms.iter().map(|arm| arm.file.to_string()).collect();
    files.dedup();
    let arms = match arms.len() {
        0 => return None,
        1 => "1 later arm".to_owned(),
        count => format!("{count} later arms"),
    };
    Some(format!("these hosts pass over {arms}, in {}", some_of(&files, NAMED, ", ")))
}

/// Names the first few, and counts the rest.
fn some_of(all: &[String], most: usize, separator: &str) -> String {
    let mut named: Vec<_> = all.iter().take(most).cloned().collect();
    if all.len() > most {
        named.push(format!("{} more", all.len() - most));
    }
    named.join(separator)
}
