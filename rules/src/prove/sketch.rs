//! A host as a test case of a pack: only what differs from the defaults.

use std::collections::BTreeMap;

use serde_yaml::{Mapping, Value as Yaml};

use super::term::{DpuNumber, Slot, Unknown, What};
use crate::{
    eval::RuleSet,
    ir::{decision::Decision, health::StoredSource, snapshot::Snapshot},
    suite::{NOW, host_of_case},
};

/// Values by their keys in the case, such as `["facts", "bmc.power"]`.
#[derive(Debug, Clone, Default)]
pub(super) struct Sketch(BTreeMap<Vec<String>, Yaml>);

fn key(parts: &[&str]) -> Vec<String> {
    parts.iter().map(ToString::to_string).collect()
}

/// The key of a field of the host's `area`, or of a DPU.
pub(super) fn field(dpu: Option<DpuNumber>, area: &str, name: &str) -> Vec<String> {
    dpu.map_or_else(|| key(&["facts", &format!("{area}.{name}")]), |dpu| key(&[&format!("dpu{dpu}"), name]))
}

impl Sketch {
    pub(super) fn new(state: &str, dpus: DpuNumber) -> Self {
        let mut sketch = Self([(field(None, "state", "path"), state.into())].into());
        sketch.0.extend((dpus > 0).then(|| (key(&["dpus"]), dpus.into())));
        sketch
    }

    pub(super) fn put(&mut self, key: Vec<String>, value: Yaml) {
        self.0.insert(key, value);
    }

    pub(super) fn remove(&mut self, key: &[String]) {
        self.0.retain(|known, _| !known.starts_with(key));
    }

    /// Gives an unknown a value. A fact that follows from several timestamps cannot be given one.
    pub(super) fn give(&mut self, unknown: &Unknown, value: Yaml) {
        let below = |name: &str, parts: &[&str]| [field(unknown.dpu, "state", name), key(parts)].concat();
        match &unknown.what {
            What::Fact(fact)
                if fact.0.derived && fact.0.source.is_none() && !(unknown.dpu.is_some() && fact.0.name == "state") => {}
            What::Fact(fact) => self.put(field(unknown.dpu, fact.0.area, fact.0.name), value),
            What::Counter(name) => self.put(below("counters", &[name]), value),
            What::Note(name) => self.put(below("notes", &[name]), value),
            What::Status(name) if value.as_str() == Some("") => self.remove(&below("actions", &[name])),
            What::Status(name) => self.put(below("actions", &[name, "status"]), value),
            What::Tries(name) => self.put(below("actions", &[name, "tries"]), value),
            What::Age(name) => {
                let at = NOW.saturating_sub(value.as_u64().unwrap_or_default().saturating_mul(1_000_000));
                self.put(below("actions", &[name, "at"]), at.into());
            }
            What::Dpus | What::Count(_) | What::First(_) | What::Item => {}
        }
    }

    /// Stores a report, with one more alert if a probe or a classification is given.
    pub(super) fn report(&mut self, slot: &Slot, probe: Option<&str>, class: Option<&str>) {
        let is_of_rack = matches!(slot.place, StoredSource::RackMerge | StoredSource::RackReplace);
        let owner =
            slot.dpu.map_or_else(|| if is_of_rack { "rack" } else { "host" }.to_owned(), |dpu| format!("dpu{dpu}"));
        let name = match &slot.source {
            Some(source) => format!("{owner}:{source}"),
            None if slot.place == StoredSource::DpuAgent => format!("{owner}_agent"),
            None => format!("{owner}_replace"),
        };
        let alerts = self.0.entry(key(&["health", &name, "alerts"])).or_insert(Yaml::Sequence(Vec::new()));
        if (probe.is_some() || class.is_some())
            && let Some(alerts) = alerts.as_sequence_mut()
        {
            let alert = [("id", probe.unwrap_or("Other").into()), ("classifications", Vec::from_iter(class).into())];
            alerts
                .push(Yaml::Mapping(alert.into_iter().map(|(key, value): (&str, Yaml)| (key.into(), value)).collect()));
        }
    }

