//! The differences between two packs, as a person would say them: each once, and only the part that has changed.

mod lines;

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::{
    eval::RuleSet,
    ir::{purpose::Purpose, site::SHIPPED_DIR},
};
use lines::{Declared, Line, ViewLine};

/// Names that are listed before the rest is only counted.
const NAMED: usize = 4;

/// One difference between two rule sets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Change {
    /// `added`, `removed` or `changed`.
    pub kind: ChangeKind,
    /// What: `state Assigned/Ready`, `gate primary_p0_ready`, `timeout power_down_wait`. States that have changed in
    /// the same way, as those that share steps do, are named together.
    pub what: String,
    /// One line for each changed part; of something new, for each part.
    pub how: Vec<String>,
}

/// Kinds of changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ChangeKind {
    /// Only the new pack has it.
    Added,
    /// Only the old pack has it.
    Removed,
    /// Both have it, differently.
    Changed,
}

impl std::fmt::Display for Change {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.kind {
            ChangeKind::Added => write!(f, "{} is new", self.what)?,
            ChangeKind::Removed => write!(f, "{} is gone", self.what)?,
            ChangeKind::Changed => write!(f, "{}", self.what)?,
        }
        if !self.how.is_empty() {
            write!(f, ": {}", self.how.join("; "))?;
        }
        Ok(())
    }
}

/// What changed from `old` to `new`: invariants that are gone or changed first, then states.
#[must_use]
pub fn diff(old: &RuleSet, new: &RuleSet) -> Vec<Change> {
    let (new_invariants, mut changes): (Vec<_>, Vec<_>) =
        invariant_changes(old, new).into_iter().partition(|change| change.kind == ChangeKind::Added);
    if old.initial != new.initial {
        changes.push(changed("initial state", format!("{} instead of {}", new.initial, old.initial)));
    }
    changes.extend(alike_together(compare(&lines::states(old), &lines::states(new))));
    changes.extend(scopes(old, new));
    changes.extend(purpose_changes(old, new));
    changes.extend(new_invariants);
    for (noun, declared) in lines::OTHERS {
        changes.extend(compare(&declared(old), &declared(new)).into_iter().map(|item| item.into_change(noun)));
    }
    if is_reordered(&lines::rule_names(old), &lines::rule_names(new)) {
        changes.push(changed("rules for any state", "they are tried in another order".to_owned()));
    }
    for ((what, was), (_, is)) in lines::ordered_views(old).into_iter().zip(lines::ordered_views(new)) {
        if shared_answers(&was, &is) != shared_answers(&is, &was) {
            changes.push(changed(what, "the lines are tried in another order".to_owned()));
        }
    }
    changes
}

/// Returns what a site's directory has changed, in the terms of its own lines. Returns `None` unless both packs have the
/// same shipped rules, and one of them extends those.
#[must_use]
pub fn site_diff(old: &RuleSet, new: &RuleSet) -> Option<Vec<Change>> {
    if !(old.is_layered() || new.is_layered()) || shipped_files(old) != shipped_files(new) {
        return None;
    }
    let mut changes = invariant_changes(old, new);
    let (of_steps, others): (Vec<_>, Vec<_>) = lines::OTHERS
        .into_iter()
        .filter(|(noun, _)| lines::OF_SITES.contains(noun))
        .partition(|(noun, _)| *noun == "step");
    for (noun, declared) in of_steps.into_iter().chain(lines::SITE_LINES).chain(others) {
        changes.extend(compare(&declared(old), &declared(new)).into_iter().map(|item| item.into_change(noun)));
    }
    let [old_steps, new_steps] = [old, new].map(|pack| Vec::from_iter(pack.site_steps().map(|(name, _)| name)));
    if is_reordered(&old_steps, &new_steps) {
        changes.push(changed("steps", "they are in another order".to_owned()));
    }
    Some(changes)
}

/// Returns the names and texts of the files that a site's directory extends, or else of all files.
fn shipped_files(pack: &RuleSet) -> Vec<(&str, &str)> {
    let prefix = if pack.is_layered() { SHIPPED_DIR } else { "" };
    pack.sources().iter().filter_map(|(name, text)| Some((name.strip_prefix(prefix)?, &**text))).collect()
}

