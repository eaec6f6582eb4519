//! One error or ambiguous value of a file: the message for its author, and the data by which the product decides.

use std::fmt::Display;

/// Says why a value that can be read may not mean what its author thinks.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Doubt {
    /// The key has no value.
    Empty,
    /// A `#` may have cut a password off.
    CutAtComment,
    /// A password has curly quotes or a no-break space around it.
    Typography,
    /// The password in the file or variable of this name has several lines.
    SeveralLines(String),
    /// This prefix has host bits.
    HostBits(String),
    /// The field has an error, but in a later YAML document, which is not used.
    LaterDocument,
}

/// An error or an ambiguous value. Faults sort by their lines.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Fault {
    /// The line in the file, or 0 if there is none.
    pub(super) line: usize,
    pub(super) message: String,
    /// A path such as `hosts[2].bmc.url`. It is empty if the fault is not that of one field.
    pub(super) field: String,
    /// An error has no doubt.
    pub(super) doubt: Option<Doubt>,
}

impl Fault {
    /// Returns an error of the file as a whole.
    pub(super) fn of_file(line: usize, message: String) -> Self {
        Self { line, message, field: String::new(), doubt: None }
    }

    /// Returns an error of a field, with the message `FIELD: WHY`.
    pub(super) fn of_field(line: usize, field: String, why: impl Display) -> Self {
        Self { line, message: format!("{field}: {why}"), field, doubt: None }
    }

    /// Returns true if this is a value that is used, and lies below the top-level key `part`.
    pub(super) fn is_value_in(&self, part: &str) -> bool {
        self.doubt != Some(Doubt::LaterDocument) && self.field.split(['.', '[']).next() == Some(part)
    }

    /// Returns what identifies an ambiguous value, whatever its message says. Sites store these keys, so their form must
    /// never change.
    pub(super) fn key(&self) -> Option<String> {
        let (kind, value) = match self.doubt.as_ref()? {
            Doubt::Empty => ("empty", ""),
            Doubt::CutAtComment => ("cut_at_comment", ""),
            Doubt::Typography => ("typography", ""),
            Doubt::SeveralLines(source) => ("several_lines", source.as_str()),
            Doubt::HostBits(prefix) => ("host_bits", prefix.as_str()),
            Doubt::LaterDocument => ("later_document", ""),
        };
        Some(format!("{kind}({}) {}", value.escape_default(), self.field.escape_default()))
    }
}
