//! Builds nodes from the parser's events: resolves aliases and merge keys within limits, and joins documents.

use std::collections::{BTreeMap, HashMap, HashSet};

use types::MAX_LEVELS;
use yaml_rust2::{
    Event,
    parser::{Parser, Tag},
    scanner::TScalarStyle,
};

use crate::{
    error::Error,
    layout,
    node::{Content, Entry, Node, Scalar},
    syntax::{self, QUOTE_IT},
};

/// Limits of a file with its aliases expanded: a short text can expand to more than fits into memory.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// Keys and values in the file.
    pub values: usize,
    /// Items of one list.
    pub items: usize,
}

/// How many bytes of text aliases may add to a file.
const ALIASED_BYTES: usize = 64 << 20;

/// A file may have so many commas, and one more for each few bytes. The parser holds all of `[…]` or `{…}` before it
/// yields the first value, with hundreds of bytes for each comma.
const FREE_COMMAS: usize = 200_000;
const BYTES_PER_COMMA: usize = 6;

/// What a node expands to.
#[derive(Clone, Copy, Default)]
struct Size {
    values: usize,
    bytes: usize,
    /// The deepest level that is reached.
    levels: usize,
}

struct Loader<'t> {
    parser: Parser<std::str::Chars<'t>>,
    /// The text as it was written.
    text: &'t str,
    limits: Limits,
    size: Size,
    anchors: HashMap<usize, (Node, Size)>,
    /// Lines of passwords' anchors that no alias has used. `&` may have been their first character.
    unused: BTreeMap<usize, usize>,
}

/// All documents of a text as one node; an empty mapping if there are none.
pub(crate) fn load(text: &str, limits: Limits) -> Result<Node, Error> {
    let text = types::decode_text(text.as_bytes()).map_err(|error| Error::new(0, error.to_string()))?;
    // The parser would take it for the end of the file.
    if let Some(line) = text.lines().position(|line| line.contains('\0')) {
        return Err(Error::new(line + 1, "has a NUL byte: the file is damaged, or not a text"));
    }
    if text.bytes().filter(|byte| *byte == b',').count() > FREE_COMMAS + text.len() / BYTES_PER_COMMA {
        return Err(Error::new(0, "the file has too many values for its size"));
    }
    let repaired = layout::repaired(&text);
    let mut loader = Loader {
        parser: Parser::new_from_str(&repaired),
        text: &text,
        limits,
        size: Size::default(),
        anchors: HashMap::new(),
        unused: BTreeMap::new(),
    };
    let mut documents = Vec::new();
    loop {
        match loader.next()? {
            (Event::StreamEnd, _) => break,
            (Event::StreamStart | Event::DocumentStart | Event::DocumentEnd, _) => {}
            (event, line) => documents.push(loader.node(event, line, 0, None)?),
        }
    }
    if let Some(line) = loader.unused.into_values().next() {
        return Err(Error::new(line, format!("a value that begins with `&` is read as an anchor: {QUOTE_IT}")));
    }
    documents.retain(|document| !document.is_null());
    if documents.len() == 1 { Ok(documents.remove(0)) } else { joined(&documents) }
}

