//! [`Losses`] collects the ways that a rendered configuration loses, each with its cause.

use crate::lint::Node;

/// The lost ways that have been found so far. Settings are written as in a template: `evpn enable = on`.
pub(super) struct Losses<'a> {
    pub(super) root: &'a Node,
    way: String,
    lines: Vec<String>,
}

impl<'a> Losses<'a> {
    pub(super) fn new(root: &'a Node) -> Self {
        Self { root, way: String::new(), lines: Vec::new() }
    }

    /// Names the way that the following checks are about.
    pub(super) fn about(&mut self, way: &str) {
        way.clone_into(&mut self.way);
    }

    /// Notes that the way is lost.
    pub(super) fn lose(&mut self, cause: &str) {
        let line = format!("{}: {cause}", self.way);
        if !self.lines.contains(&line) {
            self.lines.push(line);
        }
    }

    /// The way is lost unless `setting` is below the key `parent`.
    pub(super) fn need(&mut self, parent: &str, setting: &str) {
        if !self.has(parent, setting) {
            self.lose(&format!("`{parent} {setting}` is missing"));
        }
    }

    /// The way is lost if `setting` is below the key `parent`.
    pub(super) fn forbid(&mut self, parent: &str, setting: &str) {
        if self.has(parent, setting) {
            self.lose(&format!("`{parent} {setting}` is set"));
        }
    }

    pub(super) fn has(&self, parent: &str, setting: &str) -> bool {
        match setting.split_once(" = ") {
            Some((key, wanted)) => self.value(parent, key) == Some(wanted),
            None => self.node(parent, setting).is_some(),
        }
    }

    pub(super) fn node(&self, parent: &str, key: &str) -> Option<&'a Node> {
        self.root.get(parent.split(' '))?.get(key.split(' '))
    }

    pub(super) fn value(&self, parent: &str, key: &str) -> Option<&'a str> {
        self.node(parent, key)?.value()
    }

    pub(super) fn into_lines(self) -> Vec<String> {
        self.lines
    }
}
