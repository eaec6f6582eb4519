//! Errors with file, line and field.

use std::fmt;

/// Why a YAML file is refused. It prints as `FILE:LINE: field: cause`, or without a file as `field: cause at line LINE`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Error {
    file: Option<String>,
    line: usize,
    /// E.g. `.rules[1].source`.
    field: String,
    cause: String,
}

impl Error {
    /// An error at a line; 0 if it concerns the whole file.
    pub fn new(line: usize, cause: impl Into<String>) -> Self {
        Self { file: None, line, field: String::new(), cause: cause.into() }
    }

    /// The same error with the name of its file.
    #[must_use]
    pub fn in_file(self, file: impl fmt::Display) -> Self {
        Self { file: Some(file.to_string()), ..self }
    }

    /// Its line, from 1; 0 if it concerns the whole file.
    #[must_use]
    pub fn line(&self) -> usize {
        self.line
    }

    /// Field and cause, without file and line.
    #[must_use]
    pub fn message(&self) -> String {
        match self.field.trim_start_matches('.') {
            "" => self.cause.clone(),
            field => format!("{field}: {}", self.cause),
        }
    }

    /// Places the error inside a field or item. The innermost line counts.
    pub(crate) fn inside(mut self, step: &str, line: usize) -> Self {
        self.field.insert_str(0, step);
        if self.line == 0 {
            self.line = line;
        }
        self
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let message = self.message();
        match (&self.file, self.line) {
            (Some(file), 0) => write!(f, "{file}: {message}"),
            (Some(file), line) => write!(f, "{file}:{line}: {message}"),
            (None, 0) => f.write_str(&message),
            (None, line) => write!(f, "{message} at line {line}"),
        }
    }
}

impl std::error::Error for Error {}

impl serde::de::Error for Error {
    fn custom<T: fmt::Display>(cause: T) -> Self {
        Self::new(0, cause.to_string())
    }
}