/// Returns the invariants that `new` has added, removed or changed. They are among the changes of [`diff`].
#[must_use]
pub fn invariant_changes(old: &RuleSet, new: &RuleSet) -> Vec<Change> {
    let mut items = compare(&lines::invariants(old), &lines::invariants(new));
    for was in &old.invariants {
        let name = lines::invariant_name(was);
        let differs = new.invariants.iter().any(|is| is.name == was.name && is.conditions != was.conditions);
        if differs && items.iter().all(|item| item.name != name) {
            let how = vec!["it means something else, through a function or a limit".to_owned()];
            items.push(ChangedItem { kind: ChangeKind::Changed, name, how });
        }
    }
    items.into_iter().map(|item| item.into_change("invariant")).collect()
}

fn changed(what: &str, how: String) -> Change {
    Change { kind: ChangeKind::Changed, what: what.to_owned(), how: vec![how] }
}

/// The answers of the lines that both views have, in the order of the first, and without repetitions in a row.
fn shared_answers<'p>(view: &[ViewLine<'p>], other: &[ViewLine<'p>]) -> Vec<&'static str> {
    let mut answers: Vec<_> = view.iter().filter(|line| other.contains(line)).map(|(answer, _)| *answer).collect();
    answers.dedup();
    answers
}

/// Whether what both lists have is in another order.
fn is_reordered(old: &[&str], new: &[&str]) -> bool {
    !old.iter().filter(|name| new.contains(name)).eq(new.iter().filter(|name| old.contains(name)))
}

/// States of both packs that a rule for any state has gained or lost. That it applies to a new state is no news.
fn scopes(old: &RuleSet, new: &RuleSet) -> Vec<Change> {
    let mut changes = Vec::new();
    let known = lines::rule_names(old);
    for rule in lines::rule_names(new) {
        let is = lines::scope(new, rule);
        let how = match known.contains(&rule) {
            false => vec![format!("applies to {}", some_of(&is))],
            true => {
                let was = lines::scope(old, rule);
                let only = |one: &[&str], other: &[&str], pack: &RuleSet| {
                    let only = one.iter().filter(|state| !other.contains(state) && pack.by_path.contains_key(**state));
                    some_of(&only.copied().collect::<Vec<_>>())
                };
                let sides = [("no longer", only(&was, &is, new)), ("now", only(&is, &was, old))];
                let sides = sides.iter().filter(|(_, states)| !states.is_empty());
                sides.map(|(when, states)| format!("{when} applies to {states}")).collect()
            }
        };
        if !how.is_empty() {
            changes.push(Change { kind: ChangeKind::Changed, what: format!("scope of the rule {rule}"), how });
        }
    }
    changes
}

/// Returns the purposes that other names have in `new`. A state that is added to a group or removed from it is no news,
/// unless it was the last one with the purpose.
#[must_use]
pub fn purpose_changes(old: &RuleSet, new: &RuleSet) -> Vec<Change> {
    let mut changes = Vec::new();
    for purpose in Purpose::all() {
        let mut lost = old.names_for(purpose);
        let mut gained = new.names_for(purpose);
        if !gained.is_empty() {
            lost.retain(|name| !new.purposes.includes(purpose, name));
        }
        gained.retain(|name| !old.purposes.includes(purpose, name));
        let mut how = Vec::new();
        if !lost.is_empty() {
            how.push(format!("no longer {}", some_of(&lost)));
        }
        if !gained.is_empty() {
            how.push(format!("now {}", some_of(&gained)));
        }
        if !how.is_empty() {
            changes.push(Change { kind: ChangeKind::Changed, what: format!("purpose {}", purpose.name()), how });
        }
    }
    changes
}

fn some_of(names: &[&str]) -> String {
    match names.split_at_checked(NAMED) {
        Some((named, rest)) if !rest.is_empty() => format!("{} and {} more", named.join(", "), rest.len()),
        _ => names.join(", "),
    }
}

/// Says each change of states once, with all states that it is made in.
fn alike_together(changes: Vec<ChangedItem>) -> Vec<Change> {
    let (changed, others): (Vec<_>, Vec<_>) =
        changes.into_iter().partition(|change| change.kind == ChangeKind::Changed);
    let mut states: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for change in &changed {
        for line in &change.how {
            states.entry(line).or_default().insert(&change.name);
        }
    }
    let mut groups: Vec<(BTreeSet<&str>, Vec<String>)> = Vec::new();
    for line in changed.iter().flat_map(|change| &change.how) {
        let Some(states) = states.remove(line.as_str()) else { continue };
        match groups.iter_mut().find(|(known, _)| *known == states) {
            Some((_, how)) => how.push(line.clone()),
            None => groups.push((states, vec![line.clone()])),
        }
    }
    let groups = groups.into_iter().map(|(states, how)| {
        let noun = if states.len() == 1 { "state" } else { "states" };
        Change { kind: ChangeKind::Changed, what: format!("{noun} {}", some_of(&Vec::from_iter(states))), how }
    });
    groups.chain(others.into_iter().map(|item| item.into_change("state"))).collect()
}

/// The change of one declaration, before it is put into words.
struct ChangedItem {
    kind: ChangeKind,
    name: String,
    how: Vec<String>,
}

impl ChangedItem {
    /// Returns the change of an item that is called `noun`, such as `gate`.
    fn into_change(self, noun: &str) -> Change {
        Change { kind: self.kind, what: format!("{noun} {}", self.name), how: self.how }
    }
}

fn compare(old: &Declared, new: &Declared) -> Vec<ChangedItem> {
    let change = |kind, name: &String, how| ChangedItem { kind, name: name.clone(), how };
    let kept = old.iter().filter_map(|(name, was)| match new.get(name) {
        None => Some(change(ChangeKind::Removed, name, Vec::new())),
        Some(is) => (was != is).then(|| change(ChangeKind::Changed, name, differences(was, is))),
    });
    let added = new.iter().filter(|(name, _)| !old.contains_key(*name));
    let added = added.map(|(name, is)| change(ChangeKind::Added, name, is.iter().map(Line::to_string).collect()));
    kept.chain(added).collect()
}

/// Finds each old line among the new ones: as it was, with other details, or with another object.
fn differences(was: &[Line], is: &[Line]) -> Vec<String> {
    let likenesses: [fn(&Line, &Line) -> bool; 3] = [
        |old, new| old == new,
        |old, new| (old.verb, &old.object) == (new.verb, &new.object),
        |old, new| !old.verb.is_empty() && (old.verb, &old.details) == (new.verb, &new.details),
    ];
    let mut partners = vec![None; was.len()];
    let mut unpaired: BTreeMap<usize, &Line> = is.iter().enumerate().collect();
    for is_like in likenesses {
        for (old, partner) in was.iter().zip(&mut partners).filter(|(_, partner)| partner.is_none()) {
            let place = unpaired.iter().find(|(_, new)| is_like(old, new)).map(|(place, _)| *place);
            *partner = place.and_then(|place| unpaired.remove_entry(&place));
        }
    }
    let changed = was.iter().zip(&partners).filter_map(|(old, partner)| match partner {
        None => Some(format!("no longer {old}")),
        Some((_, new)) => (old != *new).then(|| altered(old, new)),
    });
    let mut how: Vec<String> = changed.collect();
    for (place, new) in &unpaired {
        // The first arm that applies decides, so its place matters.
        let next = is.get(place + 1).filter(|next| new.is_arm() && next.is_arm());
        how.push(format!("now {new}{}", next.map(|next| format!(", before {}", next.head())).unwrap_or_default()));
    }
    if !partners.iter().flatten().map(|(place, _)| place).is_sorted() {
        how.push("the order has changed".to_owned());
    }
    how
}

fn altered(old: &Line, new: &Line) -> String {
    if old.object != new.object {
        return match new.verb {
            "wait" | "fail" | "reason" => format!("reworded: {} instead of {}", new.object, old.object),
            _ => format!("{} instead of {}", new.head(), old.object),
        };
    }
    let only = |when: &str, one: &Line, other: &Line| -> Vec<String> {
        let only = one.details.iter().filter(|detail| !other.details.contains(detail));
        only.map(|detail| format!("{when} {detail}")).collect()
    };
    match [only("no longer", old, new), only("now", new, old)].concat() {
        details if details.is_empty() => format!("now {new}, instead of {}", old.details.join(", ")),
        details => format!("{}: {}", new.head(), details.join(", ")),
    }
}
