//! The content of a YAML file, with the line of each value.

use std::sync::Arc;

/// A value of a file, with aliases and merge keys resolved. Clones share their content.
#[derive(Clone)]
pub struct Node {
    pub(crate) line: usize,
    pub(crate) content: Content,
}

#[derive(Clone)]
pub(crate) enum Content {
    Scalar(Scalar),
    List(Arc<[Node]>),
    Mapping(Arc<[Entry]>),
}

/// A key with its value.
#[derive(Clone)]
pub struct Entry {
    /// The key.
    pub key: Scalar,
    /// Line of the key.
    pub line: usize,
    /// The value.
    pub value: Node,
}

/// A single value. It stays a text until its reader asks for a type, so `07` and `1.10` lose nothing.
#[derive(Clone)]
pub struct Scalar {
    pub(crate) written: Arc<str>,
    pub(crate) is_plain: bool,
}

impl Scalar {
    /// The text exactly as YAML defines it. Passwords are read with this.
    #[must_use]
    pub fn verbatim(&self) -> &str {
        &self.written
    }

    /// The text as it was meant: without the no-break spaces or curly quotes around an unquoted value.
    #[must_use]
    pub fn text(&self) -> &str {
        const CURLY: [char; 6] = ['“', '”', '„', '‘', '’', '‚'];
        if !self.is_plain {
            return &self.written;
        }
        let text =
            self.written.trim_matches(|edge: char| edge.is_whitespace() || matches!(edge, '\u{200b}' | '\u{feff}'));
        let inner = text.strip_prefix(CURLY).and_then(|text| text.strip_suffix(CURLY));
        inner.filter(|inner| !inner.contains(['“', '”', '‘'])).unwrap_or(text)
    }

    /// Whether it has no straight quotes around it, and is no block.
    #[must_use]
    pub fn is_plain(&self) -> bool {
        self.is_plain
    }

    /// Whether it is YAML's null: nothing, `~` or `null`, without quotes.
    #[must_use]
    pub fn is_null(&self) -> bool {
        self.is_plain && matches!(self.written.trim(), "" | "~" | "null" | "Null" | "NULL")
    }
}

impl Node {
    /// The line at which it begins, from 1.
    #[must_use]
    pub fn line(&self) -> usize {
        self.line
    }

    /// The value, if it is a single one.
    #[must_use]
    pub fn as_scalar(&self) -> Option<&Scalar> {
        if let Content::Scalar(scalar) = &self.content { Some(scalar) } else { None }
    }

    /// The items, if it is a list.
    #[must_use]
    pub fn as_list(&self) -> Option<&[Node]> {
        if let Content::List(items) = &self.content { Some(items) } else { None }
    }

    /// The entries, if it is a mapping.
    #[must_use]
    pub fn as_mapping(&self) -> Option<&[Entry]> {
        if let Content::Mapping(entries) = &self.content { Some(entries) } else { None }
    }

    /// Whether it is YAML's null.
    #[must_use]
    pub fn is_null(&self) -> bool {
        self.as_scalar().is_some_and(Scalar::is_null)
    }

    /// The value of a key, if this is a mapping that has it.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&Node> {
        self.entry(key).map(|entry| &entry.value)
    }

    fn entry(&self, key: &str) -> Option<&Entry> {
        self.as_mapping()?.iter().find(|entry| entry.key.text() == key)
    }

    /// Line of a field such as `hosts[2].bmc.url`, or of its nearest parent; 0 if there is none.
    #[must_use]
    pub fn line_of(&self, field: &str) -> usize {
        let (mut node, mut found) = (self, 0);
        for step in field.split(['.', '[']) {
            let inner = match (node.as_list(), step.strip_suffix(']').and_then(|place| place.parse::<usize>().ok())) {
                (Some(items), Some(place)) => items.get(place).map(|item| (item.line, item)),
                _ => node.entry(step).map(|entry| (entry.line, &entry.value)),
            };
            let Some((named_at, inner)) = inner else { break };
            (node, found) = (inner, if inner.as_mapping().is_some() { inner.line } else { named_at });
        }
        found
    }
}
