//! The names that can stand in a context, each with what to say about it and where it is declared. Completion offers all
//! of them; hover and definition look for the one under the cursor.

use std::{collections::BTreeMap, ops::Range, path::PathBuf, time::Duration};

use app::{ActionEntry, action_dictionary};
use rules::{Area as _, Dpu, Fact, FactType, Purpose, PurposeKind, fact_dictionary};

use super::{
    syntax::{Context, declarations},
    verbs::{self, Vocabulary},
};
use crate::output::span;

/// The texts of a pack's files.
pub(super) type Sources = BTreeMap<PathBuf, String>;

/// Lines of a declaration that are shown.
const SHOWN_LINES: usize = 25;

const STATES: &[&str] = &["state", "dpu_state"];

/// With the protocol's numbers, from which editors choose an icon.
#[derive(Debug, Clone, Copy)]
pub(super) enum NameKind {
    Function = 3,
    Field = 5,
    Value = 12,
}

#[derive(Debug)]
pub(super) struct Name {
    pub(super) name: String,
    pub(super) kind: NameKind,
    /// As Markdown.
    pub(super) about: String,
    pub(super) declared: Option<(PathBuf, Range<usize>)>,
}

impl Name {
    fn new(name: &str, kind: NameKind, about: impl ToString) -> Self {
        Self { name: name.to_owned(), kind, about: about.to_string(), declared: None }
    }
}

pub(super) fn candidates(context: &Context<'_>, sources: &Sources) -> Vec<Name> {
    let mut names = match context {
        Context::Argument { verb, number, first, key } => argument(verb, *number, first, key, sources),
        Context::Compared(path) => compared(path, sources),
        Context::Member(path) => member(path, sources),
        Context::Alone => words(verbs::ALONE).chain(declared(&["fn"], NameKind::Function, sources)).collect(),
    };
    names.sort_by(|one, other| one.name.cmp(&other.name));
    names.dedup_by(|one, other| one.name == other.name);
    names
}

fn argument(verb: &str, number: usize, first: &str, key: &str, sources: &Sources) -> Vec<Name> {
    let verbs: &[&str] = match (verb, number, key) {
        ("does", _, "probe") | ("has_probe" | "has_alert" | "alert" | "or_alert", 0, _) => &["probe"],
        ("does", _, "classifications") | ("has_class", 0, _) | ("has_alert" | "alert" | "or_alert", 1, _) => {
            &["classification"]
        }
        ("does", _, "source") | ("only", 0, _) => &["source"],
        ("go" | "host_go" | "or_go" | "others" | "initial" | "within" | "kept_in", 0, _) => STATES,
        ("except", 0, _) => &["state", "dpu_state", "source"],
        ("pass", 0, _) => &["gate"],
        ("at" | "site_steps", 0, _) => &["place"],
        ("orders", 0, _) => &["action"],
        ("count" | "reset" | "counter", 0, _) => &["counter"],
        ("cause", 0, _) => &["failure_cause"],
        ("with_dpus", 0, _) => &["dpu_report"],
        ("judged_by", 0, _) => &["report"],
        ("steps" | "note" | "timeout" | "limit", 0, _) => &[verb],
        ("purpose", 0, _) => {
            return Purpose::all()
                .map(|purpose| Name::new(purpose.name(), NameKind::Value, purpose.meaning()))
                .collect();
        }
        ("purpose", 1, _) => match Purpose::all().find(|purpose| purpose.name() == first).map(Purpose::kind) {
            Some(PurposeKind::Probe) => &["probe"],
            Some(PurposeKind::Classification) => &["classification"],
            _ => STATES,
        },
        ("note", 1, _) => return values_of_note(first, sources),
        ("action", 0, _) => {
            return action_dictionary()
                .iter()
                .map(|action| Name::new(action.name, NameKind::Value, about(action)))
                .collect();
        }
        ("does" | "done" | "failed" | "running" | "tries" | "action_age", 0, _) => {
            let (mut names, known) = (declared(&["action"], NameKind::Value, sources), action_dictionary());
            for name in &mut names {
                name.about.extend(known.iter().find(|action| action.name == name.name).map(about));
            }
            return names;
        }
        _ => &[],
    };
    declared(verbs, NameKind::Value, sources)
}

fn values_of_note(note: &str, sources: &Sources) -> Vec<Name> {
    let all = sources.values().flat_map(|text| declarations(text));
    let notes = all.filter(|it| (it.verb, it.name) == ("note", note));
    // The texts after the list are those of `kept_in`.
    let values = notes.flat_map(|it| {
        let list = it.source.split(".kept_in").next().unwrap_or_default();
        it.texts.into_iter().filter(move |value| list.contains(&format!("\"{value}\"")))
    });
    values.map(|value| Name::new(value, NameKind::Value, format!("A value of the note `{note}`."))).collect()
}

