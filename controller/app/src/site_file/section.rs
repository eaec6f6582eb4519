//! Typed reads from a YAML mapping; errors are recorded with their line.

use std::{cell::RefCell, collections::HashMap, fmt::Display, str::FromStr};

use types::{Address, Prefix, Truth, typographic_hint};
use yaml::{Entry, Node};

use super::fault::{Doubt, Fault};

/// Errors and ambiguous values of a file.
pub(super) struct Faults {
    errors: RefCell<Vec<Fault>>,
    ambiguities: RefCell<Vec<Fault>>,
    /// The file's content, in which the lines of fields are looked up.
    pub(super) document: Node,
    /// By line, what stands before a comment that may be the rest of a password, as in `password: ab #cd`.
    before_comments: HashMap<usize, String>,
}

impl Faults {
    pub(super) fn of(document: Node, text: &str) -> Self {
        let before_comment = |(number, line): (usize, &str)| {
            let (before, comment) = line.split_once("password:")?.1.split_once(" #")?;
            comment.starts_with(|first: char| !first.is_whitespace()).then(|| (number, before.to_owned()))
        };
        let before_comments = (1..).zip(text.lines()).filter_map(before_comment).collect();
        Self { errors: RefCell::default(), ambiguities: RefCell::default(), document, before_comments }
    }

    fn add(&self, fault: Fault) {
        self.errors.borrow_mut().push(fault);
    }

    /// Adds an error at the line of a field, or of the nearest parent.
    pub(super) fn add_at_field(&self, field: &str, message: String) {
        self.add(Fault { line: self.line_of(field), message, field: field.to_owned(), doubt: None });
    }

    /// Line of a field, or of the nearest parent.
    pub(super) fn line_of(&self, field: &str) -> usize {
        self.document.line_of(field)
    }

    /// The errors and the ambiguous values.
    pub(super) fn take(self) -> (Vec<Fault>, Vec<Fault>) {
        (self.errors.into_inner(), self.ambiguities.into_inner())
    }
}

/// A mapping in the file. Its methods return what they can read and record errors.
pub(super) struct Section<'a> {
    node: &'a [Entry],
    path: String,
    faults: &'a Faults,
}

impl<'a> Section<'a> {
    pub(super) fn new(node: &'a [Entry], path: String, faults: &'a Faults) -> Self {
        Self { node, path, faults }
    }

    fn field(&self, key: &str) -> String {
        if self.path.is_empty() { key.to_owned() } else { format!("{}.{key}", self.path) }
    }

    /// Records an error in a key's value.
    pub(super) fn fault(&self, key: &str, fault: impl Display) {
        let field = self.field(key);
        self.faults.add_at_field(&field, format!("{field}: {fault}"));
    }

    /// Records a value that can be read, but may not mean what its author thinks.
    pub(super) fn ambiguous(&self, key: &str, doubt: Doubt, why: impl Display) {
        let field = self.field(key);
        let fault = Fault::of_field(self.faults.line_of(&field), field, why);
        self.faults.ambiguities.borrow_mut().push(Fault { doubt: Some(doubt), ..fault });
    }

    /// Records a key that is there without a value as ambiguous. It is for keys whose absence means "any".
    pub(super) fn not_empty(&self, key: &str, advice: &str) {
        if self.written(key).is_some() && (!self.has(key) || self.is_empty_text(key)) {
            self.ambiguous(key, Doubt::Empty, format_args!("is empty: {advice}"));
        }
    }

    /// Records keys that are not in `known`, with the nearest known one.
    pub(super) fn only(&self, known: &[&str]) {
        let mut password: Option<&Entry> = None;
        let mut ports: Option<&Entry> = None;
        for entry in self.node {
            let name = entry.key.text();
            if known.contains(&name) {
                ports = name.ends_with("ports").then_some(entry);
                password = if is_password(name) { Some(entry) } else { password };
            } else if let Some(password) = password.filter(|password| password.line == entry.line) {
                // In `{password: a,b}` the rest of the password is a key.
                let fault = "is followed by an unknown key: if it has a comma, put it in single quotes";
                self.fault(password.key.text(), fault);
            } else if name.starts_with(|first: char| first.is_ascii_digit())
                && let Some(list) = ports.filter(|list| list.line == entry.line)
            {
                // In `{ports: 80,443}` the second port is a key.
                self.fault(list.key.text(), "a comma ends the value here: put the list in quotes, as in '80,443'");
            } else {
                self.faults.add(self.unknown_key(entry, known));
            }
        }
    }