    fn case(&self) -> Mapping {
        let mut case = Yaml::Mapping(Mapping::new());
        for (key, value) in &self.0 {
            *key.iter().fold(&mut case, |within, part| &mut within[part.as_str()]) = value.clone();
        }
        if let Yaml::Mapping(case) = case { case } else { Mapping::new() }
    }

    /// The host that a test with this case decides.
    pub(super) fn host(&self) -> Option<Snapshot> {
        host_of_case(Yaml::Mapping(self.case()))
    }

    /// Without all that is not needed for its host to pass a test.
    pub(super) fn shortened(mut self, passes: &impl Fn(&Snapshot) -> bool) -> Self {
        let mut keys: Vec<_> = self.0.keys().filter(|key| **key != field(None, "state", "path")).cloned().collect();
        keys.sort_by_key(Vec::len);
        for key in keys.into_iter().rev() {
            let mut shorter = self.clone();
            shorter.remove(&key);
            if shorter.host().is_some_and(|host| passes(&host)) {
                self = shorter;
            }
        }
        self
    }

    /// A file of tests with this case, which expects what the rules do now.
    pub(super) fn test(&self, name: &str, rules: &RuleSet) -> String {
        let Some(host) = self.host() else { return String::new() };
        let decision = rules.decision(&host);
        let mut expected = vec![match &decision {
            Decision::Go(go) => ("go", go.to.as_str().into()),
            Decision::Wait(wait) => ("wait", Yaml::from(&*wait.reason)),
            Decision::Error(fault) => ("error", Yaml::from(&*fault.reason)),
            Decision::Delete(_) => ("delete", true.into()),
        }];
        let actions: Vec<&str> = decision.own_actions().iter().map(|action| &*action.name).collect();
        expected.extend((!actions.is_empty()).then(|| ("does", actions.into())));
        expected.extend(rules.scout_task(&host, None).map(|task| ("scout_task", task.name().into())));
        expected.extend(rules.boots(&host).map(|choice| ("boots", choice.target.name().into())));
        let expected = Yaml::Mapping(expected.into_iter().map(|(key, value)| (key.into(), value)).collect());
        let parts = self.case().into_iter().chain([("expect".into(), expected)]);
        let lines = parts.map(|(key, value)| format!("\n    {}: {}", flow(&key), flow(&value)));
        format!("cases:\n  - name: {}{}", flow(&name.into()), lines.collect::<String>())
    }
}

/// A value on one line.
fn flow(value: &Yaml) -> String {
    match value {
        Yaml::Mapping(entries) => {
            format!(
                "{{ {} }}",
                entries
                    .iter()
                    .map(|(key, value)| format!("{}: {}", flow(key), flow(value)))
                    .collect::<Vec<_>>()
                    .join(", ")
            )
        }
        Yaml::Sequence(items) => format!("[{}]", items.iter().map(flow).collect::<Vec<_>>().join(", ")),
        Yaml::String(text) => {
            let is_word = text.starts_with(|first: char| first.is_ascii_alphabetic())
                && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "_./-".contains(letter))
                && text.parse::<types::Truth>().is_err()
                && !text.eq_ignore_ascii_case("null");
            if is_word { text.clone() } else { quoted(text) }
        }
        other => serde_yaml::to_string(other).unwrap_or_default().trim().to_owned(),
    }
}

/// Quotes a text so that it is read back exactly. A guard may depend on its spaces.
fn quoted(text: &str) -> String {
    if !text.contains(char::is_control) {
        return format!("'{}'", text.replace('\'', "''"));
    }
    let escaped = |letter: char| {
        if letter.is_control() || matches!(letter, '"' | '\\') {
            format!("\\x{:02x}", u32::from(letter))
        } else {
            letter.to_string()
        }
    };
    format!("\"{}\"", text.chars().map(escaped).collect::<String>())
}
