//! Learns the values that are a machine's own, and replaces each in the same way everywhere. So links still lead to their
//! resources, and a boot option still names its port.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, HashMap},
};

use serde_json::{Map, Value};
use types::MacAddress;

use super::{
    property::Property,
    shapes::{Replacement, StandIns},
};
use crate::{Class, identity::PLACEHOLDERS, vendors};

/// These values are a setting's state, whatever the name of the setting is.
const SWITCHES: [&str; 9] = ["auto", "static", "dhcp", "enabled", "disabled", "enable", "disable", "on", "off"];
/// These names of users are also words of Redfish.
const ROLES: [&str; 5] = ["root", "admin", "administrator", "operator", "user"];
/// A shorter value is replaced only in its own property.
const SHORTEST_AS_WORD: usize = 4;
/// A value of this length is replaced even within a longer word.
const SHORTEST_WITHIN_WORD: usize = 7;

#[derive(Default)]
pub(super) struct Scrubber {
    /// These values are the machine's own, in lower case.
    own: BTreeSet<String>,
    /// These words belong to the model or to Redfish, in lower case.
    shared: BTreeSet<String>,
    stand_ins: StandIns,
    /// Most texts and names occur many times, so their results are kept.
    texts: HashMap<String, String>,
    properties: HashMap<String, Property>,
}

fn normal(text: &str) -> String {
    text.trim_matches(|letter: char| letter.is_whitespace() || letter == '\0').to_ascii_lowercase()
}

/// Returns true for a link, a switch, and what firmware writes where it has no value.
fn says_nothing(text: &str) -> bool {
    let text = normal(text);
    text.starts_with("/redfish/")
        || text.chars().all(|letter| letter == '0' || letter.is_ascii_punctuation())
        || SWITCHES.iter().chain(&PLACEHOLDERS).any(|word| word.eq_ignore_ascii_case(&text))
}

fn is_word(text: &str) -> bool {
    text.chars().all(char::is_alphabetic)
}

/// Returns the values that a setup looks for. A host with the name `server` must not turn them into others.
fn words_of_tables() -> Vec<&'static str> {
    let mut words = Vec::new();
    for (_, class) in Class::ALL {
        words.extend(vendors::bios(class).iter().flat_map(|attribute| attribute.accepted()));
        words.extend(vendors::lockdown(class).iter().flat_map(|part| [part.locked, part.unlocked]));
    }
    words
}

impl Scrubber {
    /// `given` are private values that the answers need not show under a telling name.
    pub(super) fn new(answers: &BTreeMap<String, Value>, given: &[&str]) -> Self {
        let mut scrubber = Self::default();
        scrubber.own.extend(given.iter().map(|text| normal(text)));
        scrubber.shared.extend(ROLES.map(str::to_owned));
        scrubber.shared.extend(words_of_tables().into_iter().map(normal));
        for (path, answer) in answers {
            scrubber.shared.extend(path.split(['/', '.', '_']).filter(|part| is_word(part)).map(normal));
            scrubber.learn(answer, Property::Other);
        }
        let shared = &scrubber.shared;
        scrubber.own.retain(|own| own.len() >= SHORTEST_AS_WORD && !says_nothing(own) && !shared.contains(own));
        scrubber
    }

    fn property(&mut self, parent: Property, name: &str) -> Property {
        if parent == Property::Private {
            return parent.child(name);
        }
        *self.properties.entry(name.to_owned()).or_insert_with(|| parent.child(name))
    }

    fn learn(&mut self, value: &Value, property: Property) {
        match value {
            Value::Object(children) => {
                // Dell's service tag is the SKU. Elsewhere that names a model.
                if value["Manufacturer"].as_str().is_some_and(|maker| maker.starts_with("Dell")) {
                    self.learn(&value["SKU"], Property::Identifying);
                }
                for (name, child) in children {
                    let property = self.property(property, name);
                    self.learn(child, property);
                }
            }
            Value::Array(items) => items.iter().for_each(|item| self.learn(item, property)),
            Value::String(text) => self.learn_text(normal(text), property),
            _ => {}
        }
    }