    fn unknown_key(&self, entry: &Entry, known: &[&str]) -> Fault {
        let written = entry.key.text();
        // In `password:x` and `password=x` the value is a part of the key.
        let name = written.split([':', '=', ' ', '\u{a0}']).next().unwrap_or_default();
        let hint = match typographic_hint(written) {
            Some(hint) => format!("; {hint}"),
            None if known.contains(&name) => format!(": write `{name}: ` with a colon and a space before the value"),
            None => types::did_you_mean(name, known),
        };
        Fault::of_field(entry.line, self.field(&name.escape_default().to_string()), format_args!("unknown key{hint}"))
    }

    /// Its keys, for a mapping of names.
    pub(super) fn keys(&self) -> impl Iterator<Item = &str> {
        self.node.iter().map(|entry| entry.key.text())
    }

    /// Whether one key has a value.
    pub(super) fn has(&self, key: &str) -> bool {
        self.get(key).is_some()
    }

    /// Whether a key's value is a single one.
    pub(super) fn is_single(&self, key: &str) -> bool {
        self.get(key).and_then(Node::as_scalar).is_some()
    }

    /// Whether a key's value is a list.
    pub(super) fn is_list(&self, key: &str) -> bool {
        self.get(key).and_then(Node::as_list).is_some()
    }

    /// Whether a key's value is a text of nothing but blanks.
    pub(super) fn is_empty_text(&self, key: &str) -> bool {
        self.get(key).and_then(Node::as_scalar).is_some_and(|scalar| scalar.text().trim().is_empty())
    }

