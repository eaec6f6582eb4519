//! Reads a YAML file as a whole, and collects its errors with their lines.

use std::{fmt, path::Path};

use super::{
    fault::{Doubt, Fault},
    section::{Faults, Section},
};

/// Maximum size of a file in bytes.
const MAX_BYTES: u64 = 64 << 20;

/// Errors of a site file, a firmware catalogue or a security group's file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SiteFileError {
    file: String,
    /// The faults are sorted by line.
    faults: Vec<Fault>,
}

impl SiteFileError {
    fn one(file: &str, line: usize, fault: String) -> Self {
        Self { file: file.to_owned(), faults: vec![Fault::of_file(line, fault)] }
    }

    fn of(file: &str, mut faults: Vec<Fault>) -> Option<Self> {
        faults.sort();
        faults.dedup();
        (!faults.is_empty()).then(|| Self { file: file.to_owned(), faults })
    }

    /// Field and cause of each error, without file and line.
    pub fn messages(&self) -> impl Iterator<Item = &str> {
        self.faults.iter().map(|fault| fault.message.as_str())
    }

    /// The errors whose messages pass a test, if there are any.
    #[deprecated(note = "messages can be reworded: use `new_since` to find new ambiguous values")]
    pub fn filtered(self, keep: impl Fn(&str) -> bool) -> Option<Self> {
        self.only(|fault| keep(&fault.message))
    }

    /// Returns a text from which [`Self::new_since`] recognises these ambiguous values, also in a later release.
    ///
    /// Each value has a line with its key, and one with its message. Releases before 0.7.0 write and read only the latter.
    #[must_use]
    pub fn to_note(&self) -> String {
        let mut lines: Vec<String> = self.messages().map(str::to_owned).collect();
        lines.extend(self.faults.iter().filter_map(Fault::key));
        lines.join("\n")
    }

    /// Returns the ambiguous values that a text of [`Self::to_note`] lacks, if there are any.
    #[must_use]
    pub fn new_since(self, note: &str) -> Option<Self> {
        let is_noted = |text: &str| note.lines().any(|line| line == text);
        self.only(|fault| !fault.key().is_some_and(|key| is_noted(&key)) && !is_noted(&fault.message))
    }

    /// Leaves out the ambiguous values below the top-level key `part`. Returns `None` if there are no others.
    pub(super) fn outside_of(self, part: &str) -> Option<Self> {
        self.only(|fault| !fault.is_value_in(part))
    }

    fn only(mut self, keep: impl Fn(&Fault) -> bool) -> Option<Self> {
        self.faults.retain(keep);
        Self::of(&self.file, self.faults)
    }
}

/// A file without errors.
pub(super) struct Document<T> {
    pub(super) content: T,
    /// Values that can be read, but may not mean what their author thinks.
    pub(super) ambiguities: Option<SiteFileError>,
}

/// Directory to which paths in a file are relative.
pub(super) fn directory(file: &str) -> &Path {
    Path::new(file).parent().unwrap_or(Path::new(""))
}

/// Gives the name and the text of a file to `parse`.
pub(super) fn read_file<T>(
    path: &Path,
    parse: impl FnOnce(&str, &str) -> Result<T, SiteFileError>,
) -> Result<T, SiteFileError> {
    let file = path.display().to_string();
    let text = types::read_document(path, MAX_BYTES).map_err(|error| {
        let expected = if error.kind() == std::io::ErrorKind::InvalidData { " (the format is YAML)" } else { "" };
        SiteFileError::one(&file, 0, format!("cannot be read: {error}{expected}"))
    })?;
    parse(&file, &text)
}

/// Parses a YAML mapping; `shape` describes it in errors. `read` reads it and records errors.
///
/// If the first document is valid alone, errors of the others make the file ambiguous, not invalid: a site may be
/// running with it.
pub(super) fn read_document<T>(
    file: &str,
    text: &str,
    shape: &str,
    read: impl Fn(&Section<'_>, &Faults) -> T,
) -> Result<Document<T>, SiteFileError> {
    read_joined(file, text, shape, &read).or_else(|error| {
        let Some(Ok(first)) = first_of_several(text).map(|first| read_joined(file, first, shape, &read)) else {
            return Err(error);
        };
        let unused = |fault: Fault| Fault {
            message: format!("the documents after the first cannot be used: {}", fault.message),
            doubt: Some(Doubt::LaterDocument),
            ..fault
        };
        let own = first.ambiguities.into_iter().flat_map(|own| own.faults);
        let ambiguities = SiteFileError::of(file, own.chain(error.faults.into_iter().map(unused)).collect());
        Ok(Document { content: first.content, ambiguities })
    })
}

/// The text before the `---` or `...` that ends the first document, if there is one.
fn first_of_several(text: &str) -> Option<&str> {
    let (mut length, mut has_content) = (0, false);
    for line in text.split_inclusive('\n') {
        let is_marker = line.starts_with(['-', '.']) && matches!(line.split_whitespace().next(), Some("---" | "..."));
        if is_marker && has_content {
            return Some(&text[..length]);
        }
        has_content |= !is_marker && !line.trim().is_empty() && !line.trim_start().starts_with(['#', '%']);
        length += line.len();
    }
    None
}

fn read_joined<T>(
    file: &str,
    text: &str,
    shape: &str,
    read: impl FnOnce(&Section<'_>, &Faults) -> T,
) -> Result<Document<T>, SiteFileError> {
    let refuse = |line, fault| {
        if is_table(text) {
            SiteFileError::one(file, 0, format!("is a table (CSV), but YAML is expected: {shape}"))
        } else {
            SiteFileError::one(file, line, fault)
        }
    };
    let faults = Faults::of(yaml::parse(text).map_err(|error| refuse(error.line(), error.message()))?, text);
    let Some(root) = faults.document.as_mapping() else { return Err(refuse(1, shape.to_owned())) };
    let content = read(&Section::new(root, String::new(), &faults), &faults);
    let (errors, ambiguities) = faults.take();
    match SiteFileError::of(file, errors) {
        Some(error) => Err(error),
        None => Ok(Document { content, ambiguities: SiteFileError::of(file, ambiguities) }),
    }
}

/// Whether a text that is not a YAML mapping begins like the export of a spreadsheet.
fn is_table(text: &str) -> bool {
    let first = text.lines().find(|line| !line.trim().is_empty() && !line.starts_with('#')).unwrap_or_default();
    let has_columns = first.trim_start().contains([',', ';', '\t']) && !first.contains(':');
    has_columns && !first.trim_start().starts_with(['-', '[', '{'])
}

impl fmt::Display for SiteFileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (place, Fault { line, message: fault, .. }) in self.faults.iter().enumerate() {
            if place > 0 {
                writeln!(f)?;
            }
            if *line == 0 { write!(f, "{}: {fault}", self.file)? } else { write!(f, "{}:{line}: {fault}", self.file)? }
        }
        Ok(())
    }
}

impl std::error::Error for SiteFileError {}