    fn learn_text(&mut self, text: String, property: Property) {
        match property {
            Property::Identifying => {
                // Host names often contain the digits of a MAC address.
                if let Ok(mac) = text.parse::<MacAddress>() {
                    self.own.insert(mac.to_string().replace(':', ""));
                }
                self.own.insert(text);
            }
            // A plain word is more likely a setting about passwords than a password.
            Property::Private if text.len() >= SHORTEST_WITHIN_WORD && !is_word(&text) => {
                self.own.insert(text);
            }
            Property::Shared => {
                self.shared.extend(text.split([' ', '-']).map(str::to_owned));
                self.shared.insert(text);
            }
            _ => {
                let is_mail = |word: &&str| word.split_once('@').is_some_and(|(_, domain)| domain.contains('.'));
                self.own.extend(text.split(' ').filter(is_mail).map(str::to_owned));
            }
        }
    }

    /// Returns a document as it may be recorded.
    pub(super) fn document(&mut self, document: Value) -> Value {
        self.value(document, Property::Other)
    }

    fn value(&mut self, value: Value, property: Property) -> Value {
        match (value, property) {
            (Value::Object(children), _) => {
                let mut scrubbed = Map::new();
                for (name, child) in children {
                    let property = self.property(property, &name);
                    scrubbed.insert(self.name(name), self.value(child, property));
                }
                Value::Object(scrubbed)
            }
            (Value::Array(items), _) => items.into_iter().map(|item| self.value(item, property)).collect(),
            (Value::String(text), Property::Private | Property::Unused) if !says_nothing(&text) => "".into(),
            (Value::String(text), Property::Identifying) if !says_nothing(&text) => {
                self.stand_ins.of_value(&normal(&text)).into()
            }
            (Value::String(text), _) => self.text(&text).into(),
            (Value::Number(_), Property::Private | Property::Identifying) => 0.into(),
            (other, _) => other,
        }
    }

    /// A name can be a serial number. Redfish's own names stay, even if the password is `Password`.
    fn name(&mut self, name: String) -> String {
        let is_of_redfish = name.contains(char::is_lowercase) && !name.contains(char::is_numeric);
        if is_of_redfish { name } else { self.text(&name) }
    }

    /// Returns a text with stand-ins for the addresses, ids and own values in it.
    pub(super) fn text(&mut self, text: &str) -> String {
        if let Some(known) = self.texts.get(text) {
            return known.clone();
        }
        let lower = text.to_ascii_lowercase();
        let mut contained: Vec<String> = self.own.iter().filter(|own| lower.contains(own.as_str())).cloned().collect();
        contained.sort_by_key(|own| Reverse(own.len()));
        let mut scrubbed = String::new();
        let mut replaced_until = 0;
        let mut before = None;
        for (at, letter) in text.char_indices() {
            if at >= replaced_until {
                match self.replacement(text.get(at..).unwrap_or_default(), before, &contained) {
                    Some(found) => {
                        scrubbed.push_str(&found.stand_in);
                        replaced_until = at + found.length;
                    }
                    None => scrubbed.push(letter),
                }
            }
            before = Some(letter);
        }
        self.texts.insert(text.to_owned(), scrubbed.clone());
        scrubbed
    }

    /// Finds the longest value to replace at the start of `text`.
    fn replacement(&mut self, text: &str, before: Option<char>, own_values: &[String]) -> Option<Replacement> {
        // A version can look like an IPv4 address.
        if text.starts_with(char::is_numeric)
            && let Some(version) = text.split(|letter: char| !letter.is_alphanumeric() && letter != '.').next()
            && version.contains('.')
            && self.shared.contains(&version.to_ascii_lowercase())
        {
            return Some(Replacement { length: version.len(), stand_in: version.to_owned() });
        }
        let by_form = self.stand_ins.at_start(text, before);
        match own_values.iter().find(|own| begins_with(text, before, own)) {
            Some(own) if by_form.as_ref().is_none_or(|found| found.length < own.len()) => {
                Some(Replacement { length: own.len(), stand_in: self.stand_ins.of_value(own) })
            }
            _ => by_form,
        }
    }
}

fn begins_with(text: &str, before: Option<char>, value: &str) -> bool {
    let Some((front, rest)) = text.split_at_checked(value.len()) else { return false };
    let is_whole_word = !before.is_some_and(char::is_alphanumeric) && !rest.starts_with(char::is_alphanumeric);
    front.eq_ignore_ascii_case(value) && (is_whole_word || value.len() >= SHORTEST_WITHIN_WORD)
}