    fn written(&self, key: &str) -> Option<&'a Node> {
        self.node.iter().find(|entry| entry.key.text() == key).map(|entry| &entry.value)
    }

    /// `null` and `~` are no values even in quotes, unless they are a password.
    fn get(&self, key: &str) -> Option<&'a Node> {
        let node = self.written(key)?;
        let is_absent = node.as_scalar().is_some_and(|scalar| match scalar.text() {
            "" => true,
            "~" | "null" => scalar.is_plain() || !is_password(key),
            _ => false,
        });
        (!is_absent).then_some(node)
    }

    /// The value of a key, if it is present and valid.
    pub(super) fn value<T: FromStr<Err: Display>>(&self, key: &str) -> Option<T> {
        let node = self.get(key)?;
        self.scalar(key, node)
    }

    /// The value of a required key.
    pub(super) fn required<T: FromStr<Err: Display>>(&self, key: &str) -> Option<T> {
        if self.get(key).is_none() {
            self.fault(key, "is missing");
        }
        self.value(key)
    }

    fn scalar<T: FromStr<Err: Display>>(&self, key: &str, node: &Node) -> Option<T> {
        let Some(scalar) = node.as_scalar() else {
            self.fault(key, "expected a single value");
            return None;
        };
        let text = scalar.text();
        text.parse::<T>()
            .or_else(|error| canonical_spellings(text).find_map(|canonical| canonical.parse().ok()).ok_or(error))
            .map_err(|error| {
                // A line that is indented too far continues the value before it.
                let shown = types::excerpt(text.split("password").next().unwrap_or_default());
                self.fault(key, format_args!("`{}`: {error}", shown.escape_default()));
            })
            .ok()
    }

    fn single(&self, key: &str) -> Option<&'a yaml::Scalar> {
        let scalar = self.get(key)?.as_scalar();
        if scalar.is_none() {
            self.fault(key, "expected a single value: put it in single quotes if it begins with a bracket");
        }
        scalar
    }

    /// A text that must not appear in errors.
    pub(super) fn unprintable(&self, key: &str) -> Option<String> {
        self.single(key).map(|scalar| scalar.text().to_owned())
    }

    /// A password, exactly as it is written. It never appears in errors.
    pub(super) fn secret(&self, key: &str) -> Option<String> {
        if !self.has(key) && self.written(key).and_then(Node::as_scalar).is_some_and(yaml::Scalar::is_plain) {
            self.ambiguous(key, Doubt::Empty, "is empty: put it in single quotes, without which `#` begins a comment");
        }
        let scalar = self.single(key)?;
        let before_comment = self.written(key).and_then(|node| self.faults.before_comments.get(&node.line()));
        if scalar.is_plain() && before_comment.is_some_and(|before| before.ends_with(scalar.verbatim())) {
            self.ambiguous(key, Doubt::CutAtComment, "ends where `#` begins a comment: put it in single quotes");
        } else if scalar.text() != scalar.verbatim() {
            let why = "has curly quotes or a no-break space around it: remove them, or, if they are a part of it, \
                       put it in straight quotes";
            self.ambiguous(key, Doubt::Typography, why);
        }
        Some(scalar.verbatim().to_owned())
    }

    /// The texts of a key that has one, or a list that is not empty.
    pub(super) fn one_or_more(&self, key: &str) -> Vec<String> {
        let Some(items) = self.get(key).and_then(Node::as_list) else {
            return Vec::from_iter(self.value::<String>(key));
        };
        let texts: Vec<String> = self.list(key);
        if items.is_empty() || texts.iter().any(|text| text.trim().is_empty()) {
            self.fault(key, "is an empty list, or has an empty entry");
        }
        texts
    }

    /// The values of a list; empty if the key is missing.
    pub(super) fn list<T: FromStr<Err: Display>>(&self, key: &str) -> Vec<T> {
        match self.get(key) {
            None => Vec::new(),
            Some(node) => match node.as_list() {
                Some(list) => list.iter().filter_map(|node| self.scalar(key, node)).collect(),
                None => {
                    self.fault(key, "expected a list");
                    Vec::new()
                }
            },
        }
    }

    /// The mapping of a key.
    pub(super) fn section(&self, key: &str) -> Option<Section<'a>> {
        let node = self.get(key)?;
        let Some(mapping) = node.as_mapping() else {
            self.fault(key, "expected a mapping");
            return None;
        };
        Some(Section::new(mapping, self.field(key), self.faults))
    }

    /// The mapping of a required key. `advice` ends the error.
    pub(super) fn required_section(&self, key: &str, advice: &str) -> Option<Section<'a>> {
        let fault = match self.get(key) {
            Some(node) if node.as_mapping().is_some() => return self.section(key),
            Some(_) => "expected a mapping",
            None => "is missing",
        };
        self.fault(key, format_args!("{fault}{advice}"));
        None
    }

    /// The mappings in a list; empty if the key is missing.
    pub(super) fn sections(&self, key: &str) -> Vec<Section<'a>> {
        let Some(node) = self.get(key) else { return Vec::new() };
        let Some(list) = node.as_list() else {
            self.fault(key, "expected a list");
            return Vec::new();
        };
        list.iter()
            .enumerate()
            .filter_map(|(place, node)| {
                let field = format!("{key}[{place}]");
                match node.as_mapping() {
                    Some(mapping) => Some(Section::new(mapping, self.field(&field), self.faults)),
                    None => {
                        self.fault(&field, "expected a mapping");
                        None
                    }
                }
            })
            .collect()
    }

    /// A value that is given directly, or as the only key of a mapping.
    pub(super) fn value_or_in<T: FromStr<Err: Display>>(&self, key: &str, inner: &str) -> Option<T> {
        match self.get(key)?.as_mapping() {
            Some(_) => {
                let section = self.section(key)?;
                section.only(&[inner]);
                section.value(inner)
            }
            None => self.value(key),
        }
    }
}

fn is_password(key: &str) -> bool {
    key.ends_with("password")
}

/// What a text is as a truth value, an address, a prefix or a keyword, in the only spelling that `bool`, `IpAddr`,
/// `IpNet` and enums take.
fn canonical_spellings(text: &str) -> impl Iterator<Item = String> {
    let truth = text.parse::<Truth>().map(|truth| truth.to_string());
    let address = text.parse::<Address>().map(|address| address.to_string());
    [truth, address, Prefix::with_host_bits(text).map(|net| net.to_string()), Ok(text.to_ascii_lowercase())]
        .into_iter()
        .flatten()
}
