//! Reads the YAML files that people write, so that all programs agree on what such a file means.
//!
//! Byte order marks, line ends and no-break spaces in the layout make no difference. Anchors and merge keys are
//! resolved within [`Limits`]. Several documents are joined: their lists are concatenated, and other keys must agree.
//! Errors have the line, and syntax errors never quote the file.

mod de;
mod error;
mod layout;
mod load;
mod node;
mod syntax;
#[cfg(test)]
mod tests;

use std::path::Path;

use serde::de::DeserializeOwned;

pub use error::Error;
pub use load::Limits;
pub use node::{Entry, Node, Scalar};

/// How many values aliases may add to a file.
const ALIASED_VALUES: usize = 200_000;

/// Reads a file of at most `most` bytes as a type.
///
/// # Errors
/// The first error, with the file's name.
pub fn read<T: DeserializeOwned>(path: &Path, most: u64) -> Result<T, Error> {
    let text = types::read_document(path, most).map_err(|error| Error::new(0, format!("cannot be read: {error}")));
    text.and_then(|text| from_str(&text)).map_err(|error| error.in_file(path.display()))
}

/// Reads a text as a type.
///
/// # Errors
/// The first error.
pub fn from_str<T: DeserializeOwned>(text: &str) -> Result<T, Error> {
    parse(text)?.deserialize()
}

/// Parses a text. One without content is an empty mapping.
///
/// # Errors
/// If it is not YAML, is ambiguous, or is too large with its aliases expanded.
pub fn parse(text: &str) -> Result<Node, Error> {
    parse_within(text, Limits { values: text.len() + ALIASED_VALUES, items: usize::MAX })
}

/// Parses a text with the caller's limits.
///
/// # Errors
/// As [`parse`].
pub fn parse_within(text: &str, limits: Limits) -> Result<Node, Error> {
    load::load(text, limits)
}

impl Node {
    /// Reads the node as a type.
    ///
    /// # Errors
    /// The first error, with its field and line.
    pub fn deserialize<T: DeserializeOwned>(&self) -> Result<T, Error> {
        T::deserialize(de::Reader(self)).map_err(|error| error.inside("", self.line()))
    }
}
