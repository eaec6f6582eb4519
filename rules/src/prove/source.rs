//! Finds the line that an author has written, by comparing the texts of two packs. It only chooses the place that a
//! message shows: whether something has changed is decided on the loaded packs.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use crate::ir::{diagnostic::Place, pack::Pack, site::SHIPPED_DIR};

/// How the lines begin that define a name which guards can use.
const DEFINITIONS: [&str; 3] = ["fn ", "timeout(\"", "limit(\""];

/// The text of a pack.
pub(super) struct Source<'a> {
    files: BTreeMap<&'a str, Vec<&'a str>>,
    definitions: BTreeMap<&'a str, Place>,
}

fn names(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_')
}

fn indentation(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

impl<'a> Source<'a> {
    pub(super) fn of(pack: &'a Pack) -> Self {
        let mut source = Self { files: BTreeMap::new(), definitions: BTreeMap::new() };
        // A site's definition replaces the shipped one, so it has to come later.
        let mut files = Vec::from_iter(&pack.sources);
        files.sort_by_key(|(file, _)| !file.starts_with(SHIPPED_DIR));
        for (file, text) in files {
            source.files.insert(file, text.lines().collect());
            for (line, text) in (1..).zip(text.lines()) {
                if let Some(name) = DEFINITIONS.iter().find_map(|start| names(text.strip_prefix(start)?).next()) {
                    source.definitions.insert(name, Place { file: Arc::clone(file), line, column: 1 });
                }
            }
        }
        source
    }

    /// Returns the lines of the file that corresponds to one of another pack. Shipped files are the same whether or not a
    /// site's directory lies over them.
    fn file_like(&self, file: &str) -> Option<&Vec<&'a str>> {
        let below = || self.files.get(format!("{SHIPPED_DIR}{file}").as_str());
        let whole = || self.files.get(file.strip_prefix(SHIPPED_DIR)?);
        self.files.get(file).or_else(below).or_else(whole)
    }

    /// Returns the line at a place, and the lines that are indented below it.
    fn statement(&self, place: &Place) -> Vec<&'a str> {
        let file = self.files.get(&*place.file).into_iter().flatten().copied();
        let mut lines = file.skip(place.line.saturating_sub(1));
        let Some(first) = lines.next() else { return Vec::new() };
        std::iter::once(first).chain(lines.take_while(|line| indentation(line) > indentation(first))).collect()
    }

    /// Returns the first line of a statement that the same file of the old pack does not have.
    fn new_line(&self, old: &Self, place: &Place) -> Option<Place> {
        let known = old.file_like(&place.file).map_or(&[][..], Vec::as_slice);
        let is_new = |text: &str| !text.starts_with("//") && known.iter().all(|line| line.trim() != text);
        let (line, text) = (place.line..).zip(self.statement(place)).find(|(_, text)| is_new(text.trim()))?;
        let column = if line == place.line { place.column } else { indentation(text) + 1 };
        Some(Place { file: Arc::clone(&place.file), line, column })
    }

    /// Returns the edited line in the statements at these places, or else in a function, time or limit that they use.
    pub(super) fn edited_line(&self, old: &Self, places: &[&Place]) -> Option<Place> {
        if let Some(line) = places.iter().find_map(|place| self.new_line(old, place)) {
            return Some(line);
        }
        let mut open = places.to_vec();
        let mut seen = BTreeSet::new();
        while let Some(user) = open.pop() {
            for name in self.statement(user).into_iter().flat_map(names) {
                let Some(place) = self.definitions.get(name) else { continue };
                if !seen.insert(name) {
                    continue;
                }
                let former = old.definitions.get(name).map(|former| old.statement(former));
                if former != Some(self.statement(place)) {
                    return Some(self.new_line(old, place).unwrap_or_else(|| place.clone()));
                }
                open.push(place);
            }
        }
        None
    }
}