impl Loader<'_> {
    fn next(&mut self) -> Result<(Event, usize), Error> {
        let (event, marker) = self.parser.next_token().map_err(|error| syntax::explained(&error, self.text))?;
        Ok((event, marker.line()))
    }

    /// The node that begins with `event`. `key` is the key whose value it is, with its line.
    fn node(&mut self, event: Event, line: usize, level: usize, key: Option<(&str, usize)>) -> Result<Node, Error> {
        let key_line = key.map_or(line, |(_, line)| line);
        let before = self.size;
        self.size.levels = level;
        let (anchor, line, content) = match event {
            Event::Alias(anchor) => {
                self.size.levels = before.levels;
                return self.alias(anchor, line, level);
            }
            Event::Scalar(written, style, anchor, tag) => {
                let is_text = is_text_tag(tag, key_line)?;
                if anchor != 0 && key.is_some_and(|(key, _)| key.ends_with("password")) {
                    self.unused.insert(anchor, key_line);
                }
                self.size.bytes += written.len();
                // The parser places an empty value at whatever follows it.
                let line = if written.is_empty() { key_line } else { line };
                let is_plain = style == TScalarStyle::Plain && !is_text;
                (anchor, line, Content::Scalar(Scalar { written: written.into(), is_plain }))
            }
            _ if level >= MAX_LEVELS => return Err(syntax::too_deep()),
            Event::SequenceStart(anchor, tag) => {
                is_text_tag(tag, key_line)?;
                (anchor, line, self.list(line, level + 1)?)
            }
            Event::MappingStart(anchor, tag) => {
                is_text_tag(tag, key_line)?;
                (anchor, line, self.mapping(level + 1)?)
            }
            _ => return Err(Error::new(line, "expected a value")),
        };
        let node = Node { line, content };
        self.size.values += 1;
        if anchor != 0 {
            let Size { values, bytes, levels } = self.size;
            let size = Size { values: values - before.values, bytes: bytes - before.bytes, levels: levels - level };
            self.anchors.insert(anchor, (node.clone(), size));
        }
        self.size.levels = self.size.levels.max(before.levels);
        self.check_size(line).map(|()| node)
    }

    fn alias(&mut self, anchor: usize, line: usize, level: usize) -> Result<Node, Error> {
        let Some((node, size)) = self.anchors.get(&anchor).cloned() else {
            return Err(Error::new(line, "an alias is inside its own anchor"));
        };
        if level + size.levels > MAX_LEVELS {
            return Err(syntax::too_deep());
        }
        self.unused.remove(&anchor);
        self.size.values += size.values;
        self.size.bytes += size.bytes;
        self.size.levels = self.size.levels.max(level + size.levels);
        self.check_size(node.line)?;
        Ok(Node { line, ..node })
    }

    fn check_size(&self, line: usize) -> Result<(), Error> {
        let most_bytes = self.text.len() + ALIASED_BYTES;
        let (most, unit) = match self.size {
            Size { values, .. } if values > self.limits.values => (self.limits.values, "values"),
            Size { bytes, .. } if bytes > most_bytes => (most_bytes, "bytes"),
            _ => return Ok(()),
        };
        Err(Error::new(line, format!("the file has more than {most} {unit} with its aliases expanded")))
    }

    fn list(&mut self, start: usize, level: usize) -> Result<Content, Error> {
        let mut items = Vec::new();
        loop {
            match self.next()? {
                (Event::SequenceEnd, _) => return Ok(Content::List(items.into())),
                _ if items.len() >= self.limits.items => {
                    return Err(Error::new(start, format!("a list has more than {} items", self.limits.items)));
                }
                (event, line) => items.push(self.node(event, line, level, None)?),
            }
        }
    }

    fn mapping(&mut self, level: usize) -> Result<Content, Error> {
        let (mut entries, mut merged) = (Vec::<Entry>::new(), Vec::new());
        let mut keys = HashSet::new();
        loop {
            let (event, line) = self.next()?;
            if event == Event::MappingEnd {
                break;
            }
            let Content::Scalar(key) = self.node(event, line, level, None)?.content else {
                let cause = format!("a key must be a single value; if `{{` begins a text, {QUOTE_IT}");
                return Err(Error::new(line, cause));
            };
            let (event, value_line) = self.next()?;
            let value = self.node(event, value_line, level, Some((key.text(), line)))?;
            if key.is_plain && key.text() == "<<" {
                merged.extend(merge_sources(&value, line)?);
            } else if keys.insert(key.text().to_owned()) {
                entries.push(Entry { key, line, value });
            } else {
                return Err(defined_twice(&key, line, &entries));
            }
        }
        // A mapping's own keys win, then those of the earlier merges.
        entries.extend(merged.into_iter().filter(|entry| keys.insert(entry.key.text().to_owned())));
        Ok(Content::Mapping(entries.into()))
    }
}

