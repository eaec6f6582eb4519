//! Differences between two packs, as text.

use rules::{Change, ChangeKind, RuleSet};

/// The `changes` between two packs, for people.
pub(super) fn text(old: &RuleSet, new: &RuleSet, changes: &[Change]) -> String {
    match changes {
        [] if old.hash() == new.hash() => "the packs are the same".to_owned(),
        [] => "the packs decide the same: only comments or layout differ".to_owned(),
        changes => changes.iter().map(line).collect::<Vec<_>>().join("\n"),
    }
}

/// Says what a site's directory has changed, beginning with the alerts that it takes away. Returns `None` if the packs
/// differ in more than a site's own lines, or in none of those.
pub(super) fn in_terms_of_site(old: &RuleSet, new: &RuleSet) -> Option<String> {
    let changes = rules::site_diff(old, new).filter(|changes| !changes.is_empty())?;
    let lost_alerts = rules::lost_alerts(old, new).into_iter().map(|lost| format!("! {lost}"));
    Some(Vec::from_iter(lost_alerts.chain(changes.iter().map(line))).join("\n"))
}

fn line(change: &Change) -> String {
    let sign = match change.kind {
        ChangeKind::Added => '+',
        ChangeKind::Removed => '-',
        ChangeKind::Changed => '~',
    };
    let mut text = format!("{sign} {}", change.what);
    for how in &change.how {
        text.push_str("\n    ");
        text.push_str(how);
    }
    text
}

/// The paragraphs of [`app::consequences_in_words`] under their heading.
pub(super) fn for_any_host(consequences: &[String]) -> String {
    format!("For any host:\n  {}", consequences.join("\n  "))
}