/// The names that the pack declares with one of these verbs.
fn declared(verbs: &[&str], kind: NameKind, sources: &Sources) -> Vec<Name> {
    let all = sources.iter().flat_map(|(path, text)| declarations(text).into_iter().map(move |it| (path, it)));
    let names = all.filter(|(_, it)| verbs.contains(&it.verb)).map(|(path, it)| {
        let more = it.source.lines().nth(SHOWN_LINES).map(|_| "    …");
        let source = it.source.lines().take(SHOWN_LINES).chain(more).collect::<Vec<_>>().join("\n");
        Name {
            declared: Some((path.clone(), it.span)),
            ..Name::new(it.name, kind, format!("```rhai\n{source}\n```\n"))
        }
    });
    names.collect()
}

/// Parameters can have any name. By custom a DPU is `d`, and a host `h`.
fn area_of<'t>(path: &[&'t str]) -> Option<&'t str> {
    match path {
        ["d" | "dpu"] => Some(Dpu::NAME),
        [_, area] => Some(area),
        _ => None,
    }
}

fn fact_at(path: &[&str]) -> Option<&'static Fact> {
    let (name, owner) = path.split_last()?;
    let area = area_of(owner)?;
    fact_dictionary().into_iter().find(|fact| (fact.area, fact.name) == (area, name))
}

fn compared(path: &[&str], sources: &Sources) -> Vec<Name> {
    let Some(fact) = fact_at(path) else { return Vec::new() };
    match (fact.id.name(), fact.kind) {
        ("state.path" | "dpu.state", _) => declared(STATES, NameKind::Value, sources),
        ("failure.cause", _) => declared(&["failure_cause"], NameKind::Value, sources),
        (_, FactType::Word(words)) => {
            words.iter().map(|word| Name::new(word, NameKind::Value, describe(fact))).collect()
        }
        _ => Vec::new(),
    }
}

fn member(path: &[&str], sources: &Sources) -> Vec<Name> {
    let facts = fact_dictionary();
    let of_area = facts.iter().filter(|fact| Some(fact.area) == area_of(path));
    let mut names: Vec<Name> = of_area.map(|fact| Name::new(fact.name, NameKind::Field, describe(fact))).collect();
    let reports = |verbs| declared(verbs, NameKind::Field, sources);
    match path {
        [] => names.extend(words(verbs::CHAINED)),
        ["d" | "dpu"] => names.extend(words(verbs::OF_RECORDS).chain(reports(&["dpu_report"]))),
        [_] => {
            let areas = facts.iter().map(|fact| if fact.area == Dpu::NAME { "dpus" } else { fact.area });
            let about = |area: &str| format!("`sitectl rules facts {}` lists its facts.", area.replace("dpus", "dpu"));
            names.extend(areas.map(|area| Name::new(area, NameKind::Field, about(area))));
            names.extend(words(verbs::OF_RECORDS).chain(reports(&["report"])));
        }
        [_, "dpus"] => names.extend(words(verbs::OF_LISTS)),
        [_, name] if reports(&["report", "dpu_report"]).iter().any(|report| report.name == *name) => {
            names.extend(words(verbs::OF_REPORTS));
        }
        _ => {
            let Some(fact) = fact_at(path) else { return names };
            let methods = [
                (fact.optional || fact.reported, verbs::OF_UNKNOWNS),
                (fact.kind == FactType::Texts, verbs::OF_LISTS),
                (matches!(fact.kind, FactType::Text | FactType::Word(_)), verbs::OF_TEXTS),
            ];
            names.extend(methods.into_iter().filter(|(applies, _)| *applies).flat_map(|(_, methods)| words(methods)));
        }
    }
    names
}

fn words(vocabulary: Vocabulary) -> impl Iterator<Item = Name> {
    vocabulary
        .iter()
        .map(|(form, meaning)| Name::new(verbs::name(form), NameKind::Function, format!("`{form}`\n\n{meaning}")))
}

fn describe(fact: &Fact) -> String {
    let or = match (fact.optional, fact.reported) {
        (true, _) => " or absent",
        (_, true) => " or unknown",
        _ => "",
    };
    format!("`{}`: `{}`{or}\n\n{}\n\nSupplied by {}.", fact.id, fact.kind, fact.meaning.trim(), fact.supplier)
}

fn about(action: &ActionEntry) -> String {
    let mut about = format!("Done by {}, within {}.", action.done_by, span(Duration::from_secs(action.limit_seconds)));
    about.extend(action.arguments.iter().flatten().map(|argument| format!("\n- {argument}")));
    if !action.makes_stale.is_empty() {
        about += &format!("\n\nUnknown afterwards: `{}`.", action.makes_stale.join("`, `"));
    }
    about
}