fn defined_twice(key: &Scalar, line: usize, earlier: &[Entry]) -> Error {
    let is_password = |entry: &Entry| entry.line == line && entry.key.text().ends_with("password");
    // What follows a comma in an unquoted password is read as a key.
    if earlier.iter().any(is_password) {
        return Error::new(line, format!("a key is defined twice; if the password has a comma, {QUOTE_IT}"));
    }
    Error::new(line, format!("key `{}` is defined twice", key.text().escape_default()))
}

/// Whether the tag is `!!str`. YAML's other own tags change nothing, and all others are refused.
fn is_text_tag(tag: Option<Tag>, line: usize) -> Result<bool, Error> {
    let Some(tag) = tag else { return Ok(false) };
    let is_core = matches!(tag.handle.as_str(), "!!" | "tag:yaml.org,2002:");
    match tag.suffix.as_str() {
        "str" if is_core => Ok(true),
        "int" | "float" | "bool" | "null" | "seq" | "map" if is_core => Ok(false),
        _ => Err(Error::new(line, format!("a value that begins with `!` is read as a tag: {QUOTE_IT}"))),
    }
}

/// The entries that the value of a merge key brings in.
fn merge_sources(value: &Node, line: usize) -> Result<Vec<Entry>, Error> {
    let sources = value.as_list().unwrap_or(std::slice::from_ref(value));
    let mappings: Option<Vec<&[Entry]>> = sources.iter().map(Node::as_mapping).collect();
    mappings.map(|all| all.concat()).ok_or_else(|| Error::new(line, "`<<` takes a mapping, or a list of mappings"))
}

/// One mapping with the keys of all documents. Lists under the same key are concatenated; other keys must not repeat.
fn joined(documents: &[Node]) -> Result<Node, Error> {
    let mut entries: Vec<(&Entry, Vec<Node>)> = Vec::new();
    let mut places = HashMap::new();
    for (number, document) in (1_usize..).zip(documents) {
        let refuse = |line, cause: &str| Error::new(line, format!("document {number} (see `---`) {cause}"));
        let own = document.as_mapping().ok_or_else(|| refuse(document.line, "is not a mapping"))?;
        for entry in own {
            let place = *places.entry(entry.key.text()).or_insert(entries.len());
            let Some((first, items)) = entries.get_mut(place) else {
                entries.push((entry, entry.value.as_list().unwrap_or_default().to_vec()));
                continue;
            };
            if let (Some(_), Some(more)) = (first.value.as_list(), entry.value.as_list()) {
                items.extend_from_slice(more);
            } else if !is_same(&first.value, &entry.value) {
                let (key, earlier) = (entry.key.text().escape_default(), first.line);
                return Err(refuse(entry.line, &format!("sets `{key}` differently from line {earlier}: set it once")));
            }
        }
    }
    let entries = entries.into_iter().map(|(entry, items)| {
        let mut entry = entry.clone();
        if entry.value.as_list().is_some() {
            entry.value.content = Content::List(items.into());
        }
        entry
    });
    Ok(Node { line: documents.first().map_or(1, Node::line), content: Content::Mapping(entries.collect()) })
}

fn is_same(one: &Node, other: &Node) -> bool {
    match (&one.content, &other.content) {
        (Content::Scalar(one), Content::Scalar(other)) => one.written == other.written,
        (Content::List(one), Content::List(other)) => {
            one.len() == other.len() && one.iter().zip(other.iter()).all(|(one, other)| is_same(one, other))
        }
        (Content::Mapping(one), Content::Mapping(other)) => {
            let same = |(one, other): (&Entry, &Entry)| {
                one.key.text() == other.key.text() && is_same(&one.value, &other.value)
            };
            one.len() == other.len() && one.iter().zip(other.iter()).all(same)
        }
        _ => false,
    }
}
