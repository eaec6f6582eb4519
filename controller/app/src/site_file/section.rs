//! Typed reads from a YAML mapping; errors are recorded with their line.

use std::{cell::RefCell, fmt::Display, str::FromStr};

use marked_yaml::{LoadError, Node, Span, types::MarkedMappingNode};

/// Errors of a file.
pub(super) struct Faults {
    found: RefCell<Vec<(usize, String)>>,
    /// The file's content, in which the lines of fields are looked up.
    pub(super) document: Node,
}

fn line(span: &Span) -> usize {
    span.start().map_or(0, marked_yaml::Marker::line)
}

impl Faults {
    pub(super) fn of(document: Node) -> Self {
        Self { found: RefCell::default(), document }
    }

    fn add(&self, line: usize, fault: String) {
        self.found.borrow_mut().push((line, fault));
    }

    /// Adds an error at the line of a field, or of the nearest parent.
    pub(super) fn add_at_field(&self, field: &str, fault: String) {
        self.add(self.line_of(field), fault);
    }

    /// Line of a field, or of the nearest parent.
    pub(super) fn line_of(&self, field: &str) -> usize {
        let (mut node, mut found) = (&self.document, 0);
        for step in field.split(['.', '[']) {
            let inner = match (node, step.strip_suffix(']').and_then(|place| place.parse::<usize>().ok())) {
                (Node::Sequence(list), Some(place)) => list.get(place).map(|item| (item.span(), item)),
                (Node::Mapping(keys), _) => {
                    keys.iter().find(|(key, _)| key.as_str() == step).map(|(key, value)| (key.span(), value))
                }
                _ => None,
            };
            let Some((named_at, inner)) = inner else { break };
            (node, found) = (inner, line(inner.as_mapping().map_or(named_at, |keys| keys.span())));
        }
        found
    }

    pub(super) fn take(self) -> Vec<(usize, String)> {
        self.found.into_inner()
    }
}

/// A mapping in the file. Its methods return what they can read and record errors.
pub(super) struct Section<'a> {
    node: &'a MarkedMappingNode,
    path: String,
    faults: &'a Faults,
}

impl<'a> Section<'a> {
    pub(super) fn new(node: &'a MarkedMappingNode, path: String, faults: &'a Faults) -> Self {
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

    /// Records keys that are not in `known`, with the nearest known one.
    pub(super) fn only(&self, known: &[&str]) {
        for (key, _) in self.node.iter() {
            let name = key.as_str();
            if !known.contains(&name) {
                let line = line(key.span());
                let hint = types::did_you_mean(name, known);
                self.faults.add(line, format!("{}: unknown key{hint}", self.field(&name.escape_default().to_string())));
            }
        }
    }

    /// Its keys, for a mapping of names.
    pub(super) fn keys(&self) -> impl Iterator<Item = &str> {
        self.node.iter().map(|(key, _)| key.as_str())
    }

    /// Whether one key has a value.
    pub(super) fn has(&self, key: &str) -> bool {
        self.get(key).is_some()
    }

    /// Whether a key's value is a text of nothing but blanks.
    pub(super) fn is_empty_text(&self, key: &str) -> bool {
        self.get(key).and_then(Node::as_scalar).is_some_and(|scalar| scalar.as_str().trim().is_empty())
    }

    fn get(&self, key: &str) -> Option<&'a Node> {
        let (_, node) = self.node.iter().find(|(name, _)| name.as_str() == key)?;
        let empty =
            node.as_scalar().is_some_and(|scalar| scalar.may_coerce() && matches!(scalar.as_str(), "" | "~" | "null"));
        (!empty).then_some(node)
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
        let text = scalar.as_str();
        text.parse()
            .map_err(|error| {
                let shown: String = text.chars().take(80).collect();
                self.fault(key, format_args!("`{}`: {error}", shown.escape_default()));
            })
            .ok()
    }

    /// A text that must not appear in errors.
    pub(super) fn secret(&self, key: &str) -> Option<String> {
        let node = self.get(key)?;
        if node.as_scalar().is_none() {
            self.fault(key, "expected a single value");
        }
        node.as_scalar().map(|scalar| scalar.as_str().to_owned())
    }

    /// The values of a list; empty if the key is missing.
    pub(super) fn list<T: FromStr<Err: Display>>(&self, key: &str) -> Vec<T> {
        match self.get(key) {
            None => Vec::new(),
            Some(node) => match node.as_sequence() {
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

    /// The mappings in a list; empty if the key is missing.
    pub(super) fn sections(&self, key: &str) -> Vec<Section<'a>> {
        let Some(node) = self.get(key) else { return Vec::new() };
        let Some(list) = node.as_sequence() else {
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

/// Line and message of a YAML error.
pub(super) fn load_fault(error: &LoadError, shape: &str) -> (usize, String) {
    let (marker, fault) = match error {
        LoadError::TopLevelMustBeMapping(at) | LoadError::TopLevelMustBeSequence(at) => (Some(*at), shape.to_owned()),
        LoadError::UnexpectedAnchor(at) => (Some(*at), "anchors are not used in site files".to_owned()),
        LoadError::MappingKeyMustBeScalar(at) => (Some(*at), "a key must be a single value".to_owned()),
        LoadError::UnexpectedTag(at) => (Some(*at), "tags are not used in site files".to_owned()),
        LoadError::ScanError(at, error) => (Some(*at), error.to_string()),
        LoadError::DuplicateKey(twins) => (
            twins.key.span().start().copied(),
            format!("key `{}` is defined twice", twins.key.as_str().escape_default()),
        ),
    };
    (marker.map_or(0, |marker| marker.line()), fault)
}
