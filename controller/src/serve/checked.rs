//! The result of checking a part of the configuration.

use super::error::ServeError;

/// What was found of one part of the configuration.
#[derive(Debug)]
pub enum Checked {
    /// It can be used; the text says what it is.
    Fine(String),
    /// It can be used, but is probably not what was meant.
    Warning(String),
    /// It was not looked at, for this reason.
    Skipped(&'static str),
    /// A controller would not start with it, or not use it.
    Wrong(ServeError),
}

impl From<Result<String, ServeError>> for Checked {
    fn from(result: Result<String, ServeError>) -> Self {
        result.map_or_else(Self::Wrong, Self::Fine)
    }
}
